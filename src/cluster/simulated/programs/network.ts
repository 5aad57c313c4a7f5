/**
 * TCP between simulated processes. As with real processes, all are on one machine and share its ports. A connection loses no byte: while one
 * of its links is cut, both directions wait. The seed determines latencies, and where the bytes of a write are split.
 */
import { DrawSequence, drawItem, getOrInsert, isClient, type Link, type NodeId } from '../../../core/index.ts';
import {
  type Conversation,
  cutsLink,
  FRAGMENT_GAP_MS,
  type Framing,
  http1,
  keptPart,
  type LinkDecision,
  type LinkTable,
  type ResetEffect,
  ruleApplies,
  stream,
  UNDESCRIBED,
} from '../../../network/index.ts';
import { Latencies } from '../peer-network.ts';
import type { ProgramWorld } from './layout.ts';
import { simulatedPorts } from './layout.ts';

/** The buffers of both kernels together. A writer waits while this many bytes are unread. */
const WINDOW_BYTES = 512 * 1024;
const READ_BYTES_MAX = 64 * 1024;
/** The latency of a connection that uses no link: within a node, or from the harness. */
const DIRECT_US = 50;
/** The time between the pieces of a write. It is longer than a process needs to wake up, so that it reads them one by one. */
const PIECE_GAP_US = 150;
/** The share of writes that are split, for each run one of these. */
const splitShares = [0, 0.02, 0.1, 0.3];
const EPHEMERAL_PORTS = { first: 32768, count: 28000 };

export interface Listener {
  readonly node: NodeId;
  accept(end: StreamEnd): void;
}

/** A port that stands for a port of a node, as a proxy does for real processes. */
export interface Alias {
  readonly node: NodeId;
  /** The client thread that uses it. Absent: it is for nodes. */
  readonly thread?: string;
  /** Undefined while it is not known where the node listens. */
  target(): number | undefined;
}

export interface Dialler {
  readonly node: NodeId;
  readonly aheadUs: number;
}

export class Network {
  readonly world: ProgramWorld;
  readonly table: LinkTable;
  readonly listeners: Map<number, Listener> = new Map();
  readonly aliases: Map<number, Alias> = new Map();
  /** The ends of all open connections, in the order in which they were made. */
  readonly ends: Set<StreamEnd> = new Set();
  /** The foreign ports that were dialled, each with the first process that did so. */
  readonly dialledInVain: Map<number, string> = new Map();
  readonly nodes: readonly NodeId[];
  readonly #latencies: Latencies;
  readonly #splitShare: number;
  readonly #splits = new Map<string, { readonly draws: DrawSequence; count: number }>();
  #keptBack: { readonly links: readonly Link[]; readonly go: () => void }[] = [];
  #portCount = 0;
  readonly #served = new Set<number>();

