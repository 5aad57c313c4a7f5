/**
 * The decisions that keep a primary and its backups safe, each as a small function or a flag. A correct node uses `correctRules`. A planted
 * bug replaces one of them, and is named after a real incident.
 */
import { type JsonObject, majorityOf, type PlantedBug } from '../../src/runtime/index.ts';

export interface Rules {
  /** How many nodes must have a command on disk before it takes effect and its client is answered. */
  holdersNeeded(nodeCount: number): number;
  /** Does a backup that lacks commands ask for them before it takes the next ones? */
  readonly waitsForMissing: boolean;
  /** Does a new primary first take over the newest log of a majority? */
  readonly takesNewestLog: boolean;
  /** Does the primary confirm that it still is the primary before it answers a read? */
  readonly readsAreConfirmed: boolean;
}

const correctRules: Rules = {
  holdersNeeded: majorityOf,
  waitsForMissing: true,
  takesNewestLog: true,
  readsAreConfirmed: true,
};

const answersFromOneDisk: Partial<Rules> = { holdersNeeded: () => 1 };

export const plantedBugs: readonly PlantedBug<Rules>[] = [
  {
    name: 'asynchronous-replication',
    description:
      'A write is acknowledged as soon as one node has it, as with the setting `replication: asynchronous`, so a failover can lose it.',
    source: 'superfly/litefs#282, opensearch-project/OpenSearch#21456',
    foundBy: ['linearizability'],
    replaces: answersFromOneDisk,
  },
  {
    name: 'promotion-without-catch-up',
    description: 'A backup becomes the primary with its own log, even if commands are missing.',
    source: 'openark/orchestrator#88 (a replica is promoted before it has read its relay log)',
    foundBy: ['linearizability'],
    replaces: { takesNewestLog: false },
  },
  {
    name: 'gap-ignored',
    description: 'A backup that has missed commands appends the next ones directly to its log, and acknowledges them.',
    source: 'pragmaticalabs/pragmatica#260, eloqdata/tx_service#498',
    foundBy: ['linearizability'],
    replaces: { waitsForMissing: false },
  },
  {
    name: 'old-primary-reads',
    description: 'The primary answers reads from its own state, even if the other nodes already have another primary.',
    source: 'stale reads in MongoDB (Jepsen 2015), yugabyte/yugabyte-db#16',
    foundBy: ['linearizability'],
    replaces: { readsAreConfirmed: false },
  },
];

/** The rules of a node with these settings and this bug planted; undefined if there is no such bug. */
export function primaryBackupRules(replication: Replication, bug?: string): Rules | undefined {
  const planted = plantedBugs.find(({ name }) => name === bug);
  if (bug !== undefined && planted === undefined) return undefined;
  return { ...correctRules, ...(replication === 'asynchronous' ? answersFromOneDisk : {}), ...planted?.replaces };
}

/** Settings of one node. All nodes of a cluster should have the same. */
export interface PrimaryBackupConfig {
  /**
   * When the primary answers a write. `synchronous`: once a majority of the nodes has it on disk, so that it survives every failover.
   * `asynchronous`: once one node has it on disk. This is faster, but a failover loses writes that no other node has yet.
   */
  readonly replication: Replication;
  /** Interval of the primary's heartbeats. */
  readonly heartbeatMs: number;
  /** How long a backup waits for the primary before it tries to replace it. Each wait is drawn from this range, both ends included. */
  readonly failoverMs: readonly [number, number];
}

type Replication = 'synchronous' | 'asynchronous';

export const defaultConfig: PrimaryBackupConfig = { replication: 'synchronous', heartbeatMs: 50, failoverMs: [150, 300] };

/** Reads the settings of a plan and adds the defaults. `configError` checks the result. */
export function readConfig(settings: JsonObject): PrimaryBackupConfig {
  return { ...defaultConfig, ...settings } as PrimaryBackupConfig;
}

/** Describes the first error of a configuration in one sentence; undefined if there is none. */
export function configError({ replication, heartbeatMs, failoverMs }: PrimaryBackupConfig): string | undefined {
  const [least, most] = Array.isArray(failoverMs) ? failoverMs : [0, 0];
  if (replication !== 'synchronous' && replication !== 'asynchronous')
    return `replication must be synchronous or asynchronous, not ${String(replication)}`;
  if (!(heartbeatMs >= 1 && heartbeatMs <= 60_000)) return `the heartbeat must be 1 to 60000 ms, not ${heartbeatMs}`;
  if (!(least > heartbeatMs && most >= least && most <= 600_000))
    return `the failover time must be a range in ms that begins above the heartbeat (${heartbeatMs}) and ends by 600000, not ${least}-${most}`;
  return undefined;
}
