import { describe, expect, it } from 'vitest';
import type { CheckerResult, FaultReport, FaultStep, Finding, HistoryEvent } from '../core/index.ts';
import { raftSmokePlan } from '../run/test-support/plan.ts';
import { describeFinding, withCircumstances } from './index.ts';

const plan = { ...raftSmokePlan, system: { ...raftSmokePlan.system, nodes: ['n1', 'n2', 'n3', 'n4', 'n5'] } };
const operation = (node: string, fromMs: number) => ({ node, fromNs: fromMs * 1e6, toNs: (fromMs + 1) * 1e6 });

/** n2 acknowledges a write at 101 ms, and n5 answers at 201 ms without it. There is a history, but no trace. */
function missed(kind: 'stale-read' | 'missed-write' | 'lost-write', key = 'k1', reader = 'n5'): Finding {
  const anomaly = { kind, missed: operation('n2', 100), wrote: null, witness: null };
  return { rule: 'not-linearizable', message: 'Wrong.', key, evidence: { anomaly, operation: operation(reader, 200) } };
}

function fault(kind: FaultReport['kind'], target: readonly string[], [beganAtMs, endedAtMs]: readonly [number, number]): FaultReport {
  return { id: 'f1', kind, target, state: 'in-force', beganAtMs, endedAtMs };
}

function isolating(node: string, span: readonly [number, number]): FaultReport {
  const links = plan.system.nodes.filter((other) => other !== node).flatMap((other) => [`${node} -> ${other}`, `${other} -> ${node}`]);
  return fault('partition', links, span);
}

/** The headlines of the findings in a run with these faults. */
function headlines(findings: readonly Finding[], faults: readonly FaultReport[] = [], history: readonly HistoryEvent[] = []): string[] {
  const steps = faults.flatMap(({ id, kind }): FaultStep[] =>
    kind === 'partition' ? [{ id, kind, shape: 'isolate', when: { atMs: 0 } }] : [],
  );
  const result: CheckerResult = { verdict: 'invalid', findings };
  const results = withCircumstances({ checker: result }, { plan: { ...plan, faults: steps }, faults, history });
  return (results['checker']?.findings ?? []).map((finding) => describeFinding(finding));
}

describe('of several power cuts', () => {
  const cut = (id: string, atMs: number, loss: object): FaultReport =>
    ({
      ...fault('power-cut', ['n2'], [atMs, atMs + 5]),
      id,
      effect: { loss: { n2: { lostBytes: 0, torn: false, ...loss } } },
    }) as FaultReport;
  const blamed = (finding: Finding, faults: readonly FaultReport[], history: readonly HistoryEvent[] = []) =>
    withCircumstances({ checker: { verdict: 'invalid', findings: [finding] } }, { plan, faults, history })['checker']?.findings[0]?.cause
      ?.faults;

  it.each(['lost-write', 'missed-write'] as const)('a %s is explained by the first one if that removed something', (kind) => {
    for (const loss of [{ lostBytes: 9 }, { undone: ['create log'] }])
      expect(blamed(missed(kind, 'k1', 'n2'), [cut('f1', 110, loss), cut('f2', 130, {})])).toEqual(['f1']);
  });

  it.each(['lost-write', 'missed-write'] as const)('none is blamed for a %s if an earlier one may have done it', (kind) => {
    expect(blamed(missed(kind, 'k1', 'n2'), [cut('f1', 110, {}), cut('f2', 130, { lostBytes: 9 })])).toBeUndefined();
  });

  it('none is blamed that the write has survived', () => {
    const anomaly = { kind: 'lost-write', missed: { ...operation('n2', 100), f: 'write', input: 7 }, wrote: null, witness: null };
    const finding = { ...missed('lost-write'), evidence: { anomaly, operation: operation('n2', 200) } };
    const call = { index: 0, process: 0, time: 119e6, type: 'invoke', f: 'read', key: 'k1', node: 'n2', value: null } as const;
    const read = [call, { ...call, index: 1, time: 120e6, type: 'ok', value: 7 }] as const;
    const cuts = [cut('f1', 110, { lostBytes: 1 }), cut('f2', 130, { lostBytes: 1 })];
    expect([blamed(finding, cuts), blamed(finding, cuts, read)]).toEqual([['f1'], ['f2']]);

    // Another node had missed the write before that read, which may thus have come from the memory of a node that has diverged.
    const diverged = { ...finding, evidence: { anomaly: { ...anomaly, answer: operation('n2', 200) }, operation: operation('n3', 116) } };
    expect(blamed(diverged, cuts, read)).toEqual(['f1']);
  });
});

