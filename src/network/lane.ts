import type { Socket } from 'node:net';
import type { Frame, Link, Ms } from '../core/index.ts';
import { type Framing, type Message, type Splitter, UNDESCRIBED } from './framings.ts';
import { type Delivery, type Dropped, FRAGMENT_GAP_MS, type LinkDecision, ruleApplies } from './link-decision.ts';
import type { LinkTable } from './link-table.ts';

/**
 * Limits of the bytes, and of the messages or chunks, that one direction of a connection buffers. Above either limit the source is not
 * read, as with a full TCP window.
 */
export const MAX_PENDING_BYTES: number = 4 * 1024 * 1024;
export const MAX_PENDING_MESSAGES = 10_000;
/**
 * Limit of the bytes written to the destination's socket and not yet taken by the kernel. It is low because a cut cannot hold these bytes
 * back.
 */
const MAX_WRITTEN_BYTES = 256 * 1024;

const NOTHING = Buffer.alloc(0);

interface LaneOptions {
  readonly link: Link;
  readonly pauseSource: () => void;
  readonly resumeSource: () => void;
  readonly splitter: Splitter;
  readonly framing: Framing;
  readonly table: LinkTable;
  /** Describes a payload if the framing cannot. Called only when a rule or a watcher needs it. */
  readonly describe: (payload: Uint8Array) => Pick<Frame, 'type' | 'fields'> | undefined;
  /** Called with the payload of each whole message that arrives, before its fate is decided. */
  readonly arrived?: ((payload: Uint8Array) => void) | undefined;
  /** Called when bytes are written to the destination. */
  readonly delivered: (byteCount: number) => void;
  /** Sends a duplicate of a request on its own connection. */
  readonly replay: (bytes: Buffer) => void;
  /** Called when bytes arrive during a cut. */
  readonly keptBack: () => void;
  /** Called when a message is lost whose framing loses nothing: everything behind it is lost too. */
  readonly silenced: () => void;
  /** Called when reading stops until the destination has taken the pending data. */
  readonly paused: () => void;
  /** Called when the source has ended and all its data was written to the destination. */
  readonly finished: () => void;
}

/**
 * One direction of a connection. It reads bytes, splits them into messages, applies the link's rules, and writes. While the connection is
 * cut or has no destination, the bytes wait unsplit. They enter the link when it carries them again, under the rules that are active at
 * that time.
 */
export class Lane {
  readonly #options: LaneOptions;
  readonly #queue: LaneQueue;
  #destination: Socket | undefined;
  /** Chunks that have not entered the link. */
  #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #timer: NodeJS.Timeout | undefined;
  #isStalled = false;
  #isSilent = false;
  #isPaused = false;
  /** The source sends no more. */
  #hasEnded = false;
  /** The end of the stream has passed the splitter and the rules. */
  #hasEntered = false;
  #isDiscarded = false;
  #hasLostBytes = false;
  /** Prevents recursion: a watcher called from `#advance` may begin or end rules, which calls `#advance` again. */
  #isAdvancing = false;

  constructor(options: LaneOptions) {
    this.#options = options;
    this.#queue = new LaneQueue(options.framing.losesNothing);
  }

  /** Whether everything that was read has been written. */
  get isEmpty(): boolean {
    return this.#queue.isEmpty && this.#waiting.length === 0;
  }

  /** Whether the destination is gone. */
  get isDiscarded(): boolean {
    return this.#isDiscarded;
  }

  /** Whether bytes of the source were thrown away because their destination was gone. */
  get hasLostBytes(): boolean {
    return this.#hasLostBytes;
  }

