import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { Json, NodeLaunch, Probe, System } from '../../core/index.ts';
import { resolved } from '../../system/test-support/resolve.ts';
import { parseReadyLine } from '../index.ts';
import { createLocalCluster, type LocalCluster } from './local-cluster.ts';
import { prepareTestGround, type TestGround } from './test-support/system.ts';

describe('the ready line', () => {
  it('is read for its ports, whatever other fields it has', () => {
    expect(parseReadyLine('{"ready":true,"node":"n1","peerPort":1,"clientPort":65535}')).toEqual({ peer: 1, client: 65535, status: 65535 });
  });

  it.each([
    ['text', 'ready'],
    ['torn', '{"ready":true,"peerPort":1'],
    ['not ready', '{"ready":false,"peerPort":1,"clientPort":2}'],
    ['ready as text', '{"ready":"true","peerPort":1,"clientPort":2}'],
    ['a port too few', '{"ready":true,"peerPort":1}'],
    ['no port', '{"ready":true,"peerPort":0,"clientPort":2}'],
    ['too high a port', '{"ready":true,"peerPort":1,"clientPort":65536}'],
    ['a port as text', '{"ready":true,"peerPort":"1","clientPort":2}'],
  ])('is not one that is %s', (_what, line) => {
    expect(parseReadyLine(line)).toBeUndefined();
  });
});

/** Listens for its peers at once, and answers clients only when it has reached a majority of the nodes. `deaf`: nobody listens for peers. */
const quorumNode = `
const net = require('node:net');
const http = require('node:http');
const [client, peer, how, ...peers] = process.argv.slice(1);
const reached = new Set();
if (how !== 'deaf') net.createServer((socket) => socket.on('error', () => {}).write('here')).listen(Number(peer), '127.0.0.1');
const dial = (address) => {
  const [host, port] = address.split(':');
  const again = () => setTimeout(() => dial(address), 20);
  const socket = net.connect(Number(port), host);
  socket.on('error', () => {}).on('close', again).once('data', () => reached.add(address));
};
peers.forEach(dial);
const answer = (request, response) => {
  const isReady = (reached.size + 1) * 2 > peers.length + 1;
  if (request.url === '/state') return response.end(JSON.stringify({ holds: 7 }));
  response.writeHead(isReady ? 200 : 503).end(isReady ? 'OK' : 'no quorum');
};
http.createServer(answer).listen(Number(client), '127.0.0.1');
`;

describe('nodes that serve only with a quorum', () => {
  let ground: TestGround;
  const clusters: LocalCluster[] = [];
  beforeAll(async () => {
    ground = await prepareTestGround();
  });
  afterEach(async () => {
    for (const cluster of clusters.splice(0)) await new Promise<void>((resolve) => cluster.close(() => resolve()));
  });
  afterAll(() => ground.remove());

  async function startAll(
    how: string,
    probes: { readonly ready: Probe; readonly status: Probe },
    readyTimeoutMs = 60_000,
  ): Promise<LocalCluster> {
    const launch = ({ ports, peers }: NodeLaunch) => ({
      file: process.execPath,
      args: ['--eval', quorumNode, `${ports.client}`, `${ports.peer}`, how, ...Object.values(peers)],
      listens: { client: ports.client, peer: ports.peer },
    });
    const system: System = { ...ground.system, traced: false, framed: false, ...probes, launch };
    const { guardProgram } = ground;
    const runFolder = ground.runFolder('quorum');
    const options = {
      runId: `run-quorum-${process.pid}-${clusters.length}`,
      runFolder,
      system: resolved(system),
      guardProgram,
      nodes: ['n1', 'n2', 'n3'],
      seed: 1,
      readyTimeoutMs,
    };
    const cluster = await new Promise<LocalCluster>((resolve, reject) => {
      createLocalCluster(options, (error, opened) => (opened === undefined ? reject(error) : resolve(opened)));
    });
    clusters.push(cluster);
    const start = (node: string): Promise<void> =>
      new Promise((resolve, reject) =>
        cluster.start(node, { args: [], config: {} }, (error) => (error === undefined ? resolve() : reject(error))),
      );
    await Promise.all(cluster.nodes.map(start));
    return cluster;
  }

  const stateOf = (cluster: LocalCluster, probe: Probe): Promise<Json | undefined> =>
    new Promise((resolve, reject) => cluster.ask('n2', probe, (error, answer) => (error === undefined ? resolve(answer) : reject(error))));

  const state: Probe = { method: 'GET', path: '/state' };
  const fetchHealth = `fetch('http://127.0.0.1:{client}/health').then((answer) => process.exit(answer.ok ? 0 : 1))`;

  it.each<[string, Probe]>([
    ['a request', { method: 'GET', path: '/health' }],
    ['a command', { file: process.execPath, args: ['--eval', fetchHealth] }],
    ['a function', async ({ host, ports, signal }) => (await fetch(`http://${host}:${ports.client}/health`, { signal })).ok],
  ])('become ready with a probe by %s, apart from their status', async (_how, ready) => {
    const cluster = await startAll('well', { ready, status: state });
    expect(await stateOf(cluster, state)).toEqual({ holds: 7 });
  });

  it('can report their status by a command or by a function', async () => {
    const cluster = await startAll('well', { ready: state, status: state });
    expect(await stateOf(cluster, { file: 'echo', args: ['{"node":"{node}","port":{client}}'] })).toEqual({
      node: 'n2',
      port: cluster.ports('n2')?.client,
    });
    expect(await stateOf(cluster, ({ node }) => ({ node }))).toEqual({ node: 'n2' });
    await expect(stateOf(cluster, () => Promise.reject(new Error('not yet')))).rejects.toThrow(/n2.*not yet/);
    await expect(stateOf(cluster, { file: 'false', args: [] })).rejects.toThrow(/exit code 1/);
  });

  it('are reported with their refused connections if they do not become ready', async () => {
    const expected =
      /answered with 503.*\d+ connections from n\d to n\d were refused, the last one because: connect ECONNREFUSED 127\.0\.0\.1:\d+/s;
    const health: Probe = { method: 'GET', path: '/health' };
    let error: unknown;
    // A busy machine may take longer than that to start the nodes, which then had no time to be refused.
    for (let readyTimeoutMs = 1_000; readyTimeoutMs < 100_000 && !expected.test(String(error)); readyTimeoutMs *= 3)
      error = await startAll('deaf', { ready: health, status: state }, readyTimeoutMs).catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: 'node-not-ready', message: expect.stringMatching(expected) });
  });
});
