/**
 * Runs a command of the program in a separate process, and returns the document that it prints. In the caller's process a run would have
 * side effects: the program handles signals and uncaught errors, reserves standard output, and loads the user's module once for all runs.
 */
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { type CampaignSummary, FaultlineError, isJsonObject, kebabCase, packageUrl, parseJson } from '../core/index.ts';

/** How much of standard error is kept, for the error message if the program ends without a document. */
const STDERR_CHARS_MAX = 2000;

const program = fileURLToPath(packageUrl('dist/src/cli/main.js'));

/** The command line takes the values of these options as one list. Other options are repeated. */
const listed: ReadonlySet<string> = new Set(['nemesis', 'scenario', 'checkers']);

export interface ProgramOptions {
  readonly suite?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
}

/** Throws if nothing was run. Throws the signal's reason if the signal ended the runs before a violation was proven. */
export async function runProgram(command: 'run' | 'sim' | 'crash', options: ProgramOptions): Promise<CampaignSummary> {
  const { suite, env = {}, signal, ...others } = options;
  signal?.throwIfAborted();
  // The values of variables are passed in the program's environment, because every user of the machine can read a command line.
  const args = [...(suite === undefined ? [] : [suite]), ...formatCommandOptions({ ...others, env: Object.keys(env), reporter: 'json' })];
  const { stdout, stderr, ending } = await start([program, command, ...args], { ...process.env, ...env }, signal);
  const summary = parseJson(stdout) as CampaignSummary | undefined;
  if (signal?.aborted === true && summary?.outcome !== 'violation') throw signal.reason;
  if (summary === undefined)
    throw new FaultlineError(
      'no-verdict',
      `expected a verdict from \`faultline ${command}\`, but it ended with ${ending}: ${stderr.trim()}`,
    );
  const { error, runs, exitCode } = summary;
  if (error === undefined || runs.length > 0) return summary;
  const { code, message, at } = error;
  throw new FaultlineError(code, at === undefined ? message : `${at}: ${message}`, { exitCode: exitCode === 254 ? 254 : 255 });
}

/** Converts `{ timeLimit: '5s', keepGoing: true }` to `--time-limit=5s --keep-going`. */
function formatCommandOptions(options: Readonly<Record<string, unknown>>): string[] {
  return Object.entries(options).flatMap(([name, value]) => {
    const option = `--${kebabCase(name)}`;
    if (value === undefined || value === false) return [];
    if (value === true) return [option];
    const values: readonly unknown[] = Array.isArray(value) && !listed.has(name) ? value : [value];
    return values.map((each) => `${option}=${name === 'known' && isJsonObject(each) ? JSON.stringify(each) : each}`);
  });
}

interface Ended {
  readonly stdout: string;
  readonly stderr: string;
  /** `code 1` or `SIGKILL`. */
  readonly ending: string;
}

function start(args: readonly string[], env: NodeJS.ProcessEnv, signal: AbortSignal | undefined): Promise<Ended> {
  return new Promise((resolve, reject) => {
    // The `ipc` channel closes when this process ends, for whatever reason; the program then ends cleanly.
    const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'pipe', 'ipc'] });
    const stdout: string[] = [];
    let stderr = '';
    child.stdout?.setEncoding('utf8').on('data', (text: string) => stdout.push(text));
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      stderr = (stderr + text).slice(-STDERR_CHARS_MAX);
    });
    const abort = (): void => void child.kill('SIGTERM');
    signal?.addEventListener('abort', abort, { once: true });
    child.once('error', ({ message }) => {
      signal?.removeEventListener('abort', abort);
      reject(new FaultlineError('not-started', `could not start ${process.execPath}: ${message}`));
    });
    child.once('close', (code, killedBy) => {
      signal?.removeEventListener('abort', abort);
      resolve({ stdout: stdout.join(''), stderr, ending: killedBy ?? `code ${code}` });
    });
  });
}
