/** What every output says about scenarios as test cases. */
import { describePlace, isSkipped, plural, type RunSummary, type ScenarioResult, type ScenarioState } from '../../core/index.ts';

const stateNames: Readonly<Record<ScenarioState, string>> = {
  tested: 'tested',
  'not-triggered': 'not triggered',
  'no-time': 'no time',
  'not-selected': 'not selected',
  unavailable: 'unavailable',
};

export function nameScenarioState({ state, didNotRecover }: ScenarioResult): string {
  return didNotRecover === true ? 'failed' : stateNames[state];
}

/** The name of a run's entry, and of its single scenario unless the entry is named after it. */
export function nameScenarioEntry({ plan, onlyScenario }: Pick<RunSummary, 'plan' | 'onlyScenario'>): string {
  const scenario = onlyScenario?.name ?? '';
  if (plan === undefined) return scenario;
  return plan.includes(scenario) ? plan : `${plan}: ${scenario}`;
}

/** What the scenario of a skipped run was missing, and the remedy. The first place stands for all. */
export function whySkipped({ scenarios: [first] = [] }: Pick<RunSummary, 'scenarios'>): string {
  if (first === undefined) return 'it was not triggered';
  const { detail, advice = '' } = first;
  return detail.includes(advice) ? detail : `${detail}. ${advice}`;
}

export function describeUnseen({ lack = '' }: NonNullable<ScenarioResult['situation']>): string {
  return `its situation was not seen: ${lack}`;
}

/** What follows the name of a single scenario in a list. Empty for a pass that has seen its situation, and has no known findings and no points. */
export function describeScenarioRun(run: RunSummary): string {
  if (isSkipped(run)) return whySkipped(run);
  if (run.expected === true) return 'the expected bug was found';
  if (run.outcome !== 'pass' || run.findings !== undefined) return run.headline ?? run.outcome;
  const situations = (run.scenarios ?? []).flatMap(({ situation }) => situation ?? []);
  const [first] = situations;
  return first === undefined || situations.some(({ isSeen }) => isSeen)
    ? (describePoints(run.scenarios ?? []) ?? '')
    : describeUnseen(first);
}

/** `12 of 31 points reached`. Undefined if these scenarios have none. */
export function describePoints(results: readonly ScenarioResult[]): string | undefined {
  const all = results.flatMap(({ points }) => points ?? []);
  const sumOf = (field: 'seen' | 'reached'): number => all.reduce((sum, points) => sum + points[field], 0);
  return all.length === 0 ? undefined : `${sumOf('reached')} of ${plural(sumOf('seen'), 'point')} reached`;
}

/** A sentence for each scenario in or after which the system did not serve. */
export function describeFailedScenarios({ scenarios = [] }: Pick<RunSummary, 'scenarios'>): string[] {
  const failed = scenarios.filter(({ didNotRecover }) => didNotRecover === true);
  return failed.map(({ scenario, place, hasFailedWait }) => {
    const name = place === undefined ? scenario : `${scenario} at ${describePlace(place)}`;
    return hasFailedWait === true ? `a connected majority served no write in ${name}` : `the system did not recover from ${name}`;
  });
}
