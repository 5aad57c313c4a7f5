/** Mounts FUSE file systems with util-linux's `mount`. The owner of a user namespace may do that, so neither libfuse nor `fusermount` is needed. */
import { spawnSync } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { endianness, tmpdir } from 'node:os';
import { messageOf } from '../../core/index.ts';

const DEVICE = '/dev/fuse';
/** How /proc/self/mountinfo names a disk. */
export const MOUNT_SOURCE = 'faultline';
const MOUNT_MAX_MS = 30_000;

/** The result of `tryToMount`: privileges do not change while this process lives. */
let mountable: true | string | undefined;

/** Whether this user can mount a FUSE disk in namespaces of its own, or what is missing and how to get it. */
export function canMountFuse(): true | string {
  mountable ??= tryToMount();
  return mountable;
}

/** Mounts a file system on the folder, and returns the descriptor from which its requests are read. */
export function mountFuse(folder: string): number {
  const device = openSync(DEVICE, 'r+');
  const failure = tryMountCommand(mountCommand(folder), device);
  if (failure === undefined) return device;
  closeSync(device);
  throw new Error(`could not mount a FUSE disk on ${folder}: ${failure}`);
}

function tryToMount(): true | string {
  if (process.platform !== 'linux' || endianness() !== 'LE') return 'the FUSE disk needs Linux on a little-endian machine';
  try {
    closeSync(openSync(DEVICE, 'r+'));
  } catch (error) {
    const remedy = `As root, run \`modprobe fuse\` and \`chmod 666 ${DEVICE}\`; in Docker, add --device ${DEVICE}`;
    return `the FUSE disk needs ${DEVICE}, which this user cannot open (${messageOf(error)}). ${remedy}`;
  }
  // The device must be opened in the user namespace of the mount. The mount ends with its namespace.
  const script = `exec "$@" 3<>${DEVICE}`;
  const user = process.getuid?.() === 0 ? [] : ['--map-current-user', '--keep-caps'];
  const failure = tryMountCommand(['unshare', ...user, '--mount', '/bin/sh', '-c', script, 'sh', ...mountCommand(tmpdir())], 'ignore');
  if (failure === undefined) return true;
  const needs = 'That needs Linux 4.18, util-linux, and permission to mount in a user namespace; in Docker, --privileged';
  return `Faultline could not mount a FUSE disk (${failure}). ${needs}`;
}

/** The device is the command's descriptor 3. `allow_other` admits the other users of the namespace, for nodes with a `user`. */
function mountCommand(folder: string): string[] {
  const options = `fd=3,rootmode=40000,user_id=${process.getuid?.()},group_id=${process.getgid?.()},allow_other,default_permissions,noatime`;
  return ['mount', '--internal-only', '--no-mtab', '--no-canonicalize', '-t', 'fuse', '-o', options, MOUNT_SOURCE, folder];
}

function tryMountCommand([file = '', ...args]: readonly string[], device: number | 'ignore'): string | undefined {
  const env = { PATH: `${process.env['PATH'] ?? ''}:/usr/bin:/bin` };
  const stdio = ['ignore', 'ignore', 'pipe', device] as const;
  const { status, stderr, error } = spawnSync(file, args, { stdio: [...stdio], encoding: 'utf8', env, timeout: MOUNT_MAX_MS });
  return status === 0 ? undefined : (error?.message ?? stderr.trim().split('\n')[0] ?? '');
}
