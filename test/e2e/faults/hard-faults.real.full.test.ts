/** Kills, pauses and power cuts hit the whole node. If they do not, the run is broken. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { localCapabilities } from '../../../src/cluster/local/index.ts';
import type { RunVerdict } from '../../../src/core/index.ts';
import { LEAK } from '../../support/wait.ts';
import { main, makeFolder, processesOf, runBuilt } from '../support/cli.ts';
import { writeSmallSystem } from '../support/small-system.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const canCutPower = localCapabilities().separateDisks?.() === true;
const durable = {
  atStart: `const log = dataFolder + '/log';
    const fd = fs.openSync(log, 'a');
    for (const line of fs.readFileSync(log, 'utf8').split('\\n').slice(0, -1)) store.set(...JSON.parse(line));
    const set = store.set.bind(store);
    store.set = (...entry) => { fs.writeSync(fd, JSON.stringify(entry) + '\\n'); fs.fsyncSync(fd); return set(...entry); }`,
};
const under = (kind: string) => ({
  rate: 200,
  limits: { minOkDuringFaults: 0 },
  nemesis: { schedule: [{ kind, target: 'n1', at: '1s', for: '1s' }] },
});

async function run(name: string) {
  const { code, stdout } = await runBuilt(folder.path, 'run', `${name}.yaml`, '--reporter', 'json');
  const { dir } = JSON.parse(stdout).runs[0];
  return { code, dir, verdict: JSON.parse(readFileSync(join(dir, 'verdict.json'), 'utf8')) as RunVerdict };
}

describe.each([
  ['double-forked into another session', '(setsid env -i "$@" &); exec sleep 600'],
  ['a daemon', 'setsid "$@" &'],
])('a server that is %s', (_, starts) => {
  it.for(['pause', 'kill', 'restart', 'power-cut'])('passes a %s', async (kind, { skip }) => {
    skip(kind === 'power-cut' && !canCutPower, 'power cuts need root');
    writeSmallSystem(folder.path, 'detached', { ...durable, starts }, under(kind));
    const { code, verdict } = await run('detached');
    expect([code, verdict.faults[0]?.state], JSON.stringify(verdict.reason ?? verdict.checkers)).toEqual([0, 'in-force']);
    expect(processesOf(folder.path), LEAK).toEqual([]);
  });
});

describe('a server that is no descendant of its node', () => {
  // As with `docker run`, the node's command only asks for the server, and another process starts it.
  const fields = `launch(start) {
    const { file, args, listens } = small.launch(start);
    const asked = start.dataFolder + '/../asked';
    fs.rmSync(asked, { force: true });
    spawn('sh', ['-c', 'until [ -e "$0" ]; do [ -d "$(dirname "$0")" ] || exit; sleep 0.01; done; exec "$@"', asked, file, ...args], { stdio: ['pipe', 'ignore', 'ignore'] });
    return { file: 'sh', args: ['-c', 'echo $$ > "$0.new"; mv "$0.new" "$0"; exec sleep 600', asked], listens };
  }`;
  const atStart = "process.stdin.on('end', () => process.exit()).resume()";

  /** For the server: the file with the state of its node's command. */
  const stat = `'/proc/' + fs.readFileSync(dataFolder + '/../asked', 'utf8').trim() + '/stat'`;

  it.for([
    ['pause', 'paused'],
    ['kill', 'down'],
    ['power-cut', 'without power'],
  ] as const)('breaks the run at a %s', async ([kind, how], { skip }) => {
    skip(kind === 'power-cut' && !canCutPower, 'power cuts need root');
    // Many slow clients: those whose request meets the cut itself hang, and the others must still have their connections afterwards.
    const load = { concurrency: 20, rate: 20, timeLimit: '8s', nemesis: { schedule: [{ kind, target: 'n1', at: '3s', for: '3s' }] } };
    writeSmallSystem(folder.path, 'outside', { atStart, fields }, { ...under(kind), ...load });
    const { code, verdict } = await run('outside');
    expect([code, verdict.code, verdict.faults[0]?.state]).toEqual([255, 'fault-failed', 'missing']);
    expect(verdict.reason).toContain(`n1 answered a request that was sent while it was ${how}`);
  });

  /** Clears the store at each operation while the condition holds. */
  const forgets = (condition: string) => ({ atStart, fields, atOperation: `if (${condition}) store.clear()` });

  it('is not convicted of what it does during the fault, also if the run is checked again', async () => {
    // The server sees that its node's command is stopped, and answers reads with a value that nobody wrote.
    const isPaused = `/\\) T /.test(fs.readFileSync(${stat}, 'utf8'))`;
    const lying = {
      atStart,
      fields: fields,
      atOperation: `if (${isPaused}) store.get = () => 'wrong'`,
    };
    // Writes would be the first to reveal the failed fault, so there are hardly any.
    const workload = { name: 'register', keys: 1, mix: { read: 1000, write: 1 } };
    writeSmallSystem(folder.path, 'outside', lying, { ...under('pause'), workload, concurrency: 6 });
    const { code, verdict, dir } = await run('outside');
    expect([code, verdict.checkers['linearizability']]).toEqual([
      255,
      { verdict: 'unknown', reason: 'what it found may be a consequence of the fault that failed' },
    ]);
    expect((await runBuilt(folder.path, 'check', dir)).code).toBe(255);
  });

  it('is still convicted of writes that it lost before', async () => {
    writeSmallSystem(folder.path, 'outside', forgets('count < 40 && count % 4 === 0'), {
      ...under('pause'),
      concurrency: 1,
      timeLimit: '6s',
      nemesis: { schedule: [{ kind: 'pause', target: 'n1', at: '4s', for: '1s' }] },
    });
    const { code, verdict } = await run('outside');
    expect([code, verdict.code]).toEqual([1, 'fault-failed']);
  });

  it('is refused by doctor', async () => {
    // This server ends with its node's command, so only a pause misses it.
    const follows = `${atStart}; ${durable.atStart}; const stat = ${stat}; setInterval(() => fs.existsSync(stat) || process.exit(), 5)`;
    writeSmallSystem(folder.path, 'outside', { atStart: follows, fields: `${fields}, operations: ['read', 'write']` });
    const { code, stdout } = await runBuilt(folder.path, 'doctor', '--system', './outside.mjs', '--nodes', '1');
    expect(code).toBe(255);
    expect(stdout).toMatch(/^no +pause affects the nodes.*\n +A fault failed: n1 answered a request that was sent while it was paused/m);
  });
});

