import {
  isJsonObject,
  type Json,
  type NodeId,
  type Observation,
  type System,
  settingsReader,
  type TraceEvent,
} from '../../src/core/index.ts';
import { defineSystem } from '../../src/system/index.ts';
import { createClient, transfers } from './client.ts';
import { TwoPhaseCommitNode } from './node.ts';
import { plans } from './plans.ts';
import { configError, defaultConfig, plantedBugs, twoPhaseCommitRules } from './rules.ts';

const readConfig = settingsReader(defaultConfig, configError);

/**
 * Two-phase commit as a system under test. No fault makes it carry out a transaction in part. But it serves only while all nodes run and
 * reach each other, so it does not tolerate the loss of a disk, and `whoServes` and `tolerates` keep their defaults. Without the coordinator
 * nothing is decided, and participants wait.
 */
export const twoPhaseCommit: System = defineSystem(
  {
    name: 'two-phase-commit',
    description: 'A bank whose accounts are spread over the nodes: one coordinator commits each transaction on all of them, or on none.',
    appliesOnce: true,
    protocol: { create: (env, { config, variant }) => new TwoPhaseCommitNode(env, readConfig(config), twoPhaseCommitRules(variant)) },
    variants: plantedBugs.map(({ replaces: _, ...variant }) => variant),
    plans,
    config: defaultConfig,
    client: createClient,
    errors: {
      aborted: {
        definite: true,
        retry: true,
        meaning: 'the transaction was aborted, because a participant voted no or did not vote in time',
      },
    },
    workloads: [transfers],
    checkers: ['atomic-commitment'],
    messageTypes: ['prepare', 'vote', 'ask', 'decision', 'raft'],
    observe,
    roles: ['coordinator', 'participant'],
    timing(settings) {
      const { voteTimeoutMs, askIntervalMs } = readConfig(settings);
      // Time-outs of clients are derived from the second value: an attempt is longer than the coordinator's wait for votes.
      return { roundMs: askIntervalMs, failoverMs: [voteTimeoutMs, 3 * voteTimeoutMs] };
    },
    drawSettings(draw, kept) {
      const { askIntervalMs } = readConfig({ askIntervalMs: draw('ask-interval', [20, 50, 100]), ...kept });
      return { askIntervalMs, voteTimeoutMs: askIntervalMs * draw('vote-factor', [3, 5, 8]) };
    },
    // Nodes hold different accounts. What they must agree on is that every transaction is over.
    converged: (bodies) => waitingNodes(bodies).length === 0,
    describeApart(bodies) {
      const waiting = waitingNodes(bodies);
      return waiting.length === 0 ? undefined : `${waiting.join(', ')} never learned the outcome of some transactions`;
    },
    describeStatus,
  },
  import.meta.url,
);

function observe({ event, role, term }: TraceEvent): Observation | undefined {
  if (event === 'lead') return { role: 'coordinator', leads: true, epoch: Number(term) };
  if (event === 'follow') return { role: 'participant', epoch: Number(term) };
  return event === 'boot' ? { role: String(role), leads: role === 'coordinator' } : undefined;
}

function waitingNodes(bodies: ReadonlyMap<NodeId, Json>): NodeId[] {
  return [...bodies].flatMap(([node, body]) => (isJsonObject(body) && body['inDoubt'] === 0 ? [] : [node]));
}

/** For example `n2 (participant) has 3 unfinished transactions`. */
function describeStatus(body: Json): string {
  const { node, role, inDoubt } = isJsonObject(body) ? body : {};
  return `${String(node)} (${String(role)}) has ${String(inDoubt)} unfinished transactions`;
}
