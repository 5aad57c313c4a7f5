import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { until } from '../support/cli.ts';
import { makeProject } from '../support/own-project.ts';
import { type BuiltInFault, FOREIGN_KEY } from './support/attached-lab.ts';
import { clientAddressOf, type EngineLab, GATEWAY, hasEngineLab, NODES, startEngineLab, writeEngineFile } from './support/engine-lab.ts';

const { path: cwd, remove } = makeProject();
const kinds: BuiltInFault[] = ['partition', 'pause', 'kill'];
const readResult = (name: string): string => readFileSync(join(cwd, 'results/latest', name), 'utf8');
const proofs = (): string[] =>
  JSON.parse(readResult('verdict.json')).faults.map(({ kind, state }: { kind: string; state: string }) => `${kind} ${state}`);

const localReads = {
  config: { serializableReads: true },
  timeLimit: '20s',
  nemesis: { schedule: [0, 1, 2].map((i) => ({ kind: 'partition', shape: 'isolate', target: 'leader', at: `${1 + 6 * i}s`, for: '5s' })) },
};

/** The keys of a service that can be a host, and those of its attach file. */
const tools = { image: 'localhost/etcd-tools', cap_add: ['NET_ADMIN'] };
const byExec = { engine: undefined, container: undefined, exec: 'podman exec -i etcd-{node}-1', pid: 'pidof etcd', start: 'true' };

