/**
 * The language of the runner and of schedules. A script is a generator that yields commands, which are values: only
 * the executor of `src/nemesis` touches the cluster. So a script can be tested without processes,
 * and wrapped by a combinator.
 */
import type { Bound } from './deadline.ts';
import type { FaultStep } from './fault.ts';
import type { FaultSpec } from './faults/kinds.ts';
import type { OperationClass } from './file-operation.ts';
import type { NodeId } from './operation.ts';
import type { CorePlan } from './plan.ts';
import type { ClientRequest } from './scenario-clients.ts';
import type { Ms } from './time.ts';

export type Script<Result = void> = Generator<Command, Result, unknown>;

/** The functions below explain each command. */
export type Command =
  | Injection
  | { readonly type: 'schedule'; readonly steps: readonly FaultStep[] }
  | { readonly type: 'heal'; readonly id: string | undefined }
  | { readonly type: 'sleep'; readonly ms: Ms }
  | { readonly type: 'wait'; readonly condition: () => boolean; readonly bound: Bound; readonly pollMs: Ms }
  | { readonly type: 'await-end'; readonly id: string | undefined }
  | { readonly type: 'await-work' }
  | { readonly type: 'check-recovery' }
  | { readonly type: 'demand-service' }
  | { readonly type: 'demand-catch-up'; readonly needsStatus: boolean }
  | { readonly type: 'demand-writes'; readonly nodes: readonly NodeId[]; readonly awaitedMs?: Ms }
  | { readonly type: 'clients'; readonly request: ClientRequest | 'end-requests' }
  | { readonly type: 'read-back' }
  | { readonly type: 'begin-read-back' }
  | { readonly type: 'full-speed'; readonly ms: Ms; readonly operationsMax: number }
  | { readonly type: 'file-operations'; readonly node: NodeId }
  | { readonly type: 'core'; readonly core: CorePlan };

export interface Injection extends InjectOptions {
  readonly type: 'inject';
  readonly spec: FaultSpec;
  /** The name of the scenario that wants the fault. */
  readonly scenario?: string;
}

export interface InjectOptions {
  /** Default: the next free one. */
  readonly id?: string;
  /** Absent: the fault lasts until the script heals it. */
  readonly forMs?: Ms;
  /** As in a step of a plan. */
  readonly everyMs?: Ms;
  readonly inPairs?: true;
  /** The fault is so mild that it lasts until the load ends, and nothing waits for it. */
  readonly isBackground?: boolean;
  /** Called at the moment at which the fault has ended. */
  readonly onEnd?: () => void;
}

/** A sequence of faults that is no test case. One that observes nothing is unrolled before the run, so the plan shows its faults. */
export interface Schedule<Request, Result = void> {
  readonly name: string;
  /** One or two sentences for users: the faults, and when a run has them. */
  readonly description: string;
  run(request: Request): Script<Result>;
}

/** How often a condition is evaluated, unless the script says otherwise. */
export const CONDITION_POLL_MS: Ms = 50;

/** Begins a fault and returns its id: at once, or, if the script must heal it, when it has taken effect. */
export function* inject(spec: FaultSpec, options: InjectOptions = {}): Script<string> {
  return String(yield { type: 'inject', spec, ...options });
}

/** Arms steps that have their own triggers. The executor takes this once, when the load begins. */
export function* fromSteps(steps: readonly FaultStep[]): Script {
  yield { type: 'schedule', steps };
}

/** Ends a fault, and waits until its nodes are back. Without an id: all that have no duration. */
export function* heal(id?: string): Script {
  yield { type: 'heal', id };
}

export function* sleep(ms: Ms): Script {
  if (ms > 0) yield { type: 'sleep', ms };
}

/** Returns whether the condition came true within the bound. */
export function* waitFor(condition: () => boolean, bound: Bound, pollMs: Ms = CONDITION_POLL_MS): Script<boolean> {
  return (yield { type: 'wait', condition, bound, pollMs }) === true;
}

/** Waits for the end of an injected fault. Without an id: of all that have a duration. */
export function* awaitEnd(id?: string): Script {
  yield { type: 'await-end', id };
}

/** Waits until every node has worked since the last fault, so that the next one meets the load. */
export function* awaitWork(): Script {
  yield { type: 'await-work' };
}

/** Has the services prove that they have recovered. If one has not, the script ends here. */
export function* checkRecovery(): Script {
  yield { type: 'check-recovery' };
}

/**
 * For a system that no longer answers the load: probes it by the rules of the final checks. If it
 * fails them, the script ends here. Returns false if a fault or a dead node keeps it from being judged.
 */
export function* demandService(): Script<boolean> {
  return (yield { type: 'demand-service' }) === true;
}

/**
 * Waits for the nodes that lack what the others had when their fault ended. If one stays behind, the script ends here.
 * `needsStatus`: a node that has ever reported its status must also do so again.
 */
export function* demandCatchUp({ needsStatus = false }: { readonly needsStatus?: boolean } = {}): Script {
  yield { type: 'demand-catch-up', needsStatus };
}

/** For nodes that were awaited in vain. If they must serve as the faults are, and miss the deadline for that, the script ends here. */
export function* demandWrites(nodes: readonly NodeId[], awaitedMs?: Ms): Script {
  yield { type: 'demand-writes', nodes, ...(awaitedMs !== undefined && { awaitedMs }) };
}

/** `ScenarioClients` explains the requests. */
export function* askClients(request: ClientRequest | 'end-requests'): Script {
  yield { type: 'clients', request };
}

/** Has the clients read the keys that were written since the last time. */
export function* readBack(): Script {
  yield { type: 'read-back' };
}

/** The same, and the script goes on at once. */
export function* beginReadBack(): Script {
  yield { type: 'begin-read-back' };
}

/** Lets the clients ignore the rate until this time has passed, or so many operations have succeeded. Returns how many have. */
export function* atFullSpeed(ms: Ms, operationsMax: number): Script<number> {
  return Number(yield { type: 'full-speed', ms, operationsMax });
}

/** The operations that the FUSE disk of the node has seen so far, in its starts and while it was up. */
export function* fileOperationsOf(node: NodeId): Script<readonly OperationClass[]> {
  return (yield { type: 'file-operations', node }) as readonly OperationClass[];
}

/** Chooses the nodes that stay away in the majority phase. */
export function* chooseMajority(core: CorePlan): Script {
  yield { type: 'core', core };
}

/** The steps of a script that only injects, schedules and sleeps. Throws for any other command. */
export function unroll(script: Script<unknown>): FaultStep[] {
  return unrollWithResult(script).steps;
}

export interface Unrolled<Result> {
  readonly steps: FaultStep[];
  /** What the script returned. */
  readonly result: Result;
}

export function unrollWithResult<Result>(script: Script<Result>): Unrolled<Result> {
  const steps: FaultStep[] = [];
  let atMs = 0;
  let next = script.next();
  while (next.done !== true) {
    const command = next.value;
    if (command.type === 'sleep') {
      atMs += command.ms;
    } else if (command.type === 'schedule') {
      steps.push(...command.steps);
    } else if (command.type === 'inject') {
      const { spec, id = `f${steps.length + 1}`, forMs } = command;
      const step = { ...spec, id, when: { atMs } };
      steps.push(forMs === undefined ? step : { ...step, forMs });
    } else {
      throw new TypeError(`Expected a script that observes nothing, got the command ${command.type}.`);
    }
    next = script.next(steps.at(-1)?.id);
  }
  return { steps, result: next.value };
}
