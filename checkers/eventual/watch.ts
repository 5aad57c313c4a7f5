/**
 * Checks streams of changes. Writes, watches and snapshots each show a part of one log, which is put together first. Every answer is then
 * compared with that log. Revisions may have gaps, so a change is missed only if some operation shows that it exists.
 */
import { fieldNames } from 'porcupine-wasm/internal/reading';
import { addTo, firstIndex, isJsonObject, sameJson } from '../../src/core/index.ts';
import { type Citation, type Conclusion, citing, type Model, Violations } from './model.ts';
import { gapInFinalReads, NEVER, noneIsFinal, type Operation, type OperationLog } from './operations.ts';
import { UnseenRevisions } from './unseen-revisions.ts';
import { badValue, counted, elementIn, shown, ValueMap } from './values.ts';
import {
  answerFields,
  type Change,
  changeOfWrite,
  cite,
  describe,
  examineFields,
  includes,
  isIdleDelete,
  isWrite,
  parseReading,
  type Reading,
  revisionIn,
  type Scope,
  Scopes,
} from './watch-operations.ts';
import { watchRules } from './watch-rules.ts';

type Rule = keyof typeof watchRules;

export const watch: Model<Rule> = {
  name: 'watch',
  description: 'All watchers get the same changes, in order, and none is missing or repeated.',
  words: answerFields,
  about: {
    property: 'One log of the writes, whose revisions increase in real time, explains every watch and every snapshot.',
    broken: 'A watch that skips, repeats or invents a change, or that cannot resume; a revision that is used twice or decreases.',
    cannotSee: 'A write of unknown outcome that all watchers miss; whether a delete was right to find no value.',
    from: "etcd's API guarantees for watches.",
  },
  rules: watchRules,
  vocabulary: {
    operations: ['put', 'delete', 'watch', 'list', 'compact'],
    fields: { watch: /^prefix$/, list: /^prefix$/ },
    results: ['put', 'delete'],
    resultFields: { put: fieldNames.revision },
  },
  detectsPairs: false,
  keysInValues: true,
  uses: [],
  check: (log, violations) => new WatchCheck(log, violations).run(),
};

type Sight = Pick<Change, 'revision' | 'by'>;

class WatchCheck {
  private readonly log: OperationLog;
  private readonly violations: Violations<Rule>;
  private readonly operations: readonly Operation[];
  private readonly acknowledged: readonly Change[];
  private readonly readings: readonly Reading[];
  /** The known changes, in the order of their revisions. */
  private readonly changes: Change[] = [];
  private readonly scopes: Scopes;
  /** The same changes for each scope that is narrower than all keys. */
  private readonly ofScopes = new Map<Scope, Change[]>();
  private unseen: UnseenRevisions | undefined;
  /** The deletes of unknown outcome of each key, in order of invocation. */
  private readonly unknownDeletes = new Map<string | undefined, Operation[]>();
  /** For a put that a snapshot lacks: a delete that nobody saw, and that would explain this. Undefined if others have taken its place. */
  private readonly guesses = new Map<Change, Change | undefined>();

  constructor(log: OperationLog, violations: Violations<Rule>) {
    this.log = log;
    this.violations = violations;
    this.scopes = new Scopes(log);
    this.operations = [...log.byKey()].flatMap(([, operations]) => operations).sort((a, b) => a.invoke - b.invoke);
    for (const operation of this.operations) {
      const { f, key, outcome } = operation;
      log.budget.spend(1);
      examineFields(log, operation);
      if ((f === 'put' || f === 'delete') && key === undefined) throw badValue(`a key for ${f}`, null, operation.invoke);
      if (f === 'compact' && (key ?? '') !== '') throw badValue('no key for compact', key ?? null, operation.invoke);
      if (f === 'delete' && outcome !== 'ok' && outcome !== 'fail') addTo(this.unknownDeletes, key, operation);
    }
    const succeeded = this.operations.filter(({ outcome }) => outcome === 'ok');
    this.acknowledged = succeeded.filter(({ f, answer }) => f === 'put' || (f === 'delete' && answer !== null)).map(changeOfWrite);
    this.readings = succeeded
      .filter(({ f }) => f === 'watch' || f === 'list')
      .map((by) => {
        const reading = parseReading(by, this.scopes.of(by));
        log.budget.spend(reading.changes.length);
        return reading;
      });
  }

