import { linearizability } from '../../../../checkers/linearizability/index.ts';
import { performance } from '../../../../checkers/performance/index.ts';
import { raftSafety } from '../../../../checkers/raft-safety/index.ts';
import { entry, Scenario, type ScenarioNode } from '../../../../checkers/raft-safety/test-support/scenario.ts';
import { write } from '../../../../checkers/raft-safety/test-support/scenario-cluster.ts';
import {
  type CheckerResult,
  drawInteger,
  drawUnit,
  type FaultReport,
  type FaultStep,
  type HistoryEvent,
  type Json,
  type NemesisEventName,
  type NodeObservation,
  type Observation,
  type Outcome,
  type Plan,
  planFormat,
  type RunVerdict,
  type TraceEvent,
} from '../../../core/index.ts';
import { openCheckers } from '../../../run/checks/open-checkers.ts';
import type { ReportSource } from '../../data/index.ts';

export interface TestRun {
  readonly operationCount: number;
  readonly outcome: Outcome;
  /** Replaces keys, values and messages. */
  readonly hostile?: string;
}

/** Returns the same run for the same arguments. */
export function makeRun({ operationCount, outcome, hostile }: TestRun): ReportSource & { readonly trace: readonly TraceEvent[] } {
  const lengthMs = Math.max(2000, (operationCount / 200) * 1000);
  const testFaults = faultsOf(lengthMs);
  const isViolation = outcome === 'violation';
  const history = historyOf(operationCount, lengthMs, testFaults, hostile, isViolation);
  const plan = planOf(lengthMs, testFaults, outcome === 'inconclusive' ? 1 << 10 : 1 << 28);
  const lastTerm = lastTermOf(lengthMs, isViolation);
  const trace = [...traceOf(lengthMs), ...(isViolation ? lastTerm : [])];
  const verdict = verdictOf(plan, history, testFaults, { outcome, lengthMs, results: resultsOf(plan, history, lastTerm) });
  return {
    plan,
    verdict,
    history,
    trace,
    observations: observationsOf(trace, startMonotonicMs),
    epochName: 'term',
    monotonicStartMs: startMonotonicMs,
    logTails: { n3: ['listening', hostile ?? 'leads term 1'] },
  };
}

function planOf(lengthMs: number, testFaults: readonly TestFault[], checkerMemoryBytes: number): Plan {
  return {
    format: planFormat,
    build: '0.1.0+c0ffee',
    name: 'smoke',
    seed: 7,
    world: 'local',
    system: { name: 'raft', nodes, args: [], variants: { n2: 'stale-read' }, config: { heartbeatMs: 100 } },
    workload: { name: 'kv', keyCount: 8, operationsPerRotation: 100, mix: {} },
    load: { concurrency: clients, ratePerSecond: 200, attemptTimeoutMs: 500, operationTimeoutMs: 2000 },
    phases: { readyTimeoutMs: 10_000, safetyMs: lengthMs * 0.88, coreMs: 0, convergenceMs: 5000, finalReadsMs: 3000, stopMs: 3000 },
    faults: testFaults.map(({ step }) => step),
    checkers: ['linearizability', 'raft-safety', 'statistics', 'performance'],
    limits: { minOkDuringFaults: 10, checkerBudgetMs: 30_000, checkerMemoryBytes, harnessLagMs: 100 },
  };
}

