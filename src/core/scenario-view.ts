/** What a scenario can see of its run. Nothing here changes the run. */
import type { Agenda } from './agenda.ts';
import type { FaultReport, FaultStep } from './fault.ts';
import type { FaultGoal, FaultPurpose } from './faults/description.ts';
import type { FaultSpec } from './faults/kinds.ts';
import type { BrokenLink } from './links.ts';
import type { NodeId } from './operation.ts';
import type { CoreStop, Plan } from './plan.ts';
import type { KeyPart } from './random.ts';
import type { ServicePlan } from './services.ts';
import type { Ms } from './time.ts';

/** The nodes of a system without `services` are one service, named `the cluster`. */
export interface ScenarioService {
  readonly name: string;
  readonly nodes: readonly NodeId[];
}

export interface ScenarioView {
  /** The seed of the run. */
  readonly seed: number;
  /** Each service with its `name` and `nodes`. A system without `services` has one. */
  readonly services: readonly ScenarioService[];
  /** The time since the load began. */
  nowMs(): Ms;
  /** The node that leads this service, as far as its nodes report it. Default: the first service with a leader. */
  leaderOf(service?: ScenarioService): NodeId | undefined;
  /** Whether a write that was sent after this time has been acknowledged: by one of these nodes, or by any. */
  hasWrittenSince(sinceMs: Ms, nodes?: readonly NodeId[]): boolean;
}

/** @experimental The whole view that every scenario gets. */
export interface FullScenarioView extends ScenarioView {
  /** The plan as it was given. */
  readonly plan: Plan;
  /** Which of Faultline's scenarios the run has. Every run has one, but a view that a test has built need not. */
  readonly agenda?: Agenda;
  /** The services that keep running. Each is always the same object. */
  readonly services: FindsServices & readonly ServiceView[];
  /** Those of them that promise to replace their leader. */
  readonly clusters: readonly ServiceView[];
  /** Whether each service says in `whoServes` which of its nodes it needs. */
  readonly promisesService: boolean;
  /** Whether acknowledged writes survive if all nodes stop at once. Undefined if the user's module does not say. */
  readonly isDurable: boolean | undefined;
  /** The nodes without each of which the system promises to serve. */
  readonly spareNodes: readonly NodeId[];
  /** The faults that the user has named, or the defaults of the system. */
  readonly chosenFaults: readonly ChosenFault[];
  /** The suite's `nemesis.duration`. */
  readonly usualDurationMs: Ms;
  /** The lengths of the outages that the time limit allows for a dependency, in rising order. */
  readonly outagesMs: readonly Ms[];
  /** Whether the run has no other scenario, so that this one must cause all that it needs. */
  readonly isAlone: boolean;
  /** Whether the run has the failover scenarios. */
  readonly hasFailovers: boolean;
  /** Whether the run goes on after its time limit to meet open goals. */
  readonly pursuesGoals: boolean;
  /** Whether `atFullSpeed` may be called: the user has given no rate. */
  readonly allowsFullSpeed: boolean;
  /** Whether single messages between nodes can be lost or held. On a stream, one that is held stalls its whole connection. */
  readonly losesMessages?: boolean;
  /** Whether the cluster is somebody's own, and outlasts the run. */
  readonly isAttached?: boolean;
  /** What keeps a run from having FUSE disks, on which `slow-disk` can hold one file operation. Undefined if nothing does. */
  whyNoFileWatches?(): string | undefined;
  /** Those that suit this number of nodes. `allows` says which of them the run may inject. */
  readonly systemFaults: readonly SystemFaultView[];
  readonly replicas: ReplicaView;
  readonly activity: NodeActivity;
  readonly random: SeededRandom;
  /** The links between services that were seen in use. */
  links(): readonly LinkView[];
  /** The other services that need this one, or were seen to dial it. */
  callersOf(service: ScenarioService): readonly ServiceView[];
  /** Whether a catch-up by snapshot can be seen: in what the nodes have reported, or in their logs. */
  reportsSnapshots(): boolean;
  /** The epoch that this node has reported last. */
  epochOf(node: NodeId): number | undefined;
  /** Whether the run may inject this kind of fault, or the random fault of this name. */
  allows(fault: string): boolean;
  /** Whether the system promises to survive this kind of fault. */
  tolerates(kind: string): boolean;
  describeKind(kind: string): KindView;
  /** The goals of this sort that the kinds of fault declare. */
  goalsOfKinds<Of extends FaultGoal['of']>(of: Of): KindGoal<Of>[];
  /** The scheduled steps, and the faults that were injected so far. */
  steps(): readonly FaultStep[];
  /** What has become of them. Default: of all kinds. */
  faults(kind?: string): RecordedFault[];
  /** Those of `faults` with these ids. Unlike `faults`, it stays quick in a long run, so a scenario may poll it. */
  faultsWithIds?(ids: readonly string[]): RecordedFault[];
  /** Those of them that had an effect. */
  effectiveFaults(kind: string): RecordedFault[];
  /** Its outcome is undefined until it has ended, and `unavailable` if so many disks were lost that no majority could serve. */
  majorityPhase(): { readonly stops: readonly CoreStop[]; readonly outcome: 'served' | 'failed' | 'unavailable' | undefined };
}

