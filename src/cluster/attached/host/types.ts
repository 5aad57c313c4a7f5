/** What the attached cluster knows of a host. */
import type { Address } from '../../../core/index.ts';

/** After this long without a heartbeat a host undoes its faults, and after this long without an answer the harness gives it up. */
export const LEASE_MS = 5000;

export interface HostSettings {
  /** For messages, like "the host of n1". */
  readonly label: string;
  /**
   * Runs its further arguments on the host and passes stdin on, like `['ssh', 'db1', 'sudo']`. Messages show only its first word. Empty for
   * this machine.
   */
  readonly exec: readonly string[];
  /** For messages, if a shell starts the user's program. Default: the first word of `exec`. */
  readonly program?: string;
  /** Where `exec` is started. */
  readonly cwd: string;
  /** What the mark must say. */
  readonly name: string;
  /** A shell command on the host that prints the mark. Default: the content of /etc/faultline-target, or a container's label. */
  readonly identity?: string;
  /** Set if the node is a whole container. `exec` then leads to the host of its engine. */
  readonly container?: Container;
  readonly runId: string;
  /** Gets the pid of the local `exec` process, which leads its own process group. */
  readonly started?: (pid: number) => void;
  /** Called at most once, between opening and `close`: the connection ended, the host was silent for a lease, or its lease expired. */
  lost(error: Error): void;
}

export interface Container {
  /** A shell command that takes Docker's arguments. */
  readonly engine: string;
  readonly name: string;
  /** Whether `followLogs` reads the engine's log, in place of running its command. */
  readonly hasEngineLog: boolean;
}

/** Shell commands that run on the host. A container needs none of them. */
export interface NodeCommands {
  readonly node: string;
  /** Prints one pid, or nothing or 0 if the node is down. */
  readonly pid: string;
  readonly kill?: string;
  /** Must return when the node is started. As an undo, it may also run while the node is up. */
  readonly start?: string;
}

export interface Cut {
  /** Letters, digits and underscores. */
  readonly counter: string;
  /** IPv4 and IPv6 addresses. */
  readonly from: readonly string[];
  /** The packets of `from` that the counter counts. Default: all. */
  readonly counted?: CountedPackets;
  /** Translated addresses that this host dials. The packets that come from them are dropped and counted. */
  readonly fromEndpoints?: readonly Address[];
  /** The same for the packets that go to them. */
  readonly toEndpoints?: readonly Address[];
}

/** Packets to or from these ports. */
export interface CountedPackets {
  readonly tcpPorts: readonly number[];
  readonly udpPorts: readonly number[];
  /** Also those of every open TCP connection. */
  readonly anyConnection: boolean;
}

export interface Socket {
  readonly protocol: 'tcp' | 'udp';
  readonly local: Address;
  /** Undefined if it listens. */
  readonly remote: Address | undefined;
  /** Whether the node's process or a descendant holds it. Undefined if the node is not known. */
  readonly isOwn: boolean | undefined;
}

/** Why a node cannot have a fault, as sentences with the remedy. */
export interface NodeLacks {
  readonly pause?: string;
  readonly kill?: string;
}

/**
 * Several nodes may share a host. The faults of one node take place in the order of their calls, and so do the calls for cuts and counters.
 * Nothing else waits for another call. Each call is bounded in time, and rejects with a `FaultlineError`.
 */
export interface Host {
  /** Why partitions are impossible, as a sentence with the remedy. */
  readonly nftProblem: string | undefined;
  /** The host's IPv4 and IPv6 addresses, without loopback. */
  readonly addresses: readonly string[];
  /** Where the engine's host forwards connections to the container. */
  readonly published: readonly Address[];
  /** Whether faults of an earlier run were undone when the host was opened. */
  readonly wasRepaired: boolean;
  /** The commands with which a person undoes the faults that may be active. After `close`, only a host that has failed has some. */
  readonly repairs: readonly string[];
  /** The listener is called when the host has started again. Its rules may be gone then, and its addresses new. */
  onRestart(listener: () => void): void;
  /** The sockets in the network of the node, or without one in that of the host. Empty if the node is down. */
  sockets(commands?: NodeCommands): Promise<Socket[]>;
  /** Rejects if the node is down. */
  lacks(commands: NodeCommands): Promise<NodeLacks>;
  /** Atomically replaces our rules by ones that drop incoming packets from these addresses. Every cut that matches a packet counts it. */
  setCuts(cuts: readonly Cut[]): Promise<void>;
  /** The packets of each counter that any call of `setCuts` has named. */
  readCounters(): Promise<Readonly<Record<string, number>>>;
  /** "pid:starttime" of the node's process, or undefined if the node is down. */
  processOf(commands: NodeCommands): Promise<string | undefined>;
  /** Whether a process that `processOf` has named still runs, whatever `pid` prints. */
  isRunning(node: string, process: string): Promise<boolean>;
  /** Resolves when every thread of the process and its descendants is stopped. Otherwise it resumes them, and rejects. */
  pause(commands: NodeCommands): Promise<void>;
  resume(commands: NodeCommands): Promise<void>;
  /** Runs `kill`, or sends SIGKILL to the process and its descendants. Resolves when the process is gone. It also ends a pause. */
  kill(commands: NodeCommands): Promise<void>;
  /** Runs `start`, if there is one. Unless that fails, the kill needs no undo any more. */
  start(commands: NodeCommands): Promise<void>;
  /** Lines are cut after 4000 bytes. `ended` gets a text like "exit code 1", and is not called if the host is closed or lost first. */
  followLogs(node: string, command: string, line: (text: string) => void, ended: (how: string) => void): void;
  /**
   * Undoes everything, removes our table and files, and frees the lock. Rejects if something could not be undone. After `lost` it resolves
   * at once, because only the host's watchdog can act then.
   */
  close(): Promise<void>;
}
