import type { Checker, Finding } from './checker.ts';
import type { ConsistencyLevel } from './consistency.ts';
import type { ServiceFault } from './faults/description.ts';
import { faultKindOf } from './faults/kinds.ts';
import type { Json, JsonObject } from './json.ts';
import { allTogether, type ClusterView, type FrameDescription, majority, type SentFrame, type WhoServes } from './links.ts';
import type { AttemptResult, ErrorMeaning, NodeId, Operation } from './operation.ts';
import type { DirectedPlan } from './plan.ts';
import type { QueuePromises } from './queue-promises.ts';
import type { RunningCluster, RunState } from './running-cluster.ts';
import type { StdioNetwork, StdioProtocol } from './stdio.ts';
import type { TestCommand } from './system-test.ts';
import type { Clock, Ms } from './time.ts';
import type { NodeLog, Observation, TraceEvent } from './trace.ts';
import type { Workload } from './workload.ts';

/** A client's request, in the form of HTTP in both worlds, so that nodes parse the same thing. */
export interface Request {
  readonly method: string;
  /** Starts with `/`; segments are percent-encoded. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Undefined if there is no body. */
  readonly body?: Json;
}

export interface Response {
  readonly status: number;
  readonly body: Json;
}

/** `refused`: certainly nothing was sent. `reset`: the connection broke. `malformed`: the received data was not a response. */
export type ConnectionError = 'refused' | 'reset' | 'malformed';
export type Reply = { readonly ok: true; readonly response: Response } | { readonly ok: false; readonly error: ConnectionError };

/** One client connection to one node, for one request at a time. After `close` no callback is called. */
export interface Connection {
  send(request: Request, done: (reply: Reply) => void): void;
  close(): void;
  /** Whether another request may be sent. False after any error or `close`. */
  readonly open: boolean;
}

export interface ClientContext {
  readonly clock: Clock;
  readonly nodes: readonly NodeId[];
  /** The settings of the run for the system, as its nodes get them. */
  readonly config: JsonObject;
  /** The name of the run's workload. */
  readonly workload?: string;
  /** Absent for simulated nodes over `Env`. */
  readonly state?: RunState;
  /** As in `NodeLaunch`, for a driver that dials all nodes of a system with `ports`. Absent in the simulation. */
  readonly hosts?: Readonly<Record<NodeId, string>>;
  connect(node: NodeId): Connection;
  /**
   * The address at which this client must dial a node with a library for the node's own protocol: the proxy of its links, which never
   * changes. `done` is called once. Absent for simulated nodes over `Env`, which have no sockets.
   */
  address?(node: NodeId, done: (error: Error | undefined, address?: Address) => void): void;
  /** Shows a warning to the user, for information that no result can carry. Absent if no user is watching. */
  warn?(message: string): void;
}

/** The address of a listener. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** Identifies a request to the system: a session, and the operation's number in it. It is the same in every attempt of an operation. */
export interface Identity {
  readonly session: string;
  /** From 1. */
  readonly sequence: number;
}

/** Files that clients need to reach the nodes. A token without an authority is sent by plain HTTP. */
export interface Access {
  /** Certificates of the authorities that sign those of the nodes, as PEM. If given, the nodes use TLS with clients and with each other. */
  readonly caFile?: string;
  /** The token for the header `authorization: Bearer TOKEN` of each request. */
  readonly tokenFile?: string;
}

/** A client of the system, for one client thread: one attempt at a time, `done` is called once. */
export interface Client {
  attempt(node: NodeId, operation: Operation, identity: Identity, done: (result: AttemptResult) => void): void;
  /** The current attempt has timed out: its connection is never used again, and its callback is no longer called. */
  abandon(): void;
  close(): void;
}

