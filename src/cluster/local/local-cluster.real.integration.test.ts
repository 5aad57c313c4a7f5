import { existsSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { deadline, LEAK } from '../../../test/support/wait.ts';
import type { Connection, Json, NodeLaunch, Program, Reply, System, TraceItem } from '../../core/index.ts';
import { resolved } from '../../system/test-support/resolve.ts';
import type { NodeDeath } from '../cluster.ts';
import { clocksOrFailing } from '../index.ts';
import { createLocalCluster, type LocalCluster } from './index.ts';
import { findProcessesOfRun } from './process-tree.ts';
import { readThreadStates, readVariable } from './procfs.ts';
import { completed, listeningPorts, prepareTestGround, type TestGround } from './test-support/system.ts';

let ground: TestGround;
let runs = 0;
const open: Run[] = [];

interface Run {
  readonly cluster: LocalCluster;
  readonly runId: string;
  readonly runFolder: string;
  readonly items: TraceItem[];
  readonly deaths: NodeDeath[];
}

beforeAll(async () => {
  ground = await prepareTestGround();
});
afterEach(async () => {
  for (const { cluster, runId, runFolder } of open.splice(0)) {
    await completed((done) => cluster.close(done));
    expect(findProcessesOfRun(runId), LEAK).toEqual([]);
    expect(existsSync(join(runFolder, 'work')), LEAK).toBe(false);
    expect(existsSync(join(runFolder, 'guard.log'))).toBe(false);
  }
  expect(listeningPorts()).toEqual([]);
});
afterAll(() => ground.remove());

describe('a local cluster', () => {
  it('connects peers and clients through proxies whose addresses stay the same after restarts', async () => {
    const { cluster } = await openRun();
    await startAll(cluster);
    await ask(cluster, 'n1', '/send/n2/hello');
    await received(cluster, 'n2', ['hello']);
    const connection = cluster.connect('c0', 'n2');
    expect(await sent(connection, '/status')).toMatchObject({ ok: true, response: { status: 200, body: { node: 'n2', boot: 1 } } });
    await completed((done) => cluster.processes.kill('n2', done));
    expect(await start(cluster, 'n2')).toEqual({ boot: 2 });
    await vi.waitUntil(async () => {
      await ask(cluster, 'n1', '/send/n2/again');
      return (await seenBy(cluster, 'n2')).includes('again');
    }, deadline);
    expect(await sent(cluster.connect('c0', 'n2'), '/status')).toMatchObject({ ok: true, response: { body: { node: 'n2', boot: 2 } } });
  });

  it('applies link rules between nodes, and between clients and nodes', async () => {
    const { cluster } = await openRun();
    await startAll(cluster);
    cluster.links.apply('f1', 0, [{ link: { from: 'n1', to: 'n2' }, rule: { kind: 'drop', match: { fields: { text: 'bad' } } } }]);
    for (const text of ['first', 'bad', 'last']) await ask(cluster, 'n1', `/send/n2/${text}`);
    await received(cluster, 'n2', ['first', 'last']);
    expect(cluster.links.effect('f1')).toMatchObject({ seen: 1, affected: 1 });
    cluster.links.apply('f2', 1, [{ link: { from: 'c3', to: 'n2' }, rule: { kind: 'drop' } }]);
    const silent: Reply[] = [];
    cluster.connect('c3', 'n2').send({ method: 'GET', path: '/write/late' }, (reply) => silent.push(reply));
    await vi.waitUntil(() => cluster.links.effect('f2').affected === 1, deadline);
    expect(await sent(cluster.connect('c4', 'n2'), '/status')).toMatchObject({ ok: true, response: { body: { data: null } } });
    expect(silent).toEqual([]);
    cluster.links.remove('f2');
    await vi.waitUntil(() => silent.length > 0, deadline);
    expect(silent).toMatchObject([{ ok: true, response: { body: { data: 'late' } } }]);
  });

  it('refuses requests to a node that is down', async () => {
    const { cluster } = await openRun();
    await startAll(cluster);
    await completed((done) => cluster.processes.kill('n3', done));
    expect(await sent(cluster.connect('c0', 'n3'), '/status')).toEqual({ ok: false, error: 'refused' });
    await expect(ask(cluster, 'n3', '/status')).rejects.toMatchObject({ code: 'node-down' });
  });

  it('refuses connections at every address of a dead node, and accepts them there again after its start', async () => {
    const launches: NodeLaunch[] = [];
    const launch: System['launch'] = (given) => {
      launches.push(given);
      return ground.system.launch(given);
    };
    const { cluster } = await openRun({ system: { ...ground.system, launch } });
    await startAll(cluster);
    const ofClient = await new Promise<number | undefined>((resolve) => cluster.address?.('c0', 'n2', (_, at) => resolve(at?.port)));
    const ports = [ofClient, ...[launches[0]?.peers['n2'], launches[0]?.addresses['n2']].map((address) => address?.split(':')[1])].map(
      Number,
    );
    const dial = (port: number) =>
      new Promise((resolve) => {
        const socket = connect(port, '127.0.0.1', () => resolve(socket.destroy() && 'accepted'));
        // A shared listener resets a caller that is no node.
        socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'ECONNRESET' ? 'accepted' : code));
      });
    for (let round = 0; round < 2; round += 1) {
      await completed((done) => cluster.processes.kill('n2', done));
      expect(await Promise.all(ports.map(dial))).toEqual(['ECONNREFUSED', 'ECONNREFUSED', 'ECONNREFUSED']);
      await start(cluster, 'n2');
      expect(await Promise.all(ports.map(dial))).toEqual(['accepted', 'accepted', 'accepted']);
    }
  });

  it('passes on trace events in order, with the boot numbers, and the last ones when it closes', async () => {
    const { cluster, items } = await openRun();
    await startAll(cluster);
    await vi.waitUntil(() => items.length === 3, deadline);
    await ask(cluster, 'n1', '/trace/one');
    await completed((done) => cluster.processes.kill('n1', done));
    // Trace events from before the exit are passed on before the kill calls back.
    expect(items.map(describeItem)).toContain('n1 1/2 said');
    await start(cluster, 'n1');
    await ask(cluster, 'n1', '/trace/two');
    await completed((done) => cluster.close(done));
    expect(items.map(describeItem).filter((text) => text.startsWith('n1'))).toEqual([
      'n1 1/1 boot',
      'n1 1/2 said',
      'n1 2/1 boot',
      'n1 2/2 said',
    ]);
    const { monotonicStartMs, clock } = cluster;
    for (const item of items) expect(item.kind === 'event' && item.event.at - monotonicStartMs).toBeGreaterThan(0);
    for (const item of items) expect(item.kind === 'event' && item.event.at - monotonicStartMs).toBeLessThan(clock.now());
  });

  it('reports a node that ended by itself', async () => {
    const { cluster, deaths } = await openRun();
    await startAll(cluster);
    await ask(cluster, 'n2', '/die').catch(() => {});
    await vi.waitUntil(() => deaths.length > 0, deadline);
    expect(deaths).toMatchObject([{ node: 'n2', boot: 1, how: 'exit code 7' }]);
    expect(deaths[0]?.lastLines.at(-1)).toBe('last words 40');
    expect(cluster.nodes.map(cluster.state)).toEqual(['up', 'down', 'up']);
  });

  it('cuts the power of several nodes at once, and each restarts with its durable data', async () => {
    const { cluster, deaths } = await openRun();
    await startAll(cluster);
    await ask(cluster, 'n1', '/write/never%20synced');
    await completed((done) => cluster.processes.pause('n2', done));
    const loss = await new Promise((resolve, reject) => {
      cluster.disks.powerCut(['n1', 'n2'], (error, what) => (error === undefined ? resolve(what) : reject(error)));
    });
    expect(loss).toMatchObject({ n1: { lostBytes: expect.any(Number) }, n2: { lostBytes: 0, torn: false } });
    expect(cluster.nodes.map(cluster.state)).toEqual(['down', 'down', 'up']);
    await expect(completed((done) => cluster.disks.powerCut(['n1'], done))).rejects.toMatchObject({ code: 'node-down' });
    expect(await start(cluster, 'n1')).toEqual({ boot: 2 });
    expect(deaths).toEqual([]);
  });

  it('refuses a power cut of a node that does not note its durable data, and leaves the node running', async () => {
    const { cluster } = await openRun();
    await startAll(cluster, ['forgetful']);
    await ask(cluster, 'n1', '/write/kept');
    await expect(completed((done) => cluster.disks.powerCut(['n1', 'n2'], done))).rejects.toMatchObject({ code: 'power-cut-not-noted' });
    expect(await ask(cluster, 'n1', '/status')).toMatchObject({ boot: 1, data: 'kept' });
  });

  it('keeps two simultaneous clusters separate', async () => {
    const [one, two] = await Promise.all([openRun(), openRun()]);
    await Promise.all([startAll(one.cluster), startAll(two.cluster)]);
    await ask(one.cluster, 'n1', '/send/n2/of%20one');
    await received(one.cluster, 'n2', ['of one']);
    await completed((done) => one.cluster.close(done));
    expect(findProcessesOfRun(two.runId).length).toBe(3);
    expect(await seenBy(two.cluster, 'n2')).toEqual([]);
  });

  it('closes with nodes in every state, and with processes that they left running', async () => {
    const { cluster, runId } = await openRun({ stopTimeoutMs: 100 });
    await start(cluster, 'n1', ['parent']);
    await start(cluster, 'n2', ['stubborn']);
    await completed((done) => cluster.processes.pause('n2', done));
    const starting = start(cluster, 'n3', ['silent']);
    // A process shows no environment while it is inside `execve`.
    await expect.poll(() => findProcessesOfRun(runId).length).toBe(4);
    expect(readThreadStates(Number((await status(cluster, 'n1'))['pid']))).not.toContain('T');
    const closings = [completed((done) => cluster.close(done)), completed((done) => cluster.close(done))];
    await expect(starting).rejects.toMatchObject({ code: 'node-not-ready' });
    await Promise.all(closings);
    await completed((done) => cluster.close(done));
    expect(findProcessesOfRun(runId), LEAK).toEqual([]);
    await expect(start(cluster, 'n1')).rejects.toMatchObject({ code: 'cluster-closed' });
  });

  it('runs `main` until it finishes, and calls none of its callbacks afterwards', async () => {
    const { cluster, items } = await openRun();
    const calls: string[] = [];
    const error = await new Promise((resolve) => {
      cluster.drive((finish) => {
        cluster.observe({ trace: () => calls.push('trace') });
        cluster.clock.timer(0, () => calls.push('timer'));
        cluster.start('n1', { args: [], config: {} }, (failed) => {
          expect(failed).toBeUndefined();
          cluster.processes.kill('n1', () => calls.push('killed'));
          cluster.start('n2', { args: [], config: {} }, () => calls.push('started'));
          cluster.clock.timer(1, () => calls.push('late timer'));
          finish(new Error('enough'));
          finish();
        });
      }, resolve);
    });
    expect(error).toMatchObject({ message: 'enough' });
    await vi.waitUntil(() => cluster.state('n2') === 'up' && items.length === 2, deadline);
    expect(calls.filter((call) => call !== 'trace')).toEqual(['timer']);
    await expect(completed((done) => cluster.drive(() => {}, done))).rejects.toMatchObject({ code: 'driven-already' });
  });

  it('refuses unknown nodes', async () => {
    const { cluster } = await openRun();
    await expect(start(cluster, 'n9')).rejects.toMatchObject({ code: 'unknown-node' });
    await expect(completed((done) => cluster.disks.powerCut(['n9'], done))).rejects.toMatchObject({ code: 'unknown-node' });
    expect(cluster.capabilities.can('earthquake')).toContain('earthquake');
  });

  describe('with a sidecar beside each node', () => {
    /** Listens on its port. */
    const helper = `
      const [port, name] = process.argv.slice(1);
      require('node:net').createServer((socket) => socket.on('error', () => {}).end(name)).listen(Number(port), '127.0.0.1');`;

    function withHelper(): System {
      return {
        ...ground.system,
        sidecars: ['helper'],
        launch: (launch) => ({
          ...ground.system.launch(launch),
          sidecars: { helper: { file: process.execPath, args: ['-e', helper, `${launch.sidecars['helper']?.port}`, launch.node] } },
        }),
      };
    }

    const processesOfN1 = (runId: string) => findProcessesOfRun(runId).filter((pid) => readVariable(pid, 'FAULTLINE_NODE') === 'n1');

    async function helperOf(cluster: LocalCluster, node: string): Promise<Program> {
      return new Promise((resolve, reject) => {
        const probe = ({ programs }: { readonly programs: Readonly<Record<string, Program>> }): Json => {
          if (programs['helper'] !== undefined) resolve(programs['helper']);
          return null;
        };
        cluster.ask(node, probe, (error) => error !== undefined && reject(error));
      });
    }

    it('starts and ends it with the node, and lets faults affect it alone', async () => {
      const { cluster, runId, deaths } = await openRun({ system: withHelper() });
      await startAll(cluster);
      const [first = 0] = processesOfN1(runId).filter((pid) =>
        readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('createServer((socket) => socket.on'),
      );
      const program = await helperOf(cluster, 'n1');
      await program.pause();
      expect(readThreadStates(first)).toContain('T');
      await program.resume();
      await program.kill();
      expect(processesOfN1(runId)).not.toContain(first);
      await vi.waitUntil(() => processesOfN1(runId).length === 2, deadline);
      await completed((done) => cluster.processes.kill('n1', done));
      expect(processesOfN1(runId), LEAK).toEqual([]);
      expect(deaths).toEqual([]);
    });

    it('reports the node as dead if the sidecar ends by itself', async () => {
      const { cluster, runId, deaths } = await openRun({ system: withHelper() });
      await startAll(cluster);
      const { pid } = (await ask(cluster, 'n1', '/status')) as { pid: number };
      process.kill(processesOfN1(runId).find((other) => other !== pid) ?? 0, 'SIGTERM');
      await vi.waitUntil(() => deaths.length > 0, deadline);
      expect(deaths).toMatchObject([{ node: 'n1', how: 'SIGTERM of its helper' }]);
      expect(processesOfN1(runId), LEAK).toEqual([]);
    });
  });

  it('refuses faults of clocks, misdirected writes, and full disks if the nodes have no disks of their own', async () => {
    const { cluster } = await openRun();
    const refused = { code: 'platform-unsupported' };
    await expect(completed((done) => clocksOrFailing(cluster).skew('n1', { offsetMs: 5, driftPpm: 0 }, done))).rejects.toMatchObject(
      refused,
    );
    for (const rule of [{ kind: 'misdirect' }, { kind: 'fail', error: 'ENOSPC' }] as const)
      await expect(completed((done) => cluster.disks.setRule('n1', 'f1', rule, done))).rejects.toMatchObject(refused);
  });

  it('flips one bit of a stopped node, and removes the disk of another for good', async () => {
    const { cluster, deaths } = await openRun();
    await startAll(cluster);
    await ask(cluster, 'n1', `/write/${'a'.repeat(100)}`);
    for (const node of ['n1', 'n2']) await completed((done) => cluster.processes.kill(node, done));
    await completed((done) => cluster.disks.setRule('n1', 'f1', { kind: 'rot' }, done));
    // A second damage could hide the first one.
    await completed((done) => cluster.disks.setRule('n1', 'f1', { kind: 'rot' }, done));
    const { damaged } = cluster.disks.effect('f1');
    expect(damaged).toEqual([{ node: 'n1', file: 'file', offset: expect.any(Number) }]);
    await start(cluster, 'n1');
    const { data } = (await ask(cluster, 'n1', '/status')) as { data: string };
    const changed = [...Buffer.from(data, 'utf8')].findIndex((byte) => byte !== 'a'.charCodeAt(0));
    expect([data.length, changed]).toEqual([expect.any(Number), damaged[0]?.offset]);
    await completed((done) => cluster.disks.wipe('n2', done));
    expect(cluster.lost('n2')).toBe('the disk of n2 is gone');
    await expect(start(cluster, 'n2')).rejects.toMatchObject({ code: 'node-lost' });
    expect(deaths).toEqual([]);
  });

  it('reports a guard that cannot start', async () => {
    await expect(openRun({ guardProgram: join(ground.folder, 'missing.mjs') })).rejects.toMatchObject({ code: 'guard-failed' });
  });
});

