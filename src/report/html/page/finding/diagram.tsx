import type { VNode } from 'preact';
import { useRef } from 'preact/hooks';
import { type Scene, type SceneRow, stateText } from '../../../story/explanation.ts';
import type { OperationRows } from '../../../story/run.ts';
import { brief, plural } from '../../../words/index.ts';
import { useWidth } from '../parts/use-width.ts';
import type { FaultBar } from './diagram-faults.ts';

/** The width of a diagram that is folded away, and so cannot be measured. */
const USUAL_WIDTH = 760;
const WIDTH_MAX = 900;
/** A narrower diagram has the texts of each operation above and below its bar. */
const WIDE_MIN = 560;
const LEFT_STACKED = 40;
const ROW_HEIGHT_STACKED = 58;
const LEFT_PLAIN = 112;
/** Left margin if each operation has a note below its client's name. */
const LEFT_NOTED = 156;
const RIGHT = 20;
const TOP = 12;
const ROW_HEIGHT_PLAIN = 27;
const ROW_HEIGHT_NOTED = 34;
const GAP_HEIGHT = 22;
const BAR_HEIGHT = 17;
/** Width of a character of the monospaced font, used to decide what fits into a bar. */
const CHARACTER_WIDTH = 6.7;
const CALL_CHARS_MAX = 44;
const STATE_CHARS_MAX = 14;
const STATE_LINES = 3;
const STATE_LINE_HEIGHT = 13;
export const TEXT_CHARS_MAX = 64;
const TITLE_CHARS_MAX = 200;
const FAULT_HEIGHT = 24;
const FAULT_BAR_HEIGHT = 6;
const AXIS_HEIGHT = 26;

interface DiagramProps {
  readonly run: OperationRows;
  readonly scene: Scene;
  /** Within the time of the scene. A history file has none. */
  readonly faults?: readonly FaultBar[];
}

/**
 * The operations below each other, in the order that explains them, with the point where each may have taken effect and the state after it.
 * The faults of that time are above and behind them. Time runs to the right but is not to scale: times in which nothing begins or ends are
 * shortened.
 */
export function Diagram({ run, scene, faults = [] }: DiagramProps): VNode {
  const element = useRef<HTMLDivElement | null>(null);
  const frame = frameOf(scene, useWidth(element));
  const { width, left, rowHeight } = frame;
  const positions = placeMoments(run, scene, faults, frame);
  const x = (ms: number): number => positions.get(ms) ?? left;
  const topOf = (i: number): number => {
    const gaps = scene.rows.slice(0, i + 1).filter(({ skipped }) => skipped !== undefined);
    return TOP + faults.length * FAULT_HEIGHT + i * rowHeight + gaps.length * GAP_HEIGHT;
  };
  const bottom = topOf(scene.rows.length) + 4;
  const height = bottom + AXIS_HEIGHT + (scene.ordered ? STATE_LINES * STATE_LINE_HEIGHT + 6 : 0);
  const points = scene.rows.filter(({ pointMs }) => pointMs !== undefined);
  return (
    <div ref={element}>
      <svg
        class="diagram"
        viewBox={`0 0 ${width} ${height}`}
        role="img"
        aria-label={scene.ordered ? 'The operations of the finding, in the order that explains them' : 'The operations, by time'}
      >
        <path class="band" d={faults.map(({ fromMs, toMs }) => `M${x(fromMs)},0H${x(toMs)}V${bottom}H${x(fromMs)}`).join('')} />
        {faults.map((fault, i) => (
          <Fault key={i} fault={fault} y={TOP + i * FAULT_HEIGHT} x={x} width={width} />
        ))}
        <Axis run={run} positions={positions} y={bottom} frame={frame} />
        {points.map(({ row, pointMs }) => (
          <line key={row} class="point" x1={x(pointMs ?? 0)} x2={x(pointMs ?? 0)} y1={topOf(0) - 6} y2={bottom} />
        ))}
        {scene.rows.map((item, i) => (
          <Bar key={item.row} run={run} item={item} y={topOf(i)} x={x} frame={frame} />
        ))}
        {scene.ordered ? <States points={points} x={x} y={bottom + AXIS_HEIGHT + STATE_LINE_HEIGHT} left={left} width={width} /> : null}
      </svg>
    </div>
  );
}

