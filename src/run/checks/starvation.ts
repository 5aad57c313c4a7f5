/**
 * The one rule for what a starved machine excuses: a finding that something did not happen in time
 * does not count if its part of the run, the load or what follows it, was starved for most of the
 * time. Wrong answers and crashes count on any machine.
 */
import {
  type CheckerResult,
  citedEvent,
  defined,
  type Finding,
  type Goal,
  type History,
  lagWithin,
  type Ms,
  openGoals,
  type ScenarioResult,
  type Span,
  type Starvation,
  withoutOverlaps,
} from '../../core/index.ts';
import { formatDuration } from '../../report/index.ts';
import { withoutExcused } from './discount.ts';

const ADVICE = 'Give the run a quieter machine, or lower --jobs';

export interface RunTimes {
  /** Undefined if the load never began. */
  readonly load: Span | undefined;
  readonly endMs: Ms;
  /** When the harness stood still. */
  readonly stalls: readonly Span[];
  /** When other programs kept the harness or a node waiting for a CPU. */
  readonly cpuWaits: readonly Span[];
}

/** Undefined if no part of the run was starved. */
export function starvationOf({ load, endMs, stalls, cpuWaits }: RunTimes): Starvation | undefined {
  const lost = withoutOverlaps([...stalls, ...cpuWaits]);
  // The time limit of the load runs on during a stall.
  const duringLoad = load && describeLoss('its load stood still or waited for a CPU', lagWithin(load, lost), load.toMs - load.fromMs);
  // Deadlines do not, so a stall after the load has taken nothing from the system.
  const rest = { fromMs: load?.toMs ?? 0, toMs: endMs };
  const waitedMs = lagWithin(rest, cpuWaits);
  const onlyStalledMs = lagWithin(rest, lost) - waitedMs;
  const restMs = rest.toMs - rest.fromMs - onlyStalledMs;
  const afterLoad = describeLoss('other programs kept it waiting for a CPU', waitedMs, restMs);
  if (duringLoad === undefined && afterLoad === undefined) return undefined;
  return { loadEndMs: rest.fromMs, ...defined({ duringLoad, afterLoad }) };
}

/** The same rule for one wait in the middle of the load. */
export function wasStarvedDuring(span: Span, times: Pick<RunTimes, 'stalls' | 'cpuWaits'>): boolean {
  return starvationOf({ ...times, load: span, endMs: span.toMs })?.duringLoad !== undefined;
}

function describeLoss(what: string, lostMs: Ms, totalMs: Ms): string | undefined {
  if (lostMs <= totalMs / 2) return undefined;
  return `${what} during ${formatDuration(lostMs)} of ${formatDuration(totalMs)}`;
}

interface JudgedRun {
  readonly results: Readonly<Record<string, CheckerResult>>;
  readonly history: History;
  readonly goals?: readonly Goal[] | undefined;
  readonly scenarios?: readonly ScenarioResult[] | undefined;
  readonly starvation?: Starvation | undefined;
}

/** The run without the findings that starvation excuses. Its open goals blame the machine. */
export function excuseStarvation<Run extends JudgedRun>(run: Run): Run {
  const { starvation, history } = run;
  if (starvation === undefined) return run;
  const { loadEndMs, duringLoad, afterLoad } = starvation;
  const isAfterLoad = (index: number): boolean => (citedEvent(history, index)?.time ?? 0) / 1e6 > loadEndMs;
  const isExcused = (checker: string, finding: Finding): boolean => {
    if (!isLivenessFinding(checker, finding)) return false;
    if (checker === 'liveness' || finding.events?.some(isAfterLoad)) return afterLoad !== undefined;
    return duringLoad !== undefined;
  };
  const reason = `the system was too slow, but the run was starved meanwhile. ${ADVICE}`;
  // A checker may be invalid without a finding, and nothing says that time was the reason.
  const withFindings = Object.entries(run.results).filter(([, { findings }]) => findings.length > 0);
  const counted = withoutExcused(Object.fromEntries(withFindings), reason, isExcused);
  const results = { ...run.results, ...counted };
  // A scenario that the system cannot have would not run on an idle machine either.
  const remedies = run.scenarios?.flatMap(({ state, advice }) => (state === 'unavailable' ? [advice] : [])) ?? [];
  const open = duringLoad === undefined ? [] : openGoals(run.goals).filter(({ advice }) => !remedies.includes(advice));
  const goals = run.goals?.map((goal) => (open.includes(goal) ? { ...goal, advice: ADVICE } : goal));
  return { ...run, results, goals };
}

/** Whether the finding says only that something did not happen in time. */
export function isLivenessFinding(checker: string, { about }: Finding): boolean {
  return checker === 'liveness' || about?.isLiveness === true;
}
