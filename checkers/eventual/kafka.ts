/**
 * Checks append-only logs with offsets, as in Maelstrom's kafka workload. Sends and polls together show which message is at which offset.
 * Offsets may have gaps, so a poll skips only what some other operation has seen.
 */
import { addIntegers, firstIndex, type Integer, type Json, sameJson } from '../../src/core/index.ts';
import { checkCommits } from './kafka-commits.ts';
import type { Poll } from './kafka-consumers.ts';
import { isEmptyPoll, type KeyOperations, kafkaVocabulary, readKafkaOperations, type Send } from './kafka-operations.ts';
import { citePoll, citeSend, type KafkaRule, kafkaRules } from './kafka-rules.ts';
import { checkDependencies, type Dependency } from './kafka-transactions.ts';
import { aboutKey, type Citation, type Conclusion, type Model, type Violations } from './model.ts';
import { gapInFinalReads, NEVER, type Operation, type OperationLog } from './operations.ts';
import { counted, shown, ValueMap } from './values.ts';

export const kafka: Model<KafkaRule> = {
  name: 'kafka',
  description: 'Append-only logs keep each message at one offset, and consumers get all messages in order.',
  about: {
    property:
      'Each offset of a key has one message, and each message one offset. A poll returns consecutive messages from its offset on, and the final polls of every node return all messages that were acknowledged or polled before. A listed offset is not ahead of the commits, and a node keeps the commits that it acknowledged.',
    broken:
      'A message that is lost, duplicated, skipped or out of order; two messages at one offset; a committed offset that is lost or too high.',
    cannotSee:
      'How stale polls and listed offsets are before the final reads, and whether a commit reaches other nodes. Whether a transaction of unknown outcome is atomic.',
    from: "Maelstrom's kafka workload, and Jepsen's tests of Kafka and Redpanda.",
  },
  rules: kafkaRules,
  vocabulary: kafkaVocabulary,
  detectsPairs: false,
  keysInValues: true,
  uses: [],
  check,
};

/** What is known about one offset. */
interface Entry {
  readonly offset: Integer;
  readonly message: Json;
  /** The acknowledged send that got the offset, and the first poll that returned it. */
  readonly send: Send | undefined;
  poll: Poll | undefined;
  /** Its position among the key's entries in order of offset. */
  rank: number;
  /** Of the successful polls that returned it, the one that completed first. */
  shownBy: Poll | undefined;
  isInFinalPoll: boolean;
  /** A loss or a skip of it has been reported. */
  isReported: boolean;
}

/** What is known about one message. Equal messages may be sent several times. */
interface Message {
  /** Its first send that did not fail, or else a failed one. */
  send: Send;
  /** Sends that did not fail, and offsets at which it was seen. */
  possible: number;
  stored: number;
  entry: Entry | undefined;
}

class Tally {
  sendCount = 0;
  pollCount = 0;
  polledCount = 0;
  unseenCount = 0;
  firstUnseen: string | undefined;
  finalPolls = 0;
  listings = 0;
  finalListings = 0;
  doubt: string | undefined;
  readonly dependencies = new Map<Operation, Dependency[]>();
}

