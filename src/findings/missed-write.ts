/** An acknowledged write and the first answer that misses it, whichever checker has found them. */
import {
  type CitedOperationView,
  citedEvent,
  type Finding,
  type History,
  type Json,
  type Ms,
  type NodeId,
  type Span,
} from '../core/index.ts';
import { readAs } from './kinds/kind.ts';
import { wrongAnswerOf } from './kinds/linearizability.ts';
import { operations } from './kinds/operations.ts';
import type { Call } from './kinds/parse-linearizability.ts';

interface TimedCall extends Span {
  /** Absent if a driver chose the node. */
  readonly node: NodeId | undefined;
}

export interface MissedWrite {
  /** A later answer proves that the write is gone. */
  readonly isLost: boolean;
  /** No later answer shows the write. */
  readonly mayBeLost: boolean;
  /** False if either of two answers may be the wrong one. */
  readonly isCertain: boolean;
  readonly write: TimedCall;
  readonly read: TimedCall;
  /** When the first wrong answer about the key was asked for. That is before `read` if some node has shown the write in between. */
  readonly firstWrongMs: Ms;
  readonly key: string | undefined;
  /** What a read returns while the write is the latest. Absent for an element of a set or a list. */
  readonly value: Json | undefined;
}

/** Undefined for other findings. */
export function missedWriteOf(finding: Finding, history: History): MissedWrite | undefined {
  return missedValueOf(finding) ?? missedElementOf(finding, history);
}

function missedValueOf(finding: Finding): MissedWrite | undefined {
  const wrong = wrongAnswerOf(finding);
  const write = timedCall(wrong?.missed);
  const read = timedCall(wrong?.answer);
  if (wrong?.kind === undefined || wrong.missed === undefined || write === undefined || read === undefined) return undefined;
  const { f, input } = wrong.missed;
  const isLost = wrong.kind === 'lost-write';
  return {
    isLost,
    mayBeLost: isLost || wrong.kind === 'missed-write',
    isCertain: isLost || wrong.isOlder,
    write,
    read,
    firstWrongMs: Math.min(read.fromMs, timedCall(wrong.stuck)?.fromMs ?? Infinity),
    key: finding.key,
    value: f === 'cas' && Array.isArray(input) ? input[1] : input,
  };
}

function timedCall(call: Call | undefined): TimedCall | undefined {
  if (call?.fromNs === undefined || call.toNs === undefined) return undefined;
  return { node: call.node, fromMs: call.fromNs / 1e6, toMs: call.toNs / 1e6 };
}

function missedElementOf(finding: Finding, history: History): MissedWrite | undefined {
  const { operations: cited = [], lacks } = readAs(operations, finding) ?? {};
  const timed = (view: CitedOperationView | undefined): TimedCall | undefined => {
    const from = citedEvent(history, view?.invoke);
    const to = citedEvent(history, view?.complete);
    return from && to && { node: view?.node, fromMs: from.time / 1e6, toMs: to.time / 1e6 };
  };
  const write = timed(cited.find(({ f, outcome }) => f !== 'read' && outcome === 'ok'));
  const read = timed(cited.find(({ isWrong }) => isWrong));
  if (lacks === undefined || write === undefined || read === undefined) return undefined;
  const isLost = lacks === 'everywhere';
  return { isLost, mayBeLost: isLost, isCertain: true, write, read, firstWrongMs: read.fromMs, key: finding.key, value: undefined };
}
