/** Third-party stores under faults, each with its control. `default-runs` has every system without faults. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { localCapabilities } from '../../../src/cluster/local/index.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

/** What our modules for programs of others need. */
const programs = {
  etcd: hasProgram('etcd'),
  redis: hasProgram('redis-server'),
  nats: hasProgram('nats-server'),
};

describe.skipIf(!programs.etcd)('etcd, an unmodified program', () => {
  const cut = { kind: 'partition', shape: 'isolate', target: 'leader', at: '1s', for: '4s' };
  const suite = { system: 'etcd', nodes: 3, workload: 'register', rate: 100, timeLimit: '6s', nemesis: { schedule: [cut] } };

  it('is linearizable while its leader is cut off', async () => {
    writeFileSync(join(folder.path, 'right.yaml'), JSON.stringify({ name: 'right', ...suite }));
    const result = await runBuilt(folder.path, 'run', 'right.yaml', '--seed', '1', '--results', 'right', '--verbose');
    expect(result, result.stdout + result.stderr).toMatchObject({ code: 0, stdout: expect.stringContaining('under 1 fault\n') });
    expect(result.stdout).toMatch(/rules evaluated: election-safety, log-matching, state-machine-safety/);
  });

  it('answers with old values if clients ask for serializable reads', async () => {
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

  it('loses acknowledged writes if its primary is cut off and replaced', async () => {
    const failover = ['--system', 'redis', '--plan', 'failover', '--seed', '1'];
    const result = await runBuilt(folder.path, 'run', ...failover, '--results', 'cut', '--verbose');
    // While there are two primaries, a stale read may come first and get the headline.
    expect(result, result.stdout + result.stderr).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/Lost write: key \w+ lost a write that n\d had acknowledged/),
    });
  });

  describe.each([
    ['total-queue', 'lost-enqueue'],
    ['kafka', 'conflicting-offset'],
  ])('with the workload %s', (workload, rule) => {
    function runUnder(fault: object, settings: object) {
      const nemesis = { schedule: [{ at: '1s', ...fault }] };
      const own = { name: workload, ...suite, workload, nodes: 3, settle: '3s', limits: { minOkDuringFaults: 5 }, nemesis, ...settings };
      writeFileSync(join(folder.path, `${workload}.yaml`), JSON.stringify(own));
      return runBuilt(folder.path, 'run', `${workload}.yaml`, '--seed', '1', '--reporter', 'json');
    }

    it('passes while a replica is killed', async () => {
      // On a busy machine, Sentinel would replace a primary that is only slow, and a dequeue that timed out would leave the result open.
      const patient = { config: { downAfterMs: 15_000 }, attemptTimeout: '15s', operationTimeout: '15s' };
      const result = await runUnder({ kind: 'kill', target: 'follower', for: '500ms' }, { timeLimit: '4s', ...patient });
      expect(result, result.stdout + result.stderr).toMatchObject({ code: 0 });
    });

    it(`breaks the rule ${rule} in a failover`, async () => {
      const { stdout } = await runUnder({ kind: 'partition', shape: 'isolate', target: 'leader', for: '8s' }, { timeLimit: '10s' });
      expect(JSON.parse(stdout).runs, stdout).toMatchObject([{ outcome: 'violation', leading: { checker: workload, rule } }]);
    });
  });

  it('loses nothing as a single instance that syncs each write', async () => {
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
    expect(result, result.stdout + result.stderr).toMatchObject({ code: 0, stdout: expect.stringContaining('under 1 fault\n') });
  });
});

it.skipIf(!programs.nats || localCapabilities().separateDisks?.() !== true)('NATS JetStream loses it if all nodes lose power', async () => {
  const result = await runBuilt(folder.path, 'run', '--system', 'nats', '--plan', 'power-cuts', '--seed', '1', '--results', 'nats-power');
  expect(result, result.stdout + result.stderr).toMatchObject({ code: 1, stdout: expect.stringContaining('all 3 nodes lost power') });
});