async function openRun(changes: { stopTimeoutMs?: number; guardProgram?: string; system?: System } = {}): Promise<Run> {
  runs += 1;
  const runId = `run-local-cluster-${process.pid}-${runs}`;
  const runFolder = ground.runFolder('cluster');
  const { system, guardProgram } = ground;
  const options = {
    runId,
    runFolder,
    system,
    guardProgram,
    nodes: ['n1', 'n2', 'n3'],
    seed: 7,
    readyTimeoutMs: deadline.timeout,
    ...changes,
  };
  const cluster = await new Promise<LocalCluster>((resolve, reject) => {
    createLocalCluster({ ...options, system: resolved(options.system) }, (error, opened) =>
      opened === undefined ? reject(error) : resolve(opened),
    );
  });
  const run: Run = { cluster, runId, runFolder, items: [], deaths: [] };
  cluster.observe({ trace: (item) => run.items.push(item), died: (death) => run.deaths.push(death) });
  open.push(run);
  return run;
}

async function startAll(cluster: LocalCluster, args: readonly string[] = []): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => start(cluster, node, args)));
}

function start(cluster: LocalCluster, node: string, args: readonly string[] = []): Promise<{ boot: number } | undefined> {
  return new Promise((resolve, reject) => {
    cluster.start(node, { args, config: {} }, (error, started) => (error === undefined ? resolve(started) : reject(error)));
  });
}

function ask(cluster: LocalCluster, node: string, path: string): Promise<Json> {
  return new Promise((resolve, reject) => {
    cluster.ask(node, { method: 'GET', path }, (error, answer) => (answer === undefined ? reject(error) : resolve(answer)));
  });
}

async function status(cluster: LocalCluster, node: string): Promise<Record<string, Json>> {
  return (await ask(cluster, node, '/status')) as Record<string, Json>;
}

async function seenBy(cluster: LocalCluster, node: string): Promise<Json[]> {
  return (await status(cluster, node))['received'] as Json[];
}

async function received(cluster: LocalCluster, node: string, texts: readonly string[]): Promise<void> {
  await vi.waitUntil(async () => (await seenBy(cluster, node)).length >= texts.length, deadline);
  expect(await seenBy(cluster, node)).toEqual(texts);
}

function sent(connection: Connection, path: string): Promise<Reply> {
  return new Promise((resolve) => connection.send({ method: 'GET', path }, resolve));
}

function describeItem(item: TraceItem): string {
  return item.kind === 'event' ? `${item.event.node} ${item.event.boot}/${item.event.seq} ${item.event.event}` : `gap in ${item.node}`;
}
