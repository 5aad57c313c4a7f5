import type { Json, TraceEvent } from '../../src/core/index.ts';

/**
 * The trace events that `raft-safety` checks: any implementation of Raft that writes them can be checked. Hashes are chain hashes: the hash
 * of an entry covers its term, its command and the hash of the entry before it (the empty log's is sixteen zeros), so equal hashes mean
 * equal prefixes. `term` is the node's current term at the event. `persist` and `send` are written by the runtime, not by the protocol.
 */
export type RaftTraceEvent = TraceEvent & RaftTraceBody;

export type RaftTraceBody =
  /**
   * State recovered from disk, before the first message. `lastIndex` is 0 and `lastHash` is zeros for an empty log. `terms` and `hashes`
   * contain every entry of the recovered log, from index 1, or from the one after the snapshot. An empty log after a snapshot ends in the
   * snapshot's entry. The snapshot's index is also the commit index and the applied index.
   */
  | {
      event: 'boot';
      term: number;
      votedFor: string | null;
      lastIndex: number;
      lastHash: string;
      terms: readonly number[];
      hashes: readonly string[];
      voters: readonly string[];
      /** The snapshot that the node started from; null or absent if there is none. */
      snapshot?: BootSnapshot | null;
    }
  /**
   * The node's log has new members, or no longer has them: `index` is that of the newest entry about members. Elections and commits need a
   * majority of `voters` and, if there are any, of `formerVoters`. After a `boot` this event follows unless `index` is 0.
   */
  | {
      event: 'members';
      term: number;
      index: number;
      voters: readonly string[];
      formerVoters: readonly string[] | null;
      learners: readonly string[];
    }
  | { event: 'role'; term: number; role: Role; from?: Role; why?: string }
  /** The node won the election of `term`: the nodes that voted for it (null if they are not known), and its log at that time. */
  | { event: 'lead'; term: number; votes: readonly string[] | null; lastIndex: number; lastHash: string }
  | { event: 'term'; term: number; from?: number }
  /** From now on, this leader answers reads for `leaseMs` without asking the others. 0: it no longer does. */
  | { event: 'lease'; term: number; leaseMs: number }
  /** Entries `firstIndex`... were appended in memory, as leader or follower. */
  | { event: 'append'; term: number; role: Role; firstIndex: number; terms: readonly number[]; hashes: readonly string[] }
  /** Entries from `fromIndex` on are removed. */
  | { event: 'truncate'; term: number; fromIndex: number; lastIndex: number }
  /** commitIndex advances to `index`. A leader lists what it counted: node -> matching index (for itself, its last durable one). */
  | {
      event: 'commit';
      term: number;
      role: Role;
      index: number;
      entryTerm: number;
      hash: string;
      matches: Readonly<Record<string, number>> | null;
      leader: string | null;
    }
  /** `effect` false: a duplicate of a session's request, answered from the cache. */
  | {
      event: 'apply';
      term: number;
      index: number;
      entryTerm: number;
      hash: string;
      session: string | null;
      sequence: number | null;
      effect: boolean;
      /** Null if the state is not known, as within a batch. */
      stateHash: string | null;
    }
  /**
   * The node made a durable snapshot of its own state after applying `index`, and removed the log up to there. `entryTerm` and `hash` are
   * those of the entry at `index`, `stateHash` is that of its `apply` event.
   */
  | { event: 'compact'; term: number; index: number; entryTerm: number; hash: string; stateHash: string }
  /**
   * A follower replaced its state by a leader's snapshot. If its log has the entry at `index`, later entries stay; otherwise the log now
   * ends there. `index` becomes the commit index and the applied index.
   */
  | { event: 'install'; term: number; index: number; entryTerm: number; hash: string; stateHash: string; leader: string }
  /** A client's read has arrived. Without this event, it is not checked whether the read index is recent enough. */
  | { event: 'read-begin'; term: number; id: string }
  /** A read is answered. `readIndex`: the commit index that a leader confirmed for it (null if no leader was asked). */
  | { event: 'read'; term: number; role: Role; key: string; readIndex: number | null; appliedIndex: number; id: string | null }
  /** A write is answered `ok`. */
  | { event: 'reply'; term: number; index: number; entryTerm: number; session: string | null; sequence: number | null }
  /** Written by the runtime after an fsync and before its callback: the records that became durable, in the order of writing. */
  | { event: 'persist'; file: string; length: number; records: readonly DurableRecord[] }
  /** Written by the runtime before the message is sent. */
  | ({ event: 'send'; to: string } & SentMessage);

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/** `term` and `hash` are those of the entry at `index`, the last one that the snapshot covers. */
interface BootSnapshot {
  readonly index: number;
  readonly term: number;
  readonly hash: string;
  readonly stateHash: string;
}

