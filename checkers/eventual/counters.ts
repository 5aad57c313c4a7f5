/**
 * Checks eventually consistent counters, as Maelstrom does: each final read is the sum of the acknowledged adds and of some of the adds
 * whose outcome is unknown. Beyond Maelstrom, a node without a successful final read leaves the verdict unknown, and no read at any time may
 * lie outside what the adds so far can reach.
 */
import { addIntegers, firstIndex, getOrInsert, type Integer, integerAsJson, type Json } from '../../src/core/index.ts';
import { aboutKey, type Citation, COUNTED_MAX, type Conclusion, citing, type Model, type Violations } from './model.ts';
import { gapInFinalReads, type Operation, type OperationLog } from './operations.ts';
import { includesSum, type Range, subsetSums } from './subset-sums.ts';
import { badValue, counted, requireInteger, shown } from './values.ts';

const rules = {
  'wrong-final-count': {
    holds: 'Each final read is the sum of all acknowledged adds and some of the adds with an unknown outcome.',
    title: 'a counter ended with a wrong value',
    restsOnSettle: true,
    why: 'An add was lost, applied twice, or did not reach this node in time.',
  },
  'impossible-count': {
    holds: 'No read is above the sum of the increments that have begun, or below that of the decrements.',
    title: 'a read returned a value that the adds so far cannot reach',
    why: 'A stale read lacks adds. It cannot contain more than clients have sent.',
  },
} as const;
type Rule = keyof typeof rules;

const vocabulary = { operations: ['add', 'read'] };

const about = {
  property:
    'The final read of every node is the sum of the acknowledged adds and of any subset of those with an unknown outcome. Earlier reads may be stale, but stay within what the adds so far can reach.',
  broken: 'An add that is lost, applied twice, applied although it failed, or missing on one node.',
  cannotSee:
    'Errors that cancel each other, or that adds with an unknown outcome explain. Final reads may differ by such adds, since these can still take effect.',
};

export const gCounter: Model<Rule> = {
  name: 'g-counter',
  description: 'A counter that only grows ends with the sum of its adds on every node.',
  about: { ...about, from: "Maelstrom's g-counter workload; the G-Counter of Shapiro et al. (2011)." },
  rules,
  vocabulary,
  init: 0,
  detectsPairs: true,
  check: (log, violations) => checkCounters(log, violations, false),
};

export const pnCounter: Model<Rule> = {
  name: 'pn-counter',
  description: 'A counter with increments and decrements ends with the sum of its adds on every node.',
  about: { ...about, from: "Maelstrom's pn-counter workload; the PN-Counter of Shapiro et al. (2011)." },
  rules,
  vocabulary,
  init: 0,
  detectsPairs: true,
  check: (log, violations) => checkCounters(log, violations, true),
};

/** Final reads and ranges that the result lists, and that a sentence names. */
const LISTED_MAX = 1000;
const NAMED_MAX = 5;
/** Each group of final reads takes a pass over all adds. */
const GROUPS_MAX = 64;

interface Counter {
  readonly key: string | undefined;
  /** The adds that did not fail, in order of invocation, and their deltas. */
  readonly adds: Operation[];
  readonly deltas: Integer[];
  readonly reads: Operation[];
}

