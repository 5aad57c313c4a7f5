import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { deadline, LEAK } from '../../../test/support/wait.ts';
import type { System } from '../../core/index.ts';
import { resolved } from '../../system/test-support/resolve.ts';
import type { LateStart, NodeDeath } from '../cluster.ts';
import { createLocalClock, type LocalClock } from './clock.ts';
import { noGuard } from './guard.ts';
import { createLocalNode, type LocalNode } from './local-node.ts';
import { openNodeOutputs } from './log-file.ts';
import { findProcessesOfRun } from './process-tree.ts';
import { readThreadStates } from './procfs.ts';
import { clockHeldUntil, completed, prepareTestGround, type TestGround } from './test-support/system.ts';

let ground: TestGround;
let clock: LocalClock;
let node: LocalNode;
let runFolder: string;
let deaths: NodeDeath[];
let lateStarts: LateStart[];
let guardCalls: string[];
/** Processes are found by it, also those of another checkout whose tests run now. */
const runId = `run-local-node-${process.pid}`;

beforeAll(async () => {
  ground = await prepareTestGround();
});
beforeEach(() => {
  clock = createLocalClock();
  runFolder = ground.runFolder('node');
  deaths = [];
  lateStarts = [];
  guardCalls = [];
  node = createLocalNode('n1', context({}));
});
afterEach(async () => {
  await completed((done) => node.stop(2_000, done));
  clock.stop();
  expect(findProcessesOfRun(runId), LEAK).toEqual([]);
});
afterAll(() => ground.remove());

