/**
 * Follows each element of a grow-only set through all reads, as Jepsen's `set-full` does. An element is known from its acknowledgement, or
 * from the end of the first read that shows it. It is stable if the read that began last shows it, and lost if that read lacks it although
 * it began when the element was known. Jepsen looks at that one read only; here every node's final read must have the element.
 */
import type { Json } from '../../src/core/index.ts';
import { aboutKey, type Citation, type Conclusion, citing, type Model, type Proof, type Violations } from './model.ts';
import { gapInFinalReads, type Operation, type OperationLog, readerOf } from './operations.ts';
import { counted, elementIn, returnedItems, shown, ValueMap } from './values.ts';

const rules = {
  'lost-element': {
    holds: 'An element that was acknowledged or read is in a final read, or without those in the last read after the load.',
    anomaly: 'lost write',
    title: 'an element was lost',
    restsOnSettle: true,
    why: 'Clients were told that the element was stored, and in the end a client does not find it.',
  },
  'missing-element': {
    holds: 'An element that was acknowledged or read is in the final read of every node.',
    anomaly: 'divergence',
    title: 'an element did not reach every node',
    isLiveness: true,
    why: 'After the faults have ended and the nodes have had time to recover, all of them must hold the same elements.',
  },
  'unexpected-element': {
    holds: 'A read returns only elements that a client had begun to add.',
    title: 'a read returned an element that nobody had added',
    why: 'The system invented or corrupted data.',
  },
  'failed-element': {
    holds: 'No read returns an element whose add failed.',
    anomaly: 'aborted read',
    title: 'a read returned an element whose add had failed',
    why: 'A definite error promises that the operation had no effect.',
  },
  'duplicate-element': {
    holds: 'A read returns each element once.',
    anomaly: 'duplicate',
    title: 'a read returned an element twice',
    why: 'A set holds each element once, however often it is delivered.',
  },
} as const;
type Rule = keyof typeof rules;

const cannotSee =
  'How stale a read may be: latencies are measured, and only a gate limits them. An element that arrives later than the final reads counts as lost or missing.';

export const setFull: Model<Rule> = {
  name: 'set-full',
  description: 'Every added element ends up in the set on every node; reads may be stale until then.',
  about: {
    property:
      'The final read of every node has each element that was acknowledged or read before. Reads hold only added elements, each once. The stable latency of an element is the time until no read lacks it any more.',
    broken: 'An element that is lost, missing on one node, returned twice, or returned although it was never added or its add failed.',
    cannotSee,
    from: "Jepsen's set-full checker.",
  },
  rules,
  vocabulary: { operations: ['add', 'read'], idempotent: ['add'] },
  detectsPairs: true,
  isCheckedByKey: true,
  check: (log, violations) => checkSets(log, violations, endsWithRead),
};

export const broadcast: Model<Rule> = {
  name: 'broadcast',
  description: 'Every broadcast message reaches every node.',
  about: {
    property: 'The rules of `set-full`, with `broadcast` in place of `add`: a read returns the messages that its node has received.',
    broken: 'A message that is lost, missing on one node, returned twice, or returned although it was never sent or its broadcast failed.',
    cannotSee: `The order of delivery. ${cannotSee}`,
    from: "Maelstrom's broadcast workload.",
  },
  rules,
  vocabulary: { operations: ['broadcast', 'add', 'read'], idempotent: ['broadcast', 'add'] },
  detectsPairs: true,
  isCheckedByKey: true,
  check: (log, violations) => checkSets(log, violations, endsWithReadsOfAll),
};

/** Elements that the result lists for each outcome. */
const LISTED_MAX = 1000;
/** The elements of a shorter read fit into the processor's cache. */
const SORTED_MIN = 10_000;
const quantiles = [0, 0.5, 0.95, 0.99, 1];

