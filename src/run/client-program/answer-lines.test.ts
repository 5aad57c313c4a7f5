import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type AttemptResult, type Json, type JsonObject, type Operation, operationErrors } from '../../core/index.ts';
import { expectReady, InvalidLine, LineSplitter, parseAnswer, parseAttemptResult } from './answer-lines.ts';
import { SeenValues } from './seen-values.ts';

const read: Operation = { f: 'read', key: 'k', value: null, readOnly: true };
const write: Operation = { f: 'write', key: 'k', value: 1, readOnly: false };
const dequeue: Operation = { f: 'dequeue', key: 'k', value: null, readOnly: false, answers: true };
const LAST_ID = 7;

function resultIn(line: string, operation: Operation): AttemptResult {
  return parseAttemptResult(parseAnswer(line, LAST_ID).fields, operation, operationErrors);
}

function cutAt(bytes: Buffer, positions: readonly number[]): Buffer[] {
  const ends = [...positions.map((position) => position % (bytes.length + 1)).sort((a, b) => a - b), bytes.length];
  return ends.map((end, i) => bytes.subarray(ends[i - 1] ?? 0, end));
}

describe('the lines of a client program', () => {
  const text = fc.string({ unit: 'grapheme' });
  const value = fc.oneof(fc.constant(null), fc.maxSafeInteger(), text, fc.array(fc.tuple(text, fc.integer())));
  const result = fc.oneof(
    fc.record({ type: fc.constant('ok'), value }),
    fc.record({ type: fc.constant('error'), error: fc.constantFrom(...Object.keys(operationErrors)), seen: value }),
  );

  it('give the same answers wherever the output is cut, also within a character', () => {
    const lineEnd = fc.constantFrom('\n', '\r\n');
    fc.assert(
      fc.property(fc.array(result), lineEnd, fc.array(fc.nat()), (results, end, positions) => {
        const output = Buffer.from(results.map((each) => JSON.stringify({ id: 1, ...each }) + end).join(''));
        const splitter = new LineSplitter();
        const lines = cutAt(output, positions).flatMap((chunk) => [...splitter.feed(chunk)]);
        expect(lines.map((line) => resultIn(line, read))).toEqual(results);
      }),
    );
  });

  it('are too long exactly if one exceeds the limit, even without its end', () => {
    fc.assert(
      fc.property(fc.array(fc.nat(12)), fc.array(fc.nat()), (lengths, positions) => {
        const output = Buffer.from(lengths.map((length) => 'x'.repeat(length)).join('\n'));
        const splitter = new LineSplitter(10);
        const feedAll = () => cutAt(output, positions).flatMap((chunk) => [...splitter.feed(chunk)]);
        if (lengths.some((length) => length > 10)) expect(feedAll).toThrow(InvalidLine);
        else expect(feedAll().map(({ length }) => length)).toEqual(lengths.slice(0, -1));
      }),
    );
  });

  it('are either a result with a known type or an `InvalidLine`', () => {
    const field = fc.oneof(fc.jsonValue(), fc.constantFrom('ok', 'error', 'internal', 'toString'));
    const fields = fc.record({ id: fc.nat(9), type: field, error: field, value: field, hint: field }, { requiredKeys: [] });
    const line = fc.oneof(
      fc.string(),
      fc.json(),
      fields.map((each) => JSON.stringify(each)),
    );
    const kindOf = (each: string): string => {
      try {
        const found = resultIn(each, read);
        return found.type === 'ok' ? found.type : found.error;
      } catch (error) {
        return error instanceof InvalidLine ? 'invalid' : String(error);
      }
    };
    fc.assert(fc.property(line, (each) => void expect(['ok', 'internal', 'invalid']).toContain(kindOf(each))));
  });

  it.each<[string, Operation, string]>([
    ['connected', read, 'one JSON object'],
    ['', read, 'one JSON object'],
    ['{"type":"ok"}', write, 'the `id` of a request'],
    ['{"id":8,"type":"ok"}', write, 'the `id` of a request'],
    ['{"id":"7","type":"ok"}', write, 'the `id` of a request'],
    ['{"id":7}', write, '"ok" or "error" as `type`'],
    ['{"id":7,"type":"ok"}', read, 'a `value` in the answer to `read`'],
    ['{"id":7,"type":"ok"}', dequeue, 'a `value` in the answer to `dequeue`'],
    ['{"id":7,"type":"ok","error":"internal"}', write, 'no `error`'],
    ['{"id":7,"type":"error","error":"oops"}', write, 'one of refused, not-leader'],
    ['{"id":7,"type":"error","error":"not-leader","hint":2}', write, 'a string as `hint`'],
    ['{"id":7,"type":"ok","value":[{"a":9007199254740993}]}', read, 'beyond 2^53'],
  ])('%s is invalid', (line, operation, expected) => {
    expect(() => resultIn(line, operation)).toThrow(expected);
  });

  it('may have the empty and the unknown fields of a structure', () => {
    expect(resultIn('{"id":7,"type":"ok","value":3,"error":"","node":null,"tookMs":4}', write)).toEqual({ type: 'ok', value: null });
  });

  it('keep the hint and the node', () => {
    const answer = { type: 'error', error: 'not-leader', hint: 'n2', node: 'n1' };
    expect(resultIn(JSON.stringify({ id: 7, ...answer }), write)).toEqual(answer);
  });

  it('begin with the ready line', () => {
    expect(() => expectReady('{ "ready": true }')).not.toThrow();
    expect(() => expectReady('{}')).toThrow('{"ready":true}');
  });
});

describe('an empty `seen`', () => {
  const refusal = (seen: Json, more: JsonObject = {}): JsonObject => ({ type: 'error', error: 'precondition-failed', seen, ...more });
  const success = (seen: Json): JsonObject => ({ type: 'ok', seen });

  it.each<[string, JsonObject[], Json | undefined]>([
    ['counts if nothing else is empty', [{ type: 'ok', value: null }, refusal(null)], null],
    ['is absent if a success has one too', [success(null), refusal(null)], undefined],
    ['is absent if it is the zero value of a success', [success(''), refusal('')], undefined],
    ['is absent beside other unset fields', [refusal(null, { hint: null })], undefined],
    ['counts once the program has reported a value', [success(null), refusal(4), refusal(null, { hint: null })], null],
    ['never counts with another built-in error', [refusal(4), refusal(0, { error: 'not-leader' })], undefined],
    ['counts with an error of the module', [refusal(0, { error: 'sold-out' })], 0],
  ])('%s', (_, answers, expected) => {
    const values = new SeenValues();
    expect(answers.map((answer) => values.withoutUnset(answer, 'cas')['seen']).at(-1)).toBe(expected);
  });

  it('gets a note if every one of a refusal was ignored', () => {
    const values = new SeenValues();
    values.withoutUnset(success(null), 'cas');
    expect(values.doubt).toBeUndefined();
    values.withoutUnset(refusal(null), 'cas');
    expect(values.doubt).toContain('no `seen` of the client program was checked');
    values.withoutUnset(refusal(4), 'cas');
    expect(values.doubt).toBeUndefined();
  });

  it('gets a note while nothing shows what it means', () => {
    const values = new SeenValues();
    values.withoutUnset(refusal(null), 'cas');
    expect(values.doubt).toContain('must leave out');
    values.withoutUnset(refusal(4), 'cas');
    expect(values.doubt).toBeUndefined();
  });
});
