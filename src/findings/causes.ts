/**
 * Names the fault behind a finding, but only if the record shows that it took part. A fault that was merely active at the time proves
 * nothing; for such findings, `shrink` finds out which faults are needed.
 *
 * - _A stale answer_: its node was partitioned from the one that acknowledged the write, or was paused or down at that moment.
 * - _A lost write_: the node that acknowledged it was then partitioned from a majority.
 * - _Either of them_: that node was restarted, and no other fault had come first since the write was last seen.
 * - _A mistake of a node across a restart_: the fault that stopped the node.
 * - _A service that does not serve again_: the faults at it or at what it needs, between its last success and its next failure.
 *
 * No fault is named if it began after the nodes had already damaged their data, or if a node that no fault had affected gave the same
 * kind of answer. Delays, drops of some messages and wrong clocks are never named: no record shows that an answer depends on them.
 */
import {
  addTo,
  commonNameIn,
  type FaultKind,
  type FaultReport,
  type Finding,
  type FindingCause,
  faultKindOf,
  type History,
  type Json,
  type Link,
  linksCutBy,
  type Ms,
  majorityOf,
  monotonicStartOf,
  type NodeId,
  type Plan,
  pairOperations,
  placeAmong,
  type Span,
  stateUnder,
  withAllNeeded,
} from '../core/index.ts';
import { overlap } from './dating.ts';
import { type MissedWrite, missedWriteOf } from './missed-write.ts';
import { lossOf } from './power-cuts.ts';

export interface RecordOfFaults {
  readonly plan: Plan;
  readonly history: History;
  readonly faults: readonly FaultReport[];
}

interface ActiveFault extends Span {
  readonly id: string;
  readonly kind: FaultKind;
  readonly target: readonly string[];
  readonly cut: readonly Link[];
  readonly effect: Json | undefined;
}

export class Causes {
  readonly #record: RecordOfFaults;
  readonly #nodes: readonly NodeId[];
  /** In the order in which they began. */
  readonly #faults: readonly ActiveFault[];
  /** When the nodes first damaged their data, according to their traces or to the answers that prove a loss. */
  readonly #damagedMs: Ms;
  /** The writes that were missed at nodes that no fault had affected. */
  readonly #missedWithoutFault: readonly MissedWrite[];

  /** The findings must be dated. */
  constructor(findings: readonly Finding[], record: RecordOfFaults) {
    const { plan, history, faults } = record;
    this.#record = record;
    this.#nodes = plan.system.nodes;
    this.#faults = faults
      .flatMap((fault): ActiveFault[] => {
        const { id, kind, target, state, beganAtMs, endedAtMs = Infinity, effect } = fault;
        if (state !== 'in-force' || beganAtMs === undefined) return [];
        return [{ id, kind, target, effect, fromMs: beganAtMs, toMs: endedAtMs, cut: linksCutBy(plan, fault) }];
      })
      .sort((a, b) => a.fromMs - b.fromMs);
    const damages = findings.filter(({ harm, about }) => harm !== undefined || about?.isConsequence === true);
    const missed = findings.flatMap((finding) => missedWriteOf(finding, history) ?? []);
    const lossesMs = missed.filter(({ isLost }) => isLost).map(({ read }) => read.toMs);
    this.#damagedMs = Math.min(...damages.map(({ when }) => when?.toMs ?? Infinity), ...lossesMs);
    this.#missedWithoutFault = missed.filter((each) => each.isCertain && this.#isUnaffected(each));
  }

