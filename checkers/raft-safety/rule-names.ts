import type { CheckerRule } from '../../src/core/index.ts';

export type RuleName =
  | 'election-safety'
  | 'leader-append-only'
  | 'log-matching'
  | 'leader-completeness'
  | 'state-machine-safety'
  | 'commit-legality'
  | 'vote-durability'
  | 'append-durability'
  | 'recovery'
  | 'monotonic'
  | 'truncation'
  | 'apply-after-commit'
  | 'exactly-once'
  | 'read-unconfirmed'
  | 'leader-lease'
  | 'membership';

/** In the order of the report. The file of each rule explains why the rule must hold. */
export const raftRules: Readonly<Record<RuleName, CheckerRule>> = {
  'election-safety': {
    holds: 'A term has at most one leader, elected by a majority whose votes were sent; no voter votes for two candidates in one term.',
    title: 'two nodes led in one term, or one that was not elected',
    why: 'A term has one leader at most, elected by a majority. Two leaders of one term both accept writes, without the writes of the other: writes that one leader acknowledged are overwritten by the other.',
    rank: 1,
  },
  'leader-append-only': {
    holds: 'A leader neither overwrites nor deletes entries of its log.',
    title: 'a leader rewrote its own log',
    why: 'A leader only appends to its log. An entry that it removes or replaces may already have been acknowledged.',
    rank: 7,
  },
  'log-matching': {
    holds: 'Entries with the same index and term are equal, and so are all entries before them.',
    anomaly: 'log matching violated',
    title: 'two logs differed where they must be the same',
    why: 'If two logs have an entry in common, all entries before it must be equal too. Otherwise the nodes end up with different data.',
    rank: 4,
    isConsequence: true,
  },
  'leader-completeness': {
    holds: 'Every leader has all entries that were committed in earlier terms, from the start of its term.',
    anomaly: 'leader completeness violated',
    title: 'a leader lacked an entry that was committed',
    why: 'A committed entry may have been acknowledged to a client, so every later leader must have it. A leader without it makes the other nodes remove it too.',
    rank: 2,
    explains: 'lost-write',
    isConsequence: true,
  },
  'state-machine-safety': {
    holds: 'All nodes apply the same entry at an index, and have the same state after it.',
    anomaly: 'state machine safety violated',
    title: 'two nodes applied different things',
    why: 'All nodes must apply the same entry at the same index. From here on clients can read different data at different nodes.',
    rank: 3,
    explains: 'stale-read',
    isConsequence: true,
  },
  'commit-legality': {
    holds:
      'A leader commits by counting only entries of its own term, once a majority holds them; a follower commits only what a leader has committed (Figure 8 of the paper).',
    title: 'an entry was committed that must not be',
    why: 'An entry may be committed only when a majority has it on disk. If it is committed too early, the client gets its answer although the write can still be lost.',
    rank: 11,
    explains: 'lost-write',
  },
  'vote-durability': {
    holds: 'A vote is on disk before another node learns of it.',
    title: 'a vote was given before it was on disk',
    why: 'After a crash a node must still know its vote. Otherwise it can vote twice in one term, and two leaders can be elected.',
    rank: 14,
  },
  'append-durability': {
    holds: 'Entries are on disk before they are acknowledged.',
    title: 'an entry was acknowledged before it was on disk',
    why: 'The leader counts an acknowledged entry as safe and answers the client. If the node then loses power, the entry is lost without notice.',
    rank: 15,
    explains: 'lost-write',
  },
  recovery: {
    holds: 'After a restart a node still has its term, its vote, and every entry that was durable or acknowledged.',
    title: 'a node forgot what it had promised',
    why: 'Other nodes rely on the terms, votes and entries that a node has sent or acknowledged, so it must still have them after a restart. Otherwise the cluster can make a second, different decision.',
    rank: 6,
    explains: 'lost-write',
  },
  monotonic: {
    holds: 'Within one boot the term, the commit index and the applied index never decrease. A stored vote stays for its whole term.',
    title: 'a term or commit index went back, or a vote was erased',
    why: 'Terms and commit indexes only increase, and a vote holds for its term. Otherwise a node has undone a decision that other nodes rely on.',
    rank: 9,
  },
  truncation: {
    holds: "A follower removes only entries that conflict with its leader's log.",
    title: 'entries were removed that must stay',
    why: 'A node may remove only entries that conflict with the leader’s log. Other entries may already have been acknowledged.',
    rank: 8,
    explains: 'lost-write',
  },
  'apply-after-commit': {
    holds: 'An entry is applied, and its write answered, only when it is committed.',
    title: 'an entry was applied before it was committed',
    why: 'An entry that is not committed can still be removed. A client that saw its effect has then seen a write that never happened.',
    rank: 10,
    explains: 'stale-read',
  },
  'exactly-once': {
    holds: "A client's write takes effect at one index only, however often it was sent.",
    title: 'a request took effect twice',
    why: 'A client that gets no answer sends its request again. The request must still take effect only once.',
    rank: 5,
    explains: 'stale-read',
  },
  'read-unconfirmed': {
    holds: 'A read is served only from a state that a leader has confirmed.',
    title: 'a read was served without confirmation',
    why: 'A node that answers without confirmation may be cut off from newer writes, so its answer may be out of date.',
    rank: 12,
    explains: 'stale-read',
  },
  'leader-lease': {
    holds: 'Nobody else is elected while a leader answers reads without asking the others.',
    title: 'another node was elected while a leader had a lease',
    why: 'During its lease, a leader answers reads alone, because nobody else can lead. If another node is elected too early, it takes writes, and the answers of the first one are out of date.',
    rank: 13,
    explains: 'stale-read',
  },
  membership: {
    holds: 'There is one change of the voters at a time. If several voters change, the former and the new ones both decide meanwhile.',
    title: 'the members changed in an unsafe way',
    why: 'While the voters change, some nodes still count among the former ones. Without a time in which both groups decide, each can elect a leader.',
    rank: 16,
  },
};

export const ruleNames: readonly RuleName[] = Object.keys(raftRules) as RuleName[];