  run(): Conclusion<Rule> {
    const { acknowledged, readings, changes } = this;
    const watches = readings.filter(({ by }) => by.f === 'watch');
    const snapshots = readings.filter(({ by }) => by.f === 'list');
    const refusals = watches.filter(({ isCompacted }) => isCompacted);
    const eventCount = watches.reduce((sum, each) => sum + each.changes.length, 0);
    this.compare([]);
    const ofEvents = { 'conflicting-revision': eventCount, 'missed-event': eventCount, 'nonmonotonic-watch': eventCount };
    const ofChanges = { 'revision-decreased': changes.length, 'duplicate-event': changes.length, 'unexpected-event': changes.length };
    return {
      evaluated: { ...ofEvents, ...ofChanges, 'wrong-snapshot': snapshots.length, 'lost-history': refusals.filter(isAsked).length },
      doubt: eventCount === 0 ? 'no watch returned an event' : (this.gapInDraining(watches) ?? this.doubtOfGuesses()),
      data: { acknowledgedCount: acknowledged.length, changeCount: changes.length, eventCount, compactedCount: refusals.length },
      summary: [
        `${counted(changes.length, 'change')} and ${counted(eventCount, 'event')} of watches; ${counted(refusals.length, 'compacted stream')}, ${counted(snapshots.length, 'snapshot')}.`,
      ],
    };
  }

  private compare(guesses: readonly Change[]): void {
    const { readings } = this;
    this.mergeChanges([...this.acknowledged, ...readings.flatMap(({ changes }) => changes), ...guesses]);
    this.checkWriters();
    for (const reading of readings) if (reading.by.f === 'watch') this.checkEvents(reading);
    const snapshots = new Map<Scope, Reading[]>();
    for (const each of readings.filter(({ by }) => by.f === 'list').sort((a, b) => a.next - b.next)) addTo(snapshots, each.scope, each);
    for (const [scope, ofScope] of snapshots) this.checkSnapshots(this.changesIn(scope), ofScope);
    this.checkRefusals(readings.filter(({ isCompacted }) => isCompacted));
  }

  private readonly cite = (change: Change): Citation => cite(change, this.scopes);
  private readonly describe = (operation: Operation): string => describe(operation, this.scopes);

  private report(rule: Rule, operations: () => Citation[], conclusion: string): void {
    this.violations.add(rule, () => ({ key: undefined, operations: operations(), conclusion }));
  }

  private mergeChanges(changes: readonly Change[]): void {
    const known = new Map<number, Change>();
    for (const change of changes) {
      this.log.budget.spend(1);
      const first = known.get(change.revision);
      if (first === undefined) known.set(change.revision, change);
      else if (isWrite(change.by) || first.key !== change.key || !sameJson(first.value, change.value))
        this.report(
          'conflicting-revision',
          () => [this.cite(change), this.cite(first)],
          `Revision ${change.revision} stands for two changes.`,
        );
    }
    for (const change of [...known.values()].sort((a, b) => a.revision - b.revision)) {
      this.changes.push(change);
      for (const scope of this.scopes.narrowerWith(change.key)) addTo(this.ofScopes, scope, change);
    }
  }

  private changesIn(scope: Scope): readonly Change[] {
    return scope === this.scopes.all ? this.changes : (this.ofScopes.get(scope) ?? []);
  }