interface Frame {
  readonly width: number;
  readonly left: number;
  readonly rowHeight: number;
  readonly isStacked: boolean;
}

function frameOf({ rows }: Scene, availableWidth: number): Frame {
  const width = availableWidth === 0 ? USUAL_WIDTH : Math.min(availableWidth, WIDTH_MAX);
  if (width < WIDE_MIN) return { width, left: LEFT_STACKED, rowHeight: ROW_HEIGHT_STACKED, isStacked: true };
  if (rows.every(({ note }) => note === undefined)) return { width, left: LEFT_PLAIN, rowHeight: ROW_HEIGHT_PLAIN, isStacked: false };
  return { width, left: LEFT_NOTED, rowHeight: ROW_HEIGHT_NOTED, isStacked: false };
}

interface FaultProps {
  readonly fault: FaultBar;
  readonly y: number;
  readonly x: (ms: number) => number;
  readonly width: number;
}

function Fault({ fault: { label, title, fromMs, toMs, isCause }, y, x, width }: FaultProps): VNode {
  const text = brief(label, Math.floor(width / CHARACTER_WIDTH));
  return (
    <g>
      <title>{title}</title>
      <text x={Math.min(x(fromMs), width - text.length * CHARACTER_WIDTH)} y={y}>
        {text}
      </text>
      <rect
        class={isCause ? 'fault cause' : 'fault'}
        x={x(fromMs)}
        y={y + 4}
        width={Math.max(2, x(toMs) - x(fromMs))}
        height={FAULT_BAR_HEIGHT}
      />
    </g>
  );
}

interface AxisProps {
  readonly run: OperationRows;
  readonly positions: ReadonlyMap<number, number>;
  readonly y: number;
  readonly frame: Frame;
}

/** The last moment has its time, and so has each earlier one for which there is room. */
function Axis({ run, positions, y, frame: { left, width, isStacked } }: AxisProps): VNode {
  let freeUntil = Number.POSITIVE_INFINITY;
  const ticks = [...positions].reverse().flatMap(([ms, at]) => {
    const text = run.formatMoment(ms);
    const half = (text.length * CHARACTER_WIDTH) / 2;
    const middle = Math.min(at, width - half);
    if (middle + half > freeUntil) return [];
    freeUntil = middle - half - 6;
    return { text, at, middle };
  });
  return (
    <g class="ticks">
      <path class="axis" d={`M${left},${y}H${width - RIGHT}${ticks.map(({ at }) => `M${at},${y}v5`).join('')}`} />
      {isStacked ? null : (
        <text x={0} y={y + 17}>
          not to scale
        </text>
      )}
      {ticks.reverse().map(({ text, middle }) => (
        <text key={middle} x={middle} y={y + 17} text-anchor="middle">
          {text}
        </text>
      ))}
    </g>
  );
}