/** Events of clients and of the nemesis. Each successful operation takes effect when it is answered, except for the one stale read. */
function historyOf(
  count: number,
  lengthMs: number,
  testFaults: readonly TestFault[],
  hostile: string | undefined,
  hasStaleRead: boolean,
): HistoryEvent[] {
  type Draft = { atMs: number; make: (index: number) => HistoryEvent };
  const drafts: Draft[] = [];
  const nemesis = (atMs: number, f: NemesisEventName, value: Json) =>
    drafts.push({ atMs, make: (index) => ({ index, time: Math.round(atMs * 1e6), process: 'nemesis', type: 'info', f, value }) });
  const phases = [
    ['safety', 0],
    ['heal', 0.88],
    ['convergence', 0.9],
    ['final-reads', 0.94],
    ['stop', 0.99],
  ] as const;
  for (const [name, share] of phases) nemesis(lengthMs * share, 'phase', { name });
  for (const { step, fromMs, toMs, target, effect } of testFaults) {
    nemesis(fromMs, 'fault-begin', { id: step.id, kind: step.kind, target });
    nemesis(toMs, 'fault-end', { id: step.id, state: 'in-force', effect });
  }
  nemesis(lengthMs * 0.47, 'lag', { fromMs: lengthMs * 0.465, toMs: lengthMs * 0.47 });

  const store = new Map<string, Json>();
  // In four successive rounds, client 1 writes twice, reads the older value and then the newer one. The other clients only read meanwhile.
  const rounds = Math.floor(count / clients);
  const staleFrom = hasStaleRead ? Math.min(Math.floor(rounds * 0.6), rounds - 4) : Number.NEGATIVE_INFINITY;
  const processes = Array.from({ length: clients }, (_, i) => i);
  const noLeader = (atMs: number) =>
    (atMs > lengthMs * 0.33 && atMs < lengthMs * 0.39) ||
    (atMs > lengthMs * 0.55 && atMs < lengthMs * 0.57) ||
    (atMs > lengthMs * 0.77 && atMs < lengthMs * 0.79);
  for (let i = 0; i < count; i += 1) {
    const thread = i % clients;
    const slotMs = (lengthMs * 0.97) / Math.ceil(count / clients);
    const atMs = Math.floor(i / clients) * slotMs + drawUnit(1, 'at', i) * slotMs * 0.3 + thread * slotMs * 0.03;
    const step = Math.floor(i / clients) - staleFrom;
    const isScripted = thread === 1 && step >= 0 && step < 4;
    const bad = noLeader(atMs) && !isScripted;
    const tookMs = Math.min(
      slotMs * 0.65,
      bad ? slotMs * 0.6 : 1 + 9 * drawUnit(1, 'took', i) ** 3 + (drawUnit(1, 'slow', i) < 0.01 ? 20 : 0),
    );
    const read = isScripted ? step >= 2 : (step >= -1 && step <= 4) || drawUnit(1, 'f', i) < 0.5;
    const key = hostile ?? `k${isScripted ? 3 : drawInteger(0, 7, 1, 'key', i)}`;
    const value = isScripted ? `${hostile ?? ''}${step % 2 === 0 ? 'old' : 'new'}` : (hostile ?? `c${thread}.${i}`);
    const type = bad && drawUnit(1, 'bad', i) < 0.7 ? (drawUnit(1, 'which', i) < 0.4 ? 'info' : 'fail') : 'ok';
    const process = processes[thread] ?? thread;
    if (type === 'info') processes[thread] = process + clients;
    const node = nodes[thread % nodes.length] ?? 'n1';
    const common = { process, f: read ? 'get' : 'put', key };
    drafts.push({
      atMs,
      make: (index) => ({ index, time: Math.round(atMs * 1e6), type: 'invoke', ...common, value: read ? null : value }),
    });
    drafts.push({
      atMs: atMs + tookMs,
      make: (index) => {
        if (!read && type === 'ok') store.set(key, value);
        const seen = isScripted ? value : (store.get(key) ?? null);
        return {
          index,
          time: Math.round((atMs + tookMs) * 1e6),
          type,
          ...common,
          value: read && type === 'ok' ? seen : read ? null : value,
          node,
          ...(type === 'ok' ? {} : { error: type === 'info' ? 'timeout' : 'no-leader' }),
        };
      },
    });
  }
  drafts.sort((a, b) => a.atMs - b.atMs);
  return drafts.map(({ make }, index) => make(index));
}

