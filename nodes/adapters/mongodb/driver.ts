/** Connections through the official driver, to the replica set or to one server. */
import type { Db, MongoClient, MongoClientOptions } from 'mongodb';
import { formatAddress, type Listening, type NodeId, type RunningCluster, type RunState } from '../../../src/core/index.ts';

export const replicaSet = 'faultline';
export const databaseName = 'faultline';
export const collectionName = 'keys';
export const port = 27_017;
const IDLE_MS = 1000;

/** `seeds`: hosts, with or without a port. Unless the connection is direct, the driver goes on to the addresses that the servers name. */
export async function driverFor(seeds: readonly string[], options: MongoClientOptions): Promise<MongoClient> {
  // Loaded here, because no other system needs it.
  const library = await import('mongodb');
  return new library.MongoClient(`mongodb://${seeds.join(',')}`, { retryWrites: false, retryReads: false, ...options });
}

/** One server, as a probe gets it. */
export interface Server {
  readonly node: NodeId;
  readonly host: string;
  readonly ports: Pick<Listening, 'client'>;
  readonly state?: RunState;
}

export function serverOf({ hosts, ports, state }: Pick<RunningCluster, 'hosts' | 'ports' | 'state'>, node: NodeId): Server {
  return { node, host: hosts[node] ?? '', ports: ports(node), state };
}

interface Direct {
  readonly driver: Promise<MongoClient>;
  calls: number;
  idle?: NodeJS.Timeout;
}

/** Talks to this server only, whatever its role. A driver is too costly to open for each probe, so it stays until it fails or is idle. */
export async function onServer<T>({ node, host, ports, state = {} }: Server, act: (database: Db) => Promise<T>): Promise<T> {
  const address = formatAddress({ host, port: ports.client });
  state[node] ??= {
    driver: driverFor([address], { directConnection: true, serverSelectionTimeoutMS: 2000, socketTimeoutMS: 30_000 }),
    calls: 0,
  };
  const direct = state[node] as Direct;
  const close = (): void => {
    if (state[node] === direct) delete state[node];
    direct.driver.then((driver) => driver.close()).catch(() => {});
  };
  clearTimeout(direct.idle);
  direct.calls += 1;
  try {
    return await act((await direct.driver).db(databaseName));
  } catch (cause) {
    if (Object(cause).name !== 'MongoServerError') close();
    throw cause;
  } finally {
    direct.calls -= 1;
    if (direct.calls === 0) direct.idle = setTimeout(close, IDLE_MS);
  }
}

/** Whether faults explain the error, so that it needs no warning. This says nothing about the effect of a write. */
export function isOutage(cause: unknown): boolean {
  const { name, codeName } = Object(cause);
  const ofDriver = /^(MongoNetwork|MongoServerSelection|MongoPoolCleared|PoolCleared)/;
  const ofServer = /^(NotWritablePrimary|NotPrimary|PrimarySteppedDown|Interrupted|ShutdownInProgress)/;
  return ofDriver.test(name) || ofServer.test(codeName);
}
