/**
 * FUSE disks in the world `local`, for a user who cannot mount disk images. The run is carried out by a process in a mount namespace of its
 * own, with the user's id and network, and under the filter of `call-filter.ts`. That process keeps the one capability that mounts need.
 */
import { spawnSync } from 'node:child_process';
import type { Ms, ProgramCommand } from '../../core/index.ts';
import { canMountFuse } from '../fuse/index.ts';
import { hasKernel, runFilterCommand } from './call-filter.ts';
import { readQuietly } from './procfs.ts';
import { findSystemProgram } from './system-programs.ts';

/** Has the pid of the process that was started inside, so that its children do not take the namespace for their own. */
const INSIDE_VARIABLE = 'FAULTLINE_MOUNTS';
const PROBE_MAX_MS: Ms = 30_000;

export const BOOT_ID = '/proc/sys/kernel/random/boot_id';

/** Each program, and Debian's package of it. */
const packageOf = { unshare: 'util-linux', setpriv: 'util-linux', mount: 'mount', env: 'coreutils', perl: 'perl-base' } as const;

/** The result of `tryPrivateMounts`: privileges do not change while this process lives. */
let possible: true | string | undefined;

/** Whether a process of `commandWithPrivateMounts` can have FUSE disks, or what is missing and how to get it. */
export function canUsePrivateMounts(): true | string {
  possible ??= hasPrivateMounts() || tryPrivateMounts();
  return possible;
}

/** The command that runs this one where it can mount FUSE disks. The process keeps its pid. */
export function commandWithPrivateMounts(command: readonly string[]): ProgramCommand {
  // Perl would warn of a locale that is not installed.
  const script = `export ${INSIDE_VARIABLE}=$$ PERL_BADLANG=0; exec "$@"`;
  const onlyMounts = isRoot() ? [] : [pathOf('setpriv'), '--inh-caps=-all,+sys_admin', '--'];
  return inMountNamespace(['/bin/sh', '-c', script, 'sh', ...runFilterCommand(), ...onlyMounts, ...command]);
}

/** Whether this process was started by `commandWithPrivateMounts`. */
export function hasPrivateMounts(): boolean {
  return process.env[INSIDE_VARIABLE] === `${process.pid}`;
}

/** A program of the user must not inherit the capability of such a process. */
export function withoutCapabilities({ file, args }: ProgramCommand): ProgramCommand {
  if (isRoot() || !hasPrivateMounts()) return { file, args };
  return { file: pathOf('setpriv'), args: ['--inh-caps=-all', '--', file, ...args] };
}

/**
 * The command that runs this one with the content of a file as its boot id. Only a process with private mounts can start it. A shell would
 * drop variables like `discovery.type`, so Perl mounts the file. With `-t`, it ignores the program's own settings for Perl.
 */
export function withBootId(file: string, command: ProgramCommand): ProgramCommand {
  const script = `no warnings; delete $ENV{PERL_BADLANG}; system(splice @ARGV, 0, 5) == 0 or exit 1; exec { $ARGV[0] } @ARGV or die "$ARGV[0]: $!\\n"`;
  const mount = [pathOf('mount'), '--no-mtab', '--bind', file, BOOT_ID];
  const perl = [pathOf('env'), 'PERL_BADLANG=0', pathOf('perl'), '-t', '-e', script, '--', ...mount];
  return { file: pathOf('unshare'), args: ['--mount', '--propagation=slave', '--', ...perl, command.file, ...command.args] };
}

/** The command line that gives the user a shell with the mounts of this process. */
export function shellWithMounts(): string {
  return `nsenter --target ${process.pid}${isRoot() ? '' : ' --user --preserve-credentials'} --mount`;
}

function inMountNamespace(command: readonly string[]): ProgramCommand {
  const user = isRoot() ? [] : ['--user', '--map-current-user', '--keep-caps'];
  return { file: pathOf('unshare'), args: [...user, '--mount', '--propagation=slave', '--', ...command] };
}

function tryPrivateMounts(): true | string {
  if (process.platform !== 'linux') return `FUSE disks need Linux, and this is ${process.platform}`;
  if (!['x64', 'arm64'].includes(process.arch)) return `FUSE disks need x86-64 or 64-bit Arm, and this is ${process.arch}`;
  if (!hasKernel('5.8')) return 'FUSE disks need Linux 5.8';
  const missing = Object.entries(packageOf).filter(([program]) => findSystemProgram(program) === undefined);
  if (missing.length > 0) {
    const packages = new Set(missing.map(([, name]) => name));
    return `FUSE disks need ${missing.map(([program]) => program).join(', ')}. On Debian: sudo apt-get install ${[...packages].join(' ')}`;
  }
  const nothing = ['/bin/sh', '-c', ''];
  const failure = failureOf(commandWithPrivateMounts(nothing));
  if (failure === undefined) return canMountFuse() === true ? tryBootId() : canMountFuse();
  const refusal = failureOf(inMountNamespace(nothing));
  if (refusal === undefined) return `FUSE disks need a seccomp filter that reports syncs, which cannot be installed (${failure})`;
  return `FUSE disks need namespaces, which cannot be created (${refusal}). ${adviceForRefusal(refusal, 'mnt')}`;
}

function tryBootId(): true | string {
  const { file, args } = withBootId(process.execPath, { file: '/bin/sh', args: ['-c', ''] });
  const failure = failureOf(commandWithPrivateMounts([file, ...args]));
  return failure === undefined || `a node needs a new boot id after a power cut, and ${BOOT_ID} cannot be replaced (${failure})`;
}

function failureOf({ file, args }: ProgramCommand): string | undefined {
  const { status, stderr, error } = spawnSync(file, args, { env: { LC_ALL: 'C' }, encoding: 'utf8', timeout: PROBE_MAX_MS });
  return status === 0 ? undefined : (error?.message ?? (stderr.trim().split('\n', 1)[0] || `exit code ${status}`));
}

/** How to allow a user namespace, and one of this kind in it, after `unshare` has refused them. */
export function adviceForRefusal(refusal: string, kind: 'net' | 'mnt'): string {
  if (refusal.includes('unrecognized option')) return 'It needs util-linux 2.35 or newer';
  const limitOfKind = `user.max_${kind}_namespaces`;
  // The settings by which distributions forbid them: the name, the value that forbids them, and one that allows them.
  const switches = [
    ['user.max_user_namespaces', '0', '10000'],
    [limitOfKind, '0', '10000'],
    ['kernel.unprivileged_userns_clone', '0', '1'],
    ['kernel.apparmor_restrict_unprivileged_userns', '1', '0'],
  ] as const;
  const settingOf = (name: string) =>
    readQuietly(`/proc/sys/${name.replaceAll('.', '/')}`)
      ?.toString()
      .trim();
  const off = switches.filter(([name, forbids]) => settingOf(name) === forbids && (!isRoot() || name === limitOfKind));
  if (off.length > 0) return `Allow them: sudo sysctl ${off.map(([name, , allows]) => `${name}=${allows}`).join(' ')}`;
  return isRoot()
    ? 'Root needs the capabilities SYS_ADMIN and NET_ADMIN: start a container with --privileged'
    : 'A container must allow user namespaces: for Docker, add --device /dev/fuse --security-opt seccomp=unconfined --security-opt apparmor=unconfined --security-opt systempaths=unconfined';
}

function pathOf(program: keyof typeof packageOf): string {
  return findSystemProgram(program) ?? program;
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}