interface Element {
  readonly value: Json;
  /** Among the elements of its key, in the order of their adds. */
  readonly position: number;
  /** Its first add that did not fail, or else a failed one. */
  add: Operation | undefined;
  /** The acknowledged add or the read that first completed with it. */
  known: Operation | undefined;
  /** Of the reads that show it, the one that began last, and the one that completed first. */
  lastShown: Operation | undefined;
  firstShown: Operation | undefined;
  /** The read that was examined last among those that show it. */
  examined: Operation | undefined;
  /** How many reads in a row show it, counted from the last read backwards; the same for final reads. */
  streak: number;
  finalStreak: number;
  isInFinalRead: boolean;
  isDuplicated: boolean;
}

/** Sums over all keys. */
class Tally {
  attempts = 0;
  reads = 0;
  finalReads = 0;
  /** Elements that Jepsen counts as lost, because the last read lacks them, although another final read shows them. */
  keptCount = 0;
  /** Acknowledged elements that no read shows. */
  unreadCount = 0;
  readonly stableMs: number[] = [];
  readonly lostMs: number[] = [];
  readonly lost: Json[] = [];
  readonly stale: Json[] = [];
  readonly neverRead: Json[] = [];
  readonly duplicated: Json[] = [];
  doubt: string | undefined;
  /** Without declared final reads: a read at the end of the history that did not succeed. */
  unanswered: Operation | undefined;
}

/** `hasEnded`: whether the last read of a key can show a loss, although it is not marked as final. */
function checkSets(
  log: OperationLog,
  violations: Violations<Rule>,
  hasEnded: (operations: readonly Operation[]) => boolean,
): Conclusion<Rule> {
  const tally = new Tally();
  for (const [key, operations] of log.byKey()) {
    log.budget.spend(operations.length);
    new SetCheck(log, key, operations, violations, tally).run(log.declaresFinalReads || hasEnded(operations));
  }
  return conclude(tally, violations);
}

/** Whether the last successful read began after the load, and was the last of its process. An earlier read may merely be stale. */
function endsWithRead(operations: readonly Operation[]): boolean {
  const read = operations.findLast(({ f, outcome }) => f === 'read' && outcome === 'ok');
  if (read === undefined || operations.findLast(({ process }) => process === read.process) !== read) return false;
  const adds = operations.filter(({ f }) => f !== 'read');
  // An add that timed out, or that hung while others went on, does not prolong the load.
  const isOver = ({ invoke, complete, outcome }: Operation): boolean => (outcome === 'ok' ? complete : invoke) < read.invoke;
  return adds.every(isOver) && adds.at(-1)?.outcome !== 'open';
}

/** Maelstrom ends a run with a read by every client. In a run that was interrupted, messages may still be on their way. */
function endsWithReadsOfAll(operations: readonly Operation[]): boolean {
  if (!endsWithRead(operations)) return false;
  const lastAddAt = operations.findLast(({ f }) => f !== 'read')?.invoke ?? 0;
  const lastOfProcess = new Map<number, Operation>();
  for (const operation of operations) lastOfProcess.set(operation.process, operation);
  // After an unknown outcome, a client continues as another process.
  return [...lastOfProcess.values()].every(({ invoke, outcome }) => invoke > lastAddAt || outcome === 'info');
}

/** The check of one key. Its time is linear in the number of operations plus the lengths of the reads. */
class SetCheck {
  private readonly log: OperationLog;
  private readonly key: string | undefined;
  private readonly operations: readonly Operation[];
  private readonly violations: Violations<Rule>;
  private readonly tally: Tally;
  private readonly byValue = new ValueMap<Element>();
  private readonly elements: Element[] = [];
  /** Successful reads, the one that began last first. */
  private readonly reads: Operation[];
  /** Of those, the last final read of each node. Without declared final reads: its last read, if that follows the last add. */
  private readonly finals: Operation[] = [];

  constructor(log: OperationLog, key: string | undefined, operations: readonly Operation[], violations: Violations<Rule>, tally: Tally) {
    this.log = log;
    this.key = key;
    this.operations = operations;
    this.violations = violations;
    this.tally = tally;
    this.reads = operations.filter(({ f, outcome }) => f === 'read' && outcome === 'ok').reverse();
  }

