import { closeSync, constants, fstatSync, lstatSync, openSync, readdirSync, realpathSync } from 'node:fs';
import { join, sep } from 'node:path';
import { orUndefined } from '../../core/index.ts';
import { runFiles } from '../../store/index.ts';

/** Maximum number of files. Faultline's own runs never have more. The rest is left out, and the page says so. */
export const RUN_FILES_MAX = 2000;
const DEPTH_MAX = 4;

interface RunFile {
  /** Path in the run's folder, with slashes: `trace/n1.jsonl`. */
  readonly path: string;
  readonly bytes: number;
}

export interface RunFiles {
  readonly files: readonly RunFile[];
  /** Whether files are left out, because there are too many or their folders are nested too deeply. */
  readonly omitted: boolean;
  /** Number of files that are not served because they have another name (a hard link) somewhere on the disk. */
  readonly linkedCount: number;
}

/**
 * The regular files of a run, sorted by path. Links and special files are ignored, and so are `work`, which contains the disks of running
 * nodes, and `unmasked`. Files with a second name (a hard link) are not served: another user who can write to this folder could have linked a private file
 * of the user who runs the server. Faultline creates no hard links, except for power cuts, in `work`.
 */
export function listRunFiles(dir: string): RunFiles {
  const gathered: Gathered = { files: [], linkedCount: 0 };
  const omitted = gather(dir, '', 0, gathered);
  return { files: gathered.files.sort((a, b) => (a.path < b.path ? -1 : 1)), omitted, linkedCount: gathered.linkedCount };
}

interface Gathered {
  readonly files: RunFile[];
  linkedCount: number;
}

/**
 * Opens a file of a run for reading. Undefined if it does not exist, is no regular file, has a second name, or is not inside `root` after
 * all links are resolved.
 */
export function openInside(root: string, dir: string, path: string): { readonly fd: number; readonly bytes: number } | undefined {
  const fullPath = join(dir, path);
  let fd: number | undefined;
  try {
    // Without O_NONBLOCK, opening a named pipe could wait forever.
    fd = openSync(fullPath, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const stat = fstatSync(fd);
    // The folders in the path may have been replaced by links since they were listed.
    const real = realpathSync(fullPath);
    const named = lstatSync(real);
    if (stat.isFile() && stat.nlink === 1 && real.startsWith(`${root}${sep}`) && named.ino === stat.ino && named.dev === stat.dev)
      return { fd, bytes: stat.size };
  } catch {
    // The file no longer exists, or this user may not read it.
  }
  if (fd !== undefined) closeSync(fd);
  return undefined;
}

function gather(dir: string, inside: string, depth: number, gathered: Gathered): boolean {
  let omitted = false;
  for (const entry of orUndefined(() => readdirSync(join(dir, inside), { withFileTypes: true })) ?? []) {
    const path = inside === '' ? entry.name : `${inside}/${entry.name}`;
    if (entry.isDirectory() && path !== runFiles.work && path !== runFiles.unmasked)
      omitted = depth >= DEPTH_MAX || gather(dir, path, depth + 1, gathered) || omitted;
    if (!entry.isFile()) continue;
    const stat = orUndefined(() => lstatSync(join(dir, path)));
    if (stat?.isFile() !== true) continue;
    if (stat.nlink > 1) gathered.linkedCount += 1;
    else if (gathered.files.length === RUN_FILES_MAX) return true;
    else gathered.files.push({ path, bytes: stat.size });
  }
  return omitted;
}
