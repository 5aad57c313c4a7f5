/** Each field of a service is given to `b`, which follows a plain service `a`, and must have its effect there. */
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { reportMissing } from '../../../nodes/test-support/programs.ts';
import { subjectWithoutPlans } from '../../../src/cli/options/subject.ts';
import type { Cluster } from '../../../src/cluster/index.ts';
import { chooseDiskMethod } from '../../../src/cluster/local/index.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { timingOf, whoServesWith, worldNamed } from '../../../src/core/index.ts';
import { buildImage, programLayer } from '../../../src/images/test-support/images.ts';
import { expandEntry, faultSupport } from '../../../src/run/index.ts';
import { watchSnapshotLines } from '../../../src/run/phases/node-watch.ts';
import { fields } from '../../../src/system/resolve.ts';
import { runBuilt, startCli } from '../support/cli.ts';
import { powerCutsOf, salesAt, type TillOptions, type TillRun, Tills } from './support/tills.ts';

const tills = new Tills();
afterAll(() => tills.remove());

const tested = new Set<string>();

/** `names`: the fields that the test covers. */
function itCovers(names: string, what: string, test: () => unknown): void {
  for (const name of names.split(', ')) tested.add(name);
  it(`${names}: ${what}`, test);
}

const simulate = (b: string, options?: TillOptions) => tills.simulate({ a: '', b }, options);
const withToken = "access: () => ({ tokenFile: 'token' }), env: { TOKEN: 'open-sesame-0815' }";

describe('in the plan', () => {
  async function planned(b: string, { a = '', ...options }: TillOptions & { a?: string } = {}) {
    const { entries, systems } = await subjectWithoutPlans(tills.suite({ a, b }, options), { bug: [] }, 'local');
    const expansion = expandEntry(entries[0] ?? expect.unreachable(), 1, systems);
    return { ...expansion, support: faultSupport(expansion.system, 'local') };
  }
  const ownClient = (workload: string) => ({ top: '', suite: { workload } });
  const client = 'client: () => ({ attempt() {}, abandon() {}, close() {} })';

  itCovers('maxNodes', 'limits its replicas', () => expect(planned('maxNodes: 1, replicas: 2')).rejects.toThrow('at most 1 for b, got 2'));

  itCovers('stdio', 'is refused', () => expect(planned('stdio: () => ({})')).rejects.toThrow('a system that has sockets, got "b"'));

  itCovers('tolerates', 'keeps a fault from being drawn', async () => {
    const { support } = await planned("tolerates: (kind) => kind !== 'kill'");
    expect([support.tolerates('kill'), support.tolerates('pause')]).toEqual([false, true]);
  });

  itCovers('whoServes', 'lets the system serve without one of its nodes, but not without the other service', async () => {
    const { system, plan } = await planned("replicas: 3, whoServes: 'majority'");
    const serving = (up: string[]) => whoServesWith(system, {})({ nodes: plan.system.nodes, up, cuts: [] });
    expect(serving(['a-1', 'b-1', 'b-2'])).toEqual([['a-1', 'b-1', 'b-2']]);
    expect([serving(['a-1', 'b-1']), serving(['b-1', 'b-2', 'b-3'])]).toEqual([[], []]);
  });

  itCovers('timing', 'counts if it is the slowest', async () => {
    const timing = (ms: number) => `timing: () => ({ roundMs: 50, failoverMs: [100, ${ms}] })`;
    for (const [a, b] of [
      [200, 7000],
      [7000, 200],
    ] as const)
      expect(timingOf((await planned(timing(b), { a: timing(a) })).system, {}).failoverMs).toEqual([100, 7000]);
  });

  itCovers('consistency, queue', 'are what its workload is held to', async () => {
    const ofLists = await planned(`${client}, consistency: () => 'read-committed'`, ownClient('list-append'));
    expect(ofLists.plan.workload.consistency).toBe('read-committed');
    const ofQueue = await planned(`${client}, queue: () => ({ delivery: 'exactly-once' })`, ownClient('total-queue'));
    expect(ofQueue.plan.workload.queue).toMatchObject({ delivery: 'exactly-once' });
  });

  itCovers('keyConsistency', 'chooses the checker of its keys', async () => {
    const { plan } = await planned(`${client}, keyConsistency: () => 'causal'`, ownClient('register'));
    expect(plan.checkers.filter((name) => /consistency|linearizability/.test(name))).toEqual(['causal-consistency']);
  });

  itCovers('transport', 'says whether single replies can be lost', async () => {
    const streams = async (transport: string) => (await planned(`${client}, ${transport}`, ownClient('register'))).support.clientStreams;
    expect([await streams("transport: 'stream'"), await streams("transport: 'http'")]).toEqual([true, false]);
  });

  itCovers('roles, epochName, traceContains, messageTypes', 'are known to faults and checkers', async () => {
    const given =
      "readStatus: () => undefined, roles: ['cashier'], epochName: 'shift', traceContains: ['storage'], messageTypes: ['tally']";
    const { plan, support } = await planned(`traced: true, ${given}`);
    expect(plan.system).toMatchObject({ roles: expect.arrayContaining(['b.cashier']), epochName: 'shift', traceContains: ['storage'] });
    expect(support.messageTypes).toEqual(['tally']);
  });

  itCovers('snapshotPattern', 'applies to its log only', async () => {
    const { system } = await planned('snapshotPattern: /restored/');
    const count = (node: string, line: string) => {
      const logged = vi.fn();
      const watchLogs: Cluster['watchLogs'] = (listener) => {
        listener(node, line);
        return () => {};
      };
      watchSnapshotLines({ watchLogs } as Cluster, system, logged);
      return logged.mock.calls.length;
    };
    expect([count('b-1', 'restored'), count('b-1', 'opened'), count('a-1', 'restored')]).toEqual([1, 0, 0]);
  });

  itCovers('notesDurable', 'spares the disk images only if the other service has it too', async () => {
    const method = async (a: string, b: string) => chooseDiskMethod(worldNamed('local'), (await planned(b, { a })).system, ['power-cut']);
    const notes = 'notesDurable: true';
    expect([await method(notes, notes), await method(notes, ''), await method('', notes)]).toEqual(['folder', 'image', 'image']);
  });
});

