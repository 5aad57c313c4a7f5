/**
 * With `--attach`, a system dials only the addresses of the file. Each function of each shipped system is called as an attached run calls
 * it, against listeners that stand in for nodes. Every connection of this process is recorded, and one to another address is not made.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { createLocalClock, probeNode } from '../../../src/cluster/local/index.ts';
import {
  type Address,
  type Attachment,
  type ControlledCluster,
  formatAddress,
  messageOf,
  type NodeId,
  type Probe,
  type ResolvedSystem,
  type ServiceFault,
  stdioOf,
} from '../../../src/core/index.ts';
import { createClientConnection } from '../../../src/network/index.ts';
import { builtInSystems } from '../../../src/run/index.ts';
import { parseAttachFile } from '../../../src/suite/attach-file.ts';
import { until } from '../../support/wait.ts';

/** The IPv6 addresses are those of loopback too. There are several of them, unlike `::1`, so a node has a host of its own. */
const families = {
  IPv4: ['127.0.0.2', '127.0.0.3', '127.0.0.4'],
  IPv6: ['::ffff:7f00:2', '::ffff:7f00:3', '::ffff:7f00:4'],
};
/** The node that is asked. It is not the first, whose host is `cluster.host`. */
const ASKED = 'n2';
const keyPrefix = 'fl0123456789_';
/** A function that retries is given up this long after its first connection. */
const RETRIES_MS = 150;

const EMPTY_ANSWER = 'HTTP/1.1 200 OK\r\ncontent-length: 2\r\nconnection: close\r\n\r\n{}';
const REDIRECT = 'HTTP/1.1 307 Temporary Redirect\r\nlocation: http://127.0.0.9:9/\r\ncontent-length: 0\r\nconnection: close\r\n\r\n';

const attachable = [...builtInSystems.values()].filter((system) => stdioOf(system) === undefined);
const cases = attachable.map((system) => [system.name, system] as const);

afterEach(() => vi.restoreAllMocks());

describe.each(Object.entries(families))('over %s', (_, hosts) => {
  it.each(cases)('%s dials only the addresses of the file', async (_, system) => {
    await expectOnlyGivenAddresses(system, await Target.open(hosts, EMPTY_ANSWER));
  });

  it('a probe that is a command gets a host that fits its place', async () => {
    const target = await Target.open(hosts, EMPTY_ANSWER);
    const script = `require('net').connect(process.argv[2], process.argv[1]).end();
      Promise.all([fetch(process.argv[3]), fetch('http://' + process.argv[4])]).then(() => console.log(new URL(process.argv[5]).port))`;
    const args = ['-e', script, '{host}', '{client}', 'http://{host}:{status}/', '{host}:{client}', 'db://user@{host}:1'];
    await expect(target.probe({ file: process.execPath, args })).resolves.toBe(1);
  });
});

it.each(cases)('%s follows no redirect to another address', async (_, system) => {
  await expectOnlyGivenAddresses(system, await Target.open(families.IPv4, REDIRECT));
});

interface Call {
  readonly name: string;
  /** The nodes that it may dial. */
  readonly nodes: readonly NodeId[];
  /** False for a fault, which may refuse or need no connection. */
  readonly mustDial: boolean;
  act(signal: AbortSignal): unknown;
}

async function expectOnlyGivenAddresses(system: ResolvedSystem, target: Target): Promise<void> {
  for (const { name, nodes, mustDial, act } of callsOf(system, target)) {
    const { dialled, failure } = await target.record(act);
    const allowed = nodes.flatMap((node) => target.addressesOf(node));
    const others = dialled.filter((address) => !allowed.includes(address));
    expect(others, name).toEqual([]);
    expect(failure, name).not.toMatch(/invalid url|parse url/i);
    if (mustDial) expect(dialled, `${name}: ${failure}`).not.toEqual([]);
  }
}

