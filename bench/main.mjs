#!/usr/bin/env zx
/**
 * npm run bench -- harness [--seconds 8 --concurrency 10 --nodes 3,5 --rounds 1 --pairs 1]: the cost of the harness, and the speed of its node.
 *   1. client operations per second of our Raft and of etcd without the harness, and with Raft nodes that write their trace
 *   2. the same clients and load with the complete harness (proxies, recorder, live checkers), and in the world `namespaces`,
 *      where partitions need no proxies; the time to start five nodes in both worlds (`--starts 5`)
 *   3. writes per second of a single node with fsync, without the harness, and fsyncs per second of the disk
 *   4. three nodes beside three members of etcd, if it is installed: writes and reads of 64 clients, alternating (`--pairs 5`; 0: not)
 *   5. writes per second of etcd in the harness: in `local`, in `namespaces`, and there on FUSE disks (also `--pairs`)
 *   6. operations per second of etcd through a client program in Go, beside its built-in client (also `--pairs`; `--only client`: nothing else)
 * Nothing is asserted. Build first (`npm run build`).
 */
import { canMountFuse } from '../dist/src/cluster/fuse/index.js';
import { canUseNamespaces } from '../dist/src/cluster/namespaces/index.js';
import { measureEtcdWrites } from './disk-runs.mjs';
import { hasEtcd, measureCluster } from './etcd.mjs';
import { interrupted } from './interrupts.mjs';
import { measureCommand, measureIn } from './namespaces.mjs';
import { measureNode } from './node-writes.mjs';
import { canBuildGoClient, withGoClient } from './program-client.mjs';

const seconds = Number(argv.seconds ?? 8);
const concurrency = Number(argv.concurrency ?? 10);
const rounds = Number(argv.rounds ?? 1);
const sizes = String(argv.nodes ?? '3,5')
  .split(',')
  .map(Number);
const WRITERS = 64;
const STARTED_NODES = 5;
const CLIENT_RATIO_MIN = 0.8;
const hasNamespaces = canUseNamespaces();

const cpus = os.cpus();
echo(`${cpus.length} cores, ${cpus[0]?.model ?? 'unknown'}, Node ${process.version}; ${seconds} s each, ratio to the first of its group`);
try {
  if (argv.only !== 'client') {
    for (const nodes of sizes) await compare('raft', nodes);
    if (hasEtcd() !== undefined) await compare('etcd', 3);
    await compareStarts(Number(argv.starts ?? 5));
    await measureSingleNode();
    await compareWithEtcd(Number(argv.pairs ?? 1));
    await compareDisks(Number(argv.pairs ?? 1));
  }
  await compareClients(Number(argv.pairs ?? 1));
} catch (error) {
  if (!interrupted()) throw error;
}
// Interrupted measurements are not printed.
if (interrupted()) process.exitCode = 130;

/**
 * Medians of `rounds` rounds. Each ratio is taken within its round, because the speed of a shared machine drifts. Each measurement has a new
 * process, so that none finds its clients already compiled.
 */
async function compare(system, nodes) {
  const load = { system, nodes, seconds, concurrency };
  const ways = {
    'no harness': () => measureIn('local', 'direct', { ...load, traced: false }),
    ...(system === 'raft' ? { 'no harness, nodes write their trace': () => measureIn('local', 'direct', { ...load, traced: true }) } : {}),
    'with the harness': () => measureIn('local', 'harness', load),
    ...(hasNamespaces === true ? { 'with the harness in namespaces': () => measureIn('namespaces', 'harness', load) } : {}),
  };
  const samples = new Map(Object.keys(ways).map((way) => [way, []]));
  for (let round = 0; round < rounds; round += 1)
    for (const [way, measure] of Object.entries(ways)) if (!interrupted()) samples.get(way).push(await measure());
  if (interrupted()) return;
  for (const [way, measured] of samples) {
    const ratios = measured.map(({ perSecond }, round) => perSecond / samples.get('no harness')[round].perSecond);
    const outcomes = new Set(measured.flatMap(({ outcome }) => outcome ?? []));
    const range = way === 'no harness' || rounds === 1 ? [] : [`${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`];
    const remarks = [...range, ...outcomes].join(', ');
    const what = `${nodes} ${system} nodes, ${concurrency} clients, ${way}${remarks === '' ? '' : ` (${remarks})`}`;
    print(median(measured.map(({ perSecond }) => perSecond)), median(ratios), what);
  }
}

function median(values) {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)];
}

