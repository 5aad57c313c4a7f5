/**
 * Clusters whose members know each other by other addresses, ids and names than the attach file has, which reaches them over IPv6. A run
 * dials none of those other addresses, and leaves the configuration as it was.
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type NetConnectOpts, Socket } from 'node:net';
import { join } from 'node:path';
import { MongoClient } from 'mongodb';
import { afterAll, afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { mongodb } from '../../../nodes/adapters/mongodb/system.ts';
import { asOperator, stream } from '../../../nodes/adapters/nats/connection.ts';
import { nats } from '../../../nodes/adapters/nats/system.ts';
import { ovsdb } from '../../../nodes/adapters/ovsdb/system.ts';
import { Session } from '../../../nodes/adapters/zookeeper/session.ts';
import { defaultConfig, propertiesOf } from '../../../nodes/adapters/zookeeper/settings.ts';
import { zookeeper } from '../../../nodes/adapters/zookeeper/system.ts';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import type { ClusterControl, ControlledCluster, ProbeFunction, System } from '../../../src/core/index.ts';
import { cleanUpAfterRun } from '../../../src/run/clean-up.ts';
import { deadline } from '../../support/wait.ts';
import { makeFolder, runCli } from '../support/cli.ts';
import { freePorts, host, startServer, stopServers } from './support/running-servers.ts';

const folder = makeFolder();
afterAll(() => folder.remove());
afterEach(() => vi.restoreAllMocks());

/** The host in the attach file. The members know each other at `host`. */
const GIVEN_HOST = '::ffff:7f00:3';
const nodes = ['n1', 'n2', 'n3'];

describe.runIf(hasProgram('mongod', ['--version']))('mongodb', () => {
  it('passes at the given addresses, and gets each removed member back with its settings', async () => {
    const ports = await freePorts(3);
    const options = ['--replSet', 'staging', '--bind_ip', host, '--nounixsocket', '--wiredTigerCacheSizeGB', '0.25'];
    for (const port of ports) start('mongod', [...options, '--port', `${port}`, '--dbpath', newFolder(`mongodb-${port}`)]);
    const driver = new MongoClient(`mongodb://${host}:${ports[0]}`, { directConnection: true });
    onTestFinished(() => driver.close());
    const admin = driver.db('admin');
    const members = ports.map((port, i) => ({ _id: 10 + i, host: `${host}:${port}`, priority: i === 0 ? 1 : 0, tags: { rack: `r${i}` } }));
    await admin.command({
      replSetInitiate: { _id: 'staging', members, settings: { heartbeatIntervalMillis: 200, electionTimeoutMillis: 3000 } },
    });
    const write = () =>
      driver
        .db('other')
        .collection('data')
        .insertOne({}, { writeConcern: { w: 3 } });
    await vi.waitFor(write, deadline);
    const readMembers = async () => new Set((await admin.command({ replSetGetConfig: 1 }))['config'].members);
    const before = await readMembers();
    const given = await relaysTo(ports);

    for (const workload of ['register', 'list-append']) {
      // The test's own driver dials a member at its other address.
      await driver.close();
      await expectPassWithRemoval('mongodb', workload, given);
      await driver.connect();
      await driver.db('faultline').dropDatabase();
    }
    expect(await readMembers()).toEqual(before);

    const cluster = attachedCluster(given, 'n1');
    await mongodb.prepare?.(cluster);
    await vi.waitFor(() => beginRemoval(mongodb, cluster), deadline);
    expect((await readMembers()).size).toBe(2);
    expect(await cleanUp(mongodb, unreachable(cluster), 0)).toContain(`rs.add({"_id":11,"host":"${host}:${ports[1]}"`);
    expect(await cleanUp(mongodb, cluster)).toBeUndefined();
    expect(await readMembers()).toEqual(before);
  });
});

