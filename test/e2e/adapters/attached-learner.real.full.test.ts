/** A run leaves no member of its own in an attached etcd. The attach file leads to a relay, which can disturb changes of members. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { deadline, until } from '../../support/wait.ts';
import { makeFolder, startCli } from '../support/cli.ts';
import { host, type RunningEtcd, startEtcd } from './support/running-servers.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

type Member = { readonly ID: string; readonly peerURLs: string[]; readonly isLearner?: boolean };
/** `unanswered`: etcd carries the request out, and its answer is lost. */
type Disturbances = Readonly<Partial<Record<'add' | 'remove', 'unanswered' | 'refused'>>>;

const suite = {
  name: 'members',
  system: 'etcd',
  workload: 'register',
  rate: 40,
  timeLimit: '5s',
  attemptTimeout: '20s',
  operationTimeout: '20s',
};
const withChange = { ...suite, nemesis: { schedule: [{ kind: 'member-change', target: ['n1'], at: '500ms' }] } };
const withoutFaults = { ...suite, timeLimit: '1s', limits: { minOk: 20 }, nemesis: 'none' };

describe.runIf(hasProgram('etcd'))('an attached etcd', () => {
  let servers: RunningEtcd;
  let voters: Member[];
  beforeAll(async () => {
    servers = await startEtcd(folder.path);
    // etcd refuses a new member until its voters have been connected for some time.
    await vi.waitFor(() => addLearner('http://127.0.0.3:1'), deadline);
    await removeLearners();
    voters = await members();
  });
  afterEach(removeLearners);
  afterAll(() => servers.stop());

  it('has its former members after an addition without an answer', async () => {
    const { ended } = await startRun(withChange, { add: 'unanswered' });
    await until('the learner', async () => (await learners()).length === 1);
    expect((await ended).stdout).not.toContain('etcdctl');
    expect(await members()).toEqual(voters);
  });

  it('has its former members after an interrupt', async () => {
    const { child, ended } = await startRun({ ...withChange, timeLimit: '5m' }, { add: 'unanswered' });
    await until('the learner', async () => (await learners()).length === 1);
    child.kill('SIGINT');
    await ended;
    expect(await members()).toEqual(voters);
  });

  it('loses the learner of a killed run in the next one', async () => {
    const { child, ended } = await startRun({ ...withChange, timeLimit: '5m' }, { add: 'unanswered' }, 'killed');
    await until('the learner', async () => (await learners()).length === 1);
    child.kill('SIGKILL');
    await ended;
    expect(await learners()).toHaveLength(1);
    const { code, stdout } = await (await startRun(withoutFaults)).ended;
    expect(code, stdout).toBe(0);
    expect(await members()).toEqual(voters);
  });

  it('keeps the learner of its owner', async () => {
    await addLearner('http://127.0.0.3:1');
    const before = await members();
    await (await startRun(withChange)).ended;
    expect(await members()).toEqual(before);
  });

  it('names the command for a learner that it cannot remove', async () => {
    const { stdout } = await (await startRun(withChange, { remove: 'refused' })).ended;
    const [{ ID } = expect.unreachable('no learner is left')] = await learners();
    expect(stdout.replace(/\s+/g, ' ')).toContain(`etcdctl member remove ${BigInt(ID).toString(16)}`);
  });

  async function members(): Promise<Member[]> {
    // After a linearizable read, the node has applied all committed changes.
    await servers.post('kv/range', { key: 'AA==' });
    return (await servers.post('cluster/member/list', {}))['members'] as Member[];
  }

  async function learners(): Promise<Member[]> {
    return (await members()).filter(({ isLearner }) => isLearner);
  }

  function addLearner(url: string): Promise<unknown> {
    return vi.waitFor(() => servers.post('cluster/member/add', { peerURLs: [url], isLearner: true }), deadline);
  }

  async function removeLearners(): Promise<void> {
    for (const { ID } of await learners()) await servers.post('cluster/member/remove', { ID });
  }

  /** The guard of a killed run holds the `name` of its target for a moment longer. */
  async function startRun(settings: object, disturbances: Disturbances = {}, name = 'learners') {
    const nodes: Record<string, string> = {};
    for (const [i, port] of servers.ports.entries()) nodes[`n${i + 1}`] = await openRelay(port, disturbances);
    writeFileSync(
      join(folder.path, 'staging.yaml'),
      JSON.stringify({ name, nodes, identity: `echo ${name}`, moduleFaults: ['member-change'] }),
    );
    writeFileSync(join(folder.path, 'suite.yaml'), JSON.stringify(settings));
    return startCli(folder.path, ['run', 'suite.yaml', '--attach', 'staging.yaml', '--seed', '1']);
  }
});

async function openRelay(port: number, disturbances: Disturbances): Promise<string> {
  async function relay(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { url = '', method = 'GET' } = request;
    const [, disturbance] = Object.entries(disturbances).find(([action]) => url === `/v3/cluster/member/${action}`) ?? [];
    if (disturbance === 'refused') return void response.writeHead(503).end('{}');
    const answer = await fetch(`http://${host}:${port}${url}`, { method, ...(method === 'POST' && { body: await text(request) }) });
    const body = await answer.text();
    if (disturbance === undefined) response.writeHead(answer.status).end(body);
  }
  const server = createServer((request, response) => void relay(request, response).catch(() => response.destroy()));
  await once(server.listen(0, host), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return `${host}:${(server.address() as AddressInfo).port}`;
}
