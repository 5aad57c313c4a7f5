/** Maelstrom's error codes, under the names that its documentation gives them. */
import type { ErrorMeaning, Json, OperationError } from '../../../src/core/index.ts';

const names: ReadonlyMap<Json, OperationError> = new Map([
  [0, 'timeout'],
  [1, 'node-not-found'],
  [10, 'not-supported'],
  [11, 'temporarily-unavailable'],
  [12, 'malformed-request'],
  [13, 'crash'],
  [14, 'abort'],
  [20, 'key-does-not-exist'],
  [21, 'key-already-exists'],
  [22, 'precondition-failed'],
  [30, 'txn-conflict'],
]);

const definite = (meaning: string): ErrorMeaning => ({ definite: true, retry: false, meaning });

/** Those of the errors that Faultline does not have for every system. */
export const errors: Readonly<Record<string, ErrorMeaning>> = {
  'node-not-found': definite('the request named a node that does not exist'),
  'not-supported': definite('the node does not implement this request'),
  'malformed-request': definite('the node could not read the request'),
  crash: { definite: false, retry: false, meaning: 'the node failed while it processed the request' },
  abort: definite('the node gave up the request, which had no effect'),
  'key-does-not-exist': definite('the key does not exist'),
  'key-already-exists': definite('the key exists already'),
  'txn-conflict': definite('the transaction was aborted because of a conflict with another one'),
};

/** A code that Maelstrom does not list becomes an error without a description, which is indefinite. */
export function errorNamed(code: Json | undefined): OperationError {
  return names.get(code ?? null) ?? (Number.isSafeInteger(code) ? `code-${code}` : 'code-missing');
}
