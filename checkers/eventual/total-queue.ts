/**
 * Checks that what goes into a queue comes out, in any order, as Jepsen's `total-queue` does. Unlike Jepsen, it calls an element lost only
 * if the queue was drained, and if no dequeue with an unknown outcome can have taken the element. If one can, the verdict is unknown.
 */

import { saysEmpty } from 'porcupine-wasm/internal/reading';
import { type Json, sameJson } from '../../src/core/index.ts';
import { aboutKey, type Citation, COUNTED_MAX, type Conclusion, citing, type Model, type Promises, type Violations } from './model.ts';
import { gapInFinalReads, NEVER, type Operation, type OperationLog } from './operations.ts';
import { counted, elementIn, returnedItems, shown, ValueMap } from './values.ts';

const atLeastOnce = {
  'lost-enqueue': {
    holds: 'Every acknowledged element is dequeued, at the latest when the queue is drained.',
    anomaly: 'lost write',
    title: 'an enqueued element was lost',
    restsOnSettle: true,
    why: 'The producer was told that the element was stored, and no consumer will ever get it.',
  },
  'unexpected-dequeue': {
    holds: 'A dequeue returns only an element whose enqueue had begun and did not fail.',
    title: 'a dequeue returned an element that was not enqueued',
    why: 'The system invented data, or carried out an operation that it had refused.',
  },
} as const;
type Rule = keyof typeof atLeastOnce | 'duplicate-dequeue';
const rules: Model<Rule>['rules'] = {
  ...atLeastOnce,
  'duplicate-dequeue': {
    holds: 'No element is dequeued more often than it was enqueued, unless the system declares at-least-once delivery.',
    anomaly: 'duplicate',
    title: 'an element was dequeued twice',
    why: 'Two consumers would process the same element. A system that promises only at-least-once delivery declares that; for a file, check at-least-once-queue.',
  },
};

const cannotSee =
  'The order of elements. Each dequeue with an unknown outcome makes one missing element inconclusive, and such a drain all of them, unless the system declares that they remove nothing.';

export const totalQueue: Model<Rule> = {
  name: 'total-queue',
  description: 'Every enqueued element is dequeued exactly once, in any order.',
  about: {
    property: 'Once the queue is drained, each acknowledged element has been dequeued once, and no other element but those in doubt.',
    broken: 'An element that is lost, dequeued twice, or dequeued although it was never enqueued or its enqueue failed.',
    cannotSee,
    from: "Jepsen's total-queue checker.",
  },
  rules,
  vocabulary: { operations: ['enqueue', 'dequeue', 'drain'], failsInFields: 'dequeue' },
  detectsPairs: true,
  uses: ['nil', 'unansweredDequeue', 'emptyErrors'],
  check: checkQueues,
};

/** Its rules lack `duplicate-dequeue`, so duplicates are counted without becoming a finding. */
export const atLeastOnceQueue: Model<keyof typeof atLeastOnce> = {
  ...totalQueue,
  name: 'at-least-once-queue',
  description: 'Every enqueued element is dequeued at least once, in any order.',
  about: {
    property: 'The rules of `total-queue`, for a queue that may deliver an element again. Duplicates are only counted.',
    broken: 'An element that is lost, or dequeued although it was never enqueued or its enqueue failed.',
    cannotSee,
    from: "Jepsen's total-queue checker, which allows duplicates.",
  },
  rules: atLeastOnce,
};

/**
 * Equal values may be enqueued several times. The enqueues of an element that did not fail and that no dequeue has taken form three lists,
 * in order of invocation: those acknowledged before the queue was emptied, other acknowledged ones, and those of unknown outcome.
 */
interface Element extends Record<Stock, number> {
  /** Its first enqueue that did not fail, or else a failed one. */
  enqueue: Operation;
  /** The operation that took it last. */
  taker: Operation | undefined;
  taken: number;
}

/** A dequeue is matched with the first of these that it can be, which leaves the fewest losses. */
const stocks = ['due', 'late', 'unacknowledged'] as const;
type Stock = (typeof stocks)[number];
/** The end of a list. */
const END = -1;

class Tally {
  attemptCount = 0;
  acknowledgedCount = 0;
  okCount = 0;
  lostCount = 0;
  recoveredCount = 0;
  /** Lost elements that a dequeue with an unknown outcome may have taken. */
  excusedCount = 0;
  duplicatedCount = 0;
}

