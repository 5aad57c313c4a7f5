import { relative } from 'node:path';
import {
  FaultlineError,
  type Finding,
  findSystem,
  type JsonObject,
  type Plan,
  type RunVerdict,
  type Systems,
  withoutAims,
  worldNamed,
} from '../../core/index.ts';
import { leadingFinding } from '../../findings/index.ts';
import { quote } from '../../report/index.ts';
import {
  buildId,
  builtInSystems,
  checkersFor,
  type Expansion,
  inNewTask,
  resolvePlan,
  type SimulatedRun,
  scriptOf,
  simulateRun,
} from '../../run/index.ts';
import { classOfRun, describeClass, type FailureClass, findingOf } from './failure-class.ts';
import { reduceRoles, withExactTimes, withoutMinOk, withoutScriptOvertime, withoutSkippedCore, withReadBacks } from './plan-edits.ts';
import { keepLastScenario } from './real-reductions.ts';
import {
  cutOperations,
  drawnSettings,
  mergeKeys,
  reduceClients,
  reduceConfig,
  reduceCore,
  reduceFaults,
  reduceNodes,
  reduceOperations,
  reduceSimulation,
  reduceTimes,
  reduceUnderOtherConditions,
  type ScriptOf,
  scriptOperations,
} from './reductions.ts';
import { asShrunk, makePortable, withNeededFinalReads, withoutMissingFaults, withoutUnsent } from './regression-plan.ts';
import {
  describeShrink,
  describeSize,
  describeSteps,
  type PlanSize,
  Search,
  type SearchEnd,
  type SearchOptions,
  type SearchState,
  sizeOf,
  sizeOfTrial,
  type Trial,
  timelineOf,
} from './search.ts';
import { shrinkRealRun } from './shrink-real-run.ts';
import {
  noViolation,
  resolvable,
  type ShrinkProgress,
  type ShrinkResult,
  type ShrinkRunOptions,
  type ShrunkRun,
  shrunkName,
} from './shrink-result.ts';
import { isSound } from './soundness.ts';

/** If a checker needs longer than this for a trial's history, the plan is no simplification. */
const TRIAL_CHECKER_BUDGET_MS = 5000;

/**
 * Shrinks a failing run and writes the result as a run of its own, with plan, history and report. A simulated result is run a second time
 * and must have the same digest. Throws `FaultlineError`: 254 for a plan that does not fail, 255 for a results folder that cannot be written
 * and for a simulated run that is not deterministic.
 */
export async function shrinkRun(options: ShrinkRunOptions): Promise<ShrinkResult> {
  const { recorded, budgetMs, now, interrupted, progress, systems = builtInSystems } = options;
  if (recorded !== undefined && recorded.outcome !== 'violation') throw noViolation(options.plan, recorded);
  if (!worldNamed(options.plan.world).deterministic) return shrinkRealRun(options);
  const aimed = await simulate(resolvePlan(options.plan, systems));
  const failure = classOfRun(recorded ?? aimed.verdict);
  if (failure === undefined) throw noViolation(aimed.plan, aimed.verdict);
  const first = await runWithFixedSteps(aimed, failure, systems);
  const { plan } = first;
  const found = findingOf(failure, first.verdict.results);
  if (found === undefined) return { notReproduced: describeMiss(plan, failure, first.verdict) };
  const oracle = oracleFor(plan, failure, systems);
  const trial = { finding: found, history: first.history };
  const before = sizeOf(plan, first.history, found);
  const system = findSystem(systems, plan.system);
  const shrunk = await shrinkPlan({
    plan,
    trial,
    oracle,
    scriptOf: (history, of) => scriptOf(history, of, system),
    settings: system === undefined ? [] : drawnSettings(system),
    budgetMs,
    now,
    interrupted,
    progress: (state) => progress?.(progressOf(state)),
  });
  const regression = await regressionPlanOf(shrunk.plan, resolvePlan(plan, systems), failure, systems);
  const kept = await keep(regression, failure, before, options.root, systems);
  return { shrunk: { before, end: shrunk.end, trials: shrunk.trials, ...kept } };
}

/** Repeats the run without its scenarios, which would put back each fault that the search removes. */
async function runWithFixedSteps(aimed: SimulatedRun, failure: FailureClass, systems: Systems): Promise<SimulatedRun> {
  const { plan, history } = aimed;
  if (plan.aims === undefined && plan.limits.minOk === undefined && plan.isShrunk !== true) return aimed;
  const runFixed = (timed: Plan): Promise<SimulatedRun> => {
    const fixed = withReadBacks(withoutSkippedCore(withoutAims(timed), history), history);
    return simulate(resolvePlan(withoutScriptOvertime(withoutMinOk(fixed, history), history), systems));
  };
  // The stored times come first, because they are easier to read.
  const rounded = await runFixed(plan);
  if (plan.aims === undefined || findingOf(failure, rounded.verdict.results) !== undefined) return rounded;
  return runFixed(withExactTimes(plan, history));
}

function describeMiss({ build }: Plan, failure: FailureClass, verdict: RunVerdict): string {
  const other = classOfRun(verdict);
  const got = other === undefined ? `the outcome ${verdict.outcome}` : describeClass(other);
  const builds = build === buildId() ? 'the build is the same' : `the plan was made by build ${build}, this is ${buildId()}`;
  return `the failure was not reproduced: expected ${describeClass(failure)}, got ${got} (${builds})`;
}