/** Medians of alternating starts. */
async function compareStarts(times) {
  if (hasNamespaces !== true) return void echo(`the world namespaces is not measured: ${hasNamespaces}`);
  const measurements = {
    [`${STARTED_NODES} nodes start`]: (world) => measureIn(world, 'start', { nodes: STARTED_NODES }),
    [`faultline run with ${STARTED_NODES} nodes, until the load begins`]: (world) => measureCommand({ nodes: STARTED_NODES, world }),
  };
  for (const [what, measure] of Object.entries(measurements)) {
    const samples = { local: [], namespaces: [] };
    for (let i = 0; i < times; i += 1)
      for (const [world, list] of Object.entries(samples)) if (!interrupted()) list.push((await measure(world)).ms);
    for (const [world, list] of Object.entries(samples))
      print(median(list), median(list) / median(samples.local), `${what}, ${world}`, 'ms');
  }
}

async function measureSingleNode() {
  if (interrupted()) return;
  const { perSecond, syncsPerSecond } = await measureNode({ seconds, clients: WRITERS });
  print(perSecond, undefined, `a single node, ${WRITERS} HTTP clients, writes with fsync`);
  print(syncsPerSecond, undefined, 'the disk alone: sequential fsyncs of small appends', 'fsync/s');
}

async function compareWithEtcd(pairs) {
  const version = hasEtcd();
  if (version === undefined) return void echo('etcd is not installed, so the node is not compared with it');
  for (const reads of [false, true])
    for (let pair = 0; pair < pairs; pair += 1) {
      let etcd;
      for (const api of ['json', 'raft', 'grpc']) {
        if (interrupted()) return;
        const { perSecond, p50, p99 } = await measureCluster({ api, reads, seconds, clients: WRITERS });
        etcd ??= perSecond;
        const name = { raft: 'our node, HTTP', json: `etcd ${version}, HTTP`, grpc: `etcd ${version}, gRPC` }[api];
        const latency = `p50 ${p50.toFixed(1)} ms, p99 ${p99.toFixed(1)} ms`;
        print(perSecond, perSecond / etcd, `3 nodes, ${WRITERS} clients, ${reads ? 'linearizable reads' : 'writes'}, ${name}: ${latency}`);
      }
    }
}

async function compareDisks(pairs) {
  if (hasEtcd() === undefined || hasNamespaces !== true) return;
  if (canMountFuse() !== true) return void echo(`the FUSE disk is not measured: ${canMountFuse()}`);
  const places = {
    local: { world: 'local' },
    namespaces: { world: 'namespaces' },
    'namespaces, on FUSE disks': { world: 'namespaces', onFuse: true },
  };
  for (let pair = 0; pair < pairs; pair += 1) {
    let local;
    for (const [name, place] of Object.entries(places)) {
      if (interrupted()) return;
      const perSecond = await measureEtcdWrites({ ...place, seconds, concurrency });
      local ??= perSecond;
      print(perSecond, perSecond / local, `3 members of etcd, ${concurrency} clients, writes with the harness, ${name}`);
    }
  }
}

/** Medians of alternating runs. Each ratio is taken within its pair. */
async function compareClients(pairs) {
  if (pairs === 0 || interrupted()) return;
  if (hasEtcd() === undefined || !canBuildGoClient()) return void echo('the client in Go is not measured: it needs etcd, Go and clientv3');
  const samples = { 'built-in': [], go: [] };
  await withGoClient({ seconds, concurrency }, async (run) => {
    for (let pair = 0; pair < pairs; pair += 1)
      for (const [client, list] of Object.entries(samples)) if (!interrupted()) list.push(await run(client));
  });
  if (interrupted()) return;
  for (const [client, measured] of Object.entries(samples)) {
    const ratios = measured.map(({ perSecond }, pair) => perSecond / samples['built-in'][pair].perSecond);
    const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}, target ${CLIENT_RATIO_MIN}`;
    const remarks = [...(client === 'go' ? [range] : []), ...new Set(measured.map(({ outcome }) => outcome))].join(', ');
    const what = `3 etcd nodes, ${concurrency} clients, ${client === 'go' ? 'a client program in Go' : 'the built-in client'} (${remarks})`;
    print(median(measured.map(({ perSecond }) => perSecond)), median(ratios), what);
  }
}

function print(perSecond, ratio, what, unit = 'ops/s') {
  if (interrupted()) return;
  echo(`${perSecond.toFixed(0).padStart(8)} ${unit.padEnd(8)}${(ratio === undefined ? '' : ratio.toFixed(2)).padStart(5)}  ${what}`);
}
