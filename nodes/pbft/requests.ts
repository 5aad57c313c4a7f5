import type { Env, NodeId, RequestId, Response } from '../../src/runtime/index.ts';
import { errorResponse } from '../../src/state-machine/index.ts';
import type { Batch, ClientRequest, Message } from './messages.ts';

/** Maximum number of requests that wait for their execution. Further ones get `temporarily-unavailable`. */
const MAX_WAITING = 4096;

interface Waiting {
  readonly request: ClientRequest;
  /** The replicas that have this request from its client, as far as this one knows. */
  readonly knownBy: Set<NodeId>;
  /** The clients' requests to this replica that get the answer. */
  readonly askers: RequestId[];
  isProposed: boolean;
  /** Whether `overdue` has seen it before. */
  isOld: boolean;
}

/**
 * The requests that wait for their execution. A client sends its request to every replica. Those that have it vouch for it: a primary cannot
 * invent a request, because of `f + 1` replicas that have one at least one is correct.
 */
export class ClientRequests {
  readonly #env: Env<Message>;
  /** How many replicas must have a request to prove that a client sent it. */
  readonly #vouchersNeeded: number;
  readonly #waiting = new Map<string, Waiting>();
  readonly #answerOf: (request: ClientRequest) => Response | undefined;

  /** `answerOf` returns the answer to a request that was executed already. */
  constructor(env: Env<Message>, faultyMax: number, answerOf: (request: ClientRequest) => Response | undefined) {
    this.#env = env;
    this.#vouchersNeeded = faultyMax + 1;
    this.#answerOf = answerOf;
  }

  get size(): number {
    return this.#waiting.size;
  }

  /** A client asks for the execution of a request, or repeats that it waits for the answer. */
  receive(asker: RequestId, request: ClientRequest): void {
    const answer = this.#answerOf(request);
    if (answer !== undefined) return this.#env.reply(asker, answer);
    const waiting = this.#find(request);
    if (waiting === undefined)
      return this.#env.reply(asker, errorResponse(503, 'temporarily-unavailable', `${MAX_WAITING} requests wait already`));
    waiting.knownBy.add(this.#env.node);
    waiting.askers.push(asker);
  }

  /** The client no longer waits. Its request is forgotten, unless other replicas may be about to execute it. */
  cancelled(asker: RequestId): void {
    for (const [key, { askers, knownBy, isProposed }] of this.#waiting) {
      const at = askers.indexOf(asker);
      if (at < 0) continue;
      askers.splice(at, 1);
      if (askers.length === 0 && knownBy.size < this.#vouchersNeeded && !isProposed) this.#waiting.delete(key);
      return;
    }
  }

  /** Another replica has these requests. */
  vouch(from: NodeId, requests: Batch): void {
    for (const request of requests) if (!this.#isOver(request)) this.#find(request)?.knownBy.add(from);
  }

  /** Whether a client has sent all of these requests, for all that this replica knows. */
  areGenuine(requests: Batch): boolean {
    return requests.every((request) => {
      const waiting = this.#waiting.get(serializeRequest(request));
      return this.#isOver(request) || (waiting !== undefined && this.#isGenuine(waiting));
    });
  }

  /** Takes up to `most` requests that were not proposed since `proposeAgain`. */
  take(most: number): Batch {
    const taken: ClientRequest[] = [];
    for (const waiting of this.#waiting.values()) {
      if (taken.length >= most) break;
      if (waiting.isProposed || !this.#isGenuine(waiting)) continue;
      waiting.isProposed = true;
      taken.push(waiting.request);
    }
    return taken;
  }

  /**
   * A new view has begun: the proposals of earlier views may be lost. Of the other requests only those stay whose clients still wait here, and
   * replicas vouch for them anew. Others may have forgotten a request for which they once vouched. Then no backup would accept it, and it
   * would spoil this replica's first batch in each of its views.
   */
  proposeAgain(proposed: Batch): void {
    const keys = new Set(proposed.map(serializeRequest));
    for (const [key, waiting] of this.#waiting) {
      waiting.isProposed = keys.has(key);
      if (waiting.isProposed) continue;
      if (waiting.askers.length === 0) this.#waiting.delete(key);
      else for (const peer of this.#env.peers) waiting.knownBy.delete(peer);
    }
  }

  /**
   * Up to `most` requests that clients have sent to this replica before the last call, and that still wait. If there are more, each call
   * returns others.
   */
  overdue(most: number): Batch {
    const overdue: Waiting[] = [];
    for (const waiting of this.#waiting.values()) {
      // It was executed in a state that came from another replica.
      const answer = this.#answerOf(waiting.request);
      if (answer !== undefined) this.executed(waiting.request, answer);
      else if (waiting.isOld && waiting.knownBy.has(this.#env.node) && overdue.length < most) overdue.push(waiting);
      waiting.isOld = true;
    }
    for (const waiting of overdue) {
      const key = serializeRequest(waiting.request);
      this.#waiting.delete(key);
      this.#waiting.set(key, waiting);
    }
    return overdue.map(({ request }) => request);
  }

  /** The first request of those that the primary can propose, because enough replicas vouch for it. */
  oldest(): ClientRequest | undefined {
    for (const { request, knownBy } of this.#waiting.values()) if (knownBy.size >= this.#vouchersNeeded) return request;
    return undefined;
  }

  isWaiting(request: ClientRequest): boolean {
    return this.#waiting.get(serializeRequest(request))?.request === request;
  }

  executed(request: ClientRequest, response: Response): void {
    const key = serializeRequest(request);
    for (const asker of this.#waiting.get(key)?.askers ?? []) this.#env.reply(asker, response);
    this.#waiting.delete(key);
  }

  #isGenuine({ knownBy }: Waiting): boolean {
    return knownBy.has(this.#env.node) || knownBy.size >= this.#vouchersNeeded;
  }

  #isOver(request: ClientRequest): boolean {
    return this.#answerOf(request) !== undefined;
  }

  /** Undefined if too many requests wait. */
  #find(request: ClientRequest): Waiting | undefined {
    const key = serializeRequest(request);
    const known = this.#waiting.get(key);
    if (known !== undefined || this.#waiting.size >= MAX_WAITING) return known;
    const waiting: Waiting = { request, knownBy: new Set(), askers: [], isProposed: false, isOld: false };
    this.#waiting.set(key, waiting);
    return waiting;
  }
}

/** The whole request: a faulty replica may claim another content for the same session and sequence. */
function serializeRequest(request: ClientRequest): string {
  return JSON.stringify(request);
}