  of(finding: Finding): FindingCause | undefined {
    if (finding.rule === 'no-recovery') return this.#causeOfOutage(finding);
    const missed = missedWriteOf(finding, this.#record.history);
    const cause = missed === undefined ? this.#causeOfMistake(finding) : this.#causeOfMiss(missed, finding);
    const isLate = this.#faults.some(({ id, fromMs }) => cause?.faults.includes(id) && fromMs > this.#damagedMs);
    return isLate ? undefined : cause;
  }

  #causeOfOutage({ node, evidence, when }: Finding): FindingCause | undefined {
    const { plan, history } = this.#record;
    if (node === undefined || plan.workload.invariants === undefined) return undefined;
    const calls = pairOperations(history).filter(({ invocation }) => invocation.node === node && invocation.f === evidence?.['operation']);
    // After a known hang, the node is restarted and serves again.
    const untilNs = (when?.toMs ?? Number.POSITIVE_INFINITY) * 1e6;
    const lastOk = calls.findLastIndex(
      ({ completion }) => completion?.type === 'ok' && completion.node === node && completion.time <= untilNs,
    );
    const workedMs = (calls[lastOk]?.invocation.time ?? 0) / 1e6;
    const failedMs = (calls[lastOk + 1]?.completion?.time ?? 0) / 1e6;
    const near = withAllNeeded(plan.system, node);

    const idsByText = new Map<string, string[]>();
    for (const { id, kind, target, fromMs, toMs } of this.#faults) {
      const place = placeAmong(near, target);
      if (place === undefined || kind === 'delay' || toMs < workedMs || fromMs > failedMs) continue;
      addTo(idsByText, `a ${commonNameIn(plan, { id, kind })} ${place}`, id);
    }
    if (idsByText.size === 0) return undefined;
    return { clause: `since ${[...idsByText.keys()].join(' or ')}`, faults: [...idsByText.values()].flat() };
  }

  #causeOfMistake({ trace = [] }: Finding): FindingCause | undefined {
    const [node, ...others] = new Set(trace.map((event) => event.node));
    if (node === undefined || others.length > 0 || new Set(trace.map(({ boot }) => boot)).size < 2) return undefined;
    const timesMs = trace.flatMap(({ at }) => (at === undefined ? [] : at - monotonicStartOf(this.#record.history)));
    const restarts = this.#faults.filter(
      (fault) => isRestarted(fault, node) && fault.fromMs >= Math.min(...timesMs) && fault.fromMs <= Math.max(...timesMs),
    );
    const stopped = restarts.findLast((fault) => hasRemoved(fault, node)) ?? restarts.at(-1);
    return stopped && { clause: `after it ${describeEffect(stopped.kind, 'one')}`, faults: [stopped.id] };
  }

  #causeOfMiss({ isLost, isCertain, write, read, value }: MissedWrite, { when }: Finding): FindingCause | undefined {
    const { node } = isLost ? write : read;
    if (node === undefined || !isCertain || this.#missedWithoutFault.some((other) => other.isLost === isLost)) return undefined;
    if (isLost) {
      const partition = this.#faults.find(
        (fault) => fault.fromMs <= write.fromMs && fault.toMs >= write.toMs && this.#isInMinority(fault, node),
      );
      if (partition !== undefined) return this.#causeBy('while', partition, node);
      const restart = this.#soleRestart(node, { fromMs: when?.fromMs ?? write.toMs, toMs: read.toMs });
      // Only the final reads show that an element is gone, so its loss is not dated well enough to suspect any restart.
      if (restart === undefined || (value === undefined && !hasRemoved(restart, node))) return undefined;
      return this.#causeBy('before', restart, node);
    }
    const acknowledged = { fromMs: write.toMs, toMs: write.toMs };
    const [barrier] = this.#faults
      .filter((fault) => overlap(fault, acknowledged) && (isStopped(fault, node) || isCut(fault, write.node, node)))
      // Of several faults, the one that ended last is the closest to the answer.
      .sort((a, b) => b.toMs - a.toMs);
    if (barrier !== undefined) return this.#causeBy(barrier.toMs >= read.toMs ? 'while' : 'after', barrier, node, write.node);
    const restart = this.#soleRestart(node, { fromMs: write.toMs, toMs: read.toMs });
    return restart && this.#causeBy('after', restart, node);
  }

