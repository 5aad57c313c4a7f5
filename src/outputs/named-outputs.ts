/** Keeps a command from writing over what it reads. Files are compared by their inode, so a link or another spelling changes nothing. */
import { statSync } from 'node:fs';
import { badInput, type FaultlineError, orUndefined } from '../core/index.ts';

interface NamedOutput {
  /** Like `--reporter`. */
  readonly option: string;
  readonly file: string;
}

/** The outputs that exist already, by their inode. */
let outputs = new Map<string, NamedOutput>();
let conflict: FaultlineError | undefined;

/** Call this when a command begins, with the files that its options name as outputs. */
export function setNamedOutputs(named: readonly NamedOutput[]): void {
  outputs = new Map();
  conflict = undefined;
  for (const output of named) {
    const inode = inodeOf(output.file);
    if (inode !== undefined) outputs.set(inode, output);
  }
}

/** Call this before a file is read. Throws bad input if the command would replace it. */
export function noteInput(file: string): void {
  if (outputs.size === 0) return;
  const output = outputs.get(inodeOf(file) ?? '');
  if (output === undefined) return;
  const message = `${output.option}: expected a file that this command does not read, got ${output.file}. It is unchanged; name another file`;
  conflict = badInput('output-is-input', message);
  throw conflict;
}

/** Whether the named outputs must not be written, not even to report the error. */
export function isAnOutputAnInput(): boolean {
  return conflict !== undefined;
}

/** Call this before a named output is written. Code that can do without a file may have ignored the error of `noteInput`. */
export function requireInputsKept(): void {
  if (conflict !== undefined) throw conflict;
}

/** Undefined unless it is a regular file. */
function inodeOf(file: string): string | undefined {
  const stats = orUndefined(() => statSync(file, { bigint: true }));
  return stats?.isFile() === true ? `${stats.dev}:${stats.ino}` : undefined;
}
