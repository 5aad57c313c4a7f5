/** Programs whose descendants leave in every way that an unprivileged process can. Each descendant writes its pid into a file. */
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { deadline, LEAK } from '../../../test/support/wait.ts';
import { createLocalClock, type LocalClock } from './clock.ts';
import { canTrace, createDiskCalls } from './disk-faults.ts';
import { sweepRun } from './guard.ts';
import { type NodeProcess, type SpawnOptions, spawnProcess } from './process.ts';
import { continueTree, stopTrees } from './process-tree.ts';
import { isStopped, readThreadStates, readTracers } from './procfs.ts';
import { SharedMemory } from './shared-memory.ts';
import { completed } from './test-support/system.ts';

const runId = `run-process-tree-${process.pid}`;
let folder: string;
let clock: LocalClock;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'faultline-tree-'));
  clock = createLocalClock();
  writeFileSync(join(folder, 'pids'), '');
  writeFileSync(join(folder, 'child.sh'), `echo $$ >> '${folder}/pids'; exec sleep 600`);
});
afterEach(async () => {
  await sweepRun(runId, new SharedMemory());
  clock.stop();
  rmSync(folder, { recursive: true, force: true });
});

function start(script: string, more: Partial<SpawnOptions> = {}): NodeProcess {
  const command = { file: 'sh', args: ['-c', `cd "$0"; ${script}`, folder] };
  return spawnProcess({ node: 'n1', clock, command, runId, logFile: join(folder, 'log'), heading: 'test', ...more });
}

const written = () => readFileSync(join(folder, 'pids'), 'utf8').split('\n').slice(0, -1).map(Number);
const isAlive = (pid: number) => readThreadStates(pid).some((state) => !'ZX'.includes(state));
const exitOf = (node: NodeProcess) => new Promise((resolve) => node.whenExited(resolve));
const stop = ({ tree }: NodeProcess) => completed((done) => stopTrees([{ name: 'n1', tree }], clock, done));

describe.each([
  ['calls setsid', 'setsid sh child.sh &'],
  ['calls setsid and clears its environment', 'setsid env -i /bin/sh child.sh &'],
  ['is double-forked', '(setsid sh child.sh &);'],
  ['is double-forked, without environment and descriptors', '(setsid env -i /bin/sh child.sh >&- 2>&- &);'],
  ['is double-forked and resets its limits', '(setsid prlimit --locks=unlimited sh child.sh &);'],
  ['loses both marks, but not its parent', 'setsid env -i /usr/bin/prlimit --locks=unlimited /bin/sh child.sh &'],
])('a child that %s', (_, escaping) => {
  let node: NodeProcess;
  let child: number;
  beforeEach(async () => {
    node = start(`${escaping} exec sleep 600`);
    child = await vi.waitUntil(() => written()[0], deadline);
  });

  it('is stopped, resumed and killed with its node, and no other process is', async () => {
    const other = start('exec sleep 600');
    await stop(node);
    expect([isStopped(child), isStopped(other.pid)]).toEqual([true, false]);
    continueTree(node.tree);
    expect(isStopped(child)).toBe(false);
    node.kill();
    await exitOf(node);
    expect([isAlive(child), isAlive(other.pid)], LEAK).toEqual([false, true]);
  });

  it('is found by the run alone, as after a kill of the harness', async () => {
    await sweepRun(runId, new SharedMemory());
    expect(isAlive(child), LEAK).toBe(false);
  });

  it('gets the stop signal once its parent has ended', async () => {
    node.askToEnd('SIGTERM');
    expect(await exitOf(node)).toMatchObject({ signal: 'SIGTERM' });
    expect(isAlive(child), LEAK).toBe(false);
  });
});

