/** Checks that no two successful operations generated the same id. An id is any JSON value. */
import { decodeInteger, type Integer, integerAsJson, type Json } from '../../src/core/index.ts';
import type { Conclusion, Model, Violations } from './model.ts';
import type { Operation, OperationLog } from './operations.ts';
import { badValue, counted, shown, ValueMap } from './values.ts';

const rules = {
  'repeated-id': {
    holds: 'No id is generated twice.',
    anomaly: 'duplicate',
    title: 'an id was generated twice',
    why: 'Two clients would take different things for the same one.',
  },
} as const;
type Rule = keyof typeof rules;

export const uniqueIds: Model<Rule> = {
  name: 'unique-ids',
  description: 'No id is generated twice.',
  about: {
    property: 'All successful `generate` operations return different values. Integers are compared exactly, also beyond 2^53.',
    broken: 'Two operations with the same id, as after a restart that forgot a counter, or from two nodes with the same clock.',
    cannotSee: 'Whether ids increase, and ids whose answer never reached the client.',
    from: "Jepsen's unique-ids checker.",
  },
  rules,
  vocabulary: { operations: ['generate'] },
  detectsPairs: false,
  uses: [],
  check,
};

/** Ids that the result lists. */
const LISTED_MAX = 48;

function check(log: OperationLog, violations: Violations<Rule>): Conclusion<Rule> {
  const duplicated: Json[] = [];
  const range = new IntegerRange();
  let acknowledgedCount = 0;
  let comparisons = 0;
  for (const [key, operations] of log.byKey()) {
    /** Null once the id has been reported. */
    const firstWith = new ValueMap<Operation | null>();
    const before = acknowledgedCount;
    for (const operation of operations) {
      const { outcome, answer: id, complete } = operation;
      log.budget.spend(1);
      if (outcome !== 'ok') continue;
      if (id === null) throw badValue('an id as the result of generate', id, complete);
      acknowledgedCount += 1;
      range.include(id);
      const first = firstWith.get(id);
      firstWith.set(id, first === undefined ? operation : null);
      if (first === undefined || first === null) continue;
      duplicated.push(id);
      violations.add('repeated-id', () => ({
        key,
        operations: [operation, first].map((each) => [each, `generate = ${shown(id)}`]),
        conclusion: `Both operations returned the id ${shown(id)}.`,
      }));
    }
    comparisons += Math.max(0, acknowledgedCount - before - 1);
  }
  return {
    evaluated: { 'repeated-id': comparisons },
    doubt: comparisons === 0 ? 'fewer than two ids were generated' : undefined,
    data: {
      attemptedCount: log.count,
      acknowledgedCount,
      duplicatedCount: duplicated.length,
      duplicated: duplicated.slice(0, LISTED_MAX),
      ...range.figure(),
    },
    summary: [`${counted(acknowledgedCount, 'id')} from ${counted(log.count, 'attempt')}; ${duplicated.length} duplicated.`],
  };
}

/** The lowest and the highest id, as long as all ids are integers. */
class IntegerRange {
  private lowest: Integer | undefined;
  private highest: Integer | undefined;
  private hasOthers = false;

  include(id: Json): void {
    const integer = this.hasOthers ? undefined : decodeInteger(id);
    if (integer === undefined) {
      this.hasOthers = true;
      return;
    }
    if (this.lowest === undefined || integer < this.lowest) this.lowest = integer;
    if (this.highest === undefined || integer > this.highest) this.highest = integer;
  }

  figure(): { readonly range?: readonly Json[] } {
    const { lowest, highest, hasOthers } = this;
    return hasOthers || lowest === undefined || highest === undefined ? {} : { range: [lowest, highest].map(integerAsJson) };
  }
}