function checkCounters(log: OperationLog, violations: Violations<Rule>, mayDecrease: boolean): Conclusion<Rule> {
  const finalReads: Json[] = [];
  let acceptable: readonly Range[] = [];
  let doubt: string | undefined;
  let readCount = 0;
  let acknowledgedCount = 0;
  for (const [key, operations] of log.byKey()) {
    const counter = buildCounter(key, operations, mayDecrease);
    const answered = counter.reads.filter(({ outcome }) => outcome === 'ok');
    const finals = answered.filter(({ finalAt }) => finalAt !== undefined);
    log.budget.spend(operations.length);
    checkBounds(counter, answered, violations);
    log.budget.spend(operations.length);
    const groups = groupFinalReads(counter, finals);
    const ends = groups.slice(0, GROUPS_MAX).map((group) => checkEnd(counter, group, violations));
    const unchecked =
      groups.length > GROUPS_MAX ? `adds go on during more than ${GROUPS_MAX} final reads; stop the adds before those` : undefined;
    doubt ??= aboutKey(key, gapInFinalReads(log, counter.reads) ?? ends.find((end) => end.doubt !== undefined)?.doubt ?? unchecked);
    const end = ends.at(-1);
    acceptable = end === undefined ? [] : withoutGaps(end.acceptable, end.step);
    for (const read of finals) finalReads.push(integerAsJson(requireCounterValue(read)));
    readCount += answered.length;
    for (const { outcome } of counter.adds) if (outcome === 'ok') acknowledgedCount += 1;
  }
  const isOne = log.keys().length === 1;
  const ranges = acceptable.map((range) => range.map(integerAsJson));
  const ofOne = isOne && finalReads.length > 0 ? ` Final reads: ${shown(finalReads)}; acceptable: ${describeRanges(acceptable)}.` : '';
  return {
    evaluated: { 'wrong-final-count': finalReads.length, 'impossible-count': readCount },
    doubt: doubt ?? (acknowledgedCount === 0 ? 'no add was acknowledged' : undefined),
    data: { acknowledgedCount, finalReads: finalReads.slice(0, LISTED_MAX), ...(isOne ? { acceptable: ranges } : {}) },
    summary: [`${counted(acknowledgedCount, 'acknowledged add')}.${ofOne}`],
  };
}

function buildCounter(key: string | undefined, operations: readonly Operation[], mayDecrease: boolean): Counter {
  const counter: Counter = { key, adds: [], deltas: [], reads: [] };
  for (const operation of operations) {
    const { f, argument, invoke, outcome } = operation;
    if (f === 'read') counter.reads.push(operation);
    else if (outcome !== 'fail') {
      const delta = requireInteger(argument, 'the argument of add', invoke);
      if (delta < 0 && !mayDecrease) throw badValue('an add of 0 or more (the model pn-counter allows others)', argument, invoke);
      counter.adds.push(operation);
      counter.deltas.push(delta);
    }
  }
  return counter;
}

/** A store has null for a counter that was never written. */
function requireCounterValue({ answer, complete }: Operation): Integer {
  return requireInteger(answer ?? 0, 'the result of read', complete);
}

function checkBounds({ key, adds, deltas }: Counter, reads: readonly Operation[], violations: Violations<Rule>): void {
  let lowest: Integer = 0;
  let highest: Integer = 0;
  let begun = 0;
  for (const read of reads.toSorted((a, b) => a.complete - b.complete)) {
    for (; (adds[begun]?.invoke ?? read.complete) < read.complete; begun += 1) {
      const delta = deltas[begun] ?? 0;
      if (delta < 0) lowest = addIntegers(lowest, delta);
      else highest = addIntegers(highest, delta);
    }
    const count = requireCounterValue(read);
    if (lowest <= count && count <= highest) continue;
    violations.add('impossible-count', () => ({
      key,
      operations: [
        citeRead(read),
        ...citeLastAdd(adds[begun - 1], 'the last add that began before the read ended'),
        ...citeFew(adds.slice(0, begun)),
      ],
      conclusion: `The read returned ${count}, but the ${counted(begun, 'add')} that had begun and did not fail can only reach ${describeRanges([[BigInt(lowest), BigInt(highest)]])}.`,
    }));
  }
}

/** Final reads that have the same adds before them, and the same after them. Usually that is all of them. */
function groupFinalReads({ adds }: Counter, finals: readonly Operation[]): Operation[][] {
  const firstFinal = finals[0]?.invoke ?? 0;
  const late = adds.filter(({ outcome, complete }) => outcome === 'ok' && complete > firstFinal);
  const ends = late.map(({ complete }) => complete).sort((a, b) => a - b);
  const groups = new Map<string, Operation[]>();
  for (const read of finals) {
    const ended = firstIndex(ends.length, (i) => (ends[i] ?? 0) > read.invoke);
    const begun = firstIndex(adds.length, (i) => (adds[i]?.invoke ?? 0) > read.complete);
    const group = getOrInsert(groups, `${ended} ${begun}`, () => []);
    group.push(read);
  }
  return [...groups.values()];
}

