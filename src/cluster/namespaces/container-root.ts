/**
 * The system calls by which a process enters a container. Each process mounts the volumes anew, because a power cut ends the mounts of a
 * FUSE disk's folders. It changes its root first, so the kernel resolves every target inside the image.
 *
 * An ordinary user has only one id. A nested user namespace shows it as the container's user, who therefore seems to own every file.
 */
import { randomUUID } from 'node:crypto';
import { BOOT_ID } from '../local/index.ts';
import { AT_FDCWD, fork, ignoringChangesOfIds, type SystemCall } from './system-calls.ts';

export interface Binding {
  /** A path of the harness, without symbolic links. */
  readonly source: string;
  readonly target: string;
  readonly isFile?: boolean;
  readonly isReadOnly?: boolean | undefined;
}

export interface Entrance {
  readonly root: string;
  /** A target comes after those that contain it. */
  readonly bindings: readonly Binding[];
  readonly cwd: string;
  readonly uid: number;
  readonly gid: number;
}

const CLONE_NEWNS = 0x2_0000;
const CLONE_NEWUSER = 0x1000_0000;
const CLONE_NEWPID = 0x2000_0000;
const MS_RDONLY = 1;
const MS_NOSUID_NODEV_NOEXEC = 14;
const MS_REMOUNT = 32;
const MS_BIND = 4096;
const MS_REC = 16_384;
const MNT_DETACH = 2;
const AT_REMOVEDIR = 0x200;
const S_IFREG = 0o10_0000;

const devices = ['null', 'zero', 'full', 'random', 'urandom', 'tty'];
const links = { fd: '/proc/self/fd', stdin: '/proc/self/fd/0', stdout: '/proc/self/fd/1', stderr: '/proc/self/fd/2', ptmx: 'pts/ptmx' };

/** The new PID namespace lies in that of the machine, and so ends with it. It is mounted at `file`, where other commands find it. */
export function callsToBecomePid1(file: string): SystemCall[] {
  return [
    ['unshare', CLONE_NEWPID],
    fork,
    ['mknodat?', AT_FDCWD, file, S_IFREG | 0o644, 0],
    ['umount2?', file, MNT_DETACH],
    ['mount', '/proc/self/ns/pid', file, 0, MS_BIND, 0],
  ];
}

export function callsToEnter({ root, bindings, cwd, uid, gid }: Entrance): SystemCall[] {
  // No link in an image can lead to this name.
  const host = `/dev/${randomUUID()}`;
  const bind = ({ source, target, isFile }: Binding): SystemCall[] => [
    ...foldersTo(target).slice(0, isFile === true ? -1 : undefined),
    ...(isFile === true ? [['mknodat?', AT_FDCWD, target, S_IFREG | 0o644, 0] as const] : []),
    ['mount', host + source, target, 0, MS_BIND, 0],
  ];
  const readOnly = MS_REMOUNT | MS_BIND | MS_RDONLY;
  return [
    ['unshare', CLONE_NEWNS],
    ['mount', 'tmpfs', `${root}/dev`, 'tmpfs', 0, 'mode=755'],
    ['mkdirat', AT_FDCWD, root + host, 0o700],
    ['pivot_root', root, root + host],
    ['chdir', '/'],
    ...devices.flatMap((name) => bind({ source: `/dev/${name}`, target: `/dev/${name}`, isFile: true }).slice(1)),
    ...Object.entries(links).map(([name, target]): SystemCall => ['symlinkat', target, AT_FDCWD, `/dev/${name}`]),
    ['mkdirat', AT_FDCWD, '/dev/pts', 0o755],
    ['mount?', 'devpts', '/dev/pts', 'devpts', 0, 'newinstance,ptmxmode=666'],
    ...bindings.flatMap(bind),
    ...foldersTo(cwd),
    ...bindings.flatMap(({ target, isReadOnly }): SystemCall[] => (isReadOnly === true ? [['mount', 0, target, 0, readOnly, 0]] : [])),
    ['mount?', 'sysfs', '/sys', 'sysfs', MS_RDONLY | MS_NOSUID_NODEV_NOEXEC, 0],
    ['mount', 'proc', '/proc', 'proc', MS_NOSUID_NODEV_NOEXEC, 0],
    ['mount?', host + BOOT_ID, BOOT_ID, 0, MS_BIND, 0],
    // An entrypoint may tune the kernel, and under root it would be that of the user's machine.
    ['mount', '/proc/sys', '/proc/sys', 0, MS_BIND | MS_REC, 0],
    ['mount', 0, '/proc/sys', 0, readOnly | MS_NOSUID_NODEV_NOEXEC, 0],
    ['umount2', host, MNT_DETACH],
    ['unlinkat', AT_FDCWD, host, AT_REMOVEDIR],
    ['chdir', cwd],
    ['unshare', CLONE_NEWUSER],
    ['write', '/proc/self/setgroups', 'deny'],
    ['write', '/proc/self/uid_map', `${uid} ${process.geteuid?.()} 1`],
    ['write', '/proc/self/gid_map', `${gid} ${process.getegid?.()} 1`],
    ...ignoringChangesOfIds(),
  ];
}

function foldersTo(path: string): SystemCall[] {
  const names = path.split('/').filter((name) => name !== '');
  return names.map((_, i) => ['mkdirat?', AT_FDCWD, `/${names.slice(0, i + 1).join('/')}`, 0o755]);
}
