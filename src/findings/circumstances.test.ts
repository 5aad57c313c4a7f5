import { describe, expect, it } from 'vitest';
import type { CheckerResult, FaultReport, Finding, HistoryEvent, NodeObservation, ScenarioResult } from '../core/index.ts';
import { raftSmokePlan } from '../run/test-support/plan.ts';
import {
  adviceFor,
  describeFinding,
  describeState,
  describeViolation,
  describeWhen,
  findingsInOrder,
  nameScenarios,
  orderFindings,
  outlineFindings,
  outlineViolation,
  StatusLog,
  withCircumstances,
} from './index.ts';

const plan = { ...raftSmokePlan, system: { ...raftSmokePlan.system, nodes: ['n1', 'n2', 'n3'] } };

function historyOf(...events: readonly [atMs: number, fields: object][]): HistoryEvent[] {
  const start: [number, object] = [0, { process: 'nemesis', type: 'info', f: 'phase', value: { name: 'set-up', monotonicMs: 0 } }];
  return [start, ...events].map(([atMs, fields], index) => ({ index, time: atMs * 1e6, ...fields }) as HistoryEvent);
}

/** n1 acknowledges the value 7, and n2 answers without it. Each call takes 10 ms. */
function missed(kind: string, writtenMs: number, answeredMs: number, key = 'k1'): Finding {
  const call = (node: string, toMs: number) => ({ node, fromNs: (toMs - 10) * 1e6, toNs: toMs * 1e6 });
  const anomaly = { kind, missed: { ...call('n1', writtenMs), f: 'put', input: 7 }, wrote: null, witness: null };
  return { rule: 'not-linearizable', message: 'Wrong.', key, evidence: { anomaly, operation: call('n2', answeredMs) } };
}

function mistake(atMs: number, about: Finding['about'] = { anomaly: 'rule broken', isConsequence: true }): Finding {
  return { rule: 'rule', message: 'Broken.', title: 'n2 led without an entry', about, trace: [{ node: 'n2', boot: 1, seq: 1, at: atMs }] };
}

function fault(kind: string, beganAtMs: number, endedAtMs: number, scenario = 'any', target = ['n3']): FaultReport {
  return { id: `f${beganAtMs}`, kind, target, state: 'in-force', beganAtMs, endedAtMs, scenario } as FaultReport;
}

function ran(scenario: string, fromMs: number, toMs: number): ScenarioResult {
  return { scenario, description: `About ${scenario}.`, state: 'tested', detail: '', spans: [{ fromMs, toMs }] };
}

function polls(...statuses: readonly [atMs: number, node: string, role: string, epoch: number, committed?: number][]): StatusLog {
  const log = new StatusLog();
  for (const [atMs, node, role, epoch, committed = 0] of statuses)
    log.add({ node, atMs, role, leads: role === 'leader', epoch, progress: { committed }, polled: { askedAtMs: atMs } });
  return log;
}

function resultsOf(findings: readonly Finding[], record: object = {}, checker = 'answers'): Record<string, CheckerResult> {
  const ofClients: CheckerResult = { verdict: 'invalid', findings: findings.filter(({ trace }) => trace === undefined) };
  const ofNodes: CheckerResult = { verdict: 'invalid', findings: findings.filter(({ trace }) => trace !== undefined) };
  return withCircumstances({ [checker]: ofClients, rules: ofNodes }, { plan, history: historyOf(), faults: [], ...record });
}

function dated(finding: Finding, record: object = {}, checker = 'answers'): Finding {
  return findingsInOrder(resultsOf([finding], record, checker))[0]?.finding as Finding;
}

describe('the date of a finding', () => {
  it('is the last trace event of a mistake, and the call of a stale read', () => {
    expect(describeWhen(dated(mistake(1500)))).toBe('at 1.50 s');
    expect(describeWhen(dated(missed('stale-read', 1000, 5000)))).toBe('between 4.99 s and 5.00 s');
  });

  it('is for a lost write the time from the last read that showed it to the first that missed it', () => {
    const read = (key: string, value: number, atMs: number): [number, object][] => [
      [atMs, { process: 0, type: 'invoke', f: 'get', key, value: null }],
      [atMs + 10, { process: 0, type: 'ok', f: 'get', key, value, node: 'n1' }],
    ];
    const lost = missed('lost-write', 1000, 5000);
    expect(dated(lost).when).toEqual({ fromMs: 1000, toMs: 5000 });
    const history = historyOf(...read('k1', 7, 2000), ...read('k1', 7, 3000), ...read('k2', 7, 4000));
    expect(dated(lost, { history }).when).toEqual({ fromMs: 3000, toMs: 5000 });

    // n1 has answered these reads. After it was replaced, its memory says nothing about the log of its successor.
    const replaced = polls([900, 'n1', 'leader', 1], [2500, 'n2', 'leader', 2]);
    expect(dated(lost, { history, statuses: replaced }).when).toEqual({ fromMs: 2000, toMs: 5000 });
    const elected = polls([900, 'n2', 'leader', 1], [2500, 'n1', 'leader', 2]);
    expect(dated(lost, { history, statuses: elected }).when).toEqual({ fromMs: 3000, toMs: 5000 });
  });

  it('is absent if the finding cites nothing', () => {
    expect(dated({ rule: 'own', message: 'Wrong.' })).toEqual({ rule: 'own', message: 'Wrong.' });
  });
});

