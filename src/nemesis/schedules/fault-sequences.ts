/**
 * Sequences of faults that depend on each other. Independent faults rarely fall into the few
 * milliseconds in which a cluster is in the middle of something: a change that an operator asked
 * for, or a node that catches up. In a sequence, the first fault starts such a procedure, and the
 * next one interrupts it after a drawn number of messages. Counting messages needs no knowledge of
 * the protocol, and fits every speed of network and disks (after Gao et al., "CrashFuzz", ICSE
 * 2023, which crashes nodes during recovery).
 */
import {
  drawItem,
  drawnFaultsMax,
  type FaultStep,
  fromSteps,
  liesIn,
  type Ms,
  type Schedule,
  type Script,
  unroll,
} from '../../core/index.ts';
import { interruptedCatchUp } from './interrupted-catch-up.ts';
import { interruptedChange, ownFaultsOf } from './interrupted-change.ts';
import { lateMessages } from './late-messages.ts';
import { leaderExchange } from './leader-exchange.ts';
import { Sequence, type SequenceRequest } from './sequence.ts';
import { inOrder, latestStartOf } from './steps.ts';
import { drawFromTable, isLeftOpen, longEndShare, rankRandomFaults, type SwarmRequest } from './swarm-request.ts';

/** Has no faults at all if the plan of this seed does not consist of sequences. */
export const faultSequences: Schedule<SwarmRequest> = {
  name: 'fault-sequences',
  description:
    'Fills a run with `interrupted-change`, `interrupted-catch-up` and `leader-exchange`. Except with `pct`, up to three ' +
    'in eight simulated swarm runs have this, on three or more nodes with a leader and no ' +
    'Byzantine faults, unless you choose the faults or their pace.',
  *run(request: SwarmRequest): Script {
    if (!hasSequences(request)) return;
    const randomFaults = rankRandomFaults(request).map(({ name }) => name);
    if (!neededFaults.every((name) => randomFaults.includes(name))) return;
    const { seed, nodes, timing, support, timeLimitMs } = request;
    const atMs = Math.min(timing.failoverMs[1], Math.round(timeLimitMs / 10));
    const late = unroll(lateMessages.run({ ...request, atMs }));
    const long = inOrder([...late, ...drawOtherSettings(atMs, randomFaults, request)]);
    const first: SequenceRequest = {
      seed,
      nodes,
      timing,
      support,
      randomFaults,
      ordinal: 0,
      atMs,
      firstNumber: long.length + 1,
    };
    const steps = unroll(oneAfterAnother(first, timeLimitMs));
    if (steps.length === 0) return;
    yield* fromSteps(long);
    yield* fromSteps(withLastProlonged(steps, timeLimitMs));
  },
};

/** These random faults are enough for every kind of sequence. */
const neededFaults = ['partition-leader', 'kill', 'hold', 'delay'];
const sequenceChoices = [true, true, true, false, false, false, false, false];

function hasSequences({ seed, nodes, kept, calmNetwork, support }: SwarmRequest): boolean {
  if (!isLeftOpen(kept) || calmNetwork || nodes.length < 3) return false;
  // Only the simulation is exact enough.
  if (!support.isSimulated || !support.leader || !support.messages) return false;
  // A sequence has no Byzantine node, which matters most in a system that has such faults.
  if (liesIn(support.faults).length > 0) return false;
  return drawFromTable(seed, 'sequences', sequenceChoices);
}

/**
 * In one of six such plans, a majority has other settings meanwhile, like those of an older
 * version, if the system has such a fault.
 */
const otherSettingsChoices = [true, false, false, false, false, false];

function drawOtherSettings(atMs: Ms, randomFaults: readonly string[], request: SwarmRequest): FaultStep[] {
  const { seed, timeLimitMs, support } = request;
  const kinds = Object.entries(support.faults).flatMap(([kind, { begin }]) =>
    randomFaults.includes(kind) && 'restartWith' in begin ? [kind] : [],
  );
  if (kinds.length === 0 || !drawFromTable(seed, 'other settings', otherSettingsChoices)) return [];
  const kind = drawFromTable(seed, 'other settings kind', kinds);
  const forMs = Math.ceil(timeLimitMs * longEndShare) - atMs;
  return [{ id: 'settings', kind, target: 'majority', when: { atMs }, forMs } as FaultStep];
}

const sequenceKinds = [
  interruptedChange,
  interruptedChange,
  interruptedCatchUp,
  interruptedCatchUp,
  interruptedCatchUp,
  leaderExchange,
  leaderExchange,
];

/**
 * Time between two sequences, as a multiple of the longest failover. With 0, the next one meets
 * what the last one left behind.
 */
const restFactors = [0, 0.5, 0.5, 1];
/** A sequence that does not fit into the remaining time is drawn again, this many times at most. */
const TRIES_MAX = 4;

/** As many sequences as end at least a failover before `toMs`. */
function* oneAfterAnother(first: SequenceRequest, toMs: Ms): Script {
  const failoverMs = first.timing.failoverMs[1];
  const hasOwnFaults = ownFaultsOf(first).length > 0;
  const kinds = hasOwnFaults ? sequenceKinds : [interruptedCatchUp, leaderExchange];
  let { atMs, firstNumber } = first;
  let tries = 0;
  for (let ordinal = first.ordinal; tries < TRIES_MAX; ordinal += 1) {
    const sequence = new Sequence({ ...first, ordinal, atMs, firstNumber });
    const steps = unroll(drawItem(kinds, first.seed, 'sequence', ordinal).run(sequence));
    const endMs = Math.max(...latestEndsOf(steps));
    if (endMs + failoverMs > toMs || firstNumber + steps.length > drawnFaultsMax) {
      tries += 1;
      continue;
    }
    yield* fromSteps(steps);
    firstNumber += steps.length;
    atMs = Math.round(endMs + failoverMs * sequence.draw('rest', restFactors));
  }
}

/** The fault that ends last stays: a run must also show that the cluster serves during a fault. */
function withLastProlonged(steps: readonly FaultStep[], toMs: Ms): FaultStep[] {
  const endsMs = latestEndsOf(steps);
  const endMs = Math.max(...endsMs);
  const last = endsMs.indexOf(endMs);
  return steps.map((step, i) => {
    if (i !== last) return step;
    return { ...step, forMs: (step.forMs ?? 0) + toMs - endMs };
  });
}

function latestEndsOf(steps: readonly FaultStep[]): Ms[] {
  return steps.map((step) => latestStartOf(step, steps) + (step.forMs ?? 0));
}
