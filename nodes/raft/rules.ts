import type { Json, NodeId } from '../../src/runtime/index.ts';
import type { ClientCommand } from '../../src/state-machine/index.ts';
import type { LogEntry } from './log.ts';
import { isMajority, type Members } from './members.ts';

/**
 * Raft's decisions, each as a small function over plain values. The reference node uses `correctRules`; each planted bug in `bugs.ts` has
 * another version of one of them. Section numbers refer to Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm"
 * (2014), or to Ongaro's thesis.
 */
export interface Rules {
  // Elections

  /** May a voter that is in the candidate's term vote for it? (5.2, 5.4.1) */
  mayGrantVote(ballot: Ballot): boolean;
  /** The vote that a node keeps when it stops being a candidate or a leader in the same term. (5.2: one vote in each term) */
  voteKept(votedFor: NodeId | null): NodeId | null;
  /** Whom a new candidate has voted for in its term. (5.2) */
  ownVote(candidate: NodeId): NodeId | null;
  /** The votes with which a candidate begins, after these nodes have promised theirs. (thesis 9.6) */
  firstVotes(promised: readonly NodeId[]): readonly NodeId[];
  /** Does a reply count as a vote for the candidate? (5.2) */
  isVote(reply: { readonly term: number; readonly granted: boolean }, term: number): boolean;
  /** Do these votes, in the order of their arrival, elect the candidate? (5.2) */
  isElected(votes: readonly NodeId[], members: Members): boolean;
  /** Does a node ask whether it would be elected before it raises its term? (thesis 9.6) */
  readonly asksBeforeElection: boolean;
  /** Does a node refuse to replace a leader that it has heard from recently? (thesis 4.2.3) */
  isProtected(leaderIsFresh: boolean): boolean;
  /** Must a leader follow if it learns of a newer term? (5.1) */
  readonly newTermEndsLeadership: boolean;
  /** Does a node learn of newer terms from replies too? (5.1) */
  readonly learnsTermsFromReplies: boolean;
  /** The term in the answer to a request for a vote, which may have brought the voter into a new term. (5.2) */
  termOfVote(before: number, now: number): number;
  /** Does a message of the leader stop the election timer that is running, and start a new one? (5.2) */
  readonly heartbeatRestartsTimer: boolean;

  // Durability

  /** Are votes and terms written to disk? (5.1: persistent state) */
  readonly recordsVotes: boolean;
  /** Does a message wait until the term and the vote that it depends on are durable? (5.1) */
  readonly votesDurableBeforeReply: boolean;
  /** Does a follower acknowledge entries only when they are durable? (5.3) */
  readonly entriesDurableBeforeAck: boolean;
  /** Does a leader count its own entries only when they are durable? (5.3) */
  readonly ownEntriesDurableBeforeCommit: boolean;
  /** How long entries may stay unsynced. 0: an fsync follows every write. */
  readonly entrySyncDelayMs: number;
  /** Does a node go on after its disk has refused a write? It then acknowledges what is not there. */
  readonly ignoresFailedWrites: boolean;

  // Replication

  /** Does an append come from a leader that was replaced? (5.1) */
  isFromOldLeader(messageTerm: number, term: number): boolean;
  /** Do the logs agree up to the entry before an append, whose terms are these? (5.3) */
  logsAgree(ownTerm: number, leaderTerm: number): boolean;
  /** From which index on must a follower remove its own entries because of an append? Undefined if nothing conflicts. (5.3) */
  firstToRemove(conflict: AppendView): number | undefined;
  /** Up to which index does a follower acknowledge the leader's log, after an append up to `lastNew`? (5.3) */
  acknowledged(lastNew: number, lastIndex: number): number;
  /**
   * The round with which a follower refuses an append of an earlier term. The refusal is in the current term, in which the sender may lead
   * again, so it must not look like an answer to one of its new rounds.
   */
  roundOfRefusal(round: number): number;
  /** Does a reply answer an append of this term? (5.1) */
  isCurrentReply(replyTerm: number, term: number): boolean;
  /** After which time without an answer does a leader send entries again, if it should after `timeoutMs`? (5.3) */
  sendsAgainAfterMs(timeoutMs: number): number;
  /** The removed entries that a follower puts behind the leader's. (5.3: all that follow a conflict are removed) */
  keptTail(removed: readonly LogEntry[], receivedCount: number): readonly LogEntry[];
  /** A peer's match index after it has refused an append. `proposed`: the index after which it asks the leader to continue. (5.3) */
  matchIndexAfterRefusal(known: number, proposed: number): number;
  /**
   * May a node start with a log in which complete records follow a damaged one? A crash is not the cause then, and the damaged record may be
   * committed.
   */
  readonly startsWithDamagedLog: boolean;

