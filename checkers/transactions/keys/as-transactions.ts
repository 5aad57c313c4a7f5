/**
 * Each operation as a transaction on registers. A write stores the number of its operation, so values are unique whatever the clients wrote.
 *
 * The checker of transactions knows no order but that of a process. So the final reads follow the load through hidden registers: the last
 * operation of each process writes one, a hidden transaction reads them all and writes another, and the final reads read that one.
 */
import type { Json } from '../../../src/core/index.ts';
import { NONE } from '../columns.ts';
import { hasCommitted, TransactionHistory } from '../history.ts';
import type { KeyHistory, KeyOperation } from './history.ts';
import type { Read, ReadsFrom } from './reads-from.ts';

type Step = readonly [f: 'r' | 'w', key: string | number, value: Json];

/** Real keys are strings. The register of a process has the number of its last operation. */
const FINAL_REGISTER = -1;
const HIDDEN_PROCESS = Number.NEGATIVE_INFINITY;

export interface Translation {
  readonly readsFrom: ReadsFrom;
  readonly transactions: TransactionHistory;
  /** By transaction. The hidden one has none. */
  readonly operations: readonly (KeyOperation | undefined)[];
}

export function asTransactions(readsFrom: ReadsFrom): Translation {
  const { history, happened } = readsFrom;
  const included = [...happened.keys(), ...possibleSources(readsFrom)].sort((a, b) => a.id - b.id);
  const lastOfLoad = included.some((each) => history.finalReads.has(each)) ? lastOperationsOfLoad(history, included) : new Set<never>();
  const transactions = new TransactionHistory('rw-register');
  const operations: (KeyOperation | undefined)[] = [];
  const openSteps = new Map<KeyOperation, Step[]>();

  const stepsOf = (operation: KeyOperation, reads: readonly Read[]): Step[] => {
    const { id, key, change } = operation;
    const steps: Step[] = [];
    for (const { source } of reads) if (source !== undefined) steps.push(['r', key.name, source.write?.id ?? null]);
    if (change !== undefined) steps.push(['w', key.name, id]);
    if (lastOfLoad.has(operation)) steps.push(['w', id, true]);
    if (lastOfLoad.size > 0 && history.finalReads.has(operation)) steps.push(['r', FINAL_REGISTER, true]);
    return steps;
  };
  const invoke = (operation: KeyOperation): void => {
    const { process, isUnknown } = operation;
    const reads = happened.get(operation)?.reads ?? [];
    const value = stepsOf(operation, reads);
    const index = history.events[operation.invoke]?.index ?? operation.invoke;
    transactions.add({ process, type: 'invoke', value, index });
    operations.push(operation);
    if (isUnknown) transactions.add({ process, type: 'info', value, index, [hasCommitted]: true });
    else openSteps.set(operation, value);
  };
  const addHidden = (): void => {
    const value = [...[...lastOfLoad].map(({ id }): Step => ['r', id, true]), ['w', FINAL_REGISTER, true]];
    for (const type of ['invoke', 'ok'] as const) transactions.add({ process: HIDDEN_PROCESS, type, value });
    operations.push(undefined);
  };

  let lacksHidden = lastOfLoad.size > 0;
  for (const { operation, position } of eventsOf(included)) {
    if (lacksHidden && position >= history.finalFrom) {
      addHidden();
      lacksHidden = false;
    }
    if (position === operation.invoke) invoke(operation);
    else transactions.add({ process: operation.process, type: 'ok', value: openSteps.get(operation) });
    if (position !== operation.invoke) openSteps.delete(operation);
  }
  const translation = { readsFrom, transactions, operations };
  addOpenReads(translation);
  return translation;
}

/** Writes of unknown outcome that an open read may have seen. They do no harm, because they can come last. */
function possibleSources({ open, happened }: ReadsFrom): KeyOperation[] {
  const keys = new Set(open.map(({ observation }) => observation.reader.key));
  return [...keys].flatMap(({ writes }) => writes.filter((write) => !happened.has(write) && write.conditions.length === 0));
}

function lastOperationsOfLoad({ finalFrom }: KeyHistory, operations: readonly KeyOperation[]): Set<KeyOperation> {
  const answered = operations.filter(({ isUnknown, complete = finalFrom }) => !isUnknown && complete < finalFrom);
  return new Set(new Map(answered.map((operation) => [operation.process, operation])).values());
}

/** The invocations and the answers, in their order. */
function* eventsOf(operations: readonly KeyOperation[]): Generator<{ readonly operation: KeyOperation; readonly position: number }> {
  const { length } = operations;
  const codes = new Float64Array(2 * length);
  let count = 0;
  for (const [i, { invoke, complete, isUnknown }] of operations.entries()) {
    codes[count++] = invoke * length + i;
    if (complete !== undefined && !isUnknown) codes[count++] = complete * length + i;
  }
  for (const code of codes.subarray(0, count).sort())
    yield { operation: operations[code % length] as KeyOperation, position: Math.floor(code / length) };
}

/** An append that fits only if it has found a certain value does not count here. A choice can still name it. */
function addOpenReads({ readsFrom: { history, open }, transactions, operations }: Translation): void {
  if (open.length === 0) return;
  const numbers = new Map(operations.map((operation, transaction) => [operation, transaction]));
  for (const { observation } of open) {
    const { reader, condition } = observation;
    transactions.addOpenRead(numbers.get(reader) ?? NONE, reader.key.name, (element) => {
      const source = history.asSource(element === NONE ? undefined : operations[transactions.writerOf(element)], condition);
      return source !== undefined && source.needs === undefined;
    });
  }
}
