import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { CheckContext, CheckerResult, JsonObject, NodeObservation, TraceItem } from '../../src/core/index.ts';
import { fullKinds, storageKinds } from './declaration.ts';
import { raftSafety } from './index.ts';
import { statuses, storageTrace, withoutKinds } from './test-support/lower-levels.ts';
import { modelTrace } from './test-support/model-cluster.ts';
import { correctRules } from './test-support/model-rules.ts';
import { clusterWithLeader, write } from './test-support/scenario-cluster.ts';

function open(traceContains: readonly string[], faults: readonly string[] = [], traced = true, phases = {}, world = 'local') {
  const system = { nodes: ['n1', 'n2', 'n3'] };
  const plan = { world, system, phases, faults: faults.map((kind) => ({ kind })), limits: { checkerMemoryBytes: 2 ** 28 } };
  return raftSafety.open({ plan: plan as unknown as CheckContext['plan'], model: 'kv', traced, traceContains, found: () => {} });
}

function check(items: readonly TraceItem[], ...contains: readonly string[]): CheckerResult {
  const session = open(contains);
  for (const item of items) session.trace?.(item);
  return session.finish();
}

function checkStatuses(observations: readonly NodeObservation[], ...faults: readonly string[]): CheckerResult {
  const session = open([], faults, false);
  for (const observation of observations) session.status?.(observation);
  return session.finish();
}

type Step = readonly [node: string, event: string, fields?: JsonObject];

/** Each `boot` or `store-open` begins a boot. */
function trace(...steps: readonly Step[]): TraceItem[] {
  const boots = new Map<string, number>();
  const items = steps.map(([node, event, fields], at): TraceItem => {
    if (event === 'boot' || event === 'store-open') boots.set(node, (boots.get(node) ?? 0) + 1);
    return { kind: 'event', event: { node, boot: boots.get(node) ?? 1, seq: 0, at, event, ...fields } };
  });
  return withoutKinds(items, []);
}

const titles = ({ findings }: CheckerResult) => findings.map(({ rule, title }) => `${rule}: ${title}`);
const seeds = fc.integer({ min: 0, max: 2 ** 31 });
const correct = fc
  .tuple(seeds, fc.constantFrom(1, 3, 5))
  .map(([seed, nodeCount]) => modelTrace({ seed, nodeCount, steps: 400, rules: correctRules }));
const runs = { numRuns: 60 };
/**
 * Under a false declaration, a rare correct trace equals a broken one: entries that were deleted without an event look like lost ones.
 * No checker can pass all such traces, so false declarations are tried on a fixed sample.
 */
const sample = { ...runs, seed: 1 };

describe('a correct trace', () => {
  it.each([
    ['full', fullKinds, (items: TraceItem[]) => items],
    ['storage', storageKinds, storageTrace],
  ])('has no violation with any part of the %s events, if the declaration is true', (level, kinds, convert) => {
    fc.assert(
      fc.property(correct, fc.subarray([...kinds]), (whole, removed) => {
        expect(titles(check(convert(whole), level))).toEqual([]);
        const items = withoutKinds(convert(whole), removed);
        const rest = kinds.filter((kind) => !removed.includes(kind));
        for (const contains of [[], rest]) expect(titles(check(items, ...contains)), `${contains}`).toEqual([]);
      }),
      runs,
    );
  });

  it('is undecided if it has elections, but none of the messages that it declares', () => {
    const whole = modelTrace({ seed: 1337, nodeCount: 5, steps: 400, rules: correctRules });
    const result = check(withoutKinds(whole, ['append', 'commit', 'persist', 'send']), 'full');
    expect(result).toMatchObject({ verdict: 'unknown', findings: [] });
  });

  it('has no violation without any set of kinds of events, whatever is declared', () => {
    fc.assert(
      fc.property(correct, fc.subarray([...fullKinds]), fc.subarray([...fullKinds], { maxLength: 2 }), (whole, many, few) => {
        for (const removed of [many, few]) {
          const items = withoutKinds(whole, removed);
          const rest = fullKinds.filter((kind) => !removed.includes(kind));
          for (const contains of [[], rest, ['full'], ['reference']]) expect(titles(check(items, ...contains)), `${contains}`).toEqual([]);
        }
      }),
      sample,
    );
  });

  it('has none as storage events, also without any set of them', () => {
    fc.assert(
      fc.property(correct, fc.subarray([...storageKinds]), (whole, removed) => {
        expect(titles(check(storageTrace(whole), 'storage'))).toEqual([]);
        const items = withoutKinds(storageTrace(whole), removed);
        const rest = storageKinds.filter((kind) => !removed.includes(kind));
        for (const contains of [[], rest, ['storage']]) expect(titles(check(items, ...contains)), `${contains}`).toEqual([]);
      }),
      sample,
    );
  });

  it('has none as statuses, even if the fields of each come from two moments', () => {
    fc.assert(
      fc.property(correct, fc.boolean(), (whole, isRoleLater) => {
        const exact = statuses(whole, 5);
        expect(titles(checkStatuses(exact, 'power-cut'))).toEqual([]);
        const torn = exact.flatMap((first, at): NodeObservation[] => {
          const second = exact.slice(at + 1).find(({ node }) => node === first.node);
          if (second?.polled?.boot !== first.polled?.boot || second?.state === undefined || first.state === undefined) return [];
          const [early, late] = isRoleLater ? [first, second] : [second, first];
          const state = { index: early.state?.index ?? 0, hash: late.state?.hash ?? '' };
          return [{ ...early, leads: late.leads === true, state, atomic: false }];
        });
        expect(titles(checkStatuses(torn, 'power-cut'))).toEqual([]);
      }),
      runs,
    );
  });
});

