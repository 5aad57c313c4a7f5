/**
 * Typed languages write every field of a structure, with null or a zero value if it is not set. But a `seen` of null also says that a key
 * was missing. The other answers of a program show which of the two it means.
 */
import { isOperationError, type Json, type JsonObject } from '../../core/index.ts';

const unsetValues: readonly (Json | undefined)[] = [null, '', 0, false];

export class SeenValues {
  /** The operations for which the program has reported a value, so that it certainly looks. */
  readonly #reporting = new Set<string>();
  /** Whether it has written an empty `seen` in an answer that has nothing to report. */
  #writesUnset = false;
  #hasTakenNull = false;
  #hasIgnoredNull = false;

  /** A note for the verdict, if nothing has shown what the program means by null. */
  get doubt(): string | undefined {
    if (this.#reporting.size > 0) return undefined;
    if (this.#hasTakenNull)
      return 'the client program has only written null as `seen`, which says that the key was missing. It must leave out a value that it does not know';
    if (!this.#hasIgnoredNull) return undefined;
    return 'no `seen` of the client program was checked, because it had only empty values, like its unset fields. If null says that the key was missing, leave the unset fields out';
  }

  /** The answer to this operation, without a `seen` that may only be unset. Takes all answers in their order. */
  withoutUnset(fields: JsonObject, f: string): JsonObject {
    const { seen, ...others } = fields;
    if (seen === undefined) return fields;
    if (!unsetValues.includes(seen)) this.#reporting.add(f);
    else if (hasNothingToReport(fields)) {
      this.#writesUnset = true;
      return others;
    }
    if (this.#reporting.has(f)) return fields;
    const hasUnsetField = ['value', 'hint', 'node'].some((name) => unsetValues.includes(fields[name]));
    if (this.#writesUnset || hasUnsetField) {
      this.#hasIgnoredNull ||= seen === null;
      return others;
    }
    if (seen === null) this.#hasTakenNull = true;
    return fields;
  }
}

/** An error of the module may come with a value too. */
function hasNothingToReport({ type, error }: JsonObject): boolean {
  return type === 'ok' || (isOperationError(error) && error !== 'precondition-failed');
}
