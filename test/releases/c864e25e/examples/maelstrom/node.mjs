// What the JavaScript examples share: handlers for messages, and requests to other nodes and to services.
import { createInterface } from 'node:readline';

const TIMEOUT_MS = 1000;

/** Set by `init`. `peers` are the other nodes. */
export const node = { id: '', ids: [], peers: [] };

const handlers = new Map();
const waiting = new Map();
let lastMessageId = 0;

/** A handler gets the body and the sender. It returns the fields of its reply, or throws a `Failure`. */
export function on(type, handler) {
  handlers.set(type, handler);
}

/** An error of the protocol, like 20 for a key that does not exist. */
export class Failure extends Error {
  constructor(code, text) {
    super(text);
    this.code = code;
  }
}

/** Sends a message that gets no reply. */
export function send(dest, body) {
  console.log(JSON.stringify({ src: node.id, dest, body }));
}

/** Sends a request, and resolves to the fields of its reply. Rejects with a `Failure`, whose code is 0 after a timeout. */
export function request(dest, body) {
  const id = ++lastMessageId;
  send(dest, { ...body, msg_id: id });
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => finish({ type: 'error', code: 0, text: 'no reply' }), TIMEOUT_MS);
    const finish = ({ type, in_reply_to: _, ...fields }) => {
      clearTimeout(timer);
      waiting.delete(id);
      if (type === 'error') reject(new Failure(fields.code, fields.text));
      else resolve(fields);
    };
    waiting.set(id, finish);
  });
}

/** Reads a key of the service `lin-kv`. */
export async function readKey(key, ifAbsent) {
  try {
    return (await request('lin-kv', { type: 'read', key })).value;
  } catch (error) {
    if (error.code === 20) return ifAbsent;
    throw error;
  }
}

on('init', ({ node_id: id, node_ids: ids }) => {
  Object.assign(node, { id, ids, peers: ids.filter((other) => other !== id) });
});

createInterface({ input: process.stdin }).on('line', async (line) => {
  const { src, body } = JSON.parse(line);
  if (body.in_reply_to !== undefined) return waiting.get(body.in_reply_to)?.(body);
  const reply = await handle(body, src);
  if (body.msg_id !== undefined) send(src, { ...reply, in_reply_to: body.msg_id });
});

async function handle(body, src) {
  try {
    if (!handlers.has(body.type)) throw new Failure(10, `no handler for ${body.type}`);
    return { ...(await handlers.get(body.type)(body, src)), type: `${body.type}_ok` };
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return { type: 'error', code: error.code, text: error.message };
  }
}