describe('a full trace of another implementation', () => {
  const voters = ['a', 'b', 'c'];
  const boot = (node: string, more: JsonObject = {}): Step => [
    node,
    'boot',
    { term: 0, votedFor: null, lastIndex: 0, lastHash: '', terms: [], hashes: [], voters, ...more },
  ];
  const vote = (node: string, votedFor: string | null): Step => [node, 'persist', { records: [{ kind: 'vote', term: 1, votedFor }] }];
  const grant = (node: string, to: string): Step => [node, 'send', { type: 'vote-reply', to, term: 1, granted: true }];
  const lead = (node: string, term: number, votes: string[] | null): Step => [node, 'lead', { term, votes, lastIndex: 0, lastHash: '' }];
  const entries = { firstIndex: 1, terms: [1, 1], hashes: ['x', 'y'] };
  const elected = [boot('a'), boot('b'), vote('a', 'a'), vote('b', 'a'), grant('b', 'a'), lead('a', 1, ['a', 'b'])];
  const appended: Step[] = [...elected, ['a', 'append', { term: 1, role: 'leader', ...entries }]];
  const stored: Step = ['a', 'persist', { records: [{ kind: 'entries', ...entries }] }];
  const commit: Step = ['a', 'commit', { term: 1, role: 'leader', index: 2, entryTerm: 1, hash: 'y', matches: null, leader: null }];
  const apply: Step = [
    'a',
    'apply',
    { term: 1, index: 2, entryTerm: 1, hash: 'y', session: null, sequence: null, effect: true, stateHash: null },
  ];
  const members = (index: number, now: string[]): Step => [
    'a',
    'members',
    { term: 1, index, voters: now, formerVoters: null, learners: [] },
  ];
  const asks: Step = ['a', 'send', { type: 'vote', to: 'b', term: 1 }];

  it.each<[string, Step[]]>([
    ['asks for votes before its own is durable', [boot('a'), asks, ...elected.slice(1)]],
    ['asks for votes, crashes and votes for another', [boot('a'), asks, boot('a'), vote('a', 'b'), grant('a', 'b')]],
    ['applies only the end of a batch', [...appended, stored, commit, apply]],
    ['answers before it applies', [...appended, stored, commit, ['a', 'reply', { term: 1, index: 2, entryTerm: 1 }]]],
    ['adds one voter without joint consensus', [...appended, members(2, [...voters, 'd'])]],
    ['sends messages of its own', [...elected, ['a', 'send', { type: 'gossip' }]]],
    ['does not name its voters', [...elected.slice(0, -1), lead('a', 1, null)]],
    [
      'applies what it had committed before a restart',
      [...appended, stored, commit, boot('a', { ...entries, term: 1, votedFor: 'a', lastIndex: 2, lastHash: 'y' }), apply],
    ],
  ])('is valid if a node %s', (_, steps) => {
    for (const contains of [[], ['full']])
      expect(check(trace(...steps, ['a', 'role', { term: 2, role: 'leader' }]), ...contains)).toMatchObject({ verdict: 'valid' });
  });

  it.each<[string, Step[]]>([
    ['election-safety: term 1 had two leaders, a and c', [...elected, ['c', 'role', { term: 1, role: 'leader' }]]],
    ['election-safety: term 1 had two leaders, a and c', [...elected, ['c', 'send', { type: 'append', to: 'b', term: 1 }]]],
    ['election-safety: b voted twice in term 1', [...elected, grant('b', 'c')]],
    ['election-safety: b voted twice in term 1', [...elected, vote('b', 'c')]],
    ['election-safety: a became leader of term 1 without a majority', [boot('a'), lead('a', 1, ['a'])]],
    ['recovery: a forgot its term', [boot('a', { term: 3 }), boot('a')]],
    ['recovery: a forgot its term', [boot('a'), ['a', 'role', { term: 3, role: 'leader' }], boot('a', { term: 2 })]],
    ['recovery: b forgot its vote in term 1', [...elected, boot('b', { term: 1 })]],
    ['recovery: a lost entries that were on its disk', [...appended, stored, boot('a', { term: 1, votedFor: 'a' })]],
    [
      'log-matching: a and b had two different entries of term 1 at index 2',
      [...appended, ['b', 'append', { term: 1, role: 'follower', ...entries, hashes: ['x', 'z'] }]],
    ],
    ['leader-completeness: c led term 2 without an entry that a had committed', [...appended, commit, lead('c', 2, null)]],
  ])('without a declaration still shows %s', (title, steps) => {
    expect(titles(check(trace(...steps)))).toEqual([title]);
  });

  it('of a single node needs no `send` to show a commit that is not durable', () => {
    const alone: Step[] = [boot('a', { voters: ['a'] }), vote('a', 'a'), lead('a', 1, ['a']), ...appended.slice(-1)];
    const early: Step = ['a', 'commit', { ...commit[2], matches: { a: 2 } }];
    expect(titles(check(trace(...alone, early), 'reference'))).toEqual([
      'commit-legality: a committed an entry that was not on its own disk yet',
    ]);
  });

  it.each<[string, Step[]]>([
    ['vote-durability: c gave a vote before it was on disk', [...elected, boot('c'), grant('c', 'a')]],
    [
      'membership: a replaced the voters a, b, c by the voters a without a time in which both decide',
      [...appended, stored, commit, members(2, ['a'])],
    ],
  ])('only with a declaration shows %s', (title, steps) => {
    expect(titles(check(trace(...steps)))).toEqual([]);
    expect(titles(check(trace(...steps), 'full'))).toEqual([title]);
  });

  it('is unknown if a finding rests on a declared kind of event that never occurs', () => {
    expect(check(trace(...appended, apply), 'full')).toMatchObject({
      verdict: 'unknown',
      reason: expect.stringMatching(/declared to contain commit but has no such event.*applied an entry before it was committed/),
    });
  });

  it('is unknown if it has too little to compare, and says what the rules need', () => {
    for (const steps of [[apply], [boot('a'), boot('a')], [boot('a'), lead('a', 1, null)]])
      expect(check(trace(...steps)).verdict).toBe('unknown');
    expect(check(trace(...elected)).notEvaluated).toMatchObject({
      'vote-durability': expect.stringContaining('`boot`, `persist` declared'),
    });
  });
});

