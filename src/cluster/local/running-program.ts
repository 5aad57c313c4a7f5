/**
 * What a node runs, as /proc shows it: the executables of its processes, their working folders, and the files and folders that their command
 * lines name. So an interpreter with another script is another program, and a symbolic link to the same executable is not. A difference
 * that only a variable makes is not seen.
 */
import { createHash } from 'node:crypto';
import { constants } from 'node:fs';
import { lstat, open, readdir, readFile, readlink, stat } from 'node:fs/promises';
import type { ProgramCommand } from '../../core/index.ts';
import { findProgram } from './system-programs.ts';

/** A small file is known by its content, because a launch may write it anew each time. A larger one is known by the time of its change. */
const HASHED_BYTES_MAX = 1024 * 1024;

interface FileIdentity {
  readonly path: string;
  readonly version: string;
}

/** Equal texts mean the same program. Undefined if there is no process, or one cannot be inspected. */
export async function identifyProgram(pids: readonly number[], launched: ProgramCommand): Promise<string | undefined> {
  const procs = pids.map((pid) => `/proc/${pid}`);
  const processes = await Promise.all(procs.map((proc) => identifyProcessFiles(proc, launched)));
  if (processes.includes(undefined)) return undefined;
  const written = new Set((await Promise.all(procs.map(filesWrittenBy))).flat());
  const files = processes.flatMap((each) => each ?? []).filter(({ path }) => !written.has(path));
  const parts = new Set(files.map(({ path, version }) => `${path} ${version}`));
  return parts.size === 0 ? undefined : [...parts].sort().join('\n');
}

/** Empty if the process has ended meanwhile. */
async function identifyProcessFiles(proc: string, launched: ProgramCommand): Promise<FileIdentity[] | undefined> {
  try {
    const own = await Promise.all([identifyFile(`${proc}/exe`), identifyFile(`${proc}/cwd`)]);
    const shown = (await readFile(`${proc}/cmdline`, 'utf8')).split('\0').filter((word) => word !== '');
    // A process that has set its title no longer shows its script.
    const words = shown.length > 1 ? shown : [findProgram(launched.file) ?? launched.file, ...launched.args];
    // A path may be part of a word: `--config=FILE`, or `a.jar:b.jar`.
    const paths = new Set(words.flatMap((word) => [word, ...word.split(/[=:,]/)]).filter((path) => path !== ''));
    const named = [...paths].map((path) => identifyFile(`${proc}/${path.startsWith('/') ? 'root' : 'cwd'}/${path}`).catch(() => undefined));
    return [...own, ...(await Promise.all(named))].filter((file) => file !== undefined);
  } catch (error) {
    return error instanceof Error && 'code' in error && (error.code === 'ENOENT' || error.code === 'ESRCH') ? [] : undefined;
  }
}

/** Undefined for what cannot hold code: a device, a pipe, a namespace. */
async function identifyFile(name: string): Promise<FileIdentity | undefined> {
  const stats = await stat(name);
  if (!stats.isFile() && !stats.isDirectory()) return undefined;
  const file = await open(name, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    // `realpath` would resolve the name among the harness's mounts.
    const path = await readlink(`/proc/self/fd/${file.fd}`);
    if (!path.startsWith('/') || path.startsWith('/proc/')) return undefined;
    if (stats.isDirectory()) return { path, version: 'folder' };
    if (stats.size > HASHED_BYTES_MAX) return { path, version: `${stats.size} ${stats.mtimeMs}` };
    const content = await file.readFile();
    return { path, version: createHash('sha256').update(content).digest('hex') };
  } finally {
    await file.close();
  }
}

/** Logs and data, which are no part of the program. The mode of a link in `fd` tells how its file was opened. */
async function filesWrittenBy(proc: string): Promise<string[]> {
  const written = async (link: string) => (((await lstat(link)).mode & constants.S_IWUSR) === 0 ? [] : [await readlink(link)]);
  const descriptors = await readdir(`${proc}/fd`).catch(() => []);
  return (await Promise.all(descriptors.map((descriptor) => written(`${proc}/fd/${descriptor}`).catch(() => [])))).flat();
}
