import type { RefObject, VNode } from 'preact';
import type { Span } from '../../../../core/index.ts';
import { type FaultInterval, NEAR_MS } from '../../../data/index.ts';
import { describeEffect } from '../../../story/effects.ts';
import { type FaultSelection, groupFaults, hasManyFaults, notableFaults, originFinder } from '../../../story/fault-groups.ts';
import { hasRoles, type Run } from '../../../story/run.ts';
import { describeAffected, formatCount, formatMs, formatSeconds, nameFaultState, plural, readable, spaced } from '../../../words/index.ts';
import { centerOn, type View } from '../timeline/layout.ts';
import { FaultSummaryTable } from './fault-summary.tsx';
import {
  describeFaultCount,
  describeKeyCount,
  type FaultFigures,
  faultFigures,
  limitsReached,
  messagesAffected,
  ruleFigures,
} from './figures.ts';
import { Panel } from './frame.tsx';
import { Facts } from './tree.tsx';

/** With more faults than this, the groups are folded, and so is the section unless a group needs attention. */
const UNFOLDED_MAX = 12;

interface FaultsProps {
  readonly run: Run;
  readonly setView: (view: View) => void;
  readonly timeline: RefObject<HTMLElement | null>;
}

/** Every fault by its scenario, the proof of its effect, and the outcomes of operations while it was active. */
export function Faults({ run, setView, timeline }: FaultsProps): VNode {
  const { faults } = run.data;
  const jump = (span: Span): void => showSpan({ run, setView, timeline }, span);
  if (hasManyFaults(run)) return <ManyFaults run={run} jump={jump} />;
  const groups = groupFaults(run);
  const isFolded = faults.length > UNFOLDED_MAX && !groups.some(({ needsAttention }) => needsAttention);
  return (
    <Panel id="faults" title="Faults and their effects" isWide isFolded={isFolded} summary={describeFaultCount(run.data.verdict)}>
      {faults.length === 0 ? <p class="none">The plan has no faults.</p> : null}
      {groups.map((group) => (
        <details key={group.title} class="fault-group" open={group.needsAttention || faults.length <= UNFOLDED_MAX}>
          <summary>
            <b>{group.title}</b> <span class="dim">{group.summary}</span>
          </summary>
          <FaultTable run={run} faults={group.faults} jump={jump} />
        </details>
      ))}
    </Panel>
  );
}

/** A row for each scenario, and only the faults that a reader is likely to look for. */
function ManyFaults({ run, jump }: Omit<FaultTableProps, 'faults'>): VNode {
  const { nearFirst, nearOthers, failed } = notableFaults(run);
  const near = `causes, and faults within ${formatMs(NEAR_MS)}`;
  return (
    <Panel id="faults" title="Faults and their effects" isWide>
      <p>
        The run has {plural(run.data.verdict.faults.length, 'fault')}, which are counted here by scenario. Click a fault on the timeline to
        see its effect; <code>verdict.json</code> lists them all.
      </p>
      <FaultSummaryTable run={run} />
      <Selection title="Near finding 1" about={near} isOpen run={run} jump={jump} {...nearFirst} />
      <Selection title="Near later findings" about={near} isOpen={false} run={run} jump={jump} {...nearOthers} />
      <Selection title="Failed" about="they could not be injected" isOpen run={run} jump={jump} {...failed} />
    </Panel>
  );
}

interface SelectionProps extends FaultTableProps, FaultSelection {
  readonly title: string;
  readonly about: string;
  readonly isOpen: boolean;
}

function Selection({ title, about, isOpen, run, faults, omitted, jump }: SelectionProps): VNode | null {
  if (faults.length === 0) return null;
  return (
    <details class="fault-group" open={isOpen}>
      <summary>
        <b>{title}</b>{' '}
        <span class="dim">
          {plural(faults.length, 'fault')}: {about}
          {omitted === 0 ? '' : `; ${formatCount(omitted)} more are not listed`}
        </span>
      </summary>
      <FaultTable run={run} faults={faults} jump={jump} originOf={originFinder(run)} />
    </details>
  );
}

/** Zooms the timeline to the span, and scrolls to it. */
export function showSpan({ run, setView, timeline }: FaultsProps, { fromMs, toMs }: Span): void {
  setView(centerOn((fromMs + toMs) / 2, (toMs - fromMs) * 1.6, run.data.endMs));
  timeline.current?.scrollIntoView({ block: 'nearest' });
}

interface FaultTableProps extends Pick<RowProps, 'jump'> {
  readonly run: Run;
  readonly faults: readonly FaultInterval[];
  /** Given if the faults are of several scenarios. */
  readonly originOf?: (id: string) => string;
}

function FaultTable({ run, faults, jump, originOf }: FaultTableProps): VNode {
  const figures = faultFigures(run);
  return (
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
            origin={originOf?.(fault.id)}
            epochName={run.data.epochName}
            figures={figures.size === 0 ? undefined : (figures.get(fault.id) ?? unmeasured)}
            jump={jump}
          />
        ))}
      </tbody>
    </table>
  );
}

const unmeasured: FaultFigures = { longestGapMs: undefined, recoveryMs: undefined };

interface RowProps {
  readonly fault: FaultInterval;
  readonly origin: string | undefined;
  readonly epochName: string;
  readonly figures: FaultFigures | undefined;
  readonly jump: (span: NonNullable<FaultInterval['span']>) => void;
}

function Row({ fault, origin, epochName, figures, jump }: RowProps): VNode {
  const { span, operations } = fault;
  return (
    <tr>
      <td>
        {readable(fault.label)} <span class="dim">{readable(fault.id)}</span>
        {origin === undefined ? null : <div class="reason">{readable(origin)}</div>}
      </td>
      <td title={readable(fault.target.join(', '))}>{readable(describeAffected(fault))}</td>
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
        <span class={`state ${fault.state}`}>{nameFaultState(fault.state)}</span>
        {fault.reason === undefined ? null : <div class="reason">{readable(fault.reason)}</div>}
      </td>
      <td class="effect">
        {describeEffect(fault.effect, epochName)}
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

/** The coverage of the run: without it a pass proves nothing. */
export function Coverage({ run }: { readonly run: Run }): VNode {
  return (
    <Panel id="coverage" title="Coverage">
      <Facts rows={runFigureRows(run)} />
    </Panel>
  );
}

function runFigureRows(run: Run): (readonly [string, string])[] {
  const { faults, elections, endMs, operations } = run.data;
  const during = faults.reduce((sum, fault) => sum + fault.operations.ok, 0);
  const keys = describeKeyCount(run);
  const affected = messagesAffected(run);
  const rules = ruleFigures(run);
  const idle = rules.idle.map((name) => readable(spaced(name)));
  const gaps = run.data.service.unserved;
  const gapMs = gaps.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0);
  return [
    [
      'operations',
      `${plural(operations.count + operations.omitted, 'operation')}${keys === '' ? '' : ` of ${keys}`}; ${formatCount(during)} succeeded while faults were active${faults.length > 1 ? ' (counted for each fault)' : ''}`,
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
    // The checker of invariants does not count how often it applies its rules.
    ...(rules.count === 0 || run.data.plan.workload.invariants !== undefined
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
