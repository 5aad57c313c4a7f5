/**
 * The workloads `list-append`, `rw-register` and `bank` with etcd's transactions, which cannot compute. The client reads all keys in one
 * request. A second one writes, provided that no key has changed since.
 */
import { isJsonObject, type Json, type JsonObject } from '../../../src/core/index.ts';
import { type AttemptResult, applyTransaction, error, type HttpRequest, ok, type Transaction } from '../../../src/system/index.ts';
import { encode, encodeJson, keyIn } from './values.ts';

const path = '/v3/kv/txn';

export function readRequest(transaction: Transaction, serializable: boolean): HttpRequest {
  return { method: 'POST', path, body: { success: buildRangeRequests(transaction, serializable) } };
}

/** `request` is the one that `body` answers. */
export function afterResponse(transaction: Transaction, body: JsonObject, request: HttpRequest): AttemptResult | { next: HttpRequest } {
  // etcd leaves out `false`.
  if (body['succeeded'] !== true) return error('rolled-back');
  const keys = transactionKeys(transaction);
  const responses: readonly Json[] = Array.isArray(body['responses']) ? body['responses'] : [];
  const ranges = responses.map((response) => (isJsonObject(response) ? response['response_range'] : undefined)).filter(isJsonObject);
  if (ranges.length !== keys.length) return error('malformed');
  const stored = new Map(keys.map((key, i) => [key, keyIn(ranges[i] ?? {})]));
  const { answer, writes } = applyTransaction(transaction, (key) => stored.get(key)?.value ?? null);
  const hasWritten = 'compare' in Object(request.body);
  if (hasWritten || writes.size === 0) return ok(answer);
  const compare = [...stored].map(([key, { revision }]) => ({ key: encode(key), target: 'MOD', result: 'EQUAL', mod_revision: revision }));
  const puts = [...writes].map(([key, value]) => ({ requestPut: { key: encode(key), value: encodeJson(value) } }));
  // The keys are read again, so that the answer follows from this response alone.
  return { next: { method: 'POST', path, body: { compare, success: [...buildRangeRequests(transaction, false), ...puts] } } };
}

function buildRangeRequests(transaction: Transaction, serializable: boolean): JsonObject[] {
  return transactionKeys(transaction).map((key) => ({ requestRange: { key: encode(key), serializable } }));
}

function transactionKeys({ steps }: Transaction): string[] {
  return [...new Set(steps.map(([, key]) => key))];
}