/** A planted bug, or another change of a node's behaviour. It applies to one node for one boot. */
export interface Variant {
  readonly name: string;
  readonly description: string;
  /** The property that it breaks, as a sentence. */
  readonly breaks?: string;
  /** What must happen for it to show: `a power cut directly after a vote`. */
  readonly needs?: string;
  /** The real incident that it is based on. */
  readonly source: string;
  /** Checkers that must find it; a rule of the checker follows after a slash. */
  readonly foundBy: readonly string[];
}

/** Everything that a node's process needs at its start. */
export interface NodeLaunch {
  readonly node: NodeId;
  readonly boot: number;
  /** The same for all nodes of a run. For random numbers that differ between nodes, combine it with the node's name. */
  readonly seed: number;
  readonly dataFolder: string;
  /** Where the runtime notes which data is durable; outside the data folder. */
  readonly notesFolder: string;
  readonly traceFile: string;
  /** The IP address on which this node must listen: its own if the system declares `ports`, otherwise 127.0.0.1. */
  readonly host: string;
  /** The `host` of each node, this one included. */
  readonly hosts: Readonly<Record<NodeId, string>>;
  /** The address at which this node must dial each other node: the proxy of the link. */
  readonly peers: Readonly<Record<NodeId, string>>;
  /**
   * One address for each node, this one included, which is the same for all: for programs that tell each other where they are. Whoever dials
   * it is led through the proxy of their link.
   */
  readonly addresses: Readonly<Record<NodeId, string>>;
  /** For each of the system's `sidecars`, the port that is reserved for it, and its addresses on all nodes, as in `addresses`. */
  readonly sidecars: Readonly<Record<string, { readonly port: number; readonly addresses: Readonly<Record<NodeId, string>> }>>;
  /** Ports of `host` that are reserved for this node for all its boots, for programs that take their ports as settings. */
  readonly ports: Required<Listening>;
  readonly variant?: string;
  readonly args: readonly string[];
  readonly config: JsonObject;
  readonly state: RunState;
}

/** The ports on its `host` where a node listens for clients and for its peers. Both may be the same. */
export interface Listening {
  readonly client: number;
  readonly peer: number;
  /** The port that answers `status` by HTTP. Absent: the client port. */
  readonly status?: number;
}

/** The TCP ports of a system, by any names. A sidecar gets the port of its name. */
export type DeclaredPorts = Listening & Readonly<Record<string, number>>;

