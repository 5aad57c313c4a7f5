import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { performance } from 'node:perf_hooks';
import { getOrInsert, orUndefined } from '../../core/index.ts';

/**
 * Start time of a process in clock ticks since the machine booted (field 22 of /proc/PID/stat). Pids are used again, but pid and start
 * time together identify a process. Undefined if there is no such process, or no /proc.
 */
export function readStartTime(pid: number): string | undefined {
  return fieldsAfterName(`/proc/${pid}/stat`)?.[startTimeField - firstFieldAfterName];
}

/** One state letter for each thread (`R`, `S`, `D`, `T`, `Z`...). Empty once the process is gone. */
export function readThreadStates(pid: number): string[] {
  const states: string[] = [];
  for (const thread of listNumbers(`/proc/${pid}/task`)) {
    const state = fieldsAfterName(`/proc/${pid}/task/${thread}/stat`)?.[0];
    if (state !== undefined) states.push(state);
  }
  return states;
}

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  readonly startTime: string;
  /** Its first thread has ended. Other threads may still run. */
  readonly isZombie: boolean;
}

/** All processes of the machine, without the kernel's threads, which are often the majority. Empty if there is no /proc. */
export function readProcesses(): ProcessEntry[] {
  return listPids().flatMap((pid) => readProcess(pid) ?? []);
}

export function listPids(): number[] {
  return listNumbers('/proc');
}

/** Undefined if there is no such process, or if it is a thread of the kernel. */
export function readProcess(pid: number): ProcessEntry | undefined {
  const fields = fieldsAfterName(`/proc/${pid}/stat`);
  if (fields === undefined) return undefined;
  const field = (number: number): string => fields[number - firstFieldAfterName] ?? '';
  if ((Number(field(flagsField)) & PF_KTHREAD) !== 0) return undefined;
  const [parent = 0, group = 0, session = 0] = [parentField, groupField, sessionField].map(field).map(Number);
  return { pid, parent, group, session, startTime: field(startTimeField), isZombie: isGone(field(firstFieldAfterName)) };
}

/** A variable of the environment with which the process started its program, unless the program has overwritten that memory. */
export function readVariable(pid: number, name: string): string | undefined {
  const entries = readQuietly(`/proc/${pid}/environ`)?.toString().split('\0');
  return entries?.find((entry) => entry.startsWith(`${name}=`))?.slice(name.length + 1);
}

/** The children of the process's first thread. Empty if the kernel does not list them. */
export function readChildren(pid: number): number[] {
  return (readQuietly(`/proc/${pid}/task/${pid}/children`)?.toString().match(/\d+/g) ?? []).map(Number);
}

export function readSession(pid: number): number {
  return Number(fieldsAfterName(`/proc/${pid}/stat`)?.[sessionField - firstFieldAfterName]);
}

/** Identifies one of the namespaces in /proc/PID/ns. */
export function readNamespace(pid: number, kind: string): string | undefined {
  return orUndefined(() => readlinkSync(`/proc/${pid}/ns/${kind}`));
}

/** The soft limit RLIMIT_LOCKS. */
export function readLockLimit(pid: number): string | undefined {
  return /^Max file locks +(\S+)/m.exec(readQuietly(`/proc/${pid}/limits`)?.toString('latin1') ?? '')?.[1];
}

/** For each thread that has not ended, the pid of its tracer, or 0. Empty once the process is gone. */
export function readTracers(pid: number): number[] {
  return listNumbers(`/proc/${pid}/task`).flatMap((thread) => {
    const status = readQuietly(`/proc/${pid}/task/${thread}/status`)?.toString('latin1') ?? '';
    const tracer = /^TracerPid:\s+(\d+)/m.exec(status)?.[1];
    return tracer === undefined || /^State:\s+[ZX]/m.test(status) ? [] : [Number(tracer)];
  });
}

