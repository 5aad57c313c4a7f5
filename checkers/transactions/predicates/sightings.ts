/** What each read says about each row: the versions that it can have seen. */
import { equal } from 'porcupine-wasm';
import type { Json } from '../../../src/core/index.ts';
import type { Row, RowHistory, RowStep, RowTransaction, Version } from './history.ts';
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

/** By step; empty for a write. */
export function sightingsOf(history: RowHistory, reader: RowTransaction): Sighting[][] {
  const own = new Map<Row, Version>();
  return reader.steps.map((step) => {
    if (step.f !== 'r' && step.f !== 'rp') own.set(step.version.row, step.version);
    if (step.f === 'r') return [sight(reader, step.row, step.value ?? null, (value) => value === null, own.get(step.row))];
    return step.f === 'rp' ? sightRows(history, reader, step, own) : [];
  });
}

function sightRows(history: RowHistory, reader: RowTransaction, step: RowStep & { f: 'rp' }, own: ReadonlyMap<Row, Version>): Sighting[] {
  const { predicate, found = new Map<Row, Json>() } = step;
  const isAbsent = (value: Json): boolean => !matches(predicate, value);
  const sightings = [...found].map(([row, value]) => sight(reader, row, value, isAbsent, own.get(row)));
  for (const row of history.rowsOf(predicate)) {
    const couldMatch = row.versions.some(({ writer, value }) => writer.outcome !== 'fail' && !isAbsent(value));
    if (couldMatch && !found.has(row)) sightings.push(sight(reader, row, null, isAbsent, own.get(row)));
  }
  return sightings;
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
