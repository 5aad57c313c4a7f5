/** How many cores this process can keep busy. Node 20 counts those of the machine, even in a container with a CPU quota. */
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { readQuietly } from './procfs.ts';

export function usableCores(): number {
  return Math.max(1, Math.min(availableParallelism(), Math.floor(cpuQuota())));
}

/**
 * The smallest quota of this process's cgroup and its ancestors, in cores; infinite if there is none. A container may see its own cgroup at
 * the top of the tree, under another path than /proc names, so a folder that does not exist is no error.
 */
export function cpuQuota(root = '/'): number {
  const read = (...path: string[]): string => String(readQuietly(join(root, ...path)) ?? '');
  const quotas = [...read('proc/self/cgroup').matchAll(/^\d+:([^:\n]*):(\/.*)$/gm)].flatMap(([, controllers = '', group = '/']) => {
    const isVersion2 = controllers === '';
    if (!isVersion2 && !controllers.split(',').includes('cpu')) return [];
    return withAncestors(group).map((folder) => {
      const [quota, period] = isVersion2
        ? read('sys/fs/cgroup', folder, 'cpu.max').split(' ')
        : ['cpu.cfs_quota_us', 'cpu.cfs_period_us'].map((file) => read('sys/fs/cgroup/cpu', folder, file));
      return Number(quota) / Number(period);
    });
  });
  // No quota is written as `max` in version 2, and as -1 in version 1.
  return Math.min(...quotas.filter((cores) => cores > 0));
}

function withAncestors(folder: string): string[] {
  return folder === '/' ? [folder] : [folder, ...withAncestors(dirname(folder))];
}