describe('in simulation', () => {
  itCovers('fileSystem', 'decides what a power cut of its nodes keeps', async () => {
    const suite = powerCutsOf('b');
    const outcome = async (a: string, b: string) =>
      (await tills.simulate({ a, b: `env: { SYNCS: 'each' }, ${b}` }, { suite })).verdict.outcome;
    const ext4 = "fileSystem: 'ext4'";
    const posix = "fileSystem: 'posix'";
    expect([await outcome(ext4, posix), await outcome(posix, ext4), await outcome(posix, '')]).toEqual(['violation', 'pass', 'pass']);
  });

  it('restart: ends the simulation without blaming the node', async () => {
    expect((await simulate("env: { EXIT_MS: 700 }, restart: 'on-failure'")).verdict).toMatchObject({ code: 'cannot-simulate' });
    expect((await simulate('env: { EXIT_MS: 700 }')).verdict.outcome).toBe('violation');
  });

  itCovers('access', 'gives its token to actions, queries and probes', async () => {
    expect((await simulate(`${withToken}, ready: '/'`)).verdict.outcome).toBe('pass');
    expect((await simulate("env: { TOKEN: 'open-sesame-0815' }")).verdict.ops.ok).toBe(0);
  });

  itCovers('readyTimeout', 'bounds the start of its nodes, and of no others', async () => {
    const slow = 'env: { START_MS: 5000 }';
    expect((await simulate(`${slow}, readyTimeout: '2s'`)).stdout).toMatch(/b-1 was not ready within 2000 ms/);
    expect((await tills.simulate({ a: slow, b: "readyTimeout: '2s'" })).verdict.outcome).toBe('pass');
  });

  itCovers('ready', 'is waited for', async () => {
    expect((await simulate("ready: () => false, readyTimeout: '2s'")).stdout).toMatch(/b-1 was not ready/);
  });

  itCovers('simulate', 'is not used, since its program is simulated', async () => {
    expect((await simulate("simulate() { throw new Error('called'); }")).verdict.outcome).toBe('pass');
  });

  itCovers('logPatterns', 'apply to its log only', async () => {
    const says = "env: { SAYS: 'drawer is open' }";
    expect((await simulate(`${says}, logPatterns: [/drawer/]`)).verdict.outcome).toBe('violation');
    expect((await tills.simulate({ a: says, b: 'logPatterns: [/drawer/]' })).verdict.outcome).toBe('pass');
  });

  itCovers('sometimes', 'is listed', async () => {
    expect((await simulate("sometimes: ['a refund']")).verdict.sometimes).toEqual({ 'a refund': false });
  });

  itCovers('url, driver', 'carry out its queries', async () => {
    // The first query is the control, which must find no rows.
    const session = '{ query: async () => (calls++ === 0 ? [] : [url]), isPrimary: async () => true, meaningOf() {}, close() {} }';
    const top = `${salesAt('a').split('invariants')[0]} invariants: { empty: { always: { service: 'b', sql: 'select 1' } } }`;
    const { verdict } = await simulate(`url: 'till://{host}', driver: { language: 'sql', open: async (url) => (${session}) }`, { top });
    expect(JSON.stringify(verdict.results['invariants'])).toContain('till://127.0.0.1');
  });

  itCovers('readStatus', 'lets a fault find its leader', async () => {
    const suite = { nemesis: { schedule: [{ kind: 'kill', target: 'b.leader', at: '500ms', for: '100ms' }] } };
    const readStatus = "readStatus: ({ node }) => ({ role: node, leads: node === 'b-2' })";
    const { verdict } = await simulate(`replicas: 2, status: '/', ${readStatus}`, { top: salesAt('a'), suite });
    expect(verdict.faults).toMatchObject([{ kind: 'kill', target: ['b-2'], state: 'in-force' }]);
  });

  describe('if its replicas differ after the load', () => {
    // The only client sells at the first replica.
    const suite = { concurrency: 1, convergence: '1s' };
    const apart = (more: string) => simulate(`replicas: 2, status: '/', converged: ['hasSold'], ${more}`, { suite });
    const liveness = async (more: string) => (await apart(more)).verdict.checkers['liveness'];

    itCovers('status, converged', 'find that', async () => {
      expect(await liveness('')).toEqual({
        verdict: 'invalid',
        reason: expect.stringMatching(/did not converge.*in b, .*hasSold is true on b-1/),
      });
    });

    itCovers('describeStatus, describeApart', 'word the finding, and see only its nodes', async () => {
      const { reason } =
        (await liveness("describeStatus: ({ node }) => 'till ' + node, describeApart: (all) => all.size + ' differ'")) ?? {};
      expect(reason).toMatch(/in b, 2 differ\. till b-1; till b-2\.$/);
    });

    itCovers('comparesAll', 'makes that no violation', async () =>
      expect(await liveness('comparesAll: true')).toMatchObject({ verdict: 'unknown' }),
    );

    itCovers('convergesAfterWrite', 'has writes sent to its nodes while the check waits', async () => {
      const client = `client: ({ clock }) => ({
        attempt: (_n, { f }, _i, done) => void clock.timer(1, () => done({ type: 'ok', value: f === 'read' ? null : undefined })), abandon() {}, close() {} })`;
      const writtenNodes = async (more: string) => {
        const b = `replicas: 2, status: '/', converged: ['node'], ${client}, ${more}`;
        // A finding that is not known gets one more write after the deadline.
        const known = [{ checker: 'liveness', reason: 'the nodes stay apart' }];
        const run = await simulate(b, { top: '', suite: { ...suite, known, workload: 'register' } });
        const lines = run.read('history.jsonl').trimEnd().split('\n');
        const events = lines.map((line) => JSON.parse(line));
        const phaseAt = (name: string) => events.findIndex(({ f, value }) => f === 'phase' && value.name === name);
        const waiting = events.slice(phaseAt('convergence'), phaseAt('final-reads'));
        return new Set(waiting.filter(({ type, f }) => type === 'invoke' && f !== 'read').map(({ node }) => node));
      };
      expect(await writtenNodes('')).toEqual(new Set());
      expect(await writtenNodes('convergesAfterWrite: true')).toEqual(new Set(['b-1', 'b-2']));
    });

    itCovers('backlog', 'extends the wait while it falls', async () => {
      const waitedMs = async (more: string) => (await apart(more)).verdict.durationMs;
      expect(await waitedMs('backlog: () => (calls++ === 0 ? 2 : 1)')).toBeGreaterThan((await waitedMs('')) + 500);
    });
  });

  describe('with a client of its own, which always fails', () => {
    const client = `errors: { jammed: { definite: false, retry: true, meaning: 'the drawer is stuck' } },
      client: ({ clock }) => ({ attempt: (_n, _o, _i, done) => void clock.timer(1, () => done({ type: 'error', error: 'jammed' })), abandon() {}, close() {} })`;
    /** The most attempts that any operation took. */
    async function attempts(more: string, f: string): Promise<number> {
      const run = await simulate(`${client}, ${more}`, { top: '', suite: { workload: 'register' } });
      const lines = (file: string) =>
        run
          .read(file)
          .trimEnd()
          .split('\n')
          .map((line) => JSON.parse(line));
      const history = lines('history.jsonl');
      const notes = lines('notes.jsonl').filter(({ invocation }) => history[invocation]?.f === f);
      expect(new Set(notes.map(({ node, error }) => `${node} ${error}`))).toEqual(new Set(['b-1 jammed']));
      return Math.max(...notes.map(({ attempt }) => attempt));
    }

    itCovers('client, errors', 'a read is repeated, and a write is not', async () => {
      expect([(await attempts('', 'read')) > 1, await attempts('', 'write')]).toEqual([true, 1]);
    });
    itCovers('appliesOnce', 'lets a write be repeated', async () =>
      expect(await attempts('appliesOnce: true', 'write')).toBeGreaterThan(1),
    );
    itCovers('singleAttempt', 'lets no read be repeated', async () => expect(await attempts('singleAttempt: true', 'read')).toBe(1));
  });
});