describe('children that are born during a fault', () => {
  // dash starts `true` with vfork.
  const forking = `for i in 1 2; do (while :; do (setsid sh -c 'echo $$ >> pids; exec sleep 0.2' &); /bin/true; done) & done; wait`;

  it('are stopped and killed too', async () => {
    const node = start(forking);
    for (let round = 0; round < 15; round += 1) {
      const before = written().length;
      await vi.waitUntil(() => written().length > before, deadline);
      await stop(node);
      expect(written().filter((pid) => isAlive(pid) && !isStopped(pid))).toEqual([]);
      continueTree(node.tree);
    }
    node.kill();
    await exitOf(node);
    expect(written().filter(isAlive)).toEqual([]);
  });

  it.skipIf(canTrace() !== true)('are traced too', async () => {
    const node = start('setsid sh child.sh & while :; do sleep 0.05; done');
    const child = await vi.waitUntil(() => written()[0], deadline);
    const calls = createDiskCalls(
      runId,
      () => node.tree.pids(),
      () => {},
    );
    for (let round = 0; round < 10; round += 1) {
      await completed((done) => calls.set('n1', 'f1', { kind: 'skip' }, done));
      expect(readTracers(child)[0]).toBeGreaterThan(0);
      await completed((done) => calls.set('n1', 'f1', undefined, done));
    }
    expect(readTracers(child)).toEqual([0]);
  });
});

describe('when the first process ends', () => {
  it('a daemon that it left while the node started is the node', async () => {
    let hasLeft = false;
    const node = start('setsid sh child.sh &', { isStarting: () => true, firstExited: () => (hasLeft = true) });
    const child = await vi.waitUntil(() => hasLeft && written()[0], deadline);
    await stop(node);
    expect([isStopped(child), node.exit()]).toEqual([true, undefined]);
    process.kill(child, 'SIGKILL');
    expect(await exitOf(node)).toEqual({ signal: undefined, how: 'the exit of its daemon' });
  });

  it.each([
    ['with an error', 3, true],
    ['after the start, and nothing listens', 0, false],
  ])('%s, the rest is killed', async (_, code, isStarting) => {
    const node = start(`setsid sh child.sh & until [ -s pids ]; do sleep 0.01; done; exit ${code}`, { isStarting: () => isStarting });
    expect(await exitOf(node)).toMatchObject({ how: `exit code ${code}` });
    expect(written().map(isAlive)).toEqual([false]);
  });
});

it.skipIf(!hasProgram('python3'))('the shared memory of a killed node is removed, and that of others stays', async () => {
  const own = `/dev/shm/faultline-test-${process.pid}-own`;
  const foreign = `/dev/shm/faultline-test-${process.pid}-foreign`;
  const program = (files: string[]) => `
import ctypes, mmap, os, time
files = [os.open(name, os.O_CREAT | os.O_RDWR) for name in ${JSON.stringify(files)}]
maps = [os.ftruncate(fd, 4096) or mmap.mmap(fd, 4096) for fd in files]
${files.includes(own) ? "open('pids', 'a').write('%d\\n' % ctypes.CDLL(None).shmget(0, 4096, 0o600))" : 'print(flush=True)'}
time.sleep(600)`;
  const sharedMemory = new SharedMemory();
  const other = spawn('python3', ['-c', program([foreign])]);
  onTestFinished(() => {
    other.kill('SIGKILL');
    for (const file of [own, foreign]) rmSync(file, { force: true });
  });
  await new Promise((resolve) => other.stdout.once('data', resolve));
  writeFileSync(join(folder, 'node.py'), program([own, foreign]));
  const node = start('python3 node.py; true', { sharedMemory });
  await vi.waitUntil(() => written().length > 0, deadline);
  const isListed = () => new RegExp(`^ *0 +${written()[0]} `, 'm').test(readFileSync('/proc/sysvipc/shm', 'latin1'));
  node.kill();
  await exitOf(node);
  expect([isListed(), existsSync(own)]).toEqual([true, true]);
  sharedMemory.remove();
  expect([isListed(), existsSync(own), existsSync(foreign)]).toEqual([false, false, true]);
});