it('an element that is missing or lost is explained by the partition in which it was added, or the power cut after it', () => {
  const cited = (invoke: number, f: string, node: string) => ({
    invoke,
    complete: invoke + 1,
    process: 0,
    outcome: 'ok',
    text: f,
    f,
    node,
    isWrong: f === 'read',
  });
  const evidence = {
    type: 'operations',
    kind: 'missing-element',
    conclusion: '',
    operations: [cited(0, 'add', 'n2'), cited(2, 'read', 'n5')],
  };
  const history = [100, 101, 900, 901].map((ms, index) => ({ index, time: ms * 1e6, process: 0, type: 'ok', f: '', value: null }) as const);
  const headline = (fault: FaultReport, lacks = 'there') =>
    headlines([{ rule: 'absent', title: 'missing', message: '', evidence: { ...evidence, lacks } }], [fault], history)[0];
  expect(headline(isolating('n5', [50, 150]))).toMatch(/after .*n5/);
  expect([headline(isolating('n4', [50, 150])), headline(isolating('n5', [200, 300]))]).toEqual(['Missing', 'Missing']);
  const cut = (lostBytes: number) => ({ ...fault('power-cut', ['n2'], [200, 300]), effect: { loss: { n2: { lostBytes } } } });
  expect([headline(cut(9), 'everywhere'), headline(cut(0), 'everywhere')]).toEqual([
    expect.stringMatching(/n2.*power|power.*n2/),
    'Missing',
  ]);
});

describe('an answer that misses a write', () => {
  const plain = 'Stale read: n5 answered a read of k1 with an old value';

  it('is reported with the node that gave it, and without a fault if there was none', () => {
    expect(headlines([missed('stale-read')])).toEqual([plain]);
    expect(headlines([missed('missed-write')])).toEqual(['Stale read or lost write: a read of k1 from n5 missed an acknowledged write']);
  });

  it('is reported without faults that affected only other nodes, or had ended before the write', () => {
    for (const other of [
      isolating('n1', [50, 300]),
      fault('kill', ['n2'], [150, 300]),
      fault('pause', ['n3'], [50, 300]),
      fault('pause', ['n5'], [10, 50]),
      fault('kill', ['n5'], [10, 50]),
      fault('clock', ['n5'], [50, 300]),
      { ...isolating('n5', [50, 300]), state: 'idle' } as const,
    ])
      expect(headlines([missed('stale-read')], [other]), JSON.stringify(other)).toEqual([plain]);
  });

  it('is reported with the fault that kept the write from the node', () => {
    expect(headlines([missed('stale-read')], [isolating('n5', [50, 300])])).toEqual([`${plain}, while n5 was cut off from all others`]);
    expect(headlines([missed('stale-read')], [isolating('n5', [50, 150])])).toEqual([`${plain}, after n5 was cut off from all others`]);
    expect(headlines([missed('stale-read')], [fault('partition', ['n2 -> n5'], [50, 300])])).toEqual([
      `${plain}, while nothing that n2 sent reached n5`,
    ]);
    expect(headlines([missed('stale-read')], [fault('pause', ['n5'], [50, 150])])).toEqual([`${plain}, after n5 was paused`]);
    expect(headlines([missed('stale-read')], [fault('kill', ['n5'], [150, 180])])).toEqual([`${plain}, after n5 was killed`]);
    expect(headlines([missed('stale-read')], [fault('power-cut', plan.system.nodes, [150, 180])])).toEqual([
      `${plain}, after all 5 nodes lost power`,
    ]);
  });

  it('is reported without a node if another answer may be the wrong one', () => {
    const { evidence, ...finding } = missed('stale-read');
    const anomaly = { kind: 'stale-read', missed: { ...operation('n2', 100), invoke: 3 }, wrote: { invoke: 2, complete: 5 } };
    expect(headlines([{ ...finding, evidence: { ...evidence, anomaly } }], [isolating('n5', [50, 300])])).toEqual([
      'Stale read: a read of k1 saw an old value',
    ]);
  });

  it('is reported without a fault if the same happened at an unaffected node', () => {
    const quiet = missed('missed-write', 'k2', 'n4');
    expect(headlines([missed('stale-read'), quiet], [fault('kill', ['n5'], [150, 180])])[0]).toBe(plain);
  });
});

