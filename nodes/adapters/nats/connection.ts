/** Connections to one server. The libraries of NATS are loaded on demand, because no other system needs them. */
import type { JetStreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { type Address, formatAddress, messageOf, type NodeId, type RunningCluster } from '../../../src/core/index.ts';

/** The bucket with all keys. */
export const bucket = 'tested';
/** JetStream stores the bucket in this stream. The workload `watch` has a plain stream of that name. */
export const stream: string = `KV_${bucket}`;
/** A key's subject is this prefix and the key. */
export const keyPrefix: string = `$KV.${bucket}.`;

const TIMEOUT_MS = 2000;

export interface Connection {
  readonly nats: NatsConnection;
  readonly manager: JetStreamManager;
}

export function replicaCount(nodes: readonly NodeId[]): number {
  return Math.min(3, nodes.length);
}

export function addressOf(cluster: Pick<RunningCluster, 'hosts' | 'ports'>, node: NodeId, port: 'client' | 'status'): Address {
  return { host: cluster.hosts[node] ?? '', port: cluster.ports(node)[port] };
}

/** The connection never moves to another server. */
export async function connect(address: Address): Promise<Connection> {
  const [transport, jetstream] = await Promise.all([import('@nats-io/transport-node'), import('@nats-io/jetstream')]);
  const servers = formatAddress(address);
  const nats = await transport.connect({ servers, reconnect: false, ignoreClusterUpdates: true, timeout: TIMEOUT_MS });
  return { nats, manager: await jetstream.jetstreamManager(nats, { timeout: TIMEOUT_MS, checkAPI: false }) };
}

/** Lends a connection to a fault. An error that another fault can explain becomes a refusal. */
export async function asOperator<Result>(address: Address, act: (connection: Connection) => Promise<Result>): Promise<Result> {
  let connection: Connection | undefined;
  try {
    connection = await connect(address);
    return await act(connection);
  } catch (cause) {
    throw connection === undefined || isTemporary(cause) ? refusal(messageOf(cause)) : cause;
  } finally {
    await connection?.nats.close();
  }
}

/** Says that a fault is not possible now, or that its outcome is unknown. */
export function refusal(message: string): Error {
  return Object.assign(new Error(message), { status: 503 });
}

/** Whether a request had no receiver, as during an election. It then had no effect. */
export function hadNoReceiver(cause: unknown): boolean {
  return cause instanceof Error && cause.name === 'JetStreamNotEnabled';
}

/** Whether JetStream has answered with one of these error codes. */
export function hasCode(cause: unknown, ...codes: readonly number[]): boolean {
  return cause instanceof Error && 'code' in cause && codes.some((code) => code === cause.code);
}

const temporaryCodes = { noSuitablePeers: 10_005, noLeader: 10_008, noResources: 10_023, streamNotFound: 10_059, streamOffline: 10_118 };
const connectionErrors = ['TimeoutError', 'RequestError', 'ConnectionError', 'ClosedConnectionError'];

function isTemporary(cause: unknown): boolean {
  if (hadNoReceiver(cause) || hasCode(cause, ...Object.values(temporaryCodes))) return true;
  return cause instanceof Error && connectionErrors.includes(cause.name);
}
