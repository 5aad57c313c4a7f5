/** The load reaches every node, or the run says that it did not. */
import { describe, expect, it } from 'vitest';
import type { ClusterObserver } from '../../cluster/index.ts';
import {
  type AttemptResult,
  type CheckerResult,
  type FaultReport,
  type HistoryEvent,
  type Operation,
  type Plan,
  TaskScope,
} from '../../core/index.ts';
import { findingsInOrder } from '../../findings/index.ts';
import { withSilentNodes } from '../checks/silent-nodes.ts';
import { ClientRoutes } from '../clients/client-routes.ts';
import { type FinalReadsResult, readEverywhere } from '../phases/recovery/final-reads.ts';
import { describeValues } from '../phases/statuses.ts';
import { ScriptedSystem } from '../test-support/script.ts';
import { simulatedPlan } from '../test-support/simulated.ts';
import { reachGoals } from './reach.ts';

const whyNodesUntested = (...of: Parameters<typeof reachGoals>) => reachGoals(...of).find(({ required }) => required)?.lack;

const write: Operation = { f: 'put', key: 'k', value: 'v', readOnly: false };
const dequeue: Operation = { f: 'dequeue', key: 'k', value: null, readOnly: false, answers: true };
const ok: AttemptResult = { type: 'ok', value: null };
const error = (code: string, more = {}): AttemptResult => ({ type: 'error', error: code, ...more });

describe('a client whose home node has turned a write down', () => {
  function nodesAsked(script: readonly AttemptResult[], timesMs: readonly number[]): string {
    const system = new ScriptedSystem(script);
    system
      .thread(
        0,
        timesMs.map((atMs) => ({ ...write, client: 0, atMs })),
      )
      .start();
    system.clock.run(20_000);
    return system.attempts.map(({ node }) => node).join(' ');
  }

  it.each([error('refused'), error('temporarily-unavailable'), error('not-leader'), error('not-leader', { hint: 'n2' })])(
    'writes elsewhere for a second, and then at home again: %j',
    (refusal) => {
      expect(nodesAsked([refusal, ok, ok, ok, ok, ok], [0, 300, 900, 1100, 1200])).toBe('n1 n2 n2 n2 n1 n1');
    },
  );

  it('tries a node that stays down once a second', () => {
    const refused = error('refused');
    expect(nodesAsked([refused, ok, ok, refused, ok, ok], [0, 500, 1100, 1600])).toBe('n1 n2 n2 n1 n2 n2');
  });
});

describe('a final read that changes something', () => {
  function drain(script: readonly AttemptResult[], nodes = ['n2']) {
    const system = new ScriptedSystem(script);
    let result: FinalReadsResult | undefined;
    const reads = readEverywhere({ threads: [system.thread(0)], nodes, operations: [dequeue], clock: system.clock, boundMs: 9000 });
    new TaskScope().run(reads, (ended) => {
      result = ended;
    });
    system.clock.run(20_000);
    return {
      asked: system.attempts.map(({ node }) => node),
      recorded: system.history.map((event) => 'node' in event && event.node),
      ...result,
    };
  }

  it('is tried again at its own node', () => {
    expect(drain([error('temporarily-unavailable'), error('no-leader', { hint: 'n3' }), ok])).toMatchObject({
      asked: ['n2', 'n2', 'n2'],
      bypassed: [],
    });
  });

  it('ends when its node refers it to the leader', () => {
    expect(drain([error('not-leader', { hint: 'n3' }), ok], ['n2', 'n3']).asked).toEqual(['n2', 'n3']);
  });

  it('does not count for its node if the result names another', () => {
    const { recorded, bypassed, answers } = drain([{ ...ok, node: 'n3' }]);
    expect({ recorded, bypassed, okCount: answers?.get('n2')?.okCount }).toEqual({ recorded: ['n2', 'n3'], bypassed: ['n2'], okCount: 0 });
  });
});

it('the connections of clients show whether an attempt may have gone to another node', () => {
  const observer: ClusterObserver = {};
  const routes = new ClientRoutes({ observe: (given) => void Object.assign(observer, given) });
  expect(routes.isInDoubt('n1')).toBe(false);
  routes.ask('c0', 'n1');
  observer.dialled?.('c0', 'n1');
  expect([routes.isInDoubt('n1'), routes.isInDoubt('n2')]).toEqual([false, true]);
  observer.dialled?.('c0', 'n2');
  expect([routes.isInDoubt('n1'), routes.isInDoubt('n2')]).toEqual([true, true]);
});

