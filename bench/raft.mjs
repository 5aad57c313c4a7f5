#!/usr/bin/env zx
/**
 * npm run bench -- raft [--times 50 --seconds 8 --megabytes 200 --only restart]: what users of a Raft cluster wait for, and the goal for it. Three
 * nodes in separate processes, with fsync and default settings.
 *   failover   after `kill -9` of the leader: until a node leads, and until a write succeeds
 *   transfer   how long no write succeeds while another node takes over, on request or because the leader gets SIGTERM
 *   delay      from a leader's append until both followers have applied the entry; writes come at random times
 *   reads      latency of linearizable reads, with 1 and 64 clients, with and without leases
 *   restart    all nodes are killed and started again with much data: until a write succeeds and old data can be read
 * With `--minutes 60`, only memory and disk use during a long load are measured: see `growth.mjs`.
 * Nothing but this growth is asserted. Build first (`npm run build`).
 */
import { randomBytes } from 'node:crypto';
import { measureCluster, percentiles } from './etcd.mjs';
import { measureGrowth } from './growth.mjs';
import { interrupted } from './interrupts.mjs';
import { until, withCluster } from './raft-cluster.mjs';

const times = Number(argv.times ?? 50);
const seconds = Number(argv.seconds ?? 8);
const megabytes = Number(argv.megabytes ?? 200);
const VALUE_BYTES = 10_000;
const FILL_CLIENTS = 32;
const randomText = randomBytes(750_000).toString('base64');

const sections = { failover, transfer, delay, reads, restart };

echo(`${os.cpus().length} cores, ${os.cpus()[0]?.model ?? 'unknown'}, Node ${process.version}; 3 nodes with fsync`);
try {
  if (argv.minutes !== undefined) process.exitCode = (await measureGrowth(Number(argv.minutes))) ? 0 : 1;
  else {
    echo('  median     p99  max, ms  goal');
    for (const [name, measure] of Object.entries(sections)) if ((argv.only ?? name) === name) await measure();
  }
} catch (error) {
  if (!interrupted()) throw error;
}
if (interrupted()) process.exitCode = 130;

async function failover() {
  const leads = [];
  const writes = [];
  await withCluster(async (cluster) => {
    for (let i = 0; i < times; i += 1) {
      const leader = await cluster.leader();
      const killedAt = performance.now();
      await cluster.stop(leader, 'SIGKILL');
      await Promise.all([
        cluster.leader().then(() => leads.push(performance.now() - killedAt)),
        cluster.put('k', i).then(() => writes.push(performance.now() - killedAt)),
      ]);
      cluster.start(leader);
      await cluster.settled();
    }
  });
  print(percentiles(leads), '1 s', `from kill -9 of the leader until another node leads, ${times} times`);
  print(percentiles(writes), '1 s', 'and until a write succeeds');
}

async function transfer() {
  const asked = [];
  const stopped = [];
  await withCluster(async (cluster) => {
    for (let i = 0; i < times; i += 1) {
      const handOver = async () => (await cluster.ask(await cluster.leader(), 'POST', '/admin/transfer', {})).status === 200;
      asked.push(await pauseOfWrites(cluster, () => until('the leader hands over', handOver)));
      const leader = await cluster.leader();
      stopped.push(await pauseOfWrites(cluster, () => cluster.stop(leader, 'SIGTERM')));
      cluster.start(leader);
      await cluster.settled();
    }
  });
  const goal = '150 ms';
  print(
    percentiles(asked),
    goal,
    `between two writes of a client while the leader hands over, ${times} times; election timeout: 150 to 300 ms`,
  );
  print(percentiles(stopped), goal, 'the same while the leader is stopped by SIGTERM');
}

/** The longest time between two successful writes of a client that writes all the time, while `handOver` makes another node the leader. */
async function pauseOfWrites(cluster, handOver) {
  let isOver = false;
  let longest = 0;
  const write = async () => {
    for (let last = performance.now(); !isOver; ) {
      await cluster.put('k', 0);
      const now = performance.now();
      longest = Math.max(longest, now - last);
      last = now;
    }
  };
  const change = async () => {
    await handOver();
    // Once another client's write has succeeded, the pause is over.
    await cluster.put('l', 0);
    isOver = true;
  };
  await Promise.all([write(), change()]);
  return longest;
}

