import { absent, columnNames, type MessageColumns, messageColumnNames, type OperationColumns, type ReportData } from '../data/index.ts';

/**
 * The format of report data inside the page: a JSON part, the values as lines, and the columns as variable-length integers, because a
 * million operations as JSON rows are ten times as large. Node writes this format and the page reads it, so this file uses only what both
 * have.
 *
 *     bytes 0-3, 4-7: lengths of the JSON part and of the values, little endian | JSON, UTF-8 | values, UTF-8, a line each
 *     | the columns of operations, then those of messages, in the order of their names
 *
 * A value is JSON text, possibly cut, so it contains no line end and no lone surrogate; splitting lines is much faster than parsing.
 */
export function encodePayload(data: ReportData): Uint8Array {
  const clientCount = clientCountOf(data);
  const columns = [
    ...columnNames.map((name) => encodeVarints(data.operations[name], createColumnCode(name, data.operations, clientCount).encode)),
    ...messageColumnNames.map((name) => encodeVarints(data.messages[name], messageCodeOf(name, data.messages).encode)),
  ];
  const stored: StoredReport = {
    ...data,
    operations: { ...without(data.operations, columnNames), values: [], valueCount: data.operations.values.length },
    messages: without(data.messages, messageColumnNames),
    columnBytes: columns.map(({ length }) => length),
  };
  const json = new TextEncoder().encode(JSON.stringify(stored));
  const values = new TextEncoder().encode(data.operations.values.join('\n'));
  const parts = [json, values, ...columns];
  const bytes = new Uint8Array(HEADER_BYTES + parts.reduce((sum, { length }) => sum + length, 0));
  const header = new DataView(bytes.buffer);
  header.setUint32(0, json.length, true);
  header.setUint32(4, values.length, true);
  let at = HEADER_BYTES;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

export function decodePayload(bytes: Uint8Array): ReportData {
  const header = new DataView(bytes.buffer, bytes.byteOffset);
  const jsonEnd = HEADER_BYTES + header.getUint32(0, true);
  const valuesEnd = jsonEnd + header.getUint32(4, true);
  const decoder = new TextDecoder();
  const { columnBytes, ...data } = JSON.parse(decoder.decode(bytes.subarray(HEADER_BYTES, jsonEnd))) as StoredReport;
  const { valueCount, ...tables } = data.operations;
  const values = valueCount === 0 ? [] : decoder.decode(bytes.subarray(jsonEnd, valuesEnd)).split('\n');
  const clientCount = clientCountOf(data);
  let at = valuesEnd;
  let column = 0;
  /** Times in microseconds exceed 32 bits after half an hour; nothing else does. */
  const next = (count: number, isTime: boolean, code: ColumnCode): Column => {
    const from = at;
    at += columnBytes[column] ?? 0;
    column += 1;
    const values = decodeVarints(bytes.subarray(from, at), isTime ? new Float64Array(count) : new Int32Array(count));
    code.decode(values);
    return values;
  };
  const operations: Partial<Record<ColumnName, Column>> = {};
  for (const name of columnNames)
    operations[name] = next(data.operations.count, name.endsWith('Us'), createColumnCode(name, operations, clientCount));
  const messages: Partial<Record<MessageColumnName, Column>> = {};
  for (const name of messageColumnNames) messages[name] = next(data.messages.count, name.endsWith('Us'), messageCodeOf(name, messages));
  return {
    ...data,
    operations: { ...tables, values, ...(operations as Record<ColumnName, Column>) },
    messages: { ...data.messages, ...(messages as Record<MessageColumnName, Column>) },
  };
}

const HEADER_BYTES = 8;

function without<T extends object, K extends keyof T>(columns: T, names: readonly K[]): Omit<T, K> {
  const rest: Partial<T> = { ...columns };
  for (const name of names) delete rest[name];
  return rest as Omit<T, K>;
}

type ColumnName = (typeof columnNames)[number];

type MessageColumnName = (typeof messageColumnNames)[number];

type StoredReport = Omit<ReportData, 'operations' | 'messages'> & {
  operations: Omit<OperationColumns, ColumnName> & { valueCount: number };
  messages: Omit<MessageColumns, MessageColumnName>;
  columnBytes: number[];
};

function clientCountOf({ plan }: Pick<ReportData, 'plan'>): number {
  return Math.max(1, plan.load.concurrency);
}

/**
 * Converts the values of a column to small numbers before they become bytes: likely values get the smallest numbers. Encoder and decoder
 * both process the rows from the top, so both know the same earlier rows and columns.
 */
interface ColumnCode {
  /** Returns the value as a number from 0 on. Called once for each row, in order. */
  encode(value: number, row: number): number;
  /** Replaces the codes of all rows by their values, in one loop per column, because there may be a million rows. */
  decode(codes: Column): void;
}

/** A column in the page's memory. */
type Column = Float64Array | Int32Array;

/** Columns that are stored earlier, so the decoder already has them. */
type Before = Pick<OperationColumns, 'process' | 'input' | 'invokeIndex'>;

/** Each column needs a new code, because a code remembers earlier values. */
export function createColumnCode(name: string, before: Partial<Before>, clientCount: number): ColumnCode {
  switch (name) {
    case 'startUs':
    case 'invokeIndex':
      return rising();
    case 'process':
      return generations(clientCount);
    case 'node':
      return lastOfThread(before.process ?? [], clientCount);
    case 'key':
    case 'input':
      return newest();
    case 'output':
      return near(before.input ?? []);
    case 'completionIndex':
      return slightlyLarger(before.invokeIndex ?? []);
    default:
      return plain;
  }
}

function messageCodeOf(name: string, before: Partial<Pick<MessageColumns, 'atUs'>>): ColumnCode {
  if (name === 'atUs') return rising();
  if (name === 'untilUs') return slightlyLarger(before.atUs ?? []);
  return name === 'detail' ? newest() : plain;
}

/** Adds one, so that `absent` becomes 0. */
const plain: ColumnCode = {
  encode: (value) => value - absent,
  decode(codes) {
    for (let row = 0; row < codes.length; row += 1) codes[row] = (codes[row] ?? 0) + absent;
  },
};

/** For values that only grow: the difference from the previous row. */
function rising(): ColumnCode {
  let previous = 0;
  return {
    encode(value) {
      const code = Math.max(0, value - previous);
      previous = value;
      return code;
    },
    decode(codes) {
      let value = 0;
      for (let row = 0; row < codes.length; row += 1) {
        value += codes[row] ?? 0;
        codes[row] = value;
      }
    },
  };
}

/**
 * When a client gets a new process number, the number grows by the number of clients. The code holds the client and how many such steps it
 * made since its last operation.
 */
function generations(clientCount: number): ColumnCode {
  const last = new Float64Array(clientCount);
  return {
    encode(value) {
      const client = value % clientCount;
      const generation = Math.floor(value / clientCount);
      const step = zigzag(generation - (last[client] ?? 0));
      last[client] = generation;
      return step * clientCount + client;
    },
    decode(codes) {
      for (let row = 0; row < codes.length; row += 1) {
        const code = codes[row] ?? 0;
        const client = code % clientCount;
        const generation = (last[client] ?? 0) + unzigzag((code - client) / clientCount);
        last[client] = generation;
        codes[row] = generation * clientCount + client;
      }
    },
  };
}

/** 0 if the value is the same as in the client's previous operation. */
function lastOfThread(process: ArrayLike<number>, clientCount: number): ColumnCode {
  const last = new Int32Array(clientCount).fill(absent);
  return {
    encode(value, row) {
      const client = (process[row] ?? 0) % clientCount;
      const same = last[client] === value;
      last[client] = value;
      return same ? 0 : value - absent + 1;
    },
    decode(codes) {
      for (let row = 0; row < codes.length; row += 1) {
        const code = codes[row] ?? 0;
        const client = (process[row] ?? 0) % clientCount;
        if (code !== 0) last[client] = code - 1 + absent;
        codes[row] = last[client] ?? absent;
      }
    },
  };
}

/**
 * Indexes into a table in the order in which it grew. 1 is the first entry of the table, odd codes from 3 on are new entries, and even
 * codes are the distance from the newest entry.
 */
function newest(): ColumnCode {
  let highest = absent;
  return {
    encode(value) {
      const code = value === absent ? 0 : value === 0 ? 1 : value > highest ? 1 + (value - highest) * 2 : 2 + (highest - value + 1) * 2;
      highest = Math.max(highest, value);
      return code;
    },
    decode(codes) {
      let reached = absent;
      for (let row = 0; row < codes.length; row += 1) {
        const code = codes[row] ?? 0;
        const value = code < 2 ? code - 1 : code % 2 === 1 ? reached + (code - 1) / 2 : reached + 1 - (code - 2) / 2;
        if (value > reached) reached = value;
        codes[row] = value;
      }
    },
  };
}

/**
 * Indexes into a table that another column fills. 1 is the first entry of the table, higher codes are the distance from the newest entry so
 * far.
 */
function near(filled: ArrayLike<number>): ColumnCode {
  let highest = absent;
  return {
    encode(value, row) {
      highest = Math.max(highest, filled[row] ?? absent);
      return value === absent ? 0 : value === 0 ? 1 : 2 + zigzag(highest - value);
    },
    decode(codes) {
      let reached = absent;
      for (let row = 0; row < codes.length; row += 1) {
        const code = codes[row] ?? 0;
        const newestSoFar = filled[row] ?? absent;
        if (newestSoFar > reached) reached = newestSoFar;
        codes[row] = code < 2 ? code - 1 : reached - unzigzag(code - 2);
      }
    },
  };
}

/** Values slightly larger than those of another column, such as the index of a completion and that of its invocation. */
function slightlyLarger(before: ArrayLike<number>): ColumnCode {
  return {
    encode: (value, row) => (value === absent ? 0 : 1 + zigzag(value - (before[row] ?? 0))),
    decode(codes) {
      for (let row = 0; row < codes.length; row += 1) {
        const code = codes[row] ?? 0;
        codes[row] = code === 0 ? absent : (before[row] ?? 0) + unzigzag(code - 1);
      }
    },
  };
}

/** 0, -1, 1, -2, ... -> 0, 1, 2, 3, ...; by arithmetic, since numbers may exceed 32 bits. */
function zigzag(value: number): number {
  return value >= 0 ? value * 2 : -value * 2 - 1;
}

function unzigzag(code: number): number {
  return code % 2 === 0 ? code / 2 : -(code + 1) / 2;
}

/** Numbers from 0 on, seven bits a byte, lowest first. Divides instead of shifting where a number exceeds 31 bits. */
export function encodeVarints(values: ArrayLike<number>, code: (value: number, index: number) => number): Uint8Array {
  let bytes = new Uint8Array(values.length * 2 + VARINT_BYTES_MAX);
  let at = 0;
  for (let i = 0; i < values.length; i += 1) {
    let rest = code(values[i] ?? 0, i);
    if (at + VARINT_BYTES_MAX > bytes.length) {
      const larger = new Uint8Array(bytes.length * 2);
      larger.set(bytes);
      bytes = larger;
    }
    while (rest >= 128) {
      bytes[at] = (rest % 128) + 128;
      rest = Math.floor(rest / 128);
      at += 1;
    }
    bytes[at] = rest;
    at += 1;
  }
  return bytes.subarray(0, at);
}

export function decodeVarints<T extends Float64Array | Int32Array>(bytes: Uint8Array, target: T): T {
  let at = 0;
  for (let i = 0; i < target.length; i += 1) {
    let byte = bytes[at++] ?? 0;
    let value = byte & 127;
    let unit = 128;
    while (byte >= 128) {
      byte = bytes[at++] ?? 0;
      value += (byte & 127) * unit;
      unit *= 128;
    }
    target[i] = value;
  }
  return target;
}

/** Upper bound: the largest safe integer, 2^53 - 1, takes eight bytes. */
const VARINT_BYTES_MAX = 10;