  /**
   * The restart of the node in this time, unless another fault may have done the harm. One that was active before it may always have.
   * A later one is ruled out only if the restart is known to have removed data.
   */
  #soleRestart(node: NodeId, span: Span): ActiveFault | undefined {
    const faults = this.#faults.filter((fault) => overlap(fault, span) && (fault.cut.length > 0 || stateUnder(fault.kind) !== undefined));
    const restart = faults.find((fault) => isRestarted(fault, node));
    if (restart === undefined) return undefined;
    const others = faults.filter((fault) => !(stateUnder(fault.kind) === 'down' && overlap(fault, restart)));
    const suspects = hasRemoved(restart, node) ? others.filter(({ fromMs }) => fromMs < restart.fromMs) : others;
    return suspects.length === 0 ? restart : undefined;
  }

  /** Whether no fault affected the node, or one of its links, from the write to the answer that misses it. */
  #isUnaffected({ isLost, write, read }: MissedWrite): boolean {
    const { node } = isLost ? write : read;
    if (node === undefined) return false;
    const faults = this.#faults.filter((fault) => overlap(fault, { fromMs: write.fromMs, toMs: read.toMs }));
    return !faults.some(({ target, cut }) => target.includes(node) || cut.some(({ from, to }) => from === node || to === node));
  }

  #isInMinority(fault: ActiveFault, node: NodeId): boolean {
    const reached = this.#nodes.filter((other) => !isCut(fault, node, other) && !isCut(fault, other, node));
    return reached.length < majorityOf(this.#nodes.length);
  }

  /** `sender`: the node whose messages should have reached this one. */
  #causeBy(joint: 'while' | 'after' | 'before', fault: ActiveFault, node: NodeId, sender?: NodeId): FindingCause {
    const what = fault.cut.length === 0 ? this.#describeStop(fault, node) : this.#describePartition(fault, node, sender);
    return { clause: `${joint} ${what}`, faults: [fault.id] };
  }

  #describeStop({ kind, target }: ActiveFault, node: NodeId): string {
    const isAll = this.#nodes.length > 1 && this.#nodes.every((each) => target.includes(each));
    return isAll ? `all ${this.#nodes.length} nodes ${describeEffect(kind, 'several')}` : `${node} ${describeEffect(kind, 'one')}`;
  }

  #describePartition(fault: ActiveFault, node: NodeId, sender: NodeId | undefined): string {
    const lost = this.#nodes.filter((each) => isCut(fault, node, each) && isCut(fault, each, node));
    if (lost.length > 1 && lost.length === this.#nodes.length - 1) return `${node} was cut off from all others`;
    if (sender === undefined) return `${node} was cut off from a majority`;
    return lost.includes(sender) ? `${node} was cut off from ${sender}` : `nothing that ${sender} sent reached ${node}`;
  }
}

function describeEffect(kind: FaultKind, count: 'one' | 'several'): string {
  return faultKindOf(kind)?.befell?.[count] ?? `was affected by ${kind}`;
}

/** Whether no message of the first node could reach the other. */
function isCut({ cut }: ActiveFault, from: NodeId | undefined, to: NodeId): boolean {
  return cut.some((link) => link.from === from && link.to === to);
}

function isStopped({ kind, target }: ActiveFault, node: NodeId): boolean {
  return stateUnder(kind) !== undefined && target.includes(node);
}

/** Whether the fault stopped the node, which later started again with what its disk had kept. */
function isRestarted({ kind, target }: ActiveFault, node: NodeId): boolean {
  return stateUnder(kind) === 'down' && target.includes(node);
}

/** Whether the fault is a power cut that has removed bytes or names from the node's disk. */
function hasRemoved({ effect }: ActiveFault, node: NodeId): boolean {
  const loss = lossOf(effect, node);
  return Number(loss['lostBytes'] ?? 0) > 0 || 'files' in loss || 'undone' in loss;
}
