import { type DirectedPlan, isJsonObject, type Json, type NodeId, type System, type Workload } from '../../src/core/index.ts';
import { defineSystem } from '../../src/system/index.ts';
import { createLockClient, otherNode } from './client.ts';
import { RicartAgrawalaNode } from './node.ts';
import { plantedBugs, ricartAgrawalaRules } from './rules.ts';

/** Locks in use at one time, and after how many of its own locks a client continues with the next ones. */
const LOCKS = 3;
const LOCKS_PER_ROTATION = 20;

/** Clients wait for a lock. If one of them waited while it held another lock, two clients could wait for each other. */
const singleLock: Workload = {
  name: 'single-lock',
  description: 'Every key is a lock. A client waits until it has one lock, and releases it before it asks for the next.',
  about: {
    property: 'At most one client holds a lock: from the answer to its acquire until it calls release.',
    broken: 'Two clients that hold the lock at the same time.',
    cannotSee: 'Clients that wait for ever: their operations only time out. `liveness` finds nodes that wait for a free lock.',
    from: 'Knossos\'s mutex model; Ricart and Agrawala, "An optimal algorithm for mutual exclusion in computer networks" (1981).',
  },
  model: 'mutex',
  checkers: ['linearizability', 'statistics', 'performance'],
  operations: {
    acquire: { weight: 50, value: ({ client }) => `c${client}` },
    release: { weight: 50, value: ({ client }) => `c${client}` },
  },
  keyCount: LOCKS,
  operationsPerRotation: 2 * LOCKS_PER_ROTATION,
  // A client also releases a lock that it did not get in time: it may get it later.
  next: ({ ordinal }) => (ordinal % 2 === 0 ? 'acquire' : 'release'),
  key({ client, ordinal }) {
    const turn = Math.floor(ordinal / 2);
    return `k${Math.floor(turn / LOCKS_PER_ROTATION) * LOCKS + ((client + turn) % LOCKS)}`;
  },
};

/**
 * All faults that only make a node wait: lost messages are repeated, and no pause is too long. A node that stops blocks everybody, and has
 * then forgotten that it was inside. No node uses its disk.
 */
const tolerated: readonly string[] = [
  ...['partition', 'delay', 'drop', 'duplicate', 'reorder', 'corrupt', 'hold', 'reset', 'throttle'],
  ...['pause', 'clock'],
];

/** What the algorithm does not promise to survive, as a plan. */
const deadNode: DirectedPlan = {
  description: 'A node is dead for six seconds. Nobody gets a lock meanwhile.',
  nodeCount: 3,
  phases: { safetyMs: 10_000 },
  // No client can succeed while the node is dead.
  limits: { minOkDuringFaults: 0 },
  faults: [{ id: 'f1', kind: 'kill', target: 'one', when: { atMs: 2000 }, forMs: 6000 }],
};

/** Mutual exclusion by the algorithm of Ricart and Agrawala, as a system under test. */
export const ricartAgrawala: System = defineSystem(
  {
    name: 'ricart-agrawala',
    description: 'Locks without a leader: a node enters when all others have agreed. A node that crashes blocks everybody.',
    protocol: { create: (env, { variant }) => new RicartAgrawalaNode(env, ricartAgrawalaRules(variant)) },
    messageTypes: ['request', 'reply'],
    appliesOnce: true,
    client: createLockClient,
    errors: { [otherNode]: { definite: true, retry: true, meaning: 'the client asks only its own node, and did not send the request' } },
    workloads: [singleLock],
    plans: { 'dead-node': deadNode },
    checkers: ['mutual-exclusion'],
    variants: plantedBugs.map(({ replaces: _, ...variant }) => variant),
    tolerates: (kind) => tolerated.includes(kind),
    converged: (bodies) => bodies.size > 0 && describeApart(bodies) === undefined,
    describeStatus,
    describeApart,
  },
  import.meta.url,
);

/** A node may wait for a lock that somebody holds. If nobody does, it waits for ever. */
function describeApart(bodies: ReadonlyMap<NodeId, Json>): string | undefined {
  const nodes = [...bodies].map(([node, body]) => ({ node, inside: locksIn(body, 'inside'), waiting: locksIn(body, 'waiting') }));
  const held = nodes.flatMap(({ inside }) => inside);
  for (const { node, waiting } of nodes) {
    const free = waiting.find((lock) => !held.includes(lock));
    if (free !== undefined) return `${node} waits for the lock ${free}, which nobody holds`;
  }
  return undefined;
}

/** For example `n1 is inside k3, waits for k5 (no reply from n2)`. */
function describeStatus(body: Json): string {
  if (!isJsonObject(body)) return 'no status';
  const waiting = isJsonObject(body['waiting']) ? Object.entries(body['waiting']) : [];
  const parts = [
    ...locksIn(body, 'inside').map((lock) => `is inside ${lock}`),
    ...waiting.map(([lock, missing]) => `waits for ${lock} (no reply from ${Array.isArray(missing) ? missing.join(', ') : '?'})`),
  ];
  return `${String(body['node'])} ${parts.join(', ') || 'wants no lock'}`;
}

function locksIn(body: Json, field: 'inside' | 'waiting'): string[] {
  const locks = isJsonObject(body) ? body[field] : undefined;
  return Array.isArray(locks) ? locks.map(String) : Object.keys(isJsonObject(locks) ? locks : {});
}
