/** The one type of scenario: for those in `src/scenarios`, and for a module's field `scenarios`. docs/guides/extending.md has examples. */
import type { FaultSpec } from './faults/kinds.ts';
import type { OperationClass } from './file-operation.ts';
import type { Goal } from './goal.ts';
import type { NodeId } from './operation.ts';
import type { CorePlan } from './plan.ts';
import type { ClientsView } from './scenario-clients.ts';
import type { ChosenFault, FullScenarioView, ScenarioService, ScenarioView } from './scenario-view.ts';
import type { InjectOptions } from './script.ts';
import type { Ms } from './time.ts';

/** A test case: a sequence of faults that waits for what the system does. */
export interface Scenario<Place extends ScenarioPlace = ScenarioService, Context extends ScenarioContext = ScenarioContext> {
  /** Selects it with `--scenario`. */
  readonly name: string;
  /** One or two sentences, for `faultline list scenarios` and the report. */
  readonly description?: string;
  /**
   * @experimental What must really happen, beyond its faults: `the follower has missed a delete`. `run` then returns true if it has seen
   * this, and otherwise a text that says what was missing. A pass names a situation that was never seen.
   */
  readonly situation?: string;
  /** The kinds of fault that it injects, or names like `kill-all`. It runs only if the faults of the run include them all. */
  readonly uses: readonly string[];
  /** @experimental It injects other kinds too, and sees to it itself that the run allows them. */
  readonly usesAnyFault?: boolean;
  /** @experimental What the system must do: replace a partitioned leader, report its epochs, tolerate reordered messages. */
  readonly needs?: readonly ('failover' | 'epochs' | 'reordering')[];
  /** Default: each service. With a `goal`, places of the same name are different ways to meet it. */
  places?(view: Context['view']): readonly Place[];
  /** @experimental What the user must change before it can run at this place. */
  unavailable?(place: Place, view: FullScenarioView): string | undefined;
  /** A generator function. It must use no promise, and no clock or random number of its own. */
  run(place: Place, context: Context): Generator<unknown, unknown, unknown>;
  /**
   * @experimental Searches the record for evidence, so that the faults of other scenarios count too.
   * Undefined if a pass need not list the place. Default: it ran to its end, and its faults had an effect.
   */
  goal?(place: Place, view: FullScenarioView): ScenarioGoal | undefined;
}

/** @experimental The same, with the types of all that its context has. */
export type FullScenario<Place extends ScenarioPlace = ScenarioService> = Scenario<Place, FullScenarioContext>;

/** A name, like that of a node, or anything that has one. */
export type ScenarioPlace = string | { readonly name: string };

/** @experimental */
export interface ScenarioGoal extends Pick<Goal, 'what' | 'test' | 'place' | 'advice' | 'hasRemedy' | 'isShared'> {
  /** A text if the goal is met. */
  readonly evidence: string | false | undefined;
  /** What happened instead. */
  readonly lack: string;
  /** Default: false. */
  readonly required?: boolean;
  /** How often the run may repeat the scenario after its time limit to meet the goal. Default: never. */
  readonly attemptsMax?: number;
  /** Goals are listed and pursued by their kinds of fault. Those without one come last. */
  readonly kind?: string;
}

export interface InjectedFault {
  readonly id: string;
  /** The nodes that its target meant. */
  readonly nodes: readonly NodeId[];
}

/** A part of a scenario, to be called with `yield*`. */
export type ScenarioSteps<Result = void> = Generator<unknown, Result, unknown>;

type AnyFaultSpec = FaultSpec | { readonly kind: string; readonly target: string | readonly NodeId[] };

/** Each function must be called with `yield*`. */
export interface ScenarioContext {
  readonly view: ScenarioView;
  /** Begins a fault, which lasts until it is healed or the scenario ends. It has the fields of a step in plan.json. */
  inject(fault: AnyFaultSpec): ScenarioSteps<InjectedFault>;
  /** Ends a fault, and waits until its nodes are back. */
  heal(fault: InjectedFault): ScenarioSteps;
  /**
   * Waits until the function returns something truthy, and returns that. If it does not within `withinMs` (default: the suite's
   * `convergence`), the scenario ends here and is listed as not tested.
   */
  until<Value>(observe: () => Value | false | null | undefined, withinMs?: Ms): ScenarioSteps<Value>;
  /** Waits for this time. */
  sleep(ms: Ms): ScenarioSteps;
}

/** @experimental The whole context that every scenario gets. */
export interface FullScenarioContext extends ScenarioContext {
  readonly view: FullScenarioView;
  /** For a system without services. */
  readonly clients?: ScenarioClients;
  /** The number of this attempt, counted from the seed. A scenario uses it to vary the order of its steps. */
  readonly turn?: number;
  /** Only on FUSE disks. */
  readonly points?: ScenarioPoints;
  /** `mayBeIdle`: the scenario counts even if this fault finds nothing to affect. */
  inject(fault: AnyFaultSpec, options?: { readonly mayBeIdle?: boolean }): ScenarioSteps<InjectedFault>;
  /** Requests a fault of the system in overlapping pairs until it is healed. It must be one request. */
  injectInPairs?(kind: string): ScenarioSteps<InjectedFault>;
  /** Lets the clients ignore the rate until this time has passed, or so many operations have succeeded. Returns how many have. */
  atFullSpeed(ms: Ms, operationsMax: number): ScenarioSteps<number>;
  /** From now on, the keys that were written are read before they are written again. */
  readBack(): ScenarioSteps;
  /** Begins a fault that ends by itself, and goes on at once. */
  start(fault: AnyFaultSpec, options: Omit<InjectOptions, 'id'>): ScenarioSteps;
  /** One fault by itself: it begins when the nodes work, and the scenario goes on when it has ended. */
  underLoad(fault: AnyFaultSpec, forMs: Ms): ScenarioSteps;
  /** Like `until`, but the scenario goes on in any case. Returns whether the condition came true. */
  waitFor(condition: () => boolean, withinMs?: Ms): ScenarioSteps<boolean>;
  /** Waits for the end of all faults that have a duration. */
  awaitEnd(): ScenarioSteps;
  /** Waits until every node has worked since the last fault, so that the next one meets the load. */
  awaitWork(): ScenarioSteps;
  /** Interrupts the load to probe and query the services. If one has not recovered, no further fault follows. */
  checkRecovery(): ScenarioSteps;
  /** Ends the scenario as not triggered. `lack` says what was missing, like `no lease was taken`. */
  giveUp(lack: string, advice?: string): ScenarioSteps<never>;
  /** Chooses the nodes that stay away in the majority phase. */
  keepAway(choice: CorePlan): ScenarioSteps;
  /** Finds the leader of a service, and returns the means to cause failovers. */
  cluster(service: ScenarioService): ScenarioSteps<ScenarioCluster>;
}

