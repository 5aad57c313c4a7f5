/** A call with which a program changes its data folder, and the patterns that name such calls across runs. */

export const fileCalls = [
  'create',
  'mkdir',
  'link',
  'remove',
  'rename',
  'write',
  'truncate',
  'fallocate',
  'chmod',
  'utimes',
  'setxattr',
  'fsync',
  'fdatasync',
] as const;
type FileCall = (typeof fileCalls)[number];

/** Paths are relative to the data folder, which itself is `.`. */
export type FileOperation = {
  /** Only a record of `faultline crash` has `sync`, `syncfs` and `wait`: seconds without an operation, and then a line. */
  readonly call: FileCall | 'sync' | 'syncfs' | 'wait';
  /** For `rename`, the new name. */
  readonly file: string;
  /** The old name of a renamed file. */
  readonly from?: string;
  /** Where a write or `fallocate` begins. */
  readonly offset?: number;
  /** Its number of bytes, or the length after `truncate`. */
  readonly size?: number;
  /** In a record: a later page of a write, which a kill can interrupt after each page. */
  readonly isRest?: true;
};

export type FilePattern = {
  readonly call?: FileOperation['call'];
  /** A path in which `*` stands for any characters, also for `/`. */
  readonly file?: string;
};

/** How often a node has made a call on the files of one pattern: see `patternOfFile`. */
export type OperationClass = Required<FilePattern> & { readonly count: number };

export function matchesOperation({ call, file }: FilePattern, operation: FileOperation): boolean {
  return (call === undefined || call === operation.call) && (file === undefined || matchesWildcards(file, operation.file));
}

/** Numbers, hashes, and the random endings of temporary files: a word with a digit, or six letters of mixed case. */
const varyingParts = /(?<![^\W_])(?:[a-z]+\d+(?![^\W_])|[^\W_]*\d[^\W_]*|(?=[a-zA-Z]*[a-z])[a-zA-Z](?=[a-z]*[A-Z])[a-zA-Z]{5}(?![^\W_]))/g;

/** The path with `*` for each part that differs between runs, or between files of one kind: `wal/0003.log` is `wal/*.log`. */
export function patternOfFile(file: string): string {
  return file.replace(varyingParts, (word) => (/^[a-z]*[g-z][a-z]*\d+$/.test(word) ? word.replace(/\d+/, '*') : '*'));
}

/** `write wal/3.log, 512 bytes at 4096`. */
export function describeOperation({ call, file, from, offset, size, isRest }: FileOperation): string {
  if (call === 'wait') return call;
  if (from !== undefined) return `${call} ${from} to ${file}`;
  if (size === undefined) return `${call} ${file}`;
  const bytes = `${size} byte${size === 1 ? '' : 's'}`;
  return offset === undefined
    ? `${call} ${file} to ${bytes}`
    : `${call} ${file}, ${bytes} at ${offset}${isRest ? ', in the same call' : ''}`;
}

/** Without a regular expression, which could backtrack for long. */
function matchesWildcards(pattern: string, text: string): boolean {
  const [first = '', ...parts] = pattern.split('*');
  const last = parts.pop();
  if (last === undefined) return text === first;
  let at = first.length;
  for (const part of parts) {
    const found = text.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return text.startsWith(first) && text.endsWith(last) && at <= text.length - last.length;
}
