/** Searches captured traffic for the messages of some calls, and notes the links on which no call can be seen. */
import { addTo, type CallEvent, type ClientMessage, getOrInsert, type Link, type OpaqueLink, roundMs } from '../../core/index.ts';
import type { Secrets } from '../../secrets/index.ts';
import { type CallIds, decodeWithId } from './call-ids.ts';
import type { CitedCall } from './cited-calls.ts';
import { Exchange, type PlacedEvent } from './exchange.ts';
import type { CapturedConnection, Moment, TrafficListener, WireMessage } from './reassembly.ts';
import { shownText } from './shown-text.ts';

/** Of one call in one direction of a link. A list that is polled has the id each time, and must leave room for the other links. */
export const LINK_MESSAGES_MAX = 12;
const CALL_MESSAGES_MAX = 100;

/** What has been found of one call. */
export class FoundCall {
  readonly call: CitedCall;
  readonly ofClient: PlacedEvent[] = [];
  readonly exchanges: Map<CapturedConnection, Exchange[]> = new Map();
  messagesOmitted = 0;
  readonly #countsByLink = new Map<string, number>();
  #count = 0;

  constructor(call: CitedCall) {
    this.call = call;
  }

  /** Counts a message, and returns whether it is within the bounds. */
  admits(link: Link): boolean {
    const count = this.#countsByLink.get(callLinkKey(link)) ?? 0;
    if (count >= LINK_MESSAGES_MAX || this.#count >= CALL_MESSAGES_MAX) {
      this.messagesOmitted += 1;
      return false;
    }
    this.#countsByLink.set(callLinkKey(link), count + 1);
    this.#count += 1;
    return true;
  }

  /** `isComplete`: the capture lasted to the end of the run. */
  events(isComplete: boolean): CallEvent[] {
    const ofNodes = [...this.exchanges.values()].flat().flatMap((exchange) => exchange.events(this.call.endMs, isComplete));
    return [...this.ofClient, ...ofNodes].sort((a, b) => a.position - b.position).map(({ event }) => event);
  }
}

interface SeenLink {
  readonly link: Link;
  hasIds: boolean;
  isEncrypted: boolean;
}

export class CallSearch implements TrafficListener {
  readonly found: readonly FoundCall[];
  readonly #ids: CallIds;
  readonly #secrets: Secrets | undefined;
  readonly #links = new Map<string, SeenLink>();

  /** `ids`: those of all calls of the run. */
  constructor(calls: readonly CitedCall[], ids: CallIds, secrets: Secrets | undefined) {
    this.found = calls.map((call) => new FoundCall(call));
    this.#ids = ids;
    this.#secrets = secrets;
  }

  client({ id, node, role, text }: ClientMessage, { atMs, position }: Moment): void {
    const found = this.found.find(({ call }) => call.id === id);
    if (found === undefined) return;
    const { client } = found.call;
    const link = role === 'request' ? { from: client, to: node } : { from: node, to: client };
    if (!found.admits(link)) return;
    const event: CallEvent = { type: 'message', atMs: roundMs(atMs), ...link, role, text: shownText(text, id, this.#secrets) };
    found.ofClient.push({ position, event });
  }

  message(connection: CapturedConnection, message: WireMessage, bytes: Buffer): void {
    const { link } = connection;
    const ids = this.#ids.foundIn(bytes);
    this.#seen(link).hasIds ||= ids.size > 0;
    for (const found of this.found) {
      const { id, startMs } = found.call;
      const exchange = found.exchanges.get(connection)?.at(-1);
      const textOf = (): string => shownText(decodeWithId(bytes, id), id, this.#secrets);
      // Before the call, its id is just a number. The controls of a query ask for such ids.
      if (!ids.has(id) || message.atMs < startMs) {
        exchange?.offer(message, ids.size > 0, textOf);
        continue;
      }
      exchange?.end();
      if (found.admits(message.isForward ? link : { from: link.to, to: link.from }))
        addTo(found.exchanges, connection, new Exchange(connection, message, textOf(), exchange));
    }
  }

  encrypted({ link }: CapturedConnection): void {
    this.#seen(link).isEncrypted = true;
  }

  disconnected(connection: CapturedConnection, moment: Moment, fault: string | undefined): void {
    for (const { exchanges } of this.found) {
      // A story shows the end of a connection once.
      for (const exchange of exchanges.get(connection)?.toReversed() ?? []) if (exchange.disconnected(moment, fault)) break;
    }
  }

  opaqueLinks(): OpaqueLink[] {
    return [...this.#links.values()]
      .filter(({ hasIds, isEncrypted }) => isEncrypted || !hasIds)
      .map(({ link, isEncrypted }) => ({ ...link, reason: isEncrypted ? 'encrypted' : 'no-ids' }));
  }

  #seen(link: Link): SeenLink {
    return getOrInsert(this.#links, callLinkKey(link), () => ({ link, hasIds: false, isEncrypted: false }));
  }
}

function callLinkKey({ from, to }: Link): string {
  return `${from}>${to}`;
}
