/** The protocol on the real router and link table, in virtual time. The tests play the part of the processes. */
import { describe, expect, it } from 'vitest';
import { EventLoop } from '../../../src/cluster/simulated/event-loop.ts';
import { drawInteger, type FaultlineError, type JsonObject, type LinkRule, type TraceEvent } from '../../../src/core/index.ts';
import { createLinkTable, StdioRouter, type StdioStreams } from '../../../src/network/index.ts';
import { MaelstromProtocol } from './protocol.ts';
import { openRpc, type RpcResult } from './rpc.ts';

const MIB = 1024 * 1024;

interface TestProcess extends StdioStreams {
  readonly got: { readonly line: string; readonly atMs: number; readonly src: string; readonly body: JsonObject }[];
  unreadChars: number;
  isPaused: boolean;
  isReady: boolean;
  send(dest: string, body: JsonObject, src?: string): void;
  /** Answers the last message. */
  reply(body?: JsonObject): void;
}

function openNetwork(config: JsonObject = {}, setUp: readonly JsonObject[] = []) {
  const loop = new EventLoop();
  const clock = loop.clock();
  const table = createLinkTable({ seed: 1, now: () => clock.now(), after: (ms, run) => clock.timer(ms, run) });
  const failures: FaultlineError[] = [];
  const events: TraceEvent[] = [];
  const state = {};
  const router = new StdioRouter({
    nodes: ['n1', 'n2'],
    config,
    workload: 'test',
    seed: 1,
    state,
    table,
    clock,
    isTraced: true,
    traceZeroMs: 0,
    open: (network) => new MaelstromProtocol(network, () => setUp),
    filter: (line) => line.replaceAll('hunter2', '***'),
    trace: (event) => events.push(event),
    failed: (error) => failures.push(error as FaultlineError),
  });
  function start(node: string, boot = 1): TestProcess {
    const own = { got: [] as TestProcess['got'], unreadChars: 0, isPaused: false, isReady: false };
    const streams = router.attach(node, boot, {
      write(text) {
        for (const line of text.trimEnd().split('\n')) own.got.push({ line, atMs: clock.now(), ...JSON.parse(line) });
      },
      unreadChars: () => own.unreadChars,
      isPaused: () => own.isPaused,
      ready: () => Object.assign(own, { isReady: true }),
    });
    const send = (dest: string, body: JsonObject, src = node): void => streams.output(`${JSON.stringify({ src, dest, body })}\n`);
    const reply = (more: JsonObject = {}): void => {
      const { src = '', body = {} } = own.got.at(-1) ?? {};
      send(src, { type: `${body['type']}_ok`, in_reply_to: body['msg_id'] ?? null, ...more });
    };
    return Object.assign(own, streams, { send, reply });
  }
  function started(node: string, boot = 1): TestProcess {
    const process = start(node, boot);
    process.reply();
    process.got.length = 0;
    return process;
  }
  const results: RpcResult[] = [];
  const rpc = openRpc({ connect: (node) => router.connect('c1', node), state });
  return {
    router,
    failures,
    events,
    start,
    started,
    results,
    rpc,
    table,
    ask: (node: string) => rpc.call(node, { type: 'read' }, (result) => results.push(result)),
    rule: (from: string, to: string, rule: LinkRule) => table.apply(`${from}>${to} ${rule.kind}`, 0, [{ link: { from, to }, rule }]),
    run: () => loop.run(),
  };
}

function openPair(config: JsonObject = {}) {
  const network = openNetwork(config);
  return { ...network, n1: network.started('n1'), n2: network.started('n2') };
}

const typesOf = ({ got }: TestProcess) => got.map(({ body }) => body['type']);