describe('storage events', () => {
  const log = (first: number, ...terms: number[]) =>
    terms.map((term, at) => ({ index: first + at, term, digest: `${first + at}.${term}` }));
  const start = (node: string, more: JsonObject = {}): Step => [
    node,
    'store-open',
    { term: 0, votedFor: null, entries: null, snapshot: null, ...more },
  ];
  const store = (node: string, first: number, ...terms: number[]): Step => [node, 'store-entries', { entries: log(first, ...terms) }];
  const begun: Step[] = [
    start('a'),
    start('b'),
    ['a', 'store-term', { term: 2, votedFor: 'a' }],
    store('a', 1, 1, 1, 2),
    store('b', 1, 1, 1),
  ];
  const again = (more: JsonObject): Step => start('a', { term: 2, votedFor: 'a', entries: log(1, 1, 1, 2), ...more });
  const applied: Step = ['a', 'state-apply', { index: 2, term: 1, stateHash: 's' }];

  it.each<[string, Step[]]>([
    ['election-safety: a voted twice in term 2', [['a', 'store-term', { term: 2, votedFor: 'b' }]]],
    ['monotonic: a went back from term 2 to term 1', [['a', 'store-term', { term: 1 }]]],
    ['monotonic: a erased its vote in term 2', [['a', 'store-term', { term: 2, votedFor: null }]]],
    ['monotonic: a erased its vote in term 2', [again({}), ['a', 'store-term', { term: 2, votedFor: 0 }]]],
    ['recovery: a forgot its vote in term 2', [again({ votedFor: null }), ['a', 'store-term', { term: 2, votedFor: null }]]],
    ['monotonic: a applied an entry again', [applied, applied]],
    ['recovery: a forgot its term', [again({ term: 1 })]],
    ['recovery: a forgot its vote in term 2', [again({ votedFor: '' })]],
    ['recovery: a lost entries that were on its disk', [again({ term: 3, entries: log(1, 1, 1) })]],
    [
      'log-matching: a and b had two different entries of term 2 at index 3',
      [['b', 'store-entries', { entries: [{ index: 3, term: 2, digest: '?' }] }]],
    ],
    ['log-matching: a and b had different entries before the same entry at index 3', [store('b', 2, 2), store('b', 3, 2)]],
    ['state-machine-safety: a and b had different data at index 2', [applied, ['b', 'state-restore', { index: 2, stateHash: 't' }]]],
    ['state-machine-safety: a and b committed different entries at index 2', [applied, ['b', 'state-apply', { index: 2, term: 2 }]]],
    ['truncation: a removed entries that it had applied', [applied, ['a', 'store-delete', { fromIndex: 2, toIndex: 3 }]]],
    ['truncation: a removed entries that it had applied', [applied, store('a', 2, 3)]],
    ['truncation: a removed entries that its leader had too', [['a', 'store-delete', { fromIndex: 2 }], store('a', 2, 1)]],
  ])('show %s', (title, steps) => {
    expect(titles(check(trace(...begun, ...steps), 'storage'))).toEqual([title]);
  });

  it.each<[string, Step[]]>([
    [
      'a compaction',
      [applied, ['a', 'store-delete', { fromIndex: 1, toIndex: 3 }], again({ entries: [], snapshot: { index: 3, term: 2 } })],
    ],
    ['a write that the crash kept out of the trace', [again({ term: 3, votedFor: 'b', entries: log(1, 1, 3) })]],
    ['a snapshot that the crash kept out of the trace', [again({ entries: [], snapshot: { index: 2, term: 2 } })]],
    ['a term that is stored again, apart from its vote', [['a', 'store-term', { term: 2 }]]],
    [
      'a new term without a vote',
      [
        ['a', 'store-term', { term: 3, votedFor: null }],
        ['a', 'store-term', { term: 3, votedFor: null }],
      ],
    ],
    ['an older snapshot', [applied, ['a', 'state-restore'], applied]],
    [
      'obsolete entries up to a snapshot',
      [
        store('b', 3, 3, 3),
        ['a', 'store-snapshot', { index: 3, term: 3 }],
        store('a', 4, 3),
        again({ entries: log(1, 1, 1, 2, 3), snapshot: { index: 3, term: 3 } }),
      ],
    ],
  ])('allow %s', (_, steps) => {
    expect(check(trace(...begun, ...steps), 'storage')).toMatchObject({ verdict: 'valid' });
  });

  it('name the full trace as the next level', () => {
    expect(check(trace(...begun), 'storage').nextLevel).toContain('a full trace');
  });

  it('are not advised for an attached cluster, whose traces no run reads', () => {
    const nextLevelIn = (world: string) => {
      const session = open([], [], false, {}, world);
      const items = modelTrace({ seed: 1, nodeCount: 3, steps: 400, rules: correctRules });
      for (const observation of statuses(items, 10)) session.status?.(observation);
      return session.finish().nextLevel;
    };
    expect(nextLevelIn('local')).toContain('write storage events');
    expect(nextLevelIn('attached')).toContain('let Faultline start the nodes');
  });

  it('make the verdict unknown if one is malformed', () => {
    expect(check(trace(...begun, ['a', 'store-entries', { entries: [{ index: 4, term: 2 }] }]))).toMatchObject({
      verdict: 'unknown',
      reason: expect.stringContaining('field "entries[0].digest" of "store-entries": expected a string, got nothing'),
    });
  });
});

