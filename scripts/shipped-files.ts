/**
 * The part of the build that chooses which files of dist are packed. Most of what `tsc` writes is
 * only for tests and benchmarks, and imports packages that a user does not have.
 */
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

/** Paths are relative to dist. */
export interface ShippedFiles {
  /** Files and folders that are read at run time. */
  readonly runtime: readonly string[];
  /** The declarations of the public entries. Those that they import are shipped with them. */
  readonly types: readonly string[];
}

/**
 * Writes dist/.npmignore, which npm applies within `files` of package.json, and makes the shipped
 * declarations import the checker by its path. Throws if a file is missing.
 */
export function shipOnly(dist: string, { runtime, types }: ShippedFiles): void {
  const declarations = reachableDeclarations(dist, types);
  for (const file of declarations) importCheckerByPath(join(dist, file), join(dist, '../checkers/porcupine-wasm'));
  const paths = [...runtime, ...declarations].sort();
  const exceptions = paths.map((path) => (statSync(join(dist, path)).isDirectory() ? `!/${path}/**` : `!/${path}`));
  writeFileSync(join(dist, '.npmignore'), ['*', ...exceptions, '__pycache__', ''].join('\n'));
}

function reachableDeclarations(dist: string, entries: readonly string[]): Set<string> {
  const relativeImport = /(?:from |import[ (])['"](\.[^'"]+)\.[jt]sx?['"]/g;
  const reached = new Set(entries);
  // The loop also visits the files that it adds.
  for (const file of reached) {
    const code = readFileSync(join(dist, file), 'utf8').replace(/\/\*\*[\s\S]*?\*\//g, '');
    for (const [, module] of code.matchAll(relativeImport)) reached.add(join(dirname(file), `${module}.d.ts`));
  }
  return reached;
}

function importCheckerByPath(declarationFile: string, checkerFolder: string): void {
  const { exports } = JSON.parse(readFileSync(join(checkerFolder, 'package.json'), 'utf8'));
  const checkerImport = /(?<=(?:from |import\()['"])porcupine-wasm([^'"]*)/g;
  const code = readFileSync(declarationFile, 'utf8').replace(checkerImport, (_, subpath: string) => {
    const module = join(checkerFolder, exports[`.${subpath}`].default);
    return relative(dirname(declarationFile), module);
  });
  writeFileSync(declarationFile, code);
}