function callsOf(system: ResolvedSystem, target: Target): Call[] {
  const { ready, status } = system.services[0].probes;
  const { prepare, cleanUp } = system.services[0].nodes;
  const { nodes } = target;
  // Each has a state of its own, because a module may keep a connection there, and then dials no more.
  const calls: Call[] = [
    { name: 'ready', nodes: [ASKED], mustDial: true, act: (signal) => target.probe(ready ?? status, signal, {}) },
    { name: 'status', nodes: [ASKED], mustDial: true, act: (signal) => target.probe(status, signal, {}) },
  ];
  if (prepare !== undefined)
    calls.push({ name: 'prepare', nodes, mustDial: true, act: (signal) => prepare(target.cluster(system, signal)) });
  for (const workload of ['register', 'watch', ...(system.catalog.workloads ?? []).map(({ name }) => name)])
    calls.push({ name: `the client of ${workload}`, nodes, mustDial: true, act: (signal) => target.attempt(system, workload, signal) });
  for (const [name, request] of faultRequests(system)) {
    if ('control' in request)
      calls.push({ name, nodes, mustDial: false, act: (signal) => request.control(target.cluster(system, signal)) });
    // The harness itself sends the requests to a leader.
    else if (!('reads' in request)) calls.push({ name, nodes: [ASKED], mustDial: false, act: (signal) => target.probe(request, signal) });
  }
  // The faults before it have left their notes in the state.
  if (cleanUp !== undefined)
    calls.push({ name: 'cleanUp', nodes, mustDial: false, act: (signal) => cleanUp(target.cluster(system, signal), ASKED) });
  return calls;
}

/** `begin` and `end` of the faults that `moduleFaults` may name. */
function faultRequests({ catalog }: ResolvedSystem): [string, NonNullable<ServiceFault['end']>][] {
  return Object.entries(catalog.faults ?? {}).flatMap(([name, { begin, end, rebuilds, rebuildWith }]) => {
    if (rebuilds === true || rebuildWith !== undefined || 'restartWith' in begin) return [];
    const requests: ReturnType<typeof faultRequests> = [[`begin of ${name}`, begin]];
    return end === undefined ? requests : [...requests, [`end of ${name}`, end]];
  });
}

/** Listeners at the addresses of an attach file. They give one answer to each request of HTTP/1, and hang up on other protocols. */
class Target {
  readonly nodes: readonly NodeId[];
  readonly #attachment: Attachment;
  readonly #clock = createLocalClock(performance.now());
  readonly #state = {};
  /** The addresses of one call. The driver of an earlier call may still be dialling. */
  readonly #dialled = new AsyncLocalStorage<string[]>();

  static async open(hosts: readonly string[], answer: string): Promise<Target> {
    const [firstHost = '', ...otherHosts] = hosts;
    const { port: statusPort } = await listen({ host: firstHost, port: 0 }, answer);
    for (const host of otherHosts) await listen({ host, port: statusPort }, answer);
    const nodes: Record<NodeId, string> = {};
    for (const [i, host] of hosts.entries()) nodes[`n${i + 1}`] = formatAddress(await listen({ host, port: 0 }, answer));
    return new Target(parseAttachFile(JSON.stringify({ name: 'staging', nodes, statusPort, identity: 'true' }), 'staging.yaml'));
  }