/** Runs a plan with only the checker of the failure class. The other checkers are not needed to find the failure again. */
function oracleFor(original: Plan, failure: FailureClass, systems: Systems): (plan: Plan) => Promise<Trial> {
  const system = findSystem(systems, original.system);
  const checkers = checkersFor(system).has(failure.checker) ? [failure.checker] : [];
  return async (candidate) => {
    if (!isSound(candidate, original, failure, system)) return { finding: undefined, history: [] };
    const checkerBudgetMs = Math.min(candidate.limits.checkerBudgetMs, TRIAL_CHECKER_BUDGET_MS);
    const expansion = resolvable({ ...candidate, checkers, limits: { ...candidate.limits, checkerBudgetMs } }, systems);
    if (expansion === undefined) return { finding: undefined, history: [] };
    const early = await simulate(expansion, { stopOnViolation: true });
    const finding = findingOf(failure, early.verdict.results);
    // Another rule of the same checker may have ended the run before the expected rule could fail.
    if (finding !== undefined || early.verdict.outcome !== 'violation') return { finding, history: early.history };
    const full = await simulate(expansion);
    return { finding: findingOf(failure, full.verdict.results), history: full.history };
  };
}

/** Adds what a pass needs to the smallest plan, as far as it then still fails. */
async function regressionPlanOf(smallest: Plan, original: Expansion, failure: FailureClass, systems: Systems): Promise<Plan> {
  const { history, verdict: ofSmallest } = await simulate(resolvePlan(smallest, systems));
  const shrunk = asShrunk(withoutUnsent(smallest, scriptOf(history, smallest, original.system)));
  const trimmed = withoutMissingFaults(shrunk, ofSmallest.faults, timelineOf(history));
  for (const plan of [withNeededFinalReads(trimmed, original), trimmed, shrunk]) {
    const { verdict } = await simulate(resolvePlan(plan, systems));
    if (findingOf(failure, verdict.results) !== undefined) return plan;
  }
  return smallest;
}

/** Runs the shrunk plan with all of its checkers, twice: the description made from the first run is stored with the second. */
async function keep(
  shrunk: Plan,
  failure: FailureClass,
  before: PlanSize,
  root: string,
  systems: Systems,
): Promise<Pick<ShrunkRun, 'after' | 'dir' | 'digest' | 'story' | 'reproduce'>> {
  const plan: Plan = { ...shrunk, name: shrunkName(shrunk.name), build: buildId() };
  const first = await simulate(resolvePlan(plan, systems));
  const finding = findingOf(failure, first.verdict.results);
  const after = finding === undefined ? before : sizeOf(plan, first.history, finding);
  const steps = describeSteps(plan, first.history);
  const { finding: leading = finding } = leadingFinding(first.verdict.results) ?? {};
  const story = leading === undefined ? '' : describeShrink(after, steps, leading);
  const note = [...steps, `Shrunk from ${describeSize(before)}.`].join('\n');
  const { dir, digest, reproduce, ...verdict } = (await simulate(resolvePlan(plan, systems), { root, note })).verdict;
  if (verdict.outcome === 'broken' || dir === undefined || digest === undefined)
    throw new FaultlineError(verdict.code ?? 'harness-failed', verdict.reason ?? 'the shrunk run was not written');
  if (finding === undefined || digest !== first.verdict.digest)
    throw new FaultlineError(
      'not-deterministic',
      `the shrunk plan was run twice, with ${finding === undefined ? 'another failure' : `the digests ${first.verdict.digest ?? 'none'} and ${digest}`}: the simulation has a defect, or a node uses more than its Env. See ${dir}`,
    );
  makePortable(dir);
  return { after, dir, digest, story, reproduce };
}

function simulate(expansion: Expansion, how: { root?: string; note?: string; stopOnViolation?: boolean } = {}): Promise<SimulatedRun> {
  const reproduce = (dir: string | undefined): string =>
    dir === undefined ? 'npx faultline replay' : `npx faultline replay ${quote(relative('', dir))}`;
  return inNewTask(expansion.system, () => simulateRun({ expansion, reproduce, ...how }));
}

function progressOf({ trials, elapsedMs, plan, trial }: SearchState): ShrinkProgress {
  return { trials, elapsedMs, size: sizeOfTrial(plan, trial) };
}

/** Each round removes something, so the rounds end by themselves. This limit only guards against a defect in a reduction. */
const ROUNDS_MAX = 50;

interface ShrinkPlanOptions extends SearchOptions {
  readonly plan: Plan;
  /** The result of running `plan`. */
  readonly trial: Trial & { readonly finding: Finding };
  readonly scriptOf: ScriptOf;
  /** Settings of the system that the search may change: see `drawnSettings`. */
  readonly settings: readonly JsonObject[];
}

interface ShrunkPlan {
  readonly plan: Plan;
  readonly trials: number;
  readonly end: SearchEnd;
}

/**
 * Looks for a smaller plan that fails in the same way, by delta debugging: it reduces faults, operations, clients, keys, nodes and
 * durations, again and again until a whole round changes nothing (`minimal`), the budget is spent, or the user interrupts. Returns the best
 * plan so far.
 */
export async function shrinkPlan(options: ShrinkPlanOptions): Promise<ShrunkPlan> {
  const search = new Search(options.plan, options.trial, options);
  const reductions: readonly ((search: Search) => Promise<void>)[] = [
    keepLastScenario,
    (now) => scriptOperations(now, options.scriptOf),
    reduceCore,
    cutOperations,
    reduceFaults,
    reduceOperations,
    reduceClients,
    mergeKeys,
    reduceNodes,
    reduceSimulation,
    reduceConfig,
    reduceTimes,
    reduceRoles,
    (now) => reduceUnderOtherConditions(now, options.settings),
  ];
  for (let round = 1; round <= ROUNDS_MAX && !search.stopped; round += 1) {
    const before = search.best;
    for (const reduce of reductions) await reduce(search);
    if (search.best === before) break;
  }
  return { plan: search.best, trials: search.trials, end: search.end };
}
