import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { createLocalCluster, type LocalCluster } from '../../../src/cluster/local/index.ts';
import type { Done, JsonObject, Link, LinkRule, NodeId } from '../../../src/core/index.ts';
import { resolved } from '../../../src/system/test-support/resolve.ts';
import { deadline } from '../../../test/support/wait.ts';
import { hasProgram } from '../../test-support/programs.ts';
import { etcd } from './system.ts';

const nodes = ['n1', 'n2', 'n3'];
const pairs = nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to): Link => ({ from, to })));

/** Short times, so that the test is quick. */
const config = { ...etcd.config, heartbeatMs: 50, electionMs: 500 };
/** How long bytes must stay away to count as stopped. */
const SILENT_MS = 250;

/**
 * What the members themselves report: the bytes that each has received from each other one. This proves that a fault reaches exactly the
 * connections that it should, although every member announces one address for all, and whichever member has opened a connection.
 */
describe.skipIf(!hasProgram('etcd'))('the links between unmodified members of etcd', () => {
  const folder = mkdtempSync(join(tmpdir(), 'faultline-etcd-links-'));
  const ids = new Map<string, NodeId>();
  let cluster: LocalCluster;

  beforeAll(async () => {
    cluster = await new Promise((resolve, reject) => {
      const options = {
        runId: `run-etcd-links-${process.pid}`,
        runFolder: folder,
        system: resolved(etcd),
        nodes,
        seed: 1,
        readyTimeoutMs: deadline.timeout,
      };
      createLocalCluster(options, (error, opened) => (opened === undefined ? reject(error) : resolve(opened)));
    });
    await Promise.all(nodes.map((node) => completed((done) => cluster.start(node, { args: [], config }, done))));
    for (const node of nodes) ids.set(await memberId(node), node);
  });
  afterAll(async () => {
    await completed((done) => cluster.close(done));
    rmSync(folder, { recursive: true, force: true });
  });

  it.each(pairs.filter(({ from, to }) => from < to))('are cut between $from and $to, and no others', async (link) => {
    await expectSilence(link, [link, reverse(link)], { kind: 'drop' });
  });

  /** One direction of each pair; `ALL_LINKS=1` tries both. */
  const held =
    process.env['ALL_LINKS'] === '1' ? pairs : pairs.filter(({ from, to }) => ['n1 n2', 'n2 n3', 'n3 n1'].includes(`${from} ${to}`));

  it.each(held)('are held from $from to $to, and open in the other direction', async (link) => {
    await expectSilence(link, [link], { kind: 'hold' });
  });

  /**
   * While the rule is active, nothing arrives over these links, but over the others of this leader. Afterwards everything arrives again.
   * Only the leader's links are looked at, because followers have nothing to tell each other.
   */
  async function expectSilence({ from: leader }: Link, links: readonly Link[], rule: LinkRule): Promise<void> {
    const used = pairs.filter(({ from, to }) => from === leader || to === leader);
    await untilLeaderReaches(leader, used);
    cluster.links.apply(
      'f1',
      0,
      links.map((link) => ({ link, rule })),
    );
    // What had passed the proxy already still arrives.
    await vi.waitUntil(async () => (await growing(links, SILENT_MS)).length === 0, deadline);
    const others = used.filter((pair) => !links.some(({ from, to }) => from === pair.from && to === pair.to));
    const silent = await received();
    await arriving(others);
    const after = await received();
    for (const link of links) expect(after.get(keyOf(link))).toBe(silent.get(keyOf(link)));
    cluster.links.remove('f1');
    await untilLeaderReaches(leader, used);
  }

  /** A leader may be replaced shortly after a fault, by a member that has asked for votes meanwhile. Then it is made the leader again. */
  async function untilLeaderReaches(leader: NodeId, used: readonly Link[]): Promise<void> {
    await vi.waitUntil(async () => (await isLeader(leader)) && (await growing(used, SILENT_MS)).length === used.length, {
      ...deadline,
      interval: 50,
    });
  }

  /** Whether all members say so. If they do not, the present leader is asked to hand over. */
  async function isLeader(node: NodeId): Promise<boolean> {
    const targetID = BigInt(`0x${[...ids].find(([, name]) => name === node)?.[0]}`).toString();
    const leaders = await Promise.all(nodes.map(async (other) => (await post(other, 'status', {}))['leader']));
    if (leaders.every((leader) => leader === targetID)) return true;
    await Promise.all(nodes.map((other) => post(other, 'transfer-leadership', { targetID })));
    return false;
  }

  async function post(node: NodeId, call: string, body: JsonObject): Promise<JsonObject> {
    const response = await fetch(`${urlOf(node)}/v3/maintenance/${call}`, { method: 'POST', body: JSON.stringify(body) });
    return (await response.json()) as JsonObject;
  }

  async function arriving(links: readonly Link[]): Promise<void> {
    const before = await received();
    const has = (now: ReadonlyMap<string, number>) => links.every((link) => (now.get(keyOf(link)) ?? 0) > (before.get(keyOf(link)) ?? 0));
    await vi.waitUntil(async () => has(await received()), { ...deadline, interval: 20 });
  }

  async function growing(links: readonly Link[], forMs: number): Promise<Link[]> {
    const before = await received();
    await new Promise((resolve) => setTimeout(resolve, forMs));
    const after = await received();
    return links.filter((link) => after.get(keyOf(link)) !== before.get(keyOf(link)));
  }

  async function received(): Promise<Map<string, number>> {
    const bytes = new Map<string, number>();
    for (const to of nodes) {
      const text = await (await fetch(`${urlOf(to)}/metrics`)).text();
      for (const [, id = '', count] of text.matchAll(/^etcd_network_peer_received_bytes_total\{From="(\w+)"\} (\S+)$/gm)) {
        const from = ids.get(id);
        if (from !== undefined) bytes.set(keyOf({ from, to }), Number(count));
      }
    }
    return bytes;
  }

  async function memberId(node: NodeId): Promise<string> {
    const { header } = (await post(node, 'status', {})) as { readonly header: { readonly member_id: string } };
    return BigInt(header.member_id).toString(16);
  }

  function urlOf(node: NodeId): string {
    return `http://127.0.0.1:${cluster.ports(node)?.client}`;
  }
});

function reverse({ from, to }: Link): Link {
  return { from: to, to: from };
}

function keyOf({ from, to }: Link): string {
  return `${from}>${to}`;
}

function completed(call: (done: Done) => void): Promise<void> {
  return new Promise((resolve, reject) => call((error) => (error === undefined ? resolve() : reject(error))));
}
