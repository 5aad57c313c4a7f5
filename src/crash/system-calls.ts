/** What a crash search needs of the kernel beyond Node: sockets, exact times and extended attributes. Perl makes these calls. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { Inode } from '../cluster/fuse/index.ts';
import { sandboxFilterCommand } from '../cluster/local/index.ts';
import { findTool, toolFailed, toolPath } from '../cluster/namespaces/index.ts';

/** The kernel's numbers on x86-64 and on 64-bit Arm. */
const numbers = {
  lgetxattr: [192, 9],
  llistxattr: [195, 12],
  lsetxattr: [189, 6],
  mknodat: [259, 33],
  utimensat: [280, 88],
} as const;
const cpu = process.arch === 'arm64' ? 1 : 0;

let isPossible: boolean | undefined;

/** Whether this machine has Perl, and a kernel that reports system calls to another process (Linux 5.0). */
export function canMakeSystemCalls(): boolean {
  const probe = [...sandboxFilterCommand(['/'], false), toolPath('unshare'), '--version'];
  isPossible ??=
    ['x64', 'arm64'].includes(process.arch) &&
    findTool('perl') !== undefined &&
    spawnSync(toolPath('unshare'), ['--pid', '--fork', '--', ...probe], { stdio: 'ignore' }).status === 0;
  return isPossible;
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

function perlCommand(job: string): string[] {
  const named = Object.entries(numbers).map(([name, each]) => `${name}=${each[cpu]}`);
  return [toolPath('perl'), '-e', readFileSync(new URL('./system-calls.pl', import.meta.url), 'utf8'), named.join(), job];
}
