/** Which scenarios of a failed run are tried without the others. The record only sets the order: a trial shows what the failure needs. */
import {
  type Finding,
  faultStepOf,
  type Ms,
  type Plan,
  type RunVerdict,
  type ScenarioRef,
  type ScenarioResult,
  type Span,
} from '../../core/index.ts';
import { findingsInOrder, leadingFinding } from '../../findings/index.ts';
import { type FailureClass, findingsInClass } from './failure-class.ts';

/** One time that a scenario ran at one place. */
interface Attempt extends Span {
  readonly result: ScenarioResult;
}

/** What a failed run says about its scenarios. */
export interface Evidence {
  /** The first finding, and then the others that are like the failure. */
  readonly findings: readonly Finding[];
  readonly results: readonly ScenarioResult[];
}

/** The first mistake is dated more exactly than the harm that it did. */
export function evidenceIn(verdict: Pick<RunVerdict, 'results' | 'scenarios'>, classes: readonly FailureClass[]): Evidence {
  const { results, scenarios } = verdict;
  const first = leadingFinding(results)?.finding;
  const alike = classes.flatMap((failure) => findingsInClass(failure, results));
  const inOrder = findingsInOrder(results).flatMap(({ finding }) => (alike.includes(finding) ? finding : []));
  return { findings: [...new Set([first ?? [], inOrder].flat())], results: scenarios };
}

/**
 * First the scenarios that the first finding names. Then, alternately, one that a later finding names, and one that ran near the first
 * finding: a later finding may be the same bug in a scenario that suits it better, or only a consequence.
 */
export function rankSuspects({ findings: [first, ...later], results }: Evidence): ScenarioRef[] {
  if (first === undefined) return [];
  const named = (finding: Finding): ScenarioRef[] =>
    bySuspicion(finding, results)
      .filter(({ result }) => finding.scenarios?.some(({ name }) => name === result.scenario))
      .map(refOf);
  const own = distinct(named(first));
  const others = (refs: readonly ScenarioRef[]): ScenarioRef[] => distinct([...own, ...refs]).slice(own.length);
  const ofLater = others(later.flatMap((finding) => named(finding).slice(0, 1)));
  const near = others(bySuspicion(first, results).map(refOf));
  const alternating = Array.from({ length: Math.max(ofLater.length, near.length) }, (_, i) => [ofLater[i] ?? [], near[i] ?? []].flat());
  return distinct([...own, ...alternating.flat()]);
}

/** The scenarios of the run in their order, until the one that is suspected most. Repeats in a row count once. */
export function sequenceUntilSuspect({ findings: [first], results }: Evidence): ScenarioRef[] {
  const [suspect] = first === undefined ? [] : bySuspicion(first, results);
  if (suspect === undefined) return [];
  const earlier = listAttempts(results).filter(({ fromMs }) => fromMs < suspect.fromMs);
  const sequence = [...earlier, suspect].map(refOf);
  return sequence.filter((ref, i) => !isSameRef(ref, sequence[i + 1]));
}

/** The scenarios of a run that injected the faults which are left in this plan. */
export function scenariosBehind(plan: Plan, { faults, scenarios }: Pick<RunVerdict, 'faults' | 'scenarios'>): ScenarioResult[] {
  const left = faults.filter(({ id }) => faultStepOf(plan, id) !== undefined);
  const hasInjected = ({ fromMs, toMs, result }: Attempt): boolean =>
    left.some(({ scenario, beganAtMs = -1 }) => scenario === result.scenario && fromMs <= beganAtMs && beganAtMs <= toMs);
  const attempts = listAttempts(scenarios).filter((attempt) => plan.aims?.kind === 'sequence' || hasInjected(attempt));
  return [...new Set(attempts.map(({ result }) => result))];
}

function bySuspicion({ when, scenarios = [] }: Finding, results: readonly ScenarioResult[]): Attempt[] {
  const attempts = listAttempts(results);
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

function listAttempts(results: readonly ScenarioResult[]): Attempt[] {
  return results.flatMap((result) => result.spans.map((span) => ({ ...span, result }))).sort((a, b) => a.fromMs - b.fromMs);
}

function refOf({ result: { scenario, placeName } }: Attempt): ScenarioRef {
  return placeName === undefined ? { name: scenario } : { name: scenario, place: placeName };
}

function distinct(refs: readonly ScenarioRef[]): ScenarioRef[] {
  return refs.filter((ref, i) => refs.findIndex((other) => isSameRef(ref, other)) === i);
}

function isSameRef(a: ScenarioRef, b: ScenarioRef | undefined): boolean {
  return a.name === b?.name && a.place === b.place;
}