describe('the scenario of a finding', () => {
  const scenarios = [ran('first', 1000, 2000), ran('second', 2000, 3000), ran('third', 3000, 4000)];
  const faults = [fault('pause', 1000, 1500, 'first'), fault('pause', 2000, 2500, 'second'), fault('pause', 3000, 3500, 'third')];
  const scenarioOf = (finding: Finding) => nameScenarios(dated(finding, { scenarios, faults }));

  it('is the one that ran at its time, with its description', () => {
    expect(dated(mistake(2200), { scenarios, faults }).scenarios).toEqual([{ name: 'second', description: 'About second.' }]);
    expect(scenarioOf(mistake(2800))).toBe('second');
    expect(scenarioOf(mistake(500))).toBeUndefined();
  });

  it('is not the one whose faults the write had survived', () => {
    expect(scenarioOf(missed('lost-write', 1800, 2700))).toBe('second');
  });

  it('is each one that may have lost the write', () => {
    expect(scenarioOf(missed('lost-write', 2200, 3700))).toBe('second or third');
  });

  it('decides between losses that may both have come first: the one with a single scenario leads', () => {
    const losses = [missed('lost-write', 1100, 3700, 'vague'), missed('lost-write', 1200, 1900, 'exact')];
    expect(outlineViolation(orderFindings(resultsOf(losses, { scenarios, faults })))?.first.finding.key).toBe('exact');
  });

  it('may be a later one if there are too many to name', () => {
    const loss = missed('lost-write', 1200, 4700);
    expect(scenarioOf(loss)).toBe('first or second or third');
    const longer = { scenarios: [...scenarios, ran('fourth', 4000, 5000)], faults: [...faults, fault('pause', 4000, 4500, 'fourth')] };
    expect(nameScenarios(dated(loss, longer))).toBe('first or second or third (or a later one)');
  });

  it('is for an invariant that of the faults that its checker names', () => {
    const history = historyOf([1200, { process: 0, type: 'invoke', f: 'pay' }], [3900, { process: 1, type: 'ok', f: 'query' }]);
    const cited = { during: [], later: [{ id: 'f2000', text: 'a pause of n1' }] };
    const call = { invoke: 1, complete: null, process: 0, outcome: 'info', text: 'pay', faults: cited };
    const evidence = { type: 'operations', kind: 'paid', conclusion: '', operations: [call] };
    // The application's own data may look like the id of a fault.
    const finding = { rule: 'effect-missing', invariant: 'paid', message: 'pay (seat f1000)', events: [1, 2], evidence };
    expect(nameScenarios(dated(finding, { history, scenarios, faults }))).toBe('second');
  });

  it('is for nodes that do not converge the one in which the first stopped, and never one that injected nothing', () => {
    const history = historyOf([8000, { process: 0, type: 'ok', f: 'put', value: 1 }], [9000, { process: 0, type: 'info', f: 'put' }]);
    const record = { history, faults, scenarios: [...scenarios, ran('idle', 4000, 9000)] };
    const statuses = polls([3200, 'n1', 'follower', 1, 70], [8900, 'n1', 'follower', 1, 70], [8900, 'n2', 'leader', 1, 500]);
    const apart = { rule: 'no-convergence', message: '' };
    expect(nameScenarios(dated(apart, { ...record, statuses }, 'liveness'))).toBe('third');
    expect(nameScenarios(dated(apart, record, 'liveness'))).toBeUndefined();
  });

  it('is for a hang the one from which the system did not recover', () => {
    const history = historyOf([1200, { process: 0, type: 'ok', f: 'put', value: 1 }], [9000, { process: 0, type: 'info', f: 'put' }]);
    const stuck = [ran('first', 1000, 2000), { ...ran('second', 2000, 3000), didNotRecover: true }];
    expect(nameScenarios(dated({ rule: 'no-recovery', message: '' }, { history, scenarios: stuck, faults }, 'liveness'))).toBe('second');
  });
});