  run(hasEnded: boolean): void {
    const { log, operations, tally } = this;
    for (const operation of operations) if (operation.f !== 'read') this.noteAdd(operation);
    const finalReaders = new Set<string>();
    const lastAddAt = operations.findLast(({ f }) => f !== 'read')?.invoke ?? 0;
    for (const [rank, read] of this.reads.entries()) {
      const reader = log.declaresFinalReads ? read.finalAt : read.invoke > lastAddAt ? readerOf(read) : undefined;
      const isLastFinal = reader !== undefined && !finalReaders.has(reader);
      if (reader !== undefined) finalReaders.add(reader);
      this.noteRead(read, rank, isLastFinal ? this.finals.push(read) - 1 : undefined);
    }
    for (const element of this.elements) this.judge(element, hasEnded);
    tally.reads += this.reads.length;
    tally.finalReads += this.finals.length;
    tally.unreadCount += this.elements.filter(({ known, lastShown }) => known !== undefined && lastShown === undefined).length;
    if (this.elements.length === 0) return;
    const reads = operations.filter(({ f }) => f === 'read');
    const lastReadAt = this.reads[0]?.invoke ?? 0;
    const isUnanswered = (read: Operation): boolean =>
      read.invoke > lastAddAt && read.complete > lastReadAt && read.error !== 'not-leader' && !finalReaders.has(readerOf(read));
    if (log.declaresFinalReads) tally.doubt ??= aboutKey(this.key, gapInFinalReads(log, reads));
    else tally.unanswered ??= reads.find(isUnanswered);
  }

  private elementOf(value: Json): Element {
    const known = this.byValue.get(value);
    if (known !== undefined) return known;
    const element: Element = {
      value,
      position: this.elements.length,
      add: undefined,
      known: undefined,
      lastShown: undefined,
      firstShown: undefined,
      examined: undefined,
      streak: 0,
      finalStreak: 0,
      isInFinalRead: false,
      isDuplicated: false,
    };
    this.byValue.set(value, element);
    this.elements.push(element);
    return element;
  }

  private noteAdd(add: Operation): void {
    const element = this.elementOf(elementIn(add));
    if (element.add === undefined || element.add.outcome === 'fail') element.add = add;
    if (add.outcome === 'ok') element.known = firstToComplete(element.known, add);
  }

  private noteRead(read: Operation, rank: number, finalRank: number | undefined): void {
    let position = -1;
    const values = inOrderOfAdds(returnedItems(read));
    this.log.budget.spend(values.length + 1);
    for (let i = 0; i < values.length; i += 1) {
      const value = values[i] ?? null;
      // A lookup in a large map is slow, so the next element is tried first.
      const next = this.elements[position + 1];
      const element = next?.value === value ? next : this.elementOf(value);
      position = element.position;
      if (element.examined === read) this.noteDuplicate(element, read);
      element.examined = read;
      element.lastShown ??= read;
      element.firstShown = firstToComplete(element.firstShown, read);
      if (element.streak === rank) element.streak += 1;
      if (element.finalStreak === finalRank) element.finalStreak += 1;
      if (finalRank !== undefined) element.isInFinalRead = true;
    }
  }

  private noteDuplicate(element: Element, read: Operation): void {
    if (element.isDuplicated) return;
    element.isDuplicated = true;
    this.tally.duplicated.push(element.value);
    this.violations.add('duplicate-element', () =>
      this.proof(element, [read, `${describeRead(read)}, with ${shown(element.value)} more than once`], 'is in one read more than once.'),
    );
  }

