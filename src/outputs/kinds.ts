/** Keeps a command from replacing a file that it has not written. Call these before the work whose result would go there. */
import { closeSync, openSync, readdirSync, readSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { badInput, orUndefined } from '../core/index.ts';

/** How much of a file is searched for its marks. */
const HEAD_BYTES = 64 * 1024;

export interface FileKind {
  /** With its article: `a baseline`. */
  readonly noun: string;
  /** The beginning of such a file matches all of these, whichever release has written it. */
  readonly marks: readonly RegExp[];
}

/**
 * Throws bad input if the file holds something else than this kind. An empty file, a device or a pipe has nothing to lose.
 * `otherwise` says how to write elsewhere: `name another file`.
 */
export function requireReplaceable(file: string, { noun, marks }: FileKind, otherwise: string): void {
  const stats = orUndefined(() => statSync(file));
  if (stats === undefined || !stats.isFile() || stats.size === 0) return;
  const head = orUndefined(() => readHead(file));
  if (head !== undefined && marks.every((mark) => mark.test(head))) return;
  const found = head === undefined ? 'a file that cannot be read' : 'a file with other content';
  throw refusal(file, `expected ${noun} or no file, got ${found}`, otherwise);
}

/** Like `requireReplaceable`, for a folder that is replaced as a whole, and whose files all have this ending. */
export function requireReplaceableFolder(folder: string, ending: string, otherwise: string): void {
  if (orUndefined(() => statSync(folder).isDirectory()) === false)
    throw refusal(folder, 'expected a folder or nothing, got a file', otherwise);
  const entries = orUndefined(() => readdirSync(folder, { withFileTypes: true })) ?? [];
  const other = entries.find((entry) => !entry.isFile() || !entry.name.endsWith(ending));
  if (other !== undefined) throw refusal(join(folder, other.name), `expected only ${ending} files in ${folder}, got this too`, otherwise);
}

function readHead(file: string): string {
  const buffer = Buffer.alloc(HEAD_BYTES);
  const descriptor = openSync(file, 'r');
  try {
    return buffer.toString('utf8', 0, readSync(descriptor, buffer));
  } finally {
    closeSync(descriptor);
  }
}

function refusal(file: string, problem: string, otherwise: string): Error {
  return badInput('output-exists', `${problem}. It is unchanged; move it away, or ${otherwise}`, { file });
}
