/** How sentences name the steps on rows, in place of the steps on registers that stand for them. */
import type { Json } from '../../../src/core/index.ts';
import { keyInWords, plain, Words } from '../words.ts';
import type { Translation } from './as-registers.ts';
import type { Found, RowStep } from './history.ts';
import { describePredicate } from './predicate.ts';
import type { RegisterStep } from './register-steps.ts';

const ROWS_SHOWN = 8;

/** `read the rows where value = 2: x = 2`, `insert y = 2`. */
export function describeStep(step: RowStep): string {
  if (step.f === 'r') return `read ${keyInWords(step.row.name)}${step.value === undefined ? '' : ` = ${valueInWords(step.value)}`}`;
  if (step.f !== 'rp') return `${step.f === 'w' ? 'write' : step.f} ${describeVersion(step.version)}`;
  const read = `read ${describePredicate(step.predicate)}`;
  if (step.found === undefined) return read;
  const rows = step.found.slice(0, ROWS_SHOWN).map(describeVersion);
  return `${read}: ${rows.join(', ') || 'none'}${step.found.length > rows.length ? ', …' : ''}`;
}

export function stepAsJson(step: RowStep): [string, Json, Json] {
  if (step.f === 'r') return ['r', step.row.name, step.value ?? null];
  if (step.f !== 'rp') return [step.f, step.version.row.name, step.version.value];
  const found = step.found && Object.fromEntries(step.found.map(({ row, value }) => [row.name, value]));
  return ['rp', step.predicate.written, found ?? null];
}

function describeVersion({ row, value }: Found): string {
  return value === null ? keyInWords(row.name) : `${keyInWords(row.name)} = ${plain(value)}`;
}

function valueInWords(value: Json): string {
  return value === null ? 'nil' : plain(value);
}

export class RowWords extends Words {
  readonly #steps: Translation['steps'];

  constructor({ registers, steps }: Translation) {
    super(registers);
    this.#steps = steps;
  }

  override leadOf(step: number): number {
    const { role } = this.#at(step);
    const direction = role === 'implied' ? 1 : -1;
    let lead = step;
    while (this.#at(lead).role !== 'lead') lead += direction;
    return lead;
  }

  override asJson(step: number): [string, Json, Json] {
    return stepAsJson(this.#originOf(step));
  }

  override step(step: number): string {
    return describeStep(this.#originOf(step));
  }

  override key(step: number): string {
    const origin = this.#originOf(step);
    const row = 'version' in origin ? origin.version.row : this.#at(step).sighting?.row;
    return keyInWords(row?.name ?? '');
  }

  override element(element: number): string {
    const { elements, versions } = this.history;
    const write = elements.write.get(element);
    if (write >= 0) return this.write(write);
    return valueInWords(this.#at(versions.read.get(elements.version.get(element))).sighting?.value ?? null);
  }

  override did(step: number): string {
    const { role, sighting } = this.#at(step);
    const origin = this.#originOf(step);
    if (origin.f === 'r') return describeStep(origin);
    if (origin.f === 'rp') {
      const read = `read ${describePredicate(origin.predicate)}`;
      if (sighting === undefined) return read;
      const row = keyInWords(sighting.row.name);
      return sighting.value === null ? `${read} without ${row}` : `${read} with ${row} = ${plain(sighting.value)}`;
    }
    if (role === 'implied') return `found ${keyInWords(origin.version.row.name)} when it changed that row`;
    return `${{ insert: 'inserted', w: 'wrote', delete: 'deleted' }[origin.f]} ${describeVersion(origin.version)}`;
  }

  override write(write: number): string {
    const { role, transaction } = this.#at(write);
    const origin = this.#originOf(write);
    if (role === 'flow' || !('version' in origin)) return `${this.owner(write)}'s ${transaction.isInit ? 'initial rows' : 'changes'}`;
    return `${this.owner(write)}'s ${origin.f === 'w' ? 'write' : origin.f} of ${describeVersion(origin.version)}`;
  }

  #at(step: number): RegisterStep {
    return this.#steps.at(step);
  }

  #originOf(step: number): RowStep {
    const { transaction, origin } = this.#at(step);
    return transaction.steps[origin] as RowStep;
  }
}
