/**
 * One call of `run` of a module's scenario. It turns the calls of the public context into commands,
 * refuses wrong ones, and bounds the whole. The module never sees a command.
 */
import {
  type Bound,
  type FaultSpec,
  formatDuration,
  heal,
  type InjectedFault,
  inject,
  type Ms,
  type Scenario,
  type ScenarioContext,
  type ScenarioPlace,
  type ScenarioView,
  type Script,
  sleep,
  waitFor,
  withinBound,
} from '../core/index.ts';
import { nameOf, type RunView } from './run-view.ts';

/** A scenario reacts to an observation within this time. */
const POLL_MS: Ms = 5;
/** A scenario gets this long at each place, or the time limit if that is longer. */
const DURATION_MAX_MS: Ms = 120_000;
/** This ends a loop in which no time passes. */
const CALLS_MAX = 100_000;

/** What only the layers above know about a module. */
export interface ScenarioChecks {
  /** Calls `act`, and throws its error as a mistake in this function of the scenario. */
  guard<Result>(name: 'places' | 'run', act: () => Result): Result;
  /** The error for a wrong value. */
  unexpected(expected: string, actual: unknown): Error;
  /** Throws unless this is a fault that the system can have, and that a plan can store. */
  parseFault(fault: unknown): FaultSpec;
}

export interface ScenarioResult {
  /** The ids of the injected faults. */
  readonly faults: readonly string[];
  /** The end of a sentence about the scenario. Undefined if it has run to its end. */
  readonly whyUnfinished: string | undefined;
}

export class ScenarioCall {
  readonly #scenario: Scenario<ScenarioPlace>;
  readonly #view: RunView;
  readonly #checks: ScenarioChecks;
  readonly #faults: string[] = [];
  readonly #limitMs: Ms;
  readonly #endMs: Ms;
  /** The call of the context that the scenario must yield next. */
  #pending: { readonly name: string; readonly script: Script<unknown> } | undefined;
  #whyUnfinished: string | undefined;

  constructor(scenario: Scenario<ScenarioPlace>, view: RunView, checks: ScenarioChecks) {
    this.#scenario = scenario;
    this.#view = view;
    this.#checks = checks;
    this.#limitMs = Math.max(DURATION_MAX_MS, view.plan.phases.safetyMs);
    this.#endMs = view.elapsedMs() + this.#limitMs;
  }

  *run(place: ScenarioPlace): Script<ScenarioResult> {
    const { guard } = this.#checks;
    const generator = guard('run', () => this.#start(place));
    let result: unknown;
    for (let count = 0; this.#whyUnfinished === undefined; count += 1) {
      const script = guard('run', () => this.#scriptOf(generator.next(result), count));
      if (script === undefined) break;
      result = yield* script;
      if (this.#leftMs() <= 0) this.#whyUnfinished = `did not end within ${formatDuration(this.#limitMs)}`;
    }
    return { faults: this.#faults, whyUnfinished: this.#whyUnfinished };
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
    if (next.done === true) return undefined;
    throw this.#checks.unexpected('`yield*` with inject, heal, until or sleep', next.value);
  }

  /** Without `yield*`, a call would silently do nothing. */
  #requireNothingPending(): void {
    if (this.#pending !== undefined) throw new TypeError(`expected \`yield*\` before ${this.#pending.name}(...)`);
  }

  /** Arguments are checked at once, so that the stack of an error has the line of the scenario. */
  #context(): ScenarioContext {
    const { unexpected } = this.#checks;
    return {
      view: publicViewOf(this.#view),
      inject: (fault) => this.#call('inject', this.#inject(this.#checkedFault(fault))),
      heal: (fault) => {
        if (!this.#faults.includes(fault?.id)) throw unexpected('a result of `yield* inject(...)` to heal', fault);
        return this.#call('heal', heal(fault.id));
      },
      until: (observe, withinMs) => {
        if (typeof observe !== 'function') throw unexpected('a function to wait for', observe);
        const usual = { setting: 'convergence', ms: this.#view.plan.phases.convergenceMs };
        const bound = withinMs === undefined ? usual : { ms: this.#checkedMs(withinMs) };
        return this.#call('until', this.#until(observe, bound));
      },
      sleep: (ms) => this.#call('sleep', sleep(Math.min(this.#checkedMs(ms), this.#leftMs()))),
    };
  }

  #call<Result>(name: string, script: Script<Result>): Generator<unknown, Result, unknown> {
    this.#requireNothingPending();
    this.#pending = { name, script };
    return handOver(this.#pending);
  }

  #checkedFault(fault: unknown): FaultSpec {
    const { uses } = this.#scenario;
    const spec = this.#checks.parseFault(fault);
    if (uses.includes(spec.kind)) return spec;
    throw this.#checks.unexpected(`a kind of fault that \`uses\` lists (${uses.join(', ')})`, spec.kind);
  }

  #checkedMs(ms: unknown): Ms {
    if (typeof ms === 'number' && ms >= 0) return ms;
    throw this.#checks.unexpected('a number of milliseconds', ms);
  }

  /** A fault whose target is a role begins only when a node has that role. */
  *#inject(spec: FaultSpec): Script<InjectedFault> {
    const { faultStarts } = this.#view.activity;
    const id = yield* inject(spec);
    this.#faults.push(id);
    const start = faultStarts.get(id);
    if (start === undefined) this.#whyUnfinished = `injected ${id} (${spec.kind}), which did not begin`;
    return { id, nodes: [...(start?.targets ?? [])] };
  }

  *#until<Value>(observe: () => Value | false | null | undefined, bound: Bound): Script<Value> {
    let value: unknown;
    const look = (): boolean => {
      value = observe();
      if (typeof Object(value).then !== 'function') return Boolean(value);
      throw this.#checks.unexpected('the function of `until` to return a value at once', value);
    };
    const ownBound = { ...bound, ms: Math.min(bound.ms, this.#leftMs()) };
    const isSeen = yield* waitFor(() => this.#checks.guard('run', look), ownBound, POLL_MS);
    const after = this.#faults.length === 0 ? 'before its first fault' : `after ${this.#faults.at(-1)}`;
    if (!isSeen) this.#whyUnfinished = `ended early: what it waited for ${after} did not come ${withinBound(bound)}`;
    return value as Value;
  }

  #leftMs(): Ms {
    return Math.ceil(this.#endMs - this.#view.elapsedMs());
  }
}

function* handOver<Result>(call: unknown): Generator<unknown, Result, unknown> {
  return (yield call) as Result;
}

export function publicViewOf(view: RunView): ScenarioView {
  const { plan, activity } = view;
  return {
    seed: plan.seed,
    services: view.services().map((service) => ({ name: nameOf(service), nodes: [...service.nodes] })),
    nowMs: () => view.elapsedMs(),
    leaderOf: (service) => view.leaders().find((node) => service === undefined || service.nodes.includes(node)),
    hasWrittenSince(sinceMs, nodes) {
      const lastWrites = [...activity.writes.values()].flatMap((byNode) => [...byNode]);
      const wanted = lastWrites.filter(([node]) => nodes === undefined || nodes.includes(node));
      return wanted.some(([, sentAtMs]) => sentAtMs > activity.loadFromMs + sinceMs);
    },
  };
}
