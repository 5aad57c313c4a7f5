/**
 * The fields that describe a system, in groups. docs/reference/module.md is generated from this file, so each comment is written for users. A new field
 * also needs a row in src/system/fields.ts, which says whether it applies to a service or to the run.
 */

import type { Checker, Finding } from './checker.ts';
import type { ConsistencyLevel, KeyLevel } from './consistency.ts';
import type { ServiceFault } from './faults/description.ts';
import type { Host, SimulatedLaunch } from './host.ts';
import type { Json, JsonObject } from './json.ts';
import type { ClusterView, SentFrame, WhoServes } from './links.ts';
import type { ErrorMeaning, NodeId } from './operation.ts';
import type { DirectedPlan } from './plan.ts';
import type { QueuePromises } from './queue-promises.ts';
import type { ClusterAfterRun, RunningCluster } from './running-cluster.ts';
import type { Scenario, ScenarioPlace } from './scenario.ts';
import type { StdioNetwork, StdioProtocol } from './stdio.ts';
import type {
  Access,
  Client,
  ClientContext,
  DeclaredPorts,
  DrawSetting,
  Driver,
  LaunchCommand,
  NodeLaunch,
  Probe,
  ProgramCommand,
  StopSignal,
  SystemCommand,
  Timing,
  Variant,
} from './system.ts';
import type { TestCommand } from './system-test.ts';
import type { Ms } from './time.ts';
import type { NodeLog, Observation, TraceEvent } from './trace.ts';
import type { Workload } from './workload.ts';

export interface FieldGroups {
  readonly identity: SystemIdentity;
  readonly nodes: ServiceNodes;
  readonly clients: ServiceClient;
  readonly probes: ServiceProbes;
  readonly promises: ServicePromises;
  readonly observation: ServiceObservation;
  readonly catalog: SystemCatalog;
}

/** The system under test, as a module describes it. The harness gets a `ResolvedSystem` instead. */
export interface System
  extends SystemIdentity,
    ServiceNodes,
    ServiceClient,
    ServiceProbes,
    ServicePromises,
    ServiceObservation,
    SystemCatalog {}

/** Name and settings */
export interface SystemIdentity {
  /** Required. Up to 40 letters, digits, dots, dashes and underscores, beginning with a letter. */
  readonly name: string;
  /** One sentence for `faultline list`. */
  readonly description: string;
  /** Its settings with their defaults, which a suite can change. */
  readonly config: JsonObject;
}

