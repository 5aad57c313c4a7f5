import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { deadline } from '../../../test/support/wait.ts';
import type { LastingDiskRule } from '../../core/index.ts';
import { createLocalClock } from './clock.ts';
import { removeInside } from './guard.ts';
import type { LocalNode } from './local-node.ts';
import { createNodeDisks, type NodeDisks } from './node-disks.ts';
import { localCapabilities } from './platform.ts';
import { ProcessTree } from './process-tree.ts';
import { readStartTime } from './procfs.ts';
import { completed } from './test-support/system.ts';

/** Writes and syncs for ever, and prints for each sync how many milliseconds it took, or its error. */
const program = `
  const fs = require('node:fs');
  const fd = fs.openSync(process.argv[1], 'a');
  const loop = () => {
    const from = performance.now();
    fs.write(fd, 'x', () => fs.fsync(fd, (error) => {
      console.log(error ? error.code : Math.round(performance.now() - from));
      setTimeout(loop, 5);
    }));
  };
  loop();`;

describe.skipIf(!hasProgram('strace') || localCapabilities().can('slow-disk') !== true)('the disk calls of a running program', () => {
  const folder = mkdtempSync(join(tmpdir(), 'faultline-syncs-'));
  let writer: ChildProcess;
  let disks: NodeDisks;
  let syncs: string[];

  beforeEach(() => {
    syncs = [];
    writer = spawn(process.execPath, ['-e', program, join(folder, 'file')], { detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
    writer.stdout?.setEncoding('utf8').on('data', (text: string) => syncs.push(...text.trim().split('\n')));
    const clock = createLocalClock(performance.now());
    const runId = `run-disk-calls-${process.pid}`;
    disks = createNodeDisks({ runId, runFolder: folder, seed: 1, clock, separateDisks: false, pids: () => [writer.pid ?? 0] });
  });
  afterEach(async () => {
    await new Promise<void>((done) => disks.calls.close(done));
    writer.kill('SIGKILL');
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  const owner = { node: 'n1', dataFolder: folder };
  const set = (rule: LastingDiskRule | undefined) => completed((done) => disks.set(owner, 'f1', rule, done));
  const next = async (wanted: (sync: string) => boolean): Promise<void> => {
    syncs.length = 0;
    await vi.waitUntil(() => syncs.some(wanted), deadline);
  };

  it('take longer while a fault slows them down', async () => {
    await set({ kind: 'slow', latencyMs: 400 });
    await next((sync) => Number(sync) >= 400);
    expect(disks.effect('f1').calls).toBeGreaterThan(0);
    await set(undefined);
    await next((sync) => Number(sync) < 400);
    expect(disks.hasFailed('n1')).toBe(false);
  });

  it('succeed without any effect while a fault skips them', async () => {
    await set({ kind: 'skip' });
    await next((sync) => Number(sync) >= 0);
    await vi.waitUntil(() => disks.effect('f1').calls > 0, deadline);
    expect(disks.hasFailed('n1')).toBe(false);
  });

  it('fail once, and succeed again afterwards', async () => {
    await set({ kind: 'fail', error: 'EIO' });
    await next((sync) => sync === 'EIO');
    await next((sync) => sync !== 'EIO');
    expect(disks.effect('f1').calls).toBeGreaterThan(0);
    expect(disks.hasFailed('n1')).toBe(true);
    // Only a death before the next start is the disk's fault.
    await completed((done) => disks.prepare(owner, done));
    expect(disks.hasFailed('n1')).toBe(false);
  });
});

it.skipIf(localCapabilities().can('slow-disk') !== true || localCapabilities().separateDisks?.() !== true)(
  'a sync that has not happened yet does not happen when the power fails',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'faultline-syncs-'));
    const file = join(folder, 'work', 'data', 'file');
    const owner = { node: 'n1', dataFolder: join(folder, 'work', 'data') };
    const runId = `run-late-sync-${process.pid}`;
    let pid = 0;
    const clock = createLocalClock(performance.now());
    const disks = createNodeDisks({ runId, runFolder: folder, seed: 1, clock, separateDisks: true, pids: () => [pid] });
    try {
      await completed((done) => disks.prepare(owner, done));
      const writer = spawn(process.execPath, ['-e', program, file], { detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
      pid = writer.pid ?? 0;
      let synced = 0;
      writer.stdout.setEncoding('utf8').on('data', (text: string) => {
        synced += text.trim().split('\n').length;
      });
      await vi.waitUntil(() => synced > 0, deadline);
      await completed((done) => disks.set(owner, 'f1', { kind: 'slow', latencyMs: 60_000 }, done));
      // A sync that had begun before the fault still ends, so the writer must stand still with one byte more than it has synced.
      const isDelayed = async (): Promise<boolean> => {
        const durable = synced;
        await new Promise((resolve) => setTimeout(resolve, 300));
        return synced === durable && statSync(file).size === durable + 1;
      };
      await vi.waitUntil(isDelayed, deadline);
      const durable = synced;
      const victim: Partial<LocalNode> = {
        ...owner,
        freeze: () => [{ name: 'n1', tree: new ProcessTree([{ pid, startTime: readStartTime(pid) ?? null }], () => false) }],
        kill(done) {
          writer.once('exit', () => done());
          process.kill(-pid, 'SIGKILL');
        },
      };
      await completed((done) => disks.cutPower([victim as LocalNode], { stopped() {}, lostPower() {}, killed() {} }, done));
      expect(statSync(file).size).toBe(durable);
    } finally {
      await new Promise<void>((done) => disks.calls.close(done));
      removeInside(tmpdir(), folder);
    }
  },
);
