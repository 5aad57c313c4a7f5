import { isDeepStrictEqual } from 'node:util';
import { describe, expect, it } from 'vitest';
import { checkTrace } from '../../checkers/raft-safety/test-support/scenario-cluster.ts';
import { drawInteger, drawItem, drawUnit, type Json, type Response, type TraceEvent } from '../../src/core/index.ts';
import { stampMessage } from '../../src/runtime/index.ts';
import type { StateMachine } from '../../src/state-machine/index.ts';
import { raftNodeRules } from './bugs.ts';
import type { Members } from './members.ts';
import { type Message, messageCodec } from './messages.ts';
import { correctRules, type Rules } from './rules.ts';
import { TestWorld } from './test-support/world.ts';

function elect(world: TestWorld): string {
  world.startAll();
  expect(world.run(5000, () => world.leader() !== undefined)).toBe(true);
  return world.leader() as string;
}

function call(
  world: TestWorld,
  node: string,
  method: string,
  path: string,
  body?: Json,
  headers?: Record<string, string>,
): Response | undefined {
  let answer: Response | undefined;
  world.request(
    node,
    { method, path, ...(body === undefined ? {} : { body }), ...(headers === undefined ? {} : { headers }) },
    (response) => {
      answer = response;
    },
  );
  world.run(3000, () => answer !== undefined);
  return answer;
}

const put = (world: TestWorld, node: string, key: string, value: Json) => call(world, node, 'PUT', `/kv/${key}`, { value });
const get = (world: TestWorld, node: string, key: string) => call(world, node, 'GET', `/kv/${key}`);

