/** Saves the files that a command finds when it begins, and makes them again somewhere else. */
import { isUtf8 } from 'node:buffer';
import { createHash } from 'node:crypto';
import { existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, readlinkSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type Input, type Places, placeholder, withPlaceholders, withPlaces } from './command.ts';

/** A command with more input tests a limit, and takes long. */
const INPUT_BYTES_MAX = 16 * 2 ** 20;
/** The runs of earlier commands pile up in a test's folder. The newest ones are saved, because `check` or `shrink` may read them. */
const STORED_RUNS_MAX = 6;

const packageLinks: Readonly<Record<string, string>> = {
  'node_modules/faultline': placeholder('package'),
  'node_modules/porcupine-wasm': `${placeholder('package')}/checkers/porcupine-wasm`,
};

/** `folders` are relative to the temporary folder. The contents of the files go to `store`. Undefined if they are too large. */
export function saveInputs(folders: readonly string[], places: Places, store: string): Input[] | undefined {
  const paths = withoutOldRuns(
    folders.flatMap((folder) => pathsBelow(places.tmp, folder)),
    places.tmp,
  );
  const bytes = paths.reduce((sum, path) => sum + lstatSync(join(places.tmp, path)).size, 0);
  if (bytes > INPUT_BYTES_MAX) return undefined;
  return paths.flatMap((path) => saveInput(path, places, store));
}

/** The path itself, and all below it, each after its folder. Links are not followed, and an installed package counts as a link. */
export function pathsBelow(root: string, path: string): string[] {
  const stats = lstatSync(join(root, path), { throwIfNoEntry: false });
  if (stats === undefined) return [];
  if (!stats.isDirectory() || packageAt(path) !== undefined) return [path];
  return [path, ...readdirSync(join(root, path)).flatMap((name) => pathsBelow(root, join(path, name)))];
}

function packageAt(path: string): string | undefined {
  return Object.entries(packageLinks).find(([link]) => path.endsWith(`/${link}`))?.[1];
}

/** Pages are left out too: they are large, and no command reads them. */
function withoutOldRuns(paths: readonly string[], root: string): string[] {
  const writtenAt = (run: string): number => lstatSync(join(root, run, 'verdict.json')).mtimeMs;
  const oldRuns = storedRunsIn(paths)
    .sort((a, b) => writtenAt(b) - writtenAt(a))
    .slice(STORED_RUNS_MAX);
  return paths.filter((path) => !/(report|campaign)\.html$/.test(path) && !oldRuns.some((run) => isWithin(path, run)));
}

/** The folders of the stored runs among these paths. */
export function storedRunsIn(paths: readonly string[]): string[] {
  return paths.filter((path) => path.endsWith('/verdict.json')).map((path) => dirname(path));
}

export function isWithin(path: string, folder: string): boolean {
  return path === folder || path.startsWith(`${folder}/`);
}

function saveInput(path: string, places: Places, store: string): Input[] {
  const file = join(places.tmp, path);
  const stats = lstatSync(file);
  const installed = packageAt(path);
  if (installed !== undefined) return [{ kind: 'link', path, target: installed }];
  if (stats.isSymbolicLink()) return [{ kind: 'link', path, target: withPlaceholders(readlinkSync(file), places) }];
  if (stats.isDirectory()) return [{ kind: 'folder', path }];
  if (!stats.isFile()) return [];
  const content = changeText(readFileSync(file), (text) => withPlaceholders(text, places));
  return [{ kind: 'file', path, hash: saveContent(content, store), mode: stats.mode & 0o777 }];
}

function changeText(content: Buffer, change: (text: string) => string): Buffer {
  return isUtf8(content) ? Buffer.from(change(content.toString())) : content;
}

/** Several tests may save the same content at once, so a file gets its name only when it is complete. */
function saveContent(content: Buffer, store: string): string {
  const hash = createHash('sha1').update(content).digest('hex');
  const file = join(store, hash);
  if (existsSync(file)) return hash;
  writeFileSync(`${file}.${process.pid}`, content);
  renameSync(`${file}.${process.pid}`, file);
  return hash;
}

/** `checkout` is the build under test. */
export function restoreInputs(inputs: readonly Input[], contentOf: (hash: string) => Buffer, places: Places, checkout: string): void {
  for (const input of inputs) {
    const path = join(places.tmp, input.path);
    if (input.kind === 'folder') {
      mkdirSync(path, { recursive: true });
    } else if (input.kind === 'link') {
      const target = input.target.replace(placeholder('package'), () => checkout);
      symlinkSync(withPlaces(target, places), path);
    } else {
      const content = changeText(contentOf(input.hash), (text) => withPlaces(text, places));
      writeFileSync(path, content, { mode: input.mode });
    }
  }
}
