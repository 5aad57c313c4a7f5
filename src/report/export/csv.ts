import type { Json } from '../../core/index.ts';
import { type ExportedOperation, type ExportOptions, type ExportSource, isInside, streamOperations } from './export-source.ts';

/**
 * CSV according to RFC 4180: a header line, then one operation per line. Lines end in CR LF, and cells with a comma, a quote or a line end
 * are quoted. Operations are in the order of their answers; those without an answer come last. `input` and `output` are JSON, so that "1"
 * and 1 differ. Times are milliseconds since the run began.
 * A spreadsheet treats a cell that begins with `=`, `+`, `-`, `@`, a tab or a CR as a formula, and keys come from clients. So such a text,
 * and one that begins with `'`, gets a `'` in front; removing one `'` restores the original. JSON needs none: it begins with a quote, a
 * bracket or a digit, or is a plain number.
 *
 * `faultline check` reads the table. A part of a history can look like a violation, so the export of a window has the column `window_ms`,
 * and is refused there.
 *
 * The format cannot carry faults, phases and observations of nodes, nor the order of events beyond their numbers.
 */
export function* writeCsv({ plan, history }: ExportSource, { window }: ExportOptions): Generator<string> {
  const span = window === undefined ? [] : [`${window.fromMs}..${window.toMs}`];
  yield line(window === undefined ? columns : [...columns, 'window_ms']);
  for (const operation of streamOperations(history())) {
    if (isInside(window, operation.invocation.time / 1e6)) yield line([...row(operation, plan.load.concurrency), ...span]);
  }
}

const columns = [
  'invoke_index',
  'complete_index',
  'client',
  'process',
  'node',
  'f',
  'key',
  'input',
  'output',
  'outcome',
  'error',
  'start_ms',
  'end_ms',
  'latency_ms',
] as const;

function row({ invocation, completion }: ExportedOperation, concurrency: number): string[] {
  const { index, process, f, key, value, time } = invocation;
  const output = completion?.type === 'ok' ? completion.value : completion?.seen;
  return [
    String(index),
    completion === undefined ? '' : String(completion.index),
    String(concurrency > 0 ? process % concurrency : process),
    String(process),
    text(completion?.node ?? invocation.node),
    text(f),
    text(key),
    json(value),
    json(output),
    completion?.type ?? 'open',
    text(completion?.error),
    milliseconds(time),
    completion === undefined ? '' : milliseconds(completion.time),
    completion === undefined ? '' : milliseconds(completion.time - time),
  ];
}

/** A text as a cell that no spreadsheet evaluates. UTF-8 cannot encode lone surrogates, so each is written as its escape. */
function text(value: string | undefined): string {
  const escaped = (value ?? '').replace(/\p{Surrogate}/gu, (half) => `\\u${half.charCodeAt(0).toString(16)}`);
  return /^[=+\-@\t\r'\uff1d\uff0b\uff0d\uff20]/.test(escaped) ? `'${escaped}` : escaped;
}

function json(value: Json | undefined): string {
  return value === undefined ? '' : JSON.stringify(value);
}

function milliseconds(ns: number): string {
  return String(Math.round(ns / 1000) / 1000);
}

function line(cells: readonly string[]): string {
  return `${cells.map((cell) => (/[",\r\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)).join(',')}\r\n`;
}
