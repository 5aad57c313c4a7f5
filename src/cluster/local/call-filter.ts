/**
 * Linux passes no `sync`, `syncfs` or `sync_file_range` to a FUSE disk, and refuses a rename across its edge without asking it. A seccomp
 * filter reports such calls. Node cannot install one, so Perl does (`call-filter.pl`).
 */
import { readFileSync } from 'node:fs';
import { release } from 'node:os';
import { MOUNT_SOURCE, SERVER_NAME, XATTR_PREFIX } from '../fuse/index.ts';
import { findSystemProgram } from './system-programs.ts';

/** The kernel's numbers on x86-64 and on 64-bit Arm, or -1 if there is no such call. */
const numbers = {
  fdatasync: [75, 83],
  ioctl: [16, 29],
  link: [86, -1],
  linkat: [265, 37],
  lsetxattr: [189, 6],
  ppoll: [271, 73],
  recvmsg: [47, 212],
  removexattr: [197, 14],
  rename: [82, -1],
  renameat: [264, 38],
  renameat2: [316, 276],
  rmdir: [84, -1],
  seccomp: [317, 277],
  sendmsg: [46, 211],
  sync: [162, 81],
  sync_file_range: [277, 84],
  syncfs: [306, 267],
  unlinkat: [263, 35],
} as const;
/** The kinds of `chown`: the number of each, and the position of its argument for the owner. The group follows. */
const chowns = [
  { 92: 1, 93: 1, 94: 1, 260: 2 },
  { 55: 1, 54: 2 },
] as const;
const cpu = process.arch === 'arm64' ? 1 : 0;
/** How a seccomp filter knows this CPU. */
export const auditArchitecture: number = cpu === 1 ? 0xc000_00b7 : 0xc000_003e;
/** As its second argument, this marks a `syncfs` as our own. */
const OWN_CALL = 0x4641_554c;

const LOAD = 0x20;
const IF_EQUAL = 0x15;
const RETURN = 0x06;
const ALLOW = 0x7fff_0000;
const NOTIFY = 0x7fc0_0000;
const EPERM = 0x0005_0001;
const UNCHANGED = 0xffff_ffff;
const SYNC_FILE_RANGE_WRITE = 2;

type Instructions = readonly (readonly number[])[];

/**
 * The beginning of a command that runs the rest under the filter of a crash search. `disks`: the folders of the FUSE disks that are told of
 * `sync` and `syncfs`.
 * `refusesChown`: giving a file away fails with EPERM, and not with the EINVAL of a user namespace that has no other user.
 * `crossingsFile`: gets the path on a disk of each rename or link from or to another file system, and a size, each with a zero after it.
 */
export function sandboxFilterCommand(disks: readonly string[], refusesChown: boolean, crossingsFile = ''): string[] {
  const rules = [
    ...(disks.length > 0 ? reportSyncs() : []),
    ...(crossingsFile !== '' && hasKernel('5.5') ? reportRenames() : []),
    ...(refusesChown ? refuseChowns() : []),
  ];
  return [...perlCommand(rules, false), crossingsFile, ...disks, '--'];
}

/**
 * The same for a process that carries out a run. The FUSE disks that it mounts are told of all syncs, and of calls that fail because a data
 * folder is a mount. A `sync_file_range` that only starts the writing promises nothing, and is not reported. It needs Linux 5.8.
 */
export function runFilterCommand(): string[] {
  const rules = [
    ...reportSyncs(),
    ...reportUnless('sync_file_range', 3, [0, SYNC_FILE_RANGE_WRITE]),
    ...reportRenames(),
    ...report('rmdir'),
    ...reportUnless('unlinkat', 2, [0]),
  ];
  return [...perlCommand(rules, true), '', '--'];
}

/** Since 5.5, Linux can carry out a call after it has reported it. Since 5.8, it tells when no process is under a filter any more. */
export function hasKernel(version: '5.5' | '5.8'): boolean {
  return release().localeCompare(version, 'en', { numeric: true }) >= 0;
}

/** A BPF program. Each instruction is its code, how far it jumps if true and if false, and its value. */
export function encodeFilter(instructions: Instructions): Buffer {
  const filter = Buffer.alloc(8 * instructions.length);
  for (const [i, [code = 0, ifTrue = 0, ifFalse = 0, value = 0]] of instructions.entries()) {
    filter.set([code, 0, ifTrue, ifFalse], 8 * i);
    filter.writeUInt32LE(value, 8 * i + 4);
  }
  return filter;
}

/** Perl gets the text, because the mounts of a sandbox may hide the package's files. */
function perlCommand(rules: Instructions, isRun: boolean): string[] {
  const ofThisCpu = [[LOAD, 0, 0, 4], [IF_EQUAL, 1, 0, auditArchitecture], result(ALLOW)];
  const filter = encodeFilter([...ofThisCpu, [LOAD, 0, 0, 0], ...rules, result(ALLOW)]);
  const constants = { IS_RUN: isRun ? 'yes' : 0, OWN_CALL, XATTR_PREFIX, SERVER_NAME, MOUNT_SOURCE };
  const settings = [...Object.entries(numbers).map(([name, each]) => [name, each[cpu]]), ...Object.entries(constants)];
  const script = readFileSync(new URL('./call-filter.pl', import.meta.url), 'utf8');
  return [findSystemProgram('perl') ?? 'perl', '-e', script, settings.map((pair) => pair.join('=')).join(), filter.toString('hex')];
}

function reportSyncs(): Instructions {
  return [...report('sync'), ...reportUnless('syncfs', 1, [OWN_CALL])];
}

function reportRenames(): Instructions {
  return (['rename', 'renameat', 'renameat2', 'link', 'linkat'] as const).flatMap(report);
}

function refuseChowns(): Instructions {
  const ids = [process.getuid?.() ?? 0, process.getgid?.() ?? 0];
  return Object.entries(chowns[cpu]).flatMap(([number, first]) =>
    ofCall(Number(number), [...ids.flatMap((id, i) => unless(first + i, [id, UNCHANGED], EPERM)), result(ALLOW)]),
  );
}

function report(call: keyof typeof numbers): Instructions {
  return ofCall(numbers[call][cpu], [result(NOTIFY)]);
}

function reportUnless(call: keyof typeof numbers, argument: number, values: readonly number[]): Instructions {
  return ofCall(numbers[call][cpu], [...unless(argument, values, NOTIFY), result(ALLOW)]);
}

function ofCall(number: number, body: Instructions): Instructions {
  return number < 0 ? [] : [[IF_EQUAL, 0, body.length, number], ...body];
}

/** Ends with the action, unless the argument at this position has one of the values. */
function unless(argument: number, values: readonly number[], action: number): Instructions {
  return [[LOAD, 0, 0, 16 + 8 * argument], ...values.map((value, i) => [IF_EQUAL, values.length - i, 0, value]), result(action)];
}

function result(action: number): number[] {
  return [RETURN, 0, 0, action];
}