describe('statuses', () => {
  const polls = (node: string, count: number, status: Partial<NodeObservation>, boot = 1, atMs = 0): NodeObservation[] =>
    Array.from({ length: count }, () => ({ node, atMs, polled: { askedAtMs: atMs, boot }, ...status }));
  const led = polls('a', 3, { leads: true, epoch: 4, progress: { committed: 9 }, state: { index: 9, hash: 'x' } });
  const logOf = (node: string, term: number, digest: string): NodeObservation => ({
    node,
    atMs: 0,
    log: { entries: [{ index: 1, term, digest }], committed: 1 },
  });

  it.each<[string, Partial<NodeObservation>, string, number]>([
    ['election-safety: term 4 had two leaders, a and b', { leads: true, epoch: 4 }, 'b', 1],
    ['state-machine-safety: a and b had different data at index 9', { state: { index: 9, hash: 'y' } }, 'b', 1],
    ['monotonic: the term of a went back from 4 to 0', { epoch: 0 }, 'a', 1],
    ['monotonic: the commit index of a went back from 9 to 8', { progress: { committed: 8 } }, 'a', 1],
    ['recovery: a forgot its term', { epoch: 3 }, 'a', 2],
  ])('show %s, but only if a second one confirms it', (title, status, node, boot) => {
    expect(checkStatuses([...led, ...polls(node, 1, status, boot)]).verdict).toBe('valid');
    expect(titles(checkStatuses([...led, ...polls(node, 2, status, boot)]))).toEqual([title]);
  });

  const inTerms = (terms: readonly number[], boot = 1) => terms.flatMap((epoch) => polls('a', 1, { epoch }, boot));

  it.each([[[5, 5, 6, 5, 5]], [[6, 5, 5]], [[6, 6, 5, 6, 6]], [[5, 5, 6, 5]], [[6, 6, 5, 7]]])('show the terms %j going back', (terms) => {
    expect(titles(checkStatuses(inTerms(terms)))).toEqual(['monotonic: the term of a went back from 6 to 5']);
  });

  it('show a commit index going back from the first answer of a boot', () => {
    const statuses = [9, 8, 8].flatMap((committed) => polls('a', 1, { progress: { committed } }));
    expect(titles(checkStatuses(statuses))).toEqual(['monotonic: the commit index of a went back from 9 to 8']);
  });

  it('allow a term that was seen once to be lost in a restart', () => {
    const duringRestart: NodeObservation = { node: 'a', atMs: 0, polled: { askedAtMs: 0 }, epoch: 6 };
    expect(checkStatuses([...led, ...inTerms([6]), ...inTerms([5, 5], 2)]).verdict).toBe('valid');
    expect(checkStatuses([...led, duringRestart, ...inTerms([5, 5], 2)]).verdict).toBe('valid');
    expect(checkStatuses([...led, ...inTerms([6, 5, 5])], 'kill-server').verdict).toBe('valid');
    expect(checkStatuses([...led, ...inTerms([6, 6, 5, 5])], 'kill-server').verdict).toBe('invalid');
  });

  it('allow an answer to be overtaken by one with a higher term', () => {
    const withLate = (askedAtMs: number): NodeObservation[] => [
      ...led,
      ...polls('a', 1, { epoch: 6 }, 1, 200),
      { node: 'a', atMs: 300, polled: { askedAtMs, boot: 1 }, epoch: 5 },
    ];
    expect(checkStatuses(withLate(100)).verdict).toBe('valid');
    expect(checkStatuses(withLate(250)).verdict).toBe('invalid');
  });

  it('need no confirmation if they are atomic', () => {
    expect(checkStatuses([...led, ...polls('b', 1, { leads: true, epoch: 4, atomic: true })]).verdict).toBe('invalid');
  });

  it('allow a restart to lose the commit index, and a term that may not have been stored', () => {
    const restarted = (count: number) => [
      ...led,
      ...polls('a', count, { epoch: 5 }),
      ...polls('a', 3, { epoch: 4, progress: { committed: 0 } }, 2),
    ];
    expect(checkStatuses(restarted(3)).verdict).toBe('valid');
    expect(checkStatuses(restarted(20), 'power-cut').verdict).toBe('valid');
    expect(titles(checkStatuses(restarted(20)))).toEqual(['recovery: a forgot its term']);
  });

  it('give a term no less time to be stored if they are polled quickly', () => {
    const afterPolls = (count: number) => {
      const session = open([], [], false, { statusIntervalMs: 25 });
      for (const each of [...led, ...polls('a', count, { epoch: 5 }), ...polls('a', 9, { epoch: 4 }, 2)]) session.status?.(each);
      return session.finish();
    };
    expect(afterPolls(20).verdict).toBe('valid');
    expect(titles(afterPolls(80))).toEqual(['recovery: a forgot its term']);
  });

  it("allow a module's fault to restart a program within a boot", () => {
    const later = [...led, ...polls('a', 3, { epoch: 4, progress: { committed: 0 } }, 1, 1500)];
    expect(checkStatuses(later, 'kill-server').verdict).toBe('valid');
    expect(checkStatuses(later, 'kill').verdict).toBe('invalid');
  });

  it('date a contradiction by the poll that shows it, and one between stored logs not at all', () => {
    const [byPolls] = checkStatuses([...led, ...polls('b', 2, { leads: true, epoch: 4 }, 1, 700)]).findings;
    const [byLogs] = checkStatuses([logOf('a', 1, 'x'), logOf('b', 2, 'x')]).findings;
    expect([byPolls?.when, byLogs?.rule, byLogs?.when]).toEqual([{ fromMs: 700, toMs: 700 }, 'state-machine-safety', undefined]);
  });

  it('compare the logs of stopped nodes', () => {
    expect(checkStatuses([logOf('a', 1, 'x'), logOf('b', 1, 'x')]).verdict).toBe('valid');
    expect(titles(checkStatuses([logOf('a', 1, 'x'), logOf('b', 2, 'x')]))).toEqual([
      'state-machine-safety: a and b committed different entries at index 1',
    ]);
    expect(titles(checkStatuses([logOf('a', 1, 'x'), logOf('b', 1, 'y')]))).toContain(
      'log-matching: a and b had two different entries of term 1 at index 1',
    );
  });

  it('are checked for each group', () => {
    const leaderOf = (node: string, group: string) =>
      polls(node, 2, { leads: true, epoch: 1, groups: { [group]: { leads: true, epoch: 1 } } });
    expect(checkStatuses([...leaderOf('a', 'g1'), ...leaderOf('b', 'g2')]).verdict).toBe('valid');
    expect(titles(checkStatuses([...leaderOf('a', 'g1'), ...leaderOf('b', 'g1')]))).toEqual([
      'election-safety: group g1: term 1 had two leaders, a and b',
    ]);
  });
});