/** Nodes */
export interface ServiceNodes {
  /** Returns the command that starts a node: its `file`, and `args` if it has any. Required, unless the system has a `protocol`. */
  launch(launch: NodeLaunch): LaunchCommand;
  /**
   * Fills the data folder of a node before its first start, and again after a fault has rebuilt the node. Its nodes are set up at the same
   * time, each within `readyTimeout`. No power cut undoes what it has written.
   */
  setUp?(launch: NodeLaunch, cluster: RunningCluster): unknown;
  /** Makes a cluster of the nodes. Called once, when all are ready and before the load; it must end within `readyTimeout`. No power cut undoes it. */
  bootstrap?(cluster: RunningCluster): unknown;
  /**
   * Creates the run's own tables, whose names begin with `cluster.keyPrefix`. Called only with `--attach`, where `setUp` and `bootstrap` are
   * not: once, when the nodes answer and before the load. It must end within `readyTimeout`, and must not change other data.
   */
  prepare?(cluster: RunningCluster): unknown;
  /**
   * Undoes what the system's `faults` may have left, like a member. Called only with `--attach`, when all other faults have ended, also after
   * an interrupt. While it throws, it is called again with the next `node` to ask, for 20 s. The last error becomes a note of the run, so it
   * should name what is left, and the command that undoes it.
   */
  cleanUp?(cluster: ClusterAfterRun, node: NodeId): unknown;
  /**
   * The TCP ports on which every node listens, for a program that expects a machine to itself. Its nodes then run in the world `namespaces`,
   * each with a separate IP address, and with its name as host name. Partitions cut all ports and UDP; other network faults affect these ports.
   */
  readonly ports?: DeclaredPorts;
  /** The [image](../guides/images.md) in which the commands of `launch` and `setUp` run, unless they name their own. The run then uses the world `namespaces`. */
  readonly image?: string;
  /** Further host names of its nodes in the world `namespaces`. Every node knows them. */
  readonly aliases?: readonly string[];
  /** The host name that its nodes have for themselves in the world `namespaces`. Default: the name of the node. */
  readonly hostname?: string;
  /** The IPv4 address of its only node in the world `namespaces`. Default: one that Faultline chooses. */
  readonly address?: string;
  /**
   * Starts a program again that has ended by itself: `always`, or `on-failure` unless its exit code is 0. The verdict then mentions the end.
   * Default: `no`, and such an end is a violation unless a fault excuses it. The simulation can go on only after an excused end.
   */
  readonly restart?: 'no' | 'always' | 'on-failure';
  /**
   * Names of further programs of each node, like a monitor beside a server. They start and end with the node; if one of them ends by itself
   * without `restart`, the node has failed. `launch` gives their commands.
   */
  readonly sidecars?: readonly string[];
  /** The most nodes that it can have: 1 for a single server. */
  readonly maxNodes?: number;
  /** If Faultline runs as root, the nodes run as this user, who owns their data folders. Ignored otherwise. In an application, a service with an `image` names a user of that image. */
  readonly user?: string;
  /** How long a node may take to start: a duration like `'90s'`. A number is milliseconds, but seconds in an application. A suite's value replaces it. Default: 20 s. */
  readonly readyTimeout?: string | Ms;
  /** The signal that lets a node end in an orderly way: SIGTERM (default), SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2, SIGWINCH or SIGKILL. An image has its own default. Children in other sessions get it only after their parent has ended. */
  readonly stopSignal?: StopSignal;
  /** Names of variables in the `env` of its commands whose values are no secrets, so that logs keep them readable. */
  readonly publicEnv?: readonly string[];
  /** The command that prints the version of the program. It gets the variables of `--env`. On real processes without an `image`, the first line of its output goes into `systemVersion` of the verdict. */
  version?(settings: JsonObject): ProgramCommand;
  /**
   * The certificates and the token that clients need. They apply to `connect` of a client and to the requests in `status`, `ready` and
   * `faults`. Default: plain HTTP. The nodes of `simulate` have no TLS and no tokens.
   */
  access?(settings: JsonObject): Access | undefined;
  /**
   * On the FUSE disk and in a simulated Node program: [which changes of names](../guides/disks.md) the fsync of a file makes durable,
   * `posix` or `ext4`.
   */
  readonly fileSystem?: 'ext4' | 'posix';
  /**
   * Whether its nodes note in `notesFolder` which bytes of their files are durable, as those of a `protocol` do. Otherwise a power cut on real
   * processes needs the FUSE disk or a disk image.
   */
  readonly notesDurable?: boolean;
  /**
   * Whether its nodes exchange Faultline's frames, as those of a `protocol` do. Frames can be dropped, reordered and corrupted one by one.
   * Otherwise, or with TLS, the bytes between nodes are a stream, in which Faultline sees no messages.
   */
  readonly framed?: boolean;
  /**
   * For nodes that have no sockets, and exchange lines on their standard input and output. Called once for each run. `connect` of a client,
   * `status` and the requests of faults then reach the returned protocol. With `traced`, the harness writes the trace. Not in an application.
   */
  stdio?(network: StdioNetwork): StdioProtocol;
  /** The same node in the simulated world; a `protocol` provides it. Default, and always in an application: the Node script of `launch` is simulated. */
  simulate?(launch: SimulatedLaunch): Host;
}

/** Clients */
export interface ServiceClient {
  /** Required. Opens the client of one client thread. `httpClient`, `asyncClient`, `keyValueClient` and `programClient` return such a function. */
  client(context: ClientContext): Client;
  /**
   * `stream` if the client speaks a protocol that Faultline cannot read, so that `lost-answers` is drawn only if you name it. `httpClient`,
   * `asyncClient` and `programClient` set it; give it only if you wrap their function.
   */
  readonly transport?: 'http' | 'stream';
  /** As a [service](../guides/applications.md): what others get as `{NAME.url}`, with `{address}` for its host and port. Default: `http://{address}`. */
  readonly url?: string;
  /** As a service: carries out the `sql` or `redis` of actions and queries. */
  readonly driver?: Driver;
  /** Error codes that its client returns in addition to those of `operationErrors`. */
  readonly errors?: Readonly<Record<string, ErrorMeaning>>;
  /**
   * Whether the system applies attempts with the same session and sequence number only once. Otherwise a write that may have taken effect is
   * not retried, because a second effect would look like a bug of the system.
   */
  readonly appliesOnce?: boolean;
  /** Whether each operation is sent only once, whatever the error is, so that it is not tried on another node. */
  readonly singleAttempt?: boolean;
}

