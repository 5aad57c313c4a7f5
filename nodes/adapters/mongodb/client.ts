/** The client. The operations of `register`, `kv` and `set` are reads and conditional writes of single documents. */
import type { Collection, Filter, MongoClient, MongoClientOptions } from 'mongodb';
import {
  type Address,
  badInput,
  formatAddress,
  getOrInsert,
  type Json,
  type NodeId,
  type Operation,
  type System,
  transactionOf,
} from '../../../src/core/index.ts';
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

/** A driver, and the node for which an attempt is meant. */
interface Route {
  readonly driver: MongoClient;
  readonly node: NodeId;
  /** The answer if the driver does not know the node as the primary. */
  redirect(): AttemptResult | undefined;
}

interface Router {
  open(address: Address, node: NodeId): Promise<Route>;
  onClose(): void;
}

export const client: System['client'] = asyncClient<Route>(({ config, nodes, keyPrefix }) => {
  const { writeConcern: w = 'majority' } = config;
  if (w !== 'majority' && !(typeof w === 'number' && Number.isInteger(w) && w >= 1))
    throw badInput('bad-config', `writeConcern: expected majority, or a number of nodes from 1, got ${JSON.stringify(w)}`);
  const options: MongoClientOptions = {
    writeConcern: { w },
    readConcern: { level: 'linearizable' },
    heartbeatFrequencyMS: 1000,
    socketTimeoutMS: ABANDONED_MS,
    serverSelectionTimeoutMS: ABANDONED_MS,
  };
  return {
    ...(keyPrefix === undefined ? discoveringRouter(nodes, options) : directRouter(options)),
    async attempt({ driver, node, redirect }, operation) {
      const redirection = redirect();
      if (redirection !== undefined) return redirection;
      const transaction = transactionOf(operation);
      if (transaction !== undefined) return { ...(await runTransaction(driver, transaction)), node };
      return { ...(await attempt(driver.db(databaseName).collection(collectionName), operation)), node };
    },
    // The driver's pool never gives a connection to a second operation while the first one waits.
    close() {},
  };
});

/**
 * As in an application, a client keeps one driver, which discovers the primary and sends every operation there. An attempt at another node
 * is redirected first, so that the history names the node that has answered. The names of the nodes are also their host names.
 */
function discoveringRouter(nodes: readonly NodeId[], options: MongoClientOptions): Router {
  let opened: Promise<MongoClient> | undefined;
  let primary: NodeId | undefined;

  async function open(): Promise<MongoClient> {
    const driver = await driverFor(nodes, { ...options, replicaSet });
    driver.on('topologyDescriptionChanged', ({ newDescription: { servers } }) => {
      const host = [...servers.values()].find(({ type }) => type === 'RSPrimary')?.address.split(':')[0];
      primary = nodes.find((node) => node.toLowerCase() === host);
    });
    return driver.connect();
  }

  function redirect(node: NodeId): AttemptResult | undefined {
    if (primary === undefined) return error('no-leader');
    return primary === node ? undefined : error('not-leader', { hint: primary });
  }

  return {
    async open(_address, node) {
      opened ??= open().catch((cause) => {
        opened = undefined;
        throw cause;
      });
      return { driver: await opened, node, redirect: () => redirect(node) };
    },
    onClose: () => closeDriver(opened),
  };
}

/**
 * For an attached replica set, with a driver for each node. Discovery would dial the addresses in the configuration of the set, which may
 * lead elsewhere from this machine, and for which nobody has consented.
 */
function directRouter(options: MongoClientOptions): Router {
  const drivers = new Map<NodeId, Promise<MongoClient>>();
  const primaries = new Set<NodeId>();

  async function open(address: Address, node: NodeId): Promise<MongoClient> {
    const driver = await driverFor([formatAddress(address)], { ...options, directConnection: true });
    driver.on('serverDescriptionChanged', ({ newDescription: { isWritable } }) => {
      if (isWritable) primaries.add(node);
      else primaries.delete(node);
    });
    return driver;
  }

  return {
    async open(address, node) {
      const driver = await getOrInsert(drivers, node, () => open(address, node));
      await driver.connect();
      return { driver, node, redirect: () => (primaries.has(node) ? undefined : error('not-leader')) };
    },
    onClose() {
      for (const driver of drivers.values()) closeDriver(driver);
    },
  };
}

function closeDriver(opened: Promise<MongoClient> | undefined): void {
  opened?.then((driver) => driver.close()).catch(() => {});
}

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
