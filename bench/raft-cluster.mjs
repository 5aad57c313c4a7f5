import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { Agent, request } from 'node:http';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePorts } from './direct.mjs';
import { interrupted, removeAtExit, removeFolder } from './interrupts.mjs';
import { startNode, stopNode } from './raft-node.mjs';

const results = fileURLToPath(new URL('../results', import.meta.url));
const names = ['n1', 'n2', 'n3'];
const POLL_MS = 2;
/** Long enough for a restart with much data. */
const WAIT_MAX_MS = 600_000;

/**
 * Calls `use` with three nodes of the built-in Raft: separate processes with fsync and default settings, without the harness. `traced`: the
 * nodes write their events to `traceOf`. `system` and `args` start the nodes of another system, which may not be ready when `use` is called.
 */
export async function withCluster(use, { traced = false, system = 'raft', args = [] } = {}) {
  const folder = mkdtempSync(join(results, '.bench-'));
  removeAtExit(folder);
  const cluster = new Cluster(folder, await freePorts(2 * names.length), { traced, system, args });
  try {
    for (const name of names) cluster.start(name);
    if (system === 'raft') await cluster.settled();
    return await use(cluster);
  } finally {
    await cluster.close();
    removeFolder(folder);
  }
}

/** Waits until `find` returns something, and returns that. */
export async function until(what, find) {
  for (const deadline = performance.now() + WAIT_MAX_MS; performance.now() < deadline; await sleep(POLL_MS)) {
    if (interrupted()) throw new Error('interrupted');
    const found = await find();
    if (found) return found;
  }
  throw new Error(`${what}: not within ${WAIT_MAX_MS / 1000} s`);
}

class Cluster {
  /** The processes that run, by the name of their node. */
  nodes = new Map();
  #folder;
  #ports;
  #options;
  #agent = new Agent({ keepAlive: true });
  #leader = names[0];

  constructor(folder, ports, options) {
    this.#folder = folder;
    this.#ports = ports;
    this.#options = options;
  }

  folderOf(name) {
    return join(this.#folder, name);
  }

  traceOf(name) {
    return `${this.folderOf(name)}.jsonl`;
  }

  /** Starts a node, after a stop with the same data and ports. */
  start(name) {
    const at = names.indexOf(name);
    const peers = names.flatMap((peer, i) => (i === at ? [] : ['--peer', `${peer}=127.0.0.1:${this.#ports[i]}`]));
    const ports = ['--peer-port', this.#ports[at], '--client-port', this.#ports[names.length + at]];
    const { traced, system, args } = this.#options;
    const trace = traced ? ['--trace', this.traceOf(name)] : [];
    const { child, port } = startNode(name, ['--data', this.folderOf(name), ...ports, ...peers, ...trace, ...args], system);
    // Requests show when the node is ready.
    port.catch(() => {});
    this.nodes.set(name, child);
  }

  async stop(name, signal) {
    const child = this.nodes.get(name);
    this.nodes.delete(name);
    const ended = once(child, 'exit');
    child.kill(signal);
    await ended;
  }

  async close() {
    this.#agent.destroy();
    await Promise.all([...this.nodes.values()].map(stopNode));
  }

  /** Resolves to the status and the body of the response; status 0 if there is none. */
  ask(name, method, path, content) {
    const body = content === undefined ? '' : JSON.stringify(content);
    const headers = { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) };
    const port = this.#ports[names.length + names.indexOf(name)];
    return new Promise((resolve) => {
      const call = request({ agent: this.#agent, host: '127.0.0.1', port, path, method, headers }, (response) => {
        const parts = [];
        response.on('data', (part) => parts.push(part));
        response.on('end', () => resolve({ status: response.statusCode, body: JSON.parse(Buffer.concat(parts).toString()) }));
        response.on('error', () => resolve({ status: 0, body: {} }));
      });
      call.on('error', () => resolve({ status: 0, body: {} }));
      call.end(body);
    });
  }

  async status(name) {
    return (await this.ask(name, 'GET', '/status')).body;
  }

  /** Resolves to the name of the leader once a node says that it leads. */
  leader() {
    return until('a node leads', async () => {
      for (const name of this.nodes.keys()) if ((await this.status(name)).role === 'leader') return name;
    });
  }

  /** Writes until a leader has taken the value, and resolves to the index of the entry. */
  put(key, value) {
    return until('a write succeeds', async () => {
      const asked = this.nodes.has(this.#leader) ? this.#leader : this.nodes.keys().next().value;
      const { status, body } = await this.ask(asked, 'PUT', `/kv/${key}`, { value });
      if (status === 200) return body.index;
      const others = [...this.nodes.keys()].filter((name) => name !== asked);
      this.#leader = body.leader ?? others[Math.floor(Math.random() * others.length)];
    });
  }

  /** Waits until every running node has applied what the leader had committed. */
  async settled() {
    const { commitIndex } = await this.status(await this.leader());
    for (const name of this.nodes.keys())
      await until(`${name} catches up`, async () => (await this.status(name)).appliedIndex >= commitIndex);
  }
}