function Bar({
  run,
  item,
  y,
  x,
  frame,
}: {
  readonly run: OperationRows;
  readonly item: SceneRow;
  readonly y: number;
  readonly x: (ms: number) => number;
  readonly frame: Frame;
}): VNode {
  const operation = run.describe(item.row);
  const from = x(run.startMs(item.row));
  const width = Math.max(4, x(run.endMs(item.row)) - from);
  const answer =
    operation.outcome === 'ok' && operation.result !== 'ok'
      ? ` → ${operation.result}`
      : operation.outcome === 'ok'
        ? ''
        : ` (${operation.outcome === 'info' ? 'unknown' : operation.outcome})`;
  const label = brief(`${operation.call}${answer}`, CALL_CHARS_MAX);
  const labelWidth = label.length * CHARACTER_WIDTH;
  const inside = labelWidth + 10 < width;
  const onTheRight = from + width + labelWidth + 8 < frame.width;
  const labelX = inside ? from + 6 : onTheRight ? from + width + 5 : from - 5;
  const { isStacked } = frame;
  const barY = isStacked ? y + BAR_HEIGHT : y;
  return (
    <g>
      <title>{`${operation.client}: ${brief(operation.call, TITLE_CHARS_MAX)}, ${brief(operation.result, TITLE_CHARS_MAX)}, ${run.formatMoment(run.startMs(item.row))} to ${run.formatMoment(run.endMs(item.row))}`}</title>
      {item.skipped === undefined ? null : (
        <text class="note skipped" x={0} y={y - GAP_HEIGHT / 2}>
          {describeSkipped(item.skipped)}
        </text>
      )}
      <text x={0} y={y + 13}>
        {operation.client}
        {operation.node === '' ? '' : ` at ${operation.node}`}
      </text>
      {item.note === undefined ? null : (
        <text
          class={`note ${item.part}`}
          x={isStacked ? frame.width : 0}
          y={isStacked ? y + 13 : y + 26}
          text-anchor={isStacked ? 'end' : 'start'}
        >
          {item.note}
        </text>
      )}
      <rect
        class={`bar ${item.part === 'stuck' ? 'stuck' : operation.outcome}`}
        x={from}
        y={barY}
        width={width}
        height={BAR_HEIGHT}
        rx={3}
      />
      {item.pointMs === undefined ? null : <circle class="point" cx={x(item.pointMs)} cy={barY + BAR_HEIGHT} r={3} />}
      {isStacked ? (
        <text class="call" x={0} y={barY + BAR_HEIGHT + 13}>
          {label}
        </text>
      ) : (
        <text class={inside ? 'call inside' : 'call'} x={labelX} y={y + 12.5} text-anchor={inside || onTheRight ? 'start' : 'end'}>
          {label}
        </text>
      )}
    </g>
  );
}

export function describeSkipped({ count, state }: NonNullable<SceneRow['skipped']>): string {
  return `⋮ ${plural(count, 'operation')} not shown, after which the state is ${brief(stateText(state), TEXT_CHARS_MAX)}`;
}

interface StatesProps {
  readonly points: readonly SceneRow[];
  readonly x: (ms: number) => number;
  readonly y: number;
  readonly left: number;
  readonly width: number;
}

/** Each new state, below the point that led to it. If no line has room for it, only the table shows it. */
function States({ points, x, y, left, width }: StatesProps): VNode {
  const freeFrom = new Array<number>(STATE_LINES).fill(left - 20);
  return (
    <g>
      <text x={0} y={y}>
        state
      </text>
      {points.map(({ row, pointMs, state, skipped }, i) => {
        const before = skipped ?? points[i - 1];
        if (before?.state === state) return null;
        const text = brief(stateText(state), STATE_CHARS_MAX);
        const half = (text.length * CHARACTER_WIDTH) / 2;
        const middle = Math.min(Math.max(x(pointMs ?? 0), left + half - 8), width - half);
        const line = freeFrom.findIndex((from) => from <= middle - half);
        if (line < 0) return null;
        freeFrom[line] = middle + half + 10;
        return (
          <text key={row} class="call" x={middle} y={y + line * STATE_LINE_HEIGHT} text-anchor="middle">
            {text}
          </text>
        );
      })}
    </g>
  );
}

/** The position of each moment, in order. Each is at least one step right of the previous one, and slightly more after a long gap. */
function placeMoments(run: OperationRows, { rows }: Scene, faults: readonly FaultBar[], { left, width }: Frame): Map<number, number> {
  const ofRows = rows.flatMap(({ row, pointMs }) => [run.startMs(row), run.endMs(row), pointMs ?? []].flat());
  const moments = [...new Set([...ofRows, ...faults.flatMap(({ fromMs, toMs }) => [fromMs, toMs])])].sort((a, b) => a - b);
  const gaps = moments.slice(1).map((moment, i) => moment - (moments[i] ?? 0));
  const typical = [...gaps].sort((a, b) => a - b)[Math.floor(gaps.length / 2)] ?? 1;
  const positions = [0];
  for (const gap of gaps) positions.push((positions.at(-1) ?? 0) + 1 + Math.min(2, gap / Math.max(typical, 0.001) / 4));
  const scale = (width - left - RIGHT) / Math.max(1, positions.at(-1) ?? 1);
  return new Map(moments.map((moment, i) => [moment, left + (positions[i] ?? 0) * scale]));
}
