import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createLocalClock } from '../dist/src/cluster/local/clock.js';
import { createClientConnection } from '../dist/src/network/index.js';
import { openThreads } from '../dist/src/run/clients/client-thread.js';
import { Recorder } from '../dist/src/run/clients/recorder.js';
import { expandEntry } from '../dist/src/run/index.js';
import { kindOf } from '../dist/src/run/kinds/index.js';
import { interrupted, killAtExit, onInterrupt, removeAtExit, removeFolder } from './interrupts.mjs';
import { benchEntry, openWindow, WARM_UP_SECONDS } from './load.mjs';
import { startNode, stopNode } from './raft-node.mjs';

const results = fileURLToPath(new URL('../results', import.meta.url));
const LEADER_WITHIN_MS = 20_000;

/**
 * Operations per second without the harness: the same clients and the same load, but clients and nodes connect directly, and nothing is
 * recorded or checked. `traced`: the nodes write the trace and the notes about durable data, as they do for the harness.
 */
export async function measureDirect({ system: name = 'raft', nodes, seconds, concurrency, traced }) {
  const folder = mkdtempSync(join(results, '.bench-'));
  removeAtExit(folder);
  const { plan, system, workload } = expandEntry(benchEntry({ system: name, nodes, concurrency, timeLimitMs: 0 }), 1);
  const running = [];
  try {
    const addresses = await { raft: startRaft, etcd: startEtcd }[name]({ plan, system, folder, traced, running });
    return { perSecond: await load({ plan, system, workload, addresses, seconds }) };
  } finally {
    await Promise.all(running.map(stopNode));
    removeFolder(folder);
  }
}

async function startRaft({ plan, folder, traced, running }) {
  const { nodes } = plan.system;
  const ports = await freePorts(nodes.length);
  const { heartbeatMs, electionTimeoutMs } = plan.system.config;
  const addresses = new Map();
  await Promise.all(
    nodes.map(async (node, at) => {
      const peers = nodes.flatMap((peer, i) => (i === at ? [] : ['--peer', `${peer}=127.0.0.1:${ports[i]}`]));
      const settings = ['--heartbeat', heartbeatMs, '--election-timeout', electionTimeoutMs.join('-'), '--peer-port', ports[at]];
      const traceOptions = traced ? ['--trace', join(folder, `${node}.jsonl`), '--notes', join(folder, node, 'notes')] : [];
      const { child, port } = startNode(node, ['--data', join(folder, node, 'data'), ...peers, ...settings, ...traceOptions]);
      running.push(child);
      addresses.set(node, { host: '127.0.0.1', port: await port });
    }),
  );
  await waitForLeader(addresses, '/status', ({ leader, appliedIndex }) => leader !== null && appliedIndex > 0);
  return addresses;
}

/** With the command that the harness would use. */
async function startEtcd({ plan, system, folder, running }) {
  const { nodes, config } = plan.system;
  const free = await freePorts(2 * nodes.length);
  const ports = new Map(nodes.map((node, i) => [node, { client: free[2 * i], peer: free[2 * i + 1] }]));
  const peers = Object.fromEntries(nodes.map((node) => [node, `127.0.0.1:${ports.get(node).peer}`]));
  const shared = { host: '127.0.0.1', addresses: peers, config, args: [], state: {} };
  for (const node of nodes) {
    const launch = { ...shared, node, ports: ports.get(node), dataFolder: join(folder, node) };
    const { file, args } = system.services[0].nodes.launch(launch);
    const child = spawn(file, args, { detached: true, stdio: 'ignore' });
    killAtExit(child);
    running.push(child);
  }
  const addresses = new Map(nodes.map((node) => [node, { host: '127.0.0.1', port: ports.get(node).client }]));
  await waitForLeader(addresses, '/health', ({ health }) => health === 'true');
  return addresses;
}

/** Free ports. All are kept open until all are known, so that they differ. */
export async function freePorts(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => server.address().port);
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}

async function waitForLeader(addresses, path, hasLeader) {
  const deadline = Date.now() + LEADER_WITHIN_MS;
  const [{ port }] = addresses.values();
  for (;;) {
    const response = await fetch(`http://127.0.0.1:${port}${path}`).catch(() => undefined);
    if (response?.ok && hasLeader(await response.json())) return;
    if (interrupted()) throw new Error('interrupted');
    if (Date.now() > deadline) throw new Error(`no leader within ${LEADER_WITHIN_MS} ms`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

async function load({ plan, system, workload, addresses, seconds }) {
  const clock = createLocalClock();
  const window = openWindow(seconds);
  const recorder = new Recorder(clock, [(event) => window.add(event)]);
  const connect = (_client, node) => createClientConnection({ address: addresses.get(node), refused: () => false });
  const cluster = { clock, connect, observe: () => {} };
  const threads = openThreads({ plan, cluster, system, workload, recorder, rules: kindOf(plan).load, note: () => {} });
  window.begin(clock.now() * 1e6);
  for (const thread of threads) thread.start();
  let removeListener = () => {};
  await new Promise((resolve) => {
    clock.timer((seconds + WARM_UP_SECONDS) * 1000, resolve);
    removeListener = onInterrupt(resolve);
  });
  removeListener();
  await Promise.all(threads.map((thread) => new Promise((resolve) => thread.stop(resolve))));
  for (const thread of threads) thread.close();
  clock.stop();
  return window.perSecond();
}
