/** A client that is a program in any language. The harness starts it and talks to it: see `src/run/client-program`. */

import type { ClientContext } from '../core/index.ts';
import { badInput, type Client, FaultlineError } from '../core/index.ts';
import { problemsIn, shape, that } from './schemas.ts';
import { isPlainObject, isText } from './values.ts';

export interface ProgramClientOptions {
  /** The program and its arguments, as words with blanks between them or as a list. It runs in the folder of the module, without a shell. */
  readonly command: string | readonly string[];
  /** Variables for the program. Values that look like secrets are masked in what the run stores. */
  readonly env?: Readonly<Record<string, string>>;
}

/** A text with one of these would mean something else to a shell. */
const shellSyntax = /["'`\\$|&;<>*]/;

const optionsSchema = shape(
  'a program client',
  { command: that("words like 'python3 client.py', or a list like ['sh', '-c', '...'] if it needs quotes or a shell", isCommand) },
  { env: that('a string for each name', (env) => isPlainObject(env) && Object.values(env).every(isText)) },
);

/**
 * The `client` of a system whose driver is not written in JavaScript. One process serves all clients of a run: it reads requests from its
 * standard input and writes answers to its standard output, as lines of JSON (docs/guides/program-client.md). On real processes only.
 */
export function programClient(options: ProgramClientOptions): (context: ClientContext) => Client {
  const problems = problemsIn(optionsSchema, options);
  if (problems.length > 0) throw badInput('bad-system', problems.map((problem) => `programClient: ${problem}`).join('\n  '));
  const [file = '', ...args] = splitClientCommand(options.command);
  const command = { file, args, env: options.env ?? {} };
  const create = (context: ClientContext): Client => {
    if (context.openProgram === undefined) throw notSimulated(file);
    return context.openProgram(command, context);
  };
  // `completeSystem` makes this the system's `transport`.
  return Object.assign(create, { transport: 'stream' });
}

function isCommand(command: unknown): boolean {
  if (isText(command)) return command.trim() !== '' && !shellSyntax.test(command);
  return Array.isArray(command) && command.every(isText) && (command[0] ?? '') !== '';
}

function splitClientCommand(command: ProgramClientOptions['command']): readonly string[] {
  return typeof command === 'string' ? command.trim().split(/\s+/) : command;
}

function notSimulated(file: string): FaultlineError {
  const message = `programClient cannot be simulated, because ${file} is a real process. Test this system with \`faultline run\`.`;
  return new FaultlineError('cannot-simulate', message);
}