const plan: Plan = {
  ...simulatedPlan,
  world: 'local',
  system: { ...simulatedPlan.system, nodes: ['n1', 'n2', 'n3'] },
  load: { concurrency: 3, ratePerSecond: 30, attemptTimeoutMs: 1000, operationTimeoutMs: 1000 },
  limits: { ...simulatedPlan.limits, minOkDuringFaults: 5 },
  phases: { ...simulatedPlan.phases, safetyMs: 40_000, finalReadsMs: 0 },
};
const fault = (beganAtMs: number, kind: FaultReport['kind'] = 'partition', forMs = 1000): FaultReport => {
  return { id: `f${beganAtMs}`, kind, target: ['n1'], state: 'in-force', beganAtMs, endedAtMs: beganAtMs + forMs };
};

/** Each node gets an operation every second; `fate` says what becomes of it. */
function load(fate: (node: string, atMs: number) => 'ok' | 'timeout' | 'unsent'): HistoryEvent[] {
  const events: HistoryEvent[] = [];
  for (let atMs = 0; atMs < 40_000; atMs += 1000)
    for (const [process, node] of plan.system.nodes.entries()) {
      const how = fate(node, atMs);
      const common = { index: events.length, time: atMs * 1e6, process, f: 'get', value: null, node };
      if (how === 'ok') events.push({ ...common, type: 'invoke' }, { ...common, type: 'ok' });
      if (how === 'timeout') events.push({ ...common, type: 'invoke' }, { ...common, type: 'fail', error: 'timeout' });
    }
  return events;
}

describe('a run is vacuous', () => {
  const faults = [fault(5000), fault(15_000), fault(25_000)];
  const n1Until = (untilMs: number) => load((node, atMs) => (node === 'n1' && atMs > untilMs ? 'unsent' : 'ok'));

  it('if no client reached a running node during most of the faults', () => {
    expect(whyNodesUntested(plan, faults, n1Until(7000))).toContain('no client reached n1 during most of the faults');
    expect(whyNodesUntested(plan, faults, n1Until(17_000))).toBeUndefined();
  });

  it('unless those faults had stopped the node, or the plan allows it', () => {
    expect(whyNodesUntested(plan, [fault(5000), fault(15_000, 'kill'), fault(25_000, 'pause')], n1Until(7000))).toBeUndefined();
    expect(whyNodesUntested({ ...plan, limits: { ...plan.limits, maxUnreachedNodes: 1 } }, faults, n1Until(7000))).toBeUndefined();
  });
});

describe('liveness without final reads', () => {
  const valid: CheckerResult = { verdict: 'valid', findings: [] };
  const n2Silent = (fromMs: number, toMs = 40_000) =>
    load((node, atMs) => (node === 'n2' && atMs >= fromMs && atMs < toMs ? 'timeout' : 'ok'));

  it('is unknown if a node has stopped answering', () => {
    expect(withSilentNodes(valid, plan, [fault(30_000)], n2Silent(20_000))).toMatchObject({
      verdict: 'unknown',
      reason: expect.stringContaining('n2 answered none of its last 20 requests, from 20.00 s'),
    });
  });

  it('stays valid if the node has recovered, or faults explain its silence', () => {
    expect(withSilentNodes(valid, plan, [], n2Silent(5000, 35_000))).toBe(valid);
    expect(withSilentNodes(valid, plan, [fault(20_000, 'partition', 15_000)], n2Silent(20_000))).toBe(valid);
  });
});

it('statuses that differ are described by their nodes and values, the telling field first', () => {
  const status = (id: string, index: number) => [id, { id, log: { index }, term: 2 }] as const;
  expect(describeValues(new Map([status('n1', 7), status('n2', 7), status('n3', 5)]))).toBe(
    'log.index is 7 on n1 and n2, 5 on n3; id is "n1" on n1, "n2" on n2, "n3" on n3',
  );
});

it('a crash comes before what clients saw after it, and after what they saw before', () => {
  const invalid = (...findings: CheckerResult['findings']): CheckerResult => ({ verdict: 'invalid', findings });
  const seen = (rule: string, events: number[]) => ({ rule, message: '', events, about: { rank: 1 } });
  const results = {
    echo: invalid(seen('later', [8, 12]), seen('earlier', [3, 4])),
    crashes: invalid({ rule: 'node-died', message: '', evidence: { event: 10 } }),
  };
  expect(findingsInOrder(results).map(({ finding }) => finding.rule)).toEqual(['earlier', 'node-died', 'later']);
});
