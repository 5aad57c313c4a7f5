import type {
  Address,
  Client,
  ClientContext,
  Clock,
  ClockRule,
  Connection,
  Deadline,
  Done,
  FileOperation,
  FilePattern,
  Json,
  JsonObject,
  LastingDiskRule,
  Link,
  Links,
  Ms,
  NodeId,
  OperationClass,
  Probe,
  RunningCluster,
  RunState,
  SentFrame,
  ThreadId,
  TraceItem,
} from '../core/index.ts';
import { FaultlineError } from '../core/index.ts';

/**
 * Runs the nodes, and does to them everything that a run needs. It uses callbacks, because promises would hide the order of events in
 * the simulation. Each callback is called once, with an error if the request did not take effect.
 */
export interface Cluster {
  /** All nodes of the run, running or not. */
  readonly nodes: readonly NodeId[];
  readonly clock: Clock;
  readonly links: Links;
  readonly capabilities: Capabilities;
  /** The next four are absent for simulated nodes over `Env`. Simulated Node programs have the first two. */
  readonly runState?: RunState;
  /** Calls the `bootstrap` of this node's service, if it has one. */
  bootstrap?(node: NodeId, config: JsonObject, done: Done): void;
  /** Calls the function of a fault. The error has the code `refusedNow` if the function says that it cannot do this now. */
  control?(call: ControlCall, done: (error: Error | undefined, answer?: Json) => void): void;
  /** Deletes the data of a node that is down. The node is set up again before its next start. */
  rebuild(node: NodeId, done: Done): void;
  /** Calls back when the node can serve, or when a job has succeeded. It is an error to start a running node, or a `lost` node (code `node-lost`). */
  start(node: NodeId, options: StartOptions, done: (error: Error | undefined, started?: { readonly boot: number }) => void): void;
  /** Sends SIGKILL and waits for the exit. If the node is already down, the error is `node-down`. */
  kill(node: NodeId, done: Done): void;
  /** Lets the node end in an orderly way: sends its stop signal and waits for the exit. A node that takes too long is killed. */
  stop(node: NodeId, done: Done): void;
  /** Calls back once every thread of the node is stopped; `resume` calls back once the node runs again. */
  pause(node: NodeId, done: Done): void;
  resume(node: NodeId, done: Done): void;
  /**
   * Stops all nodes at one instant and kills them. Their disks keep what was durable, plus a part of the rest that the seed chooses.
   * `hasData`, only for real processes: the nodes that had written to their disk under load.
   */
  powerCut(nodes: readonly NodeId[], done: (error: Error | undefined, loss?: PowerCutLoss, hasData?: readonly NodeId[]) => void): void;
  /** Only for real processes. To be called before each operation of the load, so that `powerCut` knows what was written under load. */
  noteLoad?(): void;
  /** Only for real processes. Equal texts mean that the node runs the same program. Undefined if it is not ready, or cannot be inspected. */
  readonly identifyProgram?: (node: NodeId, done: (program: string | undefined) => void) => void;
  /** Sets how a node's clock runs from now on, also after restarts. Undefined restores the clock of the plan. */
  skew(node: NodeId, clock: ClockRule | undefined, done: Done): void;
  /** Sets the rule of a fault for a node's disk; undefined removes it. Rules of several faults all apply, also after restarts. */
  disk(node: NodeId, fault: string, rule: DiskRule | undefined, done: Done): void;
  /** What the disk rules of a fault have done so far. */
  diskEffect(fault: string): DiskEffect;
  /** Only on FUSE disks. */
  readonly files?: FileWatches;
  /** Only for real processes: passes on each line of the nodes' logs, soon after it was written, until the returned function is called. */
  watchLogs?(listener: (node: NodeId, line: string) => void): () => void;
  /** These nodes, and those that a power cut must strike with them because they share a disk. */
  poweredWith?(nodes: readonly NodeId[]): readonly NodeId[];
  /** Deletes the disk of a node that is down. The node cannot start again. */
  wipe(node: NodeId, done: Done): void;
  /** Why this node must never start again: its disk is gone or damaged, or it was a one-shot script. Undefined if it can start. */
  lost(node: NodeId): string | undefined;
  /** Whether a fault has made the node's disk fail since its last start. */
  hasDiskFailed?(node: NodeId): boolean;
  /** A client thread's connection to a node. The rules of both links apply to it. */
  connect(thread: ThreadId, node: NodeId): Connection;
  /** The address that a client thread must dial so that the rules of its links apply. Absent for simulated nodes over `Env`. */
  address?(thread: ThreadId, node: NodeId, done: (error: Error | undefined, address?: Address) => void): void;
  /** See `ClientContext`. */
  readonly directAddress?: ClientContext['directAddress'];
  readonly processEnv?: ClientContext['processEnv'];
  readonly commandFor?: ClientContext['commandFor'];
  /** The host of each node's ports. Only for real processes. */
  readonly hosts?: Readonly<Record<NodeId, string>>;
  /** Makes a thread's client, in a world that must know which thread opens a connection. */
  client?(thread: ThreadId, context: ClientContext, make: (context: ClientContext) => Client): Client;
  /**
   * Asks a node directly, without its links. Convergence, the report and some faults use this; the load never does. The error has the code
   * `refusedNow` if the node answered that it cannot do this now, `tooLate` if it did not answer in time, and `probeThrew`.
   * `timeoutMs` replaces the world's time for this form of probe.
   */
  ask(node: NodeId, probe: Probe, done: (error: Error | undefined, answer?: Json) => void, timeoutMs?: Ms): void;
  /** When the node must be healthy. Undefined without a health check, and once its current program has answered an `ask`. */
  startPeriodOf?(node: NodeId): Deadline | undefined;
  /** The observer gets trace items as the harness reads them, nodes that ended by themselves, and late starts. */
  observe(observer: ClusterObserver): void;
  state(node: NodeId): NodeState;
  /** How often the node has been started. */
  boot(node: NodeId): number;
  /** Only for nodes on standard streams: stops their messages. Returns the counts of their protocol, and sentences for the verdict. */
  endMessages?(): { readonly counts: Readonly<Record<string, number>> | undefined; readonly remarks: readonly string[] };
  /** Runs `main` in the time of this cluster until it calls `finish`. Nothing of `main` runs after that. */
  drive(main: (finish: (error?: Error) => void) => void, done: Done): void;
  /** Ends everything that was started, in order, and removes temporary files. May be called at any time, once. */
  close(done: Done): void;
}

