/** The client. The operations of `register`, `kv` and `set` are reads and conditional writes of single documents. */
import type { Collection, Filter, MongoClient, MongoClientOptions } from 'mongodb';
import { badInput, type Json, type NodeId, type Operation, type System, transactionOf } from '../../../src/core/index.ts';
import { type AttemptResult, asyncClient, attemptOnKey, error } from '../../../src/system/index.ts';
import { collectionName, databaseName, driverFor, isOutage, replicaSet } from './driver.ts';
import { runTransaction } from './transactions.ts';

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

/**
 * As in an application, a client keeps one driver, which discovers the primary and sends every operation there. An attempt at another node
 * is redirected first, so that the history names the node that has answered.
 */
export const client: System['client'] = asyncClient<{ readonly driver: MongoClient; readonly node: NodeId }>((context) => {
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

  return {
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
      const transaction = transactionOf(operation);
      if (transaction !== undefined) return { ...(await runTransaction(driver, transaction)), node };
      return { ...(await attempt(driver.db(databaseName).collection(collectionName), operation)), node };
    },
    // The driver's pool never gives a connection to a second operation while the first one waits.
    close() {},
    onClose: () => opened?.then((driver) => driver.close()).catch(() => {}),
  };
});

function attempt(entries: Collection<Entry>, operation: Operation): Promise<AttemptResult> {
  const { key: _id = '' } = operation;
  return attemptOnKey(operation, {
    async read() {
      try {
        return (await entries.findOne({ _id })) ?? { value: null, version: 0 };
      } catch (cause) {
        if (isOutage(cause)) return error('no-leader');
        throw cause;
      }
    },
    writeIf: (value, { version }) => update(entries, { _id, version }, value),
    write: async (value) => (await update(entries, { _id }, value)) || error('temporarily-unavailable'),
  });
}

/** False if another write came first: an upsert whose filter matches nothing then tries to insert the document a second time. */
async function update(entries: Collection<Entry>, filter: Filter<Entry>, value: Json): Promise<boolean | AttemptResult> {
  try {
    await entries.updateOne(filter, { $set: { value }, $inc: { version: 1 } }, { upsert: true });
    return true;
  } catch (cause) {
    const { name, code } = Object(cause);
    // A `MongoWriteConcernError` can have the same codes, but comes after the write.
    if (name === 'MongoServerError' && code === DUPLICATE_KEY) return false;
    if (name === 'MongoServerError' && code === NOT_WRITABLE_PRIMARY) return error('not-leader');
    if (isOutage(cause)) return error('leadership-lost');
    throw cause;
  }
}
