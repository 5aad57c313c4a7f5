import { describe, expect, it } from 'vitest';
import { localCapabilities } from '../cluster/local/index.ts';
import { type Access, type FaultSpec, type FaultStep, type JsonObject, randomFaults } from '../core/index.ts';
import { resolved } from '../system/test-support/resolve.ts';
import { type FaultSupport, supportOf, unmetByRandomFault, unmetNeed } from './fault-needs.ts';
import { drawSchedule } from './test-support/requests.ts';

/** Without root, and without a C compiler. */
const found = { traces: () => true as const, separateDisks: () => 'not here', setsClocks: () => 'no compiler' };
const processes = localCapabilities('linux', found);
/** What `defineSystem` makes of a module that says only what it must. */
const plain = { name: 'mine', traced: false };
const whole = { name: 'raft', traced: true, framed: true, notesDurable: true, observe: () => undefined };
const when = { atMs: 0 };

/** For nodes that are classes over `Env`. */
function inSimulation(fields: object, settings = {}): FaultSupport {
  return supportOf(resolved({ ...fields, simulate: () => undefined }), undefined, settings);
}

function possible(support: FaultSupport): string[] {
  return [...randomFaults.keys()].filter((name) => unmetByRandomFault(name, support) === undefined);
}

describe('faults drawn for a minimal system', () => {
  it.each([
    ['on real processes', supportOf(resolved(plain), processes)],
    ['in the simulated world', inSimulation(plain)],
  ])('never target a role that needs a leader, and have no other unmet need, %s', (_, support) => {
    const drawn = possible(support);
    const shapes = new Set<string>();
    const wrong: string[] = [];
    for (let seed = 1; seed <= 1000; seed += 1) {
      const nodes = Array.from({ length: 3 + (seed % 5) }, (_node, i) => `n${i + 1}`);
      const steps = drawSchedule({ seed, nodes, randomFaults: drawn, intervalMs: 500, durationMs: 300, timeLimitMs: 33_000, support });
      if (steps.length < drawn.length) wrong.push(`seed ${seed} has only ${steps.length} steps`);
      for (const step of steps) {
        const text = JSON.stringify(step);
        if (/leader|follower/.test(text) || unmetNeed(step, support) !== undefined) wrong.push(`seed ${seed}: ${text}`);
        if (step.kind === 'partition') shapes.add(step.shape);
      }
    }
    expect(wrong).toEqual([]);
    // What is as good on any node is still drawn.
    expect([...shapes].sort()).toEqual(['bridge', 'halves', 'isolate', 'one-way', 'ring']);
  });

  it('exclude exactly the random faults that can never become active', () => {
    const ofLeader = ['partition-leader', 'kill-leader', 'pause-leader'];
    // None of these worlds is `namespaces`.
    const all = [...randomFaults.keys()].filter((name) => name !== 'packet-loss' && name !== 'blackhole');
    const without = (...impossible: string[]): string[] => all.filter((name) => !impossible.includes(name));
    expect(possible(inSimulation(whole))).toEqual(without('fragment'));
    expect(possible(inSimulation(plain))).toEqual(without('fragment', ...ofLeader));
    const others = ['clock', 'clock-jump', 'clock-drift', 'skipped-fsync', 'full-disk', 'misdirected-write'];
    expect(possible(supportOf(resolved(whole), processes))).toEqual(without('fragment', ...others));
    const ofMessages = ['drop', 'duplicate', 'reorder', 'corrupt'];
    const ofPower = ['power-cut', 'power-cut-majority', 'power-cut-all'];
    expect(possible(supportOf(resolved(plain), processes))).toEqual(without(...others, ...ofLeader, ...ofMessages, ...ofPower));
  });

  it('are refused if the user requests them, with the name of a random fault that affects any node', () => {
    const request = {
      seed: 1,
      nodes: ['n1', 'n2', 'n3'],
      intervalMs: 500,
      durationMs: 300,
      timeLimitMs: 9000,
      support: supportOf(resolved(plain), processes),
    };
    for (const [name, instead] of [
      ['partition-leader', 'partition-isolate'],
      ['kill-leader', 'kill'],
      ['pause-leader', 'pause'],
      ['power-cut', 'kill'],
    ])
      expect(() => drawSchedule({ ...request, randomFaults: [name ?? ''] })).toThrow(
        expect.objectContaining({ code: 'fault-unavailable', exitCode: 254, message: expect.stringContaining(`expected ${instead}`) }),
      );
  });
});

