/**
 * One call of `run` of a scenario. It turns the calls of the public context into commands,
 * refuses wrong ones, and bounds the whole. The scenario never sees a command.
 */
import {
  askClients,
  atFullSpeed,
  awaitEnd,
  awaitWork,
  type Bound,
  beginReadBack,
  type ClientsView,
  CONDITION_POLL_MS,
  type CorePlan,
  checkRecovery,
  chooseMajority,
  type FaultSpec,
  type FullScenario,
  type FullScenarioContext,
  type FullScenarioView,
  fileOperationsOf,
  formatDuration,
  heal,
  type InjectedFault,
  type InjectOptions,
  inject,
  type Ms,
  type ScenarioClients,
  type ScenarioCluster,
  type ScenarioPlace,
  type ScenarioPoints,
  type Script,
  sleep,
  waitFor,
  withinBound,
} from '../core/index.ts';
import { underLoad } from './combinators.ts';
import type { Replicas } from './replicas.ts';
import { createScenarioCluster } from './scenario-cluster.ts';

/** A scenario reacts to an observation within this time. */
const POLL_MS: Ms = 5;
/** The rest between two rounds of overlapping requests. */
const PAIRS_EVERY_MS: Ms = 2;
/** This ends a loop in which no time passes. */
const CALLS_MAX = 100_000;

/** What only the layers above know about a module. */
export interface ScenarioChecks {
  /** How long the scenario may take at one place. */
  readonly durationMaxMs: Ms;
  /** Calls `act`, and throws its error as a mistake in this function of the scenario. */
  guard<Result>(name: 'places' | 'unavailable' | 'run' | 'goal', act: () => Result): Result;
  /** The error for a wrong value. */
  unexpected(expected: string, actual: unknown): Error;
  /** Throws unless this is a fault that the system can have, and that a plan can store. */
  parseFault(fault: unknown): FaultSpec;
}

/** A mistake in one of our own scenarios is a failure of the harness, and each of their waits has a bound. */
export const ownChecks: ScenarioChecks = {
  durationMaxMs: Number.POSITIVE_INFINITY,
  guard: (_name, act) => act(),
  unexpected: (expected, actual) => new TypeError(`Expected ${expected}, got ${JSON.stringify(actual)}.`),
  parseFault: (fault) => fault as FaultSpec,
};

export interface CallResult {
  /** The ids of the injected faults. */
  readonly faults: readonly string[];
  /** Those that it injected one by one with `inject`. Each must have an effect. */
  readonly essential: readonly string[];
  /** The operations that have succeeded at full speed. */
  readonly fullSpeedCount: number;
  readonly advice: string | undefined;
  /** What was missing. Undefined if it has run to its end. */
  readonly lack: string | undefined;
  /** What `run` has returned: true if it has seen its situation, or what was missing. */
  readonly returned: unknown;
  /** The service in which it has caused failovers. */
  readonly replicas: Replicas | undefined;
}

interface Callee {
  readonly scenario: FullScenario<ScenarioPlace>;
  readonly view: FullScenarioView;
  readonly checks: ScenarioChecks;
  readonly clients: ClientsView | undefined;
  /** The seed plus the number of earlier attempts. */
  readonly attemptNumber: number;
  /** Undefined unless the nodes have FUSE disks for the scenario. */
  readonly points?: ScenarioPoints['byPlace'] | undefined;
}

export class ScenarioCall {
  readonly #scenario: FullScenario<ScenarioPlace>;
  readonly #view: FullScenarioView;
  readonly #checks: ScenarioChecks;
  readonly #clients: ClientsView | undefined;
  readonly #attemptNumber: number;
  readonly #points: Callee['points'];
  readonly #replicasOf: (serviceName: string) => Replicas;
  readonly #faults: string[] = [];
  readonly #essential: string[] = [];
  readonly #endMs: Ms;
  /** The faults before these were not the scenario's own. */
  #firstStep: number;
  #replicas: Replicas | undefined;
  /** The call of the context that the scenario must yield next. */
  #pending: { readonly name: string; readonly script: Script<unknown> } | undefined;
  #lack: string | undefined;
  #advice: string | undefined;
  #returned: unknown;
  #fullSpeedCount = 0;

  constructor({ scenario, view, checks, clients, attemptNumber, points }: Callee, replicasOf: (serviceName: string) => Replicas) {
    this.#scenario = scenario;
    this.#view = view;
    this.#checks = checks;
    this.#clients = clients;
    this.#attemptNumber = attemptNumber;
    this.#points = points;
    this.#replicasOf = replicasOf;
    this.#endMs = view.nowMs() + checks.durationMaxMs;
    this.#firstStep = view.steps().length;
  }

