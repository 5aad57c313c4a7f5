import {
  type Address,
  addTo,
  type Endpoint,
  FaultlineError,
  type Frame,
  getOrInsert,
  type Link,
  type LinkRule,
  type Links,
  type Ms,
  type OpenTap,
  type ResetRule,
  roundMs,
} from '../core/index.ts';
import { type Conversation, Conversations, type ResetEffect } from './conversations.ts';
import {
  applyRules,
  cutsLink,
  type Delivery,
  type FaultOnLink,
  type FaultRecord,
  type LinkDecision,
  type MessageOptions,
  noEffects,
  packetShareOf,
  type RuleEffects,
} from './link-decision.ts';

/**
 * Limits of the held messages of one link, in number and in payload bytes. Above either limit the oldest message is dropped, and the
 * fault's effect counts it.
 */
export const MAX_HELD_MESSAGES = 10_000;
export const MAX_HELD_BYTES: number = 16 * 1024 * 1024;

/** The rules of every directed link; decides what happens to each message. It uses no sockets, so real and simulated networks share it. */
export interface LinkTable extends Links {
  readonly now: () => Ms;
  /** Whether there is no watcher, no rule and no delayed message on the link, so that a message may pass without `decide`. */
  isClear(link: Link): boolean;
  /** Calls the watchers, then decides. For a held message, `options.released` receives the final decision later, once. */
  decide(frame: Frame, options: MessageOptions): LinkDecision;
  /** A new connection uses the link. Its messages may arrive before those of earlier connections. */
  connected(link: Link): void;
  /** Whether a rule cuts any of these links. A connection that cannot lose a byte waits until no link is cut. */
  isCut(links: readonly Link[]): boolean;
  /** Counts data or a dial that a cut link delays, for each fault that cuts one of these links (or only for `fault`, if it does). */
  countKeptBack(links: readonly Link[], fault?: string): void;
  /** The faults that cut links now, each with these links. */
  cuts(): { readonly fault: string; readonly links: readonly Link[] }[];
  /** The faults that lose a share of the packets now, each with its links. Only a network outside the table can do that. */
  losses(): { readonly fault: string; readonly links: readonly Link[]; readonly share: number }[];
  /** For a network that also cuts links outside the table: `count` returns how many packets a fault has seen and stopped so far. */
  countOutside(count: (fault: string) => PacketCounts): void;
  /** Called after the rules of a fault have begun (`begun` names it) or those of any fault have ended. */
  onChange(listener: (begun: string | undefined) => void): () => void;
  /** Called once for each new connection that `from` dials to `to`; a refusal is counted. */
  refuses(link: Link): boolean;
  /** Called once for each connection that `from` has dialled to `to`, by a carrier whose connections resets with `loses` can break. */
  converse(link: Link, isStream?: boolean): Conversation;
  /** The listener is called for each `reset` without `loses` that begins. */
  onReset(listener: ResetListener): () => void;
  /** The listener is called when a `blackhole` begins. A proxy adds the sockets of the connections that it gives up. */
  onBlackhole(listener: (blackhole: Blackhole) => void): () => void;
  /** All that have begun, in that order. Only a network outside the table can drop their packets. */
  blackholes(): readonly Blackhole[];
}

export interface Blackhole {
  readonly fault: string;
  readonly links: readonly Link[];
  /** From callers to proxies. */
  readonly accepted: ProxySocket[];
  /** From proxies to targets. */
  readonly dialled: ProxySocket[];
}

/** One of the two TCP connections that a proxy joins. */
export interface ProxySocket {
  readonly source: Address;
  readonly targetPort: number;
}

/** Breaks the open connections that carry the link, and returns their number. */
type ResetListener = (link: Link, effect: ResetEffect) => number;

type PacketCounts = Pick<ReturnType<Links['effect']>, 'seen' | 'affected'>;

export interface LinkTableOptions {
  readonly seed: number;
  readonly now: () => Ms;
  /** Calls `run` after this time: releases throttled messages. */
  readonly after: (ms: Ms, run: () => void) => void;
}

export function createLinkTable(options: LinkTableOptions): LinkTable {
  return new RuledLinks(options);
}

interface LinkState {
  readonly link: Link;
  readonly key: string;
  /** In plan order. */
  faults: FaultOnLink[];
  /** When the last message that keeps the order is due. No later message may be delivered earlier. */
  lastDueMs: Ms;
  held: HeldMessage[];
  heldBytes: number;
}