/** Lets a list of `ServiceView` be searched for the service that `run` gets, whose type has only `name` and `nodes`. */
interface FindsServices {
  includes(service: ScenarioService, fromIndex?: number): boolean;
  indexOf(service: ScenarioService, fromIndex?: number): number;
  lastIndexOf(service: ScenarioService, fromIndex?: number): number;
  filter<Kept extends ServiceView>(keeps: (service: ServiceView, index: number, all: readonly ServiceView[]) => service is Kept): Kept[];
  filter(keeps: (service: ServiceView, index: number, all: readonly ServiceView[]) => unknown): FindsServices & ServiceView[];
  slice(start?: number, end?: number): FindsServices & ServiceView[];
}

/** @experimental What the nodes report of their replicas. */
export interface ReplicaView {
  /** The voters as this node has reported them last. */
  votersOf(node: NodeId): readonly NodeId[] | undefined;
  /** What the node has last reported as `applied`, or else as `committed` or `stored`. */
  progressOf?(node: NodeId): number | undefined;
  /** How often the node has answered a request for its status. */
  statusCountOf?(node: NodeId): number;
  /** True unless the node reports otherwise. */
  hasReplica(node: NodeId): boolean;
  /** Whether the node was no voter before the first fault, and has not become one. */
  isNonVoter?(node: NodeId): boolean;
  /** It grows when the node installs a snapshot that another one has sent, and with each line that matches `snapshotPattern`. */
  snapshotCountOf(node: NodeId): number;
  /** Whether any node has reported `installedSnapshots`. */
  countsSnapshots(): boolean;
}

/** @experimental A kind of fault that the system defines. */
export interface SystemFaultView {
  readonly name: string;
  readonly purpose: FaultPurpose | undefined;
  /** Which nodes a random schedule affects. */
  readonly target: string;
  /** It is one request that any node carries out, so it may fail when the node ends. */
  readonly isTask: boolean;
  /** It is one request, to any node or the leader, so a step may repeat it. */
  readonly isRepeatable?: boolean;
  /** It is a function that controls the cluster. Unless it may overlap, it need not cope with a node that fails meanwhile. */
  readonly controlsCluster?: boolean;
  /** Its target may be unable to serve or to vote. */
  readonly takesNode?: boolean;
  readonly mayOverlap?: boolean;
}

/** @experimental */
export interface ServiceView extends ServicePlan {
  /** Its name in the id of a goal. */
  readonly id: string;
  /** Its longest failover, if it declares one or promises to serve without some nodes. */
  readonly failoverMs: Ms | undefined;
  /** The target of a fault for a role, like `db.leader`. Without a role: all its nodes, as an end of a link. */
  target(role?: string): string;
}

/** @experimental */
export interface LinkView extends LinkTraffic {
  /** Its name in the id of a goal: `api/db`. */
  readonly name: string;
  readonly from: ServiceView;
  readonly to: ServiceView;
}

/** All connections that nodes of one service have dialled to nodes of another one, or of the same. */
export interface LinkTraffic {
  /** `api > db`. */
  readonly place: string;
  /** Requests and pushes so far. */
  readonly useCount: number;
  /** The mean time between two requests. */
  readonly gapMs: Ms;
  /** Whether it has requests so often that a reset can wait for one. */
  readonly isBusy: boolean;
  /** How many requests one operation of a client causes, as seen before the first fault; 1 if that is unknown. */
  readonly roundTrips: number;
  readonly hasReplies: boolean;
  /** When a caller has last closed a connection whose request was stuck, or answered a client with a 5xx. On the clock of the history. */
  readonly gaveUpAtMs?: Ms;
  /** The same, for closed connections alone. */
  readonly abandonedAtMs?: Ms;
}

