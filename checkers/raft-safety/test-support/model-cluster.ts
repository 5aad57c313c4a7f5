import { drawInteger, drawItem, drawUnit, type TraceItem } from '../../../src/core/index.ts';
import { ModelNode } from './model-node.ts';
import type { ModelMessage, ModelRules } from './model-rules.ts';
import { Scenario } from './scenario.ts';

export interface ModelOptions {
  readonly seed: number;
  readonly nodeCount: number;
  readonly steps: number;
  readonly rules: ModelRules;
}

/** Probability that a client repeats an earlier write instead of sending a new one. */
const RETRY_PROBABILITY = 0.2;
/** Probability that a node makes a snapshot in a step, in a run with snapshots. */
const COMPACT_PROBABILITY = 0.03;
const DROP_PROBABILITY = 0.04;
const DUPLICATE_PROBABILITY = 0.04;
/** Maximum number of entries in one append; an append without entries is a heartbeat. */
const MAX_BATCH_SIZE = 3;
/** Maximum number of messages in flight; beyond it the oldest are dropped. */
const MAX_IN_FLIGHT = 60;

/**
 * Simulates a cluster of model nodes on a network that loses, duplicates and reorders messages, with crashes at any moment. The random run
 * depends only on its seed. Returns the trace.
 */
export function modelTrace({ seed, nodeCount, steps, rules }: ModelOptions): TraceItem[] {
  const scenario = new Scenario(...Array.from({ length: nodeCount }, (_, i) => `n${i + 1}`));
  const inFlight: ModelMessage[] = [];
  let writes = 0;
  let step = 0;
  // In some runs few faults happen and the log grows long; others have mostly elections and crashes.
  const turbulence = drawUnit(seed, 'turbulence') ** 2;
  const hasSnapshots = drawUnit(seed, 'snapshots') < 0.7;
  const unit = (what: string) => drawUnit(seed, step, what);
  const nodes = scenario.nodes.map((node) => new ModelNode(node, scenario.nodes, rules, (message) => inFlight.push(message)));
  for (const node of nodes) node.start(0, false);

  for (step = 1; step <= steps; step += 1) {
    if (inFlight.length > MAX_IN_FLIGHT) inFlight.shift();
    const node = drawItem(nodes, seed, step, 'node');
    if (hasSnapshots && unit('compacts') < COMPACT_PROBABILITY) node.compact();
    const action = unit('action');
    if (action < 0.6) deliver();
    else if (action < 0.84) node.sync();
    else if (action < 0.9) for (const leader of nodes) leader.propose(nextWrite(), MAX_BATCH_SIZE);
    else if (action < 0.96) for (const leader of nodes) leader.replicate(drawInteger(0, MAX_BATCH_SIZE, seed, step, 'batch'));
    else if (action < 0.96 + 0.03 * (1 - turbulence)) node.read();
    else if (action < 0.99) node.timeOut();
    else if (unit('crashes') < turbulence) node.start(unit('survives'), unit('syncs') < 0.5);
  }
  return scenario.items;

  function deliver(): void {
    if (inFlight.length === 0) return;
    const at = Math.floor(unit('message') ** 3 * inFlight.length);
    const [message] = unit('doubled') < DUPLICATE_PROBABILITY ? inFlight.slice(at, at + 1) : inFlight.splice(at, 1);
    if (message === undefined || unit('dropped') < DROP_PROBABILITY) return;
    nodes.find(({ name }) => name === message.to)?.receive(message);
  }

  function nextWrite(): string {
    if (writes > 0 && unit('retry') < RETRY_PROBABILITY) return `s:${drawInteger(Math.max(1, writes - 3), writes, seed, step, 'which')}`;
    writes += 1;
    return `s:${writes}`;
  }
}
