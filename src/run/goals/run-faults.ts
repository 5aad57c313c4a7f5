/** Connects the phases of a run to the runner of its scenarios and the executor, and decides when the load ends. */
import {
  type Bound,
  type FaultReport,
  fromDone,
  fromSteps,
  type Goal,
  type Ms,
  type NodeId,
  openGoals,
  requiredScriptOf,
  type ScenarioResult,
  type Script,
  type ServicePlan,
  type Span,
  sleep,
  type Task,
  waitFor,
} from '../../core/index.ts';
import {
  chooseFaults,
  type EarlyEnd,
  Executor,
  type ExecutorOptions,
  judgeScenarios,
  type MissingVoter,
  type RunView,
  ScenarioRunner,
  type ScenarioVerdict,
} from '../../nemesis/index.ts';
import type { ScenarioLoad } from '../clients/scenario-load.ts';
import { kindOf } from '../kinds/index.ts';
import type { MajorityResult } from '../phases/majority-check.ts';
import { P99_OPERATIONS_MIN } from '../record/latency.ts';
import type { Activity } from './activity.ts';
import { goal } from './goal.ts';
import type { LoadCounts } from './load-counts.ts';
import { lastingServicesOf, linksInUse } from './places.ts';
import { adviceOnPowerCuts, createPlannedView, type PlannedViewOptions } from './planned-view.ts';
import { scenarioChecks } from './scenario-checks.ts';
import { sentGoal } from './script-goals.ts';
import { loadOwedMs, UPGRADE_EXTENSION_MAX_MS } from './upgrades.ts';

/** How much longer the load may go on to reach `limits.minOk`. */
const LOAD_EXTENSION: Bound = { ms: 60_000 };
/** The calm end of a load has more operations than a percentile needs, because its first ones may still belong to a recovery. */
const CALM_OPERATIONS = 3 * P99_OPERATIONS_MIN;
const CALM_END: Bound = { ms: 20_000 };

interface RunFaultsOptions extends Omit<ExecutorOptions, 'view'>, PlannedViewOptions {
  readonly clients?: ScenarioLoad | undefined;
  readonly activity: Activity;
  readonly counts: LoadCounts;
  /** Whether a violation is certain, so that open goals no longer matter. */
  isDecided(): boolean;
  /** How many operations of the load the clients have sent. */
  sentCount(): number;
}

export class RunFaults {
  /** Set if the load has gone on only for the latency outside faults. */
  calmFromMs: Ms | undefined;
  readonly #options: RunFaultsOptions;
  readonly #runner: ScenarioRunner;
  readonly #executor: Executor;
  readonly #adviceOnPowerCuts: string | undefined;
  #services: readonly ServicePlan[];
  #loadEndedAtMs: Ms | undefined;
  #earlyEnd: EarlyEnd | undefined;
  /** Set when the scenarios are over. */
  #waitsFor: string | undefined;
  /** Set when the run has ended. */
  #final: { readonly faults: readonly FaultReport[]; readonly majority: MajorityResult | undefined } | undefined;

  constructor(options: RunFaultsOptions) {
    const { plan, system } = options;
    this.#options = options;
    this.#services = lastingServicesOf(plan);
    this.#adviceOnPowerCuts = adviceOnPowerCuts(options);
    const view = this.#createView();
    this.#runner = new ScenarioRunner(view, (name) => scenarioChecks(name, plan, system));
    this.#executor = new Executor({ ...options, view });
  }

  /** Whether a node has not recovered from a fault, so that the final checks must see it as it is. */
  get isStuck(): boolean {
    return this.#executor.stuckNodes !== undefined || this.#options.nemesis.missingVoters().length > 0;
  }

  /** The times in which choosing the faults kept the clients waiting. */
  get busySpans(): readonly Span[] {
    return this.#executor.busySpans;
  }

  /** See `Settling`. */
  get scenarioSpans(): readonly Span[] {
    return this.#runner.unsettled;
  }

  /** The scenario that runs now. */
  get scenario(): string | undefined {
    return this.#waitsFor === undefined ? this.#runner.playing : undefined;
  }