  // Commits and clients

  /** May the leader commit up to this entry, which a majority holds? (5.3, 5.4.2) */
  mayCommit(entryTerm: number, currentTerm: number): boolean;
  /** How many of these voters must hold an entry before it is committed? (5.3) */
  quorum(voterCount: number): number;
  /** Who counts for a majority? (6: not those who only learn) */
  electorate(members: Members): readonly NodeId[];
  /** Up to which index may a follower commit, after an append up to `lastNew`? (5.3) */
  followerCommit(leaderCommit: number, lastNew: number, lastIndex: number): number;
  /** The command that a leader puts into its log for a client's. `read` shows what the leader has applied so far. (5.3) */
  proposal(command: ClientCommand, read: (key: string) => Json): ClientCommand;
  /** Is a write of this kind answered before it is committed? (5.3: only once it is applied) */
  isAnsweredAtOnce(kind: ClientCommand['kind']): boolean;
  /** Is the entry that was committed the one that this leader proposed for the client? (8) */
  isOwnEntry(proposedTerm: number, entryTerm: number): boolean;
  /**
   * The error that a deposed leader answers to writes that it has not committed. Another leader may still commit them. Undefined: it answers
   * when their places in the log are committed.
   */
  readonly errorWhenDeposed: 'leadership-lost' | 'not-leader' | undefined;
  /** Was this write applied already? (8: client sessions) */
  isDuplicate(lastSequence: number, sequence: number): boolean;

  // Reads

  /** Must this node ask for the index of a read first? Otherwise it answers from its own state, which may be old. (8) */
  asksForReadIndex(isLeader: boolean): boolean;
  /** May a leader use its commit index for reads, if the last committed entry is of this term? (8) */
  knowsCommitIndex(lastCommittedTerm: number, term: number): boolean;
  /** Has a node applied enough to answer a read with this index? (8) */
  mayAnswer(readIndex: number, appliedIndex: number): boolean;
  /** The id of a read, which its reply repeats. */
  readId(node: NodeId, boot: number, count: number): string;
  /** When a lease begins that a majority has granted by answering a heartbeat. (thesis 6.4.1) */
  leaseBegins(sentAt: number, answeredAt: number): number;
  /** Does a leader keep its lease after it has asked another node to lead? (thesis 6.4.1) */
  readonly leaseOutlastsTransfer: boolean;
  /** Does a restarted node wait until the lease of a leader is over that it may have protected? (thesis 6.4.1) */
  readonly leaseOutlastsRestart: boolean;

  // Snapshots and members

  /** Has a node already applied the last entry of a leader's snapshot? (7) */
  isOldSnapshot(lastIndex: number, commitIndex: number): boolean;
  /** Does the log continue a snapshot whose last entry has this hash? (7) */
  continuesSnapshot(ownHash: string, hash: string): boolean;
  /** Does a snapshot contain the clients' sessions? (8) */
  readonly snapshotsHaveSessions: boolean;
  /** Is the entry about the members committed, so that the next one may follow? (6) */
  isSettled(members: Members, commitIndex: number): boolean;
  /** Must former and new voters decide together during a change? (6) */
  readonly changesAreJoint: boolean;
}

interface Ballot {
  readonly votedFor: string | null;
  readonly candidate: string;
  readonly candidateLastTerm: number;
  readonly candidateLastIndex: number;
  readonly voterLastTerm: number;
  readonly voterLastIndex: number;
}

interface AppendView {
  readonly previousIndex: number;
  /** Terms of the received entries. */
  readonly terms: readonly number[];
  readonly lastIndex: number;
  readonly commitIndex: number;
  /** The term of the follower's own entry, for an index it has. */
  termAt(index: number): number;
}

