/** Evidence that the machine has run out of something. Each function returns a clause that says what, or undefined. */

import { closeSync, openSync, readdirSync, readFileSync, realpathSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { orUndefined } from '../../core/index.ts';
import { findProcessesOfRun } from './process-tree.ts';
import { mountsBelow } from './procfs.ts';

/** A disk with less room counts as full. */
const FREE_BYTES_MIN = 32 * 1024;
/** A process with fewer spare descriptors counts as having none: a proxied connection needs several. */
const FREE_DESCRIPTORS_MIN = 3;

export const diskSpace = 'disk space or inodes';

/** How the C library, the kernel and common runtimes report each resource. EAGAIN alone is routine for sockets. */
const messages: Readonly<Record<string, RegExp>> = {
  [diskSpace]: /\bENOSPC\b|no space left on device|database or disk is full/i,
  'disk quota': /\bEDQUOT\b|dis[ck] quota exceeded|system error -122\b/i,
  'the allowed file size (ulimit -f)': /\b(?:EFBIG|SIGXFSZ)\b|file too large|file size limit exceeded/i,
  'the allowed CPU time (ulimit -t)': /\bSIGXCPU\b|CPU time limit exceeded/i,
  'file descriptors (ulimit -n)': /\bE[MN]FILE\b|too many open files|no file descriptors available/i,
  'processes or threads (ulimit -u, pids.max)':
    /(?:fork|spawn|clone|pthread_create|(?:create|start) (?:a |new )*thread).{0,200}(?:EAGAIN|resource temporarily unavailable)|can(?:not|'t) (?:fork|start new thread)|to create (?:new )?(?:OS|native) thread|uv_thread_create/i,
  memory:
    /\bENOMEM\b|cannot allocate memory|out of memory|MemoryError|std::bad_alloc|memory allocation of \d+ bytes failed|array buffer allocation failed/i,
};

/** The resource that an error message or a log line reports as exhausted. */
export function resourceNamedIn(line: string): string | undefined {
  return Object.entries(messages).find(([, pattern]) => pattern.test(line))?.[0];
}

/** Whether `statfs` shows no room. It is cheap, but knows nothing of quotas or of blocks that are reserved for root. */
export function looksFull(folder: string): boolean {
  const stats = orUndefined(() => statfsSync(folder));
  if (stats === undefined) return false;
  return (stats.blocks > 0 && stats.bavail * stats.bsize < FREE_BYTES_MIN) || (stats.files > 0 && stats.ffree === 0);
}

/** Tries to write a new file in the folder. */
export function probeDisk(folder: string): string | undefined {
  const file = join(folder, '.probe');
  const resource = lackedBy(() => writeFileSync(file, Buffer.alloc(FREE_BYTES_MIN, 1)));
  orUndefined(() => rmSync(file));
  return resource && `the run ran out of ${resource} in the results folder`;
}

/** Tries to open a few files. Node drops connections without any error if it has no descriptor for them. */
export function probeDescriptors(): string | undefined {
  const opened: number[] = [];
  const resource = lackedBy(() => {
    while (opened.length < FREE_DESCRIPTORS_MIN) opened.push(openSync('/dev/null', 'r'));
  });
  for (const fd of opened) closeSync(fd);
  return resource && `Faultline ran out of ${resource}`;
}

export function findFullImage(folder: string): string | undefined {
  const full = orUndefined(() => mountsBelow(realpathSync(folder)))?.find(looksFull);
  return full && `a node ran out of ${diskSpace} on its disk image, ${full}`;
}

export function findProcessWithoutDescriptors(runId: string): string | undefined {
  for (const pid of findProcessesOfRun(runId)) {
    const limit = Number(/^Max open files +(\d+)/m.exec(read(`/proc/${pid}/limits`))?.[1]);
    const openCount = orUndefined(() => readdirSync(`/proc/${pid}/fd`).length) ?? 0;
    if (limit - openCount < FREE_DESCRIPTORS_MIN)
      return `a node ran out of file descriptors (ulimit -n): it has ${openCount} of ${limit} open`;
  }
  return undefined;
}

/**
 * Returns a function that tells whether the kernel has since killed a process for lack of memory, or refused a fork. The counters are those
 * of our cgroup (version 1 or 2), which nodes inherit; they do not say which process was hit. `root` contains /proc and /sys.
 */
export function watchKernelLimits(root = '/'): () => string | undefined {
  const groups = read(join(root, 'proc/self/cgroup'));
  const filesOf = (controller: string, name: string): string[] => {
    const group = new RegExp(`^\\d+:${controller}:(.*)$`, 'm').exec(groups)?.[1];
    // A container may have its own group mounted at the top.
    return group === undefined ? [] : [group, ''].map((each) => join(root, 'sys/fs/cgroup', controller, each, name));
  };
  const watch = (pattern: RegExp, files: readonly string[]): (() => boolean) => {
    const file = files.find((each) => pattern.test(read(each)));
    const count = (): number => (file === undefined ? 0 : Number(pattern.exec(read(file))?.[1]));
    const before = count();
    return () => count() > before;
  };
  const hasKilled = watch(/^oom_kill (\d+)/m, [
    ...filesOf('memory', 'memory.oom_control'),
    ...filesOf('', 'memory.events'),
    join(root, 'proc/vmstat'),
  ]);
  const hasRefused = watch(/^max (\d+)/m, [...filesOf('pids', 'pids.events'), ...filesOf('', 'pids.events')]);
  return () => {
    if (hasKilled()) return 'the machine or container ran out of memory: the OOM killer ended a process';
    return hasRefused() ? 'the container ran out of processes or threads (pids.max)' : undefined;
  };
}

function lackedBy(act: () => void): string | undefined {
  try {
    act();
    return undefined;
  } catch (error) {
    return resourceNamedIn(String((error as NodeJS.ErrnoException).code));
  }
}

function read(file: string): string {
  return orUndefined(() => readFileSync(file, 'utf8')) ?? '';
}
