/**
 * Nodes without sockets: each reads messages as lines on its standard input, and writes them as lines to its standard output. The harness
 * carries the lines through the link table. The system says what a line means.
 */
import type { JsonObject } from './json.ts';
import type { FrameDescription } from './links.ts';
import type { NodeId, ThreadId } from './operation.ts';
import type { Request, Response, RunState } from './system.ts';
import type { Ms } from './time.ts';

/** `type` and `fields` are for faults, triggers and the report. */
export interface StdioMessage extends FrameDescription {
  /** A node, a client thread, or any other name that the protocol answers for, like a service. */
  readonly from: string;
  readonly to: string;
  /** What a receiving node reads, without the line break. */
  readonly line: string;
  /** Added to the delays of faults. Messages with different latencies may overtake each other. Default: 0. */
  readonly latencyMs?: Ms;
}

/** Something that a node did against the protocol. */
export interface StdioMistake {
  /** To be placed after the node's name: `wrote a line that is not JSON`. */
  readonly what: string;
  /** In whole sentences. */
  readonly remedy: string;
}

/** What the harness gives to the protocol of one run. */
export interface StdioNetwork {
  readonly nodes: readonly NodeId[];
  readonly config: JsonObject;
  /** The name of the run's workload. */
  readonly workload: string;
  readonly seed: number;
  /** The same object that clients and `launch` get. */
  readonly state: RunState;
  /** The rules of the link from `from` to `to` apply. A message for a node that is down is lost. */
  send(message: StdioMessage): void;
  /** Writes a line to a running node. No fault affects it, so it is for a handshake. */
  write(node: NodeId, line: string): void;
  /** The node can serve. Until then, or until it sends a message to another node, those of other nodes wait. */
  ready(node: NodeId): void;
  /** Ends the run as `broken`: the node does not speak the protocol, so nothing can be tested. */
  reject(node: NodeId, mistake: StdioMistake): void;
  /** Adds a note to the verdict. Only the first mistake of each `kind` is kept. */
  warn(kind: string, node: NodeId, mistake: StdioMistake): void;
  /** Shows a line to the user, on standard error. */
  print(text: string): void;
}

/** The meaning of the lines in one run. It must use no timers, promises or unseeded random numbers, so that simulated runs repeat. */
export interface StdioProtocol {
  /** A process has been started. The protocol must call `ready`, at once or after a handshake. */
  started(node: NodeId, boot: number): void;
  /** Takes a line of the node's standard output. A mistake ends the run as `reject` does, and is shown with the line. */
  read(node: NodeId, line: string): StdioMistake | undefined;
  /** Called for each message that arrives. The harness passes those for nodes on; the protocol handles all others. */
  arrived(message: StdioMessage): void;
  /**
   * Takes a request that a client has sent on its connection. `client` is undefined for a probe like `status`. The returned function is
   * called if the answer is no longer wanted.
   */
  request(client: ThreadId | undefined, node: NodeId, request: Request, respond: (response: Response) => void): (() => void) | undefined;
  /** Takes a line of the node's standard error. */
  logged?(node: NodeId, line: string): void;
  /** What a node must still do to become ready, to be placed after `must`. */
  toBeReady?(node: NodeId): string | undefined;
  /** Called when the run ends. The result is stored in the history, as `counts` of the phase `stop`. */
  finish?(): Readonly<Record<string, number>> | undefined;
}
