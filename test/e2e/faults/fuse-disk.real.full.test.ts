/** The FUSE disk through the command line. Faults begin after a number of responses, so that a slow machine changes nothing. */
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { hasProgram, reportMissing } from '../../../nodes/test-support/programs.ts';
import { canMountFuse } from '../../../src/cluster/fuse/index.ts';
import { readProcesses, readThreadStates } from '../../../src/cluster/local/procfs.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { orUndefined } from '../../../src/core/index.ts';
import { LEAK, untilGone } from '../../support/wait.ts';
import { latestRun, makeFolder, runBuilt, startCli, until } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const missing = [canUseNamespaces(), canMountFuse()].find((state) => state !== true);
if (missing !== undefined) reportMissing(`the FUSE disk (${missing})`);

const response = (occurrence: number) => ({ event: 'frame', match: { type: 'response' }, occurrence, within: '4m' });
const powerCuts = [60, 120, 180, 240].map((count) => ({ kind: 'power-cut', target: 'n1', on: response(count), for: '10ms' }));

function prepare(settings: object, module = 'system.mjs'): { cwd: string; args: string[] } {
  const cwd = mkdtempSync(join(folder.path, 'test '));
  const suite = {
    name: 'disk',
    system: fileURLToPath(new URL(`../../../bench/programs/durable/${module}`, import.meta.url)),
    workload: { name: 'register', mix: { read: 50, write: 50 } },
    nodes: 1,
    concurrency: 3,
    rate: 100,
    timeLimit: '5m',
    readyTimeout: '2m',
    attemptTimeout: '20s',
    operationTimeout: '20s',
    ...settings,
  };
  writeFileSync(join(cwd, 'suite.yaml'), JSON.stringify(suite));
  return { cwd, args: ['run', 'suite.yaml', '--world', 'namespaces', '--seed', '2'] };
}

const read = (cwd: string, file: string): string => orUndefined(() => readFileSync(join(latestRun(cwd), file), 'utf8')) ?? '';

async function runUntil(cwd: string, args: string[], isProven: () => boolean) {
  const { child, ended } = startCli(cwd, args);
  await until('what the run is to show', () => child.exitCode !== null || isProven());
  child.kill('SIGINT');
  return ended;
}

/** Interrupts the run once its node has crashed, or has answered enough operations after the last power cut. */
function runUntilProven(cwd: string, args: string[]) {
  return runUntil(cwd, args, () => {
    const history = read(cwd, 'history.jsonl');
    return history.includes('"node-died"') || history.split('"type":"ok"').length > 300;
  });
}