/** Probes */
export interface ServiceProbes {
  /** How to ask a node for the data that `converged` compares: a path, a request, a command or a function. Default: `GET /status`. */
  readonly status: Probe;
  /**
   * How to ask a node whether it can serve, in the same forms. Its ports must also accept connections. Default: `status`.
   * Without `listens` in its command, Faultline first waits for its ready line. With `listens`, its peers can dial it before it is ready.
   */
  readonly ready?: Probe;
  /**
   * Whether these statuses, one of each node, show that all nodes hold the same data. `sameStatus('index')` compares one field, and
   * `sameStatus()` all; leave out values that differ by node. Without it, differing statuses are only inconclusive. The same holds if the
   * nodes already differed before the load.
   */
  converged(bodies: ReadonlyMap<NodeId, Json>): boolean;
  /** Whether a difference between statuses proves nothing. `defineSystem` sets it if `converged` is absent. */
  readonly comparesAll?: boolean;
  /**
   * Whether its nodes may differ until the next write, like a Raft whose new leader appends no no-op entry. Each check that finds them apart,
   * also that of the majority phase, then sends writes of the workload while it waits. Not with `actions`. Default: they must agree without one.
   */
  readonly convergesAfterWrite?: boolean;
  /** Describes a status in a few words for findings: `n1 follows n2 in term 3, applied 0 of 82`. */
  describeStatus?(body: Json): string;
  /** Describes the difference if `converged` returns false, as the end of a sentence. */
  describeApart?(bodies: ReadonlyMap<NodeId, Json>): string | undefined;
  /**
   * How many steps of background work are left according to these statuses, such as moves of data. The time allowed for recovery is
   * extended as long as this number keeps falling.
   */
  backlog?(bodies: ReadonlyMap<NodeId, Json>): number | undefined;
}

/** Promises */
export interface ServicePromises {
  /**
   * Which nodes must be able to serve while others are down or links are cut: `majority`, or a function of `{ nodes, up, cuts }`. It decides
   * which nodes are left out of the majority phase, whether an unreachable leader must be replaced, and whether a cluster that does not recover is
   * at fault. Default: only all nodes together.
   */
  whoServes?(view: ClusterView, settings?: JsonObject): ReturnType<WhoServes>;
  /**
   * Whether the system promises to survive this kind of fault. Other kinds are left out unless you name them. A violation after one is
   * only inconclusive. The same applies to a `pause` if the machine was so busy that the harness itself stood still. Default: every kind except
   * `skipped-fsync` and `truncated-file`, which are never tolerated, but damaged disks only if `whoServes` is given.
   */
  tolerates?(kind: string, settings: JsonObject): boolean;
  /**
   * How quickly the system reacts: `{ roundMs, failoverMs: [shortest, longest] }`. Many scenarios and the majority phase take their times
   * from it. Default: a round of heartbeats takes 100 ms, a failover 500 to 1000 ms.
   */
  timing?(settings: JsonObject): Timing;
  /** The level that its transactions promise. `--consistency` replaces it. Default: `strict-serializable`. */
  consistency?(settings: JsonObject): ConsistencyLevel;
  /** The level that its single reads and writes promise, for `register` and `kv`. `--consistency` replaces it. Default: `linearizable`. */
  keyConsistency?(settings: JsonObject): KeyLevel;
  /** What its queues promise, for the workload `total-queue`: `{ delivery, unansweredDequeue }`. */
  queue?(settings: JsonObject): QueuePromises;
}

/** Roles, traces and logs */
export interface ServiceObservation {
  /** Reads the role and progress of a node from its status, for a system without a trace. Each node is asked several times a second. */
  readStatus?(body: Json): Observation | undefined;
  /** Whether its nodes write a trace that checkers and triggers can read. */
  readonly traced: boolean;
  /** Reads the role and progress of a node from a trace event. Faults on a leader, the report, exports and the live view use them. */
  observe?(event: TraceEvent): Observation | undefined;
  /**
   * The kinds of events of which the trace has every occurrence, or a checker's shorthands for them, like `storage`. [`raft-safety`](../guides/raft.md)
   * needs them for the rules that rest on the absence of an event.
   */
  readonly traceContains?: readonly string[];
  /**
   * Reads the replicated log from the files of a node, or one for each of its groups. Called after a run on real processes, when all nodes
   * have stopped, but not for a damaged disk.
   */
  readLog?(node: { readonly node: NodeId; readonly dataFolder: string }): NodeLog | readonly NodeLog[] | undefined;
  /** Reported roles that a fault may target beside `leader` and `follower` (`target: coordinator`). It affects the running nodes in that role. */
  readonly roles?: readonly string[];
  /** The protocol's name for an epoch: `term`, `view`. The report reads the epoch of a message from the field of this name. Default: `epoch`. */
  readonly epochName?: string;
  /** The names of the `sometimes` assertions of its nodes, so that campaigns also list those whose code never runs. */
  readonly sometimes?: readonly string[];
  /**
   * A line of a node's log that matches one of these is a violation, even if the node goes on: `[/PANIC:/]`. A line that comes after the
   * node's disk was damaged is only mentioned. After `failed-fsync` or `full-disk`, and while the nodes are stopped at the end, only a line
   * that reports a memory error counts.
   */
  readonly logPatterns?: readonly RegExp[];
  /** A line that some node logs when a follower has caught up by a snapshot. On real processes, it can stand in for `installedSnapshots` of a status. */
  readonly snapshotPattern?: RegExp;
  /**
   * A line that a node logs when it is asked to stop: `/received SIGTERM/`. On an [attached cluster](../guides/attach.md) with `logs`, a
   * process that ends after such a line has not crashed, unless its log also shows a crash.
   */
  readonly stopPattern?: RegExp;
  /** Describes the message in one frame to rules and triggers; a `protocol` provides it. */
  describeFrame(payload: Uint8Array): SentFrame | undefined;
  /** The types of its messages, as `describeFrame` names them. The faults of `faultline sim` can then affect single types, so that votes or answers come late. */
  readonly messageTypes?: readonly string[];
  /**
   * Lists the records in a node's file, each as the `persist` events of the trace describe it, without a torn one at the end. After the run
   * the trace is compared with them. An empty list if the file is damaged; undefined if its records cannot be compared.
   */
  describeFile?(name: string, bytes: Uint8Array): readonly JsonObject[] | undefined;
}

