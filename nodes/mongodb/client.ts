/** The operations of `register`, `kv` and `set` as reads and conditional writes of single documents, through the official driver. */
import type { Collection, Filter, MongoClient, MongoClientOptions } from 'mongodb';
import { badInput, type Client, type Json, type NodeId, type Operation } from '../../src/core/index.ts';
import { type AttemptResult, asyncClient, type ClientContext, error, ok, valueAfter } from '../../src/system/index.ts';

export const replicaSet = 'faultline';
export const databaseName = 'faultline';
export const collectionName = 'keys';

interface Entry {
  readonly _id: string;
  readonly value: Json;
  /** Grows with each write. A write that changed nothing would not be replicated, so a deposed primary could acknowledge it. */
  readonly version: number;
}

/** An attempt that has timed out goes on in the driver for at most this long. */
const ABANDONED_MS = 10_000;
const DUPLICATE_KEY = 11_000;
const NOT_WRITABLE_PRIMARY = 10_107;
/** If the document has another version than its filter, an upsert tries to insert it a second time. */
const conflict = error('temporarily-unavailable');

/**
 * As in an application, a client keeps one driver, which discovers the primary and sends every operation there. An attempt at another node
 * is redirected first, so that the history names the node that has answered.
 */
export function createClient(context: ClientContext): Client {
  const { writeConcern: w = 'majority' } = context.config;
  if (w !== 'majority' && !(typeof w === 'number' && Number.isInteger(w) && w >= 1))
    throw badInput('bad-config', `writeConcern: expected majority, or a number of nodes from 1, got ${JSON.stringify(w)}`);
  const options: MongoClientOptions = {
    replicaSet,
    writeConcern: { w },
    readConcern: { level: 'linearizable' },
    heartbeatFrequencyMS: 1000,
    socketTimeoutMS: ABANDONED_MS,
    serverSelectionTimeoutMS: ABANDONED_MS,
  };
  let opened: Promise<MongoClient> | undefined;
  let primary: NodeId | undefined;

  async function open(): Promise<MongoClient> {
    const driver = await driverFor(context.nodes, options);
    driver.on('topologyDescriptionChanged', ({ newDescription: { servers } }) => {
      const host = [...servers.values()].find(({ type }) => type === 'RSPrimary')?.address.split(':')[0];
      primary = context.nodes.find((node) => node.toLowerCase() === host);
    });
    return driver.connect();
  }

  const client = asyncClient<{ readonly driver: MongoClient; readonly node: NodeId }>({
    async open(_address, node) {
      opened ??= open().catch((cause) => {
        opened = undefined;
        throw cause;
      });
      return { driver: await opened, node };
    },
    async attempt({ driver, node }, operation) {
      if (primary === undefined) return error('no-leader');
      if (primary !== node) return error('not-leader', { hint: primary });
      return { ...(await attempt(driver.db(databaseName).collection(collectionName), operation)), node };
    },
    // The driver's pool never gives a connection to a second operation while the first one waits.
    close() {},
  })(context);
  return {
    attempt: (...args) => client.attempt(...args),
    abandon: () => client.abandon(),
    close() {
      client.close();
      opened?.then((driver) => driver.close()).catch(() => {});
    },
  };
}

/** The names of the nodes are also their host names. */
export async function driverFor(nodes: readonly NodeId[], options: MongoClientOptions): Promise<MongoClient> {
  // Loaded here, because no other system needs it.
  const library = await import('mongodb');
  return new library.MongoClient(`mongodb://${nodes.join(',')}`, { retryWrites: false, retryReads: false, ...options });
}

async function attempt(entries: Collection<Entry>, operation: Operation): Promise<AttemptResult> {
  const { f, key: _id = '', value = null, readOnly } = operation;
  if (f === 'write' || f === 'put') return (await update(entries, { _id }, value)) ?? ok(value);
  for (;;) {
    let entry: Entry | null;
    try {
      entry = await entries.findOne({ _id });
    } catch (cause) {
      if (isOutage(cause)) return error('no-leader');
      throw cause;
    }
    if (readOnly) return ok(entry?.value ?? null);
    const after = valueAfter(operation, entry?.value ?? null);
    if ('type' in after) return after;
    const failure = await update(entries, { _id, version: entry?.version ?? 0 }, after.value);
    if (failure !== conflict) return failure ?? ok(value);
  }
}

/** Undefined if the write has succeeded. */
async function update(entries: Collection<Entry>, filter: Filter<Entry>, value: Json): Promise<AttemptResult | undefined> {
  try {
    await entries.updateOne(filter, { $set: { value }, $inc: { version: 1 } }, { upsert: true });
    return undefined;
  } catch (cause) {
    const { name, code } = Object(cause);
    // A `MongoWriteConcernError` can have the same codes, but comes after the write.
    if (name === 'MongoServerError' && code === DUPLICATE_KEY) return conflict;
    if (name === 'MongoServerError' && code === NOT_WRITABLE_PRIMARY) return error('not-leader');
    if (isOutage(cause)) return error('leadership-lost');
    throw cause;
  }
}

/** Whether faults explain the error, so that it needs no warning. This says nothing about the effect of a write. */
function isOutage(cause: unknown): boolean {
  const { name, codeName } = Object(cause);
  const ofDriver = /^(MongoNetwork|MongoServerSelection|MongoPoolCleared|PoolCleared)/;
  const ofServer = /^(NotWritablePrimary|NotPrimary|PrimarySteppedDown|Interrupted|ShutdownInProgress)/;
  return ofDriver.test(name) || ofServer.test(codeName);
}