describe('a cluster of three', () => {
  it('elects a leader, takes a write, and reads it on every node', () => {
    const world = new TestWorld({ seed: 1, nodes: 3 });
    const leader = elect(world);
    expect(put(world, leader, 'a', { deep: [1, 'two'] })?.status).toBe(200);
    for (const node of world.nodes) expect(get(world, node, 'a')?.body).toMatchObject({ value: { deep: [1, 'two'] } });
  });

  it('names its leader to a client that writes to a follower', () => {
    const world = new TestWorld({ seed: 2, nodes: 3 });
    const leader = elect(world);
    const follower = world.nodes.find((node) => node !== leader) as string;
    world.run(200);
    expect(put(world, follower, 'a', 1)).toMatchObject({ status: 503, body: { error: 'not-leader', leader } });
  });

  it('ignores late copies of the replies that a follower sent before it was removed, because it may return without its log', () => {
    const world = new TestWorld({ seed: 1, nodes: 3 });
    const leader = elect(world);
    const follower = world.nodes.find((node) => node !== leader) as string;
    put(world, leader, 'a', 1);
    const staying = world.nodes.filter((node) => node !== follower);
    expect(call(world, leader, 'POST', '/admin/members', { voters: staying, learners: [] })?.status).toBe(200);
    world.kill(follower);
    world.run(1000);
    expect(call(world, leader, 'POST', '/admin/members', { voters: staying, learners: [follower] })?.status).toBe(200);
    const term = Number(world.status(leader)['term']);
    const copies: Message[] = [
      { type: 'append-reply', term, success: true, matchIndex: 2, previousIndex: 1, conflictTerm: null, conflictIndex: 0, round: 1 },
      { type: 'snapshot-reply', term, index: 2, nextPart: 2, matchIndex: 2 },
    ];
    for (const copy of copies) world.deliver(follower, leader, stampMessage(messageCodec.encode(copy), 1, 1));
    expect(world.status(leader)['peers']).toMatchObject({ [follower]: { matchIndex: 0 } });
  });

  it('answers a failed compare-and-swap with the current value', () => {
    const world = new TestWorld({ seed: 3, nodes: 3 });
    const leader = elect(world);
    put(world, leader, 'a', 1);
    expect(call(world, leader, 'POST', '/kv/a/cas', { expected: 2, value: 3 })).toMatchObject({
      status: 409,
      body: { error: 'precondition-failed', seen: 1 },
    });
    expect(call(world, leader, 'POST', '/kv/a/cas', { expected: 1, value: 3 })?.status).toBe(200);
    expect(call(world, leader, 'POST', '/kv/a/append', { value: 'x' })).toMatchObject({
      status: 409,
      body: { error: 'not-a-string', seen: 3 },
    });
    expect(call(world, leader, 'DELETE', '/kv/a')?.status).toBe(200);
    expect(get(world, leader, 'a')?.body).toMatchObject({ value: null });
  });

  it('applies a repeated write of a session only once', () => {
    const world = new TestWorld({ seed: 4, nodes: 3 });
    const leader = elect(world);
    const headers = { 'faultline-session': 's', 'faultline-sequence': '1' };
    for (let i = 0; i < 3; i += 1) expect(call(world, leader, 'POST', '/kv/a/append', { value: 'x' }, headers)?.status).toBe(200);
    expect(get(world, leader, 'a')?.body).toMatchObject({ value: 'x' });
  });

  it('keeps a lock when the leader dies, and frees it if its holder is gone too', () => {
    const world = new TestWorld({ seed: 6, nodes: 3 });
    const acquire = (node: string, holder: string) => call(world, node, 'POST', '/kv/lock/acquire', { holder, ttlMs: 2000 });
    const old = elect(world);
    expect(acquire(old, 'a')).toMatchObject({ status: 200, body: { value: 1 } });
    world.kill(old);
    expect(world.run(5000, () => world.leader() !== undefined)).toBe(true);
    const next = world.leader() as string;
    expect(acquire(next, 'b')).toMatchObject({ status: 409, body: { error: 'precondition-failed', seen: 'a' } });
    world.run(2000);
    expect(acquire(next, 'b')).toMatchObject({ status: 200, body: { value: 2 } });
    expect(call(world, next, 'POST', '/kv/lock/release', { token: 1 })?.status).toBe(409);
    expect(call(world, next, 'POST', '/renew', { holder: 'b' })?.status).toBe(200);
    world.start(old);
    world.run(1000);
    expect(new Set(world.nodes.map((node) => world.status(node)['stateHash'])).size).toBe(1);
  });

  it('does not answer from an isolated leader, and continues with a new one', () => {
    const world = new TestWorld({ seed: 5, nodes: 3 });
    const old = elect(world);
    put(world, old, 'a', 'before');
    for (const other of world.nodes.filter((node) => node !== old)) {
      world.cut(old, other);
      world.cut(other, old);
    }
    expect(world.run(5000, () => world.leader() !== undefined && world.leader() !== old)).toBe(true);
    const successor = world.leader() as string;
    expect(put(world, successor, 'a', 'after')?.status).toBe(200);
    expect(get(world, old, 'a')?.status).toBe(503);
    expect(get(world, old, 'a?stale=true')?.body).toMatchObject({ value: 'before', stale: true });
    world.healLinks();
    world.run(2000);
    expect(get(world, old, 'a')?.body).toMatchObject({ value: 'after' });
  });

  it('keeps its term while one node is cut off and returns (pre-vote)', () => {
    const world = new TestWorld({ seed: 6, nodes: 3 });
    const leader = elect(world);
    const lonely = world.nodes.find((node) => node !== leader) as string;
    const { term } = world.status(leader);
    for (const other of world.nodes.filter((node) => node !== lonely)) {
      world.cut(lonely, other);
      world.cut(other, lonely);
    }
    world.run(5000);
    world.healLinks();
    world.run(2000);
    expect(world.leader()).toBe(leader);
    expect(world.status(lonely)).toMatchObject({ term, role: 'follower' });
  });

  it('keeps every acknowledged write if all nodes lose power at one instant', () => {
    const world = new TestWorld({ seed: 7, nodes: 3 });
    const leader = elect(world);
    for (let i = 0; i < 20; i += 1) expect(put(world, leader, `k${i}`, i)?.status).toBe(200);
    for (const node of world.nodes) world.powerCut(node);
    world.startAll();
    expect(world.run(5000, () => world.leader() !== undefined)).toBe(true);
    for (let i = 0; i < 20; i += 1) expect(get(world, world.leader() as string, `k${i}`)?.body).toMatchObject({ value: i });
    expect(world.deaths).toEqual([]);
  });
});