describe('on real processes', () => {
  let run: TillRun;
  beforeAll(async () => {
    const b = `replicas: 2, command: undefined, stopSignal: 'SIGUSR2', sidecars: ['bell'],
      launch: ({ sidecars, node, ports, peers, dataFolder, traceFile }) => ({
        file: process.execPath,
        args: [${JSON.stringify(join(tills.folder, 'framed-till.mjs'))}],
        env: { PORT: String(ports.client), PEER_PORT: String(ports.peer), PEER: Object.values(peers).join(), DATA: dataFolder, NODE: node,
          TRACE: traceFile, TOKEN: 'open-sesame-0815', SHOWN: 'value-for-all', HIDDEN: 'value-for-none' },
        listens: { client: ports.client, peer: ports.peer },
        sidecars: { bell: { file: process.execPath, args: ['-e', 'console.log("ring"); net.createServer().listen(' + sidecars.bell.port + ')'] } },
      }),
      setUp: ({ dataFolder }) => appendFileSync(dataFolder + '/set-up', ''),
      bootstrap: ({ nodes }) => note('bootstrap ' + nodes),
      access: () => ({ tokenFile: 'token' }), ready: '/', publicEnv: ['SHOWN'],
      version: () => ({ file: 'echo', args: ['till 2.0'] }),
      traced: true, observe: ({ event }) => ({ role: event }),
      framed: true, describeFrame: (payload) => void note('frame ' + Buffer.from(payload)),
      describeFile: (name, bytes) => void note(name + ' has ' + Buffer.from(bytes)),
      readLog: ({ node }) => ({ entries: [], group: 'log of ' + node })`;
    const a = "version: () => ({ file: 'echo', args: ['till 1.0'] })";
    run = tills.runOf(await runBuilt(tills.folder, 'run', tills.suite({ a, b }, { top: salesAt('a') })));
  });
  const observed = () => run.read('observations.jsonl');

  it('passes', () => expect(run.verdict.outcome, run.stdout).toBe('pass'));
  itCovers('launch', 'starts its nodes', () => expect(run.read('logs/b-2.log')).toContain('shown value-for-all'));
  itCovers('setUp', 'comes before the start', () => expect(run.read('logs/b-2.log')).toContain('set up true'));
  itCovers('bootstrap', 'is called once, with its nodes', () =>
    expect(tills.notes().filter((line) => line.startsWith('bootstrap'))).toEqual(['bootstrap b-1,b-2']),
  );
  itCovers('sidecars', 'run beside its nodes', () => expect(run.read('logs/b-2.log')).toContain('ring'));
  itCovers('stopSignal', 'ends its nodes', () => expect(run.read('logs/b-2.log')).toContain('got SIGUSR2'));
  itCovers('publicEnv', 'stays readable', () => expect(run.read('logs/b-2.log')).toMatch(/shown value-for-all, hidden (?!value-for-none)/));
  itCovers('version', 'stands beside that of the other service', () => expect(run.verdict.systemVersion).toBe('a: till 1.0; b: till 2.0'));
  itCovers('traced, observe', 'show the roles of its nodes', () => expect(observed()).toMatch(/"node":"b-2".*"role":"persist"/));
  itCovers('readLog', 'reads its nodes only', () => expect(observed().match(/log of .../g)).toEqual(['log of b-1', 'log of b-2']));
  itCovers('framed, describeFrame', 'split what its nodes send each other', () => expect(tills.notes()).toContain('frame hello'));
  itCovers('describeFile', 'reads the files that its trace names', () => expect(tills.notes()).toContain('ledger has one record'));

  itCovers('user', 'runs its nodes, if Faultline runs as root', async () => {
    const says = "command: ['sh', '-c', 'echo uid $(id -u) && exec node till.mjs']";
    const { read } = tills.runOf(await runBuilt(tills.folder, 'run', tills.suite({ a: says, b: `${says}, user: 'nobody'` })));
    const { uid } = userInfo();
    expect(['a', 'b'].map((name) => /uid (\d+)/.exec(read(`logs/${name}-1.log`))?.[1])).toEqual([`${uid}`, `${uid === 0 ? 65_534 : uid}`]);
  });
});

