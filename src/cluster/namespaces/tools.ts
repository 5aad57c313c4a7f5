/** The programs that build the network and the machines. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { Deadline, FaultlineError, type Ms } from '../../core/index.ts';
import { findSystemProgram, processClock, systemFolders } from '../local/index.ts';

/** Each program, and Debian's package of it. */
export const packageOf = {
  unshare: 'util-linux',
  nsenter: 'util-linux',
  setpriv: 'util-linux',
  mount: 'mount',
  umount: 'mount',
  hostname: 'hostname',
  ip: 'iproute2',
  nft: 'nftables',
} as const;

/** Only images and `crash` need Perl. */
export type Tool = keyof typeof packageOf | 'perl';

export const TOOL_MAX_MS: Ms = 30_000;

export function findTool(tool: Tool): string | undefined {
  return findSystemProgram(tool);
}

export function toolPath(tool: Tool): string {
  return findTool(tool) ?? tool;
}

/** The environment of the tools, and of scripts that call them. */
export function toolEnvironment(): Record<string, string> {
  return { PATH: [process.env['PATH'] ?? [], systemFolders].flat().join(':'), LC_ALL: 'C' };
}

/** Runs a tool and returns its output. It blocks, so that a change of the network has taken effect when the caller records it. */
export function runTool(tool: Tool, args: readonly string[], input = ''): string {
  // In its own session, Ctrl-C does not end the tool in the middle of a change.
  const options = { input, env: toolEnvironment(), timeout: TOOL_MAX_MS, detached: true };
  const { status, stdout, stderr, error } = spawnSync(toolPath(tool), args, { ...options, encoding: 'utf8' });
  if (status !== 0) throw toolFailed(`the program ${tool}`, error?.message ?? stderr);
  return stdout;
}

/** Applies the commands in one transaction. */
export function runNft(commands: string): string {
  return runTool('nft', nftArguments(commands));
}

/** Like `runNft`, without blocking. */
export async function awaitNft(commands: string): Promise<void> {
  const options = { env: toolEnvironment(), timeout: TOOL_MAX_MS, detached: true };
  const child = spawn(toolPath('nft'), nftArguments(commands), { ...options, stdio: ['ignore', 'ignore', 'pipe'] });
  const [output, [code]] = await Promise.all([text(child.stderr), once(child, 'close')]);
  if (code !== 0) throw toolFailed('the program nft', output);
}

/** Some versions of `nft` refuse to read Node's pipes. It joins its arguments, each of which the kernel limits to 128 KiB. */
function nftArguments(commands: string): string[] {
  return commands.match(/[\s\S]{1,50000}(?:\s|$)/g) ?? [];
}

export function toolFailed(what: string, output: string): FaultlineError {
  const got = output.trim().split('\n', 1)[0] || 'no output';
  return new FaultlineError('namespaces-failed', `The nodes' namespaces need ${what} to work; got: ${got}. See \`faultline doctor\`.`);
}

/** The options of `nsenter` for the machine that this process holds. */
export function namespacesOf(pid: number | undefined): string[] {
  return [`--target=${pid}`, '--net', '--uts', '--ipc', '--mount', `--pid=/proc/${pid}/ns/pid_for_children`];
}

/** A process that keeps namespaces alive. It ends when its standard input closes, and so with the harness, even after kill -9. */
export interface Holder {
  readonly pid: number;
  /** Rejects if the process ends before its script has succeeded. */
  readonly ready: Promise<void>;
  /** Resolves when the process has ended. */
  end(): Promise<void>;
}

interface HolderOptions {
  /** For messages: `the network of n1`. */
  readonly what: string;
  /** Creates the namespaces, and runs the rest of its arguments in them. */
  readonly prefix: readonly [string, ...string[]];
  /** For `sh -e`. */
  readonly script?: string;
  readonly variables?: Readonly<Record<string, string>>;
  readonly cwd?: string | undefined;
  /** Called if the process ends after it was ready, although `end` was not called. */
  failed(error: Error): void;
}

/** The first process of a PID namespace ends only after all others. One that hangs in the kernel is reported with its node. */
const END_MAX_MS: Ms = 5_000;

export function startHolder({ what, prefix: [file, ...args], script = '', variables, cwd, failed }: HolderOptions): Holder {
  // While the shell waits for `cat`, it also reaps orphans, as the first process of a PID namespace must.
  const child: ChildProcess = spawn(file, [...args, '/bin/sh', '-ec', `${script}\necho ready; cat; exit`], {
    detached: true,
    cwd,
    env: { ...toolEnvironment(), ...variables },
  });
  let output = '';
  let isReady = false;
  let isEnding = false;
  child.stdin?.on('error', () => {});
  child.stderr?.setEncoding('utf8').on('data', (piece: string) => {
    output += piece;
  });
  const ended = new Promise<void>((resolve) => {
    child.once('exit', () => resolve());
    child.once('error', () => resolve());
  });
  const ready = new Promise<void>((resolve, reject) => {
    const deadline = new Deadline(processClock(), { ms: TOOL_MAX_MS });
    deadline.onExpiry(() => child.kill('SIGKILL'));
    const over = (got: string): void => {
      deadline.cancel();
      if (!isReady) reject(toolFailed(what, output || got));
      else if (!isEnding) failed(toolFailed(what, `its process ended with ${got}`));
    };
    child.stdout?.once('data', () => {
      deadline.cancel();
      isReady = true;
      resolve();
    });
    child.once('error', ({ message }) => over(message));
    child.once('exit', (code, signal) => isReady && over(signal ?? `exit code ${code}`));
    child.once('close', (code, signal) => isReady || over(signal ?? `exit code ${code}`));
  });
  return {
    pid: child.pid ?? 0,
    ready,
    async end() {
      isEnding = true;
      child.stdin?.end();
      const timeout = setTimeout(() => child.kill('SIGKILL'), END_MAX_MS);
      await ended;
      clearTimeout(timeout);
      for (const stream of [child.stdout, child.stderr]) stream?.destroy();
    },
  };
}
