/** The results that a client returns. */
import type { AttemptResult, CommonError, Json, NodeId } from '../core/index.ts';

/**
 * The operation succeeded. For a read, `value` is the value that was read (null: the key has no value); for other operations it is ignored.
 * A read without a value, for example because of a misspelt field, is reported as a mistake of the module. `node` is the node that answered, by its name or its
 * address, for a driver that chooses nodes itself.
 */
export function ok(...values: readonly [value?: Json, more?: { readonly node?: NodeId | undefined } | number]): AttemptResult {
  // As the callback of `map`, the function gets an index in second place.
  const { node }: { readonly node?: NodeId } = Object(values[1]);
  return { type: 'ok', value: values[0] as Json, ...(node === undefined ? {} : { node }) };
}

/**
 * The operation failed, or its effect is unknown: `operationErrors` says which of the two a code means. A definite error (`not-leader`,
 * `precondition-failed`, ...) claims that the attempt certainly had no effect; if that is not certain, return `internal`. `hint` is the
 * node that is reported to lead, `seen` the value that a compare-and-swap found. A code may also be one of the system's own (`errors`):
 * `error('queue-full')`, in TypeScript `error<'queue-full'>('queue-full')`.
 */
export function error<Own extends string = never>(
  code: CommonError | NoInfer<Own>,
  more: { readonly hint?: NodeId; readonly seen?: Json; readonly node?: NodeId } = {},
): AttemptResult {
  return { type: 'error', error: code, ...more };
}