/** The file operations of nodes that are up. */
export interface FileWatches {
  /**
   * Holds the n-th matching operation of these nodes, and all later ones of its node. The returned function removes the watch and ends the
   * hold. If the node is killed or loses power meanwhile, these operations never happen.
   */
  watch(nodes: readonly NodeId[], pattern: FilePattern, occurrence: number, held: (held: HeldOperation) => void): () => void;
  /** The operations that these nodes have made so far, with entries for each node. */
  classes(nodes: readonly NodeId[], done: (classes: readonly OperationClass[]) => void): void;
}

export interface HeldOperation {
  readonly node: NodeId;
  readonly operation: FileOperation;
  /** Becomes true if the operation goes on before the watch is removed: its node is paused or stopped, or the hold has lasted too long. */
  readonly hasPassed: boolean;
}

export interface ControlCall {
  /** For messages. */
  readonly name: string;
  readonly config: JsonObject;
  /** Default: a multiple of `readyTimeout`. */
  readonly timeoutMs?: Ms | undefined;
  act(cluster: RunningCluster): Promise<Json | undefined> | Promise<void>;
}

export interface ClusterObserver {
  trace?(item: TraceItem): void;
  /** A message that a proxy got from a node. Only for real processes that exchange frames, not for a stream. */
  sent?(link: Link, frame: SentFrame): void;
  /** Bytes of a node for a client thread have arrived at their proxy. Only for real processes. */
  heard?(thread: ThreadId, node: NodeId): void;
  /** The code of a thread's client has opened a connection to the node's own address. Only for a system that declares its ports. */
  dialled?(thread: ThreadId, node: NodeId): void;
  /**
   * All nodes have ended, and no trace item follows. `read` returns what a node's disk has under this name: nothing if there is no such file,
   * undefined if a fault has damaged the disk or the file is too large. `dataFolder` is undefined for a damaged disk, and in the simulation.
   */
  ended?(read: (node: NodeId, file: string) => Uint8Array | undefined, dataFolder?: (node: NodeId) => string | undefined): void;
  /** A node ended although the harness did not end it. This is a finding, unless a fault made its disk fail. */
  died?(death: NodeDeath): void;
  /** A node that may be a one-shot script has ended with exit code 0. It is `lost` from now on. */
  finished?(node: NodeId): void;
  /** A restarted node was not ready in the allowed time. Either it was ready later, or its start failed with the code `notBack`. */
  late?(start: LateStart): void;
  /** The run cannot go on, because a node on standard streams does not speak its protocol, or floods the router. */
  failed?(error: Error): void;
}

/** Error code of a failed start of a node that had been ready before. The system failed then, not the harness. */
export const notBack = 'node-not-back';

/** Error code of `ask`: the node understood the request, but cannot fulfil it now. */
export const refusedNow = 'node-refused';
/** Error code of `ask`: the answer did not come in time. The node may do later what it was asked for. */
export const tooLate = 'node-too-slow';

/** Whether a response with this status says so: conflict, too many requests, or unavailable. */
export function isRefusal(status: number): boolean {
  return status === 409 || status === 429 || status === 503;
}

export function unknownNode(node: NodeId, nodes: readonly NodeId[]): FaultlineError {
  return new FaultlineError('unknown-node', `Expected one of the nodes ${nodes.join(', ')}; got "${node}".`);
}

