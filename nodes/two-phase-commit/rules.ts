import { type PlantedBug, withBug } from '../../src/runtime/index.ts';
/**
 * The decisions that keep two-phase commit atomic, each as a flag. A correct node uses `correctRules`. A planted bug changes one of them, and
 * is based on a real incident.
 */
export interface Rules {
  /** Are votes and decisions written to disk? */
  readonly logs: boolean;
  /** Is a commit on disk before anybody learns of it? */
  readonly logsCommitFirst: boolean;
  /** Does a restarted coordinator know which transactions it has committed? */
  readonly remembersCommits: boolean;
  /** Is a transaction aborted if a vote is missing when the time is up? */
  readonly needsEveryVote: boolean;
  /** Does a participant that has voted yes wait for the decision, however long it takes? */
  readonly waitsForDecision: boolean;
  /** Does a participant that waits for a decision ask for it? */
  readonly asksForDecision: boolean;
  /** Does a participant ignore a `prepare` of a transaction whose outcome it knows? */
  readonly ignoresLatePrepares: boolean;
  /** Does a transaction also need the locks of accounts that it only reads? */
  readonly locksForReads: boolean;
}

const correctRules: Rules = {
  logs: true,
  logsCommitFirst: true,
  remembersCommits: true,
  needsEveryVote: true,
  waitsForDecision: true,
  asksForDecision: true,
  ignoresLatePrepares: true,
  locksForReads: true,
};

const allAlike = 'All participants of a transaction decide alike.';
const durable = 'What was committed survives a crash.';

export const plantedBugs: readonly PlantedBug<Rules>[] = [
  {
    name: 'nothing-logged',
    description: 'Votes and decisions are kept in memory only, so a node that restarts knows none of them.',
    breaks: durable,
    needs: 'a node that restarts',
    source: 'teaching code that logs nothing, MartinKalema/horizontal-scaling-convex#101',
    foundBy: ['atomic-commitment', 'constant-sum', 'linearizability'],
    replaces: { logs: false },
  },
  {
    name: 'commit-before-log',
    description: 'The coordinator announces a commit before it is on disk.',
    breaks: durable,
    needs: 'a coordinator that fails directly after a commit',
    source: 'percona/percona-xtradb-cluster#574',
    foundBy: ['atomic-commitment'],
    replaces: { logsCommitFirst: false },
  },
  {
    name: 'coordinator-forgets',
    description: 'A restarted coordinator ignores the commits in its log, and answers that those transactions were aborted.',
    breaks: allAlike,
    needs: 'a coordinator that restarts while a participant still waits for its decision',
    source: 'scalar-labs/scalardb#3650',
    foundBy: ['atomic-commitment'],
    replaces: { remembersCommits: false },
  },
  {
    name: 'timeout-commits',
    description: 'The coordinator commits when the time is up, although votes are missing.',
    breaks: 'A transaction is committed only if all participants voted yes.',
    needs: 'a participant that is down, slow or partitioned',
    source: 'apache/incubator-seata#7975',
    foundBy: ['atomic-commitment/commit-needs-votes', 'constant-sum', 'linearizability'],
    replaces: { needsEveryVote: false },
  },
  {
    name: 'abort-after-yes',
    description: 'A participant that has voted yes aborts by itself if the decision does not come soon.',
    breaks: allAlike,
    needs: 'a decision that is lost or late',
    source: 'scalar-labs/scalardb#2135 (a recovery aborts a transaction that is committed at the same time)',
    foundBy: ['atomic-commitment/same-decision'],
    replaces: { waitsForDecision: false },
  },
  {
    name: 'locks-leaked',
    description: 'A participant that missed the decision never asks for it, and keeps its locks for ever.',
    breaks: 'Every transaction ends once all nodes run and reach each other.',
    needs: 'a decision that is lost, or a coordinator that fails before it decides',
    source: 'atomix/atomix#360, greenplum-db/gpdb#8052',
    foundBy: ['liveness'],
    replaces: { asksForDecision: false },
  },
  {
    name: 'late-prepare',
    description: 'A participant votes again when the request to prepare arrives again after the decision, and takes the locks again.',
    breaks: 'A transaction takes effect once.',
    needs: 'a message that is delivered twice',
    source: 'tikv/tikv#921, tikv/tikv#10600',
    foundBy: ['constant-sum', 'linearizability'],
    replaces: { ignoresLatePrepares: false },
  },
  {
    name: 'reads-without-locks',
    description: 'A transaction that only reads ignores the locks of others, and sees one half of a transfer.',
    breaks: 'A read sees all of a transaction, or nothing of it.',
    needs: 'nothing: a read while a transfer is being committed',
    source: 'citusdata/citus#3780',
    foundBy: ['constant-sum', 'linearizability'],
    replaces: { locksForReads: false },
  },
];

/** The rules of a node with this bug planted; without a bug, those of a correct node. */
export function twoPhaseCommitRules(bug?: string): Rules {
  return withBug(correctRules, plantedBugs, bug);
}

/** Settings of one node. All nodes of a cluster should have the same. */
export interface TwoPhaseCommitConfig {
  /** How long the coordinator waits for the votes of a transaction before it aborts it. */
  readonly voteTimeoutMs: number;
  /** How often a participant that has voted yes asks for the decision. */
  readonly askIntervalMs: number;
  /** Commits are stored by Raft on a majority of the nodes. If the coordinator dies, another node takes over, and nobody waits for it. */
  readonly replicated: boolean;
}

export const defaultConfig: TwoPhaseCommitConfig = { voteTimeoutMs: 500, askIntervalMs: 100, replicated: false };

/** Describes the first error of a configuration in one sentence; undefined if there is none. */
export function configError(config: TwoPhaseCommitConfig): string | undefined {
  const wrong = (['voteTimeoutMs', 'askIntervalMs'] as const).find((name) => !(config[name] >= 1 && config[name] <= 60_000));
  return wrong === undefined ? undefined : `${wrong} must be 1 to 60000 ms, not ${config[wrong]}`;
}
