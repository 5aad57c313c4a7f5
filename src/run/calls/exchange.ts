/**
 * A message with a call's id, and what comes after it on its connection. Replies rarely repeat the id, and neither does the commit of a
 * transaction, so their order is all that relates them to the call.
 */
import { type CallEvent, type CallMessage, defined, type MessageDelivery, type Ms, roundMs } from '../../core/index.ts';
import type { CapturedConnection, Moment, WireMessage } from './reassembly.ts';

const MESSAGES_MAX = 10;
/** After this much silence, a connection is taken to serve something else. */
const IDLE_MS: Ms = 1000;

/** An event, with its position in the capture. */
export interface PlacedEvent {
  readonly position: number;
  readonly event: CallEvent;
}

interface Part {
  readonly message: WireMessage;
  readonly role: CallMessage['role'];
  readonly text: string;
}

export class Exchange {
  readonly #connection: CapturedConnection;
  readonly #first: WireMessage;
  readonly #parts: Part[];
  /** A reply comes after the target has received more than this many bytes. */
  readonly #requestOffset: number;
  #last: WireMessage;
  #awaitsReply: boolean;
  #isOver = false;
  #disconnect: PlacedEvent | undefined;

  /** `previous`: the call's last exchange on the connection. If that still awaits its reply, this one takes it. */
  constructor(connection: CapturedConnection, message: WireMessage, text: string, previous: Exchange | undefined) {
    this.#requestOffset = previous?.unansweredOffset ?? message.offset;
    this.#connection = connection;
    this.#first = message;
    this.#last = message;
    this.#parts = [{ message, role: 'id', text }];
    this.#awaitsReply = message.isForward;
  }

  /** Where the request begins that still awaits its reply, if there is one. */
  get unansweredOffset(): number | undefined {
    return this.#awaitsReply ? this.#requestOffset : undefined;
  }

  /** Called with each later message without the call's id. */
  offer(message: WireMessage, isOfOtherCall: boolean, textOf: () => string): void {
    if (this.#parts.length >= MESSAGES_MAX) this.#isOver = true;
    if (this.#isOver) return;
    const role = this.#awaitsReply ? 'reply' : 'follow-up';
    if (this.#awaitsReply) {
      // With pipelining, other requests and the replies to earlier ones come between.
      if (message.isForward || message.heardBytes <= this.#requestOffset) return;
      this.#awaitsReply = message.heardBytes < this.#first.offset + this.#first.sentBytes;
    } else if (isOfOtherCall || this.#wasIdleBefore(message)) {
      this.#isOver = true;
      return;
    }
    this.#parts.push({ message, role, text: textOf() });
    this.#last = message;
  }

  /** Called when the next message with the call's id begins another exchange on the connection. */
  end(): void {
    this.#isOver = true;
  }

  /** Returns whether the end of the connection concerns this exchange. */
  disconnected({ atMs, position }: Moment, fault: string | undefined): boolean {
    const isUnanswered = !this.#isOver && this.#last.isForward;
    if (!isUnanswered && !this.#hasUndelivered()) return false;
    const event: CallEvent = { type: 'disconnect', atMs: roundMs(atMs), ...this.#connection.link, isUnanswered, ...defined({ fault }) };
    this.#disconnect ??= { position, event };
    return true;
  }

  /**
   * Follow-ups after the end of the call are mostly other work, so they count only if something went wrong with them. `isComplete`: the
   * capture lasted to the end of the run. Otherwise a message may have been delivered after it.
   */
  events(callEndMs: Ms, isComplete: boolean): PlacedEvent[] {
    const { link, isStream } = this.#connection;
    const isFateKnown = isComplete || this.#disconnect !== undefined;
    const hasFailed = this.#disconnect !== undefined || (isFateKnown && this.#hasUndelivered());
    const parts = this.#parts.filter(({ role, message }) => role !== 'follow-up' || hasFailed || message.atMs <= callEndMs);
    const events = parts.map(({ message, role, text }): PlacedEvent => {
      const ends = message.isForward ? link : { from: link.to, to: link.from };
      const delivery = isStream && (isFateKnown || isDelivered(message)) ? deliveryOf(message) : undefined;
      const event: CallMessage = { type: 'message', atMs: roundMs(message.atMs), ...ends, role, text, ...defined({ delivery }) };
      return { position: message.position, event };
    });
    return this.#disconnect === undefined ? events : [...events, this.#disconnect];
  }

  #wasIdleBefore(message: WireMessage): boolean {
    const isAnswer = this.#last.isForward && !message.isForward;
    return !isAnswer && message.atMs > this.#last.deliveredAtMs + IDLE_MS;
  }

  #hasUndelivered(): boolean {
    return this.#connection.isStream && !this.#parts.every(({ message }) => isDelivered(message));
  }
}

function isDelivered({ sentBytes, deliveredBytes }: WireMessage): boolean {
  return deliveredBytes === sentBytes;
}

function deliveryOf(message: WireMessage): MessageDelivery {
  const { sentBytes, deliveredBytes, deliveredAtMs } = message;
  return { sentBytes, deliveredBytes, ...(isDelivered(message) && { atMs: roundMs(deliveredAtMs) }) };
}
