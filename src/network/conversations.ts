/**
 * Requests and replies on connections, in any protocol. A request is a chunk of bytes from the side that dialled, and its reply the first
 * chunk that the other side sends after it has received that. They show which links are in use, and let a reset meet a request. A protocol
 * that only sends looks like requests that are never answered.
 */
import {
  type BrokenLink,
  type ConnectionTap,
  type Endpoint,
  getOrInsert,
  type Link,
  type LinkUse,
  type Ms,
  type ResetRule,
} from '../core/index.ts';
import type { FaultRecord } from './link-decision.ts';

/** A reset that breaks a connection now. */
export interface ResetEffect {
  readonly fault: FaultRecord;
  readonly isOrderly: boolean;
  /** The share of the affected chunk that is delivered before the connection breaks. */
  readonly keeps?: number | undefined;
}

/** The part of a chunk that a reset delivers: at least one byte, unless that is all. */
export function keptPart(chunk: Buffer, keeps: number): Buffer {
  const byteCount = Math.max(1, Math.floor(chunk.length * keeps));
  return chunk.subarray(0, Math.min(chunk.length - 1, byteCount));
}

/** All connections that one endpoint has dialled to another. */
interface Pair {
  readonly use: { -readonly [Name in keyof LinkUse]: LinkUse[Name] };
  waitingResets: readonly WaitingReset[];
}

/** A reset with `loses`, on one pair. */
interface WaitingReset extends ResetEffect {
  readonly rule: ResetRule;
  /** Requests or replies that have passed since it last broke a connection. */
  passed: number;
  resetsLeft: number;
}

export class Conversations {
  readonly #now: () => Ms;
  /** By dialler, then target. */
  readonly #pairs = new Map<Endpoint, Map<Endpoint, Pair>>();

  constructor(now: () => Ms) {
    this.#now = now;
  }

  open(dialled: Link, tap: ConnectionTap | undefined): Conversation {
    return new Conversation(this.#pair(dialled), this.#now, tap);
  }

  used(): LinkUse[] {
    return this.#allPairs().flatMap(({ use }) => (use.requests + use.pushes > 0 ? { ...use } : []));
  }

  /** Lets the reset wait on the connections between the two ends of the link, whichever of them dialled. */
  arm({ from, to }: Link, fault: FaultRecord, rule: ResetRule): void {
    for (const pair of [this.#pair({ from, to }), this.#pair({ from: to, to: from })]) {
      if (pair.waitingResets.some((reset) => reset.fault === fault)) continue;
      const reset = { fault, rule, isOrderly: rule.orderly === true, keeps: rule.keeps, passed: 0, resetsLeft: rule.count ?? 1 };
      pair.waitingResets = [...pair.waitingResets, reset];
    }
  }

  disarm(fault: FaultRecord): void {
    for (const pair of this.#allPairs()) pair.waitingResets = pair.waitingResets.filter((reset) => reset.fault !== fault);
  }

  #allPairs(): Pair[] {
    return [...this.#pairs.values()].flatMap((pairs) => [...pairs.values()]);
  }

  #pair({ from, to }: Link): Pair {
    const pairs = getOrInsert(this.#pairs, from, () => new Map<Endpoint, Pair>());
    return getOrInsert(pairs, to, () => ({ use: { from, to, requests: 0, replies: 0, pushes: 0, lastRequestAtMs: 0 }, waitingResets: [] }));
  }
}

/** One connection. Its carrier reports each chunk when it is sent, and when it is delivered. */
export class Conversation {
  /** The carrier tells it of all bytes that are sent, even of those that nobody can receive, and of the connection's end. */
  readonly tap: ConnectionTap | undefined;
  readonly #pair: Pair;
  readonly #now: () => Ms;
  #isRequestOnItsWay = false;
  #isReplyOwed = false;
  #isReplyOnItsWay = false;

  constructor(pair: Pair, now: () => Ms, tap: ConnectionTap | undefined) {
    this.tap = tap;
    this.#pair = pair;
    this.#now = now;
  }

  /** If this returns an effect, the carrier must break the connection instead of delivering the chunk. */
  diallerSends(): ResetEffect | undefined {
    const { use } = this.#pair;
    use.requests += 1;
    use.lastRequestAtMs = this.#now();
    this.#isRequestOnItsWay = true;
    return this.#meet('request');
  }

  targetReceives(byteCount: number): void {
    this.tap?.delivered('forward', byteCount);
    this.#isRequestOnItsWay = false;
    this.#isReplyOwed = true;
  }

  /** Like `diallerSends`. */
  targetSends(): ResetEffect | undefined {
    const { use } = this.#pair;
    if (!this.#isReplyOwed) {
      use.pushes += 1;
      return this.#meet('push');
    }
    use.replies += 1;
    use.lastReplyAtMs = this.#now();
    this.#isReplyOwed = false;
    this.#isReplyOnItsWay = true;
    return this.#meet('reply');
  }

  diallerReceives(byteCount: number): void {
    this.tap?.delivered('back', byteCount);
    this.#isReplyOnItsWay = false;
  }

  diallerCloses(): void {
    this.tap?.disconnected();
    if (this.#isRequestOnItsWay) this.#pair.use.lastAbandonedAtMs = this.#now();
  }

  /** Adds this connection to the effect of the fault that broke it. A dialler that has closed its socket waits for nothing. */
  noteBroken({ fault }: ResetEffect, hasDiallerClosed: boolean): void {
    this.tap?.disconnected(fault.id);
    const { from, to } = this.#pair.use;
    const isReplyLost = !hasDiallerClosed && this.#isReplyOnItsWay;
    const isRequestOpen = !hasDiallerClosed && (this.#isRequestOnItsWay || this.#isReplyOwed || this.#isReplyOnItsWay);
    const key = `${from}>${to}`;
    const before: BrokenLink = fault.broken.get(key) ?? { from, to, connections: 0, requestsOpen: 0, repliesLost: 0 };
    fault.broken.set(key, {
      ...before,
      connections: before.connections + 1,
      requestsOpen: before.requestsOpen + Number(isRequestOpen),
      repliesLost: before.repliesLost + Number(isReplyLost),
    });
  }

  /** A chunk is affected by at most one reset. Another one whose turn it is affects the next chunk. */
  #meet(what: 'request' | 'reply' | 'push'): ResetEffect | undefined {
    let effect: ResetEffect | undefined;
    for (const reset of this.#pair.waitingResets) {
      const isAwaited = what === 'push' ? reset.keeps !== undefined : reset.rule.loses === what;
      if (!isAwaited || reset.resetsLeft === 0) continue;
      reset.fault.seen += 1;
      if (effect !== undefined || reset.passed < (reset.rule.skip ?? 0)) {
        reset.passed += 1;
        continue;
      }
      reset.passed = 0;
      reset.resetsLeft -= 1;
      reset.fault.affected += 1;
      reset.fault.connectionsReset += 1;
      effect = reset;
    }
    return effect;
  }
}
