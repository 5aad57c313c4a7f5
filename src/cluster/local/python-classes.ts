/** The base classes of an error of Python, as far as the language and the source files show them. No code of the program is run. */
import { dirname, join } from 'node:path';

/** The lines of a source file; undefined if it cannot be read, as in a container. */
export type ReadSource = (path: string) => readonly string[] | undefined;

interface Program {
  /** The file that has the handler. */
  readonly main: readonly string[];
  /** The files of the traceback. A module is looked for in their folders, and in those above. */
  readonly paths: readonly string[];
  readonly readSource: ReadSource;
}

/** The built-in errors that have subclasses, from "Exception hierarchy" in Python's manual. */
const subclasses: Readonly<Record<string, readonly string[]>> = {
  ArithmeticError: ['FloatingPointError', 'OverflowError', 'ZeroDivisionError'],
  ConnectionError: ['BrokenPipeError', 'ConnectionAbortedError', 'ConnectionRefusedError', 'ConnectionResetError'],
  ImportError: ['ModuleNotFoundError'],
  LookupError: ['IndexError', 'KeyError'],
  NameError: ['UnboundLocalError'],
  OSError: [
    ...['BlockingIOError', 'ChildProcessError', 'ConnectionError', 'FileExistsError', 'FileNotFoundError', 'InterruptedError'],
    ...['IsADirectoryError', 'NotADirectoryError', 'PermissionError', 'ProcessLookupError', 'TimeoutError'],
  ],
  RuntimeError: ['NotImplementedError', 'RecursionError'],
  UnicodeError: ['UnicodeDecodeError', 'UnicodeEncodeError', 'UnicodeTranslateError'],
  ValueError: ['UnicodeError'],
};
const namesOfOSError: readonly string[] = ['IOError', 'EnvironmentError', 'socket.error'];

/** Tells whether `except NAME` in the main file certainly catches the error. `raised`: its class, as the traceback names it. */
export function catcherOf(raised: string, program: Program): (name: string) => boolean {
  const source = sourceOfClass(raised, program);
  const named = new Set([lastName(raised)]);
  for (const name of named) for (const base of basesIn(source, name)) named.add(base);

  const isOwn = (name: string): boolean => isDeclaredIn(source, name) || raised.endsWith(`.${name}`);
  const builtIn = new Set([...named].filter((name) => !isOwn(name)).map(canonical));
  for (const name of builtIn) for (const base of builtInBases(name)) builtIn.add(base);

  const own = [lastName(raised), ...[...named].filter(isOwn)];
  const isOwnBase = (name: string): boolean => own.includes(lastName(name)) && !isBuiltInName(name, program.main);
  const isBuiltInBase = (name: string): boolean => builtIn.has(canonical(name)) && !isDeclaredIn(program.main, name);
  return (name) => ['Exception', 'BaseException'].includes(lastName(name)) || isOwnBase(name) || isBuiltInBase(name);
}

/** A name without a module is that of a built-in class, unless the file defines, imports or assigns it. */
function isBuiltInName(name: string, source: readonly string[]): boolean {
  if (name.includes('.') || isDeclaredIn(source, name)) return false;
  const binding = new RegExp(`\\bimport\\s+\\*|(?<![.\\w])${name}\\s*=|\\bas\\s+${name}\\b`);
  return !source.some((line) => binding.test(line));
}

/** Libraries have their own `ConnectionError` and `TimeoutError`, so the name of a built-in class may mean another. */
function isDeclaredIn(source: readonly string[], name: string): boolean {
  const declarations = source.join('\n').matchAll(/^[ \t]*(?:class\s+(\w+)|from\s+\S+\s+import\s+(\([^)]*\)|.*))/gm);
  return [...declarations].some(([, defined, imported = '']) => defined === name || imported.split(/\W+/).includes(name));
}

export function lastName(name: string): string {
  return name.slice(name.lastIndexOf('.') + 1);
}

function canonical(name: string): string {
  return namesOfOSError.includes(name) ? 'OSError' : name;
}

function builtInBases(name: string): string[] {
  return Object.keys(subclasses).filter((base) => subclasses[base]?.includes(name));
}

/** A traceback names no module for a built-in class, or for one of the main file. */
function sourceOfClass(raised: string, { main, paths, readSource }: Program): readonly string[] {
  const parts = raised.split('.').slice(0, -1);
  if (parts.length === 0 || parts[0] === '__main__') return main;
  const folders = new Set(paths.map((path) => dirname(path)));
  for (const folder of folders) {
    const module = join(folder, ...parts);
    const source = readSource(`${module}.py`) ?? readSource(join(module, '__init__.py'));
    if (source !== undefined) return source;
    folders.add(dirname(folder));
  }
  return [];
}

/** Empty if the file does not define the class. */
function basesIn(source: readonly string[], name: string): string[] {
  const definitions = [...source.join('\n').matchAll(/^class\s+(\w+)\s*\(([^)]*)\)/gm)];
  const [, , bases] = definitions.find(([, defined]) => defined === name) ?? [];
  return bases?.match(/[\w.]+/g) ?? [];
}
