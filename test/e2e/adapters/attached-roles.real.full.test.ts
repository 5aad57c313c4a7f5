/** Attached clusters with members that have no vote or no data. */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { BSON, type Document, MongoClient } from 'mongodb';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { isServing } from '../../../nodes/adapters/zookeeper/commands.ts';
import { defaultConfig } from '../../../nodes/adapters/zookeeper/settings.ts';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import type { NodeObservation, RunVerdict } from '../../../src/core/index.ts';
import { deadline } from '../../support/wait.ts';
import { makeFolder, startCli } from '../support/cli.ts';
import { freePorts, host, startEtcd, startServer, stopServers } from './support/running-servers.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const removalOf = (target: string, duration = '2s') => ({ kind: 'member-removal', target, at: '1s', for: duration });

describe.runIf(hasProgram('mongod', ['--version']))('mongodb', () => {
  const withArbiter = [{ priority: 3 }, { priority: 2, tags: { rack: 'b' } }, { arbiterOnly: true }];

  it('passes beside an arbiter, and gives each removed member its place and settings back', async () => {
    const set = await startReplicaSet(withArbiter);
    // Without a default of its own, MongoDB refuses to remove the arbiter.
    await set.command({ setDefaultRWConcern: 1, defaultWriteConcern: { w: 'majority' } });
    for (const target of ['n3', 'n2']) {
      const run = startRun('mongodb', set.ports, { nemesis: { schedule: [removalOf(target)] } });
      await run.expectPass();
      expect(run.verdict().faults.map(({ state }) => state)).toEqual(['in-force']);
      expect(run.firstReportOf('n3')).toMatchObject({ role: 'arbiter', hasReplica: false });
      expect(await set.readMembers()).toEqual(set.members);
      await set.empty();
    }
  });

  it('is whole after an interruption', async () => {
    const set = await startReplicaSet(withArbiter);
    const run = startRun('mongodb', set.ports, { timeLimit: '6m', nemesis: { schedule: [removalOf('n2', '5m')] } });
    await vi.waitFor(async () => expect(await set.readMembers()).toHaveLength(2), deadline);
    run.child.kill('SIGINT');
    await run.ended;
    expect(await set.readMembers()).toEqual(set.members);
  });

  it('prints commands that add a member which it cannot put back', async () => {
    const set = await startReplicaSet(withArbiter);
    const run = startRun('mongodb', set.ports, { timeLimit: '6m', nemesis: { schedule: [removalOf('n2', '5m')] } });
    await vi.waitFor(async () => expect(await set.readMembers()).toHaveLength(2), deadline);
    const refuseChanges = (mode: string) =>
      set.command({ configureFailPoint: 'failCommand', mode, data: { failCommands: ['replSetReconfig'], errorCode: 13 } });
    await refuseChanges('alwaysOn');
    run.child.kill('SIGINT');
    const { stderr } = await run.ended;
    await refuseChanges('off');

    runInNewContext(/in mongosh at the primary: (.*)/.exec(stderr)?.[1] ?? expect.fail(stderr), shellAt(set.ports[0] ?? 0));
    expect(new Set(await set.readMembers())).toEqual(new Set(set.members));
  });

  it('finds members that differ beside an arbiter', async () => {
    const set = await startReplicaSet(withArbiter);
    await set.command({ configureFailPoint: 'rsSyncApplyStop', mode: 'alwaysOn' }, 1);
    await set.write('faultline', 'keys', 1);
    const run = startRun('mongodb', set.ports, { convergence: '2s', finalReads: '2s', operationTimeout: '1s', attemptTimeout: '1s' });
    await run.ended;
    expect(run.verdict().results['liveness']?.findings.map(({ rule }) => rule)).toContain('no-convergence');
  });

  it('counts no hidden member without a vote, and puts it back as such', async () => {
    const set = await startReplicaSet([{}, { priority: 0 }, { priority: 0, votes: 0, hidden: true, tags: { use: 'backup' } }]);
    const run = startRun('mongodb', set.ports, { nemesis: { schedule: [removalOf('n3')] } });
    await run.expectPass();
    expect(run.verdict().faults.map(({ state }) => state)).toEqual(['in-force']);
    expect(run.firstReportOf('n2')).toMatchObject({ voters: ['n1', 'n2'], canLead: false });
    expect(await set.readMembers()).toEqual(set.members);
  });
});