/** CPU time so far, in clock ticks, of a process and all its descendants, including those that have ended and were reaped. */
export function readTicksOfTree(root: number): number {
  const children = new Map<number, { readonly pid: number; readonly ticks: number }[]>();
  let ticks = sumCpuTicks(fieldsAfterName(`/proc/${root}/stat`));
  for (const pid of listNumbers('/proc')) {
    const fields = fieldsAfterName(`/proc/${pid}/stat`);
    const parent = Number(fields?.[parentField - firstFieldAfterName]);
    children.set(parent, [...(children.get(parent) ?? []), { pid, ticks: sumCpuTicks(fields) }]);
  }
  const below = [root];
  for (const parent of below) {
    for (const child of children.get(parent) ?? []) {
      ticks += child.ticks;
      below.push(child.pid);
    }
  }
  return ticks;
}

/** How long a thread has run so far, and how long it was ready to run but had no CPU. */
export interface ThreadTimes {
  readonly ranMs: number;
  readonly waitedMs: number;
}

/** The threads of a process and its descendants, by id. Empty if the kernel does not report them. */
export function readThreadTimes(root: number): Map<number, ThreadTimes> {
  const times = new Map<number, ThreadTimes>();
  const pids = new Set([root]);
  for (const pid of pids) {
    for (const thread of listNumbers(`/proc/${pid}/task`)) {
      const folder = `/proc/${pid}/task/${thread}`;
      for (const child of numbersIn(`${folder}/children`)) pids.add(child);
      const [ranNs, waitedNs] = numbersIn(`${folder}/schedstat`);
      if (ranNs === undefined || waitedNs === undefined) continue;
      times.set(thread, { ranMs: ranNs / 1e6, waitedMs: waitedNs / 1e6 });
    }
  }
  return times;
}

function numbersIn(file: string): number[] {
  const text = orUndefined(() => readFileSync(file, 'utf8'));
  return (text?.match(/\d+/g) ?? []).map(Number);
}

/** User and system time of the process and of its children that have ended. */
function sumCpuTicks(fields: readonly string[] | undefined): number {
  const from = userTimeField - firstFieldAfterName;
  return (fields ?? []).slice(from, from + 4).reduce((sum, ticks) => sum + Number(ticks), 0);
}

/** Time of all processors so far, in clock ticks: busy, and in total. Undefined if there is no /proc. */
export function readTicksOfMachine(): { readonly busy: number; readonly all: number } | undefined {
  const line = readQuietly('/proc/stat')?.toString('latin1').split('\n', 1)[0];
  // The fields are: user nice system idle iowait irq softirq steal. The time of guests is already part of user.
  const fields = line?.trim().split(/\s+/).slice(1, 9).map(Number);
  if (fields === undefined || fields.length < 8 || !fields.every(Number.isFinite)) return undefined;
  const all = fields.reduce((sum, ticks) => sum + ticks, 0);
  return { all, busy: all - (fields[3] ?? 0) - (fields[4] ?? 0) };
}

/** For how many microseconds so far at least one process waited for a CPU. Undefined if the kernel does not report it. */
export function readCpuPressure(): number | undefined {
  const total = /^some .*total=(\d+)/m.exec(readQuietly('/proc/pressure/cpu')?.toString('latin1') ?? '')?.[1];
  return total === undefined ? undefined : Number(total);
}

