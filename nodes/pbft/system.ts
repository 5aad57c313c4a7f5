import {
  badInput,
  isJsonObject,
  type Json,
  type NodeId,
  type Observation,
  quorum,
  type System,
  settingsReader,
  type TraceEvent,
} from '../../src/core/index.ts';
import { defineSystem } from '../../src/system/index.ts';
import { createQuorumClient } from './client.ts';
import { byzantineFaults } from './faults.ts';
import { Liar } from './liar.ts';
import { messageCodec, messageTypes } from './messages.ts';
import { PbftNode } from './node.ts';
import { plans } from './plans.ts';
import { configError, defaultConfig, pbftRules, plantedBugs, quorumOf } from './rules.ts';

const readConfig = settingsReader(defaultConfig, configError);

/** Practical Byzantine Fault Tolerance as a system under test. */
export const pbft: System = defineSystem(
  {
    name: 'pbft',
    description: 'A key-value store of 3f + 1 replicas (PBFT), of which f may be down or Byzantine.',
    appliesOnce: true,
    protocol: {
      codec: messageCodec,
      create(env, { config, variant }) {
        const settings = readConfig(config);
        const rules = pbftRules(variant);
        if (rules === undefined) throw badInput('unknown-bug', `expected a bug of pbft, got "${variant}"`);
        return new Liar(env, settings.requestTimeoutMs, (seen) => new PbftNode(seen, settings, rules));
      },
    },
    variants: plantedBugs.map(({ replaces: _, ...variant }) => variant),
    plans,
    faults: byzantineFaults,
    checkers: ['agreement'],
    config: defaultConfig,
    client: createQuorumClient,
    // Locks do not expire here: the replicas have no common clock.
    otherWorkloads: ['register', 'set', 'queue', 'counter', 'lock', 'txn'],
    messageTypes,
    observe,
    roles: ['primary', 'backup'],
    epochName: 'view',
    whoServes: quorum(quorumOf),
    // A replica without its disk has forgotten its votes, like one that lies.
    tolerates: (kind) => !['disk-loss', 'bit-rot', 'misdirected-write'].includes(kind),
    timing(settings) {
      const { progressMs, requestTimeoutMs } = readConfig(settings);
      // A time-out that is shorter than the agreement grows until it is long enough.
      return { roundMs: progressMs, failoverMs: [requestTimeoutMs, 2 * Math.max(requestTimeoutMs, 4 * progressMs)] };
    },
    drawSettings(draw, kept) {
      const { progressMs } = readConfig({ progressMs: draw('progress', [50, 100]), ...kept });
      return {
        progressMs,
        requestTimeoutMs: progressMs * draw('timeout-factor', [0.5, 4, 6, 10]),
        checkpointSlots: draw('checkpoint', [4, 16, 64]),
        batchSize: draw('batch', [4, 100, 100]),
        openProposals: draw('open-proposals', [1, 1, 1, 4]),
        fastReads: draw('fast-reads', [false, false, true]),
      };
    },
    converged: (bodies) => describeApart(bodies) === undefined,
    describeApart,
    describeStatus,
  },
  import.meta.url,
);

function observe({ event, node, view, isActive, primary, slot }: TraceEvent): Observation | undefined {
  switch (event) {
    case 'boot':
      if (isActive !== true) return { role: 'backup', epoch: Number(view) };
      return { role: primary === node ? 'primary' : 'backup', leads: primary === node, epoch: Number(view) };
    case 'enter':
      return { role: primary === node ? 'primary' : 'backup', leads: primary === node, epoch: Number(view) };
    case 'view-change':
      return { role: 'backup', epoch: Number(view) };
    case 'execute':
      return { progress: { applied: Number(slot) } };
    default:
      return undefined;
  }
}

/**
 * Compares the states, and not how many batches led to them. A batch of requests that were executed before changes nothing, so nobody waits
 * for it, and only the next request makes all replicas agree on it.
 */
function describeApart(bodies: ReadonlyMap<NodeId, Json>): string | undefined {
  const states = [...bodies].map(([node, body]) => ({ node, hash: isJsonObject(body) ? body['stateHash'] : undefined }));
  if (states.every(({ hash }) => hash === states[0]?.hash)) return undefined;
  return `the state differs (${states.map(({ node, hash }) => `${node}: ${String(hash)}`).join(', ')})`;
}

/** For example `n2 (primary n1 of view 4) has executed 80 batches`. */
function describeStatus(body: Json): string {
  const { node, view, primary, isActive, executed } = isJsonObject(body) ? body : {};
  return `${String(node)} (${isActive === false ? 'waits for' : 'primary'} ${String(primary)} of view ${String(view)}) has executed ${String(executed)} ${executed === 1 ? 'batch' : 'batches'}`;
}
