/**
 * A session over one connection, with the requests that the adapter needs. The records are those of ZooKeeper's `zookeeper.jute`.
 * Of the libraries for Node, `zookeeper` needs a C compiler on Linux, and `node-zookeeper-client` has no `sync` and always reconnects.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { Address } from '../../../src/core/index.ts';

const opCodes = { create: 1, getData: 4, setData: 5, sync: 9, reconfig: 16, auth: 100 } as const;
const errorCodes = { none: 0, noNode: -101, badVersion: -103, nodeExists: -110 } as const;
/** The errors after which a fault may try again. */
const refusals: ReadonlyMap<number, string> = new Map([
  [-4, 'the connection was lost'],
  [-13, 'the new configuration has no synced quorum'],
  [-14, 'another reconfiguration is in progress'],
  [errorCodes.badVersion, 'the version has changed'],
  [-112, 'the session has expired'],
]);
/** The session sends no pings, so the server ends it after this long without a request. */
export const SESSION_TIMEOUT_MS = 60_000;
export const ANY_VERSION = -1;
/** One entry: all permissions for everyone. */
const openAcl = Buffer.concat([int(1), int(31), text('world'), text('anyone')]);

export interface Znode {
  readonly data: string;
  readonly version: number;
}

/** One request at a time. Every method rejects with the code `ECONNRESET` if the connection ends. */
export class Session {
  /** The last transaction that the server had applied at its latest reply. */
  zxid = 0n;
  readonly #socket: Socket;
  readonly #chunks: AsyncIterator<Buffer>;
  #received = Buffer.alloc(0);
  #xid = 0;

  /** A server without a quorum closes the connection instead of opening a session. */
  static async open(address: Address, signal?: AbortSignal): Promise<Session> {
    const socket = connect({ ...address, noDelay: true, ...(signal && { signal }) });
    await once(socket, 'connect');
    const session = new Session(socket);
    socket.setTimeout(SESSION_TIMEOUT_MS, () => session.close());
    // The protocol version, the last zxid seen, the timeout, and the id and password of a session to resume.
    const request = [int(0), Buffer.alloc(8), int(SESSION_TIMEOUT_MS), Buffer.alloc(8), int(16), Buffer.alloc(16)];
    await session.#exchange(...request).catch((cause) => {
      throw Object.assign(cause, { code: 'ECONNREFUSED' });
    });
    return session;
  }

  private constructor(socket: Socket) {
    this.#socket = socket;
    // The next request reports the error.
    socket.on('error', () => {});
    this.#chunks = socket[Symbol.asyncIterator]();
  }

  async get(path: string): Promise<Znode | undefined> {
    const noWatch = Buffer.alloc(1);
    const reply = await this.#request(opCodes.getData, [text(path), noWatch], errorCodes.noNode);
    if (reply === undefined) return undefined;
    const end = 4 + Math.max(0, reply.readInt32BE(0));
    // The version follows two zxids and two times.
    return { data: reply.toString('utf8', 4, end), version: reply.readInt32BE(end + 32) };
  }

  /** False if the znode exists. */
  async create(path: string, data: string): Promise<boolean> {
    const persistent = int(0);
    return (await this.#request(opCodes.create, [text(path), text(data), openAcl, persistent], errorCodes.nodeExists)) !== undefined;
  }

  /** False if the znode has another version. */
  async set(path: string, data: string, version: number): Promise<boolean> {
    return (await this.#request(opCodes.setData, [text(path), text(data), int(version)], errorCodes.badVersion)) !== undefined;
  }

  async sync(path: string): Promise<void> {
    await this.#request(opCodes.sync, [text(path)]);
  }

  /** `login` is `USER:PASSWORD`. */
  async logIn(login: string): Promise<void> {
    await this.#request(opCodes.auth, [int(0), text('digest'), text(login)]);
  }

  /** Adds the server with the line `joining`, or removes the one with the id `leaving`, if the configuration still has this version. */
  async reconfigure({ joining, leaving, version }: { joining?: string; leaving?: string; version: bigint }): Promise<void> {
    const absent = int(-1);
    const changes = [joining, leaving].map((servers) => (servers === undefined ? absent : text(servers)));
    await this.#request(opCodes.reconfig, [...changes, absent, long(version)]);
  }

  close(): void {
    this.#socket.destroy();
  }

  /** The body of the reply, or undefined if the server answers with the error `refusal`. */
  async #request(opCode: number, fields: readonly Buffer[], refusal?: number): Promise<Buffer | undefined> {
    this.#xid += 1;
    const reply = await this.#exchange(int(this.#xid), int(opCode), ...fields);
    // The header is the request's xid, a zxid and an error code.
    const xid = reply.readInt32BE(0);
    const code = reply.readInt32BE(12);
    if (xid !== this.#xid) throw new Error(`expected the reply to request ${this.#xid}, got that to ${xid}`);
    const zxid = reply.readBigInt64BE(4);
    if (zxid > this.zxid) this.zxid = zxid;
    if (code === refusal) return undefined;
    if (refusals.has(code)) throw Object.assign(new Error(refusals.get(code)), { status: 503 });
    if (code !== errorCodes.none) throw new Error(`ZooKeeper answered a request of type ${opCode} with the error ${code}`);
    return reply.subarray(16);
  }

  /** Each message begins with its length. */
  async #exchange(...fields: readonly Buffer[]): Promise<Buffer> {
    const message = Buffer.concat(fields);
    this.#socket.write(Buffer.concat([int(message.length), message]));
    return this.#read((await this.#read(4)).readUInt32BE(0));
  }

  async #read(length: number): Promise<Buffer> {
    while (this.#received.length < length) {
      const chunk = await this.#chunks.next().catch(() => undefined);
      if (chunk === undefined || chunk.done) throw Object.assign(new Error('the server closed the connection'), { code: 'ECONNRESET' });
      this.#received = Buffer.concat([this.#received, chunk.value]);
    }
    const bytes = this.#received.subarray(0, length);
    this.#received = this.#received.subarray(length);
    return bytes;
  }
}

function int(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}

function long(value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(value);
  return bytes;
}

function text(value: string): Buffer {
  return Buffer.concat([int(Buffer.byteLength(value)), Buffer.from(value)]);
}