interface HeldMessage {
  readonly frame: Frame;
  readonly options: MessageOptions;
  readonly effects: RuleEffects;
  /** The number of the last `apply` whose rules were applied to this message. */
  decidedAt: number;
}

interface FaultEntry {
  readonly record: FaultRecord;
  /** The links of the fault while it is active. */
  links: readonly LinkState[] | undefined;
  /** Message counters of each link. They are kept when the fault ends, so that a fault that begins again continues its random draws. */
  readonly ordinals: Map<string, Map<string, number>>;
}

class RuledLinks implements LinkTable {
  readonly now: () => Ms;
  readonly #seed: number;
  readonly #after: LinkTableOptions['after'];
  /** By `from`, then `to`. */
  readonly #links = new Map<Endpoint, Map<Endpoint, LinkState>>();
  readonly #faults = new Map<string, FaultEntry>();
  readonly #orders = new Map<FaultRecord, number>();
  readonly #watchers = new Set<(frame: Frame) => void>();
  readonly #resetListeners = new Set<ResetListener>();
  readonly #blackholeListeners = new Set<(blackhole: Blackhole) => void>();
  readonly #blackholes: Blackhole[] = [];
  readonly #conversations: Conversations;
  readonly #changeListeners = new Set<(begun: string | undefined) => void>();
  #openTap: OpenTap | undefined;
  #applyCount = 0;
  #countOutside: (fault: string) => PacketCounts = () => ({ seen: 0, affected: 0 });

  constructor({ seed, now, after }: LinkTableOptions) {
    this.now = now;
    this.#after = after;
    this.#seed = seed;
    this.#conversations = new Conversations(now);
  }

  apply(fault: string, order: number, rules: readonly { readonly link: Link; readonly rule: LinkRule }[]): void {
    const entry = this.#entry(fault);
    if (entry.links !== undefined) {
      throw new FaultlineError('fault-in-force', `Expected the fault ${fault} to begin once, but its link rules are active already.`);
    }
    this.#applyCount += 1;
    this.#orders.set(entry.record, order);
    const byLink = new Map<LinkState, LinkRule[]>();
    for (const { link, rule: linkRule } of rules) {
      const state = this.#state(link);
      addTo(byLink, state, linkRule);
    }
    for (const [state, linkRules] of byLink) this.#insert(state, entry, linkRules);
    entry.links = [...byLink.keys()];
    for (const [state, linkRules] of byLink) {
      const reset = linkRules.find((rule) => rule.kind === 'reset');
      if (reset !== undefined) this.#beginReset(state.link, entry.record, reset);
    }
    const silenced = rules.filter(({ rule }) => rule.kind === 'blackhole').map(({ link }) => link);
    if (silenced.length > 0) this.#beginBlackhole(silenced, entry.record);
    this.#changed(fault);
  }

  #beginBlackhole(links: readonly Link[], record: FaultRecord): void {
    const blackhole: Blackhole = { fault: record.id, links, accepted: [], dialled: [] };
    for (const listener of this.#blackholeListeners) listener(blackhole);
    record.seen += blackhole.accepted.length;
    record.affected += blackhole.accepted.length;
    this.#blackholes.push(blackhole);
  }

  onBlackhole(listener: (blackhole: Blackhole) => void): () => void {
    this.#blackholeListeners.add(listener);
    return () => this.#blackholeListeners.delete(listener);
  }

  blackholes(): readonly Blackhole[] {
    return this.#blackholes;
  }

