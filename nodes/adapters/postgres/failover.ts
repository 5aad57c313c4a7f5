/**
 * Replaces the primary as a careful operator would. With synchronous replication this must lose no acknowledged commit: each one is on at
 * least one standby, the old primary is fenced first, and the standby with the most WAL is promoted.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { ControlledCluster, Json, JsonObject, NodeId, ServiceFault } from '../../../src/core/index.ts';
import { ask } from './client.ts';
import { designatedPrimary, RETRY_MS, WAL_SEGMENT_MIB } from './server.ts';

export const failover: ServiceFault = {
  description:
    'partitions and then kills the primary, promotes the standby with the most WAL, and rebuilds the old primary and any standby that cannot catch up',
  target: 'leader',
  isolates: true,
  rebuilds: true,
  minNodes: 2,
  begin: { control: failOverAlone },
};

async function failOverAlone(cluster: ControlledCluster): Promise<Json> {
  const { state, targets } = cluster;
  if (state['isFailingOver'] === true) throw refusal('another failover is in progress');
  if (!targets.includes(designatedPrimary(cluster)))
    throw refusal(`the primary is ${designatedPrimary(cluster)}, not ${targets.join(' or ')}`);
  if (cluster.nodes.length === 1) throw refusal('there is no standby');
  state['isFailingOver'] = true;
  try {
    return await failOver(cluster, designatedPrimary(cluster));
  } finally {
    state['isFailingOver'] = false;
  }
}

async function failOver(cluster: ControlledCluster, old: NodeId): Promise<Json> {
  const standbys = cluster.nodes.filter((node) => node !== old);
  // A standby that is being rebuilt still needs the primary.
  for (const standby of standbys) await cluster.whenUp(standby);
  cluster.isolate(old);
  await delay(Number(cluster.config['failoverDelayMs']), undefined, { signal: cluster.signal });
  await cluster.kill(old);
  // WAL that arrived after the choice would take a standby past the point where the new timeline forks.
  cluster.resetConnections(old);
  cluster.heal(old);

  const positions: Record<NodeId, number> = {};
  for (const standby of standbys) positions[standby] = Number((await askUntil(cluster, standby, position, 'settled'))['lsn']);
  const promoted = standbys.reduce((best, node) => ((positions[node] ?? 0) > (positions[best] ?? 0) ? node : best));
  cluster.state['primary'] = promoted;
  await askUntil(cluster, promoted, promotion, 'promoted');
  const segment = String((await askUntil(cluster, promoted, oldestSegment, 'listed'))['name']);
  const stranded = standbys.filter((node) => node !== promoted && isStranded(positions[node] ?? 0, segment));
  for (const node of [old, ...stranded]) await cluster.rebuild(node);
  return { promoted, positions };
}

/**
 * Whether a standby needs WAL from before the primary's oldest segment, and so can never catch up: a copy by `pg_basebackup` has none from
 * before the copy. After the timeline, a segment's name has the upper 32 bits of its position, and its number within them.
 */
export function isStranded(position: number, segment: string): boolean {
  const upper = Number.parseInt(segment.slice(0, 8), 16);
  const number = Number.parseInt(segment.slice(8), 16);
  return position < upper * 2 ** 32 + number * WAL_SEGMENT_MIB * 2 ** 20;
}

const oldestSegment = "select min(substr(name, 9)) as name, count(*) > 0 as listed from pg_ls_waldir() where name ~ '^[0-9A-F]{24}$'";

/**
 * A standby that has just restarted knows how much WAL it has only once it has replayed all of it, and waits for more. Only version 12 has
 * `RecoveryWalAll`.
 */
const position = `
  select (greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0')::float8 as lsn,
    not exists (select from pg_stat_wal_receiver) and exists (
      select from pg_stat_activity where backend_type = 'startup'
        and wait_event in ('RecoveryWalAll', 'RecoveryWalStream', 'RecoveryRetrieveRetryInterval')
    ) as settled`;

const promotion = 'select case when pg_is_in_recovery() then pg_promote(true, 1) else true end as promoted';

/** Repeats a statement until this column of its result is true. Other faults may kill or pause the node meanwhile. */
async function askUntil(cluster: ControlledCluster, node: NodeId, statement: string, column: string): Promise<JsonObject> {
  const { host, signal } = cluster;
  for (;;) {
    await cluster.whenUp(node);
    const row = await ask({ host, port: cluster.ports(node).client }, statement, signal).catch(() => undefined);
    if (row?.[column] === true) return row;
    await delay(RETRY_MS, undefined, { signal });
  }
}

function refusal(reason: string): Error {
  return Object.assign(new Error(reason), { status: 409 });
}
