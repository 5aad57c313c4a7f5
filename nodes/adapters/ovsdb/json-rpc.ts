/** The protocol of OVSDB's clients, and of its control socket. */
import { connect, type Socket } from 'node:net';
import type { Address, Json, JsonObject } from '../../../src/core/index.ts';
import { isJsonObject } from '../../../src/core/index.ts';

export const database = 'Store';

/** Opens a connection for a single question. */
export async function ask<Answer>(address: Address, question: (connection: JsonRpcConnection) => Promise<Answer>): Promise<Answer> {
  const connection = await JsonRpcConnection.open(address);
  try {
    return await question(connection);
  } finally {
    connection.close();
  }
}

/** Gives an error with such a message the status 409, which says that the node cannot do this now. */
export function refusedIf(message: RegExp): (error: Error) => never {
  return (error) => {
    throw message.test(error.message) ? Object.assign(error, { status: 409 }) : error;
  };
}

/** A connection that speaks JSON-RPC as OVSDB does (RFC 7047, section 4): objects that follow each other without a separator. */
export class JsonRpcConnection {
  readonly #socket: Socket;
  readonly #objects = new ObjectSplitter();
  readonly #waiting = new Map<number, { resolve(result: Json): void; reject(error: Error): void }>();
  #requests = 0;

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('data', (text: string) => {
      for (const object of this.#objects.add(text)) this.#receive(JSON.parse(object) as JsonObject);
    });
    socket.on('close', () => {
      for (const { reject } of this.#waiting.values()) reject(new Error('the connection was closed before the answer'));
      this.#waiting.clear();
    });
  }

  static open({ host, port }: Address): Promise<JsonRpcConnection> {
    return new Promise((resolve, reject) => {
      const socket = connect(port, host).setNoDelay().setEncoding('utf8');
      // Once the connection is open, `close` follows every error, and tells those who wait.
      socket.on('error', reject);
      socket.once('connect', () => resolve(new JsonRpcConnection(socket)));
    });
  }

  /** Resolves to the result. Rejects if the server reports an error, or if the connection is closed before the answer. */
  ask(method: string, params: readonly Json[]): Promise<Json> {
    if (this.#socket.destroyed) return Promise.reject(new Error('the connection is closed'));
    this.#requests += 1;
    const id = this.#requests;
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
      this.#socket.write(JSON.stringify({ method, params, id }));
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #receive({ method, params = [], id = null, result = null, error = null }: JsonObject): void {
    // The server asks now and then whether its client is still there.
    if (method === 'echo') return void this.#socket.write(JSON.stringify({ id, result: params, error: null }));
    const waiting = this.#waiting.get(Number(id));
    this.#waiting.delete(Number(id));
    if (error === null) waiting?.resolve(result);
    else waiting?.reject(new Error(isJsonObject(error) ? JSON.stringify(error) : String(error)));
  }
}

/** Finds the ends of JSON objects in a stream of text. */
export class ObjectSplitter {
  #object = '';
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  /** Adds text to the stream, and returns the objects that are complete now. */
  add(text: string): string[] {
    const complete: string[] = [];
    for (const character of text) {
      this.#object += character;
      if (this.#isEscaped) this.#isEscaped = false;
      else if (character === '\\') this.#isEscaped = true;
      else if (character === '"') this.#isInString = !this.#isInString;
      else if (!this.#isInString && character === '{') this.#depth += 1;
      else if (!this.#isInString && character === '}') {
        this.#depth -= 1;
        if (this.#depth > 0) continue;
        complete.push(this.#object);
        this.#object = '';
      }
    }
    return complete;
  }
}
