/**
 * Does the same around every scenario, ours or a module's: waits until the system serves, runs the
 * scenario, heals, judges the recovery, reads the written keys back, and records the attempt. So no
 * later fault repairs or overwrites what a scenario has broken. The profiles decide the order.
 */

import { agendaOf } from '../agenda/index.ts';
import {
  type Agenda,
  askClients,
  awaitEnd,
  awaitWork,
  type Bound,
  demandCatchUp,
  demandService,
  drawnFaultsMax,
  type FullScenario,
  formatDuration,
  getOrInsert,
  heal,
  isLeftOutFor,
  type Ms,
  type ResolvedSystem,
  readBack,
  type ScenarioPlace,
  type Script,
  selectedItem,
  sleep,
  waitFor,
} from '../core/index.ts';
import { type Registration, registry } from '../scenarios/index.ts';
import { asScenario } from './combinators.ts';
import { WORK_BOUND } from './executor.ts';
import { Replicas } from './replicas.ts';
import type { RunView, ServiceLink } from './run-view.ts';
import { type CallResult, ownChecks, ScenarioCall, type ScenarioChecks } from './scenario-call.ts';
import { type Attempt, nameOfPlace, ScenarioCase } from './scenario-case.ts';
import { createScenarioView, serviceNamed, type ViewWithAgenda } from './scenario-view.ts';
import { snapshotsThroughout } from './snapshots-throughout.ts';

/** Each fault costs time in proportion to those before it. */
export const SCENARIO_FAULTS_MAX = 10_000;
/** The time limit leaves the other faults for open goals. */
const SHARE_WITHIN_TIME_LIMIT = 0.8;
/** A system serves if it has answered a write since the last fault, and within this time. */
const RECENT_MS: Ms = 1000;
const SERVICE_POLL_MS: Ms = 10;

interface PlayOptions {
  /** Faults that accompany the scenario, and end with it. */
  readonly prelude?: Script<unknown>;
  /** The names of all places that this attempt stands for. */
  readonly sharedBy?: readonly string[];
  /** Its faults go on during the next scenario, whose checks count for both. */
  readonly overlapsNext?: boolean;
}

export class ScenarioRunner {
  readonly run: RunView;
  readonly view: ViewWithAgenda;
  /** The selected scenarios: ours in the order of the registry, and then the module's. */
  readonly cases: readonly ScenarioCase[];
  /** Why the faults ended early, or were rarer than usual. */
  readonly remarks: Set<string> = new Set();
  /** From the beginning of each scenario until its recovery was checked, in order. Infinite until then. */
  readonly unsettled: { readonly fromMs: Ms; toMs: Ms }[] = [];
  /** The time limit of the scenarios, since the load began. */
  endMs: Ms;
  /** The time that the checks around scenarios have taken. */
  checkingMs: Ms = 0;
  /** The name of the scenario that runs now, or whose checks do. */
  playing: string | undefined;
  /** Whether the scenarios within the time limit are over, and only goals keep the run going. */
  isExtendedForGoals = false;
  readonly #faultsMax: number;
  readonly #replicas = new Map<string, Replicas>();
  #frozenLinks: readonly ServiceLink[] | undefined;
  /** Whether the failover scenarios have ended early, because the cluster took no writes. */
  hasStoppedServing = false;
  #hasMissedStart = false;

