/** The scenarios that a module adds with its field `scenarios`. docs/reference/extending.md has an example. */
import type { FaultSpec } from './faults/kinds.ts';
import type { NodeId } from './operation.ts';
import type { Ms } from './time.ts';

/** A sequence of faults that waits for what the system does. It runs once at each of its places. */
export interface Scenario<Place extends ScenarioPlace = ScenarioService> {
  readonly name: string;
  /** One sentence, for `faultline list scenarios`. */
  readonly description?: string;
  /** The kinds of fault that it injects. It runs only if the faults of the run include them all. */
  readonly uses: readonly string[];
  /** Default: each service. */
  places?(view: ScenarioView): readonly Place[];
  /** A generator function. It must use no promise, and no clock or random number of its own. */
  run(place: Place, context: ScenarioContext): Generator<unknown, unknown, unknown>;
}

/** A name, like that of a node, or anything that has one. */
export type ScenarioPlace = string | { readonly name: string };

/** The nodes of a system without `services` are one service, named `the cluster`. */
export interface ScenarioService {
  readonly name: string;
  readonly nodes: readonly NodeId[];
}

export interface ScenarioView {
  readonly seed: number;
  readonly services: readonly ScenarioService[];
  /** The time since the load began. */
  nowMs(): Ms;
  /** The node that leads this service, as far as its nodes report it. Default: the first service with a leader. */
  leaderOf(service?: ScenarioService): NodeId | undefined;
  /** Whether a write that was sent after this time has been acknowledged: by one of these nodes, or by any. */
  hasWrittenSince(sinceMs: Ms, nodes?: readonly NodeId[]): boolean;
}

export interface InjectedFault {
  readonly id: string;
  /** The nodes that its target meant. */
  readonly nodes: readonly NodeId[];
}

/** Each function must be called with `yield*`. */
export interface ScenarioContext {
  readonly view: ScenarioView;
  /** Begins a fault, which lasts until it is healed or the scenario ends. It has the fields of a step in plan.json. */
  inject(
    fault: FaultSpec | { readonly kind: string; readonly target: string | readonly NodeId[] },
  ): Generator<unknown, InjectedFault, unknown>;
  /** Ends a fault, and waits until its nodes are back. */
  heal(fault: InjectedFault): Generator<unknown, void, unknown>;
  /**
   * Waits until the function returns something truthy, and returns that. If it does not within `withinMs` (default: the suite's
   * `convergence`), the scenario ends here and is listed as not tested.
   */
  until<Value>(observe: () => Value | false | null | undefined, withinMs?: Ms): Generator<unknown, Value, unknown>;
  sleep(ms: Ms): Generator<unknown, void, unknown>;
}
