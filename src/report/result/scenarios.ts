/** The scenarios of a run, each as a test case. */
import { defined, type Finding, isKnown, type Ms, type RunVerdict, type ScenarioResult, withoutOverlaps } from '../../core/index.ts';
import { describeFinding, findingsInOrder } from '../../findings/index.ts';
import { describeUnseen, groupBy } from '../words/index.ts';

/**
 * - `failed`: a finding is dated to it, or the system did not serve in or after it.
 * - `passed`: it was triggered, and no finding is dated to it.
 * - `not-triggered`: it ran, but something that it waited for did not happen.
 */
export type ScenarioOutcome = 'failed' | 'passed' | 'not-triggered';

/** A scenario with all its places and repetitions. */
export interface PlayedScenario {
  readonly name: string;
  readonly outcome: ScenarioOutcome;
  readonly durationMs: Ms;
  readonly downtime?: { readonly ms: Ms; readonly isCutShort?: true };
  /** What failed, or what was missing. Absent for a pass that has seen its situation. */
  readonly remark?: string;
}

type Recorded = Pick<RunVerdict, 'scenarios' | 'figures' | 'results'>;

/** The scenarios that ran, in the order in which they began. */
export function playedScenarios(run: Recorded): PlayedScenario[] {
  const played = (run.scenarios ?? []).filter(({ spans }) => spans.length > 0);
  const inOrder = played.toSorted((a, b) => (a.spans[0]?.fromMs ?? 0) - (b.spans[0]?.fromMs ?? 0));
  const findings = failingFindings(run);
  return [...groupBy(inOrder, ({ scenario }) => scenario)].map(([name, results]) => {
    const finding = findings.find(({ scenarios = [] }) => scenarios.some((each) => each.name === name));
    return { name, ...judgeScenario(results, finding), durationMs: durationOf(results), ...defined({ downtime: downtimeIn(name, run) }) };
  });
}

/** Whether a finding that fails the run is dated to this scenario at this place, or the system did not recover from it. */
export function hasFailed({ scenario, place, didNotRecover }: ScenarioResult, run: Pick<RunVerdict, 'results'>): boolean {
  const named = failingFindings(run).flatMap(({ scenarios = [] }) => scenarios);
  return didNotRecover === true || named.some((each) => each.name === scenario && each.place === place);
}

function failingFindings({ results }: Pick<RunVerdict, 'results'>): Finding[] {
  const proven = findingsInOrder(results).filter(({ checker }) => results[checker]?.verdict === 'invalid');
  return proven.map(({ finding }) => finding).filter((finding) => !isKnown(finding));
}

function judgeScenario(results: readonly ScenarioResult[], finding: Finding | undefined): Pick<PlayedScenario, 'outcome' | 'remark'> {
  if (finding !== undefined) return { outcome: 'failed', remark: describeFinding(finding) };
  const stuck = results.find(({ didNotRecover }) => didNotRecover === true);
  if (stuck !== undefined) {
    return { outcome: 'failed', remark: stuck.hasFailedWait ? 'a connected majority served no write' : 'the system did not recover' };
  }
  const tested = results.filter(({ state }) => state === 'tested');
  if (tested.length === 0) return { outcome: 'not-triggered', remark: `not triggered: ${results[0]?.detail}` };
  const situations = tested.flatMap(({ situation }) => situation ?? []);
  const [first] = situations;
  const isSeen = first === undefined || situations.some((each) => each.isSeen);
  return isSeen ? { outcome: 'passed' } : { outcome: 'passed', remark: describeUnseen(first) };
}

/** One attempt may serve several places. */
function durationOf(results: readonly ScenarioResult[]): Ms {
  const spans = withoutOverlaps(results.flatMap((result) => result.spans));
  return spans.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0);
}

/** The longest at any place. */
function downtimeIn(name: string, { figures }: Recorded): PlayedScenario['downtime'] {
  const measured = (figures?.scenarios ?? []).filter(({ scenario, downtimeMs }) => scenario === name && downtimeMs !== null);
  const [longest] = measured.toSorted((a, b) => (b.downtimeMs ?? 0) - (a.downtimeMs ?? 0));
  if (longest === undefined) return undefined;
  return { ms: longest.downtimeMs ?? 0, ...(longest.cutShort?.includes('downtimeMs') === true && { isCutShort: true }) };
}