describe.runIf(hasProgram('java', ['-version']) && existsSync(defaultConfig.classPath.split(':')[0] ?? ''))('zookeeper', () => {
  it('passes at the given addresses, and gets each removed server back with its id and addresses', async () => {
    const free = await freePorts(9);
    const ports = free.slice(0, 3);
    const lines = ports.map((port, i) => `server.${3 - i}=${host}:${free[3 + i]}:${free[6 + i]}:participant;${host}:${port}`);
    for (const i of ports.keys()) {
      const data = newFolder(`zookeeper-${i}`);
      const timing = ['tickTime=500', 'initLimit=20', 'syncLimit=10'];
      const settings = [
        `dataDir=${data}`,
        ...timing,
        'admin.enableServer=false',
        '4lw.commands.whitelist=ruok,srvr,conf',
        'reconfigEnabled=true',
      ];
      writeFileSync(join(data, 'myid'), `${3 - i}`);
      writeFileSync(join(data, 'zoo.cfg'), [...settings, ...lines].join('\n'));
      const main = ['org.apache.zookeeper.server.quorum.QuorumPeerMain', join(data, 'zoo.cfg')];
      start('java', ['-Xmx128m', ...propertiesOf(defaultConfig), '-cp', defaultConfig.classPath, ...main]);
    }
    async function readLines(): Promise<string[]> {
      const session = await vi.waitFor(() => Session.open({ host, port: ports[1] ?? 0 }), deadline);
      const configuration = await session.get('/zookeeper/config').finally(() => session.close());
      return (configuration?.data.match(/^server\..*/gm) ?? []).reverse();
    }
    expect(await readLines()).toEqual(lines);
    const given = await relaysTo(ports);

    await expectPassWithRemoval('zookeeper', 'register', given);
    expect(await readLines()).toEqual(lines);

    const cluster = { ...attachedCluster(given, 'n2'), targets: ['n3'] };
    await vi.waitFor(() => beginRemoval(zookeeper, cluster), deadline);
    expect(await readLines()).toEqual(lines.slice(0, 2));
    expect(await cleanUp(zookeeper, unreachable(cluster), 0)).toContain(`reconfig -add ${lines[2]}`);
    expect(await cleanUp(zookeeper, cluster)).toBeUndefined();
    expect(await readLines()).toEqual(lines);
  });
});

describe.runIf(hasProgram('nats-server', ['--version']))('nats', () => {
  it('gets the replica back that a replacement has taken', async () => {
    const free = await freePorts(6);
    const routes = free.slice(3).map((port) => `nats://${host}:${port}`);
    for (const [i, node] of nodes.entries()) {
      const cluster = ['--cluster_name', 'staging', '--cluster', `${routes[i]}`, '--routes', routes.join(',')];
      start('nats-server', [
        '--name',
        node,
        '--addr',
        host,
        '--port',
        `${free[i]}`,
        '--jetstream',
        '--store_dir',
        newFolder(`nats-${i}`),
        ...cluster,
      ]);
    }
    const address = { host, port: free[0] ?? 0 };
    await vi.waitFor(() => asOperator(address, ({ manager }) => manager.streams.add({ name: stream, num_replicas: 2 })), deadline);
    const cluster = attachedCluster(await relaysTo(free.slice(0, 3)), 'n1');
    cluster.state['isReplacing'] = true;

    expect(await cleanUp(nats, unreachable(cluster), 0)).toContain(`nats stream edit ${stream} --replicas 3`);
    expect(await cleanUp(nats, cluster)).toBeUndefined();
    const info = await asOperator(address, ({ manager }) => manager.streams.info(stream));
    expect([info.config.num_replicas, info.cluster?.replicas?.length]).toEqual([3, 2]);
  });
});

describe.runIf(hasProgram('ovsdb-server', ['--version']))('ovsdb', () => {
  it('gets its election timer back', async () => {
    const data = newFolder('ovsdb');
    const control = join(data, 'control');
    const schema = { name: 'Store', version: '1.0.0', tables: { Entry: { columns: { key: { type: 'string' } } } } };
    writeFileSync(join(data, 'schema.json'), JSON.stringify(schema));
    execFileSync('ovsdb-tool', ['create-cluster', 'store.db', 'schema.json', 'unix:raft'], { cwd: data });
    start('ovsdb-server', [`--unixctl=${control}`, join(data, 'store.db')], { env: { ...process.env, OVS_RUNDIR: data } });
    const readTimer = () =>
      /^Election timer: (\d+)$/m.exec(`${execFileSync('ovs-appctl', ['-t', control, 'cluster/status', 'Store'])}`)?.[1];
    const cluster = { ...attachedCluster([await openRelay({ path: control })], 'n1'), nodes: ['n1'] };
    const begin = ovsdb.faults?.['election-timer']?.begin as ProbeFunction;

    await vi.waitFor(() => begin({ ...cluster, node: 'n1', ports: cluster.ports('n1'), programs: {} }), deadline);
    await vi.waitFor(() => expect(readTimer()).toBe('1001'), deadline);
    expect(await cleanUp(ovsdb, unreachable(cluster), 0)).toContain('cluster/change-election-timer Store 1000');
    expect(await cleanUp(ovsdb, cluster)).toBeUndefined();
    expect(readTimer()).toBe('1000');
  });
});

