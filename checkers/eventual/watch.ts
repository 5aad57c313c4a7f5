/**
 * Checks streams of changes. Writes, watches and snapshots each show a part of one log, which is put together first. Every answer is then
 * compared with that log. Revisions may have gaps, so a change is missed only if some operation shows that it exists.
 */
import { addTo, isJsonObject, type Json, sameJson } from '../../src/core/index.ts';
import { type Citation, type Conclusion, citing, type Model, Violations } from './model.ts';
import { gapInFinalReads, type Operation, type OperationLog } from './operations.ts';
import { badValue, counted, elementIn, shown, unknownOperation, ValueMap } from './values.ts';
import { watchRules } from './watch-rules.ts';

type Rule = keyof typeof watchRules;

export const watch: Model<Rule> = {
  name: 'watch',
  description: 'All watchers get the same changes, in order, and none is missing or repeated.',
  about: {
    property: 'One log of the writes, whose revisions increase in real time, explains every watch and every snapshot.',
    broken: 'A watch that skips, repeats or invents a change, or that cannot resume; a revision that is used twice or decreases.',
    cannotSee: 'A write of unknown outcome that all watchers miss; whether a delete was right to find no value.',
    from: "etcd's API guarantees for watches.",
  },
  rules: watchRules,
  detectsPairs: false,
  keysInValues: true,
  uses: [],
  check: (log, violations) => new WatchCheck(log, violations).run(),
};

/** `value` is null for a delete. `by` is the operation that shows the change: its write, if that was acknowledged. */
interface Change {
  readonly revision: number;
  readonly key: string;
  readonly value: Json;
  readonly by: Operation;
}

type Sight = Pick<Change, 'revision' | 'by'>;

/** A successful watch or list. `from`: where a watch began; `next`: where its watcher continues. */
interface Reading {
  readonly by: Operation;
  readonly changes: readonly Change[];
  readonly from: number;
  readonly next: number;
  readonly isCompacted?: true;
}

const names = ['put', 'delete', 'watch', 'list', 'compact'];

class WatchCheck {
  private readonly log: OperationLog;
  private readonly violations: Violations<Rule>;
  private readonly operations: readonly Operation[];
  private readonly acknowledged: readonly Change[];
  private readonly readings: readonly Reading[];
  /** The known changes, in the order of their revisions. */
  private readonly changes: Change[] = [];
  /** The deletes of unknown outcome of each key, in order of invocation. */
  private readonly unknownDeletes = new Map<string | undefined, Operation[]>();
  /** For a put that a snapshot lacks: a delete that nobody saw, and that would explain this. Undefined if others have taken its place. */
  private readonly guesses = new Map<Change, Change | undefined>();

