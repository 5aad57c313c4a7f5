/** Finds programs as a shell does. */
import { delimiter } from 'node:path';
import which from 'which';

/** The PATH of an ordinary user often lacks the folders of `ip` and `nft`. */
export const systemFolders: readonly string[] = ['/usr/sbin', '/sbin', '/usr/bin', '/bin'];

/** The path of a program that is named without a folder. */
export function findProgram(name: string): string | undefined {
  if (name.includes('/')) return undefined;
  return which.sync(name, { nothrow: true }) ?? undefined;
}

/** Like `findProgram`, for a tool of the operating system. */
export function findSystemProgram(name: string): string | undefined {
  return findProgram(name) ?? which.sync(name, { path: systemFolders.join(delimiter), nothrow: true }) ?? undefined;
}

/** `file` is a path with a folder. */
export function isProgram(file: string): boolean {
  return which.sync(file, { nothrow: true }) !== null;
}
