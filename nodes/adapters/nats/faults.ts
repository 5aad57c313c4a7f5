/** The faults that one connection carries out at once. */
import { randomBytes } from 'node:crypto';
import type { ControlledCluster, Json, NodeId, ServiceFault } from '../../../src/core/index.ts';
import { addressOf, asOperator, type Connection, keyPrefix, refusal, stream } from './connection.ts';

/** Together the fillers exceed 8 MiB, above which every replica cuts its Raft log. */
const FILLER_COUNT = 20;
const FILLER_BYTES = 500_000;
/** The bucket keeps only the last value of a key, so a catch-up has both large messages and gaps. */
const FILLER_KEY_COUNT = 4;
const STEP_DOWN_MS = 2000;

export const streamUpdate: ServiceFault = {
  description: 'changes the description of the stream',
  isInstant: true,
  mayOverlap: true,
  begin: ({ host, ports }) => asOperator({ host, port: ports.client }, updateDescription),
};

export const leadershipTransfer: ServiceFault = {
  description: 'makes the leader of the stream step down in favour of another replica',
  purpose: 'leadership',
  mayOverlap: true,
  begin: ({ host, ports }) => asOperator({ host, port: ports.client }, stepDown),
};

export const snapshot: ServiceFault = {
  description: 'writes large values until the replicas replace their logs by snapshots',
  purpose: 'snapshot',
  target: 'leader',
  isInstant: true,
  minNodes: 2,
  timeoutMs: 45_000,
  begin: { control: forceSnapshot },
};

export async function updateDescription({ manager }: Connection): Promise<Json> {
  const description = `updated at ${new Date().toISOString()}`;
  await manager.streams.update(stream, { description });
  return { description };
}

async function stepDown({ nats }: Connection): Promise<Json> {
  const answer = await nats.request(`$JS.API.STREAM.LEADER.STEPDOWN.${stream}`, '', { timeout: STEP_DOWN_MS });
  const { error } = answer.json<{ error?: { description: string } }>();
  if (error !== undefined) throw refusal(error.description);
  return null;
}

async function forceSnapshot(cluster: ControlledCluster): Promise<Json> {
  const [leader = ''] = cluster.targets;
  const away = await asOperator(addressOf(cluster, leader, 'client'), writeFillers);
  // A leader sends entries without waiting for a follower, so a connection that outlasts a partition would still deliver them all.
  for (const node of cluster.nodes.filter((each) => away.includes(each))) cluster.resetConnections(node);
  return { writtenBytes: FILLER_COUNT * FILLER_BYTES };
}

/** Returns the followers that have missed the fillers. */
async function writeFillers({ manager }: Connection): Promise<NodeId[]> {
  const { config } = await manager.streams.info(stream);
  if (!config.subjects.includes(`${keyPrefix}>`)) throw refusal('the watchers of the stream would see the large values');
  // Newer servers compress large entries, so the bytes are random.
  const filler = randomBytes(FILLER_BYTES);
  for (let i = 0; i < FILLER_COUNT; i += 1) await manager.jetstream().publish(`${keyPrefix}filler.${i % FILLER_KEY_COUNT}`, filler);
  const { cluster } = await manager.streams.info(stream);
  return (cluster?.replicas ?? []).filter(({ lag }) => lag >= FILLER_COUNT).map(({ name }) => name);
}
