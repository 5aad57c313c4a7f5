import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { describeUntested } from '../../../src/core/index.ts';
import { until } from '../support/cli.ts';
import { etcdProgram, hasLab, type Lab, type LabProgram, startLab } from '../support/lab.ts';
import { makeProject } from '../support/own-project.ts';
import {
  addForeignState,
  askEtcd,
  attachInLab,
  type BuiltInFault,
  CLIENT_PORT,
  countOwnKeys,
  damageOn,
  FOREIGN_KEY,
  type Mishap,
  raftModule,
  raftProgram,
  startLongFault,
  writeAttachFile,
} from './support/attached-lab.ts';

const { path: cwd, remove } = makeProject();
afterAll(remove);

const lastVerdict = () => JSON.parse(readFileSync(join(cwd, 'results/latest/verdict.json'), 'utf8'));

describe.for(['ssh', 'podman'] as const)('etcd over %s', (transport) => {
  if (!hasLab(transport)) return void it.skip('needs the lab', () => {});
  let lab: Lab;
  let rules: string;

  beforeAll(async () => {
    lab = await startLab({ transport, program: etcdProgram });
    await addForeignState(lab);
    rules = await lab.on('n1', 'nft list ruleset');
  });
  afterAll(() => lab?.stop());

  async function expectWhole(): Promise<void> {
    for (const node of lab.nodes) {
      await expect.poll(() => lab.on(node, 'nft list ruleset; ls -d /run/faultline 2>&- || true'), { interval: 200 }).toBe(rules);
      await until(`an answer of ${node}`, async () => (await askEtcd(lab, node, 'kv/range', FOREIGN_KEY)) !== undefined);
    }
    const { kvs } = JSON.parse((await askEtcd(lab, 'n1', 'kv/range', FOREIGN_KEY)) ?? '');
    expect(kvs).toMatchObject([{ value: btoa('foreign'), version: '1' }]);
  }

  async function during(kind: BuiltInFault) {
    const run = await startLongFault(lab, cwd, kind);
    onTestFinished(() => void run.child.kill('SIGKILL'));
    return run;
  }

  it('passes two default runs on the same data, with every fault proven', { timeout: 900_000 }, async () => {
    writeAttachFile(cwd, lab);
    for (const seed of ['1', '2']) {
      const { code, stdout, stderr } = await attachInLab(lab, cwd, 'run', '--system', 'etcd', '--seed', seed).ended;
      expect(code, stdout + stderr).toBe(0);
      const proofs = lastVerdict().faults.map(({ kind, state }: { kind: string; state: string }) => `${kind} ${state}`);
      expect(new Set(proofs.filter((proof: string) => !proof.endsWith('merged')))).toEqual(
        new Set(['partition in-force', 'kill in-force', 'pause in-force']),
      );
      expect(lastVerdict().checkers.crashes).toEqual({ verdict: 'valid' });
      expect(stdout).toMatch(/not tested .*scenarios/);
      expect(describeUntested(lastVerdict().goals)).toMatch(/the scenarios .*split-vote/);
    }
    await expectWhole();
  });

  const mishaps = (['SIGKILL', 'SIGSTOP', 'a cut connection'] as const).flatMap((mishap) =>
    (['partition', 'pause', 'kill'] as const).map((kind): [Mishap, BuiltInFault] => [mishap, kind]),
  );
  // The tests of hosts try each of these over both transports.
  it.for(transport === 'ssh' ? mishaps : mishaps.slice(0, 1))('is whole again after %s during a %s', async ([mishap, kind]) => {
    const { child, ended } = await during(kind);
    if (mishap === 'a cut connection') for (const node of lab.nodes) await lab.cut(node);
    else child.kill(mishap);
    for (const node of lab.nodes) await until(`${node} to be whole`, async () => (await damageOn(lab, node)) === '');
    if (mishap === 'SIGSTOP') child.kill('SIGCONT');
    const { code, stdout } = await ended;
    if (mishap === 'a cut connection') for (const node of lab.nodes) await lab.mend(node);
    if (mishap !== 'SIGKILL') expect([code, stdout]).toEqual([255, expect.stringContaining('BROKEN  Faultline lost control')]);
    await expectWhole();
  });

  if (transport !== 'ssh') return;

  it('refuses a second run', async () => {
    const first = await during('partition');
    const second = await attachInLab(lab, cwd, 'run', 'long.yaml').ended;
    expect([second.code, second.stdout]).toEqual([254, expect.stringMatching(/lab\.yaml: .*the host of n\d/)]);
    expect(await damageOn(lab, 'n1')).toBe('partition');
    first.child.kill('SIGINT');
    await first.ended;
    await expectWhole();
  });

  it.for<[string, (lab: Lab) => object, RegExp]>([
    ['another mark', () => ({ name: 'staging' }), /the host of n1.*staging/s],
    ['a host that cannot be reached', ({ exec }) => ({ exec: `${exec.replace('{node}', '-p 1 {node}')}` }), /cannot reach the host of n1/],
    ['a wrong pid', () => ({ pid: 'echo 0' }), /`pid` names no running process/],
    [
      'addresses of other nodes',
      ({ addresses: { n1, n2 } }) => ({ nodes: { n1: `${n2}:${CLIENT_PORT}`, n2: `${n1}:${CLIENT_PORT}` } }),
      /n1 at .* answered while its process was paused/,
    ],
  ])('refuses %s before the first write', async ([, keysOf, message]) => {
    const keysBefore = await countOwnKeys(lab);
    writeAttachFile(cwd, lab, keysOf(lab));
    const { code, stdout } = await attachInLab(lab, cwd, 'run', '--system', 'etcd').ended;
    expect([code, stdout]).toEqual([254, expect.stringMatching(message)]);
    expect(await countOwnKeys(lab)).toBe(keysBefore);
    await expectWhole();
  });

  it('refuses partitions on a host without a working nft before the first write, and a default run leaves them out', async () => {
    const keysBefore = await countOwnKeys(lab);
    writeAttachFile(cwd, lab);
    await lab.on('n2', 'mount --bind /bin/false /usr/sbin/nft');
    const asked = await attachInLab(lab, cwd, 'run', '--system', 'etcd', '--nemesis', 'partition-leader').ended;
    const keysAfterRefusal = await countOwnKeys(lab);
    const usual = await attachInLab(lab, cwd, 'run', '--system', 'etcd', '--time-limit', '10s').ended;
    await lab.on('n2', 'umount /usr/sbin/nft');
    expect([asked.code, asked.stdout + asked.stderr]).toEqual([254, expect.stringMatching(/`nft`.* does not work on the host of n2/)]);
    expect(keysAfterRefusal).toBe(keysBefore);
    expect([usual.code, usual.stdout]).toEqual([0, expect.stringMatching(/not tested .*partitions of the cluster.*the host of n2/)]);
    expect(lastVerdict().faults.map(({ kind }: { kind: string }) => kind)).not.toContain('partition');
    await expectWhole();
  });

  it('reports a process that ends by itself, although its supervisor starts it again', async () => {
    const { child, ended } = await during('partition');
    await lab.on('n2', 'kill -KILL $(cat /run/node.pid)');
    await until('the crash', () => readFileSync(join(cwd, 'results/latest/history.jsonl'), 'utf8').includes('node-died'));
    child.kill('SIGINT');
    expect(await ended).toMatchObject({ code: 1, stdout: expect.stringMatching(/VIOLATION.*n2/) });
    await expectWhole();
  });

  it('ends a kill when a supervisor starts the node again', async () => {
    writeAttachFile(cwd, lab, { kill: undefined, start: 'true' });
    const schedule = [{ kind: 'kill', target: 'leader', at: '500ms', for: '5m' }];
    const suite = {
      name: 'supervised',
      system: 'etcd',
      workload: 'register',
      timeLimit: '10s',
      limits: { minOkDuringFaults: 0 },
      nemesis: { schedule },
    };
    writeFileSync(join(cwd, 'supervised.yaml'), JSON.stringify(suite));
    const { code, stdout } = await attachInLab(lab, cwd, 'run', 'supervised.yaml').ended;
    expect([code, stdout]).toEqual([0, expect.stringMatching(/something else started n\d again after a kill/)]);
    const history = readFileSync(join(cwd, 'results/latest/history.jsonl'), 'utf8');
    expect(history.indexOf('"fault-end"')).toBeLessThan(history.indexOf('"heal"'));
    await expectWhole();
  });
});

