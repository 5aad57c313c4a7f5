/**
 * What the results of a step look like: the answers that had all values of its `expect`. A service may answer a repeated request with a
 * note instead, like "already processed". A note has another status than any result, and says something that no result says. A body with
 * only a part of a result, like its id or nothing, is no note.
 */
import { isJsonObject, type Json, sameJson } from '../core/index.ts';
import type { Answer } from './calls.ts';

/** The names of fields may be data, like ids. */
const FIELDS_MAX = 1000;
const VARIES = Symbol('varies');

export class Results {
  readonly #statuses = new Set<number | undefined>();
  /** For each field: the value that it had in all results. */
  readonly #fields = new Map<string, Json | typeof VARIES>();

  get isEmpty(): boolean {
    return this.#statuses.size === 0;
  }

  add({ status, json }: Answer): void {
    this.#statuses.add(status);
    for (const [name, value] of Object.entries(isJsonObject(json) ? json : {})) {
      if (this.#fields.has(name)) {
        if (this.#isNew(name, value)) this.#fields.set(name, VARIES);
      } else if (this.#fields.size < FIELDS_MAX) this.#fields.set(name, value);
    }
  }

  /** Whether the answer has the status and the body of a note. */
  isUnlike({ status, json, isEmpty }: Answer): boolean {
    if (isEmpty === true || this.isEmpty || this.#statuses.has(status)) return false;
    if (!isJsonObject(json)) return typeof json === 'string';
    return Object.entries(json).some(([name, value]) => value !== null && this.#isNew(name, value));
  }

  #isNew(name: string, value: Json): boolean {
    const usual = this.#fields.get(name);
    return usual === undefined || (usual !== VARIES && !sameJson(usual, value));
  }
}
