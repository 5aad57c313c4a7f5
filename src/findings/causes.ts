/**
 * Finds what led to each finding. A finding's sentence names a fault, or an earlier mistake of the nodes, only if the record shows that it
 * was involved. A fault that was in force at the time proves nothing: it may have affected other nodes, and the same may happen without it.
 *
 * - _An answer that misses an acknowledged write or element_ is explained by what kept its node from learning of the write: the node was cut off from
 *   the one that acknowledged it, was paused or down at that moment, or was killed afterwards and came back without the write.
 * - _A lost write_ is explained by what happened to the node that acknowledged it: it was cut off from a majority at that time, or it was
 *   killed or lost power or its disk before the first answer without the write. Of several power cuts, it is the one that
 *   removed something, after the node had last shown the write. No restart is named if, since then, a loss had shown before it.
 * - _A service that does not serve again_ is explained by the faults at it or at what it needs, between its last success and its next failure.
 * - _A mistake of a node after a restart_ is explained by the fault that stopped the node.
 * - If a checker found an earlier mistake that explains the finding (`Finding.harm`: two nodes led at once, a node lost what it had
 *   accepted, the key was damaged), that mistake takes precedence.
 *
 * If a node that no fault had affected gave the same kind of answer, no fault is named: the problem needs none.
 *
 * A system without a trace is explained by its history alone. Delays, drops of some messages and wrong clocks are never named: nothing in a
 * record shows that an answer depends on them.
 */

import {
  addTo,
  type CheckerResult,
  type CitedOperationView,
  commonNameIn,
  type FaultKind,
  type FaultReport,
  type Finding,
  type FindingCause,
  faultKindOf,
  type HistoryEvent,
  type Json,
  type Link,
  linksCutBy,
  majorityOf,
  monotonicStartOf,
  type NodeId,
  type Plan,
  pairOperations,
  placeAmong,
  stateUnder,
  withAllNeeded,
} from '../core/index.ts';
import { titleOfFinding } from './headline.ts';
import { nodeOf, wrongAnswerOf } from './kinds/linearizability.ts';
import { operations } from './kinds/operations.ts';
import type { Call } from './kinds/parse-linearizability.ts';
import { lossOf, withAdviceOnZeros } from './power-cuts.ts';

type Results = Readonly<Record<string, CheckerResult>>;

export interface CauseInput {
  readonly plan: Plan;
  readonly history: readonly HistoryEvent[];
  readonly faults: readonly FaultReport[];
}

/** The times of one step in a node's trace and in a client's record may differ by this much. */
const SAME_MOMENT_MS = 3;

export function withCauses(results: Results, record: CauseInput): Results {
  if (Object.values(results).every(({ findings }) => findings.length === 0)) return results;
  const causes = new Causes(results, record);
  const withCause = (finding: Finding): Finding => {
    const cause = causes.of(finding);
    return withAdviceOnZeros(cause === undefined ? finding : { ...finding, cause }, record.plan, record.history, record.faults);
  };
  return Object.fromEntries(
    Object.entries(results).map(([name, result]) => [name, { ...result, findings: result.findings.map(withCause) }]),
  );
}

/** What to know about a violation after a power cut of a FUSE disk, which alone lists files and names. Empty if another fault is the cause. */
export function unseenSyncRemarks(finding: Finding | undefined, faults: readonly FaultReport[]): string[] {
  const blamed = finding?.cause?.faults ?? [];
  const isSuspect = ({ id, target, effect }: FaultReport): boolean =>
    (blamed.length === 0 || blamed.includes(id)) && target.some((node) => ['files', 'undone'].some((list) => list in lossOf(effect, node)));
  if (finding === undefined || !faults.some(isSuspect)) return [];
  return [
    'the FUSE disk cannot see sync, syncfs and sync_file_range. If the program relies on one of them, confirm this on real ext4: run it again as root with FAULTLINE_DISK=image',
  ];
}

/** A fault that was in force, and when. */
interface FaultInForce {
  readonly id: string;
  readonly kind: FaultKind;
  readonly target: readonly string[];
  readonly fromMs: number;
  readonly toMs: number;
  readonly cut: readonly Link[];
  readonly effect: Json | undefined;
}

/** An operation as a checker's evidence holds it. */
interface Operation {
  readonly node: NodeId;
  readonly fromMs: number;
  readonly toMs: number;
}

