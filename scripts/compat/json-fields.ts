/** The fields that a script can read from a command: those of the JSON that it prints, and of the JSON files that it writes. */
import { lstatSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { pathsBelow } from './inputs.ts';

const PRINTED = 'standard output';

interface WrittenJson {
  /** Sorted. */
  readonly fields: string[];
  /** The paths of the JSON files that the command has created or changed. */
  readonly files: string[];
}

/** Call this before a command begins. When it has ended, call the returned function with its standard output. */
export function watchJson(root: string, folders: readonly string[]): (stdout: string) => WrittenJson {
  const before = jsonFiles(root, folders);
  return (stdout) => {
    const files = [...jsonFiles(root, folders)].filter(([file, modifiedAt]) => before.get(file) !== modifiedAt).map(([file]) => file);
    const ofFiles = files.flatMap((file) => fieldsOfDocument(documentName(file), readFileSync(file, 'utf8')));
    return { fields: [...new Set([...fieldsOfDocument(PRINTED, stdout), ...ofFiles])].sort(), files };
  };
}

/** Each file with the time of its last change. The data of nodes is the system's, and not ours. */
function jsonFiles(root: string, folders: readonly string[]): Map<string, number> {
  const files = new Map<string, number>();
  for (const path of folders.flatMap((folder) => pathsBelow(root, folder))) {
    const stats = path.endsWith('.json') && !path.includes('/data/') ? lstatSync(join(root, path), { throwIfNoEntry: false }) : undefined;
    if (stats?.isFile() === true) files.set(join(root, path), stats.mtimeMs);
  }
  return files;
}

/** The name of a campaign's file begins with its time. */
function documentName(file: string): string {
  return basename(file).split('.').slice(-2).join('.');
}

export function fieldsOfDocument(name: string, text: string): string[] {
  let document: unknown;
  try {
    document = JSON.parse(text);
  } catch {
    return [];
  }
  const paths = new Set<string>();
  addPaths(document, '', paths);
  return [...paths].map((path) => `${name}: ${path}`);
}

/** All items of a list share one path. */
function addPaths(value: unknown, path: string, paths: Set<string>): void {
  if (Array.isArray(value)) {
    for (const item of value) addPaths(item, `${path}[]`, paths);
  } else if (typeof value === 'object' && value !== null) {
    for (const [key, member] of Object.entries(value)) {
      const memberPath = path === '' ? key : `${path}.${key}`;
      paths.add(memberPath);
      addPaths(member, memberPath, paths);
    }
  }
}

/**
 * Whether a script may expect the field from each deterministic command that has printed it, like `runs[].leading.kind`. What a run's
 * files and its own lists contain depends on the faults that its seed has drawn, and a seed may give another run in each release.
 */
export function belongsToSummary(field: string): boolean {
  return field.startsWith(`${PRINTED}: `) && field.split('[]').length <= 2;
}

/** The fields of `before` that `after` lacks. A lost field stands for all fields within it. */
export function lostFields(before: readonly string[], after: readonly string[]): string[] {
  const kept = new Set(after);
  const lost = before.filter((field) => !kept.has(field));
  return lost.filter((field) => !lost.some((outer) => field.startsWith(`${outer}.`) || field.startsWith(`${outer}[]`)));
}