  /** The results of the scenarios that had ended by this time, except the named ones. */
  scenariosEndedBy(untilMs: Ms, except: ReadonlySet<string>): ScenarioResult[] {
    return this.#runner.cases.flatMap((each) => (except.has(each.scenario.name) ? [] : (each.resultUntil(untilMs) ?? [])));
  }

  /** What keeps the load from ending, as the end of the sentence "It goes on past the time limit". */
  get waitsFor(): string {
    return this.#waitsFor ?? (this.#runner.isExtendedForGoals ? 'for what is not tested yet' : 'to finish the scenarios');
  }

  /** Calls `done` when the load may end, unless `stop` was called. A step may wait for the load's first message. */
  begin(startLoad: () => void, done: () => void): void {
    this.#executor.run(fromSteps(this.#options.decisions.scheduled));
    startLoad();
    this.#executor.run(this.#wholeLoad(), done);
  }

  /** `earlyEnd`: why the load ends before its time limit, if it does. */
  stop(earlyEnd?: EarlyEnd): void {
    if (this.#loadEndedAtMs === undefined) this.#earlyEnd = earlyEnd;
    this.#loadEndedAtMs ??= this.#options.clock.now();
    this.#executor.stop();
  }

  beginMajorityPhase(): Task {
    return fromDone((done) => this.#executor.beginMajorityPhase(done));
  }

  healAll(): Task {
    return fromDone((done) => this.#executor.healAll(done));
  }

  /** From now on, the service of this node gets neither goals nor faults, like a job. */
  retireServiceOf(node: NodeId): void {
    this.#services = this.#services.filter(({ nodes }) => !nodes.includes(node));
  }

  /** To be called at the end of the run. */
  verdict(faults: readonly FaultReport[], majority: MajorityResult | undefined): ScenarioVerdict {
    const { plan, sentCount } = this.#options;
    this.#final = { faults, majority };
    const { results, remarks, goals: ofScenarios } = judgeScenarios(this.#runner);
    const withRemedy = (each: Goal): Goal => (each.advice === this.#adviceOnPowerCuts ? { ...each, hasRemedy: true } : each);
    const goals = [...this.#options.nemesis.missingVoters().map(returnGoal), ...ofScenarios.map(withRemedy)];
    const script = requiredScriptOf(plan);
    if (script !== undefined) goals.push(sentGoal(script.length, script.length - sentCount()));
    const { load, topology } = kindOf(plan);
    if (plan.aims?.kind !== 'sequence') goals.push(...topology.linkGoals(plan));
    const cutShort = this.isStuck && load.defersGoalsWhenStuck ? openGoals(goals) : [];
    const advice = 'Follow the advice of the other checks first: the faults ended early because of them';
    return {
      results: results.map((result) => this.#withoutMoreTime(result)),
      remarks: this.#whyStuck() ?? remarks,
      goals: goals.map((goal) => (cutShort.includes(goal) ? { ...goal, advice } : this.#withoutMoreTime(goal))),
    };
  }

  /** Scenarios and goals word their advice for a load that has had all its time. A higher limit does not lengthen one that ended early. */
  #withoutMoreTime<Advised extends { readonly advice?: string }>(advised: Advised): Advised {
    const earlyEnd = this.#earlyEnd;
    return earlyEnd !== undefined && advised.advice?.includes('the time limit') === true
      ? { ...advised, advice: earlyEnd.advice }
      : advised;
  }

  #whyStuck(): string[] | undefined {
    const { stuckNodes } = this.#executor;
    const last = this.#options.decisions.toPlan().faults.at(-1);
    if (stuckNodes === undefined || last === undefined) return undefined;
    if (this.#executor.hasFailedWait) return [`stopped injecting faults after ${last.id} (${last.kind}): the majority did not serve`];
    // A system that serves fails that check too if it has lost effects.
    const why = stuckNodes.length === 0 ? 'the system failed the check that followed' : `${stuckNodes.join(', ')} did not recover`;
    return [`stopped injecting faults after ${last.id} (${last.kind}): ${why}`];
  }

  #createView(): RunView {
    const { activity, counts, clock, nemesis, decisions, isDecided } = this.#options;
    const nowMs = (): Ms => this.#loadEndedAtMs ?? clock.now();
    return {
      ...createPlannedView(this.#options),
      activity,
      replicas: nemesis.replicas,
      counts,
      clients: this.#options.clients,
      isStuck: () => this.isStuck,
      whyCutShort: () => this.#earlyEnd,
      hasFailedWait: () => this.#executor.hasFailedWait,
      elapsedMs: () => nowMs() - activity.loadFromMs,
      services: () => this.#services,
      links: () => linksInUse(this.#services, activity, nowMs()),
      leaders: () => nemesis.leaders(),
      isUp: (node) => nemesis.isUp(node),
      epochOf: (node) => nemesis.epochOf(node),
      decided: () => decisions.toPlan(),
      reports: (isWanted = () => true) => this.#final?.faults.filter(({ id }) => isWanted(id)) ?? nemesis.reports(isWanted),
      hasViolation: isDecided,
      majorityOutcome: () => classifyCoreResult(this.#final?.majority),
    };
  }

  *#wholeLoad(): Script {
    const { plan, decisions, counts, isDecided } = this.#options;
    yield* chooseFaults(this.#runner, decisions.stored);
    this.#waitsFor = 'to load the upgraded nodes';
    yield* this.#loadUpgradedNodes();
    this.#waitsFor = 'to reach limits.minOk';
    // On a slow machine, the time limit may pass before the wanted number of operations has succeeded.
    const { minOk = 0 } = plan.limits;
    yield* waitFor(() => counts.okInLoad >= minOk || isDecided(), LOAD_EXTENSION);
    this.#waitsFor = 'to send all operations';
    yield* this.#finishScript();
    this.#waitsFor = 'to measure the latency without faults';
    if (plan.limits.endsCalmly === true && requiredScriptOf(plan) === undefined) yield* this.#endCalmly();
  }

  /** One fault follows another so closely that only quick operations fit between them, which would flatter a slow system. */
  *#endCalmly(): Script {
    const { counts, decisions, nemesis, clock, isDecided } = this.#options;
    const active = nemesis.reports().filter(({ beganAtMs, endedAtMs }) => beganAtMs !== undefined && endedAtMs === undefined);
    const hasLastingFault = decisions.toPlan().faults.some(({ id, forMs }) => forMs === undefined && active.some((each) => each.id === id));
    if (hasLastingFault || this.isStuck) return;
    this.calmFromMs = clock.now();
    yield* waitFor(() => (counts.okSinceFault ?? 0) >= CALM_OPERATIONS || isDecided(), CALM_END);
  }

  /** A client sends one operation at a time, so a slower program delays the rest of the script. */
  *#finishScript(): Script {
    const { plan, sentCount } = this.#options;
    const script = requiredScriptOf(plan);
    if (script === undefined) return;
    const bound = { ms: LOAD_EXTENSION.ms + script.length * plan.load.operationTimeoutMs };
    yield* waitFor(() => sentCount() === script.length, bound);
  }

  /** Graceful stops and other faults can make an upgrade outlast the time limit. */
  *#loadUpgradedNodes(): Script {
    const { decisions, nemesis, clock } = this.#options;
    for (let leftMs = UPGRADE_EXTENSION_MAX_MS; leftMs > 0; ) {
      const owedMs = Math.min(loadOwedMs(decisions.toPlan(), nemesis.reports, clock.now()), leftMs);
      if (owedMs <= 0) return;
      yield* sleep(owedMs);
      leftMs -= owedMs;
    }
  }
}

/** Nothing was asked of such a node since, so the run cannot pass. */
function returnGoal({ node, reason }: MissingVoter): Goal {
  const text = {
    what: `${node} votes again after its removal`,
    test: 'the return of a removed member',
    lack: `${node} was not added to the voters again: ${reason}`,
    advice: "See the nodes' logs and `end` of the fault. If it only needs more than a minute, give the fault a `timeoutMs`",
  };
  return goal(text, false);
}

function classifyCoreResult(majority: MajorityResult | undefined): ReturnType<RunView['majorityOutcome']> {
  if (majority === undefined) return undefined;
  if (majority.state === 'unavailable') return 'unavailable';
  return majority.state === 'served' || majority.state === 'slow' ? 'served' : 'failed';
}