/** An acknowledged write, and the first answer that misses it. */
interface MissedWrite {
  readonly isLost: boolean;
  readonly write: Operation;
  readonly read: Operation;
  readonly key: string | undefined;
  /** What was written. */
  readonly value: Json | undefined;
}

/** A finding that nodes' traces prove, with its nodes and the times of its first and last event. */
interface Mistake {
  readonly finding: Finding;
  readonly nodes: readonly NodeId[];
  readonly fromMs: number;
  readonly toMs: number;
}

class Causes {
  readonly #plan: Plan;
  readonly #nodes: readonly NodeId[];
  readonly #faults: readonly FaultInForce[];
  readonly #history: readonly HistoryEvent[];
  readonly #traceStartMs: number;
  readonly #mistakes: readonly Mistake[];
  /** When answers first missed a lost write. */
  readonly #lossesShownMs: readonly number[];
  /** Whether writes were lost, and whether answers were out of date, at nodes that no fault had affected. */
  readonly #needsNoFault: { readonly lost: boolean; readonly stale: boolean };

  constructor(results: Results, { plan, history, faults }: CauseInput) {
    this.#plan = plan;
    this.#nodes = plan.system.nodes;
    this.#history = history;
    this.#faults = faults.flatMap((fault) => {
      const { id, kind, target, state, beganAtMs, endedAtMs, effect } = fault;
      if (state !== 'in-force' || beganAtMs === undefined) return [];
      return [{ id, kind, target, effect, fromMs: beganAtMs, toMs: endedAtMs ?? Number.POSITIVE_INFINITY, cut: linksCutBy(plan, fault) }];
    });
    this.#traceStartMs = monotonicStartOf(history);
    this.#mistakes = Object.values(results)
      .flatMap(({ findings }) => findings.flatMap((finding) => this.#mistakeOf(finding) ?? []))
      .sort((a, b) => a.toMs - b.toMs);
    const misses = Object.values(results).flatMap(({ findings }) => findings.flatMap((finding) => missedWriteOf(finding) ?? []));
    this.#lossesShownMs = misses.filter(({ isLost }) => isLost).map(({ read }) => read.toMs);
    const quiet = misses.filter((miss) => this.#isQuiet(miss));
    this.#needsNoFault = { lost: quiet.some(({ isLost }) => isLost), stale: quiet.some(({ isLost }) => !isLost) };
  }

  of(finding: Finding): FindingCause | undefined {
    if (finding.rule === 'no-recovery') return this.#causeOfOutage(finding);
    const damage = this.#damageOfKey(finding);
    if (damage !== undefined) return damage;
    const absent = this.#missedAddOf(finding);
    if (absent !== undefined)
      return absent.isLost ? this.#causeOfLostElement(absent.add) : this.#causeOfStaleAnswer(absent.add, absent.read);
    const miss = missedWriteOf(finding);
    if (miss === undefined) {
      const mistake = this.#mistakeOf(finding);
      return mistake === undefined ? undefined : this.#causeOfMistake(mistake);
    }
    const { isLost, write, read } = miss;
    const earlier = this.#twoLeaders([write.node, read.node], write.toMs, read.toMs);
    if (earlier !== undefined) return earlier;
    if (!isLost) return this.#needsNoFault.stale ? undefined : this.#causeOfStaleAnswer(write, read);
    return (this.#needsNoFault.lost ? undefined : this.#causeOfLoss(miss)) ?? this.#earlierLoss(this.#nodes, write.toMs, read.toMs);
  }

  /** The faults of a service's node, its links and its stores, between its last success and the failure that followed. */
  #causeOfOutage({ node, evidence }: Finding): FindingCause | undefined {
    if (node === undefined || this.#plan.workload.invariants === undefined) return undefined;
    const calls = pairOperations(this.#history).filter(
      ({ invocation }) => invocation.node === node && invocation.f === evidence?.['operation'],
    );
    const lastOk = calls.findLastIndex(({ completion }) => completion?.type === 'ok' && completion.node === node);
    const workedMs = (calls[lastOk]?.invocation.time ?? 0) / 1e6;
    const failedMs = (calls[lastOk + 1]?.completion?.time ?? 0) / 1e6;
    const near = withAllNeeded(this.#plan.system, node);

    const idsByText = new Map<string, string[]>();
    for (const { id, kind, target, fromMs, toMs } of this.#faults) {
      const place = placeAmong(near, target);
      if (place === undefined || kind === 'delay' || toMs < workedMs || fromMs > failedMs) continue;
      addTo(idsByText, `a ${commonNameIn(this.#plan, { id, kind })} ${place}`, id);
    }
    return idsByText.size === 0
      ? undefined
      : { clause: `since ${[...idsByText.keys()].join(' or ')}`, faults: [...idsByText.values()].flat() };
  }

  /** The acknowledged add of an element, and the final read that lacks it. */
  #missedAddOf({
    evidence = {},
    rule,
  }: Finding): { readonly add: Operation; readonly read: Operation; readonly isLost: boolean } | undefined {
    const { operations: cited = [], lacks } = operations.parse(evidence, rule) ?? {};
    if (lacks === undefined) return undefined;
    const timed = (view: CitedOperationView | undefined): Operation | undefined => {
      const [from, to] = [view?.invoke, view?.complete].map((wanted) => this.#history.find(({ index }) => index === wanted));
      return view?.node === undefined || !from || !to ? undefined : { node: view.node, fromMs: from.time / 1e6, toMs: to.time / 1e6 };
    };
    const add = timed(cited.find(({ f, outcome }) => f !== 'read' && outcome === 'ok'));
    const read = timed(cited.find(({ isWrong }) => isWrong));
    return add && read && { add, read, isLost: lacks === 'everywhere' };
  }

  /** Only the last reads show that an element is lost, long after most faults. So only what struck at the add, or first after it, counts. */
  #causeOfLostElement({ node, fromMs, toMs }: Operation): FindingCause | undefined {
    const isolation = this.#faults.find((fault) => fault.fromMs <= fromMs && fault.toMs >= toMs && this.#isInMinority(fault, node));
    if (isolation !== undefined) return causeBy(isolation, 'while', this.#effectOn(isolation, node));
    const [next] = this.#faults.filter((fault) => isRestarted(fault, node) && fault.fromMs >= fromMs).sort((a, b) => a.fromMs - b.fromMs);
    return next !== undefined && hasRemoved(next, node) ? causeBy(next, 'before', this.#effectOn(next, node)) : undefined;
  }

  /** The first mistake that damaged the key of a wrong answer before that answer was given. */
  #damageOfKey(wrong: Finding): FindingCause | undefined {
    const toNs = wrongAnswerOf(wrong)?.answer?.toNs;
    if (toNs === undefined || wrong.key === undefined) return undefined;
    const mistake = this.#mistakes.find(({ finding }) => finding.harm === 'key' && finding.key === wrong.key);
    if (mistake === undefined || mistake.toMs > toNs / 1e6 + SAME_MOMENT_MS) return undefined;
    return { clause: `after ${titleOfFinding(mistake.finding)}`, faults: [] };
  }

  /** Whether no fault affected the node, or one of its links, from the write to the answer that misses it. */
  #isQuiet({ isLost, write, read }: MissedWrite): boolean {
    const { node } = isLost ? write : read;
    return !this.#faults.some(
      ({ target, cut, fromMs, toMs }) =>
        fromMs <= read.toMs && toMs >= write.fromMs && (target.includes(node) || cut.some(({ from, to }) => from === node || to === node)),
    );
  }

  #mistakeOf(finding: Finding): Mistake | undefined {
    const times = (finding.trace ?? []).flatMap(({ at }) => (at === undefined ? [] : [at - this.#traceStartMs]));
    if (times.length === 0) return undefined;
    const nodes = [...new Set(finding.trace?.map(({ node }) => node))];
    return { finding, nodes, fromMs: Math.min(...times), toMs: Math.max(...times) };
  }

  /** The fault that kept the node that answered from learning of the write. */
  #causeOfStaleAnswer(write: Operation, read: Operation): FindingCause | undefined {
    const { node } = read;
    const isOnAt = (fault: FaultInForce, atMs: number): boolean => fault.fromMs <= atMs && atMs <= fault.toMs;
    const [kept] = this.#faults
      .filter((fault) => isOnAt(fault, write.toMs) && (isStopped(fault, node) || this.#isCutFrom(fault, write.node, node)))
      // Of several faults, the one that ended last is the closest to the answer.
      .sort((a, b) => b.toMs - a.toMs);
    if (kept !== undefined) return causeBy(kept, kept.toMs >= read.toMs ? 'while' : 'after', this.#effectOn(kept, node, write.node));
    const restarts = this.#faults.filter((fault) => isRestarted(fault, node) && fault.fromMs >= write.toMs && fault.fromMs <= read.toMs);
    const stopped = restarts.find((fault) => hasRemoved(fault, node)) ?? restarts.at(-1);
    return stopped === undefined ? undefined : causeBy(stopped, 'after', this.#effectOn(stopped, node));
  }

  /** The fault by which the node that had acknowledged the write lost it. */
  #causeOfLoss({ write, read, key, value }: MissedWrite): FindingCause | undefined {
    const { node } = write;
    const isolation = this.#faults.find(
      (fault) => fault.fromMs <= write.fromMs && fault.toMs >= write.toMs && this.#isInMinority(fault, node),
    );
    if (isolation !== undefined) return causeBy(isolation, 'while', this.#effectOn(isolation, node));
    const showsWrite = (event: HistoryEvent): boolean =>
      event.type === 'ok' && event.node === node && event.key === key && event.time / 1e6 < read.fromMs && event.value === value;
    const shownMs = Math.max(write.toMs, (this.#history.findLast(showsWrite)?.time ?? 0) / 1e6);
    // This write may have been lost together with one that was read sooner.
    const lostByMs = Math.min(read.toMs, ...this.#lossesShownMs.filter((atMs) => atMs > shownMs));
    const restarts = this.#faults.filter((fault) => isRestarted(fault, node) && fault.fromMs >= write.fromMs && fault.fromMs <= lostByMs);
    const byTrait = (has: (fault: FaultInForce) => boolean, a: FaultInForce, b: FaultInForce): number => Number(has(b)) - Number(has(a));
    const [taken] = restarts.sort(
      (a, b) =>
        byTrait(({ toMs }) => toMs >= shownMs, a, b) ||
        lossRank(a) - lossRank(b) ||
        byTrait((fault) => hasRemoved(fault, node), a, b) ||
        a.fromMs - b.fromMs,
    );
    return taken === undefined ? undefined : causeBy(taken, 'before', this.#effectOn(taken, node));
  }

  #causeOfMistake({ finding, nodes, fromMs, toMs }: Mistake): FindingCause | undefined {
    if (finding.harm === 'split') return this.#mistakeBehind(finding);
    if (finding.about?.isConsequence === true) {
      const earlier = this.#twoLeaders(nodes, Number.POSITIVE_INFINITY, toMs) ?? this.#earlierLoss(nodes, 0, toMs, finding);
      if (earlier !== undefined) return earlier;
    }
    const [node] = nodes;
    const boots = new Set(finding.trace?.map(({ boot }) => boot));
    if (nodes.length !== 1 || node === undefined || boots.size < 2) return undefined;
    const restarts = this.#faults.filter((fault) => isRestarted(fault, node) && fault.fromMs >= fromMs && fault.fromMs <= toMs);
    const stopped = restarts.findLast((fault) => hasRemoved(fault, node)) ?? restarts.at(-1);
    return stopped === undefined ? undefined : causeBy(stopped, 'after', `it ${describeEffect(stopped.kind)}`);
  }

  /**
   * The mistake of one node that made this one possible, found by their common topic: two leaders of one term had the vote of the same
   * node.
   */
  #mistakeBehind({ topic }: Finding): FindingCause | undefined {
    const mistake = this.#mistakes.find(({ finding, nodes }) => topic !== undefined && finding.topic === topic && nodes.length === 1);
    if (mistake === undefined) return undefined;
    const { faults = [] } = this.#causeOfMistake(mistake) ?? {};
    const stopped = this.#faults.find(({ id }) => faults.includes(id));
    const between = stopped === undefined ? '' : ` and ${describeEffect(stopped.kind)} in between`;
    return { clause: `after ${titleOfFinding(mistake.finding)}${between}`, faults };
  }

  /** Finds two leaders at once, at least one of them among these nodes: from then on each commits what the other does not have. */
  #twoLeaders(nodes: readonly NodeId[], sinceMs: number, untilMs: number): FindingCause | undefined {
    for (const { finding, nodes: leaders, fromMs, toMs } of this.#mistakes) {
      if (finding.harm !== 'split' || fromMs > sinceMs || toMs > untilMs + SAME_MOMENT_MS) continue;
      if (leaders.some((leader) => nodes.includes(leader))) return { clause: `after ${titleOfFinding(finding)}`, faults: [] };
    }
    return undefined;
  }

  /** The first mistake in that time by which one of the nodes lost data. */
  #earlierLoss(nodes: readonly NodeId[], sinceMs: number, untilMs: number, except?: Finding): FindingCause | undefined {
    for (const mistake of this.#mistakes) {
      const { finding, toMs } = mistake;
      const [node, ...others] = mistake.nodes;
      if (finding === except || finding.harm !== 'lost' || node === undefined || others.length > 0) continue;
      if (!nodes.includes(node) || toMs < sinceMs || toMs > untilMs + SAME_MOMENT_MS) continue;
      return { clause: `after ${titleOfFinding(finding)}`, faults: this.#causeOfMistake(mistake)?.faults ?? [] };
    }
    return undefined;
  }

  /** Whether no message of the first node could reach the other. False if both are the same node. */
  #isCutFrom({ cut }: FaultInForce, from: NodeId, to: NodeId): boolean {
    return cut.some((link) => link.from === from && link.to === to);
  }

  #isInMinority({ cut }: FaultInForce, node: NodeId): boolean {
    const lost = this.#nodes.filter((other) =>
      cut.some(({ from, to }) => (from === node && to === other) || (from === other && to === node)),
    );
    return this.#nodes.length - lost.length < majorityOf(this.#nodes.length);
  }

  /** `n5 was cut off from n2`, `all 5 nodes lost power`. `other`: the node whose messages the first one should have received. */
  #effectOn({ kind, target, cut }: FaultInForce, node: NodeId, other?: NodeId): string {
    const count = this.#nodes.length;
    if (cut.length === 0)
      return count > 1 && this.#nodes.every((each) => target.includes(each))
        ? `all ${count} nodes ${describeEffect(kind, true)}`
        : `${node} ${describeEffect(kind)}`;
    const has = (from: NodeId, to: NodeId): boolean => cut.some((link) => link.from === from && link.to === to);
    const lost = this.#nodes.filter((each) => has(node, each) && has(each, node));
    if (lost.length > 1 && lost.length === count - 1) return `${node} was cut off from all others`;
    if (other === undefined) return `${node} was cut off from a majority`;
    return lost.includes(other) ? `${node} was cut off from ${other}` : `nothing that ${other} sent reached ${node}`;
  }
}

/** What a fault did to a node, or to all of them. */
function describeEffect(kind: FaultKind, isAll = false): string {
  return faultKindOf(kind)?.befell?.[isAll ? 'several' : 'one'] ?? `was affected by ${kind}`;
}

/** Ranks faults that stop a node: those that destroy the most come first. */
function lossRank({ kind }: FaultInForce): number {
  const acts = faultKindOf(kind)?.acts;
  return acts?.on === 'processes' ? ['wipe', 'power-cut', 'rot', 'kill'].indexOf(acts.damage ?? acts.how) : -1;
}

/** Whether the fault stopped the node, which later started again with what its disk had kept. */
function isRestarted({ kind, target }: FaultInForce, node: NodeId): boolean {
  return stateUnder(kind) === 'down' && target.includes(node);
}

/** Whether the fault is a power cut that has removed bytes or names from the node's disk. */
function hasRemoved({ effect }: FaultInForce, node: NodeId): boolean {
  const loss = lossOf(effect, node);
  return Number(loss['lostBytes'] ?? 0) > 0 || 'files' in loss || 'undone' in loss;
}

function isStopped({ kind, target }: FaultInForce, node: NodeId): boolean {
  return stateUnder(kind) !== undefined && target.includes(node);
}

function causeBy({ id }: FaultInForce, joint: 'while' | 'after' | 'before', what: string): FindingCause {
  return { clause: `${joint} ${what}`, faults: [id] };
}

/** Undefined for other kinds of findings, and if it is not certain which node answered wrongly. */
function missedWriteOf(finding: Finding): MissedWrite | undefined {
  const wrong = wrongAnswerOf(finding);
  if (wrong?.kind === undefined || nodeOf(wrong) === undefined) return undefined;
  const [write, read] = [operationOf(wrong.missed), operationOf(wrong.answer)];
  if (write === undefined || read === undefined) return undefined;
  const input = wrong.missed?.input;
  const value = wrong.missed?.f === 'cas' && Array.isArray(input) ? input[1] : input;
  return { isLost: wrong.kind === 'lost-write', write, read, key: finding.key, value };
}

/** Undefined if the operation has no node or no end: it is then unknown which node answered, or when. */
function operationOf(call: Call | undefined): Operation | undefined {
  if (call?.node === undefined || call.fromNs === undefined || call.toNs === undefined) return undefined;
  return { node: call.node, fromMs: call.fromNs / 1e6, toMs: call.toNs / 1e6 };
}