describe.runIf(hasProgram('etcd', ['--version']))('etcd', () => {
  it('passes with a learner, which it neither counts nor removes', async () => {
    const data = newFolder();
    const etcd = await startEtcd(data);
    onTestFinished(() => etcd.stop());
    const [client = 0, peer = 0] = await freePorts(2);
    const [clientUrl, peerUrl] = [`http://${host}:${client}`, `http://${host}:${peer}`];
    await vi.waitFor(() => etcd.post('cluster/member/add', { peerURLs: [peerUrl], isLearner: true }), deadline);
    const list = async () => (await etcd.post('cluster/member/list', {}))['members'] as Document[];
    const cluster = (await list()).map(({ name = 'delta', peerURLs }) => `${name}=${peerURLs[0]}`);
    start('etcd', [
      ...['--name', 'delta', '--data-dir', join(data, 'delta'), '--initial-cluster-state', 'existing'],
      ...['--listen-client-urls', clientUrl, '--advertise-client-urls', clientUrl],
      ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl, '--initial-cluster', cluster.join(',')],
    ]);
    for (const workload of ['register', 'watch', 'lease']) {
      const run = startRun('etcd', [...etcd.ports, client], { workload }, []);
      await run.expectPass();
      expect(run.firstReportOf('n1')?.voters).toEqual(['n1', 'n2', 'n3']);
    }
    expect(await list()).toContainEqual(expect.objectContaining({ name: 'delta', isLearner: true }));
  });
});

describe.runIf(hasProgram('java', ['-version']) && existsSync(defaultConfig.classPath.split(':')[0] ?? ''))('zookeeper', () => {
  it.each(['ruok,srvr,conf', 'ruok,srvr'])('counts no observer, with the commands %s', async (commands) => {
    const free = await freePorts(9);
    const ports = free.slice(0, 3);
    const roles = ['observer', 'participant', 'participant'];
    const lines = ports.map((port, i) => `server.${9 - i}=${host}:${free[3 + i]}:${free[6 + i]}:${roles[i]};${host}:${port}`);
    for (const i of ports.keys()) {
      const data = newFolder();
      const settings = [`dataDir=${data}`, 'tickTime=500', 'initLimit=20', 'syncLimit=10', 'admin.enableServer=false'];
      writeFileSync(join(data, 'myid'), `${9 - i}`);
      writeFileSync(join(data, 'zoo.cfg'), [...settings, `4lw.commands.whitelist=${commands}`, ...lines].join('\n'));
      start('java', [
        '-Xmx128m',
        '-cp',
        defaultConfig.classPath,
        'org.apache.zookeeper.server.quorum.QuorumPeerMain',
        join(data, 'zoo.cfg'),
      ]);
    }
    const observer = { host, ports: { client: ports[0] ?? 0 } };
    await vi.waitUntil(() => isServing({ ...observer, signal: AbortSignal.timeout(5000) }), deadline);
    const run = startRun('zookeeper', ports, {}, []);
    await run.expectPass();
    expect(run.firstReportOf('n1')).toMatchObject({ role: 'observer', voters: ['n2', 'n3'] });
  });
});