describe('the order of findings', () => {
  const titles = (...findings: Finding[]) => findingsInOrder(resultsOf(findings)).map(({ finding }) => finding.key ?? finding.rule);

  it('is that of their times, whatever is worse', () => {
    expect(titles(missed('lost-write', 3000, 4000, 'late'), missed('stale-read', 1000, 2000, 'early'), mistake(3500))).toEqual([
      'early',
      'rule',
      'late',
    ]);
  });

  it('has the worse answer first if either may have come first', () => {
    expect(titles(missed('stale-read', 1000, 2000, 'stale'), missed('lost-write', 1500, 4000, 'lost'))).toEqual(['lost', 'stale']);
  });
});

describe('the headline of a violation', () => {
  const headline = (...findings: Finding[]) => {
    const outline = outlineViolation(resultsOf(findings));
    return outline && describeViolation(outline);
  };

  it('has the first mistake, and the harm that clients saw', () => {
    expect(headline(missed('lost-write', 1000, 5000), mistake(2000))).toBe('Lost write: n2 led without an entry');
    expect(headline(mistake(2000))).toBe('Rule broken: n2 led without an entry');
  });

  it('does not join a mistake with a harm that it cannot do', () => {
    const unconfirmedRead = mistake(2000, { explains: 'stale-read' });
    expect(headline(missed('lost-write', 1000, 5000), unconfirmedRead)).toBe('n2 led without an entry');
    expect(headline(missed('stale-read', 1000, 5000), unconfirmedRead)).toBe('Stale read: n2 led without an entry');
    const unsynced = mistake(2000, { explains: 'lost-write' });
    const stale = missed('stale-read', 1000, 3000);
    expect(headline(stale, unsynced)).toBe('n2 led without an entry');
    expect(headline(stale, missed('lost-write', 4000, 5000, 'k2'), unsynced)).toBe('Lost write: n2 led without an entry');
  });
});

it('tells a missed write of an unknown kind with a stale read, also in a later scenario', () => {
  const inScenario = (name: string, finding: Finding): Finding => ({ ...finding, scenarios: [{ name }] });
  const outlinesWith = (kind: 'missed-write' | 'lost-write') =>
    outlineFindings(resultsOf([inScenario('a', missed('stale-read', 1000, 2000)), inScenario('b', missed(kind, 3000, 4000, 'k2'))]));
  expect(outlinesWith('missed-write')).toHaveLength(1);
  expect(outlinesWith('lost-write')).toHaveLength(2);
});

describe('the states of the nodes', () => {
  const told = (statuses: StatusLog, faults: FaultReport[] = []) =>
    dated(missed('stale-read', 1000, 2000), { statuses, faults }).states?.map((state) => describeState(state, 'term'));

  it('come from the nearest poll, whose distance is told', () => {
    const statuses = polls([990, 'n1', 'leader', 3, 50], [1800, 'n2', 'leader', 4, 48], [2900, 'n2', 'leader', 4, 49]);
    expect(told(statuses)).toEqual([
      'n1 was the leader of term 3 with commit index 50 (polled 10 ms earlier)',
      'n1 still considered itself the leader of term 3 with commit index 50 (polled 1,010 ms earlier), and n2 was the leader of term 4 with commit index 48 (polled 200 ms earlier)',
    ]);
    expect(told(polls([1800, 'n2', 'follower', 3, 40], [2010, 'n2', 'follower', 3, 48]))).toEqual([
      'n2 was a follower in term 3 with commit index 48 (polled 10 ms later), and no node reported that it led',
    ]);
  });

  it('name both roles of a node whose role has changed between two polls', () => {
    expect(told(polls([990, 'n1', 'leader', 3], [1800, 'n2', 'follower', 3], [2010, 'n2', 'leader', 4]))?.[1]).toBe(
      'n1 considered itself the leader of term 3 with commit index 0 (polled 1,010 ms earlier), and the role of n2 was uncertain: a follower in term 3 with commit index 0 (polled 200 ms earlier), then the leader of term 4 with commit index 0 (polled 10 ms later)',
    );
    expect(told(polls([1990, 'n2', 'leader', 2], [2300, 'n2', 'follower', 3]))).toEqual([
      'the role of n2 was uncertain: the leader of term 2 with commit index 0 (polled 10 ms earlier), then a follower in term 3 with commit index 0 (polled 300 ms later)',
    ]);
  });

  it('call neither of two leaders the earlier one unless their epochs show it', () => {
    const statuses = new StatusLog();
    for (const node of ['n1', 'n2']) statuses.add({ node, atMs: 900, role: 'primary', leads: true });
    expect(told(statuses)?.[0]).toBe('n1 considered itself the primary, and n2 considered itself the primary');
  });

  it('give no advice that takes the write of a replaced leader for one of its successor', () => {
    const statuses = polls([900, 'n1', 'leader', 1], [900, 'n2', 'leader', 2]);
    expect(adviceFor(dated(missed('stale-read', 1000, 2000), { statuses }))?.cause).toMatch(/^A new leader answered before/);
  });

  it('leave out a node that has been killed since its report', () => {
    const statuses = polls([990, 'n1', 'leader', 3, 50], [1990, 'n2', 'follower', 3, 48]);
    expect(told(statuses, [fault('kill', 1500, 3000, 'any', ['n1'])])?.[1]).toBe(
      'n2 was a follower in term 3 with commit index 48 (polled 10 ms earlier), and no node reported that it led',
    );
  });

  it('are exact with a trace, and have the commit index at the call', () => {
    const statuses = new StatusLog();
    const reports: Partial<NodeObservation>[] = [
      { atMs: 1500, role: 'leader', leads: true, epoch: 4 },
      { atMs: 1600, progress: { committed: 48 } },
      { atMs: 1995, progress: { committed: 51 } },
      { atMs: 2001, role: 'follower', epoch: 5 },
    ];
    for (const report of reports) statuses.add({ node: 'n2', boot: 1, atMs: 0, ...report });
    expect(told(statuses)).toEqual(['n2 was the leader of term 4 with commit index 51; at the call, the commit index of n2 had been 48']);
  });

  it('give a hang the headline that there was no leader, but only if there was none', () => {
    const history = historyOf([40_000, { process: 0, type: 'info', f: 'put' }]);
    const hang = { rule: 'no-convergence', title: 'the nodes did not converge', message: '' };
    const headline = (statuses: StatusLog) => describeFinding(dated(hang, { history, statuses, epochName: 'term' }, 'liveness'));
    expect(headline(polls([900, 'n1', 'leader', 42], [1000, 'n1', 'candidate', 43], [31_000, 'n1', 'candidate', 164]))).toMatch(
      /^The cluster had no leader for 30(\.0)? s, while the term rose from 43 to 164$/,
    );
    expect(headline(polls([900, 'n1', 'leader', 42], [1000, 'n2', 'follower', 42], [31_000, 'n2', 'follower', 42]))).toBe(
      'The nodes did not converge',
    );
  });
});