const possible = canUseNamespaces();
if (possible !== true) reportMissing(`the world namespaces (${possible})`);

describe.skipIf(possible !== true)('in namespaces', () => {
  let run: TillRun;
  beforeAll(async () => {
    const image = await buildImage(join(tills.folder, 'images'), 'till', { layers: [programLayer(['busybox'])] });
    const script =
      'if [ ! -e /ended ]; then : >/ended; exit 1; fi; echo I am $(busybox hostname); busybox cat /etc/hosts; exec busybox httpd -f -p 8080';
    const b = `image: '${image}', command: ['busybox', 'sh', '-c', '${script}'], ports: 8080, restart: 'on-failure',
      hostname: 'counter', aliases: ['back-office'], address: '172.30.7.7'`;
    const suite = tills.suite({ a: '', b }, { top: salesAt('a') });
    run = tills.runOf(await startCli(tills.folder, ['run', suite], { XDG_CACHE_HOME: join(tills.folder, 'cache') }).ended);
  });

  itCovers('ports', 'choose this world, and are where its node is ready', () =>
    expect([JSON.parse(run.read('plan.json')).world, run.verdict.outcome], run.stdout).toEqual(['namespaces', 'pass']),
  );
  itCovers('image', 'holds its node only', () => expect(run.verdict.images).toMatchObject([{ nodes: ['b-1'] }]));
  itCovers('restart', 'starts its program again', () => expect(run.verdict.note).toContain('b-1 ended by itself once'));
  itCovers('hostname', 'names its machine', () => expect(run.read('logs/b-1.log')).toContain('I am counter'));
  itCovers('aliases, address', 'lead to its node', () => expect(run.read('logs/b-1.log')).toMatch(/^172\.30\.7\.7\s.*back-office/m));

  it('fileSystem: decides what a power cut keeps of its FUSE disk', async () => {
    const schedule = [{ kind: 'power-cut', target: 'b', at: '1500ms', for: '100ms' }];
    const exitCode = async (a: string, b: string) => {
      const suite = tills.suite({ a, b: `env: { SYNCS: 'each' }, ${b}` }, { suite: { timeLimit: '2s', nemesis: { schedule } } });
      return (await runBuilt(tills.folder, 'run', suite, '--world', 'namespaces', '--seed', '1')).code;
    };
    expect([
      await exitCode("fileSystem: 'ext4'", "fileSystem: 'posix'"),
      await exitCode("fileSystem: 'posix'", "fileSystem: 'ext4'"),
    ]).toEqual([1, 0]);
  });

  it('fileSystem: decides which states a search of crash points tries for its disk', async () => {
    const system = tills.module({ a: "fileSystem: 'ext4'", b: "fileSystem: 'posix', env: { SYNCS: 'file' }" });
    // The name of the file is from the start of the node. This shard has a point after the first sale.
    const how = ['--nemesis', 'power-cut', '--time-limit', '1s', '--rate', '3', '--concurrency', '1', '--shard', '4/4'];
    const { code, stdout } = await runBuilt(tills.folder, 'crash', '--system', system, ...how);
    expect([code, stdout]).toEqual([1, expect.stringContaining('b-1/data/sales')]);
  });
});

it('covers every field of a service', () => {
  const ofServices = [...fields].flatMap(([name, { scope }]) => (scope === 'service' ? name : []));
  // Only an attached run uses these three, and an application cannot be attached.
  expect([...tested, 'prepare', 'cleanUp', 'stopPattern'].sort()).toEqual(ofServices.sort());
});
