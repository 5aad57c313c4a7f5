/** The workload `watch` on etcd's JSON gateway, which streams a watch as one line for each response. */
import { Agent, type IncomingMessage, request } from 'node:http';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import type { Address, AttemptResult, Json, JsonObject, Operation, System } from '../../../src/core/index.ts';
import { asyncClient, error, ok, Watcher, type WatchItem } from '../../../src/system/index.ts';
import { decode, encode, encodeJson, prefixRange } from './values.ts';

type Stored = { readonly key: string; readonly value?: string; readonly mod_revision: string };

/** The fields that are used of all responses. The gateway leaves out zeros and empty lists, and the type of a put. */
interface Body {
  readonly header?: { readonly revision: string };
  /** The text of an error. */
  readonly message?: string;
  readonly deleted?: string;
  readonly kvs?: readonly Stored[];
  readonly events?: readonly { readonly type?: 'DELETE'; readonly kv: Stored }[];
  readonly compact_revision?: string;
  readonly canceled?: true;
  readonly isLearner?: true;
}

type Target = Address & {
  readonly agent: Agent;
  /** The keys of the workload. */
  readonly keys: JsonObject;
};

export const watchClient: System['client'] = asyncClient(({ state = {}, keyPrefix = '' }) => ({
  async open(address) {
    const target = { ...address, agent: new Agent({ keepAlive: true }), keys: prefixRange(`${keyPrefix}k`) };
    // A failure here is definite, while a write on a connection that was never made would have an unknown outcome.
    const isLearner = await askIfLearner(target);
    const watcher = new Watcher(async (from, emit, signal) => {
      const start = Math.max(from, Number(state['firstRevision'] ?? from));
      const response = await post(target, 'watch', { create_request: { ...target.keys, start_revision: start } }, signal);
      const lines = createInterface({ input: response });
      lines.on('line', (line) => itemsIn(line, state['compactsItself'] === true).forEach(emit));
      lines.on('error', emit);
      response.on('close', () => emit(new Error('the stream has ended')));
    });
    return { target, watcher, isLearner };
  },
  async attempt(connection, operation) {
    const { target, watcher } = connection;
    // A learner serves no watch, but it may have been promoted.
    if (connection.isLearner) connection.isLearner = await askIfLearner(target);
    if (connection.isLearner) return error('not-leader');
    return operation.f === 'watch' ? watcher.next(operation.value) : attempt(target, operation);
  },
  close: ({ target }) => target.agent.destroy(),
}));

async function askIfLearner(target: Target): Promise<boolean> {
  const status = (await json(await post(target, 'maintenance/status', {}))) as Body;
  return status.isLearner === true;
}

async function attempt(target: Target, { f, key = '', value }: Operation): Promise<AttemptResult> {
  const requests: Readonly<Record<string, [string, JsonObject]>> = {
    put: ['kv/put', { key: encode(key), value: encodeJson(value) }],
    delete: ['kv/deleterange', { key: encode(key) }],
    compact: ['kv/compaction', { revision: value }],
  };
  const [path, sent] = requests[f] ?? ['kv/range', target.keys];
  const body = (await json(await post(target, path, sent))) as Body;
  if (f === 'compact' && body.message?.includes('has been compacted')) return ok();
  if (body.header === undefined) return error('internal');
  const revision = Number(body.header.revision);
  if (f === 'list') return ok({ revision, entries: (body.kvs ?? []).map((stored) => changeOf(stored)) });
  return ok(f === 'delete' && body.deleted === undefined ? null : revision);
}

function post({ host, port, agent }: Target, path: string, body: JsonObject, signal?: AbortSignal): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const options = { host, port, agent, signal, method: 'POST', path: `/v3/${path}` };
    request(options, resolve).on('error', reject).end(JSON.stringify(body));
  });
}

function itemsIn(line: string, isAutomatic: boolean): WatchItem[] {
  try {
    const { events = [], compact_revision: compacted, canceled }: Body = JSON.parse(line).result;
    if (compacted !== undefined) return [{ compacted: Number(compacted), ...(isAutomatic && { automatic: true }) }];
    return canceled ? [new Error('the watch was canceled')] : events.map(({ type, kv }) => changeOf(kv, type));
  } catch {
    return [new Error(`expected a result, got ${line}`)];
  }
}

function changeOf({ key, value, mod_revision }: Stored, type?: 'DELETE'): [number, string, Json] {
  return [Number(mod_revision), decode(key), type === 'DELETE' ? null : JSON.parse(decode(value))];
}
