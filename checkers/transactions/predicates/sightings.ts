/** What each read says about each row: the versions that it can have seen. */
import { equal } from 'porcupine-wasm';
import type { Json } from '../../../src/core/index.ts';
import type { Row, RowHistory, RowTransaction, Version } from './history.ts';
import { matches } from './predicate.ts';

export interface Sighting {
  readonly row: Row;
  /** What the read returned for the row. Null if it was absent. */
  readonly value: Json;
  /** Undefined stands for the row before its first write. Empty if no version explains the answer. */
  readonly candidates: readonly (Version | undefined)[];
  /** The reader had written the row, or the candidate is one that nobody may see. */
  readonly isSpecial: boolean;
}

/** The sightings of each transaction that ended `ok`, by step. */
export type Sightings = ReadonlyMap<RowTransaction, readonly (readonly Sighting[])[]>;

const none: readonly Sighting[] = [];

export function sightingsOf(history: RowHistory): Sightings {
  const shared = new SharedSightings();
  const answered = history.transactions.filter(({ outcome }) => outcome === 'ok');
  return new Map(answered.map((reader) => [reader, sightingsBy(reader, history, shared)]));
}

function sightingsBy(reader: RowTransaction, history: RowHistory, shared: SharedSightings): (readonly Sighting[])[] {
  const own = new Map<Row, Version>();
  return reader.steps.map((step) => {
    if (step.f === 'r') return [sight(reader, step.row, step.value ?? null, (value) => value === null, own.get(step.row))];
    if (step.f !== 'rp') {
      own.set(step.version.row, step.version);
      return none;
    }
    const { predicate, found = new Map<Row, Json>() } = step;
    const isAbsent = (value: Json): boolean => !matches(predicate, value);
    const sightings: Sighting[] = [];
    for (const [row, value] of found) sightings.push(shared.of(sight(reader, row, value, isAbsent, own.get(row))));
    for (const row of history.rowsOf(predicate)) {
      if (found.has(row) || row.versions.every(({ writer, value }) => writer.outcome === 'fail' || isAbsent(value))) continue;
      sightings.push(shared.of(sight(reader, row, null, isAbsent, own.get(row))));
    }
    return sightings;
  });
}

/** Many reads say the same about a row, and a long history has millions of them. One with several candidates stays apart, for its choice. */
class SharedSightings {
  readonly #known = new Map<Version | Row, Sighting>();

  of(sighting: Sighting): Sighting {
    const { row, value, candidates, isSpecial } = sighting;
    if (isSpecial || candidates.length !== 1) return sighting;
    const known = this.#known.get(candidates[0] ?? row);
    if (known?.value === value) return known;
    this.#known.set(candidates[0] ?? row, sighting);
    return sighting;
  }
}

function sight(reader: RowTransaction, row: Row, value: Json, isAbsent: (value: Json) => boolean, own: Version | undefined): Sighting {
  if (value !== null) {
    const candidates = row.versions.filter((version) => equal(version.value, value));
    const isSpecial = own !== undefined || !candidates.every((version) => isVisible(version, reader));
    return { row, value, candidates, isSpecial };
  }
  if (own !== undefined) return { row, value, candidates: [isAbsent(own.value) ? own : undefined], isSpecial: true };
  const fitting = row.versions.filter((version) => isAbsent(version.value));
  const visible = fitting.filter((version) => isVisible(version, reader));
  if (initialOf(row) === undefined) return { row, value, candidates: [undefined, ...visible], isSpecial: false };
  if (visible.length > 0) return { row, value, candidates: visible, isSpecial: false };
  return { row, value, candidates: fitting.filter(({ writer }) => writer !== reader).slice(0, 1), isSpecial: true };
}

function isVisible({ writer, isLast }: Version, reader: RowTransaction): boolean {
  return isLast && writer.outcome !== 'fail' && writer !== reader;
}

/** The version of an acknowledged `init`. No transaction may see the row before that. */
export function initialOf({ versions: [first] }: Row): Version | undefined {
  return first?.writer.isInit === true && first.writer.outcome === 'ok' ? first : undefined;
}

/**
 * The versions of a row that others can see, if their order is certain: there is one, or a second one that follows the initial version, or
 * a delete that began after the row's only write was acknowledged.
 */
export function knownOrderOf(row: Row): readonly Version[] | undefined {
  const versions = row.versions.filter(({ writer, isLast }) => isLast && writer.outcome !== 'fail');
  const [first, second, third] = versions;
  if (first === undefined || second === undefined) return versions;
  const { outcome, complete = Number.POSITIVE_INFINITY } = first.writer;
  const isDeleted = second.value === null && first.value !== null && outcome === 'ok' && complete < second.writer.invoke;
  return third === undefined && (isDeleted || first === initialOf(row)) ? versions : undefined;
}
