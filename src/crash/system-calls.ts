/** What a crash search needs of the kernel beyond Node: a seccomp filter, sockets, exact times and extended attributes. Perl makes these calls. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { release } from 'node:os';
import { type Inode, SYNC_XATTR_PREFIX } from '../cluster/fuse/index.ts';
import { auditArchitecture, encodeFilter, findTool, toolFailed, toolPath } from '../cluster/namespaces/index.ts';

/** The kernel's numbers on x86-64 and on 64-bit Arm, or -1 if there is no such call. */
const numbers = {
  ioctl: [16, 29],
  lgetxattr: [192, 9],
  link: [86, -1],
  linkat: [265, 37],
  llistxattr: [195, 12],
  lsetxattr: [189, 6],
  mknodat: [259, 33],
  removexattr: [197, 14],
  rename: [82, -1],
  renameat: [264, 38],
  renameat2: [316, 276],
  seccomp: [317, 277],
  sync: [162, 81],
  syncfs: [306, 267],
  utimensat: [280, 88],
} as const;
/** The kinds of `chown`: the number of each, and the position of its argument for the owner. The group follows. */
const chowns = [
  { 92: 1, 93: 1, 94: 1, 260: 2 },
  { 55: 1, 54: 2 },
] as const;
const cpu = process.arch === 'arm64' ? 1 : 0;
/** As its second argument, this marks a `syncfs` as our own. */
const OWN_CALL = 0x4641_554c;

let isPossible: boolean | undefined;

/** Whether this machine has Perl, and a kernel that reports system calls to another process (Linux 5.0). */
export function canMakeSystemCalls(): boolean {
  const probe = [...filterCommand(['/'], false), toolPath('unshare'), '--version'];
  isPossible ??=
    ['x64', 'arm64'].includes(process.arch) &&
    findTool('perl') !== undefined &&
    spawnSync(toolPath('unshare'), ['--pid', '--fork', '--', ...probe], { stdio: 'ignore' }).status === 0;
  return isPossible;
}

/**
 * The beginning of a command that runs the rest under a filter. `disks`: the folders of the FUSE disks that are told of `sync` and `syncfs`.
 * `refusesChown`: giving a file away fails with EPERM, and not with the EINVAL of a user namespace that has no other user.
 * `crossingsFile`: gets the path on a disk of each rename or link from or to another file system, and a size, each with a zero after it.
 */
export function filterCommand(disks: readonly string[], refusesChown: boolean, crossingsFile = ''): string[] {
  const LOAD = 0x20;
  const IF_EQUAL = 0x15;
  const RETURN = 0x06;
  const ALLOW = 0x7fff_0000;
  const NOTIFY = 0x7fc0_0000;
  const EPERM = 0x0005_0001;
  const UNCHANGED = 0xffff_ffff;
  const result = (action: number): number[] => [RETURN, 0, 0, action];
  const ofCall = (number: number, body: number[][]): number[][] => [[IF_EQUAL, 0, body.length, number], ...body];
  const unless = (argument: number, values: number[], action: number): number[][] => [
    [LOAD, 0, 0, 16 + 8 * argument],
    ...values.map((value, i) => [IF_EQUAL, values.length - i, 0, value]),
    result(action),
  ];
  const ofSyncs = [
    ...ofCall(numbers.sync[cpu], [result(NOTIFY)]),
    ...ofCall(numbers.syncfs[cpu], [...unless(1, [OWN_CALL], NOTIFY), result(ALLOW)]),
  ];
  const renames = [numbers.rename, numbers.renameat, numbers.renameat2, numbers.link, numbers.linkat].map((each) => each[cpu]);
  const ofRenames = renames.filter((number) => number >= 0).flatMap((number) => ofCall(number, [result(NOTIFY)]));
  const canResumeCalls = release().localeCompare('5.5', 'en', { numeric: true }) >= 0;
  const ids = [process.getuid?.() ?? 0, process.getgid?.() ?? 0];
  const ofChowns = Object.entries(chowns[cpu]).flatMap(([number, first]) =>
    ofCall(Number(number), [...ids.flatMap((id, i) => unless(first + i, [id, UNCHANGED], EPERM)), result(ALLOW)]),
  );
  const filter = encodeFilter([
    ...[[LOAD, 0, 0, 4], [IF_EQUAL, 1, 0, auditArchitecture], result(ALLOW), [LOAD, 0, 0, 0]],
    ...(disks.length > 0 ? ofSyncs : []),
    ...(crossingsFile !== '' && canResumeCalls ? ofRenames : []),
    ...(refusesChown ? ofChowns : []),
    result(ALLOW),
  ]);
  return [...perlCommand('filter'), filter.toString('hex'), `${OWN_CALL}`, SYNC_XATTR_PREFIX, crossingsFile, ...disks, '--'];
}

/** A call, the path of its file, and its other arguments. */
export type FileChange =
  | readonly ['mknodat', path: Buffer]
  | readonly ['utimensat', path: Buffer, times: Uint8Array]
  | readonly ['lsetxattr', path: Buffer, name: Uint8Array, value: Uint8Array];

export function changeFiles(changes: readonly FileChange[]): void {
  const lines = changes.map(([name, ...parts]) => [name, ...parts.map((part) => Buffer.from(part).toString('hex'))].join(' '));
  if (lines.length > 0) runPerl('change', lines);
}

/** The extended attributes of each path in the namespace `user`. */
export function readXattrs(paths: readonly Buffer[]): Inode['xattrs'][] {
  const decode = (pair: string): [string, Uint8Array] => {
    const [name = '', value = ''] = pair.split('=');
    return [Buffer.from(name, 'hex').toString('latin1'), Buffer.from(value, 'hex')];
  };
  const lines = paths.map((path) => path.toString('hex'));
  return runPerl('xattrs', lines).map((line) => new Map(line.split(' ').filter(Boolean).map(decode)));
}

function runPerl(job: string, lines: readonly string[]): string[] {
  const [file = '', ...args] = perlCommand(job);
  const options = { input: `${lines.join('\n')}\n`, env: { LC_ALL: 'C' }, maxBuffer: Number.POSITIVE_INFINITY, detached: true };
  const { status, stdout, stderr, error } = spawnSync(file, args, { ...options, encoding: 'utf8' });
  if (status !== 0) throw toolFailed('the program perl', error?.message ?? stderr);
  return stdout.split('\n');
}

/** Perl gets the text, because the mounts of a sandbox may hide the package's files. */
function perlCommand(job: string): string[] {
  const named = Object.entries(numbers).map(([name, each]) => `${name}=${each[cpu]}`);
  return [toolPath('perl'), '-e', readFileSync(new URL('./system-calls.pl', import.meta.url), 'utf8'), named.join(), job];
}