describe.skipIf(!hasEngineLab())('etcd under Compose', { timeout: 900_000 }, () => {
  let lab: EngineLab;

  beforeAll(async () => {
    lab = await startEngineLab(cwd);
  });
  afterAll(async () => {
    await lab?.stop();
    remove();
  });

  function startSuite(suite: object, ...args: string[]) {
    const usual = { name: 'lab', system: 'etcd', workload: 'register', rate: 40, timeLimit: '6s', limits: { minOkDuringFaults: 0 } };
    writeFileSync(join(cwd, 'suite.yaml'), JSON.stringify({ ...usual, ...suite }));
    rmSync(join(cwd, 'results/latest'), { force: true });
    const run = lab.attach('run', 'suite.yaml', '--seed', '1', ...args);
    onTestFinished(() => void run.kill('KILL'));
    return run;
  }

  const untilRecorded = (text: string) => expect.poll(() => readResult('history.jsonl'), { timeout: 60_000, interval: 50 }).toContain(text);

  /** Resolves while n1 has that fault. */
  async function during(kind: BuiltInFault, seconds = 300) {
    const schedule = [{ kind, ...(kind === 'partition' && { shape: 'isolate' }), target: 'n1', at: '500ms', for: `${seconds}s` }];
    const run = startSuite({ timeLimit: `${seconds + 1}s`, nemesis: { schedule } });
    await untilRecorded('fault-begin');
    await until(`the ${kind}`, async () => (await lab.damageOn('n1')) === kind);
    return run;
  }

  const pidOf = (container: string): string => `$(podman inspect --format {{.State.Pid}} ${container})`;
  const endContainer = (node: string) => lab.output(`kill -KILL ${pidOf(`etcd-${node}-1`)}`);

  async function expectWhole(): Promise<void> {
    const leftovers = `ls -d /run/faultline* 2> /dev/null; pgrep -af '[a]gent.sh'; true`;
    await expect.poll(() => lab.output(leftovers), { interval: 200 }).toBe('');
    for (const node of NODES) {
      await until(`an answer of ${node}`, async () => (await lab.askEtcd(node, 'kv/range', FOREIGN_KEY)) !== undefined);
      expect(await lab.output(`nsenter --net --target ${pidOf(`etcd-${node}-1`)} nft list ruleset`)).toBe('');
      expect(await lab.output(`ls -d /tmp/faultline-lock-$(podman inspect --format {{.Id}} etcd-${node}-1) 2> /dev/null; true`)).toBe('');
    }
  }

  describe('in an image without a shell', () => {
    beforeAll(() => lab.deployEtcd());

    it('passes two default runs, with every fault proven and each line of the logs once', async () => {
      writeEngineFile(cwd);
      for (const seed of ['1', '2']) {
        const { code, stdout, stderr } = await lab.attach('run', '--system', 'etcd', '--seed', seed).ended;
        expect(code, stdout + stderr).toBe(0);
        expect(new Set(proofs().filter((proof) => !proof.endsWith('merged')))).toEqual(new Set(kinds.map((kind) => `${kind} in-force`)));
        expect(stdout).not.toContain('is incomplete');
      }
      const count = (log: string): number => log.split('"starting an etcd server"').length - 1;
      const log = readResult('logs/n1.log');
      expect(count(log)).toBeGreaterThan(0);
      expect(count(log)).toBe(readResult('history.jsonl').match(/"boots":\{[^}]*"n1"/g)?.length);
      await expectWhole();
    });

    it('finds the stale reads of members that answer from their own copies', async () => {
      writeEngineFile(cwd);
      const { code, stdout } = await startSuite(localReads, '--stop-on-violation').ended;
      expect([code, stdout]).toEqual([1, expect.stringMatching(/VIOLATION +Stale read/)]);
    });

    it('takes a partition from stopped containers as part of their outage', async () => {
      writeEngineFile(cwd);
      const kills = ['n2', 'n3'].map((target) => ({ kind: 'kill', target, at: '500ms', for: '6s' }));
      const schedule = [...kills, { kind: 'partition', shape: 'isolate', target: 'n1', at: '4s', for: '500ms' }];
      expect(await startSuite({ timeLimit: '8s', nemesis: { schedule } }).ended).toMatchObject({ code: 0 });
      expect(proofs()).toEqual(['kill in-force', 'kill in-force', 'partition merged']);
    });

    it('keeps a partition of a container that starts with another address', async () => {
      writeEngineFile(cwd);
      const partition = { kind: 'partition', shape: 'isolate', target: 'n1', at: '500ms', for: '5m' };
      const run = startSuite({ timeLimit: '6m', nemesis: { schedule: [partition, { kind: 'kill', target: 'n2', at: '1s', for: '1s' }] } });
      const addressOfN2 = () => lab.output(`podman inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' etcd-n2-1`);
      const before = await addressOfN2();
      await untilRecorded('"boots":{"n2":2}');
      const after = await addressOfN2();
      expect(after).not.toBe(before);
      expect(await lab.output(`nsenter --net --target ${pidOf('etcd-n1-1')} nft list ruleset`)).toMatch(new RegExp(`${after}\\b.*drop`));
      expect(await lab.damageOn('n2')).toBe('partition');
      await run.kill('INT');
      await run.ended;
      await expectWhole();
    });

    it.for(kinds)('is whole again after SIGKILL of the harness during a %s', async (kind) => {
      writeEngineFile(cwd);
      await (await during(kind)).kill('KILL');
      await expectWhole();
    });

    it.for(kinds)('is whole again after the end of a container during a %s, which is a crash', async (kind) => {
      writeEngineFile(cwd);
      const { ended } = await during(kind, 5);
      const victim = kind === 'kill' ? 'n2' : 'n1';
      await endContainer(victim);
      expect(await ended).toMatchObject({ code: 1, stdout: expect.stringContaining(`A node crashed: ${victim}`) });
      await expectWhole();
    });

    it.for<[BuiltInFault, RegExp]>([
      ['partition', /nsenter .*etcd-n\d-1\) nft delete table inet faultline/],
      ['pause', /kill -CONT \d+/],
      ['kill', /podman start etcd-n1-1/],
    ])('names the undo of a %s if all our processes there are killed, and the next run does it', async ([kind, command]) => {
      writeEngineFile(cwd);
      const { ended } = await during(kind);
      const agents = '$(pgrep -x sh -P $(cat harness-*.pid | xargs | tr " " ,))';
      await lab.run(`all="${agents} $(pgrep -f '[a]gent.sh')"; kill -STOP $all; kill -KILL $all`);
      expect(await ended).toMatchObject({ code: 255, stdout: expect.stringMatching(command) });
      expect(await lab.damageOn('n1')).toBe(kind);
      const { code, stdout } = await startSuite({ timeLimit: '2s', nemesis: 'none' }).ended;
      expect([code, stdout]).toEqual([0, expect.stringMatching(/an earlier run had left faults on n1/)]);
      await expectWhole();
    });

    it('lets an engine pause that can, and undoes that before a kill and after SIGKILL of the harness', async () => {
      copyFileSync(new URL('./support/pausing-engine.sh', import.meta.url), join(cwd, 'engine.sh'));
      writeEngineFile(cwd, { engine: 'sh engine.sh' });
      const schedule = [
        { kind: 'pause', target: 'n2', at: '500ms', for: '4s' },
        { kind: 'kill', target: 'n2', at: '3s', for: '1s' },
      ];
      const { code, stdout } = await startSuite({ nemesis: { schedule } }).ended;
      expect(code, stdout).toBe(0);
      expect(proofs()).toEqual(['pause in-force', 'kill in-force']);
      // One for the trial of each node, and the fault.
      expect(await lab.output('wc -l < pauses')).toBe('4');
      await (await during('pause')).kill('KILL');
      await expectWhole();
      expect(await lab.output('ls /run')).not.toContain('paused');
    });

    it('refuses a second run', async () => {
      writeEngineFile(cwd);
      const first = await during('partition');
      const { code, stdout } = await lab.attach('run', 'suite.yaml').ended;
      expect([code, stdout]).toEqual([254, expect.stringMatching(/the container etcd-n\d-1: the run .* holds this host/)]);
      expect(await lab.damageOn('n1')).toBe('partition');
      await first.kill('INT');
      await first.ended;
      await expectWhole();
    });

    it.for<[string, object, RegExp]>([
      ['another label', { name: 'staging' }, /etcd-n1-1 is not marked as "staging": its label faultline-target is "lab"/],
      ['an unknown container', { container: 'other-{node}' }, /the container other-n1: the engine does not know it/],
      ['an engine that is not installed', { engine: 'no-such-engine' }, /no-such-engine.*not found/s],
      [
        'addresses of other nodes',
        { nodes: { n1: clientAddressOf('n2'), n2: clientAddressOf('n1') } },
        /answered while its process was paused/,
      ],
    ])('refuses %s before the first write', async ([, keys, message]) => {
      const revision = async () => JSON.parse((await lab.askEtcd('n1', 'kv/range', FOREIGN_KEY)) ?? '').header.revision;
      await expectWhole();
      const before = await revision();
      writeEngineFile(cwd, keys);
      const { code, stdout } = await lab.attach('run', '--system', 'etcd').ended;
      expect([code, stdout]).toEqual([254, expect.stringMatching(message)]);
      await expectWhole();
      expect(await revision()).toBe(before);
    });
  });

  it('reports a crash under a restart policy, and not its own kills', async () => {
    await lab.deployEtcd(() => ({ restart: 'always' }));
    writeEngineFile(cwd);
    const schedule = [{ kind: 'kill', target: 'n1', at: '500ms', for: '2s' }];
    expect(await startSuite({ nemesis: { schedule } }).ended).toMatchObject({ code: 0 });
    const { ended } = await during('partition', 5);
    await endContainer('n2');
    expect(await ended).toMatchObject({ code: 1, stdout: expect.stringContaining('A node crashed: n2') });
    await expectWhole();
  });

  describe('whose members dial published ports', () => {
    const peerPortOf = (node: string): string => `2380${node.slice(1)}`;
    const withTools = (node: string) => ({
      ...tools,
      init: true,
      ports: [`${clientAddressOf(node)}:2379`, `${peerPortOf(node)}:2380`],
    });
    beforeAll(() => lab.deployEtcd(withTools, (node) => `${GATEWAY}:${peerPortOf(node)}`));

    it.for<[string, object]>([
      ['the engine', {}],
      ['`exec`', byExec],
    ])('finds stale reads through %s', async ([, keys]) => {
      writeEngineFile(cwd, keys);
      const { code, stdout } = await startSuite(localReads, '--stop-on-violation').ended;
      expect([code, stdout]).toEqual([1, expect.stringMatching(/VIOLATION +Stale read/)]);
      await expectWhole();
    });
  });

  describe('whose members dial a proxy', () => {
    const portOf = (node: string): string => `700${node.slice(1)}`;
    const addressOf = (node: string): string => `10.213.8.10${node.slice(1)}`;

    beforeAll(async () => {
      const relay = `for (const n of [1, 2, 3]) net.createServer((from) => {
        const to = net.connect(2380, "10.213.8.10" + n);
        stream.pipeline(from, to, from, () => {});
      }).listen(7000 + n)`;
      await lab.output(`setsid '${process.execPath}' -e '${relay}' > /dev/null 2>&1 &`);
      const withAddress = (node: string) => ({ networks: { default: { ipv4_address: addressOf(node) } } });
      await lab.deployEtcd(withAddress, (node) => `${GATEWAY}:${portOf(node)}`);
    });

    it.for([
      ['--nemesis', 'partition'],
      ['--scenario', 'majority-serves'],
    ])('decides nothing with %s %s, and names the address', async (args) => {
      writeEngineFile(cwd);
      const { code, stdout } = await lab.attach('run', '--system', 'etcd', '--time-limit', '5s', '--seed', '1', ...args).ended;
      expect([code, stdout]).toEqual([2, expect.stringMatching(/n\d dials 10.213.8.1:700\d, which is no address of a node/)]);
      expect(proofs()).not.toContain('partition in-force');
    });
  });

  describe('through `exec`', () => {
    it('leaves pauses and kills of process 1 out, and gives it no child', async () => {
      await lab.deployEtcd(() => tools);
      writeEngineFile(cwd, { ...byExec, logs: 'tail -n 0 -f /etc/faultline-target | cat' });
      const { code, stdout } = await lab.attach('run', '--system', 'etcd', '--time-limit', '10s').ended;
      expect([code, stdout]).toEqual([0, expect.stringMatching(/not tested .*pauses.* of the cluster.*process 1/)]);
      expect(new Set(proofs())).toEqual(new Set(['partition in-force']));

      const asked = await lab.attach('run', '--system', 'etcd', '--nemesis', 'kill').ended;
      expect([asked.code, asked.stdout + asked.stderr]).toEqual([254, expect.stringContaining('`engine` and `container`')]);
      await (await during('partition')).kill('KILL');
      await expectWhole();
      // etcd waits for no child, so each orphan would still be there.
      for (const node of NODES) expect(await lab.output(`pgrep -aP ${pidOf(`etcd-${node}-1`)}; true`)).toBe('');
    });

    it('kills a node whose container ends with it, and has a restart policy', async () => {
      await lab.deployEtcd(() => ({ ...tools, init: true, restart: 'always' }));
      writeEngineFile(cwd, byExec);
      const partition = { kind: 'partition', shape: 'isolate', target: 'n1', at: '500ms', for: '5s' };
      const schedule = [partition, { kind: 'kill', target: 'n1', at: '2s', for: '5m' }];
      const { code, stdout } = await startSuite({ timeLimit: '12s', nemesis: { schedule } }).ended;
      expect([code, stdout]).toEqual([0, expect.stringContaining('something else started n1 again')]);
      expect(proofs()).toEqual(['partition in-force', 'kill in-force']);
      await expectWhole();
    });

    it('names the rules in a network that outlives its container, and the next run removes them', async () => {
      await lab.deployEtcd(() => ({ ...tools, init: true }));
      await lab.output('podman stop --time 0 etcd-n1-1 && podman rename etcd-n1-1 old');
      const pod = `--name pod --network etcd_default --network-alias n1 --publish ${clientAddressOf('n1')}:2379 --entrypoint sleep`;
      const member = '--name etcd-n1-1 --network container:pod --init --cap-add NET_ADMIN --tmpfs /run --volume /run/data:/data';
      await lab.output(`podman cp old:/data /run && podman run --detach ${pod} localhost/etcd-tools 1d`);
      await lab.output(`podman run --detach ${member} localhost/etcd-tools $(podman inspect --format '{{join .Config.Cmd " "}}' old)`);
      writeEngineFile(cwd, byExec);

      const { ended } = await during('partition');
      await endContainer('n1');
      const { code, stdout } = await ended;
      expect([code, stdout]).toEqual([255, expect.stringContaining('nft delete table inet faultline')]);
      expect(stdout).not.toContain('none injected');
      await lab.output('podman start etcd-n1-1');
      expect(await lab.damageOn('n1')).toBe('partition');
      const next = await startSuite({ timeLimit: '2s', nemesis: 'none' }).ended;
      expect(next).toMatchObject({ code: 0, stdout: expect.stringContaining('an earlier run had left faults on n1') });
      await expectWhole();
    });
  });
});