  /** `checksOf`: for the module's scenario of this name. */
  constructor(run: RunView, checksOf: (name: string) => ScenarioChecks) {
    const agenda = agendaOf(run);
    this.run = { ...run, links: () => this.#asFrozen(run.links()) };
    this.view = createScenarioView(this.run, agenda);
    this.endMs = run.plan.phases.safetyMs;
    this.#faultsMax = agenda.checksRecovery ? SCENARIO_FAULTS_MAX : drawnFaultsMax;

    const common = {
      run: this.run,
      knownReplicas: (name: string) => this.#replicas.get(name),
      hasMissedStart: () => this.#hasMissedStart,
      hasStoppedServing: () => this.hasStoppedServing,
    };
    const ours = ourScenariosOf(agenda, run.system).map(
      (registration) => new ScenarioCase({ ...common, scenario: registration.scenario, registration, view: this.view, checks: ownChecks }),
    );
    const wanted = (run.system.catalog.scenarios ?? []).filter(
      ({ name }) => !this.view.isAlone || selectedItem(agenda, name) !== undefined,
    );
    // Each gets its own view, so that a list that it sorts or empties changes nothing for the others.
    const ofModule = wanted.map(
      (scenario) =>
        new ScenarioCase({
          ...common,
          scenario,
          registration: undefined,
          view: createScenarioView(this.run, agenda),
          checks: checksOf(scenario.name),
        }),
    );
    this.cases = [...ours, ...ofModule];
  }

  /** Where the scenario can run now. Nowhere, if the run has not selected it. */
  placesOf<Place extends ScenarioPlace>(scenario: FullScenario<Place>): Place[] {
    return (this.#caseOf(scenario)?.openPlaces() ?? []) as Place[];
  }

  /** Returns whether the system serves afterwards. */
  *play<Place extends ScenarioPlace>(scenario: FullScenario<Place>, place: Place, options: PlayOptions = {}): Script<boolean> {
    const own = this.#caseOf(scenario);
    if (own === undefined) throw new TypeError(`Expected a scenario that the run has selected, got ${scenario.name}.`);
    yield* this.#check(this.#requireService());

    const attempt: Attempt = { places: options.sharedBy ?? [nameOfPlace(place)], fromMs: this.#nowMs() };
    own.attempts.push(attempt);
    this.playing = scenario.name;
    if (Number.isFinite(this.unsettled.at(-1)?.toMs ?? 0)) this.unsettled.push({ fromMs: attempt.fromMs, toMs: Number.POSITIVE_INFINITY });
    if (options.prelude !== undefined) yield* asScenario(scenario.name, options.prelude);
    yield* asScenario(scenario.name, snapshotsThroughout(own, this.run));
    const { clients, plan } = this.run;
    const points = plan.aims?.watchesFiles === true ? own.points : undefined;
    const call = new ScenarioCall({ ...own, clients, points, attemptNumber: plan.seed + own.attempts.length }, (name) =>
      this.replicasOf(name),
    );
    attempt.result = yield* asScenario(scenario.name, call.run(place));
    yield* heal();
    const serves = options.overlapsNext === true || (yield* this.#recover(attempt.result));
    // A node may hang when it already reports the progress of the others. The crash at the next point would repair it.
    if (points !== undefined && own.registration?.watchesFiles === true) yield* this.#check(demandCatchUp({ needsStatus: true }));
    if (clients !== undefined) yield* askClients('end-requests');
    attempt.toMs = this.#nowMs();
    this.playing = undefined;
    // A mistake in a module's `goal` must break the run while there still is one.
    if (own.registration === undefined) own.statuses();
    return serves;
  }

  /** All scenarios of a run share what they learn about a service, like the length of its failover. */
  replicasOf(serviceName: string): Replicas {
    return getOrInsert(this.#replicas, serviceName, () => new Replicas(this.run, serviceNamed(serviceName, this.run)));
  }

  /** A failover scenario needs a leader that stays and takes writes. Returns false if there is none, and the cluster cannot be judged now. */
  *settle(replicas: Replicas): Script<boolean> {
    return (yield* replicas.settle()) || (yield* this.#check(demandService())) === true;
  }

  /** A slow start delays the scenarios, and takes none of their time. Returns whether the load has got going. */
  *awaitStart(hasStarted: () => boolean): Script<boolean> {
    if (!this.view.agenda.checksRecovery) return true;
    const { readyTimeoutMs, convergenceMs, safetyMs } = this.run.plan.phases;
    const fromMs = this.run.elapsedMs();
    const ms = safetyMs + readyTimeoutMs + convergenceMs;
    if (yield* waitFor(() => hasStarted() || this.run.hasViolation(), { ms }, SERVICE_POLL_MS)) {
      this.endMs += this.run.elapsedMs() - fromMs;
      return true;
    }
    this.#hasMissedStart = true;
    this.remarks.add(`the scenarios waited ${formatDuration(ms)} in vain for a first write to succeed; \`readyTimeout\` adds to that time`);
    return false;
  }

  /** Whether the plan can hold another fault. */
  hasRoom(): boolean {
    if (this.run.decided().faults.length < this.#faultsMax) return true;
    if (this.run.elapsedMs() < this.endMs)
      this.remarks.add(`the faults ended before the load, because a run has at most ${this.#faultsMax}`);
    return false;
  }

  /** A very long run rests now and then, so that its faults last until its end. It waits at least until `leastMs`. */
  *keepPace(leastMs: Ms = 0): Script {
    const usedShare = Math.min(1, this.run.decided().faults.length / (SHARE_WITHIN_TIME_LIMIT * this.#faultsMax));
    const dueMs = usedShare * this.endMs;
    const nowMs = this.run.elapsedMs();
    if (dueMs > Math.max(nowMs, leastMs) + RECENT_MS)
      this.remarks.add(`the scenarios had rests between them, because a run has at most ${this.#faultsMax} faults`);
    yield* sleep(Math.max(leastMs, dueMs) - nowMs);
  }

  /** Traffic that comes too late for a fault, like that of a queue that drains, makes no goal required. */
  freezeLinks(): void {
    this.#frozenLinks = this.run.links();
  }

  #asFrozen(links: readonly ServiceLink[]): readonly ServiceLink[] {
    const frozen = this.#frozenLinks;
    if (frozen === undefined) return links;
    return links.map((link) => frozen.find(({ place }) => place === link.place) ?? { ...link, isBusy: false });
  }

  #caseOf(scenario: FullScenario<ScenarioPlace>): ScenarioCase | undefined {
    return this.cases.find((each) => each.scenario === scenario);
  }

  *#recover({ faults, replicas }: CallResult): Script<boolean> {
    if (replicas === undefined && faults.length === 0) {
      this.#noteSettled();
      return true;
    }
    if (replicas === undefined) {
      yield* this.#check(awaitWork());
      yield* this.#check(this.#requireService());
    } else {
      yield* awaitEnd();
      if (!(yield* this.settle(replicas))) return false;
      // The next election, snapshot or change of members would repair a node that stays behind.
      if (this.view.agenda.groups.includes('database')) yield* this.#check(demandCatchUp());
    }
    this.#noteSettled();
    yield* this.#check(readBack());
    return true;
  }

  #noteSettled(): void {
    const last = this.unsettled.at(-1);
    if (last !== undefined) last.toMs = this.#nowMs();
  }

  /** The load shows a recovery at no cost. Only if it does not is it interrupted for probes, which have the whole deadline. */
  *#requireService(): Script {
    const { activity, plan, isUp } = this.run;
    if (activity.writes.size === 0 || !plan.system.nodes.every(isUp)) return;
    const sinceMs = Math.max(activity.lastFaultEndMs, this.#nowMs() - RECENT_MS);
    const bound: Bound = plan.system.services === undefined ? { ms: plan.phases.convergenceMs } : WORK_BOUND;
    if (!(yield* waitFor(() => activity.servedAtMs > sinceMs, bound, SERVICE_POLL_MS))) yield* demandService();
  }

  *#check<Result>(script: Script<Result>): Script<Result | undefined> {
    if (!this.view.agenda.checksRecovery) return undefined;
    const fromMs = this.run.elapsedMs();
    const result = yield* script;
    this.checkingMs += this.run.elapsedMs() - fromMs;
    return result;
  }

  #nowMs(): Ms {
    return this.run.activity.loadFromMs + this.run.elapsedMs();
  }
}

/**
 * The selected scenarios, in the order of the registry. Those that a default run only names are among them, because a case finds out at
 * which places they could run, and what else they would need.
 */
function ourScenariosOf({ profile, groups, items }: Agenda, { catalog: { scenarios = [] } }: ResolvedSystem): Registration[] {
  const isCase = ({ scenario: { name }, group }: Registration): boolean => {
    const item = items.find(({ scenario }) => scenario === name);
    // A module's scenario takes the name from one of ours, unless a profile calls that one itself.
    const isReplaced = scenarios.some((own) => own.name === name) && (profile === 'alone' || group === 'database');
    if (item === undefined || isReplaced) return false;
    return item.state === 'selected' || (groups.includes(group) && isLeftOutFor(item, 'not-default'));
  };
  return registry.filter(isCase);
}
