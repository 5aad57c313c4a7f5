import { type PlantedBug, withBug } from '../../src/runtime/index.ts';
/** The decisions of the bully algorithm. A correct node uses `correctRules`. A planted bug replaces one of them. */
export interface Rules {
  /** What a node does when it starts: it holds an election, waits for a leader, or leads. */
  readonly atStart: 'elect' | 'wait' | 'lead';
  /** Does a node take the leadership from one with a lower name? */
  readonly bullies: boolean;
  /** Does a leader give way to a node with a higher name? */
  readonly givesWay: boolean;
  /** Does a node hold an election if it no longer hears the leader, or if nobody leads? */
  readonly noticesSilence: boolean;
  /** How long a node waits for answers, in ms. `timeoutMs`: the longest time in which a node that runs answers. */
  answerMs(timeoutMs: number): number;
  /** The epoch of a new leader. `seen`: the highest epoch that it knows. `rank`: its place among the `count` nodes, from 0. */
  nextEpoch(seen: number, rank: number, count: number): number;
}

const correctRules: Rules = {
  atStart: 'elect',
  bullies: true,
  givesWay: true,
  noticesSilence: true,
  answerMs: (timeoutMs) => timeoutMs,
  // No two nodes share an epoch, even if neither knows that of the other: epoch e belongs to the node with rank e mod count.
  nextEpoch: (seen, rank, count) => (Math.floor(seen / count) + 1) * count + rank,
};

const oneLeader = 'At most one node leads at a time.';
const highestLeads = 'In the end, the live node with the highest name leads, and all others follow it.';

export const plantedBugs: readonly PlantedBug<Rules>[] = [
  {
    name: 'rejoins-as-leader',
    description: 'A node that starts takes itself for the only one, and leads without asking the others.',
    breaks: oneLeader,
    needs: 'A node that restarts while another one leads',
    source: 'nirvik/iWant#1 (two leaders after a rejoin)',
    foundBy: ['leader-election/two-leaders'],
    replaces: { atStart: 'lead' },
  },
  {
    name: 'old-leader-stays',
    description: 'A leader goes on when a node with a higher name takes over.',
    breaks: oneLeader,
    needs: 'The restart of a node with a higher name than the leader',
    source: 'camunda/camunda#2466 (the old leader never steps down when another one rejoins)',
    foundBy: ['leader-election/two-leaders', 'liveness'],
    replaces: { givesWay: false },
  },
  {
    name: 'lower-leader-accepted',
    description: 'A node that starts waits for a leader, and follows it even if its own name is higher.',
    breaks: highestLeads,
    needs: 'A leader that is down until the others have another one',
    source: 'basho/riak_repl#19 (no election takes place after nodes have found each other again)',
    foundBy: ['liveness'],
    replaces: { atStart: 'wait', bullies: false },
  },
  {
    name: 'silence-unnoticed',
    description: 'A node that follows a leader, or waits for one, never checks whether that node is still alive.',
    breaks: highestLeads,
    needs: 'A leader that dies',
    source: 'teaching code that stores `last_heartbeat` and holds no election because of it',
    foundBy: ['liveness'],
    replaces: { noticesSilence: false },
  },
  {
    name: 'impatient-election',
    description: 'A node waits for answers for a hundredth of the time that they may take.',
    breaks: oneLeader,
    needs: 'An answer that is a little slow',
    source: 'cojen/TuplDB#70 (a node that misses a few answers elects itself)',
    foundBy: ['leader-election/two-leaders'],
    replaces: { answerMs: (timeoutMs) => timeoutMs / 100 },
  },
  {
    name: 'epoch-counted',
    description: 'A new leader adds 1 to the last epoch that it knows. A node that has restarted knows none.',
    breaks: 'An epoch has one leader.',
    needs: 'A restart of all nodes, after which another one leads first',
    source: 'teaching code that adds 1 to `current_term`; Bisonai/orakl#2287 (two leaders with the same term)',
    foundBy: ['leader-election/one-per-epoch'],
    replaces: { nextEpoch: (seen) => seen + 1 },
  },
];

/** The rules of a node, with this bug planted if one is given. */
export function bullyRules(bug?: string): Rules {
  return withBug(correctRules, plantedBugs, bug);
}
