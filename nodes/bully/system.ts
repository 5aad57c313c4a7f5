import {
  type ClusterView,
  type DirectedPlan,
  isJsonObject,
  type Json,
  type NodeId,
  type Observation,
  type System,
  settingsReader,
  type TraceEvent,
  type Workload,
} from '../../src/core/index.ts';
import { defineSystem, error, httpClient, ok } from '../../src/system/index.ts';
import { type BullyConfig, BullyNode } from './node.ts';
import { bullyRules, plantedBugs } from './rules.ts';

const whoLeads: Workload = {
  name: 'who-leads',
  description: 'Clients ask nodes who leads, and sometimes let a node hold an election.',
  about: {
    property: 'Two answers with the same epoch name the same leader.',
    broken: 'Two clients that follow different leaders of one epoch.',
    cannotSee: 'Two leaders in different epochs. `leader-election` finds them in the traces of the nodes.',
    from: 'Garcia-Molina, "Elections in a distributed computing system" (1982).',
  },
  checkers: ['leader-election', 'statistics', 'performance'],
  operations: {
    leader: { weight: 60, readOnly: true, keyless: true },
    elect: { weight: 40, keyless: true },
  },
};

/**
 * Crashes, and messages that come twice. Everything else may delay or lose an answer, and the algorithm cannot tell a slow node from a dead
 * one.
 */
const tolerated: readonly string[] = ['kill', 'power-cut', 'restart', 'duplicate'];

const defaultConfig: BullyConfig = { heartbeatMs: 100, timeoutMs: 1000 };

const readConfig = settingsReader(defaultConfig, ({ heartbeatMs, timeoutMs }) => {
  if (heartbeatMs >= 1 && timeoutMs > heartbeatMs && timeoutMs <= 600_000) return undefined;
  return `expected a heartbeatMs of 1 or more, and a greater timeoutMs of at most 600000, got ${heartbeatMs} and ${timeoutMs}`;
});

/** What the algorithm does not promise to survive, as a plan that correct nodes do not pass. */
const splitBrain: DirectedPlan = {
  description: 'The leader is paused, and later partitioned twice. The others elect a new leader each time, so that two nodes lead.',
  nodeCount: 3,
  phases: { safetyMs: 24_000 },
  faults: [
    { id: 'f1', kind: 'pause', target: 'leader', when: { atMs: 2000 }, forMs: 3000 },
    { id: 'f2', kind: 'partition', shape: 'isolate', target: 'leader', when: { atMs: 8000 }, forMs: 8000 },
    { id: 'f3', kind: 'partition', shape: 'isolate', target: 'leader', when: { atMs: 19_000 }, forMs: 3000 },
  ],
};

/** The bully algorithm as a system under test. */
export const bully: System = defineSystem(
  {
    name: 'bully',
    description: 'Leader election by the bully algorithm. It survives crashes; with lost messages or long pauses, two nodes may lead.',
    protocol: { create: (env, { config, variant }) => new BullyNode(env, readConfig(config), bullyRules(variant)) },
    messageTypes: ['election', 'answer', 'coordinator'],
    config: defaultConfig,
    client: httpClient({
      request: ({ f }) => (f === 'elect' ? { method: 'POST', path: '/election' } : { method: 'GET', path: '/leader' }),
      result: (_, { status, body }) => (status === 200 ? ok(body) : error('no-leader')),
    }),
    workloads: [whoLeads],
    plans: { 'split-brain': splitBrain },
    variants: plantedBugs.map(({ replaces: _, ...variant }) => variant),
    observe,
    roles: ['coordinator'],
    timing: (settings) => {
      const { heartbeatMs, timeoutMs } = readConfig(settings);
      return { roundMs: heartbeatMs, failoverMs: [timeoutMs, 2 * timeoutMs] };
    },
    whoServes,
    tolerates: (kind) => tolerated.includes(kind),
    converged: (bodies) => bodies.size > 0 && describeApart(bodies) === undefined,
    describeStatus: (body) =>
      isJsonObject(body) ? `${body['node']} follows ${body['leader'] ?? 'nobody'} in epoch ${body['epoch']}` : 'no status',
    describeApart,
  },
  import.meta.url,
);

/** All nodes that run, however few they are, if every link is intact. */
function whoServes({ up, cuts }: ClusterView): NodeId[][] {
  return up.length > 0 && cuts.length === 0 ? [[...up]] : [];
}

function describeApart(bodies: ReadonlyMap<NodeId, Json>): string | undefined {
  const highest = [...bodies.keys()].sort().at(-1);
  const leaders = [...bodies].map(([node, body]) => ({ node, leader: isJsonObject(body) ? body['leader'] : null }));
  const wrong = leaders.find(({ leader }) => leader !== highest);
  return wrong === undefined ? undefined : `${wrong.node} follows ${wrong.leader ?? 'nobody'}, and not ${highest}`;
}

function observe({ event, epoch }: TraceEvent): Observation | undefined {
  switch (event) {
    case 'lead':
      return { role: 'coordinator', leads: true, epoch: Number(epoch) };
    case 'follow':
      return { role: 'follower', epoch: Number(epoch) };
    case 'elect':
    case 'step-down':
      return { role: 'candidate', epoch: Number(epoch) };
    default:
      return undefined;
  }
}
