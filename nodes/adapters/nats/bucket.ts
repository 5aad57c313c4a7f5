/** The clients of the key-value bucket. */
import type { KV } from '@nats-io/kv';
import type { Address, AttemptResult, ClientContext, Json, System } from '../../../src/core/index.ts';
import { asyncClient, type Configured, error, keyValueClient, ok } from '../../../src/system/index.ts';
import type { NatsConfig } from './config.ts';
import { bucket, type Connection, connect, hadNoReceiver, hasCode, keyPrefix, replicaCount, stream } from './connection.ts';

interface OpenBucket extends Connection {
  readonly keys: KV;
}

const staleReads =
  'NATS does not promise fresh reads, even from the leader: a stale read around an election or a restart is no bug of NATS.';

export const bucketClient: System['client'] = keyValueClient<OpenBucket, Awaited<ReturnType<typeof read>>, NatsConfig>(({ warn }) => {
  warn?.(staleReads);
  return {
    open,
    read,
    writeIf,
    write: ({ keys }, key, value) => keys.put(key, JSON.stringify(value)),
    close: ({ nats }) => nats.close(),
  };
});

/** The client of `put-list`. The element `c1.7` of the set `k0` is the key `k0.c1.7`. */
export const listClient: System['client'] = asyncClient<OpenBucket, NatsConfig>({
  open,
  async attempt(connection, { f, key, value }) {
    try {
      if (f === 'read') return await listKeys(connection, `${keyPrefix}${key}.`);
      await connection.keys.put(`${key}.${value}`, JSON.stringify(value));
      return ok(value);
    } catch (cause) {
      if (hadNoReceiver(cause)) return error('no-leader');
      throw cause;
    }
  },
  close: ({ nats }) => nats.close(),
});

/** Opens the bucket, and creates it if there is none yet. */
async function open(
  address: Address,
  _node: string,
  { nodes, config, state = {} }: Configured<ClientContext, NatsConfig>,
): Promise<OpenBucket> {
  const { Kvm } = await import('@nats-io/kv');
  const { nats, manager } = await connect(address);
  try {
    const keys = await new Kvm(manager.jetstream()).create(bucket, { replicas: replicaCount(nodes), allow_direct: config.directReads });
    state['hasBucket'] = true;
    return { nats, manager, keys };
  } catch (cause) {
    await nats.close();
    throw cause;
  }
}

async function listKeys({ manager }: OpenBucket, prefix: string): Promise<AttemptResult> {
  const { state, cluster } = await manager.streams.info(stream, { subjects_filter: `${prefix}>` });
  // Without a leader any replica answers, however far behind it is.
  if (cluster !== undefined && cluster.leader === undefined) return error('no-leader');
  return ok(Object.keys(state.subjects ?? {}).map((subject) => subject.slice(prefix.length)));
}

/** An empty value stands for none. The revision of a key without an entry is 0. */
async function read({ keys }: OpenBucket, key: string): Promise<{ value: Json; revision: number }> {
  const entry = await keys.get(key);
  return { value: entry === null || entry.length === 0 ? null : entry.json<Json>(), revision: entry?.revision ?? 0 };
}

async function writeIf({ keys }: OpenBucket, key: string, value: Json, { revision }: { revision: number }): Promise<boolean> {
  try {
    await keys.put(key, value === null ? '' : JSON.stringify(value), { previousSeq: revision });
    return true;
  } catch (cause) {
    if (isOutdated(cause)) return false;
    throw cause;
  }
}

/** Whether the key has changed since it was read, so that the server has refused the new value. */
export function isOutdated(cause: unknown): boolean {
  return hasCode(cause, ...WRONG_LAST_SEQUENCE);
}

/** Both codes are definite refusals. Newer servers use the second, which does not name the current sequence. */
const WRONG_LAST_SEQUENCE = [10_071, 10_164];