export interface ProgramCommand {
  /** The program: a path, or a name that is searched in PATH. */
  readonly file: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

export interface LaunchCommand extends ProgramCommand {
  /** The command of each sidecar, by its name. */
  readonly sidecars?: Readonly<Record<string, ProgramCommand>>;
  /**
   * Where the node listens. It is ready once it answers `ready` (or `status`) there. Absent: the program chooses its own ports, and prints
   * one JSON line `{"ready":true,"peerPort":n,"clientPort":n}` to stdout once it can serve (and `statusPort`, if it has one).
   */
  readonly listens?: Listening;
}

/**
 * How to ask a node whether it is ready, or what data it holds: an HTTP request, a command, or a function. Faults do not affect it. An
 * answer is a 2xx response, the output of a command with exit code 0, or the value that the function resolves to. Anything else means that
 * there is no answer yet.
 */
export type Probe = Request | ProbeCommand | ProbeFunction;

/**
 * In `args`, `{client}`, `{peer}`, `{status}`, `{host}` and `{node}` stand for the node's ports, its address and its name. The command's
 * output is the answer: JSON, or text.
 */
export interface ProbeCommand {
  readonly file: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/**
 * `false` means that there is no answer, and so does an error of the network or one with an HTTP `status`. Any other error that it throws may
 * be a mistake of the function, and is never held against the node. An error whose `status` is 409, 429 or
 * 503 means that the node cannot do this now. `signal` is aborted when the answer is no longer needed.
 */
export type ProbeFunction = (node: {
  readonly node: NodeId;
  readonly host: string;
  readonly ports: Required<Listening>;
  /** The node's own program, by the name of the system, and its sidecars. */
  readonly programs: Readonly<Record<string, Program>>;
  readonly signal: AbortSignal;
  /** The harness always sets it. */
  readonly state?: RunState;
}) => Json | undefined | Promise<Json | undefined>;

/** One of the programs of a node that runs. Each promise waits for the effect. */
export interface Program {
  /** A killed program starts again after a second, as under a supervisor. */
  kill(): Promise<void>;
  /** If the node itself is paused and resumed, the program is resumed too. */
  pause(): Promise<void>;
  resume(): Promise<void>;
}

/** The systems that a command knows: Faultline's own by name, those of the user's modules by the plan's `from`. */
export type Systems = ReadonlyMap<string, System>;

/** Finds the system that a plan is for. No name looks like a path, so names and paths cannot be confused. */
export function findSystem(systems: Systems, { name, from }: { readonly name: string; readonly from?: string }): System | undefined {
  return systems.get(from ?? name);
}

/** The workload of a system if none is chosen; undefined if it has none of its own. */
export function defaultWorkloadOf({ defaultWorkload, workloads }: Pick<System, 'defaultWorkload' | 'workloads'>): string | undefined {
  return defaultWorkload ?? workloads?.[0]?.name;
}

/** The speed of a system; the lengths of faults, phases and time-outs are derived from it. */
export interface Timing {
  /** How often idle nodes exchange messages: the interval of heartbeats. */
  readonly roundMs: Ms;
  /** The shortest and the longest time until nodes notice that their leader is gone and begin to replace it. */
  readonly failoverMs: readonly [Ms, Ms];
  /** How many operations nodes exchange in one message. Default: 1. */
  readonly operationsPerRound?: number;
}

/** Whether the system promises to survive this kind of fault with these settings: see `tolerates`. */
export function isTolerated(
  { tolerates, whoServes }: Pick<System, 'tolerates' | 'whoServes'>,
  kind: string,
  settings: JsonObject,
): boolean {
  if (faultKindOf(kind)?.isUnnoticeable === true) return false;
  return tolerates?.(kind, settings) ?? (whoServes !== undefined || faultKindOf(kind)?.damagesDisk !== true);
}

/** Which nodes must be able to serve with these settings. `majority` is returned itself, so that messages can name it. */
export function whoServesWith({ whoServes = allTogether }: Pick<System, 'whoServes'>, settings: JsonObject): WhoServes {
  return whoServes === majority ? majority : (view) => whoServes(view, settings);
}

/** How quickly a system reacts with these settings; a system without `timing` is treated as slow. */
export function timingOf(system: Pick<System, 'timing'>, settings: JsonObject): Timing {
  return system.timing?.(settings) ?? { roundMs: 100, failoverMs: [500, 1000] };
}

export type DrawSetting = <T extends Json>(name: string, values: readonly T[]) => T;

/**
 * A command for running nodes: `faultline raft status` of the system `raft`, `faultline ./mine.mjs status` of a module. Users give the
 * addresses of the nodes with `--nodes`.
 */
export interface SystemCommand {
  /** What it does, in a few words for `--help`. */
  readonly description: string;
  /**
   * Its arguments and options, each with a description for `--help`: `<node>`, `[node]` if it may be left out, `--force`, or
   * `--after <time>`.
   */
  readonly options?: Readonly<Record<string, string>>;
  /** If it throws an error, the message is printed and the exit code is 255. */
  run(context: CommandContext): void | Promise<void>;
}

export interface CommandContext {
  /** The addresses of the nodes, at least one, as the user wrote them: `http://127.0.0.1:7001`. */
  readonly nodes: readonly string[];
  /** The given arguments and options, by their names without brackets and dashes. An option that takes no value has the value `true`. */
  readonly options: Readonly<Partial<Record<string, string>>>;
  /**
   * Sends an HTTP request to one of the nodes; a path stands for a GET. Returns the body of a 2xx response. Throws an error with the
   * address and the reason if there is another response, or none within 5 s (60 s for other methods than GET).
   */
  ask(node: string, request: string | Request): Promise<Json>;
  /** Prints a value: a list of objects as a table, an object as one line for each field. With `--json` it is printed as JSON. */
  print(value: Json): void;
}

export const stopSignals = ['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const;
export type StopSignal = (typeof stopSignals)[number];

/** The system under test. */
export interface System {
  readonly name: string;
  readonly description: string;
  /** Whether its nodes write a trace that checkers and triggers can read. */
  readonly traced: boolean;
  /**
   * The kinds of events of which the trace has every occurrence, or a checker's shorthands for them, like `storage`. A checker concludes
   * nothing from the absence of other events.
   */
  readonly traceContains?: readonly string[];
  /**
   * Whether the system applies attempts with the same session and sequence number only once. Absent or false: a write whose attempt may
   * have had an effect is not retried, because a second effect would look like a bug of the system.
   */
  readonly appliesOnce?: boolean;
  /** Whether each client sends only to its own node, and each operation only once, whatever the error is. Default: false. */
  readonly singleAttempt?: boolean;
  /**
   * Whether its nodes exchange frames of `src/runtime`, which can be dropped, reordered and corrupted one by one. Absent or false, or with
   * TLS (`access`): the bytes between nodes are a stream, which can only be stalled or cut.
   */
  readonly framed?: boolean;
  /**
   * For nodes that have no sockets, and exchange lines on their standard input and output. Called once for each run. `connect` of a client,
   * `status` and the requests of faults then reach the returned protocol. With `traced`, the harness writes the trace.
   */
  stdio?(network: StdioNetwork): StdioProtocol;
  /**
   * Whether its nodes note in `notesFolder` which bytes of their files are durable, as `src/runtime` does. Absent or false: the effect of
   * a power cut is unknown, so no schedule may contain one on real processes.
   */
  readonly notesDurable?: boolean;
  /**
   * On the FUSE disk: which changes of names the fsync of a file makes durable. `posix`: none, so even a new file needs an fsync of its
   * directory. Default: those up to its own, except renames that have replaced other files. `ext4`: a power cut keeps all that ext4 keeps,
   * also in a simulated Node program.
   */
  readonly fileSystem?: 'ext4' | 'posix';
  /** Checkers that only make sense for this system, in addition to the workload's: names of Faultline's checkers, or your own checkers. */
  readonly checkers: readonly (string | Checker)[];
  /** Workloads that only make sense for this system. */
  readonly workloads?: readonly Workload[];
  /**
   * The operations that `client` supports, if it lacks some of the workloads: `['read', 'write']`. The others are left out of every workload.
   */
  readonly operations?: readonly string[];
  /** The names of the only workloads that `client` can serve; others are refused. Default: any. */
  readonly onlyWorkloads?: readonly string[];
  /** The workload that is used if none is chosen. Default: the first of `workloads`. */
  readonly defaultWorkload?: string;
  /** Names of Faultline's workloads that `client` can also serve. If no workload is chosen, some simulated runs use one of them. */
  readonly otherWorkloads?: readonly string[];
  /** The level that its transactions promise with these settings. `--consistency` replaces it. Default: `strict-serializable`. */
  consistency?(settings: JsonObject): ConsistencyLevel;
  /** What its queues promise with these settings, for the workload `total-queue`. */
  queue?(settings: JsonObject): QueuePromises;
  /** The most nodes that it can have: 1 for a single server. Default: any number. */
  readonly maxNodes?: number;
  /** Kinds of faults that only this system can suffer, by name. */
  readonly faults?: Readonly<Record<string, ServiceFault>>;
  /** Error codes that its client returns in addition to those of `operationErrors`. */
  readonly errors?: Readonly<Record<string, ErrorMeaning>>;
  /** Its commands for running nodes, by name: `status`, or two words like `members add`. */
  readonly commands?: Readonly<Record<string, SystemCommand>>;
  /** `faultline SYSTEM test`: a test that options of the system's own describe, instead of a suite. */
  readonly test?: TestCommand;
  readonly variants: readonly Variant[];
  readonly plans: Readonly<Record<string, DirectedPlan>>;
  /** Its settings, with their defaults in Faultline. */
  readonly config: JsonObject;
  client(context: ClientContext): Client;
  /**
   * What real processes with these settings want from clients. It applies to the connections of `client` and to the requests in `status`,
   * `ready` and `faults`. Default: nothing, so that clients use plain HTTP. The simulated world has no TLS and no tokens.
   */
  access?(settings: JsonObject): Access | undefined;
  /**
   * The TCP ports on which every node listens, for a program that expects a machine of its own. Its nodes then run in the world `namespaces`,
   * each with its own IP address, and with its name as host name. Partitions cut all ports and UDP; other network faults strike these ports.
   */
  readonly ports?: DeclaredPorts;
  /** How to start a node's process, and how to know that it is ready. */
  launch(launch: NodeLaunch): LaunchCommand;
  /**
   * Fills the data folder of a node before its first start, and again after a fault has rebuilt the node. All nodes are set up at the same
   * time, each within `readyTimeout`. No power cut undoes what it has written.
   */
  setUp?(launch: NodeLaunch, cluster: RunningCluster): unknown;
  /** Makes a cluster of the nodes. Called once, when all are ready and before the load; it must end within `readyTimeout`. No power cut undoes it. */
  bootstrap?(cluster: RunningCluster): unknown;
  /** If Faultline runs as root, the nodes run as this user, who owns their data folders. Otherwise they run as Faultline's user. */
  readonly user?: string;
  /** The default of a suite's `readyTimeout`, for a program that starts slowly: a duration like `'90s'`, or milliseconds. Default: 20 s. */
  readonly readyTimeout?: string | Ms;
  /**
   * A line of a node's log that matches one of these is a violation, even if the node goes on: `[/PANIC:/]`. A line that follows a fault which
   * made the node's disk fail, or that comes while the nodes are stopped at the end, is only mentioned.
   */
  readonly logPatterns?: readonly RegExp[];
  /** Names of variables in the `env` of its commands whose values are no secrets, so that logs keep them readable. */
  readonly publicEnv?: readonly string[];
  /** The signal that lets a node end in an orderly way. Default: SIGTERM. */
  readonly stopSignal?: StopSignal;
  /** The command that prints the version of the program. The first line of its output is stored in the verdict. */
  version?(settings: JsonObject): ProgramCommand;
  /**
   * The names of the random faults of a run without a suite or `--nemesis`. Those that are impossible on the machine are left out. Default:
   * those of the built-in suite.
   */
  readonly defaultFaults?: readonly string[];
  /**
   * Names of further programs of each node, like a monitor beside a server. They start and end with the node; if one of them ends by itself,
   * the node has failed. `launch` gives their commands.
   */
  readonly sidecars?: readonly string[];
  /** The same node in the simulated world. Absent: the Node script of `launch` is simulated. Throws `FaultlineError` for invalid settings. */
  simulate?(launch: SimulatedLaunch): Host;
  /**
   * Describes a message between nodes to rules and triggers; `payload` is that of one frame. Undefined if it is not a message of this
   * system.
   */
  describeFrame(payload: Uint8Array): SentFrame | undefined;
  /** The types of its messages, as `describeFrame` names them. Drawn faults then also strike single types, so that votes or answers come late. */
  readonly messageTypes?: readonly string[];
  /**
   * Lists the records in a node's file, each as the `persist` events of the trace describe it, without a torn one at the end. After the run
   * the trace is compared with them. An empty list if the file is damaged; undefined if the records of this file cannot be compared.
   */
  describeFile?(name: string, bytes: Uint8Array): readonly JsonObject[] | undefined;
  /**
   * Reads an observation of the node from a trace event; undefined if the event has none. Called once for each event, while a run is
   * recorded. The results are stored with the run. Faults on a leader, the report, exports and the live view use them.
   */
  observe?(event: TraceEvent): Observation | undefined;
  /**
   * Reads an observation from a node's answer to `status`, for a system without a trace. During the load every node is asked several times
   * a second.
   */
  readStatus?(body: Json): Observation | undefined;
  /**
   * Reads the replicated log from the files of a node, or one for each of its groups. Called after a run on real processes, when all nodes
   * have stopped, but not for a damaged disk. Undefined if the node has no log.
   */
  readLog?(node: { readonly node: NodeId; readonly dataFolder: string }): NodeLog | readonly NodeLog[] | undefined;
  /**
   * Roles of the protocol, as `observe` reports them, that a fault may target in addition to `leader` and `follower`. Such a fault affects
   * every node in that role.
   */
  readonly roles?: readonly string[];
  /** The names of the `sometimes` assertions of its nodes, so that campaigns also list those whose code never runs. */
  readonly sometimes?: readonly string[];
  /** The protocol's name for an epoch: `term`, `view`. Trace events and messages must use it as the field name. Default: `epoch`. */
  readonly epochName?: string;
  /**
   * Which nodes must be able to serve while others are down or links are cut: `majority`, or your own function. It decides which nodes are
   * left out of the core phase, whether an unreachable leader must be replaced, and whether a cluster that does not recover is at fault.
   * Default: only all nodes together must serve. A run always passes its `settings`.
   */
  whoServes?(view: ClusterView, settings?: JsonObject): ReturnType<WhoServes>;
  /**
   * Whether the system promises to survive this kind of fault, with the settings of the run. Random schedules never contain a fault that it
   * does not tolerate. If the user asks for one, the run reports that the system does not promise to survive it, and a violation in that run
   * is only `inconclusive`. The same applies to a `pause` if the machine was so busy that the harness itself stood still. Default: every
   * kind, but damaged disks only if `whoServes` is given.
   */
  tolerates?(kind: string, settings: JsonObject): boolean;
  /** How quickly the system reacts with these settings. Default: a round takes 100 ms, a failover 500 to 1000 ms. */
  timing?(settings: JsonObject): Timing;
  /**
   * Draws settings for a run of the simulated world. `draw(name, values)` picks one of the values, always the same for a seed and a name.
   * `kept` are settings that the user has fixed; the drawn ones must fit them. Settings that are not drawn keep their defaults.
   */
  drawSettings?(draw: DrawSetting, kept: JsonObject): JsonObject;
  /** How to ask a node for the data that `converged` compares. For simulated nodes over `Env` this must be a request. */
  readonly status: Probe;
  /**
   * How to ask a node whether it can serve. Absent: a node is ready when it answers `status`, or, if its command has no `listens`, when it
   * prints its ready line. Its peers can dial it before that.
   */
  readonly ready?: Probe;
  /** Whether these status bodies, one of each node, show that all nodes hold the same data. */
  converged(bodies: ReadonlyMap<NodeId, Json>): boolean;
  /**
   * True if `converged` was not given, so that whole bodies are compared. These may contain counters of each node, so a difference proves
   * nothing.
   */
  readonly comparesAll?: boolean;
  /**
   * Describes a status body in a few words: `n1 follows n2 in term 3, applied 0 of 82`. Absent: findings show bodies only in their
   * evidence.
   */
  describeStatus?(body: Json): string;
  /** A sentence to be shown with a finding, such as that the system's own documentation allows less or more. Undefined: none. */
  noteOn?(finding: Finding): string | undefined;
  /** Describes the difference if `converged` returns false, as the end of a sentence; undefined if it returns true. */
  describeApart?(bodies: ReadonlyMap<NodeId, Json>): string | undefined;
  /**
   * How many steps of background work are left according to these statuses, such as moves of data: a natural number. A liveness bound
   * begins again if the backlog fell during it.
   */
  backlog?(bodies: ReadonlyMap<NodeId, Json>): number | undefined;
}

/**
 * What a world provides to run one node: the layer below a node's `Env`. In a process it uses sockets and files, in the simulated world
 * virtual ones. One object belongs to one boot of one node; after `exit`, or once the host was stopped, it is not used again.
 */
export interface WorldPorts {
  /**
   * The node's own clock. In a process it counts from the zero of the machine's CLOCK_MONOTONIC, in the simulated world from the start of
   * the run.
   */
  readonly clock: Clock;
  /** The time for trace events if the node's own clock may be wrong; absent if `clock` is right. */
  readonly trueNow?: () => number;
  readonly storage: StoragePort;
  /** Default: keyed hashes, which are fast but forgeable. */
  readonly signatures?: Signatures;
  /**
   * Sends without confirmation. The caller must not change `bytes` afterwards. `described` is the message's description for rules and
   * triggers.
   */
  send(to: NodeId, bytes: Uint8Array, described: FrameDescription | undefined): void;
  /** Takes the events of one step. They are stored before it returns; an error ends the node. Undefined if no trace is wanted. */
  readonly trace: ((events: readonly TraceEvent[]) => void) | undefined;
  /** The node ends because of its own failure. In a process this does not return. */
  exit(code: number, reason: string): void;
}

/**
 * Digests and signatures, for protocols whose nodes do not trust each other. In a process they are SHA-256 and Ed25519. A node can sign only
 * as itself.
 */
export interface Signatures {
  /** Texts with equal digests are equal. */
  digest(text: string): string;
  sign(text: string): string;
  /** Whether `node` has signed the text. */
  verify(node: NodeId, text: string, signature: string): boolean;
}

/**
 * The disk, as plain files. Each callback is called once; those of one file in the order of the calls. The caller must not change the given
 * bytes afterwards. After a failed call every later call on that file fails too.
 */
export interface StoragePort {
  read(name: string, done: (error: Error | undefined, bytes: Uint8Array | undefined) => void): void;
  append(name: string, bytes: Uint8Array, done: (error?: Error) => void): void;
  /**
   * Makes the file's name durable, and all writes to it that were confirmed before this call. `length` is the durable length of the file.
   */
  sync(name: string, done: (error: Error | undefined, length: number) => void): void;
  replace(name: string, bytes: Uint8Array, done: (error?: Error) => void): void;
}

/** One boot of one node, as the world controls it. */
export interface Host {
  /** `ready` is called once the protocol accepts messages; if the start fails, the node ends instead. */
  start(ready: () => void): void;
  /** Delivers a message of a peer. It is dropped and counted if it arrives before `ready` or the codec cannot read it. */
  message(from: NodeId, bytes: Uint8Array): void;
  /** `respond` is called at most once: never after `cancelled`, and never by a node that has ended. */
  request(request: Request, respond: (response: Response) => void): number;
  cancelled(id: number): void;
  /** `done` is called once the node may stop. */
  drain(done: () => void): void;
  /** A crash: the protocol is never called again, its timers are removed, and its pending messages and writes are discarded. */
  stop(): void;
  /** The protocol's own status; empty before the protocol exists. */
  status(): JsonObject;
  readonly statistics: HostStatistics;
}

export interface HostStatistics {
  readonly messagesIn: number;
  readonly messagesOut: number;
  /** Messages that arrived before the node was ready. */
  readonly messagesEarly: number;
  /** Messages that the codec could not read. */
  readonly messagesMalformed: number;
  readonly requests: number;
}

/** Everything that a simulated node needs at its start. */
export interface SimulatedLaunch {
  readonly node: NodeId;
  readonly boot: number;
  readonly peers: readonly NodeId[];
  readonly seed: number;
  readonly variant?: string;
  readonly config: JsonObject;
  readonly ports: WorldPorts;
}