/** Checks a group of final reads. An add that overlaps them may be in some of them only, like one with an unknown outcome. */
function checkEnd(
  { key, adds, deltas }: Counter,
  finals: readonly Operation[],
  violations: Violations<Rule>,
): { readonly acceptable: readonly Range[]; readonly step: bigint; readonly doubt: string | undefined } {
  const [first] = finals;
  if (first === undefined) return { acceptable: [], step: 1n, doubt: undefined };
  const isCertain = ({ outcome, complete }: Operation): boolean => outcome === 'ok' && complete < first.invoke;
  const uncertain: bigint[] = [];
  let sum: Integer = 0;
  for (const [i, add] of adds.entries()) {
    const delta = deltas[i] ?? 0;
    if (isCertain(add)) sum = addIntegers(sum, delta);
    else if (add.invoke < first.complete) uncertain.push(BigInt(delta));
  }
  const certain = BigInt(sum);
  const sums = subsetSums(uncertain);
  const acceptable = sums.ranges.map(([from, to]): Range => [certain + from, certain + to]);
  const isAcceptable = (read: Operation): boolean => includesSum(sums, BigInt(requireCounterValue(read)) - certain);
  for (const read of finals.filter((each) => !isAcceptable(each)))
    violations.add('wrong-final-count', () => {
      const other = finals.find(isAcceptable) ?? finals.find((each) => requireCounterValue(each) !== requireCounterValue(read));
      const nearest = Math.max(0, firstIndex(acceptable.length, (i) => (acceptable[i]?.[1] ?? 0n) >= requireCounterValue(read)) - 2);
      const steps = sums.step === 1n ? '' : `, in steps of ${sums.step}`;
      const allowed = `${nearest > 0 ? '…, ' : ''}${describeRanges(acceptable.slice(nearest))}${steps}`;
      const orElse = uncertain.length === 0 ? '' : `; with ${counted(uncertain.length, 'add')} of unknown outcome, it can be ${allowed}`;
      return {
        key,
        operations: [
          citeRead(read),
          ...citeLastAdd(adds.findLast(isCertain), 'the last acknowledged add'),
          ...citeFew(adds.filter(({ invoke }) => invoke < read.complete)),
          ...(other === undefined ? [] : [citeRead(other)]),
        ],
        conclusion: `The final read at ${read.finalAt} returned ${requireCounterValue(read)}, but the sum of ${counted(adds.filter(isCertain).length, 'acknowledged add')} is ${certain}${orElse}.`,
      };
    });
  const all = uncertain.reduce((total, delta) => total + delta, certain);
  const isDecided = sums.isExact || finals.every((read) => [certain, all].includes(BigInt(requireCounterValue(read))));
  const doubt = isDecided ? undefined : `${uncertain.length} adds of unknown outcome have too many different sums to try`;
  return { acceptable, step: sums.step, doubt };
}

/** The first ranges in which every integer is acceptable. */
function withoutGaps(ranges: readonly Range[], step: bigint): readonly Range[] {
  if (step === 1n) return ranges.slice(0, LISTED_MAX);
  const singles: Range[] = [];
  for (const [from, to] of ranges) for (let sum = from; sum <= to && singles.length < LISTED_MAX; sum += step) singles.push([sum, sum]);
  return singles;
}

function citeRead(read: Operation): Citation {
  return [read, `read = ${requireCounterValue(read)}`];
}

function citeLastAdd(add: Operation | undefined, role: string): Citation[] {
  return citing(add, ({ argument }) => `add ${shown(argument)}, ${role}`);
}

/** Many adds are only counted. */
function citeFew(adds: readonly Operation[]): Citation[] {
  return adds.length > COUNTED_MAX ? [] : adds.map((add) => [add, `add ${shown(add.argument)}`]);
}

function describeRanges(ranges: readonly Range[]): string {
  const named = ranges.slice(0, NAMED_MAX).map(([from, to]) => (from === to ? `${from}` : `${from} to ${to}`));
  return [...named, ...(ranges.length > NAMED_MAX ? ['…'] : [])].join(', ');
}