/** Workloads, checkers, faults and commands */
export interface SystemCatalog {
  /** Workloads that only make sense for this system. */
  readonly workloads?: readonly Workload[];
  /** The workload of a run without a suite or `--workload`. Default: the first of `workloads`. */
  readonly defaultWorkload?: string;
  /** Names of Faultline's workloads that `client` can also serve. If no workload is chosen, some simulated runs use one of them. */
  readonly otherWorkloads?: readonly string[];
  /** The names of the only workloads that `client` can serve; others are refused. */
  readonly onlyWorkloads?: readonly string[];
  /** The operations that `client` supports: `['read', 'write']`. Others are left out of a workload's `mix`. Never send a `cas` as a plain write. */
  readonly operations?: readonly string[];
  /**
   * For `--attach`: the operations that name no key, and that `client` itself limits to the data of `context.keyPrefix`: `['watch', 'list']`.
   * Any other such operation needs a `reset` in the attach file.
   */
  readonly scopedOperations?: readonly string[];
  /** For `--attach`: what `client` changes besides the keys of its operations, in a few words. The attach file then needs a `reset`. */
  readonly sharedData?: string;
  /** Checkers in addition to the workload's: names of Faultline's checkers, or your own checkers. */
  readonly checkers: readonly (string | Checker)[];
  /** A sentence to be shown with a finding, such as that the system's documentation allows less or more. */
  noteOn?(finding: Finding): string | undefined;
  /** Kinds of faults that only this system can suffer, by name. `begin` and `end` can have the forms of `status`. */
  readonly faults?: Readonly<Record<string, ServiceFault>>;
  /**
   * The names of the random faults of a run without a suite or `--nemesis`. Those that are impossible on the machine are left out. Default:
   * those of the built-in suite.
   */
  readonly defaultFaults?: readonly string[];
  /**
   * Whether acknowledged writes survive if all nodes of a cluster stop at once. A default run may then kill them all, and cut their
   * power. Default: true if one of its checkers implies that, and otherwise false.
   * With `services`, a default run only kills them, and only if a service has failovers.
   */
  readonly durable?: boolean;
  /** Instead of `durable`, if that depends on the settings, the number of nodes or the `args` of the run. */
  durableIf?(settings: JsonObject, nodeCount: number, args: readonly string[]): boolean;
  /** [Scenarios](../guides/extending.md#scenarios) of its own: sequences of faults that wait for what the system does. They need generated faults. */
  readonly scenarios?: readonly Scenario<ScenarioPlace>[];
  /** Schedules of faults for `--plan NAME`: `{ description, faults }` by name, optionally with `nodeCount`, `config`, `workload` and `load`. */
  readonly plans: Readonly<Record<string, DirectedPlan>>;
  /** Planted bugs for `--bug NAME`; `launch` gets the name. One that is found shows that the test can fail. */
  readonly variants: readonly Variant[];
  /**
   * Draws settings for a search like `faultline sim`. `draw(name, values)` picks one of the values, always the same for a seed and a name. `kept` are
   * settings that the user has fixed; the drawn ones must fit them. Settings that are not drawn keep their defaults. List the
   * default first: the seeds of `overlapping-tasks` and `file-points` draw only the other values. `version` is always 2.
   */
  drawSettings?(draw: DrawSetting, kept: JsonObject, version?: number): JsonObject;
  /** Its commands for running nodes, by name: `status`, or two words like `members add`. */
  readonly commands?: Readonly<Record<string, SystemCommand>>;
  /** `faultline SYSTEM test`: a test that the system's options describe, instead of a suite. A system has either `test` or `commands`. */
  readonly test?: TestCommand;
}