  /**
   * Finds the write of each change. It must have begun before any client saw that revision or a higher one. This deadline grows with the
   * revision, so it is best to give each delete event the earliest delete of unknown outcome that is left.
   */
  private checkWriters(): void {
    const puts = new ValueMap<{ readonly put: Operation; change?: Change }>();
    for (const put of this.operations.filter(({ f }) => f === 'put')) {
      if (puts.get(elementIn(put)) !== undefined) throw badValue('a value that no other put has', put.argument, put.invoke);
      puts.set(put.argument, { put });
    }
    for (const change of this.acknowledged) if (change.value !== null) puts.set(change.value, { put: change.by, change });
    const firstSight = this.firstSights();
    const usedDeletes = new Map<string, number>();
    for (const change of this.changes) {
      const { revision, key, value, by } = change;
      this.log.budget.spend(1);
      const sight = firstSight(revision);
      const entry = puts.get(value);
      const used = usedDeletes.get(key) ?? 0;
      const writer = isWrite(by) ? by : (entry?.put ?? (value === null ? this.unknownDeletes.get(key)?.[used] : undefined));
      const isLate = writer !== undefined && sight !== undefined && sight.by.complete < writer.invoke;
      const earlier = entry?.change;
      if (writer === undefined || writer.key !== key || writer.outcome === 'fail' || (isLate && value === null && writer !== by)) {
        const why = value === null ? `No delete of ${key} that had begun can have had` : 'No put that may have succeeded explains';
        const isIdle = (each: Operation): boolean => each.key === key && each.invoke < by.complete && isIdleDelete(each);
        const suspect = (): Operation | undefined => (value === null ? this.operations.findLast(isIdle) : entry?.put);
        this.report('unexpected-event', () => [this.cite(change), ...citing(suspect(), this.describe)], `${why} revision ${revision}.`);
      } else if (earlier !== undefined && earlier.revision !== revision) {
        const conclusion = `${shown(value)} was put once, but has the revisions ${earlier.revision} and ${revision}.`;
        this.report('duplicate-event', () => [this.cite(change), this.cite(earlier), [writer, this.describe(writer)]], conclusion);
      } else if (isLate) {
        const seen = (): Citation => [
          sight.by,
          `${this.describe(sight.by)}${isWrite(sight.by) ? '' : `, which shows revision ${sight.revision}`}`,
        ];
        const conclusion = `The ${writer.f} began after a client had seen revision ${sight.revision}, but has revision ${revision}.`;
        this.report('revision-decreased', () => [this.cite(change), [writer, this.describe(writer)], seen()], conclusion);
      } else if (entry !== undefined) entry.change = change;
      else if (writer !== by) usedDeletes.set(key, used + 1);
    }
  }

  /** Returns a function that finds the first completed operation which showed a revision or a higher one. */
  private firstSights(): (revision: number) => Sight | undefined {
    const ofReadings = this.readings.flatMap<Sight>(({ by, changes, next }) => (by.f === 'list' ? [{ by, revision: next - 1 }] : changes));
    const records = risingOf([...this.acknowledged, ...ofReadings].sort((a, b) => a.by.complete - b.by.complete));
    return (revision) => records[countBelow(records, revision)];
  }

  private checkEvents({ by, scope, from, changes: events }: Reading): void {
    const changes = this.changesIn(scope);
    let next = from;
    let returned: Set<number> | undefined;
    this.log.budget.spend(events.length);
    for (const event of events) {
      const { revision, key } = event;
      const due = changes[countBelow(changes, next)];
      if (!includes(scope, key)) this.report('unexpected-event', () => [this.cite(event)], `The watch did not ask for ${key}.`);
      if (revision < next) {
        const when = next === from ? `although it began at ${from}` : `after revision ${next - 1}`;
        this.report('nonmonotonic-watch', () => [this.cite(event)], `The watch returned revision ${revision} ${when}.`);
      } else if (due !== undefined && due.revision < revision) {
        returned ??= new Set(events.map((each) => each.revision));
        const conclusion = `The watch from ${from} returned revision ${revision}, but not revision ${due.revision} before it.`;
        if (!returned.has(due.revision))
          this.report('missed-event', () => [[by, `${this.describe(by)}, without ${due.revision}`], this.cite(due)], conclusion);
      }
      next = Math.max(next, revision + 1);
    }
  }