/** What the checks of all keys share. */
interface Context {
  readonly log: OperationLog;
  readonly violations: Violations<Rule>;
  readonly promises: Promises;
  readonly tally: Tally;
}

function checkQueues(log: OperationLog, violations: Violations<Rule>, promises: Promises): Conclusion<Rule> {
  const tally = new Tally();
  const context = { log, violations, promises, tally };
  let doubt: string | undefined;
  for (const [key, operations] of log.byKey()) {
    const ofKey = new QueueCheck(context, key, operations).run();
    doubt ??= aboutKey(key, ofKey);
  }
  const { acknowledgedCount, okCount, lostCount, recoveredCount, excusedCount, duplicatedCount } = tally;
  const unexpectedCount = violations.count('unexpected-dequeue');
  const excused = excusedCount === 0 ? '' : ` (${excusedCount} perhaps by a dequeue of unknown outcome)`;
  const leftCount = lostCount - excusedCount - violations.count('lost-enqueue');
  const lost = `${lostCount - leftCount} lost${excused}${leftCount === 0 ? '' : `, ${leftCount} not dequeued`}`;
  const takenCount = okCount + unexpectedCount + duplicatedCount;
  return {
    evaluated: {
      'lost-enqueue': acknowledgedCount,
      'unexpected-dequeue': takenCount,
      'duplicate-dequeue': promises.delivery === 'at-least-once' ? 0 : takenCount,
    },
    doubt: doubt ?? (okCount === 0 ? 'no element was dequeued' : undefined),
    data: { ...tally, unexpectedCount },
    summary: [
      `${counted(acknowledgedCount, 'acknowledged enqueue')}: ${okCount} dequeued (${recoveredCount} without an acknowledgement), ${lost}, ${duplicatedCount} duplicated, ${unexpectedCount} unexpected.`,
    ],
  };
}

/** The check of one key. */
class QueueCheck {
  private readonly context: Context;
  private readonly key: string | undefined;
  private readonly enqueues: readonly Operation[];
  private readonly takers: readonly Operation[];
  private readonly emptied: Operation | undefined;
  private readonly elements = new ValueMap<Element>();
  /** For each enqueue, the position of the next one in its list, and whether a dequeue has taken it. */
  private readonly next: Int32Array;
  private readonly isTaken: Uint8Array;

  constructor(context: Context, key: string | undefined, operations: readonly Operation[]) {
    this.context = context;
    this.key = key;
    this.enqueues = operations.filter(({ f }) => f === 'enqueue');
    this.takers = operations.filter(({ f }) => f !== 'enqueue');
    this.emptied = emptying(context, this.takers);
    this.next = new Int32Array(this.enqueues.length);
    this.isTaken = new Uint8Array(this.enqueues.length);
  }

  /** Returns a doubt if elements may still be in the queue, or may have been taken by an operation of unknown outcome. */
  run(): string | undefined {
    for (let position = this.enqueues.length - 1; position >= 0; position -= 1) this.noteEnqueue(position);
    for (const taker of this.takers.toSorted((a, b) => a.complete - b.complete)) {
      this.context.log.budget.spend(1);
      for (const value of takenBy(taker)) this.take(taker, value);
    }
    const lacking = this.enqueues.filter(({ outcome }, position) => outcome === 'ok' && this.isTaken[position] === 0);
    return lacking.length === 0 ? undefined : this.checkLosses(lacking);
  }

  private stockOf({ outcome, complete }: Operation): Stock {
    return outcome !== 'ok' ? 'unacknowledged' : complete < (this.emptied?.invoke ?? 0) ? 'due' : 'late';
  }

  private noteEnqueue(position: number): void {
    const { log, tally } = this.context;
    const enqueue = this.enqueues[position] as Operation;
    const value = elementIn(enqueue);
    log.budget.spend(1);
    let element = this.elements.get(value);
    if (element === undefined) {
      element = { enqueue, taker: undefined, taken: 0, due: END, late: END, unacknowledged: END };
      this.elements.set(value, element);
    }
    tally.attemptCount += 1;
    if (enqueue.outcome === 'fail') return;
    if (enqueue.outcome === 'ok') tally.acknowledgedCount += 1;
    const stock = this.stockOf(enqueue);
    element.enqueue = enqueue;
    this.next[position] = element[stock];
    element[stock] = position;
  }