describe.skipIf(missing !== undefined)('a run on FUSE disks', () => {
  it.each([
    ['rename-without-fsync', 'system.mjs', /"file":"log(\.new)?",("offset":\d+,)?"lostBytes":[1-9]/],
    ['no-directory-fsync', 'system.mjs', /"undone":\[[^\]]*"rename log\.new to log"/],
    ['unsynced-creation', 'posix.mjs', /"undone":\["create log"\]/],
  ])('finds %s, and records what the power cut removed', async (bug, module, removed) => {
    const { cwd, args } = prepare({ bug, nemesis: { schedule: powerCuts } }, module);
    const { code, stdout, stderr } = await runUntilProven(cwd, args);
    expect(code, stdout + stderr).toBe(1);
    expect(JSON.stringify(JSON.parse(read(cwd, 'verdict.json')).faults)).toMatch(removed);
    expect(stdout).toMatch(/cannot see sync, syncfs .* FAULTLINE_DISK=image/);
  });

  it.skipIf(!hasProgram('etcd'))('aims a full disk at the defragmentation of etcd, which 3.4.23 does not survive', async () => {
    const nemesis = { faults: ['defragmentation', 'full-disk'], interval: '800ms', duration: '600ms' };
    const { cwd, args } = prepare({ system: 'etcd', nemesis, config: { heartbeatMs: 10, electionMs: 100 } });
    const { stdout, stderr } = await runUntil(cwd, args, () => /panic: runtime error.*start \d/s.test(read(cwd, 'logs/n1.log')));
    // The panic may come before etcd has logged why the defragmentation failed.
    expect(read(cwd, 'logs/n1.log')).toMatch(/starting defragment(?:(?!finished defragment|--- n1, start).)*panic: runtime error/s);
    expect(JSON.parse(read(cwd, 'verdict.json')).results.crashes, stdout + stderr).toMatchObject({
      findings: expect.arrayContaining([expect.objectContaining({ message: expect.stringContaining('nil pointer dereference') })]),
    });
  });

  it.skipIf(!hasProgram('ovsdb-server'))('restarts a node that halts on a full disk without exiting', async () => {
    const nemesis = { schedule: [{ kind: 'full-disk', target: 'n1', at: '500ms', for: '3s' }] };
    const limits = { minOkDuringFaults: 0 };
    const { cwd, args } = prepare({ system: 'ovsdb', nemesis, limits, timeLimit: '6s', attemptTimeout: '1s', operationTimeout: '2s' });
    const { code, stdout, stderr } = await runBuilt(cwd, ...args);
    expect(code, stdout + stderr).toBe(0);
    expect(read(cwd, 'logs/n1.log')).toMatch(/entering failure mode.*--- n1, start 2/s);
    expect(JSON.parse(read(cwd, 'verdict.json')).note).toContain('n1 halted after a fault had made the disk fail');
  });

  it('passes the reference Raft when a snapshot replaces its log', async () => {
    const faults = [
      { kind: 'slow-disk', target: 'n1', latency: '5ms', on: response(20), for: '100ms' },
      { kind: 'snapshot', target: 'n1', on: response(60), for: '100ms' },
      { kind: 'power-cut', target: 'n1', on: response(120), for: '10ms' },
    ];
    const { cwd, args } = prepare({ system: 'raft', nemesis: { schedule: faults } });
    await runUntilProven(cwd, args);
    const verdict = JSON.parse(read(cwd, 'verdict.json'));
    expect(verdict.checkers).toMatchObject({ crashes: { verdict: 'valid' }, linearizability: { verdict: 'valid' } });
    expect(verdict.faults.map(({ state }: { state: string }) => state)).toEqual(['in-force', 'in-force', 'in-force']);
  });

  it('finds a retried fsync', async () => {
    const schedule = [
      { kind: 'failed-fsync', target: 'n1', on: response(20), until: response(80) },
      { kind: 'power-cut', target: 'n1', on: response(140), for: '10ms' },
    ];
    const { cwd, args } = prepare({ bug: 'retried-fsync', nemesis: { schedule } });
    const { code, stdout, stderr } = await runUntilProven(cwd, args);
    expect(code, stdout + stderr).toBe(1);
  });

  it('finds nothing in the same program without its mistakes', async () => {
    const kinds = ['failed-fsync', 'power-cut', 'full-disk', 'power-cut'];
    const schedule = kinds.map((kind, i) => ({ kind, target: 'n1', at: `${0.5 + 1.5 * i}s`, for: '500ms' }));
    const { cwd, args } = prepare({ timeLimit: '7s', convergence: '2m', finalReads: '2m', nemesis: { schedule } }, 'posix.mjs');
    const { code, stdout, stderr } = await runBuilt(cwd, ...args);
    expect(code, stdout + stderr).toBe(0);
    const { results } = JSON.parse(read(cwd, 'verdict.json'));
    expect([results.linearizability.verdict, results.crashes.verdict], stdout + stderr).toEqual(['valid', 'valid']);
  });

  it.each([
    ['kill -9 of the disks', 'server', 'SIGKILL', ['broken']],
    ['kill -9 of the harness', 'harness', 'SIGKILL', [undefined, 'broken', 'inconclusive']],
    ['Ctrl-C', 'command', 'SIGINT', ['inconclusive']],
  ] as const)('leaves nothing after %s, while a node waits for a sync', async (_, victim, signal, outcomes) => {
    const slow = { kind: 'slow-disk', target: 'n1', latency: '9m', on: response(20) };
    const { cwd, args } = prepare({ nemesis: { schedule: [slow] } });
    const { child, ended } = startCli(cwd, args);
    await until('a delayed sync', () => read(cwd, 'work/n1.disk/effects.json') !== '');
    const all = readProcesses();
    const below = (pid: number | undefined): typeof all =>
      all.filter(({ parent }) => parent === pid).flatMap((each) => [each, ...below(each.pid)]);
    const started = below(child.pid);
    const server = started.find(({ pid }) => orUndefined(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8'))?.includes('fuse/server-main'));
    process.kill(Number({ server: server?.pid, harness: server?.parent, command: child.pid }[victim]), signal);

    expect((await ended).code).not.toBe(1);
    await untilGone('all processes', () => started.every(({ pid }) => readThreadStates(pid).every((state) => state === 'Z')));
    expect(existsSync(join(latestRun(cwd), 'work')), LEAK).toBe(false);
    const verdict = orUndefined(() => JSON.parse(read(cwd, 'verdict.json')));
    expect(outcomes).toContain(verdict?.outcome);
    if (victim === 'server') expect(JSON.stringify(verdict)).toContain('disk-server-failed');
  });
});
