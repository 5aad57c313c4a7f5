import type {
  Address,
  Client,
  ClientContext,
  Clock,
  Connection,
  Deadline,
  Done,
  Json,
  JsonObject,
  Link,
  Links,
  LogExplanation,
  Ms,
  NodeId,
  Probe,
  RunningCluster,
  RunState,
  SentFrame,
  ThreadId,
  TraceItem,
} from '../core/index.ts';
import { FaultlineError } from '../core/index.ts';
import type { Clocks, CommandFaults, Disks, Processes } from './capabilities.ts';

/**
 * The nodes of a run, and the ways to reach them. Faults of processes, disks and clocks are capabilities (`capabilities.ts`). It uses
 * callbacks, because promises would hide the order of events in the simulation.
 * Each callback is called once, with an error if the request did not take effect.
 */
export interface Cluster {
  /** All nodes of the run, running or not. */
  readonly nodes: readonly NodeId[];
  readonly clock: Clock;
  readonly links: Links;
  readonly capabilities: Capabilities;
  /** Each of these three is a text if the cluster lacks it: the reason. `processesOf`, `disksOf` and `clocksOf` accept both. */
  readonly processes: Processes | string;
  readonly disks: Disks | string;
  readonly clocks: Clocks | string;
  /** The next three are absent for simulated nodes over `Env`. Simulated Node programs have the first two. */
  readonly runState?: RunState;
  /** Calls the `bootstrap` of this node's service, if it has one. */
  bootstrap?(node: NodeId, config: JsonObject, done: Done): void;
  /** Calls the function of a fault. The error has the code `refusedNow` if the function says that it cannot do this now. */
  control?(call: ControlCall, done: (error: Error | undefined, answer?: Json) => void): void;
  /** Only on an attached cluster: how the names of the run's own keys and tables begin. */
  readonly keyPrefix?: string;
  /** Only on an attached cluster. */
  readonly commandFaults?: CommandFaults;
  /** Only if other machines carry out rules of `links`: calls back once they have confirmed all changes so far. */
  awaitLinks?(done: () => void): void;
  /** Only with `awaitLinks`: set if the nodes are seen to use a way for these links that no rule cuts. */
  whyUncut?(links: readonly Link[]): string | undefined;
  /** Only if a manager may restart nodes because of faults: must be called before each fault begins, and when it has ended. */
  noteFault?(fault: string, isActive: boolean): void;
  /** Only if exits are noticed late: calls back once the observers know of each node that has ended by itself so far. */
  awaitExits?(done: () => void): void;
  /** Calls back when the node can serve, or when a job has succeeded. It is an error to start a running node, or a `lost` node (code `node-lost`). */
  start(node: NodeId, options: StartOptions, done: (error: Error | undefined, started?: { readonly boot: number }) => void): void;
  /** Only for real processes: passes on each line of the nodes' logs, soon after it was written, until the returned function is called. */
  watchLogs?(listener: (node: NodeId, line: string) => void): () => void;
  /** Why this node must never start again: its disk is gone or damaged, or it was a one-shot script. Undefined if it can start. */
  lost(node: NodeId): string | undefined;
  /** A client thread's connection to a node. The rules of both links apply to it. */
  connect(thread: ThreadId, node: NodeId): Connection;
  /**
   * The address that a client thread must dial so that the rules of its links apply. Absent for simulated nodes over `Env`. `dialler` is
   * `program` if another process dials it, whose connections show their thread only by the address that they dial.
   */
  address?(thread: ThreadId, node: NodeId, done: (error: Error | undefined, address?: Address) => void, dialler?: 'program'): void;
  /**
   * Whether a client has dialled the node or sent it bytes since this time, or still waits for it on a connection. Knows only of the
   * connections that pass a proxy. Absent in the simulation.
   */
  wasAskedSince?(node: NodeId, sinceMs: Ms): boolean;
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
  /** A process has crashed while its node was stopped, below a supervisor, or after `drive`. Those of the last stop come during `close`. */
  crashed?(crash: ProcessCrash): void;
  /** A node has not ended in time after its stop signal, and is killed. */
  forced?(stop: ForcedStop): void;
  /** Something else has started a killed node again, or has ended a paused process. The node stays `down` or `paused` until its fault ends. */
  returned?(node: NodeId): void;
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
  /** Its error, from all the output of this boot. Absent if `lastLines` is all that is known. */
  readonly explanation?: LogExplanation;
  /** Set if an uncaught error has ended it. */
  readonly uncaught?: UncaughtError;
  /** A sentence for the finding, on how to declare that such an end is no crash. */
  readonly hint?: string;
  /** It was not ready yet. */
  readonly isStarting?: true;
  /** Its `restart` would start it again, which this world cannot do. The run must fail with this error, unless it starts the node itself. */
  readonly restartRefusal?: Error;
  /** A fault had made a disk call of this boot fail. The node was right to end. */
  readonly diskFailed?: true;
  /** Only for real processes. */
  readonly logFile?: string;
}

export interface ProcessCrash extends Pick<NodeDeath, 'node' | 'boot' | 'uncaught' | 'logFile'> {
  readonly startedAtMs: Ms;
  readonly atMs: Ms;
  /** As in `NodeDeath`. Absent if the harness is not the parent of the process. */
  readonly how?: string;
  /** Set if the node had been asked to stop. */
  readonly stopSignal?: string;
  readonly explanation: LogExplanation;
}

export interface ForcedStop {
  readonly node: NodeId;
  readonly signal: string;
  readonly graceMs: Ms;
}

export interface StartOptions {
  readonly variant?: string;
  readonly args: readonly string[];
  readonly config: JsonObject;
  /** Multiplies the ready timeout of a node that was ready before. Default: 1. */
  readonly timeoutFactor?: number;
}

export type NodeState = 'down' | 'starting' | 'up' | 'paused';

/** Which kinds of faults this cluster supports. A string is the reason why it does not. */
export interface Capabilities {
  can(kind: string): true | string;
  /** Whether this fault of the system may run. Absent: all may. */
  canOwn?(kind: string): true | string;
  /** Why no other fault can affect a link between nodes. Absent: proxies carry those links. */
  readonly onlyCutsBetweenNodes?: string;
  /** Whether each node can have a disk of its own. Then the nodes of any program can lose power. Absent: they need none. */
  separateDisks?(): true | string;
  /** Whether steps can wait for file operations. Absent: the world has no FUSE disks. */
  watchesFiles?(): true | string;
  /** Whether all traffic between nodes passes a router, which can drop single packets. */
  readonly dropsPackets?: true;
}