/** The first member becomes the primary. `members`: as the server stores them. */
async function startReplicaSet(settings: readonly Document[]) {
  const ports = await freePorts(settings.length);
  const options = ['--replSet', 'staging', '--bind_ip', host, '--nounixsocket', '--wiredTigerCacheSizeGB', '0.25'];
  for (const port of ports)
    start('mongod', [...options, '--setParameter', 'enableTestCommands=1', '--port', `${port}`, '--dbpath', newFolder()]);
  const drivers = ports.map((port) => new MongoClient(`mongodb://${host}:${port}`, { directConnection: true }));
  onTestFinished(async () => void (await Promise.all(drivers.map((driver) => driver.close()))));
  const driverOf = (position: number) => drivers[position] ?? expect.fail('no such member');
  const command = (document: Document, position = 0) => driverOf(position).db('admin').command(document);
  const write = (database: string, collection: string, w: number) =>
    driverOf(0).db(database).collection(collection).insertOne({}, { writeConcern: { w } });
  const readMembers = async (): Promise<Document[]> => (await command({ replSetGetConfig: 1 }))['config'].members;

  for (const position of ports.keys()) await command({ ping: 1 }, position);
  const members = settings.map((own, i) => ({ _id: 10 + i, host: `${host}:${ports[i]}`, ...own }));
  await command({ replSetInitiate: { _id: 'staging', members, settings: { heartbeatIntervalMillis: 200, electionTimeoutMillis: 3000 } } });
  await vi.waitFor(() => write('other', 'data', settings.filter(({ arbiterOnly }) => arbiterOnly !== true).length), deadline);
  const empty = () => driverOf(0).db('faultline').dropDatabase();
  return { ports, command, write, empty, readMembers, members: await readMembers() };
}

/** The helpers of MongoDB's shell. They wait for their answers, so each command gets a process. */
function shellAt(port: number) {
  const program = `const { BSON, MongoClient } = require('mongodb');
    const driver = new MongoClient('mongodb://${host}:${port}', { directConnection: true });
    const print = (answer) => console.log(BSON.EJSON.stringify(answer));
    driver.db('admin').command(BSON.EJSON.parse(process.argv[1])).then(print).finally(() => driver.close());`;
  const command = (document: Document): Document =>
    BSON.EJSON.parse(execFileSync(process.execPath, ['-e', program, BSON.EJSON.stringify(document)], { encoding: 'utf8' }));
  const conf = (): Document => command({ replSetGetConfig: 1 })['config'];
  const reconfig = (changed: Document) => command({ replSetReconfig: { ...changed, version: conf()['version'] + 1 } });
  const add = (member: Document) => reconfig({ ...conf(), members: [...conf()['members'], member] });
  return { rs: { conf, reconfig, add, status: () => command({ replSetGetStatus: 1 }) }, sleep: () => {} };
}

function startRun(system: string, ports: readonly number[], more: object, moduleFaults = ['member-removal']) {
  const cwd = newFolder();
  const name = `staging-${randomUUID()}`;
  const nodes = Object.fromEntries(ports.map((port, i) => [`n${i + 1}`, `${host}:${port}`]));
  // Only the client of etcd keeps to keys of its own. The other clusters are empty.
  const reset = system === 'etcd' ? {} : { reset: 'true' };
  // These limits only end a hang.
  const timeouts = { attemptTimeout: '5s', operationTimeout: '20s', readyTimeout: '1m', convergence: '1m', finalReads: '2m' };
  const usual = { name: system, system, workload: 'register', rate: 30, timeLimit: '5s', nemesis: 'none', ...timeouts };
  writeFileSync(join(cwd, 'staging.yaml'), JSON.stringify({ name, nodes, identity: `echo ${name}`, ...reset, moduleFaults }));
  writeFileSync(join(cwd, 'suite.yaml'), JSON.stringify({ ...usual, limits: { minOkDuringFaults: 0 }, ...more }));
  const running = startCli(cwd, ['run', 'suite.yaml', '--attach', 'staging.yaml', '--seed', '1']);
  const read = (file: string): string => readFileSync(join(cwd, 'results/latest', file), 'utf8');
  return {
    ...running,
    async expectPass(): Promise<void> {
      const { code, stdout, stderr } = await running.ended;
      expect(code, stdout + stderr).toBe(0);
    },
    verdict: (): RunVerdict => JSON.parse(read('verdict.json')),
    firstReportOf(node: string): NodeObservation | undefined {
      const lines = read('observations.jsonl').trim().split('\n');
      return lines.map((line): NodeObservation => JSON.parse(line)).find((report) => report.node === node);
    },
  };
}

function start(file: string, args: readonly string[]): void {
  const child = startServer(file, args);
  onTestFinished(() => stopServers([child], 'SIGKILL'));
}

function newFolder(): string {
  const path = join(folder.path, randomUUID());
  mkdirSync(path);
  return path;
}
