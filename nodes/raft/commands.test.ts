import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Json, Response } from '../../src/core/index.ts';
import { type CliResult, runCli, runCliWith } from '../../test/e2e/support/cli.ts';
import { TestWorld } from './test-support/world.ts';

/** Simulated nodes, each behind an HTTP server. Each request first lets them agree. */
const world = new TestWorld({ seed: 1, nodes: 3 });
const servers: Server[] = [];
let addresses: readonly string[];

beforeAll(async () => {
  world.startAll();
  addresses = await Promise.all(world.nodes.map(serve));
});

afterAll(() => {
  for (const server of servers) server.close();
});

/** Virtual time passes until all members follow one leader and have applied the same entries. */
function agree(): void {
  const haveAgreed = (): boolean => {
    const { node: leader, commitIndex, log, members = { voters: [], learners: [] } } = world.status(world.leader() ?? '');
    const { voters, learners } = members as { voters: string[]; learners: string[] };
    const states = [...voters, ...learners].map((node) => world.status(node));
    const { entries } = (log ?? {}) as { entries?: number };
    return (
      leader !== undefined &&
      entries === commitIndex &&
      states.every((state) => state['leader'] === leader && state['appliedIndex'] === commitIndex)
    );
  };
  expect(world.run(60_000, haveAgreed)).toBe(true);
}

function serve(node: string): Promise<string> {
  const server = createServer(async (request, response) => {
    const body = await text(request);
    const answer = answerOf(node, request.method ?? '', request.url ?? '', body === '' ? undefined : JSON.parse(body));
    response.writeHead(answer.status).end(JSON.stringify(answer.body));
  });
  servers.push(server);
  return new Promise((resolve) => {
    server.listen(0, '127.0.0.1', () => resolve(`http://127.0.0.1:${(server.address() as AddressInfo).port}`));
  });
}

function answerOf(node: string, method: string, path: string, body: Json | undefined): Response {
  agree();
  if (path === '/status') return { status: 200, body: world.status(node) as Json };
  let answer: Response | undefined;
  world.request(node, { method, path, ...(body === undefined ? {} : { body }) }, (response) => {
    answer = response;
  });
  world.run(10_000, () => answer !== undefined);
  return answer ?? { status: 504, body: null };
}

const raft = (...args: string[]): Promise<CliResult> => runCliWith({ FAULTLINE_NODES: addresses.join(',') }, '.', 'raft', ...args);

it('shows the status of each node, and fails if one does not answer', async () => {
  const { code, stdout } = await raft('status');
  const [header, ...rows] = stdout.trimEnd().split('\n');
  expect(code).toBe(0);
  expect(header?.split(/ +/)).toEqual('address node role term leader commit applied entries snapshot keys'.split(' '));
  const leader = world.leader() ?? '';
  expect(rows.map((row) => row.split(/ +/).slice(0, 5))).toEqual(
    world.nodes.map((node, i) => [addresses[i], node, node === leader ? 'leader' : 'follower', `${world.status(node)['term']}`, leader]),
  );

  // Port 9 is reserved for a service that no machine runs any more.
  const partial = await raft('status', '--json', '--nodes', `127.0.0.1:9,${addresses[0]}`);
  expect(partial).toMatchObject({ code: 255, stderr: 'faultline: 127.0.0.1:9: nothing listens there\n' });
  expect(JSON.parse(partial.stdout)).toMatchObject([
    { address: '127.0.0.1:9', node: null, role: 'no answer' },
    { node: 'n1', leader },
  ]);
});

it('hands leadership to the named node, or to any', async () => {
  agree();
  const before = world.leader();
  const next = world.nodes.find((node) => node !== before) ?? '';
  expect(await raft('transfer', next)).toEqual({ code: 0, stdout: `leader  ${next}\n`, stderr: '' });
  expect((await raft('status')).stdout).toMatch(new RegExp(`${next} +leader`));
  const { leader } = JSON.parse((await raft('transfer', '--json')).stdout) as { leader: string };
  expect(leader).not.toBe(next);
  expect((await raft('status')).stdout).toMatch(new RegExp(`${leader} +leader`));
  expect(await raft('transfer', 'n9')).toMatchObject({ code: 255, stderr: expect.stringContaining('expected one of') });
});

it('says who leads if the address of the leader is missing', async () => {
  agree();
  const leader = world.leader() ?? '';
  const others = addresses.filter((_, i) => world.nodes[i] !== leader);
  const { code, stderr } = await raft('transfer', '--nodes', others.join(','));
  expect([code, stderr]).toEqual([255, `faultline: ${leader} leads, but no address in --nodes belongs to it\n`]);
});

it('writes snapshots, and accepts those that are new enough', async () => {
  agree();
  const index = world.status('n1')['appliedIndex'];
  expect((await raft('snapshot', 'n2')).stdout).toBe(`node  snapshot\nn2    ${index}\n`);
  expect(JSON.parse((await raft('snapshot', '--json')).stdout)).toEqual(world.nodes.map((node) => ({ node, snapshot: index })));
  expect(world.nodes.map((node) => world.status(node)['snapshotIndex'])).toEqual([index, index, index]);
  expect(await raft('snapshot', 'n9')).toMatchObject({ code: 255, stderr: 'faultline: no address in --nodes belongs to n9\n' });
});

it('shows and changes the members', async () => {
  expect((await raft('members')).stdout).toBe('voters    n1, n2, n3\nlearners  -\nindex     0\n');
  expect((await raft('members', 'add', 'n3', '--learner')).stdout).toMatch(/^voters +n1, n2\nlearners +n3\nindex +\d+\n$/);
  expect((await raft('status')).stdout).toMatch(/n3 +learner/);
  expect((await raft('members', 'add', 'n3')).stdout).toMatch(/^voters +n1, n2, n3\nlearners +-\n/);
  expect((await raft('members', 'remove', 'n2')).stdout).toMatch(/^voters +n1, n3\n/);
  expect((await raft('status')).stdout).toMatch(/n2 +not a member/);
  expect(await raft('members', 'remove', 'n2')).toMatchObject({ code: 255, stderr: expect.stringContaining('(n1, n3), got "n2"') });
});

it('explains wrong usage', async () => {
  expect(await runCli('.', 'raft', 'status')).toMatchObject({ code: 254, stderr: expect.stringContaining("required option '--nodes") });
  expect(await raft('status', '--nodes', ',')).toMatchObject({ code: 254, stderr: expect.stringContaining('at least one address') });
  expect(await raft('stats')).toMatchObject({ code: 254, stderr: expect.stringContaining('Did you mean status?') });
  expect(await raft('members', 'add')).toMatchObject({ code: 254, stderr: expect.stringContaining("argument 'node'") });
  expect((await raft('--help')).stdout).toMatch(/FAULTLINE_NODES[\s\S]* members \[options\]/);
});