describe('a node as a process', () => {
  it('keeps a time zone that the user has given it', async () => {
    node = createLocalNode('n1', context({ secrets: { environment: { TZ: 'Asia/Tokyo' }, filter: (line) => line } }));
    await started();
    const { pid } = await status();
    expect(readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0')).toContain('TZ=Asia/Tokyo');
  });

  it('starts, reports its ports, counts its boots and registers its processes with the guard', async () => {
    expect(await started()).toEqual({ boot: 1 });
    expect(node.state()).toBe('up');
    const { pid } = await status();
    expect(guardCalls).toEqual([expect.stringMatching(`^spawned ${pid} \\d+$`)]);
    expect(readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0')).toEqual(expect.arrayContaining([`FAULTLINE_RUN=${runId}`, 'TZ=UTC']));
    await completed((done) => node.kill(done));
    expect([node.state(), node.ports(), guardCalls.at(-1)]).toEqual(['down', undefined, `ended ${pid}`]);
    expect(await started()).toEqual({ boot: 2 });
    expect(await status()).toMatchObject({ node: 'n1', boot: 2 });
    expect(deaths).toEqual([]);
    expect(readFileSync(join(runFolder, 'logs', 'n1.log'), 'utf8')).toMatch(
      /--- n1, start 1 ---\nsome text before\n\{"ready".*\n--- n1, start 2 ---/,
    );
  });

  it('reports what it printed instead of a ready line, and leaves no process', async () => {
    const slow = openImpatientNode(1);
    await expect(started(['silent'], slow)).rejects.toMatchObject({
      code: 'node-not-ready',
      message: expect.stringMatching(/within 1 ms.*some text before.*n1\.log/s),
    });
    expect([slow.state(), deaths]).toEqual(['down', []]);
    expect(findProcessesOfRun(runId), LEAK).toEqual([]);
  });

  it('reports its exit before it was ready, as a death only if an earlier start succeeded', async () => {
    const failing = { code: 'node-not-ready', message: expect.stringMatching(/exit code 3.*cannot go on/s) };
    await expect(started(['fails'])).rejects.toMatchObject(failing);
    expect(deaths).toEqual([]);
    await started();
    await completed((done) => node.kill(done));
    await expect(started(['fails'])).rejects.toMatchObject(failing);
    expect(deaths).toMatchObject([{ node: 'n1', boot: 3, how: 'exit code 3', lastLines: ['cannot go on'] }]);
  });

  it('reports a restart that does not become ready, after the multiplied time limit', async () => {
    const slow = openImpatientNode(2);
    await started([], slow);
    await completed((done) => slow.kill(done));
    const again = completed((done) => slow.start({ args: ['silent'], config: {}, timeoutFactor: 2 }, done));
    await expect(again).rejects.toMatchObject({ code: 'node-not-back', message: expect.stringContaining('within 2 ms') });
    expect(lateStarts).toMatchObject([{ node: 'n1', boot: 2, allowedMs: 1, isReady: false, lastLines: ['some text before'] }]);
    expect([slow.state(), deaths]).toEqual(['down', []]);
    expect(findProcessesOfRun(runId), LEAK).toEqual([]);
  });

  it('refuses a program that cannot be run', async () => {
    const program = join(ground.folder, 'not-executable');
    writeFileSync(program, '');
    const system = { ...ground.system, launch: () => ({ file: program, args: [] }) };
    const broken = createLocalNode('n1', context({ service: resolved(system).services[0] }));
    await expect(started([], broken)).rejects.toMatchObject({ code: 'node-not-spawned', message: expect.stringContaining(program) });
    expect([broken.state(), broken.boot()]).toEqual(['down', 0]);
  });

  it('pauses every thread, and resumes', async () => {
    await started();
    const { pid } = await status();
    await completed((done) => node.pause(done));
    expect(node.state()).toBe('paused');
    const states = readThreadStates(pid);
    expect(states.length).toBeGreaterThan(1);
    expect(new Set(states)).toEqual(new Set(['T']));
    await completed((done) => node.resume(done));
    expect(node.state()).toBe('up');
    expect(readThreadStates(pid)).not.toContain('T');
    expect(await status()).toMatchObject({ pid });
  });

  it('includes all processes of its command: a wrapper and its server are paused and killed together', async () => {
    const wrapped: System = {
      ...ground.system,
      launch: (launch) => {
        const { file, args } = ground.system.launch(launch);
        return { file: 'sh', args: ['-c', '"$0" "$@"; true', file, ...args] };
      },
    };
    node = createLocalNode('n1', context({ service: resolved(wrapped).services[0] }));
    await started();
    const { pid } = await status();
    await completed((done) => node.pause(done));
    expect(new Set(readThreadStates(pid))).toEqual(new Set(['T']));
    await completed((done) => node.resume(done));
    expect(readThreadStates(pid)).not.toContain('T');
    await completed((done) => node.kill(done));
    expect([findProcessesOfRun(runId), deaths], LEAK).toEqual([[], []]);
    expect(await started()).toEqual({ boot: 2 });
  });

  it('takes a child in another session with it when it is killed', async () => {
    await started(['parent']);
    expect(findProcessesOfRun(runId)).toHaveLength(2);
    await completed((done) => node.kill(done));
    expect(findProcessesOfRun(runId), LEAK).toEqual([]);
  });

  it('can be killed while paused, and refuses calls that its state does not allow', async () => {
    await started();
    await expect(started()).rejects.toMatchObject({ code: 'node-state' });
    await expect(completed((done) => node.resume(done))).rejects.toMatchObject({ code: 'node-state' });
    await completed((done) => node.pause(done));
    await completed((done) => node.kill(done));
    for (const call of [node.kill, node.pause, node.resume]) await expect(completed(call)).rejects.toMatchObject({ code: 'node-down' });
  });

  it('reports a node that ends by itself with its last lines', async () => {
    await started();
    await request('/die').catch(() => {});
    await vi.waitUntil(() => deaths.length > 0, deadline);
    expect(node.state()).toBe('down');
    const lastLines = Array.from({ length: 32 }, (_, index) => `last words ${index + 9}`);
    expect(deaths).toEqual([
      {
        node: 'n1',
        boot: 1,
        how: 'exit code 7',
        lastLines,
        explanation: { lastLines: lastLines.slice(-12) },
        logFile: join(runFolder, 'logs', 'n1.log'),
      },
    ]);
    expect(existsSync(deaths[0]?.logFile ?? '')).toBe(true);
  });

  it('names the signal of a node that somebody else killed', async () => {
    await started();
    process.kill((await status()).pid, 'SIGSEGV');
    await vi.waitUntil(() => deaths.length > 0, deadline);
    expect(deaths[0]?.how).toBe('SIGSEGV');
  });

  it('stops normally even if it is paused, is killed if it ignores SIGTERM, and reports neither as a death', async () => {
    await started();
    await completed((done) => node.pause(done));
    await completed((done) => node.stop(20_000, done));
    await started(['stubborn']);
    await completed((done) => node.stop(50, done));
    expect([node.state(), deaths]).toEqual(['down', []]);
  });

  it('has not died if its wrapper obeys SIGTERM, and its server has to be killed', async () => {
    const launch: typeof ground.system.launch = (start) => {
      const { file, args, ...rest } = ground.system.launch(start);
      return { ...rest, file: 'sh', args: ['-c', '"$@"; exit', 'wrapper', file, ...args] };
    };
    const wrapped = createLocalNode('n1', context({ service: resolved({ ...ground.system, launch }).services[0] }));
    await started(['stubborn'], wrapped);
    await completed((done) => wrapped.stop(200, done));
    expect([wrapped.state(), deaths]).toEqual(['down', []]);
  });
});

/** A node that must be ready one millisecond after this many of its starts have written to the log. */
function openImpatientNode(starts: number): LocalNode {
  const logFile = join(runFolder, 'logs', 'n1.log');
  const hasSpoken = (): boolean => existsSync(logFile) && readFileSync(logFile, 'utf8').split('some text before').length > starts;
  return createLocalNode('n1', context({ readyTimeoutMs: 1, clock: clockHeldUntil(hasSpoken, clock) }));
}

function context(changes: Partial<Parameters<typeof createLocalNode>[1]>): Parameters<typeof createLocalNode>[1] {
  return {
    service: resolved(ground.system).services[0],
    credentials: {},
    seed: 1,
    runId,
    workFolder: join(runFolder, 'work'),
    readyTimeoutMs: deadline.timeout,
    clock,
    guard: {
      ...noGuard,
      pid: 0,
      spawned: (pid, startTime) => guardCalls.push(`spawned ${pid} ${startTime}`),
      ended: (pid) => guardCalls.push(`ended ${pid}`),
      folder: () => {},
      segment: () => {},
      done: (ended) => ended(),
    },
    peers: () => ({}),
    addresses: () => ({}),
    sidecars: () => ({}),
    ports: () => ({ client: 0, peer: 0, status: 0 }),
    output: openNodeOutputs({ runFolder, nodes: ['n1'], clock }).of('n1'),
    refusals: () => [],
    exited: () => {},
    died: (death) => deaths.push(death),
    late: (start) => lateStarts.push(start),
    ...changes,
  };
}

function started(args: readonly string[] = [], which: LocalNode = node): Promise<{ boot: number } | undefined> {
  return new Promise((resolve, reject) => {
    which.start({ args, config: {} }, (error, start) => (error === undefined ? resolve(start) : reject(error)));
  });
}

async function request(path: string): Promise<{ node: string; boot: number; pid: number }> {
  const response = await fetch(`http://127.0.0.1:${node.ports()?.client}${path}`, { headers: { connection: 'close' } });
  return (await response.json()) as { node: string; boot: number; pid: number };
}

function status(): ReturnType<typeof request> {
  return request('/status');
}
