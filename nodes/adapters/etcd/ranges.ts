/**
 * The workload `closed-predicate` with range reads. The client reads the ranges of all groups in one request. A second one writes, provided
 * that no key in them has been added, changed or deleted since.
 */
import { groupOfStep, isJsonObject, type Json, type JsonObject, type RowStep } from '../../../src/core/index.ts';
import { type AttemptResult, error, type HttpRequest, ok } from '../../../src/system/index.ts';
import { decode, encode, encodeJson, prefixRange } from './values.ts';

const path = '/v3/kv/txn';

export function rangesRequest(steps: readonly RowStep[], serializable: boolean): HttpRequest {
  return { method: 'POST', path, body: { success: rangesOf(steps).map((range) => ({ requestRange: { ...range, serializable } })) } };
}

/** `request` is the one that `body` answers. */
export function afterRanges(steps: readonly RowStep[], body: JsonObject, request: HttpRequest): AttemptResult | { next: HttpRequest } {
  // etcd leaves out `false`.
  if (body['succeeded'] !== true) return error('rolled-back');
  const ranges = rangesOf(steps);
  const answers = objectsIn(body['responses']).flatMap(({ response_range: range }) => (isJsonObject(range) ? [range] : []));
  if (answers.length !== ranges.length || !isJsonObject(body['header'])) return error('malformed');
  const stored = answers.flatMap(({ kvs }) => objectsIn(kvs));
  const rows = new Map(stored.map(({ key, value }): [string, Json] => [decode(key), JSON.parse(decode(value))]));
  if (steps.some(([f, row]) => f === 'delete' && !rows.has(row))) return error('rolled-back');
  const writes = steps.flatMap(writeOf);
  if ('compare' in Object(request.body) || writes.length === 0) return ok(answerOf(steps, rows));
  const nextRevision = String(Number(body['header']['revision']) + 1);
  // A comparison of a range does not see the keys that were deleted from it.
  const compare = [
    ...ranges.map((range) => ({ ...range, target: 'MOD', result: 'LESS', mod_revision: nextRevision })),
    ...stored.map(({ key = '', mod_revision = '0' }) => ({ key, target: 'MOD', result: 'EQUAL', mod_revision })),
  ];
  // The ranges are read again, so that the answer follows from this response alone.
  return { next: { method: 'POST', path, body: { compare, success: [...ranges.map((requestRange) => ({ requestRange })), ...writes] } } };
}

function rangesOf(steps: readonly RowStep[]): JsonObject[] {
  return [...new Set(steps.map(groupOfStep))].map((group) => prefixRange(`${group}/`));
}

function writeOf(step: RowStep): JsonObject[] {
  if (step[0] === 'insert') return [{ requestPut: { key: encode(step[1]), value: encodeJson(step[2]) } }];
  return step[0] === 'delete' ? [{ requestDeleteRange: { key: encode(step[1]) } }] : [];
}

/** Each read sees the steps before it. */
function answerOf(steps: readonly RowStep[], stored: ReadonlyMap<string, Json>): Json {
  const rows = new Map(stored);
  return steps.map((step) => {
    if (step[0] === 'insert') rows.set(step[1], step[2]);
    if (step[0] === 'delete') rows.delete(step[1]);
    return step[0] === 'rp'
      ? ['rp', step[1], Object.fromEntries([...rows].filter(([row]) => row.startsWith(`${groupOfStep(step)}/`)))]
      : step;
  });
}

function objectsIn(list: Json | undefined): JsonObject[] {
  return Array.isArray(list) ? list.filter(isJsonObject) : [];
}
