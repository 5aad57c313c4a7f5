/** A page of pending work keeps its length while a worker drains the queue behind it. Only its rows show the progress. */
import { isJsonObject, type Json } from '../core/index.ts';

/** The answers of one query during one wait. */
export class Turnover {
  readonly #gone = new Set<string>();
  #previous: readonly string[] = [];
  /** Rows that come back are only reordered, or tried again in vain. */
  #hasRowReturned = false;

  /** Returns whether rows have left the list since the previous answer, as far as is known for good. */
  hasProgressed(rows: readonly Json[]): boolean {
    const keys = rows.map(rowKey);
    const left = this.#previous.filter((key) => !keys.includes(key));
    this.#hasRowReturned ||= keys.some((key) => this.#gone.has(key));
    for (const key of left) this.#gone.add(key);
    this.#previous = keys;
    return left.length > 0 && !this.#hasRowReturned;
  }
}

/** The field `id` of a row, or else its first column. */
export function rowKey(row: Json): string {
  const [first = row] = Array.isArray(row) || isJsonObject(row) ? Object.values(row) : [];
  return String(isJsonObject(row) ? (row['id'] ?? first) : first);
}
