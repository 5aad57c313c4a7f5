/** Finds what a run must not leave behind: processes and listening sockets. Reads /proc. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { processesOf } from './cli.ts';

/** The process of one node of the run below this folder, and its boot number. */
export function nodeProcess(folder: string, node: string): { readonly pid: number; readonly boot: number } | undefined {
  const nodes = processesOf(folder).map((pid) => ({ pid: Number(pid), args: argumentsOf(Number(pid)) }));
  const found = nodes.find(({ args }) => optionOf(args, '--id') === node);
  return found === undefined ? undefined : { pid: found.pid, boot: Number(optionOf(found.args, '--boot')) };
}

/** The guard process that this harness has started. */
export function guardOf(harness: number): number | undefined {
  return numbersIn('/proc').find((pid) => argumentsOf(pid).at(-1)?.endsWith('guard-main.js') === true && parentOf(pid) === harness);
}

/** The state of a process, like `T` for a stopped one. Undefined if the process is gone. */
export function stateOf(pid: number): string | undefined {
  return statOf(pid)[0];
}

/** The inodes of the sockets that these processes listen on. Unlike a port, an inode is not reused a moment later. */
export function listeningSockets(pids: readonly number[]): string[] {
  return stillListening(pids.flatMap((pid) => socketsOf(pid)));
}

/** The sockets that any process still listens on. */
export function stillListening(inodes: readonly string[]): string[] {
  // Column 4 of /proc/net/tcp is the state, 0A for listening, and column 10 the inode.
  const rows = ['/proc/net/tcp', '/proc/net/tcp6'].flatMap((file) => quietly(() => readFileSync(file, 'latin1')).split('\n'));
  const listening = rows.map((row) => row.trim().split(/\s+/)).filter((row) => row[3] === '0A');
  const known = new Set(listening.map((row) => row[9]));
  return inodes.filter((inode) => known.has(inode));
}

function socketsOf(pid: number): string[] {
  return numbersIn(`/proc/${pid}/fd`).flatMap(
    (fd) => /^socket:\[(\d+)\]$/.exec(quietly(() => readlinkSync(`/proc/${pid}/fd/${fd}`)))?.[1] ?? [],
  );
}

function argumentsOf(pid: number): string[] {
  return quietly(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8'))
    .split('\0')
    .slice(0, -1);
}

function optionOf(args: readonly string[], name: string): string | undefined {
  const at = args.indexOf(name);
  return at < 0 ? undefined : args[at + 1];
}

function parentOf(pid: number): number {
  return Number(statOf(pid)[1]);
}

/** The fields after the program's name, which may itself contain blanks and brackets. */
function statOf(pid: number): string[] {
  const stat = quietly(() => readFileSync(`/proc/${pid}/stat`, 'latin1'));
  return stat === '' ? [] : stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}

function numbersIn(folder: string): number[] {
  try {
    return readdirSync(folder).map(Number).filter(Number.isInteger);
  } catch {
    return [];
  }
}

/** Returns an empty text if reading fails: a process may end between the listing and the reading. */
function quietly(read: () => string): string {
  try {
    return read();
  } catch {
    return '';
  }
}