describe('advice', () => {
  const causeOf = (finding: Finding, record: object) => adviceFor(dated(finding, record))?.cause;

  it('suspects the disk only if a node was restarted', () => {
    const lost = missed('lost-write', 1000, 2000);
    expect(causeOf(lost, { faults: [fault('kill', 1500, 1600)] })).toContain('on disk');
    expect(causeOf(lost, { faults: [fault('kill', 2500, 2600)] })).not.toContain('disk');
  });

  it('fits the role of the node that answered', () => {
    const stale = missed('stale-read', 1000, 2000);
    const under = (role: string, epoch: number) => causeOf(stale, { statuses: polls([999, 'n1', 'leader', 3], [1999, 'n2', role, epoch]) });
    expect(under('leader', 4)).toMatch(/^A new leader/);
    expect(under('leader', 2)).toMatch(/^A leader that had been replaced/);
    expect(under('follower', 3)).toMatch(/^A node answered from its own copy/);
  });

  it('rests on no role that has changed between two polls', () => {
    const stale = missed('stale-read', 1000, 2000);
    const changes = [
      polls([999, 'n1', 'leader', 3], [1800, 'n2', 'follower', 3], [2001, 'n2', 'leader', 4]),
      polls([999, 'n1', 'leader', 3], [1999, 'n2', 'leader', 2], [2100, 'n2', 'follower', 3]),
      polls([999, 'n1', 'leader', 3], [1100, 'n1', 'leader', 5], [1999, 'n2', 'leader', 4]),
    ];
    for (const statuses of changes) expect(causeOf(stale, { statuses })).toBe(causeOf(stale, {}));
  });

  it('is the same for each name of a failed write that took effect', () => {
    for (const anomaly of ['aborted read', 'aborted write'])
      expect(adviceFor({ rule: 'any', about: { anomaly } })?.cause).toContain('was reported as a failure');
    const evidence = { type: 'transactions', kind: 'G1a', commonName: 'aborted read', conclusion: '', transactions: [], edges: [] };
    expect(adviceFor({ rule: 'G1a', evidence })).toBeUndefined();
  });

  it('does not recommend the level of isolation that was checked', () => {
    const evidence = { type: 'transactions', kind: 'G2-item', commonName: 'write skew', level: 'serializable' };
    const finding = { rule: 'G2-item', evidence: { ...evidence, conclusion: '', transactions: [], edges: [] } };
    expect(adviceFor(finding)?.fix).toMatch(/^The level serializable forbids this/);
  });
});
