/** The scenarios of a run, each as a test case. */
import {
  type DistinctFinding,
  defined,
  type Finding,
  isKnown,
  type Ms,
  type RunSummary,
  type RunVerdict,
  type ScenarioResult,
  withoutOverlaps,
} from '../../core/index.ts';
import { describeFinding, findingsInOrder } from '../../findings/index.ts';
import { describePoints, describeUnseen, groupBy, type RunState } from '../words/index.ts';

const DURATION_MIN_MS: Ms = 50;

/**
 * - `failed`: a finding is dated to it, or the system did not serve in or after it.
 * - `passed`: it was triggered, and had ended before any finding.
 * - `after-finding`: no finding is dated to it, but that proves nothing: a checker lists only its first few.
 * - `not-triggered`: it ran, but something that it waited for did not happen.
 */
export type ScenarioOutcome = 'failed' | 'passed' | 'after-finding' | 'not-triggered';

/** A scenario is shown like a run of this state. */
export const statesOfScenarios: Readonly<Record<ScenarioOutcome, RunState>> = {
  failed: 'violation',
  passed: 'pass',
  'after-finding': 'skipped',
  'not-triggered': 'skipped',
};

/** A scenario with all its places and repetitions. */
export interface PlayedScenario {
  readonly name: string;
  readonly outcome: ScenarioOutcome;
  /** Absent if it has only chosen the faults of a later phase, or run beside others. */
  readonly durationMs?: Ms;
  readonly downtime?: { readonly ms: Ms; readonly isCutShort?: true };
  /** What failed, or what was missing. A pass that has seen its situation has only the count of its points, if it has any. */
  readonly remark?: string;
}

/** The summary of a run has no `results`, and the verdict of an earlier release has no scenarios in its `findings`. */
type Recorded = Pick<RunSummary, 'scenarios' | 'figures' | 'findings' | 'leading'> & Partial<Pick<RunVerdict, 'results'>>;

/** The scenarios that ran, in the order in which they began. */
export function playedScenarios(run: Recorded): PlayedScenario[] {
  const played = (run.scenarios ?? []).filter(({ spans }) => spans.length > 0);
  const inOrder = played.toSorted((a, b) => (a.spans[0]?.fromMs ?? 0) - (b.spans[0]?.fromMs ?? 0));
  const findings = datedHeadlines(run);
  const firstFinding = run.results === undefined ? run.leading : failingFindings({ results: run.results })[0];
  const soundUntilMs = firstFinding?.when?.toMs ?? Infinity;
  return [...groupBy(inOrder, ({ scenario }) => scenario)].map(([name, results]) => {
    const headline = headlineIn(name, findings);
    return {
      name,
      ...judgeScenario(results, headline, soundUntilMs),
      ...defined({ durationMs: durationOf(results), downtime: downtimeIn(name, run) }),
    };
  });
}

/** Whether a finding that fails the run is dated to this scenario at this place, or the system did not recover from it. */
export function hasFailed({ scenario, place, didNotRecover }: ScenarioResult, run: Pick<RunVerdict, 'results'>): boolean {
  const named = failingFindings(run).flatMap(({ scenarios = [] }) => scenarios);
  return didNotRecover === true || named.some((each) => each.name === scenario && each.place === place);
}

interface DatedHeadline extends Pick<DistinctFinding, 'headline' | 'scenarios'> {
  /** It happened in only one of its scenarios, and the record does not show in which. */
  readonly isUncertain?: boolean;
}

function headlineIn(name: string, findings: readonly DatedHeadline[]): string | undefined {
  const named = findings.filter(({ scenarios = [] }) => scenarios.includes(name));
  const certain = named.find(({ isUncertain }) => isUncertain !== true);
  if (certain !== undefined || named[0] === undefined) return certain?.headline;
  const { headline, scenarios = [] } = named[0];
  return `${headline} (here, or in ${scenarios.filter((other) => other !== name).join(' or ')})`;
}

function datedHeadlines({ results, findings = [] }: Recorded): readonly DatedHeadline[] {
  if (results === undefined) return findings;
  return failingFindings({ results }).map((finding) => ({
    headline: describeFinding(finding),
    scenarios: (finding.scenarios ?? []).map(({ name }) => name),
    isUncertain: (finding.scenarios ?? []).length > 1,
  }));
}

function failingFindings({ results }: Pick<RunVerdict, 'results'>): Finding[] {
  const proven = findingsInOrder(results).filter(({ checker }) => results[checker]?.verdict === 'invalid');
  return proven.map(({ finding }) => finding).filter((finding) => !isKnown(finding));
}

function judgeScenario(
  results: readonly ScenarioResult[],
  headline: string | undefined,
  soundUntilMs: Ms,
): Pick<PlayedScenario, 'outcome' | 'remark'> {
  if (headline !== undefined) return { outcome: 'failed', remark: headline };
  const stuck = results.find(({ didNotRecover }) => didNotRecover === true);
  if (stuck !== undefined) {
    return { outcome: 'failed', remark: stuck.hasFailedWait ? 'a connected majority served no write' : 'the system did not recover' };
  }
  const tested = results.filter(({ state }) => state === 'tested');
  if (tested.length === 0) return { outcome: 'not-triggered', remark: `not triggered: ${results[0]?.detail}` };
  if (results.some(({ spans }) => spans.some(({ toMs }) => toMs > soundUntilMs))) return { outcome: 'after-finding' };
  const situations = tested.flatMap(({ situation }) => situation ?? []);
  const [first] = situations;
  const isSeen = first === undefined || situations.some((each) => each.isSeen);
  return { outcome: 'passed', ...defined({ remark: isSeen ? describePoints(results) : describeUnseen(first) }) };
}

/** One attempt may serve several places. */
function durationOf(results: readonly ScenarioResult[]): Ms | undefined {
  const spans = withoutOverlaps(results.flatMap((result) => result.spans));
  const durationMs = spans.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0);
  return durationMs < DURATION_MIN_MS ? undefined : durationMs;
}

/** The longest at any place. */
function downtimeIn(name: string, { figures }: Recorded): PlayedScenario['downtime'] {
  const measured = (figures?.scenarios ?? []).filter(({ scenario, downtimeMs }) => scenario === name && downtimeMs !== null);
  const [longest] = measured.toSorted((a, b) => (b.downtimeMs ?? 0) - (a.downtimeMs ?? 0));
  if (longest === undefined) return undefined;
  return { ms: longest.downtimeMs ?? 0, ...(longest.cutShort?.includes('downtimeMs') === true && { isCutShort: true }) };
}
