/** Finds out how to start the user's program, and explains why it cannot be started. */
import { closeSync, existsSync, openSync, readSync, statSync } from 'node:fs';
import { basename, extname, resolve } from 'node:path';
import which from 'which';
import { badInput, type LaunchCommand, orUndefined } from '../../../src/core/index.ts';

/** What runtimes need to find their libraries. Maelstrom's nodes inherit all variables; Faultline's get few by default. */
const runtimeVariables =
  /^(JAVA_HOME|CLASSPATH|PYTHON(PATH|HOME|UNBUFFERED)|VIRTUAL_ENV|GEM_(HOME|PATH)|RUBY(LIB|OPT)|BUNDLE_GEMFILE|NODE_PATH|DOTNET_ROOT|ERL_LIBS|PERL5LIB|LUA_C?PATH|LD_LIBRARY_PATH|RUST_(LOG|BACKTRACE))$/;
const interpreters: Readonly<Record<string, string>> = { '.py': 'python3', '.rb': 'ruby', '.js': 'node', '.mjs': 'node', '.cjs': 'node' };
const compiled = ['.go', '.rs', '.c', '.cc', '.cpp', '.java', '.kt', '.cs', '.zig', '.hs'];
const HEAD_BYTES = 256;

/** Throws bad input with the remedy if the program cannot run. */
export function buildLaunchCommand(binary: string, args: readonly string[], dataFolder: string): LaunchCommand {
  const file = findProgram(binary);
  const env: Record<string, string> = { FAULTLINE_DATA: dataFolder };
  for (const [name, value] of Object.entries(process.env)) if (value !== undefined && runtimeVariables.test(name)) env[name] = value;
  const [interpreter, ...options] = readShebangCommand(binary, file);
  if (!isExecutable(file)) refuse(binary, `is not executable. Run: chmod +x ${binary}`);
  // The simulation recognizes a Node script by this form.
  if (interpreter !== undefined && basename(interpreter) === 'node') return { file: interpreter, args: [...options, file, ...args], env };
  return { file, args, env };
}

function findProgram(binary: string): string {
  if (binary === '') throw badInput('bad-program', 'expected the program of a node: give it with --binary, or as `binary` in `config`');
  const file = existsSync(binary) ? resolve(binary) : which.sync(binary, { nothrow: true });
  if (file === null) {
    const hint = /\s/.test(binary) ? 'Give arguments apart from the program.' : 'Check the path, or build the program first.';
    return refuse(binary, `does not exist (${resolve(binary)}). ${hint}`);
  }
  if (!statSync(file).isFile()) refuse(binary, 'is not a file. Name the executable file itself.');
  if (compiled.includes(extname(file)) && !readFileHead(file).startsWith('#!'))
    refuse(binary, 'is source code. Compile it, and name the executable file.');
  return file;
}

/** The command in the `#!` line of a script; empty for a compiled program. */
function readShebangCommand(binary: string, file: string): string[] {
  const head = readFileHead(file);
  if (head.startsWith('\uFEFF#!')) refuse(binary, 'begins with a byte order mark, which hides its #! line. Save it as UTF-8 without BOM.');
  if (extname(file) === '.jar' && !head.startsWith('#!'))
    refuse(binary, 'is an archive. Name a script that runs it: #!/bin/sh, then exec java -jar with its full path.');
  if (!head.startsWith('#!')) {
    const usual = interpreters[extname(file)];
    return usual === undefined ? [] : refuse(binary, `does not name its interpreter. Make this its first line: #!/usr/bin/env ${usual}`);
  }
  const [line = ''] = head.slice(2).split('\n');
  if (line.endsWith('\r')) refuse(binary, 'has Windows line endings, which break its #! line. Save it with LF line endings.');
  const words = line.trim().split(/\s+/);
  const command = basename(words[0] ?? '') === 'env' ? words.slice(words[1] === '-S' ? 2 : 1) : words;
  const [interpreter = ''] = command;
  // Options and variables of `env` come before the interpreter.
  if (/^-|=/.test(interpreter)) return [];
  if (isExecutable(interpreter)) return command;
  const name = basename(interpreter);
  if (name === 'node') return [process.execPath, ...command.slice(1)];
  const other = [name, `${name}3`].find(isExecutable);
  const change = other === undefined ? 'change the first line' : `make this the first line: #!/usr/bin/env ${other}`;
  return refuse(binary, `needs "${interpreter}", which does not exist. Install it, or ${change}`);
}

function readFileHead(file: string): string {
  const fd = orUndefined(() => openSync(file, 'r'));
  if (fd === undefined) return '';
  try {
    const bytes = Buffer.alloc(HEAD_BYTES);
    return bytes.toString('utf8', 0, readSync(fd, bytes));
  } finally {
    closeSync(fd);
  }
}

/** `command` is a path, or a name that is searched in PATH. */
function isExecutable(command: string): boolean {
  return which.sync(command, { nothrow: true }) !== null;
}

function refuse(binary: string, why: string): never {
  throw badInput('bad-program', `The program ${binary} ${why}`);
}
