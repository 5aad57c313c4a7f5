/** Nodes of a program that refuses to run as root, like PostgreSQL, run as the system's `user`. Only root can change the user. */
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, rmdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { FaultlineError, type ProgramCommand } from '../../core/index.ts';

export interface NodeUser {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
  readonly home: string;
  /** The harness's working folder, or `/` if the user may not enter it. */
  readonly cwd: string;
}

/** Undefined if the nodes run as the harness's user. */
export function findNodeUser(name: string | undefined): NodeUser | undefined {
  if (name === undefined || process.getuid?.() !== 0) return undefined;
  const { status, stdout } = spawnSync('getent', ['passwd', '--', name], { encoding: 'utf8' });
  if (status !== 0)
    throw new FaultlineError('unknown-user', `The nodes must run as the user "${name}", but \`getent passwd ${name}\` finds no such user.`);
  const [, , uid, gid, , home = '/'] = stdout.split(':');
  const ids = { uid: Number(uid), gid: Number(gid) };
  return { name, ...ids, home, cwd: canEnter(ids, process.cwd()) ? process.cwd() : '/' };
}

/** Where the nodes' folders are if their user cannot reach the run's folder. */
export function outsideWorkOf(runId: string): string {
  return `/tmp/faultline-work-${runId}`;
}

/**
 * Creates the folder that contains the nodes' folders, and returns its path. Results below /root or a private temporary folder are out of
 * reach for another user. Then the folder is in /tmp, and `work` in the run's folder links to it.
 */
export function createWorkFolder(runFolder: string, runId: string, user: NodeUser | undefined): string {
  const work = join(runFolder, 'work');
  mkdirSync(work, { recursive: true });
  if (user === undefined) return work;
  chmodSync(work, 0o711);
  if (canEnter(user, work)) return work;
  const outside = outsideWorkOf(runId);
  // This fails if the folder exists: in /tmp it could then belong to anybody.
  mkdirSync(outside);
  chmodSync(outside, 0o711);
  rmdirSync(work);
  symlinkSync(outside, work);
  return outside;
}

/** The working folder of a command; undefined if it names none that its user may enter. */
export function accessibleWorkingFolder({ cwd }: ProgramCommand, user: NodeUser | undefined): string | undefined {
  return cwd === undefined || (user !== undefined && !canEnter(user, cwd)) ? undefined : cwd;
}

function canEnter({ uid, gid }: Pick<NodeUser, 'uid' | 'gid'>, folder: string): boolean {
  return spawnSync('/bin/sh', ['-c', 'test -x "$0"', folder], { uid, gid }).status === 0;
}