function check(log: OperationLog, violations: Violations<KafkaRule>): Conclusion<KafkaRule> {
  const tally = new Tally();
  const { byKey, finalsWithoutOffsets, withoutResult } = readKafkaOperations(log);
  if (withoutResult !== undefined) {
    const remedy = 'record an empty poll as [["poll", {}]]; for a Maelstrom run, check its history.txt, which has these results';
    tally.doubt = `the successful poll at index ${log.indexAt(withoutResult.complete)} has no result; ${remedy}`;
  }
  for (const [key, operations] of byKey)
    new LogCheck(log, key, operations, violations, tally).run(finalsWithoutOffsets.length > 0, withoutResult);
  checkDependencies(tally.dependencies, violations);
  if (finalsWithoutOffsets.length > 0) tally.doubt ??= gapInFinalReads(log, finalsWithoutOffsets);
  const { sendCount, pollCount, polledCount, unseenCount, finalPolls, listings, finalListings } = tally;
  const lostCount = violations.count('lost-send');
  const errorTypes = (Object.keys(kafkaRules) as KafkaRule[]).filter((rule) => violations.count(rule) > 0);
  return {
    evaluated: {
      'conflicting-offset': sendCount + polledCount,
      'lost-send': pollCount + finalPolls,
      'missing-send': finalPolls,
      'duplicate-send': sendCount + polledCount,
      'unexpected-poll': polledCount,
      'poll-skip': pollCount,
      'nonmonotonic-poll': pollCount,
      'nonmonotonic-send': sendCount,
      'committed-offset-ahead': listings,
      'committed-offset-lost': finalListings,
    },
    doubt: tally.doubt ?? doubtAbout(tally),
    data: { sendCount, pollCount, polledCount, lostCount, unseenCount, errorTypes },
    summary: [
      `${counted(sendCount, 'acknowledged send')}: ${unseenCount.toLocaleString('en')} never polled, ${lostCount} lost. Polls returned ${counted(polledCount, 'message')}.`,
    ],
  };
}

/** An empty poll may mean that the consumer lags, so only a final one proves that a message is lost. */
function doubtAbout({ unseenCount, firstUnseen, polledCount }: Tally): string | undefined {
  if (unseenCount === 0) return polledCount === 0 ? 'no poll returned a message' : undefined;
  const unseen = `no successful poll returned ${counted(unseenCount, 'acknowledged message')}, which may be lost (such as ${firstUnseen})`;
  return `${unseen}; poll every log to its end, and mark those polls with :final? true or "final": true`;
}

/** The check of one key. */
class LogCheck {
  private readonly log: OperationLog;
  private readonly key: string;
  private readonly operations: KeyOperations;
  private readonly violations: Violations<KafkaRule>;
  private readonly tally: Tally;
  private readonly byOffset = new Map<Integer, Entry>();
  private readonly messages = new ValueMap<Message>();
  /** In order of offset, once all sends and polls are noted. */
  private readonly entries: Entry[] = [];

  constructor(log: OperationLog, key: string, operations: KeyOperations, violations: Violations<KafkaRule>, tally: Tally) {
    this.log = log;
    this.key = key;
    this.operations = operations;
    this.violations = violations;
    this.tally = tally;
  }

  /** `sharesKeys`: the final polls name no offsets, so each may be for some of the keys only. */
  run(sharesKeys: boolean, withoutResult: Operation | undefined): void {
    const { log, key, operations, entries, tally, violations } = this;
    const { sends, polls, listings } = operations;
    for (const send of sends) this.noteMessage(send);
    this.noteOffsets(sends);
    for (const poll of polls) this.notePoll(poll);
    entries.sort((a, b) => (a.offset < b.offset ? -1 : 1));
    for (const [rank, entry] of entries.entries()) entry.rank = rank;
    for (const poll of polls) this.checkOrder(poll);
    this.checkSends();
    this.checkUnpolled(withoutResult);
    const ofFinals = log.declaresFinalReads ? this.checkFinalPolls() : undefined;
    const doubt = sharesKeys ? undefined : ofFinals;
    const commits = checkCommits(
      log,
      key,
      operations,
      violations,
      (after) => {
        const entry = entries[after === undefined ? 0 : this.rankFrom(addIntegers(after, 1))];
        return entry === undefined ? undefined : { offset: entry.offset, cite: () => citeEntry(entry) };
      },
      () => sends.some(({ operation, message }) => operation.outcome !== 'fail' && this.messages.get(message)?.entry === undefined),
    );
    tally.doubt ??= aboutKey(key, doubt ?? commits.doubt);
    tally.listings += listings.filter(({ operation }) => operation.outcome === 'ok').length;
    tally.finalListings += commits.finalListings;
  }

  private report(rule: KafkaRule, explain: () => readonly [conclusion: string, ...operations: Citation[]]): void {
    this.violations.add(rule, () => {
      const [conclusion, ...operations] = explain();
      return { key: this.key, operations, conclusion };
    });
  }