/** Five terms: n1 leads, dies with a majority; n2 leads, is cut off; n4 leads, is paused; n5 leads to the end. */
function traceOf(lengthMs: number): TraceEvent[] {
  const events: TraceEvent[] = [];
  const seq = new Map<string, number>();
  const say = (node: string, boot: number, share: number, event: string, fields: Readonly<Record<string, Json>>) => {
    const next = (seq.get(`${node}/${boot}`) ?? 0) + 1;
    seq.set(`${node}/${boot}`, next);
    events.push({ node, boot, seq: next, at: startMonotonicMs + share * lengthMs, event, ...fields });
  };
  const boot = (node: string, number: number, share: number, term: number) =>
    say(node, number, share, 'boot', { term, votedFor: null, lastIndex: 0, terms: [], hashes: [], voters: nodes });
  const role = (node: string, number: number, share: number, to: string, term: number, why: string) =>
    say(node, number, share, 'role', { role: to, from: 'follower', term, why });
  const lead = (node: string, number: number, share: number, term: number, votes: readonly string[]) => {
    role(node, number, share - 0.004, 'candidate', term, 'election time-out');
    say(node, number, share, 'lead', { term, votes, lastIndex: 40, lastHash: 'c0ffee00c0ffee00' });
  };
  for (const node of nodes) boot(node, 1, -0.01, 0);
  const apply = (from: number, to: number, skip: readonly string[]) => {
    for (let step = from; step < to; step += 0.004)
      for (const node of nodes)
        if (!skip.includes(node))
          say(node, node === 'n5' && from > 0.25 ? 2 : from > 0.37 && ['n1', 'n3', 'n4'].includes(node) ? 2 : 1, step, 'apply', {
            term: 1,
            index: Math.round(step * 3000),
            entryTerm: 1,
            hash: 'a',
            effect: true,
          });
  };
  let round = 0;
  const bootOf = (node: string, share: number) =>
    events.findLast((event) => event.node === node && event.event === 'boot' && event.at <= startMonotonicMs + share * lengthMs)?.boot ?? 1;
  /** Heartbeats of the leader, and answers from all nodes except those in `away`. */
  const heartbeats = (leader: string, term: number, from: number, to: number, away: readonly string[]) => {
    for (let share = from; share < to; share += 0.01) {
      round += 1;
      for (const [i, node] of nodes.entries()) {
        if (node === leader) continue;
        const fields = { type: 'append', term, previousIndex: round, count: 0, round };
        say(leader, bootOf(leader, share), share + i * 1e-6, 'send', { to: node, ...fields });
        if (!away.includes(node))
          say(node, bootOf(node, share), share + 0.001, 'send', { to: leader, type: 'append-reply', term, success: true, round });
      }
    }
  };
  lead('n1', 1, 0.03, 1, ['n1', 'n2', 'n3']);
  apply(0.03, 0.18, []);
  apply(0.18, 0.25, ['n5']);
  boot('n5', 2, 0.252, 1);
  apply(0.26, 0.33, []);
  for (const node of ['n1', 'n3', 'n4']) boot(node, 2, 0.372, 1);
  lead('n2', 1, 0.395, 3, ['n2', 'n5', 'n1']);
  apply(0.4, 0.55, []);
  lead('n4', 2, 0.57, 4, ['n4', 'n1', 'n5']);
  apply(0.57, 0.652, ['n2']);
  say('n2', 1, 0.653, 'term', { term: 4, from: 3 });
  role('n2', 1, 0.653, 'follower', 4, 'higher term');
  apply(0.66, 0.77, []);
  lead('n5', 2, 0.79, 5, ['n5', 'n1', 'n2']);
  apply(0.79, 0.85, ['n4']);
  say('n4', 2, 0.852, 'term', { term: 5, from: 4 });
  role('n4', 2, 0.852, 'follower', 5, 'higher term');
  apply(0.86, 0.97, []);
  heartbeats('n1', 1, 0.04, 0.17, []);
  heartbeats('n2', 3, 0.4, 0.54, []);
  // n2 is cut off but still considers itself the leader.
  heartbeats('n2', 3, 0.556, 0.64, ['n1', 'n3', 'n4', 'n5']);
  heartbeats('n4', 4, 0.575, 0.64, ['n2']);
  heartbeats('n5', 5, 0.8, 0.84, ['n4']);
  return events;
}

/** The observations that the nodes of such a trace report. */
export function observationsOf(trace: Iterable<TraceEvent>, startMs: number): NodeObservation[] {
  return [...trace].flatMap(({ node, boot, at, event, ...fields }) => {
    const observation = observe(event, fields);
    return observation === undefined ? [] : [{ node, boot, atMs: Math.round((at - startMs) * 1000) / 1000, ...observation }];
  });
}

function observe(event: string, { term, role, index }: Readonly<Record<string, Json>>): Observation | undefined {
  const epoch = typeof term === 'number' ? { epoch: term } : {};
  switch (event) {
    case 'boot':
      return { role: 'follower', ...epoch };
    case 'role':
      return { role: String(role), leads: role === 'leader', ...epoch };
    case 'lead':
      return { role: 'leader', leads: true, ...epoch };
    case 'term':
      return epoch;
    case 'commit':
      return { progress: { committed: Number(index) } };
    case 'apply':
      return { progress: { applied: Number(index) } };
    default:
      return undefined;
  }
}

interface VerdictInputs {
  readonly outcome: Outcome;
  readonly lengthMs: number;
  readonly results: Record<string, CheckerResult>;
}

function verdictOf(
  plan: Plan,
  history: readonly HistoryEvent[],
  testFaults: readonly TestFault[],
  { outcome, lengthMs, results }: VerdictInputs,
): RunVerdict {
  const ops = { ok: 0, fail: 0, info: 0 };
  for (const { process, type } of history) if (process !== 'nemesis' && type !== 'invoke') ops[type] += 1;
  const faults = testFaults.map(
    ({ step, target, effect, fromMs, toMs }): FaultReport => ({
      id: step.id,
      kind: step.kind,
      target,
      state: 'in-force',
      effect,
      beganAtMs: fromMs,
      endedAtMs: toMs,
    }),
  );
  return {
    format: 1,
    plan: plan.name,
    build: plan.build,
    startedAt: '2026-11-21T06:37:25.123Z',
    durationMs: lengthMs,
    dir: 'results/smoke/20261121T063725.123Z-7',
    seed: plan.seed,
    outcome,
    checkers: Object.fromEntries(Object.entries(results).map(([name, { verdict }]) => [name, { verdict }])),
    ops,
    faults,
    goals: [],
    scenarios: [],
    reproduce: 'npx faultline run smoke --seed 7 --bug stale-read@n2',
    results,
    ...(outcome === 'broken'
      ? {
          code: 'node-not-ready',
          reason: 'Node n3 did not become ready',
          failedNodes: [{ node: 'n3', what: 'was not ready within 10000 ms', why: 'Error: no quorum', lastLines: ['Error: no quorum'] }],
        }
      : {}),
  };
}