/** @experimental A random fault by its name, like `kill-leader`. */
export interface ChosenFault {
  readonly name: string;
  readonly kind: string;
  readonly isBurst: boolean;
  /** If it is a fault of a single node, that node belongs to the service. */
  drawAt(service: ServiceView): FaultSpec;
}

export interface KindView {
  /** Its targets are down or paused while it lasts. */
  readonly stopsNodes: boolean;
  readonly restartsNodes: boolean;
  readonly causesFailover: boolean;
  readonly isOfLinks: boolean;
  readonly isInstant: boolean;
  readonly damagesDisk: boolean;
  /** Only some nodes may ever have it, and a drawn schedule says which. */
  readonly hasFixedNodes: boolean;
  /** It does nothing to an empty disk. */
  readonly needsData: boolean;
}

/** @experimental A goal that a kind of fault declares, and what the options of this run mean for it. */
export interface KindGoal<Of extends FaultGoal['of']> {
  readonly kind: string;
  readonly declared: Extract<FaultGoal, { of: Of }>;
  /** Whether the run goes on until the goal is met. */
  readonly isPursued: boolean;
  readonly advice: string;
}

/** @experimental Times are on the clock of the history. */
export interface RecordedFault extends FaultStart {
  readonly step: FaultStep;
  readonly report: FaultReport;
  /** `f7 at 12.30 s`. */
  readonly label: string;
  /** Its kind, or `partition` for a drop of everything in both directions. */
  readonly commonName: string;
  /** The directed links that a fault of links has affected. */
  readonly links: readonly { readonly from: string; readonly to: string }[];
  /** The connections that a reset has broken. */
  readonly broken: readonly BrokenLink[];
  /** The targets that had written to their disks. */
  readonly nodesWithData: readonly NodeId[];
}

/** The same seed and key give the same draw, whatever else the run has drawn. */
interface SeededRandom {
  /** Both ends are included. */
  integer(from: number, to: number, ...key: readonly KeyPart[]): number;
  item<Item>(items: readonly Item[], ...key: readonly KeyPart[]): Item;
}

/** What clients and links have shown of each node. Times are on the clock of the history. */
export interface NodeActivity {
  readonly loadFromMs: Ms;
  readonly lastFaultEndMs: Ms;
  /** Whether the load has got going. */
  readonly isLoaded: boolean;
  /** By the fault's id. */
  readonly faultStarts: ReadonlyMap<string, FaultStart>;
  /** Its keys are the nodes that have acknowledged a write. */
  readonly lastWriters: ReadonlyMap<NodeId, unknown>;
  /** For each kind of write: when the last one began that each node has acknowledged. */
  readonly writes: ReadonlyMap<string, ReadonlyMap<NodeId, Ms>>;
  /** When each node has last acknowledged a write. */
  readonly acknowledgedAtMs: ReadonlyMap<NodeId, Ms>;
  /** When a write was last answered: acknowledged, or declined for a reason of the system's own. */
  readonly servedAtMs: Ms;
  /** The ids of the faults during which a node that they had spared has acknowledged a new write, or has become the leader. */
  readonly failovers: ReadonlySet<string>;
  /** The nodes without which a write has succeeded. */
  readonly notNeededForWrites: ReadonlySet<NodeId>;
  /** The nodes that have not both answered and caught up since a fault broke a link of theirs, with that fault. */
  readonly awaitingRecovery: ReadonlyMap<NodeId, string>;
  /** Those of them that have answered, but lack progress that the others had when the fault ended. */
  readonly behind: ReadonlySet<NodeId>;
  /** The nodes that have worked again after such a fault, without a restart in between. */
  readonly recovered: ReadonlyMap<NodeId, string>;
  /** The nodes that were restarted first, with both faults. */
  readonly restartedBeforeRecovery: ReadonlyMap<NodeId, { readonly broken: string; readonly restarted: string }>;
  /** Like `behind`, whether the node has answered or not. */
  lacksProgress(node: NodeId): boolean;
  hasAnswered(node: NodeId): boolean;
  /** Whether the node has ever dialled another one. */
  hasDialled(node: NodeId): boolean;
  workedAtMs(node: NodeId): Ms;
}

/** The state of the run when a fault began. */
export interface FaultStart {
  readonly kind: string;
  readonly targets: readonly NodeId[];
  /** The targets that had worked since their last start. */
  readonly working: readonly NodeId[];
  readonly leaders: readonly NodeId[];
  readonly okCount: number;
}