it('finds two leaders of a term in a trace that lacks the messages that it declares', () => {
  const { scenario } = clusterWithLeader();
  const items = withoutKinds(scenario.items, ['send']);
  const swapped = (text: string) => text.replace(/"n([12])"/g, (_, number) => (number === '1' ? '"n2"' : '"n1"'));
  const ofRival = items.filter((item) => item.kind === 'event' && item.event.node === 'n1');
  const others = items.filter((item) => item.kind === 'event' && item.event.node !== 'n2');
  const result = check([...others, ...JSON.parse(swapped(JSON.stringify(ofRival)))], 'full');
  expect(result.verdict).toBe('invalid');
  expect(titles(result)).toContainEqual(expect.stringContaining('had two leaders'));
});

it('checks each group of a trace alone', () => {
  const ofGroup = (group: string | number, isBroken: boolean): TraceItem[] => {
    const { scenario, trio } = clusterWithLeader();
    write(`${group}:1`, ...trio);
    if (isBroken) trio[2].read(null);
    return scenario.items.map((item) => (item.kind === 'event' ? { ...item, event: { ...item.event, group } } : item));
  };
  const both = (isBroken: boolean) => check(withoutKinds([...ofGroup('left', false), ...ofGroup(7, isBroken)], []), 'reference');
  expect(both(false).verdict).toBe('valid');
  expect(titles(both(true))).toEqual(['read-unconfirmed: group 7: n3 answered a read without asking the leader']);
});
