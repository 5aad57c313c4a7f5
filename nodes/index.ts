import type { System } from '../src/core/index.ts';
import { etcd } from './adapters/etcd/system.ts';
import { galera } from './adapters/galera/system.ts';
import { maelstrom } from './adapters/maelstrom/system.ts';
import { mariadb } from './adapters/mariadb/system.ts';
import { mongodb } from './adapters/mongodb/system.ts';
import { nats } from './adapters/nats/system.ts';
import { ovsdb } from './adapters/ovsdb/system.ts';
import { postgres } from './adapters/postgres/system.ts';
import { pysyncobj } from './adapters/pysyncobj/system.ts';
import { redis } from './adapters/redis/system.ts';
import { zookeeper } from './adapters/zookeeper/system.ts';
import { bully } from './bully/system.ts';
import { failureDetector } from './failure-detector/system.ts';
import { logicalClocks } from './logical-clocks/system.ts';
import { pbft } from './pbft/system.ts';
import { primaryBackup } from './primary-backup/system.ts';
import { raft } from './raft/system.ts';
import { ricartAgrawala } from './ricart-agrawala/system.ts';
import { shardedRaft } from './sharded-raft/system.ts';
import { twoPhaseCommit } from './two-phase-commit/system.ts';

/** The system that is used if none is named. */
export const defaultSystemName: string = raft.name;

/** The systems that Faultline knows by name. Each is in the folder of its name, from which the built program loads it when it is used. */
export const systems: ReadonlyMap<string, System> = new Map(
  [
    raft,
    shardedRaft,
    primaryBackup,
    pbft,
    twoPhaseCommit,
    ricartAgrawala,
    bully,
    failureDetector,
    logicalClocks,
    etcd,
    redis,
    nats,
    ovsdb,
    pysyncobj,
    postgres,
    mariadb,
    maelstrom,
    galera,
    mongodb,
    zookeeper,
  ].map((system) => [system.name, system]),
);