  constructor(log: OperationLog, violations: Violations<Rule>) {
    this.log = log;
    this.violations = violations;
    this.operations = [...log.byKey.values()].flat().sort((a, b) => a.invoke - b.invoke);
    for (const operation of this.operations) {
      const { f, key, outcome } = operation;
      if (!names.includes(f)) throw unknownOperation(operation, names);
      if ((f === 'put' || f === 'delete') && key === undefined) throw badValue(`a key for ${f}`, null, operation.invoke);
      if (f === 'delete' && outcome !== 'ok' && outcome !== 'fail') addTo(this.unknownDeletes, key, operation);
    }
    const succeeded = this.operations.filter(({ outcome }) => outcome === 'ok');
    this.acknowledged = succeeded.filter(({ f, answer }) => f === 'put' || (f === 'delete' && answer !== null)).map(changeOfWrite);
    this.readings = succeeded.filter(({ f }) => f === 'watch' || f === 'list').map(readingOf);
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
    this.checkSnapshots(readings.filter(({ by }) => by.f === 'list').sort((a, b) => a.next - b.next));
    this.checkRefusals(readings.filter(({ isCompacted }) => isCompacted));
  }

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
        this.report('conflicting-revision', () => [cite(change), cite(first)], `Revision ${change.revision} stands for two changes.`);
    }
    for (const change of [...known.values()].sort((a, b) => a.revision - b.revision)) this.changes.push(change);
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
      const sight = firstSight(revision);
      const entry = puts.get(value);
      const used = usedDeletes.get(key) ?? 0;
      const writer = isWrite(by) ? by : (entry?.put ?? (value === null ? this.unknownDeletes.get(key)?.[used] : undefined));
      const isLate = writer !== undefined && sight !== undefined && sight.by.complete < writer.invoke;
      const earlier = entry?.change;
      if (writer === undefined || writer.key !== key || writer.outcome === 'fail' || (isLate && value === null && writer !== by)) {
        const why = value === null ? `No delete of ${key} that had begun can have had` : 'No put that may have succeeded explains';
        this.report('unexpected-event', () => [cite(change), ...citing(entry?.put, describe)], `${why} revision ${revision}.`);
      } else if (earlier !== undefined && earlier.revision !== revision) {
        const conclusion = `${shown(value)} was put once, but has the revisions ${earlier.revision} and ${revision}.`;
        this.report('duplicate-event', () => [cite(change), cite(earlier)], conclusion);
      } else if (isLate) {
        const seen = (): Citation => [
          sight.by,
          `${describe(sight.by)}${isWrite(sight.by) ? '' : `, which shows revision ${sight.revision}`}`,
        ];
        const conclusion = `The ${writer.f} began after a client had seen revision ${sight.revision}, but has revision ${revision}.`;
        this.report('revision-decreased', () => [cite(change), [writer, describe(writer)], seen()], conclusion);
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

  private checkEvents({ by, from, changes: events }: Reading): void {
    let next = from;
    for (const event of events) {
      const { revision } = event;
      const due = this.changes[countBelow(this.changes, next)];
      if (revision < next) {
        const when = next === from ? `although it began at ${from}` : `after revision ${next - 1}`;
        this.report('nonmonotonic-watch', () => [cite(event)], `The watch returned revision ${revision} ${when}.`);
      } else if (due !== undefined && due.revision < revision && !events.some((other) => other.revision === due.revision)) {
        const conclusion = `The watch from ${from} returned revision ${revision}, but not revision ${due.revision} before it.`;
        this.report('missed-event', () => [[by, `${describe(by)}, without ${due.revision}`], cite(due)], conclusion);
      }
      next = Math.max(next, revision + 1);
    }
  }

  private checkSnapshots(snapshots: readonly Reading[]): void {
    const byKey = new Map<string, Change[]>();
    for (const change of this.changes) addTo(byKey, change.key, change);
    for (const { by, changes: entries, next } of snapshots) {
      this.log.budget.spend(byKey.size);
      const lastOf = (key: string): Change | undefined => byKey.get(key)?.[countBelow(byKey.get(key) ?? [], next) - 1];
      const wrong = (citations: Citation[], what: string) =>
        this.report('wrong-snapshot', () => citations, `The snapshot of revision ${next - 1} ${what}.`);
      for (const entry of entries) {
        const last = lastOf(entry.key);
        if (entry.revision >= next) wrong([cite(entry)], `has the later revision ${entry.revision}`);
        else if (last !== undefined && last.revision > entry.revision) wrong([cite(entry), cite(last)], `has an old value of ${entry.key}`);
      }
      const listed = new Set(entries.map(({ key }) => key));
      for (const last of [...byKey.keys()].filter((key) => !listed.has(key)).map(lastOf)) {
        if (last === undefined || last.value === null) continue;
        const mayBeDeleted = this.unknownDeletes.get(last.key)?.some(({ invoke }) => invoke < by.complete);
        if (!mayBeDeleted || this.unseenRevision(last.revision, next, []) === undefined)
          wrong([[by, `${describe(by)}, without ${last.key}`], cite(last)], `lacks ${last.key}, which no delete can have removed`);
        else if (!this.guesses.has(last)) {
          const revision = this.unseenRevision(last.revision, next, [...this.guesses.values()]);
          this.guesses.set(last, revision === undefined ? undefined : { revision, key: last.key, value: null, by });
        }
      }
    }
  }

  /** The highest revision between two others at which a change is neither known nor excluded by a watch. */
  private unseenRevision(above: number, below: number, taken: readonly (Change | undefined)[]): number | undefined {
    for (let at = below - 1; at > above; at -= 1) {
      this.log.budget.spend(this.readings.length);
      const covering = this.readings.find(({ by, from, next, isCompacted }) => by.f === 'watch' && !isCompacted && from <= at && at < next);
      if (covering !== undefined) at = covering.from;
      else if (![this.changes[countBelow(this.changes, at)], ...taken].some((change) => change?.revision === at)) return at;
    }
    return undefined;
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
    for (const { by, from, next } of refusals.filter(isAsked)) {
      const highest = records.findLast((each) => each.by.invoke < by.complete);
      const kept = this.changes[countBelow(this.changes, Math.max(from, highest?.revision ?? 0))];
      if (kept === undefined || kept.revision >= next) continue;
      const asked = highest === undefined ? 'no compaction had begun' : `no compaction had gone beyond ${highest.revision}`;
      const conclusion = `The watch could not get revision ${kept.revision}, although ${asked}.`;
      this.report('lost-history', () => [[by, describe(by)], cite(kept), ...citing(highest?.by, describe)], conclusion);
    }
  }

  /** A final watch continues the previous one of its process, unless it opens a new stream. Each such series must reach the last write. */
  private gapInDraining(watches: readonly Reading[]): string | undefined {
    const newest = this.acknowledged.reduce((highest, { revision }) => Math.max(highest, revision), 0);
    const reached = new Map(watches.map(({ by, next }) => [by, next - 1]));
    const finals = this.operations.filter(({ f, finalAt }) => f === 'watch' && finalAt !== undefined);
    const following = new Map<number, Operation>();
    for (const final of finals.toReversed()) {
      const isLast = reopens(following.get(final.process)) !== false;
      following.set(final.process, final);
      if (isLast && final.error !== 'not-leader' && (reached.get(final) ?? -1) < newest)
        return `the final watch of process ${final.process} at index ${this.log.indexAt(final.invoke)} did not reach revision ${newest}`;
    }
    return gapInFinalReads(this.log, finals);
  }
}