export const correctRules: Rules = {
  mayGrantVote: (ballot) => isFree(ballot) && isUpToDate(ballot),
  voteKept: (votedFor) => votedFor,
  ownVote: (candidate) => candidate,
  firstVotes: () => [],
  isVote: (reply, term) => reply.granted && reply.term === term,
  isElected: (votes, members) => isMajority(members, (node) => votes.includes(node)),
  asksBeforeElection: true,
  isProtected: (leaderIsFresh) => leaderIsFresh,
  newTermEndsLeadership: true,
  learnsTermsFromReplies: true,
  termOfVote: (_, now) => now,
  heartbeatRestartsTimer: true,

  recordsVotes: true,
  votesDurableBeforeReply: true,
  entriesDurableBeforeAck: true,
  ownEntriesDurableBeforeCommit: true,
  entrySyncDelayMs: 0,
  ignoresFailedWrites: false,

  isFromOldLeader: (messageTerm, term) => messageTerm < term,
  logsAgree: (ownTerm, leaderTerm) => ownTerm === leaderTerm,
  // Only a conflict removes entries: an append may be delayed, and may end before entries that have arrived since.
  firstToRemove: ({ previousIndex, terms, lastIndex, termAt }) => {
    for (const [offset, term] of terms.entries()) {
      const index = previousIndex + 1 + offset;
      if (index > lastIndex) return undefined;
      if (termAt(index) !== term) return index;
    }
    return undefined;
  },
  sendsAgainAfterMs: (timeoutMs) => timeoutMs,
  keptTail: () => [],
  // The log may have more entries, which the leader does not know.
  acknowledged: (lastNew) => lastNew,
  roundOfRefusal: () => 0,
  isCurrentReply: (replyTerm, term) => replyTerm === term,
  matchIndexAfterRefusal: (known) => known,
  startsWithDamagedLog: false,

  // The leader commits only entries of its own term by counting. Earlier entries are then committed too, by the Log Matching property.
  mayCommit: (entryTerm, currentTerm) => entryTerm === currentTerm,
  quorum: (voterCount) => Math.floor(voterCount / 2) + 1,
  electorate: ({ voters }) => voters,
  // Entries after the last new one may differ from the leader's.
  followerCommit: (leaderCommit, lastNew) => Math.min(leaderCommit, lastNew),
  // Entries before this one may still change what it reads.
  proposal: (command) => command,
  isAnsweredAtOnce: () => false,
  isOwnEntry: (proposedTerm, entryTerm) => proposedTerm === entryTerm,
  errorWhenDeposed: 'leadership-lost',
  isDuplicate: (lastSequence, sequence) => sequence <= lastSequence,

  asksForReadIndex: () => true,
  // Until an entry of its own term is committed, a new leader may not know everything that its predecessor committed.
  knowsCommitIndex: (lastCommittedTerm, term) => lastCommittedTerm === term,
  mayAnswer: (readIndex, appliedIndex) => readIndex <= appliedIndex,
  // A reply may arrive after a restart.
  readId: (node, boot, count) => `${node}:${boot}:${count}`,
  // The others protect a leader from the moment when they heard from it, which may be long before their answers arrive.
  leaseBegins: (sentAt) => sentAt,
  leaseOutlastsTransfer: false,
  leaseOutlastsRestart: true,

  isOldSnapshot: (lastIndex, commitIndex) => lastIndex <= commitIndex,
  continuesSnapshot: (ownHash, hash) => ownHash === hash,
  snapshotsHaveSessions: true,
  isSettled: ({ index }, commitIndex) => index <= commitIndex,
  changesAreJoint: true,
};

/** Has the voter no other vote in this term? */
export function isFree({ votedFor, candidate }: Ballot): boolean {
  return votedFor === null || votedFor === candidate;
}

/** The election restriction: the later last term wins, then the longer log. */
function isUpToDate(ballot: Ballot): boolean {
  if (ballot.candidateLastTerm !== ballot.voterLastTerm) return ballot.candidateLastTerm > ballot.voterLastTerm;
  return ballot.candidateLastIndex >= ballot.voterLastIndex;
}
