import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { afterAll, describe, expect, it } from 'vitest';
import { hasProgram, reportMissing } from '../../../nodes/test-support/programs.ts';
import { run } from '../../../src/api/index.ts';
import { type ProcessEntry, readProcesses, readStartTime, readThreadStates } from '../../../src/cluster/local/procfs.ts';
import { canUseNamespaces, namespaceMachines } from '../../../src/cluster/namespaces/index.ts';
import { toolEnvironment } from '../../../src/cluster/namespaces/tools.ts';
import { LEAK, untilGone } from '../../support/wait.ts';
import { latestRun, main, makeFolder, runBuilt, startCli, until } from '../support/cli.ts';

const fixture = (name: string): string => fileURLToPath(new URL(`../../../src/cluster/namespaces/test-support/${name}`, import.meta.url));
const folder = makeFolder();
chmodSync(folder.path, 0o755);
afterAll(() => folder.remove());

const possible = canUseNamespaces();
if (possible !== true) reportMissing(`the world namespaces (${possible})`);

const NOBODY = { uid: 65_534, gid: 65_534 };
/** Root also tests as an ordinary user, if that user can read this checkout and may create namespaces. */
const nobodyCan = spawnSync(process.execPath, [main, 'doctor'], { ...NOBODY, cwd: '/', encoding: 'utf8' }).stdout?.includes(
  'ok    world namespaces',
);
const users: [string, Partial<typeof NOBODY>][] = [['this user', {}]];
if (process.getuid?.() === 0 && nobodyCan) users.push(['nobody', NOBODY]);

function newFolder(): string {
  const path = mkdtempSync(join(folder.path, 'test '));
  chmodSync(path, 0o777);
  return path;
}

function writeSuite(cwd: string, lines: string): string {
  writeFileSync(join(cwd, 'suite.yaml'), `name: own\nnodes: 3\nworkload: register\nreadyTimeout: 2m\n${lines}`);
  return join(cwd, 'suite.yaml');
}

/** Runs a fixture in private namespaces, and returns the JSON that it prints. */
async function runInNamespaces(user: Partial<typeof NOBODY>, name: string, variant: string): Promise<unknown> {
  // The command depends on who runs it.
  const enter = `import { commandInNamespaces } from ${JSON.stringify(new URL('../../../dist/src/cluster/namespaces/index.js', import.meta.url))};
    console.log(JSON.stringify(commandInNamespaces(process.argv.slice(1))));`;
  const options = { ...user, cwd: '/', env: toolEnvironment(), timeout: 500_000 };
  const scenario = [process.execPath, fixture(name), newFolder(), variant];
  const { file, args } = JSON.parse((await execa(process.execPath, ['--input-type=module', '-e', enter, ...scenario], options)).stdout);
  return JSON.parse((await execa(file, args, options)).stdout);
}

function historyOf(dir: string) {
  const file = join(dir, 'history.jsonl');
  return (existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : []).map((line) => JSON.parse(line));
}

