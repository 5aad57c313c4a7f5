/**
 * Turns captured chunks into messages, in any protocol. A message is what one side of a connection sends in a short time while it hears
 * nothing from the other, so a header and its body are one, and so are pipelined commands.
 */
import type { ClientMessage, Link, Ms } from '../../core/index.ts';
import { type CaptureRecord, recordKinds } from './capture.ts';

const MESSAGE_MS_MAX: Ms = 10;

export interface CapturedConnection {
  /** From the dialler to the target. */
  readonly link: Link;
  /** Whether no byte can be lost alone. Only then do counts of bytes tell which messages were delivered. */
  readonly isStream: boolean;
}

export interface Moment {
  readonly atMs: Ms;
  /** In the capture. */
  readonly position: number;
}

/** The fields of its delivery still change after a message was passed on. */
export interface WireMessage {
  /** The moment of its last chunk. With an earlier one, a pipelined command would seem older than its call. */
  atMs: Ms;
  position: number;
  readonly isForward: boolean;
  /** The number of bytes that its sender had sent before. */
  readonly offset: number;
  /** The number of bytes that its sender had received. */
  readonly heardBytes: number;
  sentBytes: number;
  deliveredBytes: number;
  deliveredAtMs: Ms;
}

/** Gets the events of each connection in their order. */
export interface TrafficListener {
  message(connection: CapturedConnection, message: WireMessage, bytes: Buffer): void;
  /** The dialler has begun a TLS handshake. Later bytes make no messages. */
  encrypted(connection: CapturedConnection): void;
  /** Without a fault, the dialler has closed its socket. */
  disconnected(connection: CapturedConnection, moment: Moment, fault: string | undefined): void;
  client(message: ClientMessage, moment: Moment): void;
}

export function reassemble(records: Iterable<CaptureRecord>, listener: TrafficListener): void {
  const connections = new Map<number, Reassembler>();
  for (const record of records) {
    const { kind, subject, value, payload, atMs, position } = record;
    const connection = connections.get(subject);
    switch (kind) {
      case recordKinds.opened: {
        const [from = '', to = ''] = payload.toString().split(' ');
        connections.set(subject, new Reassembler({ from, to }, value === 1, listener));
        break;
      }
      case recordKinds.sentForward:
      case recordKinds.sentBack:
        connection?.sent(kind === recordKinds.sentForward, record);
        break;
      case recordKinds.deliveredForward:
      case recordKinds.deliveredBack:
        connection?.delivered(kind === recordKinds.deliveredForward, value, atMs);
        break;
      case recordKinds.disconnected:
        connection?.disconnected({ atMs, position }, payload.toString() || undefined);
        break;
      case recordKinds.ended:
        connection?.endMessage();
        connections.delete(subject);
        break;
      case recordKinds.client:
        listener.client(clientMessageOf(subject, payload.toString()), { atMs, position });
        break;
      default:
        throw new TypeError(`unknown kind of record ${kind satisfies never}`);
    }
  }
  for (const connection of connections.values()) connection.endMessage();
}

function clientMessageOf(id: number, payload: string): ClientMessage {
  const [role = '', node = ''] = payload.split(' ', 2);
  return { id, node, role: role as ClientMessage['role'], text: payload.slice(`${role} ${node} `.length) };
}

interface Direction {
  sentBytes: number;
  deliveredBytes: number;
  /** The newest message, and the older ones that are not delivered yet. */
  readonly messages: WireMessage[];
}

class Reassembler implements CapturedConnection {
  readonly link: Link;
  readonly isStream: boolean;
  #isEncrypted = false;
  readonly #listener: TrafficListener;
  readonly #forward: Direction = { sentBytes: 0, deliveredBytes: 0, messages: [] };
  readonly #back: Direction = { sentBytes: 0, deliveredBytes: 0, messages: [] };
  #message: WireMessage | undefined;
  #messageBeganAtMs: Ms = 0;
  #chunks: Buffer[] = [];

  constructor(link: Link, isStream: boolean, listener: TrafficListener) {
    this.link = link;
    this.isStream = isStream;
    this.#listener = listener;
  }

  sent(isForward: boolean, { payload, atMs, position }: CaptureRecord): void {
    if (this.#isEncrypted) return;
    const own = isForward ? this.#forward : this.#back;
    if (isForward && hasClientHello(payload, own.sentBytes)) {
      this.#isEncrypted = true;
      this.#listener.encrypted(this);
      return;
    }
    const heardBytes = (isForward ? this.#back : this.#forward).deliveredBytes;
    let message = this.#message;
    if (message?.isForward !== isForward || message.heardBytes !== heardBytes || atMs > this.#messageBeganAtMs + MESSAGE_MS_MAX) {
      this.endMessage();
      message = { atMs, position, isForward, heardBytes, offset: own.sentBytes, sentBytes: 0, deliveredBytes: 0, deliveredAtMs: atMs };
      this.#message = message;
      this.#messageBeganAtMs = atMs;
      own.messages.push(message);
    }
    message.atMs = atMs;
    message.position = position;
    message.sentBytes += payload.length;
    own.sentBytes += payload.length;
    this.#chunks.push(Buffer.from(payload));
  }

  delivered(isForward: boolean, byteCount: number, atMs: Ms): void {
    const direction = isForward ? this.#forward : this.#back;
    const { messages } = direction;
    direction.deliveredBytes += byteCount;
    for (let message = messages[0]; message !== undefined; message = messages[0]) {
      const deliveredBytes = Math.min(message.sentBytes, direction.deliveredBytes - message.offset);
      if (deliveredBytes > message.deliveredBytes) message.deliveredAtMs = atMs;
      message.deliveredBytes = deliveredBytes;
      if (deliveredBytes < message.sentBytes || messages.length === 1) return;
      messages.shift();
    }
  }

  disconnected(moment: Moment, fault: string | undefined): void {
    this.endMessage();
    this.#listener.disconnected(this, moment, fault);
  }

  endMessage(): void {
    if (this.#message !== undefined) this.#listener.message(this, this.#message, Buffer.concat(this.#chunks));
    this.#message = undefined;
    this.#chunks = [];
  }
}

/** Many protocols agree on TLS in a short plain exchange, so the handshake may begin this late. */
const HANDSHAKE_OFFSET_MAX = 256;

/** Looks for a handshake record of version 3.x that holds just a ClientHello (RFC 8446, 5.1 and 4). `offset`: of the chunk in its stream. */
function hasClientHello(chunk: Buffer, offset: number): boolean {
  for (let at = 0; offset + at <= HANDSHAKE_OFFSET_MAX && at + 9 <= chunk.length; at += 1) {
    const isHello = chunk[at] === 22 && chunk[at + 1] === 3 && chunk[at + 5] === 1;
    if (isHello && chunk.readUInt16BE(at + 3) === chunk.readUIntBE(at + 6, 3) + 4) return true;
  }
  return false;
}