function changeOfWrite(by: Operation): Change {
  return { revision: revisionIn(by.answer, by.complete), key: by.key ?? '', value: by.f === 'put' ? by.argument : null, by };
}

function readingOf(by: Operation): Reading {
  const { f, argument, answer, invoke, complete } = by;
  const { events, entries, revision, compacted } = isJsonObject(answer) ? answer : {};
  const from = f === 'list' ? 0 : revisionIn(isJsonObject(argument) ? argument['from'] : undefined, invoke);
  if (f === 'watch' && compacted !== undefined) {
    if (revisionIn(compacted, complete) <= from || events !== undefined) throw badValue(`only compacted, above ${from}`, answer, complete);
    return { by, changes: [], from, next: Number(compacted), isCompacted: true };
  }
  const items = f === 'list' ? entries : events;
  if (!Array.isArray(items)) throw badValue(f === 'list' ? '{ revision, entries }' : '{ events } or { compacted }', answer, complete);
  const changes = items.map((item: Json): Change => {
    const [at, key, value] = Array.isArray(item) ? item : [];
    if (typeof key !== 'string' || value === undefined || (f === 'list' && value === null))
      throw badValue('[revision, key, value]', item, complete);
    return { revision: revisionIn(at, complete), key, value, by };
  });
  const last = f === 'list' ? revisionIn(revision, complete) : changes.reduce((high, each) => Math.max(high, each.revision), from - 1);
  return { by, changes, from, next: last + 1 };
}

function revisionIn(value: Json | undefined, position: number): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
  throw badValue('a revision, which is an integer from 0 to 2^53', value ?? null, position);
}

function isWrite({ f }: Operation): boolean {
  return f === 'put' || f === 'delete';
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
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle]?.revision ?? revision) < revision) low = middle + 1;
    else high = middle;
  }
  return low;
}

function cite({ revision, key, value, by }: Change): Citation {
  const what = value === null ? `delete ${key}` : `put ${key} ${shown(value)}`;
  return [by, isWrite(by) ? describe(by) : `${describe(by)}, with ${what} at ${revision}`];
}

function describe(operation: Operation): string {
  const { f, key, argument, answer, outcome } = operation;
  if (f === 'compact') return `compact the revisions before ${shown(argument)}`;
  if (isWrite(operation)) return `${f} ${key}${f === 'put' ? ` ${shown(argument)}` : ''}${outcome === 'ok' ? ` = revision ${answer}` : ''}`;
  const { changes, from, next, isCompacted } = readingOf(operation);
  if (f === 'list') return `list = ${counted(changes.length, 'key')} at revision ${next - 1}`;
  return `watch from ${from} = ${isCompacted ? `compacted before ${next}` : `revisions ${shown(changes.map(({ revision }) => revision))}`}`;
}
