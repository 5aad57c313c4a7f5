import type { JsonObject } from './json.ts';
import type { Endpoint, NodeId } from './operation.ts';
import type { Ms } from './time.ts';

/** A directed link: everything sent from `from` to `to`, no matter which side dialled the connection. */
export interface Link {
  readonly from: Endpoint;
  readonly to: Endpoint;
}

/** What the network knows about one message. `type` is the protocol's own (`append`, `vote`), or the framing's (`request`, `response`). */
export interface Frame {
  readonly link: Link;
  readonly type: string;
  /** Header fields that triggers and matches may use: term, index, and others of the protocol. */
  readonly fields: JsonObject;
  readonly bytes: number;
}

/** The description of a message for rules and triggers. */
export type FrameDescription = Pick<Frame, 'type' | 'fields'>;

/** The description of a message between nodes, read from its bytes. */
export interface SentFrame extends FrameDescription {
  /**
   * The `send` event of the sender's trace about this message; `seq` is 0 if there is none. Absent if the bytes do not show it: the trace is
   * then not compared with the message.
   */
  readonly sentAs?: { readonly boot: number; readonly seq: number };
}

/** Selects messages by type and by equal header fields. Empty matches every message. */
export interface FrameMatch {
  readonly type?: string | readonly string[];
  readonly fields?: JsonObject;
}

/**
 * What happens to the messages (or the connections) of one directed link while the rule is active. `probability` applies to each message
 * that `match` selects; default 1. Rules of several faults all apply, in plan order.
 */
export type LinkRule =
  /**
   * The message is lost. With probability 1 and no match the link is cut: a connection that cannot lose a message, like a stream, stalls
   * until the rule ends. With `packets`, the kernel drops that share of the packets instead, and TCP sends them again.
   */
  | { readonly kind: 'drop'; readonly probability?: number; readonly match?: FrameMatch; readonly packets?: boolean }
  /** Delivered `latencyMs` later, plus up to `jitterMs`; order is kept. */
  | { readonly kind: 'delay'; readonly latencyMs: Ms; readonly jitterMs?: Ms; readonly match?: FrameMatch }
  /** Delivered twice in a row. */
  | { readonly kind: 'duplicate'; readonly probability?: number; readonly match?: FrameMatch }
  /** Delivered after messages that left up to `withinMs` later. */
  | { readonly kind: 'reorder'; readonly probability?: number; readonly withinMs: Ms; readonly match?: FrameMatch }
  /** One byte of the payload is changed. */
  | { readonly kind: 'corrupt'; readonly probability?: number; readonly match?: FrameMatch }
  /**
   * Held until the rule ends, then delivered in order, after the messages that passed meanwhile. At most `count` messages, default all.
   * With `distinct`, only the first message of each length.
   */
  | { readonly kind: 'hold'; readonly count?: number; readonly distinct?: boolean; readonly match?: FrameMatch }
  /** A chunk of a stream is delivered in two parts. */
  | { readonly kind: 'fragment' }
  /** The open connections between the two ends lose every packet, also after the rule has ended. */
  | { readonly kind: 'blackhole' }
  /**
   * The link carries only `bytesPerSecond`: a message arrives once all earlier messages and all of its own bytes have passed. Messages that
   * still wait when the rule ends are delivered at once.
   */
  | { readonly kind: 'throttle'; readonly bytesPerSecond: number; readonly match?: FrameMatch }
  /** New connections are refused; open ones stay. */
  | { readonly kind: 'refuse' }
  | ResetRule;

/**
 * Breaks connections between the two ends of the link, whichever of them dialled. A request is what the side that dialled sends, and its
 * reply the first bytes that the other side sends after that.
 */
export interface ResetRule {
  readonly kind: 'reset';
  /** Both sides read the end of the stream (FIN) instead of an error (RST). */
  readonly orderly?: boolean;
  /** Breaks only the connection on which this arrives, and does not deliver it. Absent: all open connections break when the rule begins. */
  readonly loses?: 'request' | 'reply';
  /** With `loses: reply`: this share of the chunk is delivered first. Any chunk of the target counts then, since a reply may have several. */
  readonly keeps?: number;
  /** With `loses`: this many requests or replies pass before each reset. Default 0. */
  readonly skip?: number;
  /** With `loses`: the largest number of resets for each pair of dialler and target. Default 1. */
  readonly count?: number;
}

export type LinkRuleKind = LinkRule['kind'];

/** What the rules of one fault have done so far: proves that the fault was active. */
export interface LinkEffect {
  /** Messages on a link with a rule of this fault that its match selected, and connection attempts that a cut link delayed. */
  readonly seen: number;
  /** The part of `seen` that was dropped, delayed, duplicated, reordered, corrupted, held, or kept waiting by a cut link. */
  readonly affected: number;
  readonly connectionsRefused: number;
  readonly connectionsReset: number;
  /** Held messages that were lost because the network holds only a limited number. Absent if none. */
  readonly overflowed?: number;
  /** Absent if no connection was broken. */
  readonly broken?: readonly BrokenLink[];
}

/** The connections that one reset has broken, of those that `from` had dialled to `to`. */
export type BrokenLink = {
  readonly from: Endpoint;
  readonly to: Endpoint;
  readonly connections: number;
  /** The connections whose dialler was waiting for a reply. */
  readonly requestsOpen: number;
  /** The part of `requestsOpen` for which the target had sent its reply. */
  readonly repliesLost: number;
};