  /** The rank of the first entry at or after an offset. */
  private rankFrom(offset: Integer): number {
    const { entries } = this;
    return this.byOffset.get(offset)?.rank ?? firstIndex(entries.length, (i) => (entries[i]?.offset ?? offset) >= offset);
  }

  private noteMessage(send: Send): void {
    const possible = send.operation.outcome === 'fail' ? 0 : 1;
    const known = this.messages.get(send.message);
    if (known === undefined) this.messages.set(send.message, { send, possible, stored: 0, entry: undefined });
    else {
      if (known.possible === 0) known.send = send;
      known.possible += possible;
    }
  }

  private noteOffsets(sends: readonly Send[]): void {
    for (const send of sends) {
      const { offset, message } = send;
      this.log.budget.spend(1);
      if (offset === undefined) continue;
      const other = this.byOffset.get(offset);
      if (other === undefined) this.addEntry(offset, message, send, undefined);
      else this.report('conflicting-offset', () => [`Two sends got the offset ${offset}.`, citeSend(send), citeEntry(other)]);
    }
  }

  /** A send without an offset has the one at which it was polled. An operation of unknown outcome may take effect after later ones. */
  private checkSends(): void {
    const lastSends = new Map<number, Send>();
    let previous: Send | undefined;
    for (const given of this.operations.sends) {
      const { operation, message } = given;
      if (operation.outcome === 'fail') continue;
      const known = given.offset === undefined ? this.messages.get(message) : undefined;
      const entry = given.offset === undefined ? known?.entry : this.byOffset.get(given.offset);
      if (operation.outcome === 'ok') this.tally.sendCount += 1;
      if (operation.outcome === 'ok' && entry?.shownBy === undefined) {
        this.tally.unseenCount += 1;
        this.tally.firstUnseen ??= `${shown(message)} of key ${this.key}, sent at index ${this.log.indexAt(operation.invoke)}`;
      }
      const offset = known === undefined || (known.possible === 1 && known.stored === 1) ? entry?.offset : undefined;
      if (offset === undefined) continue;
      const send = known === undefined ? given : { ...given, offset };
      const last = previous?.operation === operation ? previous : lastSends.get(operation.process);
      if (last?.offset !== undefined && offset < last.offset && last.operation.node === operation.node)
        this.report('nonmonotonic-send', () => [
          `One client got the offset ${last.offset} for ${shown(last.message)}, and for its next send the offset ${offset}.`,
          citeSend(send),
          citeSend(last),
          ...[send, last].flatMap((each) => this.citePollOf(each)),
        ]);
      previous = send;
      if (operation.outcome === 'ok') lastSends.set(operation.process, send);
    }
  }

  /** The poll from which the offset of a send is known, unless the send itself got it. */
  private citePollOf({ offset }: Send): Citation[] {
    const entry = offset === undefined ? undefined : this.byOffset.get(offset);
    if (entry?.poll === undefined || entry.send?.operation.outcome === 'ok') return [];
    return [citeEntry({ ...entry, send: undefined, poll: entry.shownBy ?? entry.poll })];
  }

  private notePoll(poll: Poll): void {
    const { operation, messages } = poll;
    if (messages.length > 0) this.tally.pollCount += 1;
    this.tally.polledCount += messages.length;
    this.log.budget.spend(messages.length);
    for (let i = 0; i < messages.length; i += 1) {
      const [offset, message] = messages[i] as Poll['messages'][number];
      const entry = this.byOffset.get(offset) ?? this.addEntry(offset, message, undefined, poll);
      if (!sameJson(entry.message, message))
        this.report('conflicting-offset', () => [
          `The offset ${offset} holds both ${shown(entry.message)} and ${shown(message)}.`,
          citePoll(poll, i),
          citeEntry(entry),
        ]);
      entry.poll ??= poll;
      if (operation.outcome === 'ok' && operation.complete < (entry.shownBy?.operation.complete ?? NEVER)) entry.shownBy = poll;
      if (operation.f === 'txn') this.noteDependency(poll, i, message);
      entry.isInFinalPoll ||= operation.finalAt !== undefined;
      if (entry.send === undefined || entry.message !== message || operation.complete < entry.send.operation.invoke)
        this.checkOrigin(poll, i, message);
    }
  }

