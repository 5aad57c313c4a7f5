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
import type { Row, RowHistory, RowStep, RowTransaction, Version } from './history.ts';
import { type RegisterStep, RegisterSteps } from './register-steps.ts';
import { initialOf, isCandidate, knownOrderOf, type Sighting, type Sightings } from './sightings.ts';

/** For sightings with several candidates. */
export type Choices = ReadonlyMap<Sighting, Version | undefined>;

/** The register of a row has the row's number. The hidden ones follow. */
type Step = readonly [f: 'r' | 'w', register: number, value: Json];

export interface OpenSighting {
  readonly reader: RowTransaction;
  readonly sighting: Sighting;
  /** The search for an order knows it, and finds a candidate by itself. */
  readonly isSearched: boolean;
}

export interface Translation {
  readonly registers: TransactionHistory;
  /** By the number of a step in `registers`. Transactions have the same numbers in both histories. */
  readonly steps: RegisterSteps;
  readonly open: readonly OpenSighting[];
}

/** Nobody writes this register. Each read begins with this step, so that it has one even if it concerns no row. */
const EMPTY_READ = ['r', -1, null] as const;
/** Stands for a value that nobody wrote. */
const UNWRITTEN = -1;

export function asRegisters(history: RowHistory, sightings: Sightings, countsMisses: boolean, choices: Choices): Translation {
  const plan = new StepPlan(history, sightings, countsMisses, choices);
  const registers = new TransactionHistory('rw-register');
  const values = new Map<RowTransaction, readonly Step[]>();
  for (const { transaction, type, index, line = NONE } of history.events) {
    const { process, outcome } = transaction;
    const isCommitted = outcome !== 'fail' && outcome !== 'ok' && plan.seen.has(transaction);
    if (type === 'invoke') values.set(transaction, plan.addStepsOf(transaction, outcome === 'ok' || isCommitted));
    const event = { process, type, value: values.get(transaction), index };
    registers.add(isCommitted ? { ...event, [hasCommitted]: true } : event, line);
    if (type !== 'invoke') values.delete(transaction);
  }
  for (const [transaction, value] of values)
    if (plan.seen.has(transaction)) registers.add({ process: transaction.process, type: 'info', value, [hasCommitted]: true });
  const versionOf = (element: number): Version | undefined =>
    element === NONE ? undefined : history.versions[Number(registers.valueOf(element))];
  for (const { reader, sighting, isSearched } of plan.open)
    if (isSearched) registers.addOpenRead(reader.id, sighting.row.id, (element) => isCandidate(sighting, versionOf(element)));
  return { registers, steps: plan.steps, open: plan.open };
}

class StepPlan {
  readonly steps: RegisterSteps;
  readonly open: OpenSighting[] = [];
  /** The transactions of unknown outcome that a read has seen, or may have. They can come last, so they may count as committed. */
  readonly seen = new Set<RowTransaction>();
  /** The transactions whose hidden register is read. */
  readonly #flowing = new Set<RowTransaction>();
  /** Many open sightings share their candidates. */
  readonly #noted = new Set<Sighting['candidates']>();
  readonly #rowCount: number;
  readonly #sightings: Sightings;
  readonly #countsMisses: boolean;
  readonly #choices: Choices;

  constructor({ transactions, rows }: RowHistory, sightings: Sightings, countsMisses: boolean, choices: Choices) {
    this.steps = new RegisterSteps(transactions);
    this.#rowCount = rows.size;
    this.#sightings = sightings;
    this.#countsMisses = countsMisses;
    this.#choices = choices;
    for (const reader of sightings.readers)
      for (const [origin, step] of reader.steps.entries())
        for (const sighting of sightings.of(reader, origin)) this.#noteWriters(reader, step, sighting);
  }

  addStepsOf(transaction: RowTransaction, isCommitted: boolean): Step[] {
    const steps: Step[] = [];
    const add = (json: Step, origin: number, role: RegisterStep['role'], sighting?: Sighting): void => {
      steps.push(json);
      this.steps.push({ transaction, origin, role, sighting });
    };
    const written = new Set<Row>();
    for (const [origin, step] of transaction.steps.entries()) {
      if (step.f === 'r' || step.f === 'rp') {
        add(EMPTY_READ, origin, 'lead');
        for (const sighting of this.#sightings.of(transaction, origin))
          for (const read of this.#readsOf(step, sighting)) add(read, origin, 'row', sighting);
        continue;
      }
      const { row, id } = step.version;
      const implied = isCommitted && !written.has(row) ? this.#impliedRead(row, transaction) : undefined;
      if (implied !== undefined) add(implied, origin, 'implied');
      add(['w', row.id, id], origin, 'lead');
      written.add(row);
    }
    const last = transaction.steps.length - 1;
    if (this.#flowing.has(transaction) || (transaction.isInit && last >= 0)) add(this.#hidden('w', transaction), last, 'flow');
    return steps;
  }

  #noteWriters(reader: RowTransaction, step: RowStep, sighting: Sighting): void {
    const onlyFlows = this.#onlyFlows(step, sighting);
    if (onlyFlows && mayBeInitial(sighting)) return;
    const versions = this.#versionsOf(sighting);
    if (versions.length > 1) {
      this.open.push({ reader, sighting, isSearched: !onlyFlows });
      if (this.#noted.has(versions)) return;
      this.#noted.add(versions);
    }
    for (const version of versions) {
      if (version === undefined) continue;
      if (version.writer.outcome !== 'ok') this.seen.add(version.writer);
      if (onlyFlows && versions.length === 1) this.#flowing.add(version.writer);
    }
  }

  #readsOf(step: RowStep, sighting: Sighting): readonly Step[] {
    const { row, value } = sighting;
    const onlyFlows = this.#onlyFlows(step, sighting);
    const versions = this.#versionsOf(sighting);
    if ((onlyFlows && mayBeInitial(sighting)) || versions.length > 1) return [];
    if (versions.length === 0) {
      if (value !== null) return [['r', row.id, UNWRITTEN]];
      // A predicate read that misses an initial row has a rule of its own. The read of an item comes both after `init` and before it.
      const initial = initialOf(row);
      return step.f === 'rp' || initial === undefined ? [] : [this.#hidden('r', initial.writer), ['r', row.id, null]];
    }
    const [version] = versions;
    if (!onlyFlows) return [['r', row.id, version?.id ?? null]];
    return version === undefined ? [] : [this.#hidden('r', version.writer)];
  }

  /** What puts a write after the earlier version of its row, where that order is certain. */
  #impliedRead(row: Row, writer: RowTransaction): Step | undefined {
    if (row.versions.length === 1) return undefined;
    const [first, second] = knownOrderOf(row) ?? [];
    if (first !== undefined && second?.writer === writer) return ['r', row.id, first.id];
    const initial = initialOf(row);
    return initial === undefined || initial.writer === writer ? undefined : this.#hidden('r', initial.writer);
  }

  #versionsOf(sighting: Sighting): Sighting['candidates'] {
    const { candidates } = sighting;
    return candidates.length > 1 && this.#choices.has(sighting) ? [this.#choices.get(sighting)] : candidates;
  }

  #onlyFlows({ f }: RowStep, { isSpecial }: Sighting): boolean {
    return f === 'rp' && !this.#countsMisses && !isSpecial;
  }

  #hidden(f: Step[0], writer: RowTransaction): Step {
    return [f, this.#rowCount + writer.id, true];
  }
}

function mayBeInitial(sighting: Sighting): boolean {
  return isCandidate(sighting, initialOf(sighting.row));
}
