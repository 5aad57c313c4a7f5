/**
 * The published bugs of `npm run bench -- released`. A bug stays in this table even if no run finds
 * it. The choice of bugs and their symptoms are model-labelled.
 */
import { type Symptom, shows, type Violation } from './symptoms.ts';

export interface Release {
  /** A package of Debian 12 must be installed. One of conda-forge is fetched. */
  readonly from: 'debian' | 'conda-forge';
  readonly version: string;
}

export interface Bug {
  readonly name: string;
  /**
   * `by its report`: before any run of Faultline had looked for the bug.
   * `known beforehand`: Faultline had found the bug, or was changed to find it.
   * `by the rule`: the rule in `bench/README.md` chose it for development.
   * `held out`: that rule chose it to run only after `file-points` and `overlapping-tasks` were finished.
   */
  readonly chosen: 'by its report' | 'known beforehand' | 'by the rule' | 'held out';
  readonly report: string;
  readonly summary: string;
  /** A violation counts as the bug only if it shows one of these. */
  readonly symptoms: readonly Symptom[];
  readonly system: 'etcd' | 'galera' | 'nats' | 'ovsdb' | 'postgres' | 'pysyncobj' | 'redis' | 'zookeeper';
  /** The options of `faultline run` that say what the report is about. None names a fault. */
  readonly options: readonly string[];
  readonly buggy: Release;
  /** The first release with the fix, according to the report or the changelog. */
  readonly fixedIn?: string;
  /** A release without the bug, if Debian or conda-forge has one. */
  readonly control?: Release;
}

const lostWrite = ['lost-write', 'missed-write', 'lost-element', 'lost-enqueue', 'acknowledged-write-lost'];
export const failedStart: readonly string[] = ['node-died', 'did-not-come-back', 'log-pattern'];
export const crashed: readonly string[] = ['node-died', 'log-pattern'];
export const stuck: readonly string[] = ['no-convergence', 'no-answer', 'no-recovery', 'core-stuck'];