  private noteDependency(poll: Poll, position: number, message: Json): void {
    const { send, possible } = this.messages.get(message) ?? {};
    if (send?.operation.f !== 'txn' || possible !== 1) return;
    const known = this.tally.dependencies.get(poll.operation) ?? [];
    if (known.at(-1)?.send.operation !== send.operation) known.push({ key: this.key, poll, position, send });
    this.tally.dependencies.set(poll.operation, known);
  }

  private addEntry(offset: Integer, message: Json, send: Send | undefined, poll: Poll | undefined): Entry {
    const entry: Entry = { offset, message, send, poll, rank: 0, shownBy: undefined, isInFinalPoll: false, isReported: false };
    this.byOffset.set(offset, entry);
    this.entries.push(entry);
    const known = this.messages.get(message);
    if (known === undefined) return entry;
    const other = known.entry;
    known.entry = entry;
    known.stored += 1;
    if (other !== undefined && known.stored > known.possible)
      this.report('duplicate-send', () => [
        `The message ${shown(message)} is at the offsets ${other.offset} and ${offset}, but was sent ${counted(known.possible, 'time')}.`,
        citeEntry(entry),
        citeEntry(other),
        citeSend(known.send),
      ]);
    return entry;
  }

  private checkOrigin(poll: Poll, position: number, message: Json): void {
    const { send } = this.messages.get(message) ?? {};
    if (send !== undefined && send.operation.outcome !== 'fail' && send.operation.invoke < poll.operation.complete) return;
    const why =
      send === undefined ? 'nobody sent it to this key' : send.operation.outcome === 'fail' ? 'its send failed' : 'its send began later';
    this.report('unexpected-poll', () => [
      `The message ${shown(message)} was polled, although ${why}.`,
      citePoll(poll, position),
      ...(send === undefined ? [] : [citeSend(send)]),
    ]);
  }

  private checkOrder(poll: Poll): void {
    const { from, previous, messages } = poll;
    const cite = (position: number): Citation[] => [
      citePoll(poll, position),
      ...(position === 0 && previous !== undefined ? [citePoll(previous, previous.messages.length)] : []),
    ];
    const ranks = messages.map(([offset]) => this.rankFrom(offset));
    const first = from === undefined ? ranks[0] : this.rankFrom(from);
    const expectedAt = (position: number): number => (position === 0 ? (first ?? 0) : (ranks[position - 1] ?? 0) + 1);
    const back = ranks.findIndex((rank, i) => rank < expectedAt(i));
    if (back !== -1) {
      const after = back === 0 ? `although it had to begin at ${from}` : `after ${messages[back - 1]?.[0]}`;
      this.report('nonmonotonic-poll', () => [`The poll returned the offset ${messages[back]?.[0]} ${after}.`, ...cite(back)]);
      return;
    }
    for (const [i, rank] of ranks.entries()) {
      // One entry stands for each gap, so that a long gap in many polls does not take quadratic time.
      const skipped = rank > expectedAt(i) ? this.entries[expectedAt(i)] : undefined;
      if (skipped === undefined || skipped.isReported) continue;
      for (let at = skipped.rank; at < rank && this.entries[at]?.isReported === false; at += 1) this.reportSkip(at, rank, () => cite(i));
    }
  }

  private reportSkip(rank: number, returnedRank: number, cite: () => Citation[]): void {
    const entry = this.entries[rank];
    const returned = this.entries[returnedRank];
    if (entry === undefined || returned === undefined) return;
    entry.isReported = true;
    const isLost = entry.poll === undefined;
    this.report(isLost ? 'lost-send' : 'poll-skip', () => [
      `The poll returned the offset ${returned.offset} and left out ${entry.offset}, which ${isLost ? 'was acknowledged and is in no poll' : 'another poll returned'}.`,
      ...cite(),
      citeEntry(entry),
      ...(isLost ? [] : [citeEntry({ ...entry, send: undefined })]),
    ]);
  }