describe('a custom state machine', () => {
  it('is replicated like the key-value store', () => {
    const counter = (): StateMachine => {
      let count = 0;
      return {
        apply(command) {
          count += command.kind === 'custom' ? Number(command.value) : 0;
          return { ok: true, value: count };
        },
        read: () => count,
        get hash() {
          return String(count);
        },
        size: 1,
      };
    };
    const world = new TestWorld({ seed: 10, nodes: 3, machine: counter });
    const leader = elect(world);
    const headers = { 'faultline-session': 's', 'faultline-sequence': '1' };
    expect(call(world, leader, 'POST', '/command', 2)?.body).toMatchObject({ value: 2 });
    for (let i = 0; i < 2; i += 1) expect(call(world, leader, 'POST', '/command', 3, headers)?.body).toMatchObject({ value: 5 });
    for (const node of world.nodes) expect(get(world, node, 'count')?.body).toMatchObject({ value: 5 });
  });

  it('gets custom commands, which the key-value store refuses', () => {
    const world = new TestWorld({ seed: 11, nodes: 1 });
    expect(call(world, elect(world), 'POST', '/command', 1)).toMatchObject({ status: 400, body: { error: 'bad-request' } });
  });
});

describe('a cluster of one', () => {
  it('elects itself', () => {
    const world = new TestWorld({ seed: 8, nodes: 1 });
    elect(world);
    expect(put(world, 'n1', 'a', 1)?.status).toBe(200);
    expect(get(world, 'n1', 'a')?.body).toMatchObject({ value: 1 });
  });
});

describe('requests of clients', () => {
  const world = new TestWorld({ seed: 9, nodes: 1 });
  elect(world);
  const deep = JSON.parse(`${'['.repeat(100)}1${']'.repeat(100)}`) as Json;
  it.each([
    ['GET', '/nowhere', undefined, 404],
    ['POST', '/status', undefined, 405],
    ['PUT', '/kv/', { value: 1 }, 404],
    ['PUT', '/kv/%E0%A4%A', { value: 1 }, 400],
    ['PUT', '/kv/a', undefined, 400],
    ['PUT', '/kv/a', [1], 400],
    ['PUT', '/kv/a', {}, 400],
    ['PUT', '/kv/a', { value: deep }, 400],
    ['POST', '/kv/a/append', { value: 1 }, 400],
    ['POST', '/kv/a/cas', { value: 1 }, 400],
    ['PATCH', '/kv/a', { value: 1 }, 405],
  ])('%s %s %j gets the status %i', (method, path, body, status) => {
    expect(call(world, 'n1', method, path, body as Json | undefined)?.status).toBe(status);
    expect(world.deaths).toEqual([]);
  });
});

describe('a leader that stops in an orderly way', () => {
  it('hands over without an election timeout, and loses no write', () => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const world = new TestWorld({ seed, nodes: 3 + 2 * (seed % 2), config: { electionTimeoutMs: [2000, 3000] } });
      const leader = elect(world);
      const answers: number[] = [];
      for (let i = 0; i < 30; i += 1)
        world.request(leader, { method: 'PUT', path: `/kv/k${i}`, body: { value: i } }, ({ status }) => answers.push(status));
      const beganAt = world.now;
      let stoppedAt = 0;
      world.drain(leader, () => {
        stoppedAt = world.now;
        world.kill(leader);
      });
      expect(world.run(5000, () => stoppedAt > 0 && world.leader() !== undefined)).toBe(true);
      // Without the transfer, this takes at least two seconds.
      expect(world.now - beganAt).toBeLessThan(1000);
      expect(answers).toEqual(answers.map(() => 200));
      expect(answers).toHaveLength(30);
      expect(get(world, world.leader() as string, 'k29')?.body).toMatchObject({ value: 29 });
    }
  });

  it('stops anyway if no other node can lead', () => {
    const world = new TestWorld({ seed: 3, nodes: 3 });
    const leader = elect(world);
    for (const node of world.nodes) if (node !== leader) world.kill(node);
    let stopped = false;
    world.drain(leader, () => {
      stopped = true;
    });
    expect(world.run(1000, () => stopped)).toBe(true);
  });
});

describe('the status', () => {
  it('counts elections, votes and entries, and shows what a leader knows of its peers', () => {
    const world = new TestWorld({ seed: 6, nodes: 3 });
    const leader = elect(world);
    put(world, leader, 'a', 1);
    world.run(200);
    const [peer = '', other = ''] = world.nodes.filter((node) => node !== leader);
    const known = { matchIndex: 2, heardAgoMs: expect.any(Number), timeouts: 0 };
    expect(world.status(leader)).toMatchObject({
      electionsStarted: 1,
      electionsWon: 1,
      votesCast: 1,
      leaderChanges: 1,
      entriesReplicated: 4,
      log: {
        latest: [
          { index: 1, term: 1, command: 'noop' },
          { index: 2, term: 1, command: 'put a' },
        ],
      },
      peers: { [peer]: known, [other]: known },
    });
    expect(world.status(peer)).toMatchObject({ electionsWon: 0, votesCast: 1, leaderChanges: 1, entriesReplicated: 0 });
    expect(world.status(peer)).not.toHaveProperty('peers');
  });
});