/** etcd has begun to install a snapshot, and has neither finished nor started again. */
const unfinishedRestore = /(?<!finished )restoring mvcc store(?!.*(?:(?:restored|finished restoring) mvcc store|etcd[ -]version))/is;
/** A follower of ZooKeeper has skipped transactions. It also warns, harmlessly, at its first one and at the first of an epoch. */
const skippedByFollower = /Got zxid 0x[\da-f]+(?<!00000001) expected 0x[\da-f]{9}/;
/** A follower's log ends within the gap of its leader, who cuts it back to an earlier epoch. The last eight digits count within an epoch. */
const truncatedIntoGap = /peerLastZxid=0x([\da-f]+)[\da-f]{8}\n(?:.*\n){0,5}?.*Sending TRUNC zxid=0x(?!\1[\da-f]{8}\b)/;
const gapInLog = new RegExp(`${skippedByFollower.source}|${truncatedIntoGap.source}`);
/** A node of OVSDB refuses to add the server that it knows as its leader. So that leader still asks to join. */
const leaderAsksToJoin =
  /server (\w+) is leader for term \d+\n(?:(?!.*(?:is leader for term|starting election|elected leader)).*\n)*?.*adding \1 \(.* failed \(not leader\)/;

/** The eleven bugs for which the benchmark has a target. */
export const targetBugs: readonly Bug[] = [
  {
    name: 'etcd-snapshot-order',
    chosen: 'by its report',
    report: 'https://github.com/etcd-io/etcd/issues/10219',
    summary: 'a member that is killed while it stores a received snapshot never starts again',
    symptoms: [{ findings: failedStart, logged: /state\.commit \d+ is out of range/ }],
    system: 'etcd',
    options: ['--nodes', '3'],
    buggy: { from: 'conda-forge', version: '3.4.7' },
    fixedIn: '3.4.8',
    control: { from: 'conda-forge', version: '3.4.9' },
  },
  {
    name: 'etcd-restore-deadlock',
    chosen: 'by its report',
    report: 'https://github.com/etcd-io/etcd/pull/11817',
    summary: 'a member that installs a snapshot during a compaction stops applying writes',
    symptoms: [{ findings: stuck, logged: unfinishedRestore }],
    system: 'etcd',
    options: ['--nodes', '3'],
    buggy: { from: 'conda-forge', version: '3.4.7' },
    fixedIn: '3.4.8',
    control: { from: 'conda-forge', version: '3.4.9' },
  },
  {
    name: 'etcd-paused-read',
    chosen: 'by its report',
    report: 'https://github.com/etcd-io/etcd/issues/20418',
    summary: 'a linearizable read is stale after a pause',
    symptoms: [{ findings: ['stale-read', 'missed-write'], fault: 'pause' }],
    system: 'etcd',
    options: ['--nodes', '3'],
    buggy: { from: 'debian', version: '3.4.23' },
    fixedIn: '3.4.42',
    // The bug came with 3.4.20.
    control: { from: 'conda-forge', version: '3.4.16' },
  },
  {
    name: 'redis-manifest',
    chosen: 'by its report',
    report: 'https://github.com/redis/redis/pull/10737',
    summary: 'a power cut undoes the rename of the manifest that lists the files of the log',
    symptoms: [
      { findings: lostWrite, fault: 'power-cut' },
      {
        findings: failedStart,
        fault: 'power-cut',
        logged: /append log file \S+ doesn't exist|Unable to obtain the AOF file .*No such file/,
      },
    ],
    system: 'redis',
    options: ['--nodes', '1', '--world', 'namespaces'],
    buggy: { from: 'conda-forge', version: '7.0.0' },
    fixedIn: '7.0.3',
    control: { from: 'conda-forge', version: '7.0.4' },
  },
  {
    name: 'zookeeper-diff-sync',
    chosen: 'by its report',
    report: 'https://github.com/apache/zookeeper/pull/2111',
    summary: 'a follower that restarts just after it has caught up loses committed writes',
    symptoms: [{ findings: lostWrite, logged: /Getting a diff from the leader/, notLogged: gapInLog }],
    system: 'zookeeper',
    options: ['--nodes', '3'],
    buggy: { from: 'debian', version: '3.8.0' },
    fixedIn: '3.8.4',
  },
  {
    name: 'postgres-write-skew',
    chosen: 'known beforehand',
    report: 'https://jepsen.io/analyses/postgresql-12.3',
    summary: 'serializable transactions show write skew',
    symptoms: [{ findings: ['g2-item'] }],
    system: 'postgres',
    options: ['--nodes', '1', '--workload', 'list-append'],
    buggy: { from: 'conda-forge', version: '12.3' },
    fixedIn: '12.4',
    control: { from: 'conda-forge', version: '13.2' },
  },
  {
    name: 'etcd-early-ack',
    chosen: 'known beforehand',
    report: 'https://github.com/etcd-io/etcd/issues/14370',
    summary: 'a single member acknowledges a write before its log is synced',
    symptoms: [{ findings: lostWrite }],
    system: 'etcd',
    options: ['--nodes', '1', '--world', 'namespaces'],
    buggy: { from: 'conda-forge', version: '3.4.16' },
    fixedIn: '3.4.21',
    control: { from: 'debian', version: '3.4.23' },
  },
  {
    name: 'etcd-watch-delete',
    chosen: 'known beforehand',
    report: 'https://github.com/etcd-io/etcd/issues/18089',
    summary: 'a watch misses the delete at the revision of a compaction',
    symptoms: [{ findings: ['missed-event'] }],
    system: 'etcd',
    options: ['--nodes', '3', '--workload', 'watch'],
    buggy: { from: 'debian', version: '3.4.23' },
    fixedIn: '3.4.34',
  },
  {
    name: 'nats-conditional-writes',
    chosen: 'known beforehand',
    report: 'https://github.com/nats-io/nats-server/issues/4320',
    summary: 'two conditional writes of the same revision both succeed',
    symptoms: [{ findings: ['lost-write'], message: /An acknowledged write is lost, one of two/ }],
    system: 'nats',
    options: ['--nodes', '3', '--workload', 'register'],
    buggy: { from: 'debian', version: '2.9.10' },
    fixedIn: '2.9.21',
  },
  {
    name: 'zookeeper-gap-in-log',
    chosen: 'known beforehand',
    report: 'https://github.com/apache/zookeeper/pull/314',
    summary: 'a leader that once caught up by snapshot passes the gap in its log on to a follower',
    symptoms: [{ findings: [...lostWrite, 'stale-read', 'no-convergence'], logged: gapInLog }],
    system: 'zookeeper',
    // Two servers must miss writes that a majority commits.
    options: ['--nodes', '5'],
    buggy: { from: 'debian', version: '3.8.0' },
  },
  {
    name: 'galera-lost-update',
    chosen: 'known beforehand',
    report: 'https://jepsen.io/blog/2026-03-16-mariadb-galera-cluster-12.1.2',
    summary: 'transactions on different nodes lose updates at repeatable read',
    symptoms: [{ findings: ['lost-update'] }],
    system: 'galera',
    options: ['--nodes', '3', '--isolation', 'repeatable-read'],
    buggy: { from: 'debian', version: '10.11' },
  },
];

/** All bugs but those of `held-out.ts`. */
export const bugs: readonly Bug[] = [
  ...targetBugs,
  {
    name: 'etcd-misdirected-message',
    chosen: 'by the rule',
    report: 'https://github.com/etcd-io/etcd/issues/17081',
    summary: 'a member crashes on a heartbeat that was meant for another member',
    // A member that has lost synced entries ends with the same words.
    symptoms: [{ findings: failedStart, logged: /tocommit\(\d+\) is out of range \[lastIndex\(\d+\)\]/ }],
    system: 'etcd',
    options: ['--nodes', '3'],
    buggy: { from: 'debian', version: '3.4.23' },
    fixedIn: '3.4.32',
  },
  {
    name: 'nats-shutdown-panic',
    chosen: 'by the rule',
    report: 'https://github.com/nats-io/nats-server/pull/3830',
    summary: 'a server crashes if a peer asks about a stream while JetStream shuts down',
    symptoms: [{ findings: crashed, logged: /nil pointer dereference\n(?:.*\n){0,12}?.*\(\*jetStream\)\.isGroupLeaderless\(0x0\b/ }],
    system: 'nats',
    options: ['--nodes', '3'],
    buggy: { from: 'debian', version: '2.9.10' },
    fixedIn: '2.9.12',
  },
  {
    name: 'zookeeper-unresolved-address',
    chosen: 'by the rule',
    report: 'https://github.com/apache/zookeeper/pull/2040',
    summary: 'a server whose own name did not resolve at its start is elected, but can never lead',
    symptoms: [{ findings: [...stuck, 'did-not-come-back'], logged: /Couldn't bind to \S+\n.*SocketException: Unresolved address/ }],
    system: 'zookeeper',
    options: ['--nodes', '3'],
    buggy: { from: 'debian', version: '3.8.0' },
    fixedIn: '3.8.4',
  },
  {
    name: 'ovsdb-joining-leader',
    chosen: 'by the rule',
    report: 'https://github.com/openvswitch/ovs/commit/4136cd27ffd594e9a9ba1ef4bc7a77adff3c0fc1',
    summary: 'a server that is elected before it knows that it has joined leads, but serves no write',
    symptoms: [{ findings: [...stuck, 'did-not-come-back'], logged: leaderAsksToJoin }],
    system: 'ovsdb',
    options: ['--nodes', '3'],
    buggy: { from: 'debian', version: '3.1.0' },
    fixedIn: '3.1.5',
  },
  {
    name: 'pysyncobj-large-entry',
    chosen: 'by the rule',
    report: 'https://github.com/bakwc/PySyncObj/pull/199',
    summary: 'a node stops working if an entry does not fit into its journal after one doubling',
    symptoms: [{ findings: [...crashed, ...stuck], logged: /IndexError: mmap slice assignment is wrong size/ }],
    system: 'pysyncobj',
    options: ['--nodes', '3'],
    buggy: { from: 'debian', version: '0.3.11' },
    fixedIn: '0.3.16',
  },
  {
    name: 'etcd-removed-learner',
    chosen: 'known beforehand',
    report: 'https://github.com/etcd-io/etcd/commit/3374e27f1',
    summary: 'a member crashes if two clients remove the same learner at once',
    // etcd reaches this code only with `--strict-reconfig-check`, its default.
    symptoms: [{ findings: crashed, logged: /nil pointer dereference\n(?:.*\n){0,4}?.*\(\*EtcdServer\)\.mayRemoveMember\(/ }],
    system: 'etcd',
    options: ['--nodes', '3'],
    buggy: { from: 'debian', version: '3.4.23' },
    fixedIn: '3.6.0',
  },
  {
    name: 'etcd-removed-status',
    chosen: 'known beforehand',
    report: 'https://github.com/etcd-io/etcd/issues/21966',
    summary: 'a member crashes if it is asked for its status just as it is removed',
    symptoms: [{ findings: crashed, logged: /\(\*RaftCluster\)\.IsLocalMemberLearner\(/ }],
    system: 'etcd',
    options: ['--nodes', '3'],
    buggy: { from: 'conda-forge', version: '3.4.7' },
  },
];

/** Whether the violation is a bug that no release has fixed. A control has such a bug too, so that is no false alarm. */
export function isUnfixedBug(violation: Violation, system: Bug['system']): boolean {
  const unfixed = bugs.filter((bug) => bug.system === system && bug.fixedIn === undefined);
  return unfixed.some(({ symptoms }) => symptoms.some((symptom) => shows(violation, symptom)));
}
