import type { RunSummary, RunVerdict, ScenarioResult } from '../../../core/index.ts';

/** The fields of a run that `--scenario all` has given this one scenario. */
export function ofScenario(
  name: string,
  result: Partial<ScenarioResult> = {},
): Pick<RunVerdict, 'plan' | 'seed' | 'onlyScenario' | 'scenarios'> {
  return {
    plan: name,
    seed: 1,
    onlyScenario: { name, isRequired: false },
    scenarios: [{ scenario: name, description: `About ${name}.`, state: 'tested', detail: 'twice', spans: [], ...result }],
  };
}

export const unavailable: Partial<ScenarioResult> = { state: 'unavailable', detail: 'it needs kills', advice: 'Allow them.' };

/** One passes, one fails, and one is skipped. */
export const scenarioRuns: readonly Partial<RunSummary>[] = [
  ofScenario('first'),
  { ...ofScenario('second', { didNotRecover: true }), outcome: 'violation', headline: 'Nobody serves' },
  ofScenario('third', unavailable),
];