  *run(place: ScenarioPlace): Script<CallResult> {
    const { guard, durationMaxMs } = this.#checks;
    const generator = guard('run', () => this.#start(place));
    let result: unknown;
    for (let count = 0; this.#lack === undefined; count += 1) {
      const script = guard('run', () => this.#scriptOf(generator.next(result), count));
      if (script === undefined) break;
      result = yield* script;
      if (this.#leftMs() <= 0) this.#lack = `it did not end within ${formatDuration(durationMaxMs)}`;
    }
    if (this.#replicas?.hasUnseenFailover === true) this.#lack ??= 'writes went on without a sign of a new leader';
    const faults = this.#view
      .steps()
      .slice(this.#firstStep)
      .map(({ id }) => id);
    return {
      faults,
      essential: this.#essential,
      fullSpeedCount: this.#fullSpeedCount,
      lack: this.#lack,
      advice: this.#advice,
      returned: this.#returned,
      replicas: this.#replicas,
    };
  }

  #start(place: ScenarioPlace): Generator<unknown, unknown, unknown> {
    const generator = this.#scenario.run(place, this.#context());
    if (typeof generator?.next === 'function' && Symbol.iterator in generator) return generator;
    throw this.#checks.unexpected('a generator, as from `*run(place, context) {}`', generator);
  }

  /** Undefined if the scenario has ended. */
  #scriptOf(next: IteratorResult<unknown>, count: number): Script<unknown> | undefined {
    if (count >= CALLS_MAX) throw new RangeError(`expected at most ${CALLS_MAX} calls of inject, heal, until and sleep`);
    const pending = this.#pending;
    if (pending !== undefined && next.value === pending) {
      this.#pending = undefined;
      return pending.script;
    }
    this.#requireNothingPending();
    if (next.done !== true) throw this.#checks.unexpected('`yield*` with inject, heal, until or sleep', next.value);
    this.#returned = next.value;
    return undefined;
  }

  /** Without `yield*`, a call would silently do nothing. */
  #requireNothingPending(): void {
    if (this.#pending !== undefined) throw new TypeError(`expected \`yield*\` before ${this.#pending.name}(...)`);
  }

  /** Arguments are checked at once, so that the stack of an error has the line of the scenario. */
  #context(): FullScenarioContext {
    const { unexpected } = this.#checks;
    return {
      view: this.#view,
      turn: this.#attemptNumber,
      ...(this.#clients !== undefined && { clients: this.#scenarioClients(this.#clients) }),
      ...(this.#points !== undefined && { points: this.#scenarioPoints(this.#points) }),
      injectInPairs: (kind) => {
        const spec = this.#checkedFault({ kind, target: 'all' });
        return this.#call('injectInPairs', this.#inject(spec, false, { everyMs: PAIRS_EVERY_MS, inPairs: true }));
      },
      inject: (fault, options) => this.#call('inject', this.#inject(this.#checkedFault(fault), options?.mayBeIdle === true)),
      atFullSpeed: (ms, operationsMax) => {
        if (!this.#view.allowsFullSpeed) throw unexpected('`view.allowsFullSpeed`, because a rate of the user holds', false);
        return this.#call('atFullSpeed', this.#atFullSpeed(this.#checkedDuration(ms), operationsMax));
      },
      readBack: () => this.#call('readBack', beginReadBack()),
      heal: (fault) => {
        if (!this.#faults.includes(fault?.id)) throw unexpected('a result of `yield* inject(...)` to heal', fault);
        return this.#call('heal', heal(fault.id));
      },
      until: (observe, withinMs) => {
        if (typeof observe !== 'function') throw unexpected('a function to wait for', observe);
        return this.#call('until', this.#until(observe, this.#boundOf(withinMs)));
      },
      sleep: (ms) => this.#call('sleep', sleep(Math.min(this.#checkedMs(ms), this.#leftMs()))),
      start: (fault, options) => this.#call('start', withoutResult(inject(this.#checkedFault(fault), this.#checkedOptions(options)))),
      underLoad: (fault, forMs) => this.#call('underLoad', underLoad(this.#checkedFault(fault), this.#checkedDuration(forMs))),
      waitFor: (condition, withinMs) => {
        if (typeof condition !== 'function') throw unexpected('a function to wait for', condition);
        const bound = { ms: Math.min(this.#boundOf(withinMs).ms, this.#leftMs()) };
        // A scenario that watches its clients ends a step at its evidence, and must not miss the moment.
        const pollMs = this.#clients === undefined ? CONDITION_POLL_MS : POLL_MS;
        return this.#call(
          'waitFor',
          waitFor(() => Boolean(this.#observe(condition)), bound, pollMs),
        );
      },
      awaitEnd: () => this.#call('awaitEnd', awaitEnd()),
      awaitWork: () => this.#call('awaitWork', awaitWork()),
      checkRecovery: () => this.#call('checkRecovery', checkRecovery()),
      giveUp: (lack, advice) => {
        this.#lack = String(lack);
        this.#advice = advice === undefined ? undefined : String(advice);
        return this.#call('giveUp', sleep(0) as Script<never>);
      },
      keepAway: (choice) => this.#call('keepAway', chooseMajority(this.#checkedChoice(choice))),
      cluster: (service) => this.#call('cluster', this.#cluster(this.#replicasOf(service?.name))),
    };
  }

  #scenarioClients(clients: ClientsView): ScenarioClients {
    return {
      hasDeletes: clients.hasDeletes,
      repeatsCalls: clients.repeatsCalls,
      count: (query) => clients.count(query),
      withheldCount: () => clients.withheldCount(),
      deleteKeys: () => this.#call('deleteKeys', askClients('delete-keys')),
      withholdReplies: () => this.#call('withholdReplies', askClients('withhold-replies')),
      repeatCalls: () => this.#call('repeatCalls', askClients('repeat-calls')),
    };
  }

  #scenarioPoints(byPlace: ScenarioPoints['byPlace']): ScenarioPoints {
    return { byPlace, operationsOf: (node) => this.#call('operationsOf', fileOperationsOf(node)) };
  }

  #call<Result>(name: string, script: Script<Result>): Generator<unknown, Result, unknown> {
    this.#requireNothingPending();
    this.#pending = { name, script };
    return handOver(this.#pending);
  }

  #checkedFault(fault: unknown): FaultSpec {
    const { uses, usesAnyFault = false } = this.#scenario;
    const spec = this.#checks.parseFault(fault);
    if (usesAnyFault || uses.includes(spec.kind)) return spec;
    throw this.#checks.unexpected(`a kind of fault that \`uses\` lists (${uses.join(', ')})`, spec.kind);
  }

  #checkedMs(ms: unknown): Ms {
    if (typeof ms === 'number' && ms >= 0) return ms;
    throw this.#checks.unexpected('a number of milliseconds', ms);
  }

  #checkedDuration(forMs: unknown): Ms {
    return Math.max(1, Math.min(this.#checkedMs(forMs), this.#leftMs()));
  }

  #checkedOptions({ forMs, isBackground, onEnd }: InjectOptions = {}): InjectOptions {
    if (isBackground === true) return { isBackground };
    return { forMs: this.#checkedDuration(forMs), ...(onEnd !== undefined && { onEnd: () => this.#checks.guard('run', onEnd) }) };
  }

  #checkedChoice(choice: CorePlan): CorePlan {
    const { nodes } = this.#view.plan.system;
    if (Array.isArray(choice?.cuts) && choice.stops?.every(({ node }) => nodes.includes(node))) return choice;
    throw this.#checks.unexpected('`stops` and `cuts`, as in `core` of a plan', choice);
  }

  #boundOf(withinMs: Ms | undefined): Bound {
    return withinMs === undefined
      ? { setting: 'convergence', ms: this.#view.plan.phases.convergenceMs }
      : { ms: this.#checkedMs(withinMs) };
  }

  *#cluster(replicas: Replicas): Script<ScenarioCluster> {
    const hasOwnFaults = this.#view.steps().length > this.#firstStep;
    yield* replicas.findLeader();
    // The faults that have found the leader are no evidence for the scenario.
    if (!hasOwnFaults) this.#firstStep = this.#view.steps().length;
    this.#replicas = replicas;
    return createScenarioCluster(replicas, {
      call: (name, script) => this.#call(name, script),
      giveUp: (lack) => {
        this.#lack = lack;
      },
      unexpected: this.#checks.unexpected,
    });
  }

  #observe(observe: () => unknown): unknown {
    return this.#checks.guard('run', () => {
      const value = observe();
      if (typeof Object(value).then !== 'function') return value;
      throw this.#checks.unexpected('the function to wait for to return a value at once', value);
    });
  }

  /** A fault whose target is a role begins only when a node has that role. */
  *#inject(spec: FaultSpec, mayBeIdle: boolean, options?: InjectOptions): Script<InjectedFault> {
    const { faultStarts } = this.#view.activity;
    const id = yield* inject(spec, options);
    this.#faults.push(id);
    if (!mayBeIdle) this.#essential.push(id);
    const start = faultStarts.get(id);
    if (start === undefined) this.#lack = `${id} (${spec.kind}) did not begin`;
    return { id, nodes: [...(start?.targets ?? [])] };
  }

  *#atFullSpeed(ms: Ms, operationsMax: number): Script<number> {
    const count = yield* atFullSpeed(ms, operationsMax);
    this.#fullSpeedCount += count;
    return count;
  }

  *#until<Value>(observe: () => Value | false | null | undefined, bound: Bound): Script<Value> {
    let value: unknown;
    const look = (): boolean => {
      value = this.#observe(observe);
      return Boolean(value);
    };
    const ownBound = { ...bound, ms: Math.min(bound.ms, this.#leftMs()) };
    const isSeen = yield* waitFor(look, ownBound, POLL_MS);
    const after = this.#faults.length === 0 ? 'before its first fault' : `after ${this.#faults.at(-1)}`;
    if (!isSeen) this.#lack = `what it waited for ${after} did not come ${withinBound(bound)}`;
    return value as Value;
  }

  #leftMs(): Ms {
    return Math.ceil(this.#endMs - this.#view.nowMs());
  }
}

function* withoutResult(script: Script<unknown>): Script {
  yield* script;
}

function* handOver<Result>(call: unknown): Generator<unknown, Result, unknown> {
  return (yield call) as Result;
}