describe('the admin interface', () => {
  it('moves leadership to the named node', () => {
    const world = new TestWorld({ seed: 4, nodes: 3 });
    const leader = elect(world);
    const to = world.nodes.find((node) => node !== leader) ?? '';
    expect(call(world, leader, 'POST', '/admin/transfer', { to })).toEqual({ status: 200, body: { to } });
    expect(world.run(1000, () => world.leader() === to)).toBe(true);
    expect(call(world, leader, 'POST', '/admin/transfer', {})).toMatchObject({ status: 503, body: { error: 'not-leader' } });
    expect(call(world, to, 'POST', '/admin/transfer', { to: 'n9' })?.status).toBe(400);
    for (const node of world.nodes) if (node !== to) world.cut(to, node);
    expect(call(world, to, 'POST', '/admin/transfer', { to: leader })).toMatchObject({
      status: 503,
      body: { message: `${leader} did not take over in time` },
    });
  });

  it('writes a snapshot', () => {
    const world = new TestWorld({ seed: 5, nodes: 1 });
    elect(world);
    put(world, 'n1', 'a', 1);
    expect(call(world, 'n1', 'POST', '/admin/snapshot')).toEqual({ status: 200, body: { index: 2 } });
    expect(world.status('n1')).toMatchObject({ snapshotIndex: 2 });
    expect(call(world, 'n1', 'POST', '/admin/snapshot')?.status).toBe(503);
    expect([call(world, 'n1', 'GET', '/admin/snapshot')?.status, call(world, 'n1', 'POST', '/admin/x')?.status]).toEqual([405, 404]);
  });
});

describe('snapshots', () => {
  const config = { snapshotEntries: 20, snapshotPartBytes: 200 };

  /** Writes 200 values. A node that is away for most of them comes back. */
  function grow(seed: number): TestWorld {
    const world = new TestWorld({ seed, nodes: 3, config });
    elect(world);
    const away = world.nodes.find((node) => node !== world.leader()) as string;
    for (let i = 0; i < 200; i += 1) world.after(i * 20, () => put(world, world.leader() as string, `k${i % 50}`, i));
    world.after(500, () => world.kill(away));
    world.after(3000, () => world.start(away));
    world.run(5000);
    return world;
  }

  it('keep the log short, and bring back a follower that was away, under load', () => {
    const world = grow(1);
    const [first] = world.nodes.map((node) => world.status(node));
    for (const node of world.nodes) {
      const { log, appliedIndex, stateHash } = world.status(node) as { log: { first: number; entries: number } } & Record<string, unknown>;
      expect([appliedIndex, stateHash]).toEqual([first?.['appliedIndex'], first?.['stateHash']]);
      expect(log.entries - log.first).toBeLessThan(2 * config.snapshotEntries);
    }
    expect(world.trace.filter(({ event }) => event === 'install').length).toBeGreaterThan(0);
  });

  it('are the state after a restart, at any moment of a power cut', () => {
    for (let seed = 1; seed <= 40; seed += 1) {
      const world = new TestWorld({ seed, nodes: 1, config: { snapshotEntries: 5, snapshotPartBytes: 50 } });
      elect(world);
      const acknowledged = new Map<string, Json>();
      for (let i = 0; i < 40; i += 1)
        world.after(i * 5, () =>
          world.request('n1', { method: 'PUT', path: `/kv/k${i}`, body: { value: i } }, ({ status }) => {
            if (status === 200) acknowledged.set(`k${i}`, i);
          }),
        );
      world.run(20 + seed * 4);
      world.powerCut('n1');
      elect(world);
      expect(world.deaths).toEqual([]);
      for (const [key, value] of acknowledged) expect(get(world, 'n1', key)?.body).toMatchObject({ value });
    }
  });

  it('of a leader can be replaced by those of the next one, while a follower receives them', () => {
    for (let seed = 1; seed <= 10; seed += 1) {
      // The same state has more parts on one node than on another.
      const partBytes: Record<string, number> = { n1: 40, n2: 400, n3: 150 };
      const world = new TestWorld({
        seed,
        nodes: 3,
        config: (node) => ({ snapshotPartBytes: partBytes[node] ?? 100, snapshotEntries: 60 }),
      });
      const leader = elect(world);
      const [away = '', next = ''] = world.nodes
        .filter((node) => node !== leader)
        .sort((a, b) => (partBytes[a] ?? 0) - (partBytes[b] ?? 0));
      world.kill(away);
      for (let i = 0; i < 100; i += 1) put(world, leader, `k${i}`, i);
      world.run(200);
      for (const node of [leader, next]) call(world, node, 'POST', '/admin/snapshot');
      world.start(away);
      const parts = () =>
        world.trace.filter(({ event, node, ...more }) => event === 'send' && node === away && more['type'] === 'snapshot-reply');
      world.run(2000, () => parts().length > 3);
      world.kill(leader);
      expect(world.run(20_000, () => world.status(away)['appliedIndex'] === world.status(next)['appliedIndex'])).toBe(true);
    }
  });

  it('are written again by a leader whose disk damaged one that a follower needs', () => {
    const world = new TestWorld({ seed: 3, nodes: 3, config });
    const leader = elect(world);
    const [away = ''] = world.nodes.filter((node) => node !== leader);
    world.kill(away);
    for (let i = 0; i < 100; i += 1) put(world, leader, `k${i}`, i);
    world.run(200);
    expect(call(world, leader, 'POST', '/admin/snapshot')?.status).toBe(200);
    world.damage(leader, (name) => name.startsWith('snapshot-'));
    world.start(away);
    expect(world.run(10_000, () => world.status(away)['stateHash'] === world.status(leader)['stateHash'])).toBe(true);
  });

  it('have room for the largest value', () => {
    const world = new TestWorld({ seed: 4, nodes: 1, config: { snapshotEntries: 2, snapshotPartBytes: 2 * 1024 * 1024 } });
    elect(world);
    const text = '漢'.repeat(500_000);
    const append = () => call(world, 'n1', 'POST', '/kv/a/append', { value: text })?.status;
    expect([append(), append(), append(), append(), append()]).toEqual([200, 200, 200, 200, 400]);
    world.run(500);
    expect(world.deaths).toEqual([]);
  });

  it('are refused by a node whose disk damaged one', () => {
    const world = grow(2);
    const [node = ''] = world.nodes;
    world.kill(node);
    world.damage(node, (name) => name.startsWith('snapshot-'));
    world.start(node);
    world.run(500);
    expect(world.deaths).toEqual([expect.stringContaining(`${node}: the node cannot start: snapshot-`)]);
  });
});

