/** Reads the files that users edit (suites, plans, baselines), within bounds that keep a refusal quick. */
import { closeSync, openSync, readSync } from 'node:fs';
import { decodeText } from 'porcupine-wasm/internal/text';
import { noteInput } from '../outputs/index.ts';
import type { Path, Problem } from './problems.ts';

const MIB = 1024 * 1024;

/**
 * The text of a file in UTF-8, or in UTF-16 with a byte order mark, as PowerShell writes it. Throws a plain error if the file is unreadable,
 * too large, or in another encoding.
 */
export function readInputFile(file: string, maxMiB = 64): string {
  return readText(file, maxMiB, { fatal: true }).replace(/\r(?!\n)/g, '\n');
}

/**
 * For the files of other programs, which accept a comment in any encoding. Invalid bytes become U+FFFD,
 * and a carriage return without a line feed stays as it is.
 */
export function readInputText(file: string, maxMiB: number): string {
  return readText(file, maxMiB, { fatal: false });
}

function readText(file: string, maxMiB: number, options: { readonly fatal: boolean }): string {
  const text = [...decodeText([readBytes(file, maxMiB)], options)].join('');
  if (text.includes('\0')) throw new Error('the file contains NUL bytes; save it as UTF-8 text');
  return text;
}

/** The size is counted while reading, because a pipe has none. */
function readBytes(file: string, maxMiB: number): Buffer {
  noteInput(file);
  const chunks: Buffer[] = [];
  const buffer = Buffer.allocUnsafe(MIB);
  const descriptor = openSync(file, 'r');
  try {
    let size = 0;
    for (let length = readSync(descriptor, buffer); length > 0; length = readSync(descriptor, buffer)) {
      size += length;
      if (size > maxMiB * MIB) throw new Error(`the file is larger than the limit of ${maxMiB} MiB`);
      chunks.push(Buffer.from(buffer.subarray(0, length)));
    }
  } finally {
    closeSync(descriptor);
  }
  return Buffer.concat(chunks);
}

/** How much of the path to a value that is too deep a message shows. */
const SHOWN_STEPS = 4;

/** Finds what would overflow the stack of recursive code: deep nesting, or a YAML alias inside its own anchor. */
export function nestingProblem(value: unknown, maxDepth: number): Problem | undefined {
  const parents = new Set<object>();
  const visit = (item: object, path: Path): Problem | undefined => {
    if (parents.has(item)) return { code: 'circular-alias', path, message: 'expected a finite value, got an alias that contains itself' };
    if (path.length >= maxDepth)
      return { code: 'too-deep', path: path.slice(0, SHOWN_STEPS), message: `expected at most ${maxDepth} levels of nesting, got more` };
    parents.add(item);
    for (const [key, child] of Array.isArray(item) ? item.entries() : Object.entries(item)) {
      const problem = typeof child === 'object' && child !== null ? visit(child, [...path, key]) : undefined;
      if (problem !== undefined) return problem;
    }
    parents.delete(item);
    return undefined;
  };
  return typeof value === 'object' && value !== null ? visit(value, []) : undefined;
}

/** Whether a path on the command line names a plan, and not a suite or a run. */
export function isPlanFile(path: string): boolean {
  return /\.json$/i.test(path);
}