/** @experimental Each request holds until it is met, or the system has recovered from the scenario. */
export interface ScenarioClients extends ClientsView {
  /** Has some keys deleted that hold a value. The load then leaves them alone, so that a node that keeps one stays different. */
  deleteKeys(): ScenarioSteps;
  /** Some clients lose the reply to a write that has succeeded. */
  withholdReplies(): ScenarioSteps;
  /** Those clients send their calls again, with the same identity. They do so earlier if their timeout is near. */
  repeatCalls(): ScenarioSteps;
}

/** @experimental The file operations at which a scenario aims its faults. */
export interface ScenarioPoints {
  /** By place. The scenario keeps its points here from one attempt to the next, and its result counts them. */
  readonly byPlace: Map<string, FilePoint[]>;
  /** What the node has done to its disk so far. A class has one entry for the node's starts, and one for the time between them. */
  operationsOf(node: NodeId): ScenarioSteps<readonly OperationClass[]>;
}

/** @experimental A class of file operation that was seen in a task, with its count there. */
export interface FilePoint extends OperationClass {
  /** The faults that have waited for it, like `kill at rename snap/*.db`. */
  readonly tried: string[];
  /** Whether one of them has met it. */
  isReached: boolean;
}

type Nodes = readonly NodeId[];
/** The ids of faults. Empty if the run does not allow that kind. */
type FaultIds = readonly string[];

/**
 * @experimental The replicas of one service. It knows only leaders, acknowledged writes and whole links.
 * Shares are shares of the shortest failover. If an `await` function waits in vain, the scenario ends
 * there as not triggered; after a `try` function it goes on. Nodes that must serve
 * and were awaited in vain get the deadline of the majority phase, unless the call has its own bound.
 */
export interface ScenarioCluster {
  readonly nodes: Nodes;
  /** The shortest and the longest failover: as declared, or else as first observed. */
  readonly shortMs: Ms;
  readonly longMs: Ms;
  leader(): NodeId;
  without(...groups: readonly Nodes[]): NodeId[];
  /** As many nodes as the cluster can do without: this one first, and none of `others`. */
  minorityWith(node: NodeId, others?: Nodes): NodeId[];
  oneOf<Item>(items: readonly Item[]): Item;
  shuffled<Item>(items: readonly Item[]): Item[];
  /** A random time between two shares. */
  drawMs(least: number, most: number): Ms;
  /** A role if one means just these nodes, so that the fault of a shrunk plan also finds another leader. */
  targetOf(nodes: Nodes): string | Nodes;

  /** Separates these nodes from the others. Clients, and services that call this one, still reach them. */
  partition(nodes: Nodes): ScenarioSteps<FaultIds>;
  /** Holds what some nodes send to others. */
  hold(from: Nodes, to: Nodes): ScenarioSteps<FaultIds>;
  /** Holds new requests to a node. */
  holdClients(node: NodeId): ScenarioSteps<FaultIds>;
  /** Holds new requests to these nodes, except those of every fourth client. Every run has it, but a cluster that a test has built need not. */
  holdMostClients?(nodes: Nodes): ScenarioSteps<FaultIds>;
  /** Delays what some nodes send by about this share. */
  delay(share: number, from: Nodes): ScenarioSteps<FaultIds>;
  /** Begins one of the chosen faults, for about a failover. */
  startBriefly(fault: ChosenFault): ScenarioSteps;
  heal(...faults: readonly FaultIds[]): ScenarioSteps;

  /** Lets the load run for a random time between two shares. */
  rest(least: number, most: number): ScenarioSteps;
  /** Waits until one of these nodes acknowledges a write. Default: any. */
  awaitWrite(nodes?: Nodes): ScenarioSteps<unknown>;
  tryWrite(nodes: Nodes, withinMs: Ms): ScenarioSteps<boolean>;
  /** Returns the first of these nodes that reports that it leads, or acknowledges a write. */
  awaitLeader(nodes: Nodes, withinMs?: Ms): ScenarioSteps<NodeId>;
  /** Like `awaitLeader`, and then waits for a write. */
  awaitSuccessor(nodes: Nodes): ScenarioSteps<NodeId>;
  /** Returns the first of these nodes that enters a later epoch than any of them has now. */
  awaitCandidate(nodes: Nodes, withinMs?: Ms): ScenarioSteps<NodeId>;
  tryCandidate(nodes: Nodes, withinMs: Ms): ScenarioSteps<NodeId | undefined>;
  /** At first the other nodes reach only the favorite. A correct cluster may refuse it, and then elects another. Returns the winner. */
  awaitElection(favorite: NodeId, nodes: Nodes): ScenarioSteps<NodeId>;
}