  constructor(world: ProgramWorld, table: LinkTable, nodes: readonly NodeId[]) {
    this.world = world;
    this.table = table;
    this.nodes = nodes;
    this.#latencies = new Latencies(world.seed, world.plan.network, nodes);
    this.#splitShare = drawItem(splitShares, world.seed, 'split share');
    table.onChange((begun) => this.#linksChanged(begun));
    table.onReset(({ from, to }, effect) => {
      const ends = [...this.ends].filter(({ link }) => link?.from === from && link.to === to);
      for (const end of ends) end.breakOff(effect);
      return ends.length;
    });
  }

  listen(port: number, listener: Listener): void {
    this.listeners.set(port, listener);
    this.#served.add(port);
  }

  /** Whether the port is none of the nodes', so that on a real machine another server might answer. */
  isForeign(port: number): boolean {
    const isOfNode = this.nodes.some((node) => Object.values(simulatedPorts(this.nodes, node)).includes(port));
    return !isOfNode && !this.aliases.has(port) && !this.#served.has(port);
  }

  isBound(port: number): boolean {
    return this.listeners.has(port);
  }

  freePort(): number {
    this.#portCount += 1;
    const port = EPHEMERAL_PORTS.first + (this.#portCount % EPHEMERAL_PORTS.count);
    return this.listeners.has(port) ? this.freePort() : port;
  }

  latencyUs(from: string, to: string): number {
    if (isClient(from) || isClient(to)) return Math.round(this.world.plan.network.clientLatencyMs * 1000);
    if (from === to) return DIRECT_US;
    this.#latencies.draw(`${from}>${to}`, UNDESCRIBED);
    return this.#latencies.latencyUs;
  }

  /** Where to split a write of this length; 0 if it stays whole. */
  splitAt(who: string, length: number): number {
    if (this.#splitShare === 0 || length < 2) return 0;
    const state = getOrInsert(this.#splits, who, () => ({ draws: new DrawSequence(this.world.seed, 'split', who), count: 0 }));
    state.count += 1;
    const unit = state.draws.unit(state.count) / this.#splitShare;
    return unit < 1 ? 1 + Math.floor(unit * (length - 1)) : 0;
  }

  /** Calls `done` with the dialler's end, or with nothing if the connection is refused. Returns a function that gives up. */
  dial(dialler: Dialler, port: number, done: (end: StreamEnd | undefined) => void): () => void {
    const alias = this.aliases.get(port);
    const from = alias?.thread ?? dialler.node;
    const to = alias?.node ?? this.listeners.get(port)?.node;
    const isLinked = to !== undefined && to !== from && (alias?.thread !== undefined || this.nodes.includes(from));
    const there = isLinked ? { from, to } : undefined;
    const links = there === undefined ? [] : [there, { from: there.to, to: from }];
    const { loop, journal } = this.world;
    let isWanted = true;
    const answer = (): void => {
      const target = alias === undefined ? port : alias.target();
      // As with real processes, a node that is down refuses even during a partition.
      if (!isWanted || (this.listeners.has(target ?? 0) && this.keepBack(links, answer))) return;
      const listener = there !== undefined && this.table.refuses(there) ? undefined : this.listeners.get(target ?? 0);
      journal.record(loop.nowUs, 'request', `${from}>${to}`, listener === undefined ? 0 : port);
      if (listener === undefined) return done(undefined);
      for (const link of links) this.table.connected(link);
      done(this.#connect(from, listener, links, port, target ?? 0));
    };
    // The handshake takes one round trip. Both ends learn its result at the end of it.
    const roundTripUs = links.reduce((sum, link) => sum + this.latencyUs(link.from, link.to), DIRECT_US);
    loop.after(dialler.aheadUs + roundTripUs, answer);
    return () => {
      isWanted = false;
    };
  }

  #connect(from: string, listener: Listener, links: readonly Link[], dialled: number, target: number): StreamEnd {
    const framing = isClient(from) ? http1 : stream;
    const { forward, back } = framing.open();
    const localPort = this.freePort();
    const conversation = links[0] && this.table.converse(links[0]);
    const own = new StreamEnd(this, {
      who: `${from}>${listener.node}`,
      links,
      framing,
      splitter: forward,
      localPort,
      remotePort: dialled,
      conversation,
      isDialler: true,
    });
    const other = new StreamEnd(this, {
      who: `${listener.node}>${from}`,
      links: links.toReversed(),
      framing,
      splitter: back,
      localPort: target,
      remotePort: localPort,
      conversation,
      isDialler: false,
    });
    own.peer = other;
    other.peer = own;
    listener.accept(other);
    return own;
  }

  /** If one of these links is cut, calls `go` once none is, and returns true. */
  keepBack(links: readonly Link[], go: () => void): boolean {
    if (!this.table.isCut(links)) return false;
    this.table.countKeptBack(links);
    this.#keptBack.push({ links, go });
    return true;
  }

  #linksChanged(begun: string | undefined): void {
    const keptBack = this.#keptBack;
    if (begun !== undefined) {
      for (const { links } of keptBack) this.table.countKeptBack(links, begun);
      // As in a proxy, a cut also counts the bytes that another fault holds.
      for (const end of this.ends) if (end.isHeld) this.table.countKeptBack(end.options.links, begun);
      return;
    }
    this.#keptBack = [];
    for (const one of keptBack) {
      if (this.table.isCut(one.links)) this.#keptBack.push(one);
      else this.world.loop.soon(one.go);
    }
  }
}

interface EndOptions {
  readonly who: string;
  /** The link on which this end sends, then the other one. Empty if no fault applies. */
  readonly links: readonly Link[];
  readonly framing: Framing;
  readonly splitter: ReturnType<Framing['open']>['forward'];
  readonly localPort: number;
  readonly remotePort: number;
  /** Shared by both ends. Undefined if no fault applies. */
  readonly conversation: Conversation | undefined;
  readonly isDialler: boolean;
}

interface Segment {
  readonly content: Buffer | 'end' | 'reset';
  /** Undefined while a fault holds it. */
  dueUs: number | undefined;
  isDropped?: boolean;
  /** Where a fault splits it. */
  splitAt?: number | undefined;
}

/** One end of a connection, as its kernel sees it. It calls `changed` when there is something to read, or room to write. */
export class StreamEnd {
  readonly options: EndOptions;
  readonly link: Link | undefined;
  peer: StreamEnd = this;
  changed: () => void = () => {};
  /** Whether the peer has sent its last byte, and all of them have arrived. */
  hasEnded = false;
  /** The error that the next call gets, after a reset. */
  error: 'ECONNRESET' | 'EPIPE' | undefined;
  readonly #network: Network;
  readonly #received: Buffer[] = [];
  #outgoing: Segment[] = [];
  /** Bytes that this end has sent and the peer's program has not read. */
  #unreadBytes = 0;
  /** HTTP matches messages by their order, so all that follow a dropped one are lost too. */
  #hasLost = false;
  #isCarrying = false;
  #isShut = false;
  #isClosed = false;
  /** An orderly reset has closed the other side. */
  #isSevered = false;
  /** A reset has cut a reply short. Nothing more leaves this end. */
  #isCutOff = false;

  constructor(network: Network, options: EndOptions) {
    this.#network = network;
    this.options = options;
    [this.link] = options.links;
    network.ends.add(this);
  }

  get hasData(): boolean {
    return this.#received.length > 0;
  }

  /** Whether a fault holds the next bytes that this end has sent. */
  get isHeld(): boolean {
    const [next] = this.#outgoing;
    return next !== undefined && next.dueUs === undefined;
  }

  /** Whether a write would make progress, or fail. */
  get isWritable(): boolean {
    return this.#unreadBytes < WINDOW_BYTES || this.error !== undefined;
  }

  /** Takes as many bytes as fit in the window, and returns their number. They leave `aheadUs` from now. */
  write(bytes: Buffer, aheadUs: number): number {
    const taken = bytes.subarray(0, Math.max(0, WINDOW_BYTES - this.#unreadBytes));
    if (taken.length === 0) return 0;
    this.options.conversation?.tap?.sent(this.options.isDialler ? 'forward' : 'back', taken);
    // A kernel takes bytes for a closed socket, whose kernel answers them with a reset.
    const isGone = this.#isSevered || (this.#isCutOff && this.hasEnded && this.#outgoing.length === 0);
    if (isGone) this.#network.world.loop.after(aheadUs + DIRECT_US, () => this.#reset());
    else if (!this.#isCutOff) this.#sendUnlessReset(taken, aheadUs);
    return taken.length;
  }

  /** Everything that has arrived, in one piece of a limited size. */
  read(): Buffer {
    const all = Buffer.concat(this.#received.splice(0));
    if (all.length > READ_BYTES_MAX) this.#received.push(all.subarray(READ_BYTES_MAX));
    const bytes = all.subarray(0, READ_BYTES_MAX);
    this.peer.#acknowledge(bytes.length);
    return bytes;
  }

  shutdown(aheadUs: number): void {
    if (this.#isShut) return;
    this.#isShut = true;
    if (this.options.isDialler) this.options.conversation?.diallerCloses();
    this.options.splitter.end((message) => this.#send(message.bytes, message.isComplete, aheadUs));
    this.#queue({ content: 'end', dueUs: this.#arrivalUs(aheadUs) });
  }

  /** As in Linux, closing with unread bytes resets the connection. */
  close(aheadUs: number, how?: 'reset'): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.changed = () => {};
    this.#network.ends.delete(this);
    if (this.peer.#isClosed) this.options.conversation?.tap?.ended();
    if (this.error !== undefined) return;
    if (how === 'reset' || this.hasData) this.#sendReset(aheadUs);
    else this.shutdown(aheadUs);
  }

  /** A fault resets or ends both ends. Bytes on their way are lost. */
  breakOff(effect: ResetEffect): void {
    const { conversation, isDialler } = this.options;
    conversation?.noteBroken(effect, (isDialler ? this : this.peer).#isClosed);
    for (const end of [this, this.peer]) {
      this.#network.ends.delete(end);
      if (effect.isOrderly) end.#sever();
      else end.#reset();
    }
  }

  #sever(): void {
    this.#outgoing = [];
    this.#unreadBytes = 0;
    this.#isSevered = true;
    this.hasEnded = true;
    this.changed();
  }

  #sendUnlessReset(bytes: Buffer, aheadUs: number): void {
    const { conversation, isDialler, splitter } = this.options;
    const effect = isDialler ? conversation?.diallerSends() : conversation?.targetSends();
    if (effect === undefined) splitter.push(bytes, (message) => this.#send(message.bytes, message.isComplete, aheadUs));
    else if (effect.keeps === undefined) this.breakOff(effect);
    else this.#breakOffAfter(keptPart(bytes, effect.keeps), effect, aheadUs);
  }

  /** This end breaks at once, and the other one when the part has arrived. */
  #breakOffAfter(part: Buffer, effect: ResetEffect, aheadUs: number): void {
    const { conversation, splitter } = this.options;
    conversation?.noteBroken(effect, this.peer.#isClosed);
    splitter.push(part, (message) => this.#send(message.bytes, message.isComplete, aheadUs));
    splitter.end((message) => this.#send(message.bytes, message.isComplete, aheadUs));
    const dueUs = (this.#outgoing.at(-1)?.dueUs ?? this.#arrivalUs(aheadUs)) + FRAGMENT_GAP_MS * 1000;
    this.#queue({ content: effect.isOrderly ? 'end' : 'reset', dueUs });
    this.peer.#outgoing = [];
    this.peer.#isCutOff = true;
    this.#isCutOff = true;
    if (effect.isOrderly) this.hasEnded = true;
    else this.error ??= 'ECONNRESET';
    for (const end of [this, this.peer]) this.#network.ends.delete(end);
    this.changed();
  }

  #sendReset(aheadUs: number): void {
    this.error = 'EPIPE';
    this.#queue({ content: 'reset', dueUs: this.#arrivalUs(aheadUs) });
  }

  #reset(): void {
    this.#outgoing = [];
    this.error ??= this.hasEnded ? 'EPIPE' : 'ECONNRESET';
    this.changed();
  }

  #acknowledge(byteCount: number): void {
    const wasFull = this.#unreadBytes >= WINDOW_BYTES;
    this.#unreadBytes -= byteCount;
    if (wasFull) this.changed();
  }

  #arrivalUs(aheadUs: number): number {
    const { link } = this;
    return this.#network.world.loop.nowUs + aheadUs + (link === undefined ? DIRECT_US : this.#network.latencyUs(link.from, link.to));
  }

  #send(bytes: Buffer, isComplete: boolean, aheadUs: number): void {
    const { table, world } = this.#network;
    const { link } = this;
    this.#unreadBytes += bytes.length;
    const segment: Segment = { content: bytes, dueUs: this.#arrivalUs(aheadUs) };
    if (link === undefined || table.isClear(link)) return this.#queue(segment);
    const { framing } = this.options;
    const { type = UNDESCRIBED, fields = {} } = (isComplete ? framing.describe?.(bytes) : undefined) ?? {};
    const latencyUs = (segment.dueUs ?? 0) - world.loop.nowUs;
    segment.dueUs = undefined;
    this.#queue(segment);
    const released = (decision: LinkDecision): void => {
      if (decision.kind === 'held') return;
      segment.isDropped = decision.kind === 'dropped';
      segment.dueUs = decision.kind === 'dropped' ? 0 : Math.round(decision.dueMs * 1000) + latencyUs;
      if (decision.kind === 'delivered') segment.splitAt = decision.splitAt;
      if (decision.kind === 'delivered' && decision.copies > 1) world.loop.at(segment.dueUs, () => this.#sendCopy(bytes));
      this.#carry();
    };
    const appliesTo: (rule: Parameters<typeof cutsLink>[0]) => boolean = (rule) => !cutsLink(rule) && ruleApplies(framing, rule, type);
    released(table.decide({ link, type, fields, bytes: bytes.length }, { appliesTo, losesNothing: true, released }));
  }

  /** The copy of an HTTP request comes on a connection of its own, whose response nobody reads. */
  #sendCopy(request: Buffer): void {
    this.#network.dial({ node: 'clients', aheadUs: 0 }, this.peer.options.localPort, (end) => {
      if (end === undefined) return;
      end.write(request, 0);
      end.changed = () => end.close(0);
    });
  }

  #queue(segment: Segment): void {
    if (this.#isSevered || this.#isCutOff) return;
    this.#outgoing.push(segment);
    this.#carry();
  }

  /** Waits until the first segment is due. */
  #carry(): void {
    const dueUs = this.#outgoing[0]?.dueUs;
    if (this.#isCarrying || dueUs === undefined) return;
    this.#isCarrying = true;
    this.#network.world.loop.at(dueUs, () => this.#arrive());
  }

  #arrive(): void {
    const { links, who } = this.options;
    if (this.#outgoing.length > 0 && this.#network.keepBack(links, () => this.#arrive())) return;
    const { loop, journal } = this.#network.world;
    this.#isCarrying = false;
    const segment = this.#outgoing.shift();
    if (segment === undefined) return;
    const { content, isDropped } = segment;
    this.#hasLost ||= isDropped === true;
    if (typeof content === 'string') {
      journal.record(loop.nowUs, 'deliver', who, 0, content);
      this.peer.#receive(content);
    } else if (this.#hasLost) {
      journal.record(loop.nowUs, 'drop', who, 0, content);
      this.#acknowledge(content.length);
    } else {
      const at = segment.splitAt ?? this.#network.splitAt(who, content.length);
      const fragmentDueUs = segment.splitAt === undefined ? 0 : (segment.dueUs ?? 0) + FRAGMENT_GAP_MS * 1000;
      if (at > 0) this.#outgoing.unshift({ content: content.subarray(at), dueUs: Math.max(fragmentDueUs, loop.nowUs + PIECE_GAP_US) });
      const piece = at > 0 ? content.subarray(0, at) : content;
      journal.record(loop.nowUs, 'deliver', who, 0, piece);
      this.peer.#receive(piece);
    }
    this.#carry();
  }

  #receive(content: Segment['content']): void {
    if (this.error !== undefined) return;
    if (content === 'reset') return this.#reset();
    if (content === 'end') this.hasEnded = true;
    else if (this.#isClosed) this.#sendReset(0);
    else this.#take(content);
    this.changed();
  }

  #take(bytes: Buffer): void {
    const { conversation, isDialler } = this.options;
    this.#received.push(bytes);
    if (isDialler) conversation?.diallerReceives(bytes.length);
    else conversation?.targetReceives(bytes.length);
  }
}
