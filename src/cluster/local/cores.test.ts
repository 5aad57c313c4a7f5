import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { cpuQuota } from './cores.ts';

const none = Number.POSITIVE_INFINITY;
const version1 = (quota: number) => ({ 'cpu/cpu.cfs_quota_us': `${quota}\n`, 'cpu/cpu.cfs_period_us': '100000\n' });

it.each([
  ['a container', '0::/\n', { 'cpu.max': '150000 100000\n' }, 1.5],
  ['a parent with a smaller quota', '0::/a/b\n', { 'a/b/cpu.max': '800000 100000\n', 'a/cpu.max': '100000 50000\n' }, 2],
  ['a cgroup without one', '0::/a\n', { 'a/cpu.max': 'max 100000\n', 'other/cpu.max': '100000 100000\n' }, none],
  ['a container under version 1', '3:cpuset:/x\n2:cpu,cpuacct:/docker/1f\n0::/\n', version1(300_000), 3],
  ['version 1 without one', '1:cpu:/\n', version1(-1), none],
  ['a machine without cgroups', '', {}, none],
])('reads the CPU quota of %s', (_, groups, files, cores) => {
  const root = mkdtempSync(join(tmpdir(), 'faultline-quota-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  write('proc/self/cgroup', groups);
  for (const [path, text] of Object.entries<string>(files)) write(join('sys/fs/cgroup', path), text);
  expect(cpuQuota(root)).toBe(cores);
});
