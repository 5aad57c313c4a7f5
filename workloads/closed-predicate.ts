/**
 * Transactions that insert and delete rows, and read them by a predicate. Rows belong to short-lived groups, which the harness treats as
 * keys. A row's key begins with its group, and its value is the group, so a store can serve the read by a condition or by a range.
 */
import {
  type Completion,
  groupOfStep,
  isJsonObject,
  type Json,
  type Operation,
  type OperationContext,
  type RenameKey,
  type RowStep,
  type Workload,
} from '../src/core/index.ts';

const F = 'predicate-txn';
const ACCESSES_MAX = 3;
const CHANGES_PER_GROUP = 6;
const GROUPS_PER_FINAL_READ = 8;
const ROWS_REMEMBERED = 4;
const DELETING_SHARE = 0.25;

export const closedPredicate: Workload = {
  name: 'closed-predicate',
  description: 'Transactions that insert and delete rows, and read them by a predicate, are isolated as the system promises.',
  about: {
    property:
      'The transactions show no anomaly that the promised consistency level forbids. Their steps are `["rp", ["=", group], null]`, `["insert", row, group]` and `["delete", row]`. Most inserts follow a read of their group, as in a booking that first looks for others.',
    broken:
      'A phantom (G-single), write skew by a phantom (G2), a read of an aborted insert, or an acknowledged insert or delete that is lost.',
    cannotSee: 'Rows that move between groups, and updates or deletes by a predicate.',
    from: `Adya, "Weak Consistency" (1999); Elle's closed-predicate test.`,
  },
  checkers: ['closed-predicate', 'statistics', 'performance'],
  operations: {
    [F]: {
      weight: 1,
      keyless: true,
      answers: true,
      value: drawSteps,
      keys: (value) => stepsIn(value).map(groupOfStep),
      renameKeys,
      onlyReads: (value) => stepsIn(value).every(([f]) => f === 'rp'),
      observed(value, answer) {
        const own = stepsIn(value).map(([, subject]) => subject);
        const found = stepsIn(answer).flatMap(([f, , rows]) => (f === 'rp' && isJsonObject(rows) ? Object.keys(rows) : []));
        return found.filter((row) => !own.includes(row));
      },
    },
  },
  changesPerKey: CHANGES_PER_GROUP,
  remember,
  finalReads: (groups) =>
    Array.from({ length: Math.ceil(groups.length / GROUPS_PER_FINAL_READ) }, (_, i) => ({
      f: F,
      value: groups.slice(i * GROUPS_PER_FINAL_READ, (i + 1) * GROUPS_PER_FINAL_READ).map(readOf),
    })),
};

function drawSteps({ draw, drawKey, unique, memory }: OperationContext): Json {
  const steps: RowStep[] = [];
  for (let left = draw.integer(1, ACCESSES_MAX); left > 0; left -= 1) {
    const group = drawKey();
    const access = draw.weighted({ read: 45, book: 45, insert: 10 });
    if (access !== 'insert') steps.push(readOf(group));
    if (access !== 'read') steps.push(['insert', `${group}/${unique}.${left}`, group]);
  }
  const latest = rowsIn(memory).at(-1);
  if (latest !== undefined && draw.unit() < DELETING_SHARE) steps.push(['delete', latest]);
  return steps;
}

function readOf(group: string): RowStep {
  return ['rp', ['=', group], null];
}

/** A client deletes only its own acknowledged rows, each once. So the order of a row's versions is known. */
function remember(memory: Json | undefined, { value }: Operation, { type }: Completion): Json {
  const rowsOf = (kind: string): string[] => stepsIn(value).flatMap(([f, row]) => (f === kind && typeof row === 'string' ? [row] : []));
  const kept = rowsIn(memory).filter((row) => !rowsOf('delete').includes(row));
  return [...kept, ...(type === 'ok' ? rowsOf('insert') : [])].slice(-ROWS_REMEMBERED);
}

function rowsIn(memory: Json | undefined): readonly string[] {
  return Array.isArray(memory) ? memory.map(String) : [];
}

function stepsIn(data: Json): readonly RowStep[] {
  return Array.isArray(data) ? (data.filter(Array.isArray) as unknown as RowStep[]) : [];
}

/** Groups stand in predicates, at the start of rows, and as values. */
function renameKeys(data: Json, rename: RenameKey): Json {
  const renameIn = (part: Json): Json => {
    if (typeof part === 'string') return rename(part);
    if (Array.isArray(part)) return part.map((item, i) => (i === 0 ? item : renameIn(item)));
    return isJsonObject(part)
      ? Object.fromEntries(Object.entries(part).map(([row, group = null]) => [rename(row), renameIn(group)]))
      : part;
  };
  return Array.isArray(data) ? data.map(renameIn) : data;
}
