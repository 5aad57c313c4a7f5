import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { LEAK, untilGone } from '../../../test/support/wait.ts';
import { type Guard, startGuard } from './guard.ts';
import { findProcessesOfRun, RUN_VARIABLE } from './process-tree.ts';
import { readStartTime } from './procfs.ts';
import { prepareTestGround, type TestGround } from './test-support/system.ts';

let ground: TestGround;
const spawned: ChildProcess[] = [];

beforeAll(async () => {
  ground = await prepareTestGround();
});
afterEach(() => {
  for (const child of spawned.splice(0)) child.kill('SIGKILL');
});
afterAll(() => ground.remove());

describe('the guard', () => {
  it("runs in its own session, without the run's id in its command line and environment", async () => {
    const runFolder = ground.runFolder('quiet');
    const guard = await openGuard('run-quiet', runFolder);
    const stat = readFileSync(`/proc/${guard.pid}/stat`, 'utf8');
    const [, , group, session] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    expect([group, session]).toEqual([String(guard.pid), String(guard.pid)]);
    expect(readFileSync(`/proc/${guard.pid}/cmdline`, 'utf8').split('\0').filter(Boolean)).toEqual([process.execPath, ground.guardProgram]);
    expect(readFileSync(`/proc/${guard.pid}/environ`, 'utf8')).not.toContain(RUN_VARIABLE);
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.kill(guard.pid, signal);
    await new Promise<void>((resolve) => guard.done(resolve));
    expect(liveGuards(), LEAK).toEqual([]);
    expect(existsSync(join(runFolder, 'guard.log'))).toBe(false);
  });

  it('reports why it could not start', async () => {
    await expect(openGuard('run-none', ground.runFolder('none'), join(ground.folder, 'no-such-program.mjs'))).rejects.toMatchObject({
      code: 'guard-failed',
      message: expect.stringContaining('no-such-program.mjs'),
    });
  });

  it("kills the listed processes and those with the run's id, and removes only folders inside the run", async () => {
    const runFolder = ground.runFolder('left');
    const outside = ground.runFolder('outside');
    mkdirSync(join(runFolder, 'work', 'n1'), { recursive: true });
    const listed = sleeper({});
    const runId = ownRunId('left');
    const unlisted = sleeper({ [RUN_VARIABLE]: runId });
    const another = sleeper({ [RUN_VARIABLE]: `${runId}-2` });
    const recycled = sleeper({});
    const script = `
      import { startGuard } from './guard.ts';
      const [runFolder, guardProgram, leftovers] = process.argv.slice(2);
      startGuard({ runId: '${runId}', runFolder, folders: JSON.parse(leftovers).folders.slice(0, 1), program: guardProgram }, (error, guard) => {
        if (guard === undefined) throw error;
        for (const { pid, startTime } of JSON.parse(leftovers).processes) guard.spawned(pid, startTime);
        for (const folder of JSON.parse(leftovers).folders.slice(1)) guard.folder(folder);
        process.stdout.write(JSON.stringify({ guard: guard.pid }) + '\\n');
      });
    `;
    const leftovers = {
      processes: [
        { pid: listed.pid, startTime: readStartTime(listed.pid ?? 0) },
        { pid: recycled.pid, startTime: '1' },
      ],
      folders: [join(runFolder, 'work'), outside, runFolder, join(runFolder, '..')],
    };
    const harness = spawnHarness(await ground.compile(script, 'harness-left'), [runFolder, ground.guardProgram, JSON.stringify(leftovers)]);
    const { guard } = await firstLine(harness);
    expect(liveGuards()).toEqual([String(guard)]);
    process.kill(harness.pid ?? 0, 'SIGKILL');
    await untilGone('the guard', () => liveGuards().length === 0);
    await untilGone('both processes', () => listed.signalCode === 'SIGKILL' && unlisted.signalCode === 'SIGKILL');
    expect(existsSync(join(runFolder, 'work')), LEAK).toBe(false);
    expect([existsSync(runFolder), existsSync(outside)]).toEqual([true, true]);
    expect(findProcessesOfRun(runId), LEAK).toEqual([]);
    expect(findProcessesOfRun(`${runId}-2`)).toEqual([another.pid]);
    expect([recycled.signalCode, recycled.exitCode]).toEqual([null, null]);
    expect(readFileSync(join(runFolder, 'guard.log'), 'utf8')).toContain(String(unlisted.pid));
  });

  it.each(['SIGKILL', 'SIGINT', 'SIGHUP'] as const)(
    'cleans up after %s of a harness while one node is paused and another one restarts',
    async (signal) => {
      const runFolder = ground.runFolder('killed');
      const runId = ownRunId(`killed-${signal}`);
      const script = `
      import { createLocalCluster } from './index.ts';
      import { toySystem } from './test-support/system.ts';
      import { resolveSystem } from '../../system/resolve.ts';
      const [runId, runFolder, guardProgram, nodeProgram] = process.argv.slice(2);
      const options = { runId, runFolder, system: resolveSystem(toySystem(nodeProgram)), nodes: ['n1', 'n2', 'n3'], seed: 1, readyTimeoutMs: 120000, guardProgram };
      const completed = (call) => new Promise((resolve, reject) => call((error, value) => (error ? reject(error) : resolve(value))));
      const start = (node, args, done) => cluster.start(node, { args, config: {} }, done);
      const cluster = await completed((done) => createLocalCluster(options, done));
      for (const node of cluster.nodes) await completed((done) => start(node, node === 'n2' ? [] : ['parent'], done));
      await completed((done) => cluster.processes.pause('n1', done));
      await completed((done) => cluster.processes.kill('n2', done));
      start('n2', ['silent'], () => {});
      process.stdout.write(JSON.stringify({ states: cluster.nodes.map(cluster.state) }) + '\\n');
    `;
      const program = await ground.compile(script, `harness-${signal}`);
      const nodeProgram = join(ground.folder, 'toy-node.mjs');
      const harness = spawnHarness(program, [runId, runFolder, ground.guardProgram, nodeProgram]);
      expect(await firstLine(harness)).toEqual({ states: ['paused', 'starting', 'up'] });
      // Three nodes, and the child of each that was not killed.
      expect(findProcessesOfRun(runId).length).toBe(5);
      // At the whole group, as a terminal does it.
      process.kill(signal === 'SIGKILL' ? (harness.pid ?? 0) : -(harness.pid ?? 0), signal);
      await untilGone('the nodes and their folder', () => findProcessesOfRun(runId).length === 0 && !existsSync(join(runFolder, 'work')));
      await untilGone('the guard', () => liveGuards().length === 0);
      expect(existsSync(join(runFolder, 'logs', 'n1.log'))).toBe(true);
    },
  );
});

