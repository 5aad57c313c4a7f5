import { describe, expect, it } from 'vitest';
import type { FaultReport, Finding, NodeObservation } from '../core/index.ts';
import { raftSmokePlan } from '../run/test-support/plan.ts';
import { describeBeforeDifference, StatusLog, withCircumstances } from './index.ts';

const plan = { ...raftSmokePlan, system: { ...raftSmokePlan.system, nodes: ['n1', 'n2', 'n3'] } };
const when = { fromMs: 9000, toMs: 9000 };
const different: Finding = { rule: 'rule', message: 'They differ.', when, differing: ['n1', 'n2'] };

function poll(node: string, atMs: number, fields: object = {}, boot = 1): NodeObservation {
  return { node, atMs, polled: { askedAtMs: atMs, boot }, ...fields };
}

function state(index: number, hash = 'same'): object {
  return { state: { index, hash } };
}

function fault(kind: string, atMs: number, effect: object): FaultReport {
  return { id: `f${atMs}`, kind, target: ['n1', 'n2'], state: 'in-force', beganAtMs: atMs, endedAtMs: atMs + 500, effect } as FaultReport;
}

function explained(observations: readonly NodeObservation[], record: object = {}, finding = different, checker = 'rules'): Finding {
  const statuses = new StatusLog();
  for (const observation of observations) statuses.add(observation);
  const results = { [checker]: { verdict: 'invalid', findings: [finding] } } as const;
  return withCircumstances(results, { plan, history: [], faults: [], statuses, ...record })[checker]?.findings[0] as Finding;
}

function told(...args: Parameters<typeof explained>): string[] {
  return describeBeforeDifference(explained(...args));
}

describe('a finding about different states', () => {
  it('counts what came since the agreement, and names the last of what came earlier', () => {
    const observations = [
      poll('n1', 1000, state(5)),
      poll('n1', 2000, state(7), 2),
      poll('n1', 3000, state(8, 'one'), 2),
      poll('n2', 1000, { ...state(5), installedSnapshots: 0 }),
      poll('n2', 4000, { ...state(7), installedSnapshots: 0 }),
      poll('n2', 5000, { ...state(8, 'another'), installedSnapshots: 2 }),
      poll('n2', 6000, { installedSnapshots: 1 }, 2),
    ];
    const faults = [fault('compact', 3000, { answers: { n2: {} } })];
    expect(told(observations, { faults, snapshots: { faultKinds: ['compact'], linesAtMs: new Map() } })).toEqual([
      'The highest index at which these nodes had all reported one state is 7.',
      'Last seen on n1 before it reported that state at 2.00 s: restart (at 2.00 s).',
      'Seen on n2 since it reported that state at 4.00 s: 3 installed snapshots (the last at 6.00 s), 1 restart (at 6.00 s). Last seen before that: requested snapshot (at 3.00 s).',
    ]);
  });

  it('does not take the empty state after a restart for the agreement', () => {
    const observations = ['n1', 'n2'].flatMap((node) => [poll(node, 1000, state(7)), poll(node, 2000, state(0), 2)]);
    const { beforeDifference } = explained(observations);
    expect(beforeDifference?.agreedIndex).toBe(7);
    expect(beforeDifference?.nodes[0]).toEqual({ node: 'n1', agreedAtMs: 1000, restarts: { count: 1, lastAtMs: 2000 } });
  });

  it('leaves out other nodes, other faults, unanswered requests, and what came before the run or after the finding', () => {
    const observations = [
      poll('n1', 1000, { installedSnapshots: 4 }),
      poll('n1', 9500, { ...state(9), installedSnapshots: 5 }, 2),
      poll('n2', 8000, state(9)),
      poll('n3', 1000),
      poll('n3', 2000, {}, 2),
    ];
    const faults = [fault('vacuum', 2000, { answers: { n1: {} } }), fault('compact', 3000, { answers: { n3: {} } })];
    const snapshots = { faultKinds: ['compact'], linesAtMs: new Map([['n2', [9001]]]) };
    expect(explained(observations, { faults, snapshots })).not.toHaveProperty('beforeDifference');
  });

  it('tells a log line as what it is, and counts a snapshot once if trace and status report it', () => {
    const traced = { node: 'n1', boot: 1, atMs: 1500, installedSnapshots: 1 };
    const observations = [poll('n1', 1000, { installedSnapshots: 0 }), traced, poll('n1', 2000, { installedSnapshots: 1 })];
    expect(told(observations, { snapshots: { faultKinds: [], linesAtMs: new Map([['n2', [1400, 8000]]]) } })).toEqual([
      'Seen on n1 until then: 1 installed snapshot (at 1.50 s).',
      'Seen on n2 until then: 2 log lines that match `snapshotPattern` (the last at 8.00 s).',
    ]);
  });

  it('keeps what the run has counted when it is checked again without its module', () => {
    const first = explained([], { snapshots: { faultKinds: [], linesAtMs: new Map([['n2', [1400]]]) } });
    expect(first.beforeDifference?.nodes).toHaveLength(1);
    expect(explained([], { earlierResults: { rules: { verdict: 'invalid', findings: [first] } } })).toEqual(first);
  });
});

it('a failed convergence takes the restarts from the faults if the nodes report none', () => {
  const apart: Finding = { rule: 'no-convergence', message: 'Apart.', when };
  const graceful = { ...fault('restart', 5000, { boots: { n1: 2 } }), restarts: [{ node: 'n1', fromMs: 5000, toMs: 5200 }] };
  const faults = [fault('kill', 1000, { boots: { n3: 2 } }), fault('power-cut', 1200, { boots: { n3: 2 } }), graceful];
  expect(told([], { faults }, apart, 'liveness')).toEqual([
    'Seen on n1 until then: 1 restart (at 5.20 s).',
    'Seen on n3 until then: 1 restart (at 1.70 s).',
  ]);
  expect(told([], { faults }, { ...apart, rule: 'no-answer' }, 'liveness')).toEqual([]);
});