  private constructor(attachment: Attachment) {
    this.#attachment = attachment;
    this.nodes = Object.keys(attachment.nodes);
    const given = this.nodes.flatMap((node) => this.addressesOf(node));
    const dialled = this.#dialled;
    const { connect } = Socket.prototype;
    vi.spyOn(Socket.prototype, 'connect').mockImplementation(function (this: Socket, ...args: unknown[]) {
      const address = addressIn(args);
      dialled.getStore()?.push(address);
      if (given.includes(address)) return Reflect.apply(connect, this, args);
      setImmediate(() => this.destroy(new Error(`${address} is not in the file`)));
      return this;
    });
    onTestFinished(() => this.#clock.stop());
  }

  addressesOf(node: NodeId): string[] {
    const { host } = this.#address(node);
    return Object.values(this.#ports(node)).map((port) => formatAddress({ host, port }));
  }

  async record(call: Call['act']): Promise<{ readonly dialled: string[]; readonly failure: string }> {
    const controller = new AbortController();
    const dialled: string[] = [];
    let failure: string | undefined;
    const ended = this.#dialled
      .run(dialled, async () => call(controller.signal))
      .then(() => '', messageOf)
      .then((message) => {
        failure = message;
      });
    await until('a connection or the end of the call', () => dialled.length > 0 || failure !== undefined);
    await Promise.race([ended, delay(RETRIES_MS)]);
    controller.abort();
    return { dialled: [...new Set(dialled)], failure: failure ?? '' };
  }

  probe(probe: Probe, signal?: AbortSignal, runState = this.#state): Promise<unknown> {
    const place = { node: ASKED, host: this.#address(ASKED).host, ports: this.#ports(ASKED) };
    const node = { ...place, runId: 'test', credentials: {}, runState, keyPrefix, programs: {} };
    return new Promise((resolve, reject) => {
      const cancel = probeNode(probe, node, this.#clock, (result) => {
        if ('answer' in result) resolve(result.answer);
        else reject(new Error(result.reason));
      });
      signal?.addEventListener('abort', cancel);
    });
  }

  /** The client gets the node's own address in place of that of a proxy. */
  attempt({ services, config }: ResolvedSystem, workload: string, signal: AbortSignal): Promise<unknown> {
    const client = services[0].clients.client({
      clock: this.#clock,
      nodes: this.nodes,
      config,
      workload,
      state: {},
      keyPrefix,
      hosts: this.#hosts(),
      connect: (node) => createClientConnection({ address: this.#address(node), refused: () => false }, {}),
      address: (node, done) => done(undefined, this.#address(node)),
      directAddress: (node) => this.#address(node),
    });
    signal.addEventListener('abort', () => client.close());
    const operation = { f: 'read', key: `${keyPrefix}k0`, value: null, readOnly: true };
    return new Promise((resolve) => client.attempt(ASKED, operation, { session: 'c0', sequence: 1 }, resolve));
  }

  cluster({ config }: ResolvedSystem, signal: AbortSignal): ControlledCluster {
    const nothing = async (): Promise<void> => {};
    return {
      nodes: this.nodes,
      config,
      state: this.#state,
      keyPrefix,
      signal,
      host: this.#address('n1').host,
      hosts: this.#hosts(),
      ports: (node) => this.#ports(node),
      addresses: {},
      targets: [ASKED],
      leader: () => 'n3',
      isUp: () => true,
      whenUp: nothing,
      run: () => Promise.reject(new Error('an attached cluster runs no commands')),
      kill: nothing,
      pause: nothing,
      rebuild: nothing,
      start: nothing,
      isolate: nothing,
      heal: nothing,
      resetConnections: nothing,
    };
  }

  #address(node: NodeId): Address {
    return this.#attachment.nodes[node] ?? expect.unreachable(node);
  }

  #hosts(): Record<NodeId, string> {
    return Object.fromEntries(this.nodes.map((node) => [node, this.#address(node).host]));
  }

  #ports(node: NodeId): { client: number; peer: number; status: number } {
    const { port } = this.#address(node);
    return { client: port, peer: port, status: this.#attachment.statusPort ?? port };
  }
}

async function listen({ host, port }: Address, answer: string): Promise<Address> {
  const server: Server = createServer((socket) => {
    socket.on('error', () => {});
    socket.once('data', (bytes) => socket.end(bytes.includes(' HTTP/1.1\r\n') ? answer : ''));
    // In some protocols the server speaks first.
    socket.setTimeout(1000, () => socket.destroy());
  });
  await once(server.listen(port, host), 'listening');
  onTestFinished(() => void server.close());
  return { host, port: (server.address() as AddressInfo).port };
}

/** The arguments of `connect` are options, or a port and a host. `net.connect` passes them on in a list. */
function addressIn(args: readonly unknown[]): string {
  const [first, second] = args.flat();
  const { host, port } = typeof first === 'object' ? Object(first) : { host: second, port: first };
  return formatAddress({ host: String(host), port });
}