it('a client that answers from elsewhere is no evidence that a fault failed', async () => {
  const fields = `client() {
    const store = new Map();
    return { abandon() {}, close() {}, attempt(node, { f, key, value }, identity, done) {
      if (f === 'write') store.set(key, value);
      setImmediate(done, ok(store.get(key) ?? null));
    } };
  }`;
  writeSmallSystem(folder.path, 'cache', { fields }, { ...under('pause'), concurrency: 1 });
  expect((await run('cache')).code).toBe(0);
});

it.skipIf(localCapabilities().can('slow-disk') !== true)('doctor finds out by trying that strace may not attach', async () => {
  // A process has only one tracer, so below `strace -f` attaching is forbidden, as it is under Yama.
  const { stdout } = spawnSync('strace', ['-f', '-o', '/dev/null', '-e', 'trace=none', process.execPath, main, 'doctor'], {
    encoding: 'utf8',
  });
  expect(stdout).toMatch(
    /^no +fault failed-fsync: .*strace may not attach to a running process here .*Operation not permitted.*ptrace_scope/m,
  );
});

it.skipIf(!canCutPower)('doctor finds out by trying that root without CAP_SYS_ADMIN cannot cut the power of a third-party program', () => {
  const doctor = (...wrapper: string[]) => spawnSync('env', [...wrapper, process.execPath, main, 'doctor'], { encoding: 'utf8' }).stdout;
  expect(doctor()).toMatch(/^ok +fault power-cut of third-party programs$/m);
  expect(doctor('setpriv', '--bounding-set=-sys_admin', '--inh-caps=-sys_admin')).toMatch(
    /^no +fault power-cut of third-party programs: .*CAP_SYS_ADMIN/m,
  );
});