async function expectPassWithRemoval(system: string, workload: string, ports: readonly number[]): Promise<void> {
  const addresses = Object.fromEntries(nodes.map((node, i) => [node, `[${GIVEN_HOST}]:${ports[i]}`]));
  const file = { name: 'members', nodes: addresses, identity: 'echo members', reset: 'true', moduleFaults: ['member-removal'] };
  const schedule = [{ kind: 'member-removal', target: ['n2'], at: '2s', for: '2s' }];
  const timeouts = { attemptTimeout: '5s', operationTimeout: '20s', readyTimeout: '1m', convergence: '1m', finalReads: '2m' };
  const suite = {
    name: system,
    system,
    workload,
    rate: 30,
    timeLimit: '8s',
    ...timeouts,
    limits: { minOkDuringFaults: 1 },
    nemesis: { schedule },
  };
  const cwd = newFolder(`${system}-${workload}`);
  writeFileSync(join(cwd, 'staging.yaml'), JSON.stringify(file));
  writeFileSync(join(cwd, 'suite.yaml'), JSON.stringify(suite));
  const spy = vi.spyOn(Socket.prototype, 'connect');
  const { code, stdout, stderr } = await runCli(cwd, 'run', 'suite.yaml', '--attach', 'staging.yaml', '--seed', '1');
  const dialled = spy.mock.calls.map((args) => Object(args.flat()[0])).filter((options) => options.isRelay !== true);
  spy.mockRestore();
  expect(code, stdout + stderr).toBe(0);
  // The proxies of clients listen on 127.0.0.1.
  expect(new Set(dialled.map((options) => options.host))).toEqual(new Set([GIVEN_HOST, '127.0.0.1']));
}

/** What the functions of a fault get. Its target is n2. */
function attachedCluster(ports: readonly number[], leader: string): ControlledCluster {
  const portsOf = (node: string) => {
    const port = ports[nodes.indexOf(node)] ?? 0;
    return { client: port, peer: port, status: port };
  };
  const cluster: Partial<ControlledCluster> = {
    nodes,
    config: {},
    state: {},
    keyPrefix: 'fl0123456789_',
    signal: new AbortController().signal,
    host: GIVEN_HOST,
    hosts: Object.fromEntries(nodes.map((node) => [node, GIVEN_HOST])),
    ports: portsOf,
    targets: ['n2'],
    leader: () => leader,
  };
  return cluster as ControlledCluster;
}

/** Nothing listens at this host. */
function unreachable(cluster: ControlledCluster): ControlledCluster {
  // The state of MongoDB has the open connection of each node.
  const state = Object.fromEntries(Object.entries(cluster.state).filter(([key]) => !nodes.includes(key)));
  return { ...cluster, state, hosts: Object.fromEntries(nodes.map((node) => [node, '127.0.0.9'])) };
}

function beginRemoval({ faults = {} }: System, cluster: ControlledCluster): unknown {
  const begin = faults['member-removal']?.begin as ClusterControl;
  return begin.control(cluster);
}

function cleanUp(system: System, cluster: ControlledCluster, withinMs?: number): Promise<string | undefined> {
  return cleanUpAfterRun(system.cleanUp ?? expect.unreachable('no cleanUp'), cluster, withinMs);
}

function relaysTo(ports: readonly number[]): Promise<number[]> {
  return Promise.all(ports.map((port) => openRelay({ host, port })));
}

/** Like a published port of a container. Resolves to its port at `GIVEN_HOST`. */
async function openRelay(target: NetConnectOpts): Promise<number> {
  const options = { ...target, isRelay: true };
  const server = createServer((caller) => {
    const callee = connect(options);
    caller.on('error', () => callee.destroy());
    callee.on('error', () => caller.destroy());
    caller.pipe(callee).pipe(caller);
  });
  await once(server.listen(0, GIVEN_HOST), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

function start(file: string, args: readonly string[], options = {}): void {
  const child = startServer(file, args, options);
  onTestFinished(() => stopServers([child], 'SIGKILL'));
}

function newFolder(name: string): string {
  const path = join(folder.path, name);
  mkdirSync(path);
  return path;
}