/** What was seen since the start of the run on the connections that `from` has dialled to `to`. See `ResetRule` for the terms. */
export interface LinkUse {
  readonly from: Endpoint;
  readonly to: Endpoint;
  readonly requests: number;
  readonly replies: number;
  /** Chunks that the target has sent with no request open: a greeting, the rest of a long reply, or the messages of a subscription. */
  readonly pushes: number;
  /** On the cluster's clock. 0 if the target has only pushed. */
  readonly lastRequestAtMs: Ms;
  readonly lastReplyAtMs?: Ms;
  /** When the dialler has last closed a connection whose request had not reached the target. */
  readonly lastAbandonedAtMs?: Ms;
}

/** The rules of every directed link, including those of client threads. */
export interface Links {
  /** Begins the rules of one fault. `order` is the fault's place in the plan: lower applies first. */
  apply(fault: string, order: number, rules: readonly { readonly link: Link; readonly rule: LinkRule }[]): void;
  /** Ends only this fault's effect; messages that it held are delivered. */
  remove(fault: string): void;
  effect(fault: string): LinkEffect;
  /** The pairs on whose connections bytes were seen. Empty if the world has no connections; without those that pass no proxy. */
  used(): readonly LinkUse[];
  /** Calls the listener with each message before its fate is decided, so that rules begun by the listener apply to this message. */
  watch(listener: (frame: Frame) => void): () => void;
  /** Calls `open` for each later connection, except those that pass no proxy. A second call replaces the first. */
  tap(open: OpenTap): void;
}

/** `dialled` leads from the dialler to the target. `isStream`: no message can be lost alone. Undefined leaves the connection untapped. */
export type OpenTap = (dialled: Link, isStream: boolean) => ConnectionTap | undefined;

/** Hears one connection, and changes nothing. `forward` is from the dialler to the target. */
export interface ConnectionTap {
  /** Called before the fate of the bytes is decided. They are valid only during the call. */
  sent(way: 'forward' | 'back', bytes: Uint8Array): void;
  delivered(way: 'forward' | 'back', byteCount: number): void;
  /** This fault has broken the connection. Without one, the dialler has closed its socket. */
  disconnected(fault?: string): void;
  /** Both sockets are closed. */
  ended(): void;
}

/** Which nodes run, and which links between them are cut, one way each. */
export interface ClusterView {
  readonly nodes: readonly NodeId[];
  readonly up: readonly NodeId[];
  readonly cuts: readonly Link[];
}

/**
 * Returns groups of nodes. At least one group must be able to serve without the other nodes. No groups: the system does not promise
 * service.
 */
export type WhoServes = (view: ClusterView) => readonly (readonly NodeId[])[];

/** For systems that serve as long as `sizeOf(n)` of their `n` nodes run and reach each other. */
export function quorum(sizeOf: (nodeCount: number) => number): WhoServes {
  return ({ nodes, up, cuts }) => {
    const size = sizeOf(nodes.length);
    return canServe(nodes, up, cuts, size) ? servingGroups(nodes, up, cuts, size) : [];
  };
}

/** For systems that serve as long as a majority of their nodes run and reach each other. */
export const majority: WhoServes = quorum(majorityOf);

/** For a system that promises nothing: only all nodes together serve. */
export const allTogether: WhoServes = ({ nodes, up, cuts }) => (up.length === nodes.length && cuts.length === 0 ? [nodes] : []);

/** The smallest size of node sets at which any two sets share a node. */
export function majorityOf(nodeCount: number): number {
  return Math.floor(nodeCount / 2) + 1;
}

/** The largest number of nodes that a majority can do without. */
export function minorityOf(nodeCount: number): number {
  return nodeCount - majorityOf(nodeCount);
}

/**
 * Whether the `members` must be able to serve while `cuts` cut links one way. This is so if `size` nodes, by default a majority of all, have
 * every two-way link among themselves. One hub with two-way links to a majority is not enough: if the others do not hear each other, a hub
 * with an old log never wins a vote, and no other node reaches a majority.
 */
export function canServe(
  nodes: readonly NodeId[],
  members: readonly NodeId[],
  cuts: readonly Link[],
  size: number = majorityOf(nodes.length),
): boolean {
  const present = nodes.filter((node) => members.includes(node));
  const inside = cuts.filter(({ from, to }) => present.includes(from) && present.includes(to));
  const spare = present.length - size;
  return spare >= 0 && areSpared(inside, spare);
}

/**
 * The groups that may serve while only `members` of `nodes` run and `cuts` cut links one way. For each member with two-way links to `size`
 * nodes (including itself; by default a majority of all), the group is that member and the nodes it has these links to, in the order of
 * `nodes`. Each group is listed once. Without cuts there is one group, of all members, or none if they are too few. Every lasting leader is
 * such a member, and its group follows it. That a leader exists is certain only if the members `canServe`.
 */
export function servingGroups(
  nodes: readonly NodeId[],
  members: readonly NodeId[],
  cuts: readonly Link[],
  size: number = majorityOf(nodes.length),
): NodeId[][] {
  const present = nodes.filter((node) => members.includes(node));
  const isCut = (from: NodeId, to: NodeId) => cuts.some((cut) => cut.from === from && cut.to === to);
  const groups = new Map<string, NodeId[]>();
  for (const hub of present) {
    const group = present.filter((node) => node === hub || !(isCut(hub, node) || isCut(node, hub)));
    if (group.length >= size) groups.set(group.join(' '), group);
  }
  return [...groups.values()];
}

/** Whether removing `spare` nodes can remove all cuts: for each cut one of its two nodes has to go. */
function areSpared(cuts: readonly Link[], spare: number): boolean {
  const [first] = cuts;
  if (first === undefined) return true;
  if (spare === 0) return false;
  return [first.from, first.to].some((gone) =>
    areSpared(
      cuts.filter(({ from, to }) => from !== gone && to !== gone),
      spare - 1,
    ),
  );
}