  /** Takers come in the order of their completions, and each needs an enqueue of its own that began before that. */
  private take(taker: Operation, value: Json): void {
    const { key, enqueues } = this;
    const { violations, promises, tally } = this.context;
    const element = this.elements.get(value);
    if (element === undefined || element.enqueue.outcome === 'fail' || taker.complete < element.enqueue.invoke) {
      const enqueue = element?.enqueue;
      const why =
        enqueue === undefined ? 'nobody enqueued it' : enqueue.outcome === 'fail' ? 'its enqueue failed' : 'its enqueue began later';
      violations.add('unexpected-dequeue', () => ({
        key,
        operations: [citeTaker(taker, value), ...citeEnqueue(enqueue)],
        conclusion: `The element ${shown(value)} was dequeued, although ${why}.${enqueue === undefined ? this.aboutForm(value) : ''}`,
      }));
      return;
    }
    const { taker: earlier = taker, taken, enqueue } = element;
    element.taker = taker;
    const stock = stocks.find((each) => element[each] !== END && (enqueues[element[each]] as Operation).invoke < taker.complete);
    if (stock !== undefined) {
      this.isTaken[element[stock]] = 1;
      element[stock] = this.next[element[stock]] ?? END;
      element.taken += 1;
      tally.okCount += 1;
      if (stock === 'unacknowledged') tally.recoveredCount += 1;
      return;
    }
    tally.duplicatedCount += 1;
    if (promises.delivery === 'at-least-once') return;
    const soFar = stocks.some((each) => element[each] !== END) ? ' so far' : '';
    violations.add('duplicate-dequeue', () => ({
      key,
      operations: [citeTaker(taker, value), citeTaker(earlier, value), ...citeEnqueue(enqueue), ...this.citeEqual(value, taker.complete)],
      conclusion: `The element ${shown(value)} was enqueued ${counted(taken, 'time')}${soFar}, and dequeued ${counted(taken + 1, 'time')}.`,
    }));
  }

  /** A batch, an envelope or a word for an empty queue may be the recorder's form, and no fault of the system. */
  private aboutForm(value: Json): string {
    const formOf = (element: Json): string => (Array.isArray(element) ? 'list' : typeof element);
    if (this.enqueues.length === 0 || this.enqueues.some(({ argument }) => formOf(argument) === formOf(value))) return '';
    return ' No enqueued element has this form: a dequeue must answer with one element as it was enqueued, or with null if there is none.';
  }

  /** If a value was enqueued several times, a proof counts all its enqueues and takers until a position. */
  private citeEqual(value: Json, until: number): Citation[] {
    const enqueues = this.enqueues.filter(
      ({ argument, outcome, invoke }) => outcome !== 'fail' && invoke < until && sameJson(argument, value),
    );
    if (enqueues.length < 2) return [];
    const takers = this.takers.filter((taker) => taker.complete <= until && takenBy(taker).some((each) => sameJson(each, value)));
    return enqueues.length + takers.length > COUNTED_MAX
      ? []
      : [...enqueues.flatMap(citeEnqueue), ...takers.map((each) => citeTaker(each, value))];
  }