  /** Messages are written to this socket from now on. */
  deliverTo(destination: Socket): void {
    this.#destination = destination;
    destination.on('drain', () => this.#advance());
    this.#advance();
  }

  receive(chunk: Buffer): void {
    if (this.#isDiscarded) this.#hasLostBytes = true;
    if (this.#isDiscarded || this.#isSilent || this.#hasEnded) return;
    this.#waiting.push(chunk);
    this.#waitingBytes += chunk.length;
    if (this.#isStalled) this.#options.keptBack();
    this.#advance();
    if (this.#isPaused || this.#isDiscarded || !this.#isFull(1)) return;
    this.#isPaused = true;
    this.#options.pauseSource();
    this.#options.paused();
  }

  /** Stops delivery until `resume`; no byte is lost. */
  stall(): void {
    this.#isStalled = true;
    clearTimeout(this.#timer);
  }

  resume(): void {
    this.#isStalled = false;
    this.#advance();
  }

  /** The source sends no more. `finished` is called when all pending data is delivered, and again if `end` is called again. */
  end(): void {
    this.#hasEnded = true;
    this.#advance();
  }

  /** Drops every message that arrives from now on; messages already in the queue are still delivered. */
  silence(): void {
    this.#isSilent = true;
  }

  /** The source has lost power: all data that the link has not delivered is lost. */
  losePower(): void {
    this.#isSilent = true;
    this.#queue.clear();
    this.#waiting = [];
    this.#waitingBytes = 0;
  }

  /** The destination is gone: nothing more is delivered. */
  discard(): void {
    if (!this.isEmpty) this.#hasLostBytes = true;
    this.#isDiscarded = true;
    this.#queue.clear();
    this.#waiting = [];
    this.#waitingBytes = 0;
    clearTimeout(this.#timer);
    // The source is still read, so that its end is noticed.
    this.#options.resumeSource();
  }

  /** Moves data as far as the link and the destination allow. */
  #advance(): void {
    const destination = this.#destination;
    if (destination === undefined || this.#isStalled || this.#isDiscarded || this.#isAdvancing) return;
    this.#isAdvancing = true;
    destination.cork();
    this.#enter(destination);
    this.#deliver(destination);
    destination.uncork();
    this.#isAdvancing = false;
    if (this.#isDiscarded) return;
    if (this.#isPaused && !this.#isFull(0.5)) {
      this.#isPaused = false;
      this.#options.resumeSource();
    }
    if (this.#hasEntered && !this.#isStalled && this.#queue.isEmpty) this.#options.finished();
  }

  /** A watcher may cut the connection because of one message: the chunks behind that message then wait. */
  #enter(destination: Socket): void {
    const { splitter, framing, table, link } = this.#options;
    let entered = 0;
    while (entered < this.#waiting.length && !this.#isStalled && !this.#isDiscarded) {
      const chunk = this.#waiting[entered];
      entered += 1;
      if (chunk === undefined) continue;
      this.#waitingBytes -= chunk.length;
      splitter.push(chunk, (message) => this.#route(message, destination));
    }
    this.#waiting.splice(0, entered);
    if (!this.#hasEnded || this.#hasEntered || this.#waiting.length > 0 || this.#isStalled || this.#isDiscarded) return;
    this.#hasEntered = true;
    splitter.end((message) => this.#route(message, destination));
    // A rule that holds or delays the whole link also holds or delays the end of a stream.
    if (framing.losesNothing && !table.isClear(link)) this.#route({ bytes: NOTHING, isComplete: false }, destination);
  }

  #route(message: Message, destination: Socket): void {
    if (this.#isSilent || this.#isDiscarded) return;
    const { table, link, arrived, framing } = this.#options;
    if (message.isComplete) arrived?.(message.bytes.subarray(framing.headerBytes));
    if (this.#queue.isEmpty && !this.#isStalled && destination.writableLength < MAX_WRITTEN_BYTES && table.isClear(link)) {
      this.#write(message.bytes, destination);
      return;
    }
    const frame = this.#frameOf(message);
    const queued: QueuedMessage = { bytes: message.bytes, delivery: undefined };
    const decision = table.decide(frame, {
      appliesTo: (rule) => ruleApplies(this.#options.framing, rule, frame.type),
      losesNothing: this.#options.framing.losesNothing,
      released: (settled) => this.#settle(queued, settled),
    });
    // A watcher may have reset or cut this connection.
    if (this.#isDiscarded) return;
    if (this.#isStalled) this.#options.keptBack();
    this.#obey(queued, decision);
  }

  #frameOf({ bytes, isComplete }: Message): Frame {
    const { framing, describe, link } = this.#options;
    const { headerBytes } = framing;
    const described = isComplete ? (framing.describe?.(bytes) ?? describe(bytes.subarray(headerBytes))) : undefined;
    const payloadBytes = isComplete ? bytes.length - headerBytes : bytes.length;
    return described === undefined
      ? { link, type: UNDESCRIBED, fields: {}, bytes: payloadBytes }
      : { link, type: described.type, fields: described.fields, bytes: payloadBytes };
  }

  #obey(queued: QueuedMessage, decision: LinkDecision): void {
    switch (decision.kind) {
      case 'dropped':
        if (this.#options.framing.losesNothing) this.#loseFrom();
        return;
      case 'held':
        this.#queue.hold(queued);
        return;
      case 'delivered':
        queued.delivery = decision;
        this.#queue.add(queued);
        return;
      default: {
        const never: never = decision;
        throw new TypeError(`unknown decision ${JSON.stringify(never)}`);
      }
    }
  }

  /** Delivers or drops a message that was held. */
  #settle(queued: QueuedMessage, decision: Dropped | Delivery): void {
    if (this.#isDiscarded) return;
    if (decision.kind === 'delivered') {
      this.#queue.release(queued, decision);
    } else {
      this.#queue.lose(queued);
      if (this.#options.framing.losesNothing) this.#loseFrom();
    }
    this.#advance();
  }

  #loseFrom(): void {
    this.#isSilent = true;
    this.#options.silenced();
  }

  /** Writes the messages that are due. The rest follow by a timer, or when the kernel has taken the written bytes. */
  #deliver(destination: Socket): void {
    const { table } = this.#options;
    clearTimeout(this.#timer);
    while (!this.#isStalled && destination.writableLength < MAX_WRITTEN_BYTES) {
      const next = this.#queue.takeDue(table.now());
      if (next === undefined) break;
      this.#transmit(next, destination);
    }
    const dueMs = this.#queue.nextDueMs;
    if (dueMs === undefined || this.#isStalled || destination.writableLength >= MAX_WRITTEN_BYTES) return;
    // At least one millisecond: a timer may fire slightly early, and would then fire again and again.
    this.#timer = setTimeout(() => this.#advance(), Math.max(1, Math.ceil(dueMs - table.now())));
  }

  #transmit({ bytes, delivery }: QueuedMessage, destination: Socket): void {
    if (delivery === undefined) return;
    const { framing, replay } = this.#options;
    const sent = delivery.corruptAt === undefined ? bytes : damage(bytes, framing.headerBytes + delivery.corruptAt);
    const { splitAt } = delivery;
    this.#write(splitAt === undefined ? sent : sent.subarray(0, splitAt), destination);
    if (splitAt !== undefined) {
      // The gap counts from the time at which the first part was due, so that the gaps of many chunks do not add up.
      const dueMs = Math.max(delivery.dueMs + FRAGMENT_GAP_MS, this.#options.table.now() + 1);
      this.#queue.putBack({ bytes: sent.subarray(splitAt), delivery: { ...delivery, dueMs, copies: 1, splitAt: undefined } });
    }
    if (delivery.copies === 1) return;
    if (framing.losesNothing) replay(sent);
    else destination.write(sent);
  }

  #write(bytes: Buffer, destination: Socket): void {
    destination.write(bytes);
    if (bytes.length > 0) this.#options.delivered(bytes.length);
  }

  /** Whether the pending data exceeds this share of its limits. */
  #isFull(share: number): boolean {
    const bytes = this.#waitingBytes + this.#queue.bytes + (this.#destination?.writableLength ?? 0);
    return bytes > share * MAX_PENDING_BYTES || this.#waiting.length + this.#queue.length > share * MAX_PENDING_MESSAGES;
  }
}

/** Returns a copy of the message with one bit flipped. */
function damage(bytes: Buffer, at: number): Buffer {
  const damaged = Buffer.from(bytes);
  damaged[at] = (damaged[at] ?? 0) ^ 1;
  return damaged;
}

/** A message in the queue. It is held while it has no delivery. */
interface QueuedMessage {
  readonly bytes: Buffer;
  delivery: Delivery | undefined;
}

/**
 * The messages of one direction of a connection that were read and not yet written. If `inLine`, they leave in the order of arrival, and a
 * held message blocks those behind it. Otherwise they leave when they are due.
 */
class LaneQueue {
  readonly #inLine: boolean;
  readonly #messages: QueuedMessage[] = [];
  /** Held messages that block no others. */
  readonly #aside = new Set<QueuedMessage>();
  #bytes = 0;

  constructor(inLine: boolean) {
    this.#inLine = inLine;
  }

  get isEmpty(): boolean {
    return this.#messages.length === 0 && this.#aside.size === 0;
  }

  /** Number of queued messages, without those held aside. */
  get length(): number {
    return this.#messages.length;
  }

  /** Bytes of the queued messages. The link table limits the messages held aside. */
  get bytes(): number {
    return this.#bytes;
  }

  /** When the first message may leave; undefined while that is unknown, or if the queue is empty. */
  get nextDueMs(): Ms | undefined {
    return this.#messages[0]?.delivery?.dueMs;
  }

  add(message: QueuedMessage): void {
    const dueMs = message.delivery?.dueMs;
    let index = this.#messages.length;
    if (!this.#inLine && dueMs !== undefined) {
      while (index > 0 && (this.#messages[index - 1]?.delivery?.dueMs ?? dueMs) > dueMs) index -= 1;
    }
    this.#messages.splice(index, 0, message);
    this.#bytes += message.bytes.length;
  }

  /** The rest of a message leaves before all others. */
  putBack(rest: QueuedMessage): void {
    this.#messages.unshift(rest);
    this.#bytes += rest.bytes.length;
  }

  hold(message: QueuedMessage): void {
    if (this.#inLine) this.add(message);
    else this.#aside.add(message);
  }

  release(message: QueuedMessage, delivery: Delivery): void {
    message.delivery = delivery;
    if (this.#aside.delete(message)) this.add(message);
  }

  /** Removes a held message and, if `inLine`, everything behind it. */
  lose(message: QueuedMessage): void {
    if (this.#aside.delete(message)) return;
    const index = this.#messages.indexOf(message);
    if (index < 0) return;
    for (const lost of this.#messages.splice(index)) this.#bytes -= lost.bytes.length;
  }

  takeDue(now: Ms): QueuedMessage | undefined {
    const dueMs = this.nextDueMs;
    if (dueMs === undefined || dueMs > now) return undefined;
    const message = this.#messages.shift();
    this.#bytes -= message?.bytes.length ?? 0;
    return message;
  }

  clear(): void {
    this.#messages.length = 0;
    this.#aside.clear();
    this.#bytes = 0;
  }
}
