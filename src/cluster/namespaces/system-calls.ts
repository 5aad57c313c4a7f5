/**
 * Makes system calls that Node cannot, and then becomes a program. No tool of util-linux installs a seccomp filter, and a process for each
 * mount would double the time of a start. Perl can do both (`system-calls.pl`), and Debian and Ubuntu always have it.
 */
import { readFileSync } from 'node:fs';
import { badInput, type ProgramCommand } from '../../core/index.ts';
import { auditArchitecture, CONTAINER_FAILED, encodeFilter } from '../local/index.ts';
import { findTool } from './tools.ts';

/** The kernel's numbers on x86-64 and on 64-bit Arm. */
const numbers = {
  capset: [126, 91],
  chdir: [80, 49],
  lsetxattr: [189, 6],
  mkdirat: [258, 34],
  mknodat: [259, 33],
  mount: [165, 40],
  pivot_root: [155, 41],
  prctl: [157, 167],
  setns: [308, 268],
  setsid: [112, 157],
  symlinkat: [266, 36],
  umount2: [166, 39],
  unlinkat: [263, 35],
  unshare: [272, 97],
} as const;

/** The kinds of `chown`, `set*id` and `setgroups`. */
const changesOfIds = [
  [92, 93, 94, 260, 105, 106, 113, 114, 116, 117, 119, 122, 123],
  [54, 55, 143, 144, 145, 146, 147, 149, 151, 152, 159],
] as const;
const cpu = process.arch === 'arm64' ? 1 : 0;

/** The folder against which the calls that end with `at` resolve a relative path: the working folder. */
export const AT_FDCWD = -100;

/** A call with its arguments, or one of the script's `%steps`. A buffer is a BPF program. With `?`, it may fail. */
export type SystemCall = readonly [
  name: `${keyof typeof numbers | 'write' | 'fork' | 'join' | 'drop' | 'input'}${'' | '?'}`,
  ...args: (string | number | Buffer)[],
];

/** The following calls are made by a child. Its parent passes signals on to it, and ends as it does. */
export const fork: SystemCall = ['fork', numbers.setsid[cpu]];
export const dropCapabilities: SystemCall = ['drop', numbers.capset[cpu]];
export const keepInputOpen: SystemCall = ['input'];

/** Like `fork`, with the child in the PID namespace that is mounted at this path. */
export function forkInto(namespace: string): SystemCall {
  return ['join', numbers.setns[cpu], numbers.setsid[cpu], namespace];
}

/** `program`: what the process then becomes, with exactly its variables. They are not in the command line, because they may be secret. */
export function withSystemCalls(calls: readonly SystemCall[], program?: ProgramCommand): Required<Omit<ProgramCommand, 'cwd'>> {
  const perl = findTool('perl');
  if (perl === undefined) throw badInput('images-unavailable', 'images need the program perl. On Debian: apt-get install perl-base');
  if (!['x64', 'arm64'].includes(process.arch))
    throw badInput('images-unavailable', `images need x86-64 or 64-bit Arm, got ${process.arch}`);
  const typed = (arg: string | number | Buffer): string =>
    typeof arg === 'string' ? `s${arg}` : typeof arg === 'number' ? `n${arg}` : `b${arg.toString('hex')}`;
  const words = calls.flatMap(([name, ...args]) => [
    name,
    `${numbers[name.replace('?', '') as keyof typeof numbers]?.[cpu]}`,
    `${args.length}`,
    ...args.map(typed),
  ]);
  const passed = Object.entries(program?.env ?? {}).map(([name, value], i) => [`FAULTLINE_PASSED_${i}`, `${name}=${value}`]);
  // Perl gets the text, because the package's files may be out of its reach.
  const script = readFileSync(new URL('./system-calls.pl', import.meta.url), 'utf8');
  return {
    file: perl,
    args: ['-e', script, CONTAINER_FAILED, ...words, '--', ...(program === undefined ? [] : [program.file, ...program.args])],
    env: { ...Object.fromEntries(passed), LC_ALL: 'C' },
  };
}

/** After these calls, each change of an owner or of the process's own ids succeeds without an effect. */
export function ignoringChangesOfIds(): SystemCall[] {
  const LOAD = 0x20;
  const JUMP_IF_EQUAL = 0x15;
  const RETURN = 0x06;
  const ALLOW = 0x7fff_0000;
  const ERRNO_ZERO = 0x0005_0000;
  const PR_SET_SECCOMP = 22;
  const PR_SET_NO_NEW_PRIVS = 38;
  const SECCOMP_MODE_FILTER = 2;
  const calls = changesOfIds[cpu];
  const instructions = [
    [LOAD, 0, 0, 4],
    [JUMP_IF_EQUAL, 0, calls.length + 1, auditArchitecture],
    [LOAD, 0, 0, 0],
    ...calls.map((number, i) => [JUMP_IF_EQUAL, calls.length - i, 0, number]),
    [RETURN, 0, 0, ALLOW],
    [RETURN, 0, 0, ERRNO_ZERO],
  ];
  return [
    ['prctl', PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0],
    ['prctl', PR_SET_SECCOMP, SECCOMP_MODE_FILTER, encodeFilter(instructions), 0, 0],
  ];
}