describe('a step', () => {
  const local = supportOf(resolved(plain), processes);
  const link = { from: 'nodes', to: 'nodes' } as const;

  it.each<[string, FaultStep, readonly string[], string]>([
    ['the leader', { id: 'a', when, kind: 'kill', target: 'leader' }, ['target'], '`readStatus`'],
    ['a follower', { id: 'a', when, kind: 'hold', from: 'nodes', to: 'follower' }, ['to'], '`readStatus`'],
    ['a trace event', { id: 'a', when: { event: 'role' }, kind: 'kill', target: 'trigger' }, ['when', 'event'], '`traced: true`'],
    [
      'an event to end with',
      { id: 'a', when, until: { event: 'role' }, kind: 'kill', target: 'one' },
      ['until', 'event'],
      '`traced: true`',
    ],
    [
      'a message of the protocol',
      { id: 'a', when: { event: 'frame', match: { type: 'append' } }, kind: 'kill', target: 'one' },
      ['when', 'match', 'type'],
      '`framed: true`',
    ],
    ['some of the messages', { id: 'a', when, kind: 'drop', ...link, probability: 0.5 }, ['kind'], '`framed: true`'],
    ['messages by type', { id: 'a', when, kind: 'delay', ...link, latencyMs: 5, match: { type: 'append' } }, ['kind'], '`framed: true`'],
    ['a power cut', { id: 'a', when, kind: 'power-cut', target: 'one' }, ['kind'], 'need FUSE disks or root'],
    ['a clock', { id: 'a', when, kind: 'clock', target: 'one', offsetMs: 5 }, ['kind'], 'no compiler'],
    ['damaged requests', { id: 'a', when, kind: 'corrupt', from: 'clients', to: 'nodes' }, ['kind'], 'HTTP/1 has no checksum'],
    [
      'duplicated responses',
      { id: 'a', when, kind: 'duplicate', from: 'nodes', to: 'clients' },
      ['kind'],
      'HTTP/1 has only requests and responses',
    ],
  ])('that needs %s is refused with the missing field and its position', (_, step, path, words) => {
    expect(unmetNeed(step, local)).toMatchObject({ path, why: expect.stringContaining(words) });
  });

  it('that needs a clock is refused for a system whose nodes read only the monotonic one', () => {
    const support = supportOf(
      resolved({ ...plain, simulate: () => expect.fail() }),
      localCapabilities('linux', { setsClocks: () => true }),
    );
    const why = expect.stringContaining('only the monotonic clock');
    expect(unmetNeed({ id: 'a', when, kind: 'clock', target: 'one', offsetMs: 5 }, support)).toMatchObject({ why });
  });

  it('that needs single messages is refused if the settings of the system turn on TLS', () => {
    const access = ({ ca }: JsonObject): Access => (typeof ca === 'string' ? { caFile: ca } : {});
    const encrypted = supportOf(resolved({ ...whole, access }), processes, { ca: 'ca.crt' });
    const steps: FaultStep[] = [
      { id: 'a', when, kind: 'duplicate', ...link },
      { id: 'a', when, kind: 'drop', from: 'clients', to: 'nodes', match: { type: 'request' } },
      { id: 'a', when: { event: 'frame', match: { type: 'append' } }, kind: 'kill', target: 'one' },
    ];
    for (const step of steps) {
      expect(unmetNeed(step, encrypted), JSON.stringify(step)).toMatchObject({ why: expect.stringContaining('uses TLS') });
      expect(unmetNeed(step, supportOf(resolved({ ...whole, access }), processes, {}))).toBeUndefined();
      expect(unmetNeed(step, inSimulation({ ...whole, access }, { ca: 'ca.crt' }))).toBeUndefined();
    }
    expect(unmetNeed({ kind: 'drop', from: 'clients', to: 'nodes' }, encrypted)).toBeUndefined();
  });

  it('is possible for every system if it affects nodes or whole links', () => {
    const steps: FaultSpec[] = [
      { kind: 'partition', shape: 'one-way', target: 'one' },
      { kind: 'partition', shape: 'halves' },
      { kind: 'drop', ...link },
      { kind: 'delay', ...link, latencyMs: 5 },
      { kind: 'hold', from: 'one', to: 'nodes' },
      { kind: 'reset', ...link },
      { kind: 'drop', from: 'clients', to: 'nodes', probability: 0.5 },
      { kind: 'drop', from: 'any', to: 'nodes', match: { type: 'request' } },
      { kind: 'kill', target: 'majority' },
      { kind: 'pause', target: ['n1', 'n2'] },
    ];
    for (const step of steps) expect(unmetNeed(step, local), JSON.stringify(step)).toBeUndefined();
    expect(
      unmetNeed({ kind: 'kill', target: 'one', id: 'a', when: { event: 'frame', match: { from: 'n1', to: 'n2' } } }, local),
    ).toBeUndefined();
  });
});

