/** Reads the standard output of a client program: cuts it into lines, and checks each against the protocol. */
import { type AttemptResult, defined, isJsonObject, type Json, type JsonObject, type Operation, parseJson } from '../../core/index.ts';

const LINE_BYTES_MAX: number = 16 * 1024 * 1024;
const NEWLINE = 0x0a;

/** The output breaks the protocol. The message continues "expected". */
export class InvalidLine extends Error {}

export class LineSplitter {
  readonly #bytesMax: number;
  /** The pieces of the line that has not ended yet. */
  #pieces: Buffer[] = [];
  #byteCount = 0;

  constructor(bytesMax: number = LINE_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  /** Yields the lines that this chunk completes. Throws `InvalidLine` as soon as a line is too long, even if it never ends. */
  *feed(chunk: Buffer): Generator<string> {
    let from = 0;
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE, from)) {
      this.#add(chunk.subarray(from, end));
      const line = Buffer.concat(this.#pieces).toString();
      this.#pieces = [];
      this.#byteCount = 0;
      from = end + 1;
      yield line;
    }
    if (from < chunk.length) this.#add(chunk.subarray(from));
  }

  #add(piece: Buffer): void {
    this.#byteCount += piece.length;
    if (this.#byteCount > this.#bytesMax) throw new InvalidLine(`a line of at most ${this.#bytesMax} bytes`);
    this.#pieces.push(piece);
  }
}

export function expectReady(line: string): void {
  const message = parseJson(line);
  if (!isJsonObject(message) || message['ready'] !== true) throw new InvalidLine('{"ready":true} as the first line');
}

export interface AnswerLine {
  readonly id: number;
  readonly fields: JsonObject;
}

/** `lastId`: that of the latest request. Ids count from 1. */
export function parseAnswer(line: string, lastId: number): AnswerLine {
  const fields = parseJson(line);
  if (!isJsonObject(fields)) throw new InvalidLine('one JSON object on each line');
  const { id } = fields;
  if (typeof id !== 'number' || !Number.isInteger(id) || id < 1 || id > lastId) throw new InvalidLine('the `id` of a request');
  return { id, fields };
}

/**
 * The result of an attempt of this operation. `errors` has the codes that the system may return. Unknown fields are ignored, and an empty
 * `error`, `hint` or `node` counts as absent, because typed languages write every field of a structure.
 */
export function parseAttemptResult(fields: JsonObject, operation: Operation, errors: Readonly<Record<string, unknown>>): AttemptResult {
  const error = textIn(fields, 'error');
  const node = textIn(fields, 'node');
  switch (fields['type']) {
    case 'ok':
      if (error !== undefined) throw new InvalidLine('no `error` in an answer of the type "ok"');
      return { type: 'ok', value: valueIn(fields, operation), ...defined({ node }) };
    case 'error': {
      if (error === undefined || !Object.hasOwn(errors, error))
        throw new InvalidLine(`one of ${Object.keys(errors).join(', ')} as \`error\``);
      const { seen } = fields;
      if (seen !== undefined) expectExactNumbers(seen);
      return { type: 'error', error, ...defined({ seen, hint: textIn(fields, 'hint'), node }) };
    }
    default:
      throw new InvalidLine('"ok" or "error" as `type`');
  }
}

function textIn(fields: JsonObject, name: string): string | undefined {
  const text = fields[name] ?? '';
  if (typeof text !== 'string') throw new InvalidLine(`a string as \`${name}\``);
  return text === '' ? undefined : text;
}

function valueIn({ value }: JsonObject, { f, readOnly, answers }: Operation): Json {
  if (!readOnly && answers !== true) return null;
  // Taken for null, a forgotten value would look like a lost write.
  if (value === undefined) throw new InvalidLine(`a \`value\` in the answer to \`${f}\` (null if there is none)`);
  expectExactNumbers(value);
  return value;
}

/** JavaScript rounds longer integers, so two different ids of 64 bits could look like a duplicate. */
function expectExactNumbers(value: Json): void {
  const unchecked = [value];
  for (let next = unchecked.pop(); next !== undefined; next = unchecked.pop()) {
    if (typeof next === 'number' && Math.abs(next) > Number.MAX_SAFE_INTEGER) throw new InvalidLine('a string for a number beyond 2^53');
    if (typeof next === 'object' && next !== null) for (const item of Object.values(next)) unchecked.push(item);
  }
}