describe('under random faults', () => {
  it.each(Array.from({ length: 30 }, (_, i) => i + 1))(
    'seed %i: all nodes commit the same entries, and no acknowledged write is lost',
    (seed) => {
      const { world, acknowledged } = storm(seed, correctRules);
      expect(world.deaths).toEqual([]);
      expect(contradictions(world)).toEqual([]);
      const items = world.trace.map((event) => ({ kind: 'event', event: event as unknown as TraceEvent }) as const);
      expect(checkTrace(items)).toMatchObject({ verdict: 'valid', findings: [] });
      const leader = world.leader() as string;
      for (const [key, value] of acknowledged) expect(get(world, leader, key)?.body).toMatchObject({ value });
      const states = () => world.nodes.map((node) => `${world.status(node)['appliedIndex']} ${world.status(node)['stateHash']}`);
      expect(world.run(1000, () => new Set(states()).size === 1)).toBe(true);
    },
  );

  it.each<[string, Partial<Rules>]>([
    ['a voter that votes for everybody', { mayGrantVote: () => true }],
    ['a follower that truncates on every append', raftNodeRules('truncate-on-every-append') ?? {}],
    ['a node that acknowledges before fsync', raftNodeRules('ack-before-fsync') ?? {}],
  ])('the same test finds %s', (_, wrong) => {
    const found = Array.from({ length: 30 }, (_, i) => i + 1).some((seed) => {
      const { world, acknowledged } = storm(seed, { ...correctRules, ...wrong });
      const leader = world.leader();
      const lost =
        leader === undefined
          ? []
          : [...acknowledged].filter(([key, value]) => !Object.is(Object(get(world, leader, key)?.body)['value'], value));
      return contradictions(world).length > 0 || lost.length > 0;
    });
    expect(found).toBe(true);
  });
});

/**
 * Ten seconds of writes while links are cut and nodes lose power, then healing. In half of the clusters, each start draws the version, until
 * the healing: an older node that was removed would raise its term forever, and depose each leader that adds it again.
 */
