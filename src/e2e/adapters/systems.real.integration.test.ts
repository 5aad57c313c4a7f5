import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { testNode } from '../../../nodes/adapters/maelstrom/test-runs.ts';
import { systems } from '../../../nodes/index.ts';
import { debianPython, hasProgram } from '../../../nodes/test-programs.ts';
import { localCapabilities } from '../../cluster/local/index.ts';
import { defaultWorkloadOf } from '../../core/index.ts';
import { resolved } from '../../system/test-resolve.ts';
import { makeFolder, runBuilt } from '../support/test-cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

/** What our modules for programs of others need. */
const programs = {
  etcd: hasProgram('etcd'),
  redis: hasProgram('redis-server'),
  nats: hasProgram('nats-server'),
  ovsdb: hasProgram('ovsdb-server'),
  pysyncobj: hasProgram(debianPython, ['-c', 'import pysyncobj']),
};

// The other tests of real processes use Raft. Programs of others have tests of their own below, or in `own-addresses`.
const others = [...systems.keys()].filter((name) => name !== 'raft' && !Object.hasOwn(programs, name) && !systems.get(name)?.ports);

it.concurrent.each(others)('%s works as real processes', async (name) => {
  // Other tests keep the machine busy. These systems take a node for dead, or for a liar, that does not answer in time.
  const timeoutFactor: Readonly<Record<string, object>> = { bully: { timeoutMs: 6000 }, pbft: { requestTimeoutMs: 6000 } };
  const config = name === 'maelstrom' ? { binary: testNode } : (timeoutFactor[name] ?? {});
  const workload = defaultWorkloadOf(resolved(systems.get(name) ?? {})) ?? 'kv';
  const suite = {
    name,
    system: name,
    workload,
    nodes: systems.get(name)?.maxNodes ?? 4,
    rate: 40,
    timeLimit: '6s',
    nemesis: { schedule: [] },
    config,
  };
  writeFileSync(join(folder.path, `${name}.yaml`), JSON.stringify(suite));
  const result = await runBuilt(folder.path, 'run', `${name}.yaml`, '--seed', '1', '--results', name);
  expect(result, result.stdout + result.stderr).toMatchObject({ code: 0 });
});

describe.skipIf(!programs.etcd)('etcd, an unmodified program', () => {
  const cut = { kind: 'partition', shape: 'isolate', target: 'leader', at: '1s', for: '4s' };
  const suite = { system: 'etcd', nodes: 3, workload: 'register', rate: 100, timeLimit: '6s', nemesis: { schedule: [cut] } };

  it.concurrent('is linearizable while its leader is cut off', async () => {
    writeFileSync(join(folder.path, 'right.yaml'), JSON.stringify({ name: 'right', ...suite }));
    const result = await runBuilt(folder.path, 'run', 'right.yaml', '--seed', '1', '--results', 'right', '--verbose');
    expect(result, result.stdout + result.stderr).toMatchObject({ code: 0, stdout: expect.stringContaining('1 of 1 in force') });
    expect(result.stdout).toMatch(/rules evaluated: election-safety, log-matching, state-machine-safety/);
  });

  it.concurrent('answers with old values if clients ask for serializable reads', async () => {
    writeFileSync(join(folder.path, 'stale.yaml'), JSON.stringify({ name: 'stale', ...suite, config: { serializableReads: true } }));
    const result = await runBuilt(folder.path, 'run', 'stale.yaml', '--seed', '1', '--results', 'stale');
    expect(result, result.stdout + result.stderr).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/with an old value|missed an acknowledged write/),
    });
  });
});