/** The mounted folders at or below a folder, the innermost first. */
export function mountsBelow(folder: string): string[] {
  const table = readQuietly('/proc/self/mountinfo')?.toString() ?? '';
  // The fifth field is the folder, in which a blank is written as \040.
  const unescaped = (text: string): string =>
    text.replace(/\\(\d{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
  const folders = table.split('\n').map((line) => unescaped(line.split(' ')[4] ?? ''));
  return folders.filter((each) => each === folder || each.startsWith(`${folder}/`)).reverse();
}

const parentField = 4;
const groupField = 5;
const sessionField = 6;
const flagsField = 9;
const userTimeField = 14;
const startTimeField = 22;
const firstFieldAfterName = 3;
const PF_KTHREAD = 0x20_0000;

/** The second field is the program's name in parentheses, and may itself contain blanks and parentheses. The rest follows the last `)`. */
function fieldsAfterName(file: string): string[] | undefined {
  // Each scan of /proc reads this file of every process. Only for UTF-8 does Node read a file in one native call, without buffers.
  const text = orUndefined(() => readFileSync(file, 'utf8'));
  if (text === undefined) return undefined;
  return text
    .slice(text.lastIndexOf(')') + 2)
    .trim()
    .split(' ');
}

function listNumbers(folder: string): number[] {
  return orUndefined(() => readdirSync(folder).map(Number).filter(Number.isInteger)) ?? [];
}

/** Returns undefined on an error: a process may end before its file is read, or may belong to another user. Both are normal. */
export function readQuietly(file: string): Buffer | undefined {
  return orUndefined(() => readFileSync(file));
}

/** Whether a signal has stopped every thread of the process. The state is t instead of T while `strace` is attached. */
export function isStopped(pid: number): boolean {
  const alive = readThreadStates(pid).filter((state) => !isGone(state));
  return alive.length > 0 && alive.every((state) => state === 'T' || state === 't');
}

/** The two ports of a TCP connection as its acceptor sees them. */
interface AcceptedPorts {
  readonly localPort?: number | undefined;
  readonly remotePort?: number | undefined;
}

/** The processes of one program. */
interface Processes {
  readonly firstPids: readonly number[];
  members(all: readonly ProcessEntry[]): readonly ProcessEntry[];
}

/** The owner of the process that has the other end of a connection open. Undefined if that end is closed already, or has no owner. */
export function findHolder<Owner>(accepted: AcceptedPorts, owners: ReadonlyMap<Owner, readonly Processes[]>): Owner | undefined {
  const inode = inodeOfDialler(accepted);
  if (inode === undefined) return undefined;
  const holds = (pid: number): boolean => socketsOf(pid).includes(inode);
  // Usually the first process of a program dials. To find the others, all processes of the machine must be looked at.
  const first = [...owners].find(([, own]) => own.some(({ firstPids }) => firstPids.some(holds)));
  if (first !== undefined) return first[0];
  const all = readProcesses();
  return [...owners].find(([, own]) => own.some((each) => each.members(all).some(({ pid }) => holds(pid))))?.[0];
}

/** For each owner, the remote ports of the open connections of its processes. */
export async function dialledPorts<Owner>(owners: ReadonlyMap<Owner, readonly number[]>): Promise<Map<Owner, Set<number>>> {
  const tables = new Map<string | undefined, Promise<string>>();
  const entries = [...owners].map(async ([owner, pids]): Promise<[Owner, Set<number>]> => {
    const ports = new Set<number>();
    const sockets = new Set(pids.flatMap(socketsOf));
    const pid = pids.find((each) => existsSync(`/proc/${each}/net/tcp`));
    if (pid === undefined) return [owner, ports];
    const namespace = readNamespace(pid, 'net');
    const reader = namespace === readNamespace(process.pid, 'net') ? process.pid : pid;
    const table = await getOrInsert(tables, namespace, () => loadConnections(reader));
    for (const [, port = '', inode = ''] of table.matchAll(OPEN_CONNECTION)) {
      if (sockets.has(inode)) ports.add(Number.parseInt(port, 16));
    }
    return [owner, ports];
  });
  return new Map(await Promise.all(entries));
}

/** The remote port and the inode in a line of the TCP table. A closed connection has inode 0. */
const OPEN_CONNECTION = /:(\w{4}) \w\w (?:\S+ +){5}([1-9]\d*) /g;

/**
 * The TCP table in the network namespace of this process. The kernel walks all connections of the
 * machine for it, which takes milliseconds even if there are few, so this does not block the event loop.
 */
export async function loadConnections(pid: number): Promise<string> {
  const load = (table: string): Promise<string> => readFile(`/proc/${pid}/net/${table}`, 'latin1').catch(() => '');
  const tables = await Promise.all([load('tcp'), load('tcp6')]);
  return tables.join('\n');
}

/** Whether one of these processes listens on a TCP port. */
export function isListening(pids: readonly number[]): boolean {
  return listenersOf(pids).length > 0;
}

export function listenersOf(pids: readonly number[]): { readonly port: number; readonly isLoopback: boolean }[] {
  return tcpSocketsOf(pids).flatMap(([, local = '', , state]) =>
    state === '0A' ? { port: Number.parseInt(local.slice(-4), 16), isLoopback: /(?:7F|^0{24}01000000):/.test(local) } : [],
  );
}

/** The ports on which anything listens in the network namespace of this process. */
export function openPortsAround(pid: number): number[] {
  return openPortsIn(readConnections(`/proc/${pid}/net`));
}

export function openPortsIn(table: string): number[] {
  return [...table.matchAll(/:([\dA-F]{4}) 0+:0000 0A /g)].map(([, port = '']) => Number.parseInt(port, 16));
}

/** The IPv4 connections in a TCP table, also those in TIME_WAIT. */
export function connectionsIn(table: string): { readonly ownPort: number; readonly host: string; readonly port: number }[] {
  const found = table.matchAll(/:(\w{4}) (?:0{16}FFFF0000)?(\w{8}):(\w{4}) /g);
  return [...found].map(([, ownPort = '', host = '', port = '']) => ({
    ownPort: Number.parseInt(ownPort, 16),
    host: Buffer.from(host, 'hex').reverse().join('.'),
    port: Number.parseInt(port, 16),
  }));
}

/** The paths of Unix stream sockets in the network namespace of this process. An accepted socket is in that of the process that dialled. */
export function unixSocketsAround(pid: number): { readonly listening: string[]; readonly dialled: string[] } {
  const found = [...(readQuietly(`/proc/${pid}/net/unix`)?.toString() ?? '').matchAll(/ 0001 (0[123]) +\d+ (\/.*)/g)];
  const pathsIn = (wanted: string): string[] => found.flatMap(([, state, path = '']) => (state === wanted ? path : []));
  return { listening: pathsIn('01'), dialled: [...pathsIn('02'), ...pathsIn('03')] };
}

function tcpSocketsOf(pids: readonly number[]): string[][] {
  const sockets = new Set(pids.flatMap(socketsOf));
  // The processes may be in another network namespace. One of them may have ended meanwhile.
  const folder = pids.map((pid) => `/proc/${pid}/net`).find((each) => existsSync(`${each}/tcp`));
  const lines = readConnections(folder)
    .split('\n')
    .map((line) => line.trim().split(/\s+/));
  return lines.filter((fields) => sockets.has(fields[9] ?? ''));
}

/** All TCP connections. Each line: number, local address and port in hexadecimal, remote ones, ...; the tenth field is the inode. */
function readConnections(folder = '/proc/net'): string {
  return ['tcp', 'tcp6'].map((table) => readQuietly(`${folder}/${table}`)?.toString('latin1') ?? '').join('\n');
}

/** The connections when they were last read. Reading takes milliseconds, and when nodes start, many connections are accepted at once. */
let lastRead = { text: '', atMs: 0 };
/** No pair of ports is used again within this time. */
const LAST_READ_VALID_MS = 1000;

function inodeOfDialler(accepted: AcceptedPorts): string | undefined {
  const known = performance.now() - lastRead.atMs < LAST_READ_VALID_MS ? inodeIn(lastRead.text, accepted) : undefined;
  if (known !== undefined) return known;
  lastRead = { text: readConnections(), atMs: performance.now() };
  return inodeIn(lastRead.text, accepted);
}

function inodeIn(connections: string, { localPort = 0, remotePort = 0 }: AcceptedPorts): string | undefined {
  const hexadecimal = (port: number): string => port.toString(16).toUpperCase().padStart(4, '0');
  const line = new RegExp(`^ *\\d+: \\w+:${hexadecimal(remotePort)} \\w+:${hexadecimal(localPort)} .*$`, 'm').exec(connections)?.[0];
  return line?.trim().split(/\s+/)[9];
}

/** The inodes of the sockets that a process has open. */
function socketsOf(pid: number): string[] {
  const links = listNumbers(`/proc/${pid}/fd`).map((descriptor) => orUndefined(() => readlinkSync(`/proc/${pid}/fd/${descriptor}`)));
  return links.flatMap((link) => /^socket:\[(\d+)\]$/.exec(link ?? '')?.[1] ?? []);
}

function isGone(state: string): boolean {
  return state === 'Z' || state === 'X';
}