describe('routing', () => {
  it('passes the same lines on however the output is split, with their digits and one id', () => {
    const bodies = ['{"type":"a","n":18446744073709551615}', '{ "type": "b", "x": 1.0 }', '{"n":9007199254740993}'];
    const text = `{"src":"n1","dest":"n2","body":${bodies[0]}}\r\n\n {"body":${bodies[1]},"dest":"n2","src":"n1"}\n{"id":3,"src":"n1","dest":"n2","body":${bodies[2]}}\n`;
    for (let seed = 1; seed <= 50; seed += 1) {
      const { n1, n2, failures } = openPair();
      for (let from = 0, to = 0; from < text.length; from = to) {
        to += drawInteger(1, seed * 4, seed, from);
        n1.output(text.slice(from, to));
      }
      expect(failures).toEqual([]);
      expect(n2.got.map(({ line }, i) => [line.includes(bodies[i] ?? ''), line.match(/"id":\d+/g)])).toEqual(
        [4, 5, 6].map((id) => [true, [`"id":${id}`]]),
      );
    }
  });

  it('keeps integers exact for services and clients, and lets a node call a service before init_ok', () => {
    const { start, ask, results } = openNetwork();
    const n1 = start('n1');
    n1.output('{"src":"n1","dest":"lin-kv","body":{"type":"write","key":1,"value":[9007199254740993],"msg_id":1}}\n');
    n1.send('lin-kv', { type: 'read', key: 1, msg_id: 2 });
    expect(n1.got.at(-1)?.line).toContain('"value":[9007199254740993],"in_reply_to":2');
    n1.send('c0', { type: 'init_ok', in_reply_to: 1 });
    ask('n1');
    n1.output('{"src":"n1","dest":"c1","body":{"id":9007199254740993,"in_reply_to":1}}\n');
    expect(results).toEqual([{ body: { id: '9007199254740993n', in_reply_to: 1 } }]);
  });

  it.each([
    ['constant', 100, 100],
    ['uniform', 0, 200],
    ['exponential', 0, 800],
  ])('draws %s latencies with the given mean', (latencyDistribution, least, most) => {
    const { n1, n2, run } = openPair({ latencyMs: 100, latencyDistribution });
    for (let i = 0; i < 3000; i += 1) n1.send('n2', {});
    run();
    const times = n2.got.map(({ atMs }) => atMs);
    expect(Math.abs(times.reduce((sum, ms) => sum + ms) / 3000 - 100)).toBeLessThan(6);
    expect(times[0]).toBe(least);
    expect(Math.abs((times.at(-1) ?? 0) / most - 1)).toBeLessThanOrEqual(latencyDistribution === 'exponential' ? 0.5 : 0);
  });

  it('takes the reply to a forwarded request from another node, and counts as Maelstrom does', () => {
    const { n1, n2, ask, results, router, run, rule } = openPair({ latencyMs: 100 });
    ask('n1');
    n1.send('n2', n1.got[0]?.body ?? {}, 'c1');
    n2.reply();
    expect(results).toHaveLength(1);
    rule('n2', 'n1', { kind: 'drop' });
    n2.send('n1', {});
    n1.send('lin-tso', { type: 'ts', msg_id: 1 });
    run();
    expect(n1.got.at(-1)?.atMs).toBe(200);
    expect(router.finish()).toEqual({ counts: { clientsSent: 7, clientsReceived: 7, serversSent: 3, serversReceived: 2 }, remarks: [] });
  });

  it('applies faults in one direction and by type, and never duplicates the request of a client', () => {
    const { n1, n2, rule, run, table, ask } = openPair();
    rule('n1', 'n2', { kind: 'drop', match: { type: 'lost' } });
    rule('n1', 'n2', { kind: 'duplicate', match: { fields: { term: 2 } } });
    rule('n1', 'n2', { kind: 'reorder', withinMs: 100, match: { type: 'late' } });
    rule('n1', 'n2', { kind: 'hold', match: { type: 'held' } });
    rule('c1', 'n1', { kind: 'duplicate' });
    for (const type of ['held', 'late', 'lost', 'twice', 'plain']) n1.send('n2', { type, term: type === 'twice' ? 2 : 1 });
    n2.send('n1', { type: 'lost' });
    ask('n1');
    run();
    table.remove('n1>n2 hold');
    run();
    expect([typesOf(n1), typesOf(n2)]).toEqual([
      ['lost', 'read'],
      ['twice', 'twice', 'plain', 'late', 'held'],
    ]);
  });

  it('greets a restarted node again, and lets its peers wait for the handshake', () => {
    const { start, ask, results, run } = openNetwork({}, [{ type: 'topology' }]);
    const n1 = start('n1');
    const n2 = start('n2');
    for (const node of [n1, n1, n2, n2]) node.reply();
    ask('n2');
    n2.exited();
    n1.send('n2', { type: 'while-down' });
    const again = start('n2', 2);
    ask('n2');
    n1.send('n2', { type: 'gossip' });
    run();
    again.reply();
    expect(again.isReady).toBe(false);
    again.reply();
    expect([again.isReady, typesOf(again), results]).toEqual([
      true,
      ['init', 'topology', 'gossip'],
      [{ error: 'reset' }, { error: 'refused' }],
    ]);
  });

  it('traces messages and the events of nodes in one sequence', () => {
    const { n1, events } = openPair();
    n1.logged('12:00 FAULTLINE_TRACE {"event":"term","term":2,"seq":9}');
    n1.logged('anything else');
    n1.send('n2', { type: 'vote', term: 2, node: 'other', log: Array(500).fill(1) });
    const common = { boot: 1, at: 0 };
    expect(events).toEqual([
      { ...common, node: 'n1', seq: 1, event: 'ready' },
      { ...common, node: 'n2', seq: 1, event: 'ready' },
      { ...common, node: 'n1', seq: 2, event: 'term', term: 2 },
      { ...common, node: 'n1', seq: 3, event: 'send', to: 'n2', type: 'vote', routed: true, term: 2, log: '(500 items)' },
      { ...common, node: 'n2', seq: 2, event: 'receive', from: 'n1', fromBoot: 1, fromSeq: 3 },
    ]);
  });
});