  /** Goes through the changes and the snapshots of one scope in the order of their revisions. */
  private checkSnapshots(changes: readonly Change[], snapshots: readonly Reading[]): void {
    const lastOf = new Map<string, Change>();
    /** The last puts, without those that a snapshot has lacked and that later ones need not be asked for. */
    const due = new Map<string, Change>();
    const firstEndFrom = snapshots.map(({ by }) => by.complete);
    for (let i = snapshots.length - 2; i >= 0; i -= 1) firstEndFrom[i] = Math.min(firstEndFrom[i] ?? NEVER, firstEndFrom[i + 1] ?? NEVER);
    let applied = 0;
    for (const [i, snapshot] of snapshots.entries()) {
      for (let change = changes[applied]; change !== undefined && change.revision < snapshot.next; change = changes[++applied]) {
        lastOf.set(change.key, change);
        if (change.value === null) due.delete(change.key);
        else due.set(change.key, change);
      }
      this.log.budget.spend(due.size + snapshot.changes.length);
      const listed = this.checkEntries(snapshot, lastOf);
      // The latest put has the fewest revisions left for its delete.
      for (const last of [...due.values()].filter(({ key }) => !listed.has(key)).sort((a, b) => b.revision - a.revision)) {
        const deletedFrom = this.unknownDeletes.get(last.key)?.[0]?.invoke ?? NEVER;
        const mayBeDeleted = deletedFrom < snapshot.by.complete && this.guessDelete(last, snapshot);
        const citations = (): Citation[] => [[snapshot.by, `${this.describe(snapshot.by)}, without ${last.key}`], this.cite(last)];
        if (!mayBeDeleted) this.reportSnapshot(snapshot, citations, `lacks ${last.key}, which no delete can have removed`);
        if (!mayBeDeleted || deletedFrom < (firstEndFrom[i] ?? NEVER)) due.delete(last.key);
      }
    }
  }

  /** Returns the keys of the snapshot. */
  private checkEntries(snapshot: Reading, lastOf: ReadonlyMap<string, Change>): Set<string> {
    const listed = new Set<string>();
    for (const entry of snapshot.changes) {
      const { key, revision } = entry;
      const last = lastOf.get(key);
      const alone = (): Citation[] => [this.cite(entry)];
      if (revision >= snapshot.next) this.reportSnapshot(snapshot, alone, `has the later revision ${revision}`);
      else if (!includes(snapshot.scope, key)) this.reportSnapshot(snapshot, alone, `has ${key}, which it was not asked for`);
      else if (last !== undefined && last.revision > revision)
        this.reportSnapshot(snapshot, () => [this.cite(entry), this.cite(last)], `has an old value of ${key}`);
      else if (listed.has(key)) this.reportSnapshot(snapshot, alone, `has ${key} twice`);
      listed.add(key);
    }
    return listed;
  }

  private reportSnapshot({ next }: Reading, citations: () => Citation[], what: string): void {
    this.report('wrong-snapshot', citations, `The snapshot of revision ${next - 1} ${what}.`);
  }

  /** Whether a delete that nobody saw can lie between the put and the snapshot. */
  private guessDelete(put: Change, { by, next }: Reading): boolean {
    this.unseen ??= new UnseenRevisions(this.scopes, this.changes, this.readings);
    if (this.unseen.after(put, next, false) === undefined) return false;
    if (this.guesses.has(put)) return true;
    const revision = this.unseen.after(put, next, true);
    if (revision !== undefined) this.unseen.take(revision);
    this.guesses.set(put, revision === undefined ? undefined : { revision, key: put.key, value: null, by });
    return true;
  }