async function delay() {
  const delays = await withCluster(
    async (cluster) => {
      for (const end = performance.now() + seconds * 1000; performance.now() < end; await sleep(100 * Math.random()))
        await cluster.put('k', 0);
      await cluster.settled();
      return delaysIn([...cluster.nodes.keys()].map((name) => cluster.traceOf(name)));
    },
    { traced: true },
  );
  print(percentiles(delays), '100 ms', `from a leader's append until both followers have applied it, ${delays.length} single writes`);
}

/** For each entry, the time from the leader's append until the last node has applied it. The nodes' clocks are the same. */
function delaysIn(traces) {
  const appendedAt = new Map();
  const appliedAt = new Map();
  for (const trace of traces)
    for (const line of fs.readFileSync(trace, 'utf8').trimEnd().split('\n')) {
      const { event, at, role, firstIndex, index } = JSON.parse(line);
      if (event === 'append' && role === 'leader') appendedAt.set(firstIndex, at);
      if (event === 'apply') appliedAt.set(index, Math.max(at, appliedAt.get(index) ?? 0));
    }
  return [...appliedAt].map(([index, at]) => at - appendedAt.get(index));
}

async function reads() {
  for (const leases of [false, true])
    for (const clients of [1, 64]) {
      const result = await measureCluster({ api: 'raft', reads: true, seconds, clients, args: ['--lease-reads', leases] });
      const what = `linearizable reads, ${leases ? '--lease-reads true' : 'each confirmed by a majority'}, ${clients} client${clients === 1 ? '' : 's'}`;
      print(result, '1 ms', `${what}, ${result.perSecond.toFixed(0)} per second`);
    }
}

async function restart() {
  await withCluster(async (cluster) => {
    const count = Math.ceil((megabytes * 1e6) / VALUE_BYTES);
    await fill(cluster, count);
    const names = [...cluster.nodes.keys()];
    for (const name of names) await snapshot(cluster, name);
    await Promise.all(names.map((name) => cluster.stop(name, 'SIGKILL')));
    const startedAt = performance.now();
    for (const name of names) cluster.start(name);
    await cluster.put('new', 0);
    const old = Math.floor(count / 2);
    await until('an old value can be read', async () => {
      const { status, body } = await cluster.ask(await cluster.leader(), 'GET', `/kv/old${old}`);
      if (status === 200 && body.value !== oldValue(old)) throw new Error(`old${old} has another value than before the restart`);
      return status === 200;
    });
    const tookSeconds = (performance.now() - startedAt) / 1000;
    const speed = `${(megabytes / tookSeconds).toFixed(0)} MB/s`;
    row(`${tookSeconds.toFixed(1)} s, ${speed}`, '50 MB/s', `restart of all nodes, each with ${megabytes} MB in values of 10 kB`);
  });
}

async function fill(cluster, count) {
  let next = 0;
  const client = async () => {
    while (next < count) {
      const i = next++;
      await cluster.put(`old${i}`, oldValue(i));
    }
  };
  await Promise.all(Array.from({ length: FILL_CLIENTS }, client));
  await cluster.settled();
}

/** Each value is another part of the same random text. */
function oldValue(i) {
  const from = (i * 997) % (randomText.length - VALUE_BYTES);
  return randomText.slice(from, from + VALUE_BYTES);
}

/** Waits until the node's snapshot contains everything. */
function snapshot(cluster, name) {
  return until(`${name} has a snapshot`, async () => {
    const { snapshotIndex, appliedIndex } = await cluster.status(name);
    if (snapshotIndex === appliedIndex) return true;
    // The node refuses while it writes another one.
    await cluster.ask(name, 'POST', '/admin/snapshot');
  });
}

function print({ p50, p99, max }, goal, what) {
  row([p50, p99, max].map((ms) => ms.toFixed(1).padStart(8)).join(''), goal, what);
}

function row(figures, goal, what) {
  if (!interrupted()) echo(`${figures.padStart(24)}  ${goal.padEnd(9)}${what}`);
}