function storm(seed: number, rules: Rules): { world: TestWorld; acknowledged: Map<string, Json> } {
  let starts = 0;
  let isMixed = seed % 4 >= 2;
  const world = new TestWorld({
    seed,
    nodes: 3 + 2 * (seed % 2),
    loss: 0.05 * (seed % 3),
    // Most of these clusters compact their logs often, and snapshots have several parts.
    config: () => ({
      maxBatchEntries: 1 + (seed % 4),
      ...(seed % 4 === 0 ? {} : { snapshotEntries: 4 + (seed % 30), snapshotPartBytes: 100 }),
      protocolVersion: isMixed ? drawInteger(1, 2, seed, 'version', starts++) : 2,
    }),
    rules,
  });
  const acknowledged = new Map<string, Json>();
  world.startAll();
  for (let i = 0; i < 200; i += 1) {
    world.after(i * 50, () => {
      const node = drawItem(world.nodes, seed, 'to', i);
      world.request(node, { method: 'PUT', path: `/kv/k${i}`, body: { value: i } }, (response) => {
        if (response.status === 200) acknowledged.set(`k${i}`, i);
      });
    });
  }
  for (let step = 0; step < 30; step += 1) {
    world.after(500 + step * 300, () => {
      const node = drawItem(world.nodes, seed, 'victim', step);
      const what = drawUnit(seed, 'what', step);
      if (what < 0.3) world.cut(node, drawItem(world.nodes, seed, 'other', step));
      else if (what < 0.45) world.healLinks();
      else if (what < 0.6) world.kill(node);
      else if (what < 0.75) for (const other of world.nodes) if (drawUnit(seed, 'cut', step, other) < 0.5) world.powerCut(other);
      for (const other of world.nodes) if (!world.isUp(other) && drawInteger(0, 1, seed, 'up', step, other) === 1) world.start(other);
    });
  }
  const changeMembers = (voters: string[], learners: string[]) =>
    world.request(world.leader() ?? 'n1', { method: 'POST', path: '/admin/members', body: { voters, learners } }, () => undefined);
  const changes = seed % 3 === 0 ? 0 : 60;
  for (let change = 0; change < changes; change += 1) {
    world.after(700 + change * 150, () => {
      const kindOf = (node: string) => drawUnit(seed, 'member', change, node);
      const voters = world.nodes.filter((node) => kindOf(node) < 0.7);
      if (voters.length > 0)
        changeMembers(
          voters,
          world.nodes.filter((node) => kindOf(node) > 0.85),
        );
    });
  }
  world.run(10_000);
  world.healLinks();
  if (isMixed) for (const node of world.nodes) world.kill(node);
  isMixed = false;
  for (const node of world.nodes) if (!world.isUp(node)) world.start(node);
  for (let retry = 0; retry < 20 && changes > 0; retry += 1) world.after(retry * 1000, () => changeMembers([...world.nodes], []));
  const settled = () => {
    const states = world.nodes.map((node) => world.status(node));
    return (
      world.leader() !== undefined &&
      states.every(
        ({ members }) =>
          isDeepStrictEqual(new Set((members as Members).voters), new Set(world.nodes)) &&
          (members as Partial<Members>).formerVoters === undefined,
      ) &&
      states.every((state) => state['appliedIndex'] === states[0]?.['appliedIndex'] && state['commitIndex'] === state['appliedIndex'])
    );
  };
  world.run(2000);
  expect(rules !== correctRules || world.run(20_000, settled)).toBe(true);
  return { world, acknowledged };
}

/** Two leaders of a term, or two different entries applied at one index. */
function contradictions(world: TestWorld): string[] {
  const leaders = new Map<unknown, string>();
  const applied = new Map<unknown, unknown>();
  const found: string[] = [...world.deaths];
  for (const { event, term, node, index, hash } of world.trace as {
    event: string;
    term?: unknown;
    node: string;
    index?: unknown;
    hash?: unknown;
  }[]) {
    if (event === 'lead') {
      if (leaders.has(term) && leaders.get(term) !== node) found.push(`two leaders of term ${term}`);
      leaders.set(term, node);
    }
    if (event !== 'apply') continue;
    if (applied.has(index) && applied.get(index) !== hash) found.push(`two entries applied at ${index}`);
    applied.set(index, hash);
  }
  return found;
}