  private checkLosses(lacking: readonly Operation[]): string | undefined {
    const { key, emptied } = this;
    const { violations, promises, tally } = this.context;
    tally.lostCount += lacking.length;
    const gone = lacking.filter((enqueue) => this.stockOf(enqueue) === 'due');
    const mayRemove = promises.unansweredDequeue !== 'removes-nothing';
    const unknown = this.takers.filter(({ outcome }) => mayRemove && (outcome === 'info' || outcome === 'open'));
    if (unknown.some(({ f }) => f === 'drain')) return `${counted(lacking.length, 'element')} may be in a drain of unknown outcome`;
    if (emptied === undefined || gone.length === 0) {
      const remedy = emptied === undefined ? remedyForEnd(this.takers.at(-1), promises) : '';
      return `${counted(lacking.length, 'element')} may still be in the queue, because it was not drained at the end${remedy}`;
    }
    const missing = `${counted(gone.length, 'element')} ${gone.length === 1 ? 'is' : 'are'} missing`;
    if (gone.length <= unknown.length) {
      tally.excusedCount += gone.length;
      const remedy = "declare it with the system's `queue`, or for a file with --unanswered-dequeue removes-nothing";
      return `${missing}, which ${counted(unknown.length, 'dequeue')} of unknown outcome may have taken; if those remove nothing, ${remedy}`;
    }
    const others = unknown.length === 0 ? '' : `: ${missing}, and dequeues of unknown outcome can have taken only ${unknown.length}`;
    const isListed = unknown.length > 0 && gone.length + unknown.length <= COUNTED_MAX;
    for (const enqueue of gone)
      violations.add('lost-enqueue', () => ({
        key,
        operations: [
          [emptied, emptied.f === 'drain' ? `drain = ${shown(emptied.answer)}` : 'dequeue = nothing'],
          ...(isListed ? gone : [enqueue]).flatMap((each) => [...citeEnqueue(each), ...this.citeEqual(each.argument, NEVER)]),
          ...(isListed ? unknown : []).map((taker): Citation => [taker, 'dequeue']),
        ],
        conclusion: `The element ${shown(enqueue.argument)} was acknowledged ${this.elements.get(enqueue.argument)?.taken ? 'more often than it was' : 'and never'} dequeued, but the queue ended empty${others}.`,
      }));
    return undefined;
  }
}

/** A drain returns a list, also the part of it that it got before its outcome became unknown. A dequeue returns null if there is nothing. */
function takenBy(taker: Operation): readonly Json[] {
  const { f, outcome, answer } = taker;
  if (f === 'drain') return outcome === 'ok' || (outcome === 'info' && Array.isArray(answer)) ? returnedItems(taker) : [];
  return outcome === 'ok' && answer !== null ? [answer] : [];
}

/**
 * The operation that shows that the queue ended empty: the last answered one, if it is a drain or an empty dequeue. Where final reads are
 * declared, that must hold at every node, and the one that began first counts.
 */
function emptying({ log, promises }: Context, takers: readonly Operation[]): Operation | undefined {
  const answered = takers.filter((taker) => taker.outcome === 'ok' || isRefusedAsEmpty(taker, promises));
  const isEnd = (taker: Operation): boolean => taker.outcome === 'fail' || isEmptying(taker);
  if (!log.declaresFinalReads) return answered.slice(-1).find(isEnd);
  const ends = new Map(answered.map((taker) => [taker.finalAt, taker]));
  ends.delete(undefined);
  const reads = takers.map((taker): Operation => (ends.get(taker.finalAt) === taker ? { ...taker, outcome: 'ok' } : taker));
  if (![...ends.values()].every(isEnd) || gapInFinalReads(log, reads) !== undefined) return undefined;
  return answered.find((taker) => ends.get(taker.finalAt) === taker);
}

function isEmptying({ f, answer }: Operation): boolean {
  return f === 'drain' || answer === null;
}

/** Jepsen's clients record a dequeue from an empty queue as a failure: without an error, or with one that says exactly that. */
function isRefusedAsEmpty({ f, outcome, error, answer }: Operation, { emptyErrors = [] }: Promises): boolean {
  if (f !== 'dequeue' || outcome !== 'fail') return false;
  // Some of them put the reason in place of the value.
  const reason = error ?? (typeof answer === 'string' ? answer : 'empty');
  return emptyErrors.includes(reason) || saysEmpty(reason);
}

function remedyForEnd(last: Operation | undefined, promises: Promises): string {
  if (last?.error === undefined) return '';
  if (last.outcome === 'fail') return `; if the error ${shown(last.error)} means that it is empty, name it for a file with --empty-error`;
  return last.outcome === 'info' && isRefusedAsEmpty({ ...last, outcome: 'fail' }, promises)
    ? `; the last dequeue has the error ${shown(last.error)} but an unknown outcome, so give it the type fail if it took nothing`
    : '';
}

function citeTaker(taker: Operation, value: Json): Citation {
  return [
    taker,
    taker.f === 'drain' ? `drain of ${counted(takenBy(taker).length, 'element')}, with ${shown(value)}` : `dequeue = ${shown(value)}`,
  ];
}

function citeEnqueue(enqueue: Operation | undefined): Citation[] {
  return citing(enqueue, ({ argument }) => `enqueue ${shown(argument)}`);
}