describe.skipIf(!hasLab('ssh'))('a Raft store over ssh', () => {
  async function runOn(bug: string | undefined) {
    const lab = await startLab({ transport: 'ssh', program: raftProgram(bug) });
    onTestFinished(() => lab.stop());
    writeFileSync(join(cwd, 'store.mjs'), raftModule);
    writeAttachFile(cwd, lab);
    const args = ['--system', './store.mjs', '--scenario', 'deposed-leader', '--stop-on-violation'];
    return attachInLab(lab, cwd, 'run', ...args, '--time-limit', bug === undefined ? '10s' : '40s').ended;
  }

  it('passes', async () => expect(await runOn(undefined)).toMatchObject({ code: 0 }));

  it('is not blamed by doctor if a node comes back on another port', async () => {
    const choosePort = `port=${CLIENT_PORT}; [ -d /run/raft ] && port=${CLIENT_PORT + 100}`;
    const program: LabProgram = (...args) => `${choosePort}; ${raftProgram()(...args).replace(`port ${CLIENT_PORT}`, 'port $port')}`;
    const lab = await startLab({ transport: 'ssh', program });
    onTestFinished(() => lab.stop());
    writeFileSync(join(cwd, 'store.mjs'), raftModule);
    writeAttachFile(cwd, lab);
    const { code, stdout } = await attachInLab(lab, cwd, 'doctor', '--system', './store.mjs', '--ready-timeout', '15s').ended;
    expect([code, stdout]).toEqual([255, expect.stringMatching(/no +a node comes back after kill.*has the address that lab\.yaml gives/s)]);
    expect(stdout).not.toContain('finding');
  });

  it('is caught if its deposed leader answers reads', async () => {
    const { code, stdout } = await runOn('leader-read-unconfirmed');
    expect([code, stdout]).toEqual([1, expect.stringMatching(/VIOLATION.*[Ss]tale read/)]);
    expect(stdout).not.toContain('faultline shrink');
  });
});