/** The content of a record in the write-ahead log. */
export type DurableRecord =
  | { kind: 'vote'; term: number; votedFor: string | null }
  | { kind: 'entries'; firstIndex: number; terms: readonly number[]; hashes: readonly string[] }
  | { kind: 'truncate'; fromIndex: number }
  /** The log up to `index` is durable as a snapshot. It follows a `reset`; the entries after it follow as `entries`. */
  | { kind: 'snapshot'; index: number; term: number; hash: string }
  /** The whole file was rewritten: only the records after this one count. */
  | { kind: 'reset' };

/** `term` is the term in the message. In a pre-vote it is the term that the node would campaign for. */
export type SentMessage =
  | { type: 'pre-vote' | 'vote'; term: number; lastIndex: number; lastTerm: number }
  | { type: 'pre-vote-reply' | 'vote-reply'; term: number; granted: boolean }
  | { type: 'append'; term: number; previousIndex: number; previousTerm: number; count: number; commitIndex: number; round: number }
  | { type: 'append-reply'; term: number; success: boolean; matchIndex: number; round: number }
  | { type: 'snapshot'; term: number }
  /** A success with a `matchIndex` above 0 acknowledges the log up to there, like an `append-reply`. */
  | { type: 'snapshot-reply'; term: number; success: boolean; matchIndex: number }
  | { type: 'read-index'; term: number; id: string }
  | { type: 'read-index-reply'; term: number; id: string; readIndex: number | null };

/** A process may also send messages that are not Raft's. They are ignored. */
export const messageTypes: ReadonlySet<string> = new Set(
  ['pre-vote', 'vote', 'append', 'snapshot', 'read-index'].flatMap((type) => [type, `${type}-reply`]),
);

/** A follower's promise to have the log up to `matchIndex` on disk. */
export type Acknowledgement = Extract<RaftTraceEvent, { event: 'send' }> & { type: 'append-reply' | 'snapshot-reply'; matchIndex: number };

export function isAcknowledgement(event: Extract<RaftTraceEvent, { event: 'send' }>): event is Acknowledgement {
  return event.type === 'append-reply' ? event.success : event.type === 'snapshot-reply' && event.success && event.matchIndex > 0;
}

/** The field names of these events, and the values of fields with few possible values. */
export const traceWords: readonly string[] = [
  'vote commit apply term votedFor lastIndex lastHash terms hashes voters granted firstIndex success matchIndex round entryTerm',
  'matches leader stateHash readIndex appliedIndex lastTerm votes previousIndex previousTerm commitIndex follower candidate',
  'pre-candidate pre-vote pre-vote-reply vote-reply append-reply read-index read-index-reply truncate lead synced snapshot',
  'durableTerm durableVotes append read read-begin recovered compact install snapshot-reply members formerVoters learners lease leaseMs',
  'store-open store-term store-entries store-delete store-snapshot state-apply state-restore toIndex',
].flatMap((line) => line.split(' '));

/**
 * An event with a name that no rule knows is `unknown` and is ignored. An event without a required field is `malformed` and counts as
 * missing. Every event of a run passes through this function, so for speed it checks fields one by one, without a table.
 */
export function readEvent(event: TraceEvent): RaftTraceEvent | 'unknown' | 'malformed' {
  const fits = fitsItsName(event);
  if (fits === undefined) return 'unknown';
  return fits && isGroup(event['group']) ? (event as RaftTraceEvent) : 'malformed';
}

/** Undefined if no rule knows the name. */
function fitsItsName(event: TraceEvent): boolean | undefined {
  switch (event.event) {
    case 'send':
      // The router of standard streams traces every message, whatever its fields mean.
      if ((isText(event['type']) && !messageTypes.has(event['type'])) || event['routed'] === true) return undefined;
      return isText(event['to']) && isText(event['type']) && isCount(event['term']) && messageFits(event);
    case 'persist':
      return areRecords(event['records']);
    case 'append':
      return (
        isCount(event['term']) && isRole(event['role']) && isCount(event['firstIndex']) && event['firstIndex'] > 0 && entriesFit(event, 1)
      );
    case 'apply':
      return applyFits(event);
    case 'commit':
      return commitFits(event);
    case 'reply':
      return isCount(event['term']) && isCount(event['index']) && isCount(event['entryTerm']);
    case 'read-begin':
      return isCount(event['term']) && isText(event['id']);
    case 'read':
      return isCount(event['term']) && isRole(event['role']) && isCountOrNull(event['readIndex']) && isCount(event['appliedIndex']);
    case 'boot':
      return bootFits(event);
    case 'members':
      return (
        isCount(event['term']) &&
        isCount(event['index']) &&
        areTexts(event['voters']) &&
        (event['formerVoters'] === null || areTexts(event['formerVoters'])) &&
        areTexts(event['learners'])
      );
    case 'role':
      return isCount(event['term']) && isRole(event['role']);
    case 'lead':
      return (
        isCount(event['term']) &&
        (event['votes'] === null || areTexts(event['votes'])) &&
        isCount(event['lastIndex']) &&
        isText(event['lastHash'])
      );
    case 'term':
      return isCount(event['term']);
    case 'lease':
      return isCount(event['term']) && typeof event['leaseMs'] === 'number' && event['leaseMs'] >= 0;
    case 'truncate':
      return isCount(event['term']) && isCount(event['fromIndex']);
    case 'compact':
      return snapshotFits(event);
    case 'install':
      return snapshotFits(event) && isText(event['leader']);
    default:
      return undefined;
  }
}