describe('mistakes', () => {
  it.each([
    ['password hunter2', /not JSON \(line 2 of its standard output\): password \*\*\*\n.*standard error/],
    ["{'src': 'n1'}", /json\.dumps/],
    ['{', /without indentation/],
    ['{"src":"n1"}{"src":"n1"}', /line of its own/],
    ['"{\\"src\\":\\"n1\\"}"', /encoded twice/],
    ['42', /not a message/],
    ['{"Src":"n1","Dest":"n2","Body":{}}', /lower case/],
    ['{"src":null,"dest":"n2","body":{}}', /unknown "src" null.*"node_id"/s],
    ['{"src":"n1","dest":"n9","body":{}}', /unknown "dest" "n9".*n1, n2, lin-kv/s],
    ['{"src":"n1","dest":"n2","body":"{}"}', /"body" is not an object/],
    ['{"src":"n1","dest":"n2","body":{},"type":"x"}', /Move "type" into "body"/],
  ])('%s ends the run', (line, message) => {
    const { n1, failures } = openPair();
    n1.output(`${line}\n${line}\n`);
    expect(failures.map(({ code, message }) => [code, message.slice(0, 3)])).toEqual([['node-mistake', 'n1 ']]);
    expect(failures[0]?.message).toMatch(message);
  });

  it('explains a start without init_ok', () => {
    const { start, failures } = openNetwork();
    const n1 = start('n1');
    expect(n1.whyNotReady()).toMatch(/init with init_ok.*wrote nothing.*flush=True/);
    n1.output('{"src":"n1"}');
    expect(n1.whyNotReady()).toMatch(/without a line break/);
    start('n2').reply({ in_reply_to: 0 });
    expect(failures[0]?.message).toMatch(/^n2 answered init with "in_reply_to" 0.*"in_reply_to":2/s);
  });

  it('explains timeouts by a wrong in_reply_to and by silence', () => {
    const { n1, ask, rpc, results, router } = openPair();
    ask('n1');
    n1.reply({ in_reply_to: '1' });
    rpc.abandon();
    ask('n2');
    rpc.abandon();
    expect(results).toEqual([]);
    expect(router.finish().remarks).toEqual([
      expect.stringMatching(/^n1 sent c1 "read_ok" with "in_reply_to" "1".*"msg_id" 1/),
      expect.stringMatching(/^n2 did not answer "read".*flush/),
    ]);
  });

  it('says nothing about late and repeated replies', () => {
    const { n1, ask, rpc, router } = openPair();
    ask('n1');
    n1.reply();
    for (const in_reply_to of [1, 2]) {
      ask('n1');
      n1.reply({ in_reply_to });
      rpc.abandon();
    }
    expect(router.finish().remarks).toEqual([]);
  });

  it('refuses a line without an end, and a trace event that is not JSON', () => {
    const long = openPair();
    const traced = openPair();
    for (let i = 0; i < 17; i += 1) long.n1.output('x'.repeat(MIB));
    traced.n1.logged('FAULTLINE_TRACE term=2');
    expect(long.failures[0]?.message).toMatch(/more than 16 MiB/);
    expect(traced.failures[0]?.message).toMatch(/trace event that cannot be read/);
  });

  it('ends a storm with its type of message, but does not blame the backlog of a paused node', () => {
    const { n1, n2, failures } = openPair();
    Object.assign(n2, { unreadChars: 33 * MIB, isPaused: true });
    n1.send('n2', { type: 'gossip' });
    n1.send('n2', { type: 'gossip' });
    expect([failures, typesOf(n2)]).toEqual([[], ['gossip']]);
    n2.isPaused = false;
    n2.send('n1', { type: 'other' });
    expect(failures[0]?.message).toMatch(/^n1 is part of a message storm: n2 has not read 33 MiB.*2 of the 3 messages .* "gossip"/s);
  });
});

it('a second reply to init is only late, even while the node owes the reply to topology', () => {
  const { start, failures } = openNetwork({}, [{ type: 'topology' }]);
  const node = start('n1');
  const id = node.got[0]?.body['msg_id'] ?? null;
  node.reply();
  node.send('c0', { type: 'init_ok', in_reply_to: id });
  expect([node.isReady, failures]).toEqual([false, []]);
  node.reply();
  expect([node.isReady, failures]).toEqual([true, []]);
});