describe.skipIf(!programs.redis)('Redis with Sentinel, an unmodified program', () => {
  const suite = { system: 'redis', workload: 'register', rate: 100 };

  it.concurrent('loses acknowledged writes if its primary is cut off and replaced', async () => {
    const result = await runBuilt(folder.path, 'run', '--system', 'redis', '--plan', 'failover', '--seed', '1', '--results', 'cut');
    expect(result, result.stdout + result.stderr).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/VIOLATION .* lost a write that n\d had acknowledged/),
    });
  });

  it.concurrent.each([
    ['total-queue', 'lost-enqueue'],
    ['kafka', 'conflicting-offset'],
  ])('passes %s while a replica is killed, and breaks %s in a failover', async (workload, rule) => {
    const run = (name: string, ...args: string[]) =>
      runBuilt(folder.path, 'run', ...args, '--seed', '1', '--results', `${workload}-${name}`, '--reporter', 'json');
    // Four clusters share the machine, and their speed is not what is tested.
    const limits = { minOkDuringFaults: 5 };
    const written = (name: string, timeLimit: string, fault: object, more = {}) => {
      const own = {
        name,
        ...suite,
        workload,
        nodes: 3,
        timeLimit,
        settle: '3s',
        limits,
        ...more,
        nemesis: { schedule: [{ at: '1s', ...fault }] },
      };
      writeFileSync(join(folder.path, `${workload}-${name}.yaml`), JSON.stringify(own));
      return `${workload}-${name}.yaml`;
    };
    // On a busy machine, Sentinel would replace a primary that is only slow, and a dequeue that timed out would leave the result open.
    const patient = { config: { downAfterMs: 15_000 }, attemptTimeout: '15s', operationTimeout: '15s' };
    const [kept, cut] = await Promise.all([
      run('kept', written('kept', '4s', { kind: 'kill', target: 'follower', for: '500ms' }, patient)),
      run('cut', written('cut', '10s', { kind: 'partition', shape: 'isolate', target: 'leader', for: '8s' })),
    ]);
    expect(kept, kept.stdout + kept.stderr).toMatchObject({ code: 0 });
    expect(JSON.parse(cut.stdout).runs, cut.stdout).toMatchObject([{ outcome: 'violation', leading: { checker: workload, rule } }]);
  });

  it.concurrent('loses nothing as a single instance that syncs each write', async () => {
    const kill = { kind: 'kill', target: 'one', at: '1s', for: '500ms' };
    writeFileSync(
      join(folder.path, 'single.yaml'),
      JSON.stringify({
        name: 'single',
        ...suite,
        nodes: 1,
        timeLimit: '4s',
        limits: { minOkDuringFaults: 0 },
        nemesis: { schedule: [kill] },
      }),
    );
    const result = await runBuilt(folder.path, 'run', 'single.yaml', '--seed', '1', '--results', 'single');
    expect(result, result.stdout + result.stderr).toMatchObject({ code: 0, stdout: expect.stringContaining('1 of 1 in force') });
  });
});

it.skipIf(!programs.nats || localCapabilities().separateDisks?.() !== true)(
  'NATS JetStream loses it if all nodes lose power',
  { concurrent: true },
  async () => {
    const result = await runBuilt(folder.path, 'run', '--system', 'nats', '--plan', 'power-cuts', '--seed', '1', '--results', 'nats-power');
    expect(result, result.stdout + result.stderr).toMatchObject({ code: 1, stdout: expect.stringContaining('all 3 nodes lost power') });
  },
);

const calm = [
  // Old versions carry out conditional writes twice.
  { system: 'nats', workload: { name: 'kv', mix: { get: 50, put: 50 } } },
  { system: 'ovsdb', workload: 'kv' },
  { system: 'pysyncobj', workload: 'kv', config: { python: debianPython } },
] as const;

it.each(calm.filter(({ system }) => programs[system]))(
  '$system works as real processes',
  { concurrent: true },
  async ({ system, ...more }) => {
    const suite = { name: system, system, ...more, nodes: 3, rate: 60, timeLimit: '3s', nemesis: 'none' };
    writeFileSync(join(folder.path, `${system}.yaml`), JSON.stringify(suite));
    const result = await runBuilt(folder.path, 'run', `${system}.yaml`, '--seed', '1', '--results', system, '--verbose');
    expect(result, result.stdout + result.stderr).toMatchObject({ code: 0 });
    if (system === 'ovsdb') expect(result.stdout).toMatch(/rules evaluated: election-safety, log-matching, state-machine-safety/);
  },
);