  #beginReset(link: Link, fault: FaultRecord, rule: ResetRule): void {
    if (rule.loses !== undefined) return this.#conversations.arm(link, fault, rule);
    const effect = { fault, isOrderly: rule.orderly === true };
    for (const listener of [...this.#resetListeners]) fault.connectionsReset += listener(link, effect);
  }

  remove(fault: string): void {
    const entry = this.#faults.get(fault);
    const links = entry?.links;
    if (entry === undefined || links === undefined) return;
    entry.links = undefined;
    for (const state of links) state.faults = state.faults.filter((there) => there.fault !== entry.record);
    this.#conversations.disarm(entry.record);
    // Only after the fault is removed from all links, so that released messages do not meet its rules again.
    for (const state of links) this.#letGo(state, entry.record);
    this.#changed(undefined);
  }

  effect(fault: string): ReturnType<Links['effect']> {
    const record = this.#faults.get(fault)?.record ?? newRecord(fault);
    const { seen, affected, connectionsRefused, connectionsReset, overflowed, broken } = record;
    const packets = this.#countOutside(fault);
    const effect = { seen: seen + packets.seen, affected: affected + packets.affected, connectionsRefused, connectionsReset };
    return { ...effect, ...(overflowed === 0 ? {} : { overflowed }), ...(broken.size === 0 ? {} : { broken: [...broken.values()] }) };
  }

  used(): ReturnType<Links['used']> {
    return this.#conversations.used();
  }

  converse(link: Link, isStream = true): Conversation {
    return this.#conversations.open(link, this.#openTap?.(link, isStream));
  }

  tap(open: OpenTap): void {
    this.#openTap = open;
  }

  watch(listener: (frame: Frame) => void): () => void {
    const watcher = (frame: Frame): void => listener(frame);
    this.#watchers.add(watcher);
    return () => this.#watchers.delete(watcher);
  }

  onReset(listener: ResetListener): () => void {
    this.#resetListeners.add(listener);
    return () => this.#resetListeners.delete(listener);
  }

  onChange(listener: (begun: string | undefined) => void): () => void {
    this.#changeListeners.add(listener);
    return () => this.#changeListeners.delete(listener);
  }

  #changed(begun: string | undefined): void {
    for (const listener of [...this.#changeListeners]) listener(begun);
  }

  isCut(links: readonly Link[]): boolean {
    return links.some(({ from, to }) => this.#links.get(from)?.get(to)?.faults.some(cuts) === true);
  }

  cuts(): ReturnType<LinkTable['cuts']> {
    return [...this.#faults].flatMap(([fault, { record, links: states = [] }]) => {
      const links = states.map(({ link }) => link).filter((link) => this.#cutsOf(link).includes(record));
      return links.length === 0 ? [] : [{ fault, links }];
    });
  }

  losses(): ReturnType<LinkTable['losses']> {
    return [...this.#faults].flatMap(([fault, { record, links: states = [] }]) => {
      const [rule] = states[0]?.faults.find((there) => there.fault === record)?.rules ?? [];
      const share = rule && packetShareOf(rule);
      return share === undefined ? [] : [{ fault, links: states.map(({ link }) => link), share }];
    });
  }

  countOutside(count: (fault: string) => PacketCounts): void {
    this.#countOutside = count;
  }

  countKeptBack(links: readonly Link[], only?: string): void {
    for (const fault of new Set(links.flatMap((link) => this.#cutsOf(link)))) {
      if (only !== undefined && fault.id !== only) continue;
      fault.seen += 1;
      fault.affected += 1;
    }
  }

  #cutsOf({ from, to }: Link): readonly FaultRecord[] {
    const faults = this.#links.get(from)?.get(to)?.faults ?? [];
    return faults.filter(cuts).map(({ fault }) => fault);
  }

  isClear(link: Link): boolean {
    if (this.#watchers.size > 0) return false;
    const state = this.#links.get(link.from)?.get(link.to);
    if (state === undefined) return true;
    return state.faults.length === 0 && (state.lastDueMs === 0 || state.lastDueMs <= this.now());
  }

  refuses(link: Link): boolean {
    let refused = false;
    for (const { fault, rules } of this.#links.get(link.from)?.get(link.to)?.faults ?? []) {
      if (!rules.some(({ kind }) => kind === 'refuse')) continue;
      fault.connectionsRefused += 1;
      refused = true;
    }
    return refused;
  }

  decide(frame: Frame, options: MessageOptions): LinkDecision {
    if (this.#watchers.size > 0) for (const watcher of [...this.#watchers]) watcher(frame);
    const state = this.#state(frame.link);
    const effects = noEffects();
    if (state.faults.length > 0) applyRules(effects, this.#seed, frame, state.faults, options.appliesTo?.bind(options));
    if (effects.dropped) return { kind: 'dropped' };
    if (effects.holders.length === 0) return this.#deliver(state, effects);
    const message = { frame, options, effects, decidedAt: this.#applyCount };
    this.#hold(state, message);
    this.#throttle(state, message);
    return { kind: 'held', by: effects.holders.map(({ id }) => id) };
  }

  connected({ from, to }: Link): void {
    const state = this.#links.get(from)?.get(to);
    if (state !== undefined) state.lastDueMs = 0;
  }

  #deliver(state: LinkState, { delayMs, lateMs, copies, corruptAt, splitAt }: RuleEffects): Delivery {
    const now = this.now();
    const earliest = delayMs === 0 ? now : roundMs(now + delayMs);
    const inOrderMs = Math.max(earliest, state.lastDueMs);
    if (lateMs > 0) return { kind: 'delivered', copies, corruptAt, dueMs: roundMs(inOrderMs + lateMs), late: true };
    if (inOrderMs > now) state.lastDueMs = inOrderMs;
    return { kind: 'delivered', copies, corruptAt, splitAt, dueMs: inOrderMs, late: false };
  }

  #hold(state: LinkState, message: HeldMessage): void {
    state.held.push(message);
    if (message.options.losesNothing === true) return;
    state.heldBytes += message.frame.bytes;
    while (state.held.length > MAX_HELD_MESSAGES || (state.heldBytes > MAX_HELD_BYTES && state.held.length > 1)) {
      const oldest = state.held.shift();
      if (oldest === undefined) return;
      state.heldBytes -= oldest.frame.bytes;
      for (const fault of oldest.effects.holders) fault.overflowed += 1;
      oldest.options.released({ kind: 'dropped' });
    }
  }

  /** A throttled link transmits one message after the other. */
  #throttle(state: LinkState, message: HeldMessage): void {
    for (const { there, transmitMs } of message.effects.throttles.splice(0)) {
      there.freeMs = roundMs(Math.max(this.now(), there.freeMs) + transmitMs);
      this.#after(there.freeMs - this.now(), () => this.#letGo(state, there.fault, message));
    }
  }

  /** Ends the fault's hold on all messages of this link, or on one message. */
  #letGo(state: LinkState, fault: FaultRecord, only?: HeldMessage): void {
    const free: HeldMessage[] = [];
    const kept: HeldMessage[] = [];
    for (const message of state.held) {
      const { effects, frame, options } = message;
      const isLetGo = (only === undefined || only === message) && effects.holders.includes(fault);
      if (isLetGo) effects.holders = effects.holders.filter((holder) => holder !== fault);
      if (isLetGo && effects.holders.length === 0) {
        // The message enters the link only now, so rules that began while it was held apply too.
        const since = state.faults.filter(({ sequence }) => sequence > message.decidedAt);
        applyRules(effects, this.#seed, frame, since, options.appliesTo?.bind(options));
        message.decidedAt = this.#applyCount;
        this.#throttle(state, message);
      }
      (effects.dropped || effects.holders.length === 0 ? free : kept).push(message);
    }
    state.held = kept;
    state.heldBytes = kept.reduce((bytes, { frame }) => bytes + frame.bytes, 0);
    for (const { options, effects } of free) options.released(effects.dropped ? { kind: 'dropped' } : this.#deliver(state, effects));
  }

  #insert(state: LinkState, { record, ordinals: kept }: FaultEntry, rules: readonly LinkRule[]): void {
    const ordinals = getOrInsert(kept, state.key, () => new Map<string, number>());
    const there = { fault: record, linkKey: state.key, rules, sequence: this.#applyCount, ordinals, heldCounts: new Map(), freeMs: 0 };
    const order = (fault: FaultRecord): number => this.#orders.get(fault) ?? 0;
    // A new list each time: `decide` may be iterating over the old one. Sorting is stable, so faults of equal order stay in the order of
    // `apply`.
    state.faults = [...state.faults, there].sort((a, b) => order(a.fault) - order(b.fault));
  }

  #entry(fault: string): FaultEntry {
    return getOrInsert(this.#faults, fault, () => ({ record: newRecord(fault), links: undefined, ordinals: new Map() }));
  }

  #state(link: Link): LinkState {
    const there = getOrInsert(this.#links, link.from, () => new Map());
    return getOrInsert(there, link.to, () => ({ link, key: directedLinkKey(link), faults: [], lastDueMs: 0, held: [], heldBytes: 0 }));
  }
}

function cuts({ rules }: FaultOnLink): boolean {
  return rules.some(cutsLink);
}

function directedLinkKey({ from, to }: Link): string {
  return `${from}>${to}`;
}

function newRecord(id: string): FaultRecord {
  return { id, seen: 0, affected: 0, connectionsRefused: 0, connectionsReset: 0, overflowed: 0, broken: new Map() };
}