  /**
   * Jepsen's polls begin at offsets that the history does not show. Its consumers resume at 0 or at a committed offset, so together they
   * must have read everything below the highest offset that such a poll began with.
   */
  private checkUnpolled(withoutResult: Operation | undefined): void {
    let highest: { readonly poll: Poll; readonly rank: number } | undefined;
    for (const poll of this.operations.polls) {
      // A poll without a result may have returned what later ones leave out.
      if (withoutResult !== undefined && poll.operation.complete > withoutResult.invoke) continue;
      const rank = poll.from === undefined && poll.operation.outcome === 'ok' ? this.rankFrom(poll.messages[0]?.[0] ?? 0) : 0;
      if (rank > (highest?.rank ?? 0)) highest = { poll, rank };
    }
    for (const { send, shownBy, rank, isReported } of this.entries) {
      if (shownBy !== undefined || send === undefined) continue;
      const later = highest;
      if (later !== undefined && rank < later.rank && !isReported) this.reportSkip(rank, later.rank, () => [citePoll(later.poll)]);
    }
  }

  /** A node's log ends where its last final poll returned nothing for any key. Returns a doubt if some node was not read to its end. */
  private checkFinalPolls(): string | undefined {
    const finals = this.operations.polls.filter(({ operation }) => operation.finalAt !== undefined);
    const lastPolls = new Map(finals.filter(({ operation }) => operation.outcome === 'ok').map((poll) => [poll.operation.finalAt, poll]));
    if (!this.entries.some((entry) => knownAt(entry) !== NEVER)) return undefined;
    this.tally.finalPolls += lastPolls.size;
    const short = [...lastPolls.values()].filter(({ operation, messages, from = 0 }) => {
      const end = this.entries.findLast((entry) => entry.send !== undefined || knownAt(entry) < operation.invoke)?.offset;
      return end !== undefined && (messages.at(-1)?.[0] ?? addIntegers(from, -1)) < end;
    });
    const ended = short.filter(({ operation, from }) => from !== undefined && isEmptyPoll(operation));
    for (const empty of ended.toSorted((a, b) => ((a.from ?? 0) < (b.from ?? 0) ? -1 : 1)))
      for (const entry of this.entries.slice(this.rankFrom(empty.from ?? 0))) this.checkEnd(entry, empty);
    const unfinished = new Set(short.map(({ operation }) => operation.finalAt));
    const reads = finals.map(({ operation }) => operation);
    return gapInFinalReads(this.log, reads, ({ finalAt }) => !unfinished.has(finalAt));
  }

  private checkEnd(entry: Entry, empty: Poll): void {
    const { offset, send, shownBy, isReported, isInFinalPoll } = entry;
    if (isReported || empty.operation.invoke < knownAt(entry)) return;
    entry.isReported = true;
    const how = send !== undefined && send.operation.complete < empty.operation.invoke ? 'acknowledged' : 'polled';
    const sent = send ?? this.messages.get(entry.message)?.send;
    const poll = shownBy ?? entry.poll;
    this.report(isInFinalPoll ? 'missing-send' : 'lost-send', () => [
      `The message at offset ${offset} was ${how}, but in the end the log at ${empty.operation.finalAt} has nothing from offset ${empty.from} on.`,
      citePoll(empty),
      ...(sent === undefined ? [] : [citeSend(sent)]),
      ...(poll === undefined ? [] : [citeEntry({ ...entry, send: undefined, poll })]),
    ]);
  }
}

/** The position of the first event that shows that the message is stored: its acknowledgement, or the end of a poll. */
function knownAt({ send, shownBy }: Entry): number {
  return Math.min(send?.operation.complete ?? NEVER, shownBy?.operation.complete ?? NEVER);
}

/** The operation from which the entry is known. */
function citeEntry({ send, poll, offset }: Entry): Citation {
  if (send !== undefined) return citeSend(send);
  if (poll === undefined) throw new TypeError('expected an entry with a send or a poll');
  const position = poll.messages.findIndex(([each]) => each === offset);
  return citePoll(poll, position);
}