describe('a lost write', () => {
  it('is not blamed on a restart that began after the loss of another key was proven', () => {
    const plain = 'Lost write: key k1 lost a write that n2 had acknowledged';
    const faults = [fault('kill', ['n2'], [180, 190]), { ...isolating('n3', [5, 50]), id: 'f0' }];
    const afterOther = (kind: string) => {
      const evidence = { anomaly: { kind, missed: operation('n3', 10) }, operation: operation('n4', 150) };
      return headlines([missed('lost-write'), { rule: 'not-linearizable', message: 'Wrong.', key: 'k2', evidence }], faults)[0];
    };
    expect([afterOther('lost-write'), afterOther('stale-read')]).toEqual([plain, `${plain} before n2 was killed`]);
  });

  it('is not blamed on a restart if a partition came first, which may have lost it', () => {
    const plain = 'Lost write: key k1 lost a write that n2 had acknowledged';
    const kill = { ...fault('kill', ['n2'], [180, 190]), id: 'f2' };
    expect(headlines([missed('lost-write')], [kill])).toEqual([`${plain} before n2 was killed`]);
    expect(headlines([missed('lost-write')], [isolating('n4', [120, 150]), kill])).toEqual([plain]);
    expect(headlines([missed('lost-write')], [isolating('n4', [20, 50]), kill])).toEqual([`${plain} before n2 was killed`]);
  });

  it('is reported with the node that had acknowledged it, and the fault that affected this node', () => {
    const plain = 'Lost write: key k1 lost a write that n2 had acknowledged';
    expect(headlines([missed('lost-write')])).toEqual([plain]);
    expect(headlines([missed('lost-write')], [fault('kill', ['n3'], [150, 180])])).toEqual([plain]);
    expect(headlines([missed('lost-write')], [fault('power-cut', ['n2', 'n3'], [150, 180])])).toEqual([`${plain} before n2 lost power`]);
    expect(headlines([missed('lost-write')], [isolating('n2', [50, 180])])).toEqual([`${plain}, while n2 was cut off from all others`]);
  });
});

describe('a mistake that a trace shows', () => {
  const traceEvent = (node: string, boot: number, at: number) => ({ node, boot, seq: 1, at: 5000 + at });
  const setUp: HistoryEvent = {
    index: 0,
    time: 0,
    process: 'nemesis',
    type: 'info',
    f: 'phase',
    value: { name: 'set-up', monotonicMs: 5000 },
  };
  const lost = 'Lost write: key k1 lost a write that n2 had acknowledged';
  const lacking = (atMs: number): Finding => ({
    rule: 'leader-completeness',
    message: 'Lacks.',
    about: { title: 'a leader lacked an entry', isConsequence: true },
    trace: [traceEvent('n2', 1, 100), traceEvent('n1', 1, atMs)],
  });

  it('clears each fault that began after it', () => {
    const cut = fault('power-cut', plan.system.nodes, [150, 180]);
    expect(headlines([missed('lost-write'), lacking(140)], [cut], [setUp])[0]).toBe(lost);
    expect(headlines([missed('lost-write'), lacking(190)], [cut], [setUp])[0]).toBe(`${lost} before all 5 nodes lost power`);
  });

  it('clears no fault if it has damaged no data', () => {
    const unsynced = { ...lacking(102), about: { title: 'an entry was acknowledged before it was on disk' } };
    const cut = fault('power-cut', ['n2'], [150, 180]);
    expect(headlines([missed('lost-write'), unsynced], [cut], [setUp])[0]).toBe(`${lost} before n2 lost power`);
  });

  it('is explained by the restart between its events', () => {
    const votes: Finding = {
      rule: 'election-safety',
      message: 'n3 voted twice.',
      trace: [traceEvent('n3', 1, 40), traceEvent('n3', 2, 80)],
      title: 'n3 voted twice in term 4',
    };
    expect(headlines([votes], [fault('kill', ['n3'], [50, 70])], [setUp])).toEqual(['n3 voted twice in term 4, after it was killed']);
    expect(headlines([votes], [fault('kill', ['n3'], [90, 99])], [setUp])).toEqual(['n3 voted twice in term 4']);
  });
});
