/** What each read says about each row: the versions that it can have seen. */
import { firstIndex, getOrInsert, type Json } from '../../../src/core/index.ts';
import { Column, NONE } from '../columns.ts';
import type { Row, RowHistory, RowTransaction, Version } from './history.ts';
import { matches, type Predicate } from './predicate.ts';

export interface Sighting {
  readonly row: Row;
  /** What the read returned for the row. Null if it was absent. */
  readonly value: Json;
  /**
   * In the order of invocation. Undefined stands for the row before its first write. Empty if no version explains the answer. More than two
   * are shared among all readers, so one of them may be a later write of this reader.
   */
  readonly candidates: readonly (Version | undefined)[];
  /** The reader had written the row, or the candidate is one that nobody may see. */
  readonly isSpecial: boolean;
}

/** The sightings of the transactions that ended `ok`. A long history has millions, so those that say the same are one object. */
export class Sightings {
  readonly readers: readonly RowTransaction[];
  /** In the order of transactions and steps. */
  readonly all: Sighting[] = [];
  readonly #history: RowHistory;
  /** By transaction: the place of its first step in `#starts`. */
  readonly #firstSteps: Column;
  /** By step: where its sightings begin in `all`. */
  readonly #starts = new Column();
  /** By the number of a version. */
  readonly #presences: (Sighting | undefined)[];
  /** By predicate; an item read has none. */
  readonly #absences = new Map<Predicate | undefined, Map<Row, Sighting>>();
  /** By row: the last step that has found it. */
  readonly #foundBy: Column;

  constructor(history: RowHistory) {
    this.#history = history;
    this.readers = history.transactions.filter(({ outcome }) => outcome === 'ok');
    this.#firstSteps = new Column(history.transactions.length, NONE);
    this.#presences = history.versions.map(() => undefined);
    this.#foundBy = new Column(history.rows.size, NONE);
    for (const reader of this.readers) this.#addReader(reader);
    this.#starts.push(this.all.length);
  }

  /** Those of the step at the place `origin` in its transaction. */
  of({ id }: RowTransaction, origin: number): readonly Sighting[] {
    const first = this.#firstSteps.get(id);
    return first === NONE ? [] : this.all.slice(this.#starts.get(first + origin), this.#starts.get(first + origin + 1));
  }

  #addReader(reader: RowTransaction): void {
    const { all } = this;
    this.#firstSteps.set(reader.id, this.#starts.length);
    const own = new Map<Row, Version>();
    const add = (row: Row, value: Json, predicate?: Predicate): void => {
      const shared = value === null ? this.#absence(row, predicate) : this.#presence(row, value);
      const { candidates } = shared;
      const needsReader = own.has(row) || (candidates.length <= 2 && candidates.some((each) => each?.writer === reader));
      all.push(needsReader ? this.#sight(row, value, predicate, reader, own.get(row)) : shared);
    };
    for (const step of reader.steps) {
      const number = this.#starts.push(all.length);
      if (step.f === 'r') add(step.row, step.value ?? null);
      else if (step.f !== 'rp') own.set(step.version.row, step.version);
      else {
        for (const { row, value } of step.found ?? []) {
          this.#foundBy.set(row.id, number);
          add(row, value, step.predicate);
        }
        for (const { row } of this.#absencesOf(step.predicate).values())
          if (this.#foundBy.get(row.id) !== number) add(row, null, step.predicate);
      }
    }
  }

  #presence(row: Row, value: Json): Sighting {
    const version = this.#history.versionOf(row, value);
    if (version === undefined) return this.#sight(row, value);
    const sighting = this.#presences[version.id] ?? this.#sight(row, value);
    this.#presences[version.id] = sighting;
    return sighting;
  }

  /** One with several candidates is a copy, because each read gets a choice of its own. */
  #absence(row: Row, predicate: Predicate | undefined): Sighting {
    const sighting = getOrInsert(this.#absencesOf(predicate), row, () => this.#sight(row, null, predicate));
    return sighting.candidates.length > 1 ? { ...sighting } : sighting;
  }

  /** For a predicate, it has each row that may have matched. */
  #absencesOf(predicate: Predicate | undefined): Map<Row, Sighting> {
    return getOrInsert(this.#absences, predicate, () => {
      if (predicate === undefined) return new Map();
      const mayMatch = ({ writer, value }: Version): boolean => writer.outcome !== 'fail' && matches(predicate, value);
      const rows = this.#history.rowsOf(predicate).filter(({ versions }) => versions.some(mayMatch));
      return new Map(rows.map((row) => [row, this.#sight(row, null, predicate)]));
    });
  }

  /** `reader` matters only if it changes the row. `own` is the version that it has written before the read. */
  #sight(row: Row, value: Json, predicate?: Predicate, reader?: RowTransaction, own?: Version): Sighting {
    if (value !== null) {
      const version = this.#history.versionOf(row, value);
      const isSpecial = own !== undefined || (version !== undefined && !isVisible(version, reader));
      return { row, value, candidates: version === undefined ? [] : [version], isSpecial };
    }
    const isAbsent = (version: Version): boolean => (predicate === undefined ? version.value === null : !matches(predicate, version.value));
    if (own !== undefined) return { row, value, candidates: [isAbsent(own) ? own : undefined], isSpecial: true };
    const fitting = row.versions.filter(isAbsent);
    const visible = fitting.filter((version) => isVisible(version, reader));
    if (initialOf(row) === undefined) return { row, value, candidates: [undefined, ...visible], isSpecial: false };
    if (visible.length > 0) return { row, value, candidates: visible, isSpecial: false };
    return { row, value, candidates: fitting.filter(({ writer }) => writer !== reader).slice(0, 1), isSpecial: true };
  }
}

export function isCandidate({ candidates }: Sighting, version: Version | undefined): boolean {
  const at = firstIndex(candidates.length, (each) => (candidates[each]?.id ?? NONE) >= (version?.id ?? NONE));
  return at < candidates.length && candidates[at] === version;
}

function isVisible({ writer, isLast }: Version, reader: RowTransaction | undefined): boolean {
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
  const versions: Version[] = [];
  for (const version of row.versions) if (isVisible(version, undefined) && versions.push(version) > 2) return undefined;
  const [first, second] = versions;
  if (first === undefined || second === undefined) return versions;
  const { outcome, complete = Number.POSITIVE_INFINITY } = first.writer;
  const isDeleted = second.value === null && first.value !== null && outcome === 'ok' && complete < second.writer.invoke;
  return isDeleted || first === initialOf(row) ? versions : undefined;
}