  private judge(element: Element, hasEnded: boolean): void {
    const { log, tally } = this;
    const { value, add, firstShown, lastShown } = element;
    if (firstShown !== undefined) this.checkOrigin(element, firstShown);
    if (add === undefined) return;
    tally.attempts += 1;
    const known = firstShown === undefined ? element.known : firstToComplete(element.known, firstShown);
    element.known = known;
    const lastLacking = this.reads[element.streak];
    const isLackedLater = known !== undefined && lastLacking !== undefined && known.complete < lastLacking.invoke;
    if (known === undefined || (element.streak === 0 && !isLackedLater)) tally.neverRead.push(value);
    else if (element.streak > 0) {
      const ms = latencyMs(log, known, lastLacking);
      tally.stableMs.push(ms);
      if (Number.isNaN(ms) ? isLackedLater : ms > 0) tally.stale.push(value);
    } else {
      tally.lost.push(value);
      if (log.declaresFinalReads && element.isInFinalRead) tally.keptCount += 1;
      tally.lostMs.push(latencyMs(log, known, lastShown));
    }
    if (known !== undefined && add.outcome !== 'fail') this.checkEnd(element, known, hasEnded);
  }

  private checkOrigin(element: Element, read: Operation): void {
    const { add, value } = element;
    if (add !== undefined && add.outcome !== 'fail' && add.invoke < read.complete) return;
    const isFailed = add?.outcome === 'fail';
    const why = isFailed ? 'although its add failed' : add === undefined ? 'although nobody added it' : 'before its add began';
    this.violations.add(isFailed ? 'failed-element' : 'unexpected-element', () =>
      this.proof(element, showing(read, value), `was read ${why}.`),
    );
  }

  /** Where final reads are declared, the last read before them is merely stale. Elsewhere the last read takes their place, as in Jepsen. */
  private checkEnd(element: Element, known: Operation, hasEnded: boolean): void {
    const { value, lastShown } = element;
    // The order of the final reads means nothing: an element that one of them shows is not lost.
    const isLost = element.streak === 0 && !(this.log.declaresFinalReads && element.isInFinalRead);
    const lacking = isLost && !this.log.declaresFinalReads ? this.reads[0] : this.finals[element.finalStreak];
    if (lacking === undefined || lacking.invoke < known.complete) return;
    if (!(isLost && hasEnded) && lacking.finalAt === undefined) {
      this.tally.doubt ??= aboutKey(this.key, `the last read at ${readerOf(lacking)} lacks ${shown(value)}, but is not marked as final`);
      return;
    }
    this.violations.add(isLost ? 'lost-element' : 'missing-element', () => {
      const how = known.f === 'read' ? 'read' : 'acknowledged';
      const which = lacking.finalAt === undefined ? 'last read' : `final read at ${lacking.finalAt}`;
      const witnesses = [known, lastShown].flatMap((read) => (read?.f === 'read' ? [showing(read, value)] : []));
      const wrong: Citation = [lacking, `${describeRead(lacking)}, without ${shown(value)}`];
      const proof = this.proof(element, wrong, `was ${how} before the ${which} began, but that read lacks it.`, witnesses);
      return { ...proof, lacks: isLost ? 'everywhere' : 'there' };
    });
  }

  private proof({ value, add, known }: Element, wrong: Citation, predicate: string, witnesses: readonly Citation[] = []): Proof {
    const cited = known !== undefined && known.f !== 'read' ? known : add;
    return {
      key: this.key,
      operations: [wrong, ...citing(cited, ({ f }) => `${f} ${shown(value)}`), ...witnesses],
      conclusion: `The element ${shown(value)} ${predicate}`,
    };
  }
}

/** A guess that saves time: integers are usually added in ascending order, and other elements are often returned in the order of their adds. */
function inOrderOfAdds(values: readonly Json[]): ArrayLike<Json> {
  const isWorthSorting = values.length >= SORTED_MIN && values.every((value) => typeof value === 'number' && (value | 0) === value);
  return isWorthSorting ? new Int32Array(values as readonly number[]).sort() : values;
}

function firstToComplete(known: Operation | undefined, other: Operation): Operation {
  return known !== undefined && known.complete < other.complete ? known : other;
}

