import type { RefObject, VNode } from 'preact';
import { isJsonObject, type Json } from '../../../../core/index.ts';
import type { FaultInterval } from '../../../data/index.ts';
import { hasRoles, type Run } from '../../../story/run.ts';
import {
  describeStruck,
  formatCount,
  formatMs,
  formatNumber,
  formatSeconds,
  plural,
  readable,
  readableJson,
  spaced,
} from '../../../words/index.ts';
import { serviceOf } from '../timeline/draw-nodes.ts';
import { centerOn, type View } from '../timeline/layout.ts';
import { type FaultFigures, faultFigures, limitsReached, messagesAffected, ruleFigures } from './figures.ts';
import { Panel } from './frame.tsx';
import { Facts } from './tree.tsx';

interface FaultsProps {
  readonly run: Run;
  readonly setView: (view: View) => void;
  readonly timeline: RefObject<HTMLElement | null>;
}

/** Every fault of the plan, the proof of its effect, and the outcomes of operations while it was in force. */
export function Faults({ run, setView, timeline }: FaultsProps): VNode {
  const { faults, endMs } = run.data;
  const figures = faultFigures(run);
  const jump = (span: { readonly fromMs: number; readonly toMs: number }) => {
    setView(centerOn((span.fromMs + span.toMs) / 2, (span.toMs - span.fromMs) * 1.6, endMs));
    timeline.current?.scrollIntoView({ block: 'nearest' });
  };
  return (
    <Panel id="faults" title="Faults and their effects" isWide>
      {faults.length === 0 ? (
        <p class="none">The plan has no faults.</p>
      ) : (
        <table>
          <thead>
            <tr>
              <th scope="col">fault</th>
              <th scope="col">target</th>
              <th scope="col">from, for</th>
              <th scope="col">state</th>
              <th scope="col">effect</th>
              <th scope="col" class="number">
                ok during
              </th>
              <th scope="col" class="number">
                fail
              </th>
              <th scope="col" class="number">
                unknown
              </th>
              {figures.size === 0 ? null : (
                <>
                  <th scope="col" class="number">
                    longest gap
                  </th>
                  <th scope="col" class="number">
                    recovered after
                  </th>
                </>
              )}
            </tr>
          </thead>
          <tbody>
            {faults.map((fault) => (
              <Row
                key={fault.id}
                fault={fault}
                figures={figures.size === 0 ? undefined : (figures.get(fault.id) ?? unmeasured)}
                jump={jump}
              />
            ))}
          </tbody>
        </table>
      )}
    </Panel>
  );
}

const unmeasured: FaultFigures = { longestGapMs: undefined, recoveryMs: undefined };

interface RowProps {
  readonly fault: FaultInterval;
  readonly figures: FaultFigures | undefined;
  readonly jump: (span: NonNullable<FaultInterval['span']>) => void;
}

function Row({ fault, figures, jump }: RowProps): VNode {
  const { span, operations } = fault;
  return (
    <tr>
      <td>
        {readable(fault.label)} <span class="dim">{readable(fault.id)}</span>
      </td>
      <td title={readable(fault.target.join(', '))}>{readable(describeStruck(fault))}</td>
      <td>
        {span === undefined ? (
          'never'
        ) : (
          <button type="button" class="link" onClick={() => jump(span)}>
            {formatSeconds(span.fromMs)}, {fault.forGood ? 'for good' : formatMs(span.toMs - span.fromMs)}
          </button>
        )}
      </td>
      <td>
        <span class={`state ${fault.state}`}>{fault.state.replace('-', ' ')}</span>
        {fault.reason === undefined ? null : <div class="reason">{readable(fault.reason)}</div>}
      </td>
      <td class="effect">
        {fault.effect === undefined ? '' : effectOf(fault.effect)}
        {fault.removed === undefined ? null : <div class="reason">{readable(fault.removed.all.join(' '))}</div>}
      </td>
      <td class="number">{span === undefined ? '' : formatCount(operations.ok)}</td>
      <td class="number">{span === undefined ? '' : formatCount(operations.fail)}</td>
      <td class="number">{span === undefined ? '' : formatCount(operations.info)}</td>
      {figures === undefined ? null : (
        <>
          <td class="number">{figures.longestGapMs === undefined ? '' : formatMs(figures.longestGapMs)}</td>
          <td class="number">{figures.recoveryMs === undefined ? '' : formatMs(figures.recoveryMs)}</td>
        </>
      )}
    </tr>
  );
}

/**
 * The proof of a fault's effect, an object specific to its kind: `affected 212, seen 214`. Zero and empty values prove nothing and are left
 * out.
 */
function effectOf(effect: Json): string {
  if (!isJsonObject(effect)) return scalarOf(effect);
  return Object.entries(effect)
    .filter(([, value]) => value !== 0 && value !== null && value !== false)
    .map(([name, value]) =>
      `${readable(spaced(name))} ${isJsonObject(value) ? `(${effectOf(value)})` : scalarOf(value)}`.replace(/ \(\)$/, ''),
    )
    .join(', ');
}

function scalarOf(value: Json): string {
  if (typeof value === 'number') return formatNumber(value);
  if (typeof value === 'string') return readable(value);
  if (Array.isArray(value)) return value.map(effectOf).join(value.some(isJsonObject) ? '; ' : ' ');
  return readableJson(value);
}

/** The coverage of the run: without it a pass proves nothing. */
export function Coverage({ run }: { readonly run: Run }): VNode {
  return (
    <Panel id="coverage" title="Coverage">
      <Facts rows={rowsOf(run)} />
    </Panel>
  );
}

function rowsOf(run: Run): (readonly [string, string])[] {
  const { faults, elections, endMs, operations } = run.data;
  const during = faults.reduce((sum, fault) => sum + fault.operations.ok, 0);
  const affected = messagesAffected(run);
  const rules = ruleFigures(run);
  const idle = rules.idle.map((name) => readable(spaced(name)));
  const gaps = serviceOf(run).unserved;
  const gapMs = gaps.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0);
  return [
    [
      'operations',
      `${plural(operations.count, 'operation')}${operations.keys.length === 0 ? '' : ` of ${plural(operations.keys.length, 'key')}`}; ${formatCount(during)} succeeded while faults were in force${faults.length > 1 ? ' (counted for each fault)' : ''}`,
    ],
    ...(hasRoles(run)
      ? [
          [
            'elections',
            elections === 0 ? 'no node reported that it leads' : `${plural(elections, 'leader was', 'leaders were')} elected`,
          ] as const,
        ]
      : []),
    ...(affected === 0 ? [] : [['messages', `${plural(affected, 'message')} cut, delayed, doubled or held by faults`] as const]),
    ...(rules.count === 0
      ? []
      : [
          [
            'rules',
            `${rules.exercised} of ${plural(rules.count, 'safety rule')} checked${idle.length === 0 ? '' : `; never checked: ${idle.join(', ')}`}`,
          ] as const,
        ]),
    [
      'service',
      gaps.length === 0
        ? 'clients never waited long for a successful operation'
        : `clients waited without a successful operation for ${formatMs(gapMs)} of ${formatMs(endMs)}, in ${plural(gaps.length, 'period')}`,
    ],
    ...limitsReached(run),
  ];
}
