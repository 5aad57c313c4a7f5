/** Which scenarios of a failed run are tried without the others. The record only sets the order: a trial shows what the failure needs. */
import {
  type Finding,
  faultStepOf,
  type Ms,
  type Plan,
  type RunVerdict,
  type ScenarioResult,
  type ScenarioTurn,
  type Span,
} from '../../core/index.ts';

/** One time that a scenario ran at one place. */
interface Attempt extends Span {
  readonly result: ScenarioResult;
}

/** The scenarios that the finding names, and then those that ran nearest to its beginning. None began after it. */
export function suspectsOf(finding: Finding, results: readonly ScenarioResult[] = []): ScenarioTurn[] {
  return distinct(bySuspicion(finding, results).map(turnOf));
}

/** The scenarios of the run in their order, until the one that is suspected most. Repeats in a row count once. */
export function turnsUntil(finding: Finding, results: readonly ScenarioResult[] = []): ScenarioTurn[] {
  const [suspect] = bySuspicion(finding, results);
  if (suspect === undefined) return [];
  const earlier = attemptsOf(results).filter(({ fromMs }) => fromMs < suspect.fromMs);
  const turns = [...earlier, suspect].map(turnOf);
  return turns.filter((turn, i) => !isSameTurn(turn, turns[i + 1]));
}

/** The scenarios of a run that injected the faults which are left in this plan. */
export function scenariosBehind(plan: Plan, { faults, scenarios = [] }: Pick<RunVerdict, 'faults' | 'scenarios'>): ScenarioResult[] {
  const left = faults.filter(({ id }) => faultStepOf(plan, id) !== undefined);
  const hasInjected = ({ fromMs, toMs, result }: Attempt): boolean =>
    left.some(({ scenario, beganAtMs = -1 }) => scenario === result.scenario && fromMs <= beganAtMs && beganAtMs <= toMs);
  const attempts = attemptsOf(scenarios).filter((attempt) => plan.aims?.only !== undefined || hasInjected(attempt));
  return [...new Set(attempts.map(({ result }) => result))];
}

function bySuspicion({ when, scenarios = [] }: Finding, results: readonly ScenarioResult[]): Attempt[] {
  const attempts = attemptsOf(results);
  const endMs = attempts.at(-1)?.toMs ?? 0;
  const { fromMs, toMs } = when ?? { fromMs: endMs, toMs: endMs };
  const rank = ({ result }: Attempt): number => {
    const index = scenarios.findIndex(({ name }) => name === result.scenario);
    if (index === -1) return scenarios.length;
    // Several places can share an attempt, and the finding names only one of them.
    return scenarios[index]?.place === result.place ? index : index + 0.5;
  };
  const distanceMs = (attempt: Attempt): Ms => Math.max(0, attempt.fromMs - fromMs, fromMs - attempt.toMs);
  return attempts.filter((attempt) => attempt.fromMs <= toMs).sort((a, b) => rank(a) - rank(b) || distanceMs(a) - distanceMs(b));
}

function attemptsOf(results: readonly ScenarioResult[]): Attempt[] {
  return results.flatMap((result) => result.spans.map((span) => ({ ...span, result }))).sort((a, b) => a.fromMs - b.fromMs);
}

function turnOf({ result: { scenario, placeName } }: Attempt): ScenarioTurn {
  return placeName === undefined ? { name: scenario } : { name: scenario, place: placeName };
}

function distinct(turns: readonly ScenarioTurn[]): ScenarioTurn[] {
  return turns.filter((turn, i) => turns.findIndex((other) => isSameTurn(turn, other)) === i);
}

function isSameTurn(a: ScenarioTurn, b: ScenarioTurn | undefined): boolean {
  return a.name === b?.name && a.place === b.place;
}
