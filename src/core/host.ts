/** The boundary between a world and a node that is a class over `Env`. */
import type { JsonObject } from './json.ts';
import type { FrameDescription } from './links.ts';
import type { NodeId } from './operation.ts';
import type { Request, Response } from './system.ts';
import type { Clock } from './time.ts';
import type { TraceEvent } from './trace.ts';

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

interface HostStatistics {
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