  /** Checks everything again with the guessed deletes. Other guesses might fit where these do not, so that is no violation. */
  private doubtOfGuesses(): string | undefined {
    const [first] = this.guesses.keys();
    if (first === undefined) return undefined;
    const violations = new Violations<Rule>();
    const again = new WatchCheck(this.log, violations);
    again.compare([...this.guesses.values()].filter((guess) => guess !== undefined));
    const fits = again.guesses.size === 0 && Object.keys(watchRules).every((rule) => violations.count(rule as Rule) === 0);
    return fits
      ? undefined
      : `snapshots lack keys like ${first.key}, and it is not decided whether deletes of unknown outcome explain that`;
  }

  private checkRefusals(refusals: readonly Reading[]): void {
    const compactions = this.operations.filter(({ f, outcome }) => f === 'compact' && outcome !== 'fail');
    const records = risingOf(compactions.map((by) => ({ by, revision: revisionIn(by.argument, by.invoke) })));
    for (const { by, scope, from, next } of refusals.filter(isAsked)) {
      const highest = records[firstIndex(records.length, (i) => (records[i]?.by.invoke ?? NEVER) > by.complete) - 1];
      const changes = this.changesIn(scope);
      const kept = changes[countBelow(changes, Math.max(from, highest?.revision ?? 0))];
      if (kept === undefined || kept.revision >= next) continue;
      const asked = highest === undefined ? 'no compaction had begun' : `no compaction had gone beyond ${highest.revision}`;
      const conclusion = `The watch could not get revision ${kept.revision}, although ${asked}.`;
      this.report('lost-history', () => [[by, this.describe(by)], this.cite(kept), ...citing(highest?.by, this.describe)], conclusion);
    }
  }

  /**
   * A final watch continues the previous one of its process, unless it opens a new stream. Each such series must reach the last change in
   * its scope that was acknowledged, or that a client had seen before the series' last watch began.
   */
  private gapInDraining(watches: readonly Reading[]): string | undefined {
    const lastAcknowledged = this.acknowledged.reduce((highest, { revision }) => Math.max(highest, revision), 0);
    const seenAt = new Map<number, number>();
    for (const { by, changes } of this.readings)
      for (const { revision } of changes)
        if (revision > lastAcknowledged || this.ofScopes.size > 0)
          seenAt.set(revision, Math.min(seenAt.get(revision) ?? NEVER, by.complete));
    const reached = new Map(watches.map(({ by, next }) => [by, next - 1]));
    const finals = this.operations.filter(({ f, finalAt }) => f === 'watch' && finalAt !== undefined);
    const following = new Map<number, Operation>();
    for (const final of finals.toReversed()) {
      const isLast = reopens(following.get(final.process)) !== false;
      following.set(final.process, final);
      if (!isLast || final.error === 'not-leader') continue;
      const isDue = ({ by, revision }: Change): boolean => isWrite(by) || (seenAt.get(revision) ?? NEVER) < final.invoke;
      const newest = this.changesIn(this.scopes.of(final)).findLast(isDue)?.revision ?? 0;
      if ((reached.get(final) ?? -1) < newest && (newest > 0 || !reached.has(final)))
        return `the final watch of process ${final.process} at index ${this.log.indexAt(final.invoke)} did not reach revision ${newest}`;
    }
    return this.log.declaresFinalReads ? gapInFinalReads(this.log, finals) : noneIsFinal('watch');
  }
}

/** Whether only clients can have asked for the compaction that this watch met. */
function isAsked({ by: { answer } }: Reading): boolean {
  return isJsonObject(answer) && answer['automatic'] !== true;
}

function reopens(operation: Operation | undefined): boolean | undefined {
  return operation && isJsonObject(operation.argument) && operation.argument['reopen'] === true;
}

/** The items whose revision is above all earlier ones. */
function risingOf<Item extends { readonly revision: number }>(items: readonly Item[]): Item[] {
  const rising: Item[] = [];
  for (const item of items) if (item.revision > (rising.at(-1)?.revision ?? -1)) rising.push(item);
  return rising;
}

function countBelow(sorted: readonly { readonly revision: number }[], revision: number): number {
  return firstIndex(sorted.length, (i) => (sorted[i]?.revision ?? revision) >= revision);
}