/** Processes are found by it, also those of another checkout whose tests run now. */
function ownRunId(name: string): string {
  return `run-${name}-${process.pid}`;
}

function openGuard(runId: string, runFolder: string, program: string = ground.guardProgram): Promise<Guard> {
  return new Promise((resolve, reject) => {
    startGuard({ runId, runFolder, folders: [], program }, (error, guard) => (guard === undefined ? reject(error) : resolve(guard)));
  });
}

function sleeper(environment: Record<string, string>): ChildProcess {
  const child = spawn('sleep', ['600'], { env: { PATH: process.env['PATH'] ?? '', ...environment }, stdio: 'ignore' });
  spawned.push(child);
  return child;
}

/** In a group of its own, so that a signal to the group does not reach the tests. */
function spawnHarness(program: string, args: readonly string[]): ChildProcess {
  const child = spawn(process.execPath, [program, ...args], { detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
  spawned.push(child);
  return child;
}

async function firstLine(child: ChildProcess): Promise<{ guard: number; states: string[] }> {
  let text = '';
  for await (const chunk of child.stdout ?? []) {
    text += chunk;
    if (text.includes('\n')) return JSON.parse(text.slice(0, text.indexOf('\n')));
  }
  throw new Error(`the harness ended without a line; it said ${text || 'nothing'}`);
}

/** Whoever runs the guard program in this file's own folder is a guard of its tests. */
function liveGuards(): string[] {
  return readdirSync('/proc').filter((pid) => {
    try {
      return /^\d+$/.test(pid) && readFileSync(`/proc/${pid}/cmdline`, 'utf8') === `${process.execPath}\0${ground.guardProgram}\0`;
    } catch {
      return false;
    }
  });
}
