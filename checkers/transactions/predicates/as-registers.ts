/**
 * A history of rows as one of registers, for the checker of transactions. Each version stores its number, and a predicate read becomes a
 * read of each row that it says something about.
 *
 * Below consistent view, a predicate read may miss writes, and has only read dependencies (Adya's PL-2.99). There it reads a hidden register
 * that the writer alone has written. The same kind of register makes a transaction follow `init`.
 */
import type { Json } from '../../../src/core/index.ts';
import { NONE } from '../columns.ts';
import { hasCommitted, TransactionHistory } from '../history.ts';
import type { Row, RowHistory, RowTransaction, Version } from './history.ts';
import { initialOf, knownOrderOf, type Sighting, type Sightings } from './sightings.ts';

/** For sightings with several candidates. */
export type Choices = ReadonlyMap<Sighting, Version | undefined>;

/** A step on a register, and the step on rows that it comes from. */
export interface RegisterStep {
  readonly transaction: RowTransaction;
  readonly origin: number;
  /** `lead`: it stands for its origin in a finding. `implied`: a write needs what it reads. `flow`: it writes the hidden register. */
  readonly role: 'lead' | 'row' | 'implied' | 'flow';
  readonly sighting?: Sighting;
  readonly json: readonly [f: 'r' | 'w', key: string | number, value: Json];
}

export interface OpenSighting {
  readonly reader: RowTransaction;
  readonly sighting: Sighting;
  /** The search for an order knows it, and finds a candidate by itself. */
  readonly isSearched: boolean;
}

export interface Translation {
  readonly registers: TransactionHistory;
  /** By the number of a step in `registers`. Transactions have the same numbers in both histories. */
  readonly steps: readonly RegisterStep[];
  readonly open: readonly OpenSighting[];
}

/** Nobody writes this register. Each read begins with this step, so that it has one even if it concerns no row. */
const EMPTY_READ = ['r', -1, null] as const;
/** Stands for a value that nobody wrote. */
const UNWRITTEN = -1;

export function asRegisters(history: RowHistory, sightings: Sightings, countsMisses: boolean, choices: Choices): Translation {
  const plan = new StepPlan(countsMisses, choices);
  for (const [reader, ofSteps] of sightings) plan.addReads(reader, ofSteps);
  const registers = new TransactionHistory('rw-register');
  const steps: RegisterStep[] = [];
  const values = new Map<RowTransaction, Json>();
  for (const { transaction, type, index, line = NONE } of history.events) {
    const { process, outcome } = transaction;
    const isCommitted = outcome !== 'fail' && outcome !== 'ok' && plan.seen.has(transaction);
    if (type === 'invoke') {
      const own = plan.stepsOf(transaction, outcome === 'ok' || isCommitted);
      for (const step of own) steps.push(step);
      values.set(transaction, own.map(({ json }) => json) as Json);
    }
    const event = { process, type, value: values.get(transaction), index };
    registers.add(isCommitted ? { ...event, [hasCommitted]: true } : event, line);
    if (type !== 'invoke') values.delete(transaction);
  }
  for (const [transaction, value] of values)
    if (plan.seen.has(transaction)) registers.add({ process: transaction.process, type: 'info', value, [hasCommitted]: true });
  for (const { reader, sighting, isSearched } of plan.open) {
    const ids = sighting.candidates.map((version) => version?.id ?? null);
    const fits = (element: number): boolean => ids.includes(element === NONE ? null : Number(registers.valueOf(element)));
    if (isSearched) registers.addOpenRead(reader.id, sighting.row.name, fits);
  }
  return { registers, steps, open: plan.open };
}

class StepPlan {
  readonly open: OpenSighting[] = [];
  /** The transactions that a read has seen, or may have. One of unknown outcome can come last, so it may count as committed. */
  readonly seen = new Set<RowTransaction>();
  readonly #flowing = new Set<RowTransaction>();
  readonly #reads = new Map<RowTransaction, RegisterStep[][]>();
  readonly #countsMisses: boolean;
  readonly #choices: Choices;

  constructor(countsMisses: boolean, choices: Choices) {
    this.#countsMisses = countsMisses;
    this.#choices = choices;
  }

  addReads(transaction: RowTransaction, ofSteps: readonly (readonly Sighting[])[]): void {
    const reads = ofSteps.map((sightings, origin) => {
      const steps: RegisterStep[] = [];
      for (const sighting of sightings) this.#addRead(steps, transaction, origin, sighting);
      return steps;
    });
    this.#reads.set(transaction, reads);
  }

  /** Call it after all `addReads`. */
  stepsOf(transaction: RowTransaction, isCommitted: boolean): RegisterStep[] {
    const reads = this.#reads.get(transaction);
    const steps: RegisterStep[] = [];
    const written = new Set<Row>();
    for (const [origin, step] of transaction.steps.entries()) {
      if (step.f === 'r' || step.f === 'rp') {
        steps.push({ transaction, origin, role: 'lead', json: EMPTY_READ });
        for (const read of reads?.[origin] ?? []) steps.push(read);
        continue;
      }
      const { row, id } = step.version;
      const implied = isCommitted && !written.has(row) ? impliedRead(row, transaction) : undefined;
      if (implied !== undefined) steps.push({ transaction, origin, role: 'implied', json: implied });
      steps.push({ transaction, origin, role: 'lead', json: ['w', row.name, id] });
      written.add(row);
    }
    const origin = transaction.steps.length - 1;
    if (this.#flowing.has(transaction) || (transaction.isInit && origin >= 0))
      steps.push({ transaction, origin, role: 'flow', json: ['w', transaction.id, true] });
    return steps;
  }

  #addRead(steps: RegisterStep[], transaction: RowTransaction, origin: number, sighting: Sighting): void {
    const { row, value, candidates, isSpecial } = sighting;
    const add = (key: string | number, seen: Json): void =>
      void steps.push({ transaction, origin, role: 'row', sighting, json: ['r', key, seen] });
    const isOfPredicate = transaction.steps[origin]?.f === 'rp';
    const onlyFlows = isOfPredicate && !this.#countsMisses && !isSpecial;
    const initial = initialOf(row);
    if (onlyFlows && candidates.includes(initial)) return;
    if (candidates.length === 0) {
      if (value !== null) return add(row.name, UNWRITTEN);
      // A predicate read that misses an initial row has a rule of its own. The read of an item comes both after `init` and before it.
      if (isOfPredicate || initial === undefined) return;
      add(initial.writer.id, true);
      return add(row.name, null);
    }
    if (candidates.length > 1 && !this.#choices.has(sighting)) {
      this.open.push({ reader: transaction, sighting, isSearched: !onlyFlows });
      for (const each of candidates) if (each !== undefined) this.seen.add(each.writer);
      return;
    }
    const version = candidates.length > 1 ? this.#choices.get(sighting) : candidates[0];
    if (version !== undefined) this.seen.add(version.writer);
    if (!onlyFlows) return add(row.name, version?.id ?? null);
    if (version === undefined) return;
    this.#flowing.add(version.writer);
    add(version.writer.id, true);
  }
}

/** What puts a write after the earlier version of its row, where that order is certain. */
function impliedRead(row: Row, writer: RowTransaction): RegisterStep['json'] | undefined {
  const [first, second] = knownOrderOf(row) ?? [];
  if (first !== undefined && second?.writer === writer) return ['r', row.name, first.id];
  const initial = initialOf(row);
  return initial === undefined || initial.writer === writer ? undefined : ['r', initial.writer.id, true];
}
