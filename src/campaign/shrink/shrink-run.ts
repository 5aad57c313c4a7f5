import { relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import {
  FaultlineError,
  type Finding,
  findSystem,
  type JsonObject,
  leadingEpochName,
  type NodeObservation,
  type Plan,
  type RunVerdict,
  type Systems,
  withFixedFaults,
  worldNamed,
} from '../../core/index.ts';
import { leadingFinding } from '../../findings/index.ts';
import { quote } from '../../report/index.ts';
import {
  buildId,
  builtInSystems,
  checkersFor,
  type Expansion,
  extractClientScript,
  resolvePlan,
  type SimulatedRun,
  type SimulatedRunOptions,
  simulateInterruptibly,
} from '../../run/index.ts';
import { classOfRun, describeClass, type FailureClass, firstFindingInClass } from './failure-class.ts';
import {
  reduceRoles,
  withExactTimes,
  withoutLoadLimits,
  withoutScriptExtension,
  withoutSkippedMajorityPhase,
  withPhases,
  withReadBacks,
} from './plan-edits.ts';
import {
  cutOperations,
  drawnSettings,
  mergeKeys,
  reduceClients,
  reduceConfig,
  reduceFaults,
  reduceMajorityPhase,
  reduceNodes,
  reduceOperations,
  reduceSimulation,
  reduceTimes,
  reduceUnderOtherConditions,
  type ScriptOf,
  scriptOperations,
} from './reductions.ts';
import {
  asShrunk,
  makePortable,
  withIdleLimitOf,
  withLoadCutAt,
  withNeededFinalReads,
  withoutMissingFaults,
  withoutUnsent,
} from './regression-plan.ts';
import { reduceScenarios } from './scenario-reductions.ts';
import {
  exceeds,
  hasMore,
  limitOf,
  measurePlanSize,
  type PlanSize,
  Search,
  type SearchEnd,
  type SearchOptions,
  type SizeLimit,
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
import { describeRun, describeShrink, describeSize, electionsIn, explainStored } from './story.ts';
import { evidenceIn, scenariosBehind } from './suspects.ts';

/** If a checker needs longer than this for a trial's history, the plan is no simplification. */
const TRIAL_CHECKER_BUDGET_MS = 5000;
/** The rest of the budget is for single faults and operations. */
const SCENARIOS_SHARE = 0.5;
/** Scenarios take another course near the time limit, so that of a stopped run is cut only to this multiple of its load. */
const STOPPED_LOAD_FACTOR = 2;

/**
 * Shrinks a failing run and writes the result as a run of its own, with plan, history and report. A simulated result is run a second time
 * and must have the same digest. Throws `FaultlineError`: 254 for a plan that does not fail, 255 for a results folder that cannot be written
 * and for a simulated run that is not deterministic.
 */
export async function shrinkRun(options: ShrinkRunOptions): Promise<ShrinkResult> {
  const { recorded, budgetMs, now, interrupted, progress, systems = builtInSystems } = options;
  if (recorded !== undefined && recorded.outcome !== 'violation') throw noViolation(options.plan, recorded);
  if (!worldNamed(options.plan.world).deterministic) return shrinkRealRun(options);
  const expansion = resolvePlan(options.plan, systems);
  const { system } = expansion;
  // An interrupted run has failed before its interruption, so the load need not last longer.
  const recordedEnd = recorded?.loadEnd ?? recorded?.interruption;
  const original = await repeatRun(expansion, recordedEnd, systems, interrupted);
  if (original.verdict.interruption !== undefined) return { notReproduced: 'the search was interrupted before the failure was reproduced' };
  const failure = classOfRun(recorded ?? original.verdict);
  if (failure === undefined) throw noViolation(original.plan, original.verdict);

  const beganAtMs = now();
  let earlierTrials = 0;
  const asGiven = asFailed(original, failure);
  const givenSize = asGiven && measurePlanSize(asGiven.plan, asGiven.history, asGiven.finding);
  // The way to a smaller plan may lead over a larger one.
  const shown = (size: PlanSize): PlanSize => (givenSize !== undefined && hasMore(size, givenSize) ? givenSize : size);
  let latest: ShrinkProgress | undefined;
  let sizeAfterStep = givenSize;
  const endStep = (): void => {
    if (latest === undefined || isDeepStrictEqual(latest.size, sizeAfterStep)) return;
    sizeAfterStep = latest.size;
    progress?.({ ...latest, endsStep: true });
  };
  const searchOptions = (share: number): SearchOptions => ({
    oracle: oracleFor(original.plan, failure, systems, interrupted),
    budgetMs: share * budgetMs - (now() - beganAtMs),
    now,
    interrupted,
    progress({ trials, plan, trial }) {
      latest = { trials: earlierTrials + trials, elapsedMs: now() - beganAtMs, size: shown(sizeOfTrial(plan, trial)) };
      progress?.(latest);
    },
  });
  const { runs, trials } = await withFewerScenarios(original, failure, systems, searchOptions(SCENARIOS_SHARE));
  earlierTrials = trials;
  endStep();
  const start = await chooseStart(runs, failure, systems);
  if (start === undefined) return { notReproduced: describeMiss(original.plan, failure, original.verdict) };

  const first = asGiven ?? start.run;
  const before = measurePlanSize(first.plan, first.history, first.finding);
  const kept = { failure, before, source: start.source.verdict, root: options.root, systems };
  const limit = limitOf(before, options.plan, first.history);
  const keepIfSmaller = async (plan: Plan, ofSearch: Pick<ShrunkRun, 'end' | 'trials'>): Promise<ShrinkResult> => {
    // Scenarios repeat their run only with the end of its load.
    const loadEnd = first.plan.aims === undefined ? undefined : recordedEnd;
    // With the same counts, fixed steps may have fewer clients or keys, and scenarios fewer places or a shorter time limit.
    const isEdited = plan.aims === undefined || start.source.plan !== original.plan || loadEnd !== undefined;
    if (isEdited && (await failsWithin(limit, plan, kept))) return { shrunk: { before, ...ofSearch, ...(await keep(plan, kept)) } };
    const cut = { ...kept, source: original.verdict, loadEnd };
    const shorter = withPhases(first.plan, { safetyMs: STOPPED_LOAD_FACTOR * first.plan.phases.safetyMs });
    if (loadEnd !== undefined && (await failsWithin(limit, shorter, cut)))
      return { shrunk: { before, ...ofSearch, ...(await keep(shorter, cut)) } };
    const given = first.plan.aims === undefined ? first.plan : options.plan;
    const unchanged = await keep(given, { ...cut, isUnchanged: true });
    return { shrunk: { before, ...ofSearch, isUnchanged: true, ...unchanged } };
  };
  if (start.run.plan.aims !== undefined) {
    const plan = await firstThatFails([asShrunk(start.run.plan)], failure, systems);
    return keepIfSmaller(plan ?? start.run.plan, { end: 'scenarios', trials });
  }
  const shrunk = await shrinkPlan({
    ...searchOptions(1),
    plan: start.run.plan,
    trial: start.run,
    scriptOf: (history, of) => extractClientScript(history, of, system),
    settings: drawnSettings(system),
    reduced: endStep,
  });
  const regression = await regressionPlanOf(shrunk.plan, expansion, failure, systems);
  return keepIfSmaller(regression, { end: shrunk.end, trials: trials + shrunk.trials });
}

/** If the load was ended early, the result has a plan of that length, so that no trial takes the hours that the run did not. */
async function repeatRun(
  expansion: Expansion,
  loadEnd: RunVerdict['loadEnd'],
  systems: Systems,
  interrupted: () => boolean,
): Promise<SimulatedRun> {
  const run = await simulate(expansion, { loadEnd }, interrupted);
  if (loadEnd === undefined || run.verdict.interruption !== undefined) return run;
  const { lastInvokedMs, lastCompletedMs, lastFaultMs } = timelineOf(run.history);
  const plan = withLoadCutAt(run.plan, Math.max(lastInvokedMs, lastCompletedMs, lastFaultMs) + 1, run.history);
  // Scenarios follow the time limit, so they would take another course. Their faults become fixed steps later.
  return plan.aims === undefined ? simulate(resolvePlan(plan, systems), {}, interrupted) : { ...run, plan };
}

type FailedSimulation = SimulatedRun & { readonly finding: Finding };

function asFailed(run: SimulatedRun, failure: FailureClass): FailedSimulation | undefined {
  const finding = firstFindingInClass(failure, run.verdict.results);
  return finding === undefined ? undefined : { ...run, finding };
}

/** Returns the run with the fewest scenarios that fails, if there is one, and then the original. */
async function withFewerScenarios(
  original: SimulatedRun,
  failure: FailureClass,
  systems: Systems,
  options: SearchOptions,
): Promise<{ readonly runs: readonly SimulatedRun[]; readonly trials: number }> {
  const { plan, verdict } = original;
  const failed = asFailed(original, failure);
  if (failed === undefined || plan.aims === undefined) return { runs: [original], trials: 0 };
  const search = new Search(plan, failed, options);
  await reduceScenarios(search, evidenceIn(verdict, [failure]), resolvePlan(plan, systems).system);
  const smaller = search.best === plan ? [] : [await simulate(resolvePlan(search.best, systems))];
  return { runs: [...smaller, original], trials: search.trials };
}

/** The first of these runs that also fails with fixed steps. If none does, the first that fails keeps its scenarios. */
async function chooseStart(
  runs: readonly SimulatedRun[],
  failure: FailureClass,
  systems: Systems,
): Promise<{ readonly source: SimulatedRun; readonly run: FailedSimulation } | undefined> {
  for (const source of runs) {
    const run = await runWithFixedSteps(source, failure, systems);
    if (run !== undefined) return { source, run };
  }
  const [run] = runs.flatMap((source) => asFailed(source, failure) ?? []);
  return run === undefined ? undefined : { source: run, run };
}

/** Repeats the run without its scenarios, which would put back each fault that the search removes. Undefined if it does not fail then. */
async function runWithFixedSteps(dynamic: SimulatedRun, failure: FailureClass, systems: Systems): Promise<FailedSimulation | undefined> {
  const { plan, history } = dynamic;
  if (plan.aims === undefined && withoutLoadLimits(plan, history) === plan && plan.isShrunk !== true) return asFailed(dynamic, failure);
  // The stored times come first, because they are easier to read.
  for (const timed of plan.aims === undefined ? [plan] : [plan, withExactTimes(plan, history)]) {
    const fixed = withReadBacks(withoutSkippedMajorityPhase(withFixedFaults(timed), history), history);
    const expansion = resolvePlan(withoutScriptExtension(withoutLoadLimits(fixed, history), history), systems);
    const failed = asFailed(await simulate(expansion), failure);
    if (failed !== undefined) return failed;
  }
  return undefined;
}

function describeMiss({ build }: Plan, failure: FailureClass, verdict: RunVerdict): string {
  const other = classOfRun(verdict);
  const got = other === undefined ? `the outcome ${verdict.outcome}` : describeClass(other);
  const builds = build === buildId() ? 'the build is the same' : `the plan was made by build ${build}, this is ${buildId()}`;
  return `the failure was not reproduced: expected ${describeClass(failure)}, got ${got} (${builds})`;
}

/** Runs a plan with only the checker of the failure class. The other checkers are not needed to find the failure again. */
function oracleFor(original: Plan, failure: FailureClass, systems: Systems, interrupted: () => boolean): (plan: Plan) => Promise<Trial> {
  const system = findSystem(systems, original.system);
  const checkers = checkersFor(system).has(failure.checker) ? [failure.checker] : [];
  return async (candidate) => {
    if (!isSound(candidate, original, failure, system)) return { finding: undefined, history: [] };
    const checkerBudgetMs = Math.min(candidate.limits.checkerBudgetMs, TRIAL_CHECKER_BUDGET_MS);
    const expansion = resolvable({ ...candidate, checkers, limits: { ...candidate.limits, checkerBudgetMs } }, systems);
    if (expansion === undefined) return { finding: undefined, history: [] };
    const early = await simulate(expansion, { stopOnViolation: true }, interrupted);
    if (early.verdict.interruption !== undefined) return { finding: undefined, history: [] };
    const finding = firstFindingInClass(failure, early.verdict.results);
    // Another rule of the same checker may have ended the run before the expected rule could fail.
    if (finding !== undefined || early.verdict.outcome !== 'violation') return { finding, history: early.history };
    const full = await simulate(expansion, {}, interrupted);
    if (full.verdict.interruption !== undefined) return { finding: undefined, history: [] };
    return { finding: firstFindingInClass(failure, full.verdict.results), history: full.history };
  };
}

/** Adds what a pass needs to the smallest plan, as far as it then still fails. */
async function regressionPlanOf(smallest: Plan, original: Expansion, failure: FailureClass, systems: Systems): Promise<Plan> {
  const { history, verdict: ofSmallest } = await simulate(resolvePlan(smallest, systems));
  const shrunk = asShrunk(withIdleLimitOf(original.plan, withoutUnsent(smallest, extractClientScript(history, smallest, original.system))));
  const trimmed = withoutMissingFaults(shrunk, ofSmallest.faults, timelineOf(history));
  return (await firstThatFails([withNeededFinalReads(trimmed, original), trimmed, shrunk], failure, systems)) ?? smallest;
}

async function firstThatFails(plans: readonly Plan[], failure: FailureClass, systems: Systems): Promise<Plan | undefined> {
  for (const plan of plans) {
    if (asFailed(await simulate(resolvePlan(plan, systems)), failure) !== undefined) return plan;
  }
  return undefined;
}

interface KeepOptions {
  readonly failure: FailureClass;
  readonly before: PlanSize;
  /** Of the run whose scenarios injected the faults of the plan. */
  readonly source: RunVerdict;
  readonly root: string;
  readonly systems: Systems;
  readonly loadEnd?: RunVerdict['loadEnd'];
  readonly isUnchanged?: boolean;
}

async function failsWithin(limit: SizeLimit, plan: Plan, { failure, systems, loadEnd }: KeepOptions): Promise<boolean> {
  const run = asFailed(await simulate(resolvePlan(plan, systems), { loadEnd }), failure);
  return run !== undefined && !exceeds(limit, measurePlanSize(run.plan, run.history, run.finding), plan);
}

/** Runs the shrunk plan with all of its checkers, twice: the description made from the first run is stored with the second. */
async function keep(
  shrunk: Plan,
  { failure, before, source, root, systems, loadEnd, isUnchanged = false }: KeepOptions,
): Promise<Pick<ShrunkRun, 'after' | 'dir' | 'digest' | 'story' | 'reproduce'>> {
  const plan: Plan = { ...shrunk, name: shrunkName(shrunk.name), build: buildId() };
  const expansion = resolvePlan(plan, systems);
  const observations: NodeObservation[] = [];
  const first = await simulate(expansion, { loadEnd, onObservation: (observation) => observations.push(observation) });
  const finding = firstFindingInClass(failure, first.verdict.results);
  const after = finding === undefined || isUnchanged ? before : measurePlanSize(first.plan, first.history, finding);
  const elections = electionsIn(observations, leadingEpochName(expansion.system));
  const steps = finding === undefined ? [] : describeRun({ ...first, finding, elections, scenarios: scenariosBehind(first.plan, source) });
  const note = [...steps, isUnchanged ? 'Shrinking removed nothing.' : `Shrunk from ${describeSize(before)}.`].join('\n');
  const { verdict } = await simulate(expansion, { loadEnd, root, note });
  const { dir, digest, reproduce } = verdict;
  if (verdict.outcome === 'broken' || dir === undefined || digest === undefined)
    throw new FaultlineError(verdict.code ?? 'harness-failed', verdict.reason ?? 'the shrunk run was not written');
  if (finding === undefined || digest !== first.verdict.digest)
    throw new FaultlineError(
      'not-deterministic',
      `the shrunk plan was run twice, with ${finding === undefined ? 'another failure' : `the digests ${first.verdict.digest ?? 'none'} and ${digest}`}: the simulation has a defect, or a node uses more than its Env. See ${dir}`,
    );
  const leading = leadingFinding(verdict.results)?.finding ?? finding;
  const later = leading.rule === finding.rule ? undefined : finding;
  const story = describeShrink(after, steps, { finding: leading, explanation: explainStored(leading, verdict), later });
  makePortable(dir);
  return { after, dir, digest, story, reproduce };
}

/** Without `interrupted` the run goes on to its end, because the result of an interrupted search needs it. */
function simulate(
  expansion: Expansion,
  how: Omit<SimulatedRunOptions, 'expansion' | 'reproduce'> = {},
  interrupted?: () => boolean,
): Promise<SimulatedRun> {
  const reproduce = (dir: string | undefined): string =>
    dir === undefined ? 'npx faultline replay' : `npx faultline replay ${quote(relative('', dir))}`;
  return simulateInterruptibly({ expansion, reproduce, ...how }, () => (interrupted?.() === true ? 'the search has ended' : undefined));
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
  /** Called after each reduction. */
  readonly reduced?: () => void;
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
    (now) => scriptOperations(now, options.scriptOf),
    reduceMajorityPhase,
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
    for (const reduce of reductions) {
      await reduce(search);
      options.reduced?.();
    }
    if (search.best === before) break;
  }
  return { plan: search.best, trials: search.trials, end: search.end };
}