describe.skipIf(possible !== true)('the world namespaces', () => {
  describe.each(users)('as %s', (_, user) => {
    it.each(['direct', 'proxied'])('gives each node a machine, and cuts all its ports (%s)', async (traffic) => {
      const hostsBefore = readFileSync('/etc/hosts', 'utf8');
      const seen = await runInNamespaces(user, 'scenario.mjs', traffic);

      const uid = user.uid ?? process.getuid?.();
      // Three declared or undeclared TCP ports and UDP, each of which says who has called.
      const [answered, silent] = ['n1', 'silence'].map((answer) => [answer, answer, answer, answer]);
      expect(seen).toEqual({
        // The only route is that to 10.100.0.0/16. The processes are the node, and the two that keep its namespace.
        machine: {
          name: 'n2',
          uid,
          capabilities: uid === 0 ? expect.any(String) : '0',
          interfaces: ['lo', 'eth0'],
          destinations: ['0000640A'],
          processCount: 3,
        },
        routerDestinations: new Array(6).fill(expect.stringMatching(/640A$/)),
        whole: answered,
        itself: answered,
        cut: silent,
        beside: answered,
        oneWay: silent,
        restarted: answered,
        lostBeside: 0,
        lossyFromn1: ['n1'],
        lossyFromn2: ['n2'],
        countsPassedPackets: true,
        escapedWhilePaused: ['T'],
        escapedAfterKill: [],
        unreachables: 0,
        countedAtFirst: 0,
        keptWhileCut: 'silence',
        keptAfterHeal: 'n1',
        killed: 'ECONNREFUSED',
        isRestored: true,
        dialledWhileCut: 'n1',
        ...(traffic === 'direct' ? {} : { held: ['silence', 'silence'], undeclaredWhileHeld: 'n1', keptAfterReset: 'broken' }),
      });
      expect(readFileSync('/etc/hosts', 'utf8')).toBe(hostsBefore);
    });

    it.each(['stream', 'framed'])('gives no answer to a dial across a cut, although the link has a proxy (%s)', async (carrier) => {
      // Frames pass a one-way cut in the other direction. Only the peer port carries them.
      const oneWay = [carrier === 'framed' ? 'connected' : 'silence', 'silence'];
      expect(await runInNamespaces(user, 'dials.mjs', carrier)).toEqual({
        cut: ['silence', 'silence'],
        beside: ['connected', 'connected'],
        countedBy: { cut: true, overlapping: true, elsewhere: false },
        whileOneCutLasts: ['silence', 'silence'],
        waitingAtHeal: ['connected', 'connected'],
        healed: ['connected', 'connected'],
        cutForward: oneWay,
        cutBack: oneWay,
        client: ['silence', 'silence'],
        otherClient: ['connected', 'connected'],
        healedClient: ['connected', 'connected'],
        killedWhileCut: ['silence', 'silence'],
        killed: ['ECONNREFUSED', 'ECONNREFUSED'],
      });
    });
  });

  it('cuts off a driver that discovers the primary together with its node', async () => {
    const cwd = newFolder();
    const faults = 'nemesis: { schedule: [{ kind: partition, shape: isolate, target: n2, withClients: true, at: 0s, for: 9m }] }';
    const suite = writeSuite(cwd, `system: ${JSON.stringify(fixture('system.mjs'))}\nconcurrency: 3\nrate: 30\ntimeLimit: 10m\n${faults}`);
    const { child, ended } = startCli(cwd, ['run', suite]);
    const duringCut = () => {
      const history = existsSync(join(cwd, 'results/latest')) ? historyOf(latestRun(cwd)) : [];
      const begin = history.findIndex(({ f }) => f === 'fault-begin');
      const events = begin < 0 ? [] : history.slice(begin).filter(({ process }) => process !== 'nemesis');
      // The first completion may belong to an operation from before the cut.
      return [0, 1, 2].map((thread) => events.filter(({ process, type }) => process % 3 === thread && type !== 'invoke').slice(1));
    };
    const isOk = ({ type }: { type: string }) => type === 'ok';
    await until('operations of all clients', () =>
      duringCut().every((events, thread) => (thread === 1 ? events.length > 0 : events.some(isOk))),
    );
    expect(duringCut()[1]?.filter(isOk)).toEqual([]);
    child.kill('SIGINT');
    await ended;
    expect(JSON.parse(readFileSync(join(latestRun(cwd), 'plan.json'), 'utf8')).world).toBe('namespaces');
  });

  it('runs a system for the loopback interface unchanged, twice in one process and with a secret, and proves partitions by counters', async () => {
    const cwd = newFolder();
    const steps = ['{ kind: partition, shape: isolate, target: n1, at: 0s, for: 2s }', '{ kind: kill, target: n2, at: 0s, for: 100ms }'];
    // The faults leave no majority at first, so nothing need succeed during them.
    const suite = writeSuite(
      cwd,
      `system: raft\nrate: 50\ntimeLimit: 4s\nlimits: { minOkDuringFaults: 0 }\nnemesis: { schedule: [${steps}] }`,
    );
    const { runs } = await run({
      suite,
      world: 'namespaces',
      seed: '1..2',
      env: { TOKEN: 'not-in-any-file' },
      results: join(cwd, 'results'),
    });
    expect(runs).toHaveLength(2);
    for (const { dir = '', outcome, explanation, ops, faults, reproduce } of runs) {
      expect(outcome, explanation).toBe('pass');
      expect(readFileSync(join(dir, 'trace/n3.jsonl'), 'utf8')).toContain('"node":"n3"');
      expect(ops.ok).toBeGreaterThan(0);
      expect(faults.map(({ state }) => state)).toEqual(['in-force', 'in-force']);
      expect(reproduce).toContain('--world namespaces');
    }
  });

  it.each([
    ['Ctrl-C', (outer: number) => process.kill(-outer, 'SIGINT')],
    ['kill -9 of the command', (outer: number) => process.kill(outer, 'SIGKILL')],
    ['kill -9 of the harness inside', (_: number, inner: number) => process.kill(inner, 'SIGKILL')],
    ['kill -9 of both', (outer: number) => process.kill(-outer, 'SIGKILL')],
  ])('leaves nothing after %s, while a node is paused and another cut off', async (_, end) => {
    const cwd = newFolder();
    const steps = ['{ kind: partition, shape: isolate, target: n2, at: 0s, for: 9m }', '{ kind: pause, target: n3, at: 0s, for: 9m }'];
    const suite = writeSuite(
      cwd,
      `system: ${JSON.stringify(fixture('system.mjs'))}\nrate: 10\ntimeLimit: 10m\nnemesis: { schedule: [${steps}] }`,
    );
    const { child, ended } = startCli(cwd, ['run', suite]);
    const isPaused = ({ pid }: ProcessEntry) => readThreadStates(pid).length > 1 && readThreadStates(pid).every((state) => state === 'T');
    await until('the pause', () => descendantsOf(child.pid).some(isPaused));
    const started = descendantsOf(child.pid);
    // The harness, its guard, and for each node its program and the processes that keep its namespaces.
    expect(started.length).toBeGreaterThan(2 + 3 * 4);

    end(Number(child.pid), Number(started[0]?.pid));
    expect([null, 2, 255]).toContain((await ended).code);
    const lives = ({ pid, startTime }: ProcessEntry) =>
      readStartTime(pid) === startTime && readThreadStates(pid).some((state) => state !== 'Z');
    await untilGone('all processes', () => !started.some(lives));
    expect(existsSync(join(latestRun(cwd), 'work')), LEAK).toBe(false);
    expect((await runBuilt(cwd, 'check', 'results/latest')).code).not.toBe(1);
  });

  it.skipIf(!hasProgram('cc'))('lets clock faults reach a node that cannot see the harness', async () => {
    const cwd = newFolder();
    const faults = 'nemesis: { schedule: [{ kind: clock, target: n1, offset: 1h, at: 0s, for: 100ms }] }';
    const suite = writeSuite(cwd, `system: ${JSON.stringify(fixture('system.mjs'))}\nrate: 10\ntimeLimit: 2s\n${faults}`);
    const user = users.at(-1)?.[1];
    const { stdout } = await execa(process.execPath, [main, 'run', suite, '--reporter', 'json'], { ...user, cwd, reject: false });
    expect(JSON.parse(stdout).runs[0].faults).toMatchObject([{ kind: 'clock', state: 'in-force' }]);
  });

  it('loses packets only there', async () => {
    const args = ['run', '--nemesis', 'packet-loss', '--nodes', '3', '--time-limit', '3s', '--seed', '1', '--reporter', 'json'];
    const [run] = JSON.parse((await runBuilt(newFolder(), ...args, '--world', 'namespaces')).stdout).runs;
    expect(run.faults[0]).toMatchObject({ kind: 'drop', state: 'in-force' });
    const { code, stdout } = await runBuilt(newFolder(), ...args);
    expect([code, stdout]).toEqual([254, expect.stringContaining('in `--world namespaces` can lose packets')]);
  });

  it('refuses another world for a system that declares its ports', async () => {
    const { code, stderr } = await runBuilt(newFolder(), 'run', '--system', fixture('system.mjs'), '--world', 'local');
    expect([code, stderr]).toEqual([254, expect.stringContaining('expected the world "namespaces" for own-ports, got "local"')]);
  });

  it('says how to allow namespaces where they are forbidden', async () => {
    // The limit belongs to the new user namespace, so it binds only this command.
    const forbid = ['--map-root-user', 'sh', '-c', 'echo 0 > /proc/sys/user/max_net_namespaces; exec "$@"', 'sh', process.execPath, main];
    const options = { cwd: newFolder(), reject: false };
    const advice = /namespaces cannot be created \(unshare: .*\)\. Allow them: sudo sysctl user\.max_net_namespaces=10000/;
    expect((await execa('unshare', [...forbid, 'doctor'], options)).stdout).toMatch(advice);
    const { exitCode, stderr } = await execa('unshare', [...forbid, 'run', '--world', 'namespaces'], options);
    expect([exitCode, stderr]).toEqual([255, expect.stringMatching(advice)]);
  });
});

it('never builds a network in a process that has not entered namespaces', () => {
  const open = namespaceMachines({ proxiesPeers: false, proxiesClients: false });
  expect(() => open({ nodes: ['n1'] } as never)).toThrow('Expected a process in a private network');
});

function descendantsOf(root: number | undefined) {
  const all = readProcesses();
  const found = all.filter(({ parent }) => parent === root);
  for (const { pid } of found) found.push(...all.filter(({ parent }) => parent === pid));
  return found;
}