/** Whole milliseconds from the end of `known` until just after `read` began, and at least 0. NaN in a history without times. */
function latencyMs(log: OperationLog, known: Operation, read: Operation | undefined): number {
  const knownNs = log.timeAt(known.complete);
  const untilNs = read === undefined ? knownNs : log.timeAt(read.invoke) + 1;
  return Math.floor(Math.max(0, untilNs - knownNs) / 1e6);
}

function describeRead(read: Operation): string {
  return `read of ${counted(returnedItems(read).length, 'element')}`;
}

function showing(read: Operation, value: Json): Citation {
  return [read, `${describeRead(read)}, with ${shown(value)}`];
}

function whyTooFewRead({ stableMs, unreadCount, unanswered }: Tally): string | undefined {
  if (stableMs.length === 0) return 'no read shows an element, and no read began after an acknowledged add';
  if (unreadCount > stableMs.length) return 'most acknowledged elements were never read; end the history with a successful read';
  return unanswered === undefined ? undefined : aboutKey(unanswered.key, `the last read at ${readerOf(unanswered)} did not succeed`);
}

function conclude(tally: Tally, violations: Violations<Rule>): Conclusion<Rule> {
  const { attempts, reads, finalReads, lost, stale, neverRead, duplicated } = tally;
  const stableCount = tally.stableMs.length;
  const stableLatencies = quantilesOf(tally.stableMs);
  const lostLatencies = quantilesOf(tally.lostMs);
  const missingCount = violations.count('missing-element');
  const lostCount = lost.length - tally.keptCount;
  const outcomes = [
    `${stableCount + tally.keptCount} stable (${stale.length} stale${missingCount === 0 ? '' : `, ${missingCount} missing on a node`})`,
    `${lostCount} ${lostCount > 0 && violations.count('lost-element') === 0 ? 'not in the last read' : 'lost'}`,
    `${neverRead.length} never read`,
    `${duplicated.length} duplicated`,
  ];
  const { 0: least, 0.5: median, 0.95: p95, 0.99: p99, 1: most } = stableLatencies ?? {};
  return {
    evaluated: {
      'lost-element': stableCount + lost.length,
      'missing-element': finalReads,
      'unexpected-element': reads,
      'failed-element': reads,
      'duplicate-element': reads,
    },
    doubt: tally.doubt ?? whyTooFewRead(tally),
    data: {
      attemptCount: attempts,
      stableCount,
      lostCount: lost.length,
      staleCount: stale.length,
      neverReadCount: neverRead.length,
      duplicatedCount: duplicated.length,
      unexpectedCount: violations.count('unexpected-element') + violations.count('failed-element'),
      missingCount,
      lost: lost.slice(0, LISTED_MAX),
      stale: stale.slice(0, LISTED_MAX),
      neverRead: neverRead.slice(0, LISTED_MAX),
      duplicated: duplicated.slice(0, LISTED_MAX),
      ...(stableLatencies === undefined ? {} : { stableLatencies }),
      ...(lostLatencies === undefined ? {} : { lostLatencies }),
    },
    ...(median === undefined || most === undefined ? {} : { figures: { stableLatencyMedianMs: median, stableLatencyMaxMs: most } }),
    summary: [
      `${counted(attempts, 'element')}: ${outcomes.join(', ')}.`,
      ...(stableLatencies === undefined
        ? []
        : [`Stable latency in ms: min ${least}, median ${median}, p95 ${p95}, p99 ${p99}, max ${most}.`]),
    ],
  };
}

/** Jepsen's quantiles. Undefined without latencies, or if an event lacks its time. */
function quantilesOf(latenciesMs: readonly number[]): Readonly<Record<string, number>> | undefined {
  if (latenciesMs.length === 0 || latenciesMs.some(Number.isNaN)) return undefined;
  const sorted = Float64Array.from(latenciesMs).sort();
  return Object.fromEntries(quantiles.map((q) => [q, sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * q))] ?? 0]));
}
