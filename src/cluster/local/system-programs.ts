/** Finds programs as a shell does. */
import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';

/** The PATH of an ordinary user often lacks the folders of `ip` and `nft`. */
export const systemFolders: readonly string[] = ['/usr/sbin', '/sbin', '/usr/bin', '/bin'];

/** The path of a program that is named without a folder. */
export function findProgram(name: string): string | undefined {
  const folders = name.includes('/') ? [] : (process.env['PATH'] ?? '').split(delimiter);
  return folders.map((folder) => join(folder, name)).find(isProgram);
}

/** Like `findProgram`, for a tool of the operating system. */
export function findSystemProgram(name: string): string | undefined {
  return findProgram(name) ?? systemFolders.map((folder) => join(folder, name)).find((file) => existsSync(file));
}

export function isProgram(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}