/** Checks only messages that a rule reads. */
function messageFits(event: TraceEvent): boolean {
  switch (event['type']) {
    case 'vote-reply':
      return isFlag(event['granted']);
    case 'append-reply':
    case 'snapshot-reply':
      return isFlag(event['success']) && isCount(event['matchIndex']);
    case 'read-index-reply':
      return isCountOrNull(event['readIndex']);
    default:
      return true;
  }
}

function applyFits(event: TraceEvent): boolean {
  return (
    isCount(event['term']) &&
    isCount(event['index']) &&
    isCount(event['entryTerm']) &&
    isText(event['hash']) &&
    isTextOrNull(event['session']) &&
    isCountOrNull(event['sequence']) &&
    isFlag(event['effect']) &&
    isTextOrNull(event['stateHash'])
  );
}

function commitFits(event: TraceEvent): boolean {
  return (
    isCount(event['term']) &&
    isRole(event['role']) &&
    isCount(event['index']) &&
    isCount(event['entryTerm']) &&
    isText(event['hash']) &&
    (event['matches'] === null || areMatches(event['matches'])) &&
    isTextOrNull(event['leader'])
  );
}

function bootFits(event: TraceEvent): boolean {
  const { lastIndex, lastHash, hashes, snapshot = null } = event;
  if (!isCount(event['term']) || !isTextOrNull(event['votedFor']) || !isCount(lastIndex) || !isText(lastHash)) return false;
  if (!areTexts(event['voters']) || !entriesFit(event, 0) || !areTexts(hashes)) return false;
  if (snapshot === null) return hashes.length === lastIndex && (lastIndex === 0 || hashes.at(-1) === lastHash);
  if (typeof snapshot !== 'object' || Array.isArray(snapshot)) return false;
  const { index, term, hash, stateHash } = snapshot as { readonly [key: string]: Json };
  if (!isPosition(index, term, hash) || !isText(stateHash)) return false;
  // A log that ends further on has a gap after the snapshot. The rule `recovery` reports it.
  return lastIndex >= Number(index) + hashes.length && (hashes.at(-1) ?? hash) === lastHash;
}

function snapshotFits(event: TraceEvent): boolean {
  return isCount(event['term']) && isPosition(event['index'], event['entryTerm'], event['hash']) && isText(event['stateHash']);
}

/** Whether these values describe an entry. */
function isPosition(index: Json | undefined, term: Json | undefined, hash: Json | undefined): boolean {
  return isCount(index) && index > 0 && isCount(term) && isText(hash);
}

function areRecords(records: Json | undefined): boolean {
  if (!Array.isArray(records)) return false;
  for (const record of records) if (!isRecord(record)) return false;
  return true;
}

function isRecord(value: Json): boolean {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  const record = value as { readonly [key: string]: Json };
  switch (record['kind']) {
    case 'entries':
      return isCount(record['firstIndex']) && entriesFit(record, 0);
    case 'vote':
      return isCount(record['term']) && isTextOrNull(record['votedFor']);
    case 'truncate':
      return isCount(record['fromIndex']);
    case 'snapshot':
      return isPosition(record['index'], record['term'], record['hash']);
    case 'reset':
      return true;
    default:
      return false;
  }
}

/** Whether there are as many terms as hashes, and at least `least`. */
function entriesFit({ terms, hashes }: { readonly [key: string]: Json }, least: number): boolean {
  if (!Array.isArray(terms) || !areTexts(hashes) || terms.length !== hashes.length || terms.length < least) return false;
  for (const term of terms) if (!isCount(term)) return false;
  return true;
}

function areTexts(value: Json | undefined): value is string[] {
  if (!Array.isArray(value)) return false;
  for (const text of value) if (typeof text !== 'string') return false;
  return true;
}

function areMatches(value: Json | undefined): boolean {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  for (const match of Object.values(value)) if (!isCount(match)) return false;
  return true;
}

function isCount(value: Json | undefined): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

function isCountOrNull(value: Json | undefined): boolean {
  return value === null || isCount(value);
}

function isText(value: Json | undefined): value is string {
  return typeof value === 'string';
}

function isTextOrNull(value: Json | undefined): boolean {
  return value === null || typeof value === 'string';
}

function isGroup(value: Json | undefined): boolean {
  return value === undefined || isTextOrNull(value) || isCount(value);
}

function isFlag(value: Json | undefined): boolean {
  return typeof value === 'boolean';
}

function isRole(value: Json | undefined): boolean {
  return value === 'follower' || value === 'pre-candidate' || value === 'candidate' || value === 'leader';
}
