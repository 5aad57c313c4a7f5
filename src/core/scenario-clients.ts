/** What a scenario can see of single calls, and the few things that it can ask of the clients. */
import type { NodeId } from './operation.ts';
import type { Ms } from './time.ts';

/** @experimental Selects attempts. An operation has one for each node that it has asked. */
export interface AttemptQuery {
  readonly of: 'reads' | 'writes' | 'deletes';
  /** Only those that were sent after this time, which counts from the beginning of the load. */
  readonly sinceMs: Ms;
  /** Default: all. If a driver chooses nodes itself and does not name them, its attempts count for every node. */
  readonly nodes?: readonly NodeId[];
  /** `unanswered`: it has been open for a while, or its outcome is unknown. Default: any. */
  readonly outcome?: 'ok' | 'unanswered';
}

/** @experimental */
export interface ClientsView {
  /** Whether the load has an operation that removes its key. */
  readonly hasDeletes: boolean;
  /** Whether the system declares `appliesOnce`, and the load has clients that can wait with a call. */
  readonly repeatsCalls: boolean;
  /** It knows only the last few thousand attempts. */
  count(query: AttemptQuery): number;
  /** The calls that have succeeded, and wait for `repeatCalls`. */
  withheldCount(): number;
}

/** `ScenarioClients` explains them. */
export type ClientRequest = 'delete-keys' | 'withhold-replies' | 'repeat-calls';