it('a fault belongs to each system that defines it, even if their kinds are copies', () => {
  const systemWith = (path: string) => ({
    ...whole,
    name: path,
    faults: { 'slow-index': { description: 'slows the index', begin: { method: 'POST', path } } },
  });
  const systems = [systemWith('/one'), systemWith('/one')];
  const step = { kind: 'slow-index', target: 'one', id: 'f1', when: { atMs: 0 } } as unknown as FaultStep;
  for (const system of systems) expect(unmetNeed(step, inSimulation(system))).toBeUndefined();
  expect(unmetNeed(step, inSimulation(whole))?.why).toContain('another system defines this fault');
});

describe('file and log triggers', () => {
  const fuse = { ...processes, watchesFiles: () => true as const };
  it.each([
    [plain, fuse, 'file', { call: 'any', file: 'a', node: 'n1' }, undefined],
    [plain, fuse, 'file', { call: 'renam' }, 'a match with `call` (create, '],
    [plain, fuse, 'log', { text: 'a' }, 'a match with `line`'],
    [plain, processes, 'log', { line: 'a' }, undefined],
    [plain, processes, 'file', { call: 'rename' }, 'needs FUSE disks'],
    [whole, processes, 'file', { call: 'rename' }, undefined],
    [whole, undefined, 'file', { call: 'rename' }, undefined],
    // These may mean trace events.
    [whole, processes, 'file', { file: 'wal' }, undefined],
    [whole, undefined, 'log', { line: 'a' }, undefined],
  ])('are possible, or say what they need (%#)', (system, capabilities, event, match, problem) => {
    const unmet = unmetNeed({ id: 'f1', kind: 'kill', target: 'one', when: { event, match } }, supportOf(resolved(system), capabilities));
    if (problem === undefined) expect(unmet).toBeUndefined();
    else expect(`${unmet?.expected} ${unmet?.why}`).toContain(problem);
  });
});

describe('a reset', () => {
  const reset = { kind: 'reset', from: 'nodes', to: 'nodes' } as const;
  const real = supportOf(resolved(whole), processes);

  it('loses a request or a reply only where there are connections', () => {
    expect(unmetNeed({ ...reset, loses: 'reply', skip: 0 }, real)).toBeUndefined();
    expect(unmetNeed({ ...reset, loses: 'reply' }, inSimulation(whole))).toMatchObject({ path: ['loses'] });
    expect(unmetNeed({ ...reset, orderly: true }, inSimulation(whole))).toBeUndefined();
  });

  it.each(['skip', 'count'])('has no use for %s without loses', (field) => {
    expect(unmetNeed({ ...reset, [field]: 1 }, real)).toMatchObject({ path: [field] });
  });

  it.each(['reset', 'resets'])('is drawn by %s with both endings, but only for real processes', (name) => {
    const request = { seed: 1, nodes: ['n1', 'n2'], randomFaults: [name], intervalMs: 500, durationMs: 300, timeLimitMs: 30_000 };
    const endings = (support: FaultSupport) => new Set(drawSchedule({ ...request, support }).map((step) => 'orderly' in step));
    expect(endings(real)).toEqual(new Set([true, false]));
    expect(endings(inSimulation(whole))).toEqual(new Set([false]));
  });
});