export function nodeLost(node: NodeId, reason: string): FaultlineError {
  return new FaultlineError('node-lost', `Node ${node} cannot start again: ${reason}.`);
}

/** The error of a first start in which the node ran, and the module's function that asks it kept throwing. */
export function probeNeverWorked(node: NodeId, { reason }: ProbeFailure): FaultlineError {
  return new FaultlineError('system-module-failed', `${reason}\n${node} was running, but this function never said that it is ready.`);
}

/** Why a probe gave no answer. `isException`: see `probeThrew`. */
export interface ProbeFailure {
  readonly reason: string;
  readonly isException: boolean;
}

export interface LateStart {
  readonly node: NodeId;
  readonly boot: number;
  /** Time of the start, on the cluster's clock. */
  readonly fromMs: Ms;
  readonly allowedMs: Ms;
  readonly waitedMs: Ms;
  /** False if the harness stopped waiting and ended the node. */
  readonly isReady: boolean;
  /** Why the last probe of a node that is not ready failed. */
  readonly lastFailure?: ProbeFailure | undefined;
  /** The node's last output, at most 32 lines. */
  readonly lastLines: readonly string[];
  /** Only for real processes. */
  readonly logFile?: string;
}

/** `possible`: the log has the report of an uncaught error, but the program may have printed it itself and then exited on purpose. */
export type UncaughtError = 'certain' | 'possible';

export interface NodeDeath {
  readonly node: NodeId;
  readonly boot: number;
  /** `exit code 70`, `SIGSEGV`. */
  readonly how: string;
  /** The node's last output, at most 32 lines. If it ends with a longer stack trace, these are the first lines of the stack trace. */
  readonly lastLines: readonly string[];
  /** Set if an uncaught error has ended it. */
  readonly uncaught?: UncaughtError;
  /** It was not ready yet. */
  readonly isStarting?: true;
  /** Its `restart` would start it again, which this world cannot do. The run must fail with this error, unless it starts the node itself. */
  readonly restartRefusal?: Error;
  /** A fault had made a disk call of this boot fail. The node was right to end. */
  readonly diskFailed?: true;
  /** Only for real processes. */
  readonly logFile?: string;
}

export interface StartOptions {
  readonly variant?: string;
  readonly args: readonly string[];
  readonly config: JsonObject;
  /** Multiplies the ready timeout of a node that was ready before. Default: 1. */
  readonly timeoutFactor?: number;
}

export type NodeState = 'down' | 'starting' | 'up' | 'paused';

/** Damage that is done at once. `rot`: one durable bit flips. `truncate`: the end of a file is gone. */
export type DiskRule = LastingDiskRule | { readonly kind: 'rot' | 'truncate' };

export function isLasting(rule: DiskRule): rule is LastingDiskRule {
  return rule.kind !== 'rot' && rule.kind !== 'truncate';
}

export interface DiskEffect {
  /** Number of disk calls that were delayed or skipped, or that failed. */
  readonly calls: number;
  /** Of a full disk: whether a write has succeeded on it, in space that its file had. */
  readonly hasFitted?: boolean;
  /** Bytes that differ from what the node wrote. */
  readonly damaged: readonly { readonly node: NodeId; readonly file: string; readonly offset: number }[];
}

export type PowerCutLoss = Readonly<Record<NodeId, NodeLoss>>;

/** Number of bytes that a node lost, and whether its last record is incomplete (torn). Only the FUSE disk gives the other fields. */
export type NodeLoss = {
  readonly lostBytes: number;
  readonly torn: boolean;
  /** The files that lost most. */
  readonly files?: readonly FileLoss[];
  readonly filesOmitted?: number;
  /** The first changes of names that were undone: `rename log.tmp to log`. */
  readonly undone?: readonly string[];
  readonly undoneOmitted?: number;
};

type FileLoss = {
  readonly file: string;
  /** Zero if it lost only a change of its length. */
  readonly lostBytes: number;
  /** Where the first lost change began, or where it was torn. */
  readonly offset: number;
  readonly torn: boolean;
  /** The file had been removed or replaced, and the power cut has brought it back. */
  readonly isBack?: true;
  /** The page at `offset` was lost, and a later one survived. */
  readonly isReordered?: true;
  /** The file has kept a length without the bytes up to it. */
  readonly hasZeros?: true;
  /** Where the run's folder has the file as the power cut left it. */
  readonly copy?: string;
};

/** Which kinds of faults this cluster supports. A string is the reason why it does not. */
export interface Capabilities {
  can(kind: string): true | string;
  /** Whether each node can have a disk of its own. Then the nodes of any program can lose power. Absent: they need none. */
  separateDisks?(): true | string;
  /** Whether steps can wait for file operations. Absent: the world has no FUSE disks. */
  watchesFiles?(): true | string;
  /** Whether all traffic between nodes passes a router, which can drop single packets. */
  readonly dropsPackets?: true;
}
