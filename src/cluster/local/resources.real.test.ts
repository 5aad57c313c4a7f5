import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { resourceNamedIn, watchKernelLimits } from './resources.ts';

it.each([
  ['PANIC:  could not write to file "wal": No space left on device', 'disk space'],
  ['OSError: [Errno 122] Disk quota exceeded', 'quota'],
  ['accept4: too many open files', 'descriptors'],
  ['could not fork new process for connection: Resource temporarily unavailable', 'processes'],
  ['runtime: failed to create new OS thread (have 9 already; errno=11)', 'threads'],
  ['java.lang.OutOfMemoryError: unable to create native thread', 'threads'],
  ['fatal error: runtime: out of memory', 'memory'],
])('recognises "%s"', (line, resource) => expect(resourceNamedIn(line)).toContain(resource));

it.each([
  'read: Resource temporarily unavailable',
  'EIO: i/o error, fsync',
  'index out of range',
  'max open files: 1024',
  'it was ended by SIGKILL',
])('finds no exhaustion in "%s"', (line) => expect(resourceNamedIn(line)).toBeUndefined());

it.each([
  ['0::/job', 'sys/fs/cgroup/job/memory.events', 'oom_kill', 'OOM killer'],
  ['4:memory:/job', 'sys/fs/cgroup/memory/job/memory.oom_control', 'oom_kill', 'OOM killer'],
  ['4:memory:/docker/1', 'sys/fs/cgroup/memory/memory.oom_control', 'oom_kill', 'OOM killer'],
  ['', 'proc/vmstat', 'oom_kill', 'OOM killer'],
  ['0::/', 'sys/fs/cgroup/pids.events', 'max', 'pids.max'],
  ['8:pids:/job', 'sys/fs/cgroup/pids/job/pids.events', 'max', 'pids.max'],
])('in cgroup "%s", notices only new events in %s', (group, file, counter, said) => {
  const root = mkdtempSync(join(tmpdir(), 'faultline-kernel-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), `${text}\n`);
  };
  write('proc/self/cgroup', group);
  write(file, `oom_kill_disable 0\n${counter} 2`);
  const limit = watchKernelLimits(root);
  expect(limit()).toBeUndefined();
  write(file, `oom_kill_disable 0\n${counter} 3`);
  expect(limit()).toContain(said);
});