/** The results of the real checkers. The plan of an inconclusive run gives them too little memory. */
function resultsOf(plan: Plan, history: readonly HistoryEvent[], lastTerm: readonly TraceEvent[]): Record<string, CheckerResult> {
  const checkers = openCheckers({ plan, model: 'kv', traced: true, checkers: [linearizability, raftSafety, performance], found: () => {} });
  for (const event of history) checkers.history(event);
  for (const event of lastTerm) checkers.trace({ kind: 'event', event });
  // The search for a smallest proof has a time limit. With a stopped clock, a busy machine makes the same run as an idle one.
  const { now } = globalThis.performance;
  const stoppedAt = globalThis.performance.now();
  globalThis.performance.now = () => stoppedAt;
  try {
    return checkers.finish();
  } finally {
    globalThis.performance.now = now;
  }
}

/**
 * The complete trace of a last term, which `raft-safety` checks; the trace before it has only the events that the page draws. In a
 * violation, n4 appends another entry than its leader n2.
 */
function lastTermOf(lengthMs: number, isViolation: boolean): TraceEvent[] {
  const scenario = new Scenario(...nodes);
  const [n1, n2, , n4] = scenario.nodes as readonly [ScenarioNode, ScenarioNode, ScenarioNode, ScenarioNode];
  for (const node of scenario.nodes) node.start();
  n2.campaign(6, n1, n4);
  for (const voter of [n1, n4]) voter.voteFor(n2);
  n2.lead(n2, n1, n4);
  write('noop', n2, n1, n4);
  n2.propose('a:1');
  if (isViolation) n4.append(entry(n4.log.at(-1), 6, 'b:1'));
  const fromMs = startMonotonicMs + lengthMs * 0.972;
  return scenario.items.flatMap((item, i) => (item.kind === 'event' ? [{ ...item.event, boot: 3, at: fromMs + i / 10 }] : []));
}

const nodes: readonly string[] = ['n1', 'n2', 'n3', 'n4', 'n5'];
const clients = 10;
const startMonotonicMs = 5_000_000;

/** A fault of the made-up run, with its target. */
interface TestFault {
  readonly step: FaultStep;
  readonly fromMs: number;
  readonly toMs: number;
  readonly target: readonly string[];
  readonly effect: Json;
  readonly down: readonly string[];
}

function faultsOf(lengthMs: number): TestFault[] {
  const at = (share: number) => Math.round(lengthMs * share);
  const cut = ['n1', 'n4', 'n5', 'n3'].flatMap((other) => [`n2 -> ${other}`, `${other} -> n2`]);
  const all: TestFault[] = [
    {
      step: { id: 'f1', kind: 'kill', target: 'one', when: { atMs: at(0.18) } },
      fromMs: at(0.18),
      toMs: at(0.25),
      target: ['n5'],
      effect: { boot: 2 },
      down: ['n5'],
    },
    {
      step: { id: 'f2', kind: 'power-cut', target: 'majority', when: { atMs: at(0.33) } },
      fromMs: at(0.33),
      toMs: at(0.37),
      target: ['n1', 'n3', 'n4'],
      effect: { lostBytes: 118, torn: 1 },
      down: ['n1', 'n3', 'n4'],
    },
    {
      step: { id: 'f3', kind: 'partition', shape: 'isolate', target: 'leader', when: { atMs: at(0.55) } },
      fromMs: at(0.55),
      toMs: at(0.65),
      target: cut,
      effect: { affected: 212, seen: 212, termBefore: 3, termAfter: 4 },
      down: [],
    },
    {
      step: { id: 'f4', kind: 'delay', from: 'n1', to: 'any', latencyMs: 80, when: { atMs: at(0.6) } },
      fromMs: at(0.6),
      toMs: at(0.7),
      target: ['n1 -> n2', 'n1 -> n3', 'n1 -> n4', 'n1 -> n5'],
      effect: { affected: 340, seen: 340 },
      down: [],
    },
    {
      step: { id: 'f5', kind: 'pause', target: 'leader', when: { atMs: at(0.77) } },
      fromMs: at(0.77),
      toMs: at(0.85),
      target: ['n4'],
      effect: { state: 'T', termBefore: 4, termAfter: 5 },
      down: [],
    },
  ];
  return all;
}
