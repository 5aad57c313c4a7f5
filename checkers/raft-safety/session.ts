import {
  type CheckerResult,
  type CheckerSession,
  defined,
  type Finding,
  getOrInsert,
  type HistoryEvent,
  type Json,
  type NodeId,
  type NodeObservation,
  Rebuilds,
  type TraceEvent,
  type TraceItem,
} from '../../src/core/index.ts';
import { Declaration, storageKinds } from './declaration.ts';
import { problemIn } from './event-schema.ts';
import { GroupCheck } from './group-check.ts';
import { Ledger } from './ledger.ts';
import { type RuleName, ruleNames } from './rule-names.ts';
import { type Level, nextLevels, whatEnables } from './rule-needs.ts';
import type { Restarts } from './status-check.ts';
import type { StorageEvent } from './storage-check.ts';
import { readEvent } from './trace.ts';

/** Memory for one remembered item (an entry, an applied index, a client's write), rounded up. */
const BYTES_PER_REMEMBERED = 256;
/** The rules of one group take as much memory as this many items. */
const REMEMBERED_PER_GROUP = 128;
const WITH_OWN_NODES = 'let Faultline start the nodes, because it reads no traces of an attached cluster';

export interface SessionOptions {
  readonly traced: boolean;
  readonly traceContains: readonly string[];
  readonly hasOneClock: boolean;
  readonly memoryBytes: number;
  /** Whether the run would read traces if the nodes wrote them. Default: true. */
  readonly canReadTraces?: boolean;
  /** Absent for trace files, which have no statuses. */
  readonly restarts?: () => Restarts;
  readonly found: (finding: Finding) => void;
}

const isStorageKind: ReadonlySet<string> = new Set(storageKinds);

/** Checks one run: follows the position in each node's trace, and passes events and statuses to the check of their group. */
export class RaftSafetySession implements CheckerSession {
  readonly #options: SessionOptions;
  readonly #declaration: Declaration;
  readonly #ledger: Ledger;
  readonly #rememberedMax: number;
  readonly #sequences = new Map<NodeId, Sequence>();
  readonly #nodesWithGaps = new Set<NodeId>();
  /** By name; undefined for what names no group. */
  readonly #groups = new Map<string | undefined, GroupCheck>();
  readonly #rebuilds = new Rebuilds();
  #restarts: Restarts | undefined;
  #reportCount = 0;
  #remembered = 0;
  #isMemorySpent = false;
  #isFinished = false;

  constructor(options: SessionOptions) {
    this.#options = options;
    this.#declaration = new Declaration(options.traceContains);
    this.#ledger = new Ledger(options.found, this.#declaration);
    this.#rememberedMax = Math.floor(options.memoryBytes / BYTES_PER_REMEMBERED);
  }

  history(event: HistoryEvent): void {
    this.#rebuilds.note(event);
  }

  trace(item: TraceItem): void {
    if (this.#isMemorySpent) return;
    const sequence = getOrInsert(this.#sequences, item.kind === 'event' ? item.event.node : item.node, () => new Sequence());
    if (item.kind === 'gap') {
      sequence.expectJump();
      const reason = `the trace of ${item.node} has a gap in boot ${item.boot} after event ${item.afterSeq}: ${item.reason}`;
      this.#recordGap(item.node, item.boot, reason);
    } else this.#checkEvent(item.event, sequence);
    if (this.#remembered > this.#rememberedMax) this.#spendMemory(`event ${locationText(item)}`);
  }

  status({ node, atMs, polled, log, groups = {}, ...ungrouped }: NodeObservation): void {
    this.#restarts ??= this.#options.restarts?.();
    if (this.#isMemorySpent || this.#restarts === undefined) return;
    this.#reportCount += 1;
    if (log !== undefined) this.#group(log.group).statuses(this.#restarts).log(log, node, atMs);
    else {
      // With groups, the other fields describe the process, for faults that aim at a leader.
      const statuses = Object.keys(groups).length === 0 ? [[undefined, ungrouped] as const] : Object.entries(groups);
      for (const [group, status] of statuses)
        this.#group(group)
          .statuses(this.#restarts)
          .poll({ ...status, node, atMs, askedAtMs: polled?.askedAtMs ?? atMs, boot: polled?.boot });
    }
    if (this.#remembered > this.#rememberedMax) this.#spendMemory(`a status of ${node}`);
  }

  finish(): CheckerResult {
    if (!this.#options.traced && this.#reportCount === 0) return { verdict: 'unknown', reason: 'the system writes no trace', findings: [] };
    if (!this.#isFinished && !this.#isMemorySpent) for (const group of this.#groups.values()) group.finish();
    this.#isFinished = true;
    const result = this.#ledger.result();
    const level = this.#level();
    const idle = ruleNames.filter((rule) => result.counts?.[rule] === 0);
    const notEvaluated = Object.fromEntries(idle.map((rule) => [rule, whatEnables(rule, level, this.#declaration)]));
    const nextLevel = this.#options.canReadTraces === false ? WITH_OWN_NODES : nextLevels[level];
    if (result.verdict !== 'valid' || !this.#isVacuous(result.counts ?? {})) return { ...result, notEvaluated, ...defined({ nextLevel }) };
    return {
      ...result,
      verdict: 'unknown',
      reason: 'the nodes report too little about leaders, entries or states to compare',
      notEvaluated,
    };
  }

  /** Terms that only grow and restarts say nothing about what the nodes agree on, and neither does a single report. */
  #isVacuous(counts: Readonly<Partial<Record<RuleName, number>>>): boolean {
    const telling = ruleNames.filter((rule) => rule !== 'monotonic' && rule !== 'recovery');
    return this.#reportCount < 2 || telling.reduce((sum, rule) => sum + (counts[rule] ?? 0), 0) < 2;
  }

  #level(): Level {
    if (!this.#options.traced) return 'status';
    return storageKinds.some((kind) => this.#declaration.has(kind) || this.#declaration.hasSeen(kind)) ? 'storage' : 'full';
  }

  #checkEvent(event: TraceEvent, sequence: Sequence): void {
    const { node, boot } = event;
    const problem = sequence.follow(event);
    if (problem?.kind === 'repeated') return this.#ledger.addBlindSpot(`the trace of ${node} is out of order: ${problem.reason}`);
    if (problem !== undefined) this.#recordGap(node, boot, `the trace of ${node} has a gap: ${problem.reason}`);
    const raftEvent = readEvent(event);
    if (raftEvent === 'unknown' && !isStorageKind.has(event.event)) return;
    const mistake = typeof raftEvent === 'string' ? problemIn(event) : undefined;
    if (raftEvent === 'malformed' || mistake !== undefined)
      return this.#recordGap(
        node,
        boot,
        `an event in trace/${node}.jsonl (boot ${boot}, seq ${event.seq}) lacks a field or has a wrong value: ${mistake}`,
      );
    this.#reportCount += 1;
    const known = raftEvent === 'unknown' ? (event as unknown as StorageEvent) : raftEvent;
    if (this.#declaration.see(known.event)) this.#ledger.release();
    if (raftEvent === 'unknown') this.#group(event['group']).storageEvent(known as StorageEvent);
    else this.#group(event['group']).event(raftEvent, this.#nodesWithGaps.size > 0 && this.#nodesWithGaps.has(node));
  }

  #group(given: Json | undefined): GroupCheck {
    const name = given === undefined || given === null ? undefined : String(given);
    return this.#groups.get(name) ?? this.#openGroup(name);
  }

  #openGroup(name: string | undefined): GroupCheck {
    if (name !== undefined) this.#remembered += REMEMBERED_PER_GROUP;
    const group = new GroupCheck({
      ledger: this.#ledger.ofGroup(name),
      declaration: this.#declaration,
      hasOneClock: this.#options.hasOneClock,
      rebuilds: this.#rebuilds,
      remember: (count) => {
        this.#remembered += count;
      },
    });
    this.#groups.set(name, group);
    return group;
  }

  /** The missing events may be of any group. */
  #recordGap(node: NodeId, boot: number, reason: string): void {
    this.#nodesWithGaps.add(node);
    for (const group of this.#groups.values()) group.recordGap(node, boot);
    this.#ledger.addBlindSpot(reason);
  }

  #spendMemory(where: string): void {
    this.#isMemorySpent = true;
    this.#ledger.addBlindSpot(
      `the memory budget of the checker (plan.limits.checkerMemoryBytes) was spent at ${where}; nothing behind it was checked`,
    );
  }
}

function locationText(item: TraceItem): string {
  return item.kind === 'event'
    ? `${item.event.seq} of ${item.event.node}, boot ${item.event.boot}`
    : `${item.afterSeq} of ${item.node}, boot ${item.boot}`;
}

/**
 * Follows (boot, seq) of one node and reports missing events. A boot may end at any event or have no event at all: a kill may happen at any
 * moment, and an incomplete last line belongs to a step whose messages were never sent.
 */
class Sequence {
  #boot = 0;
  #seq = 0;
  #isJumpExpected = false;

  /** Called for a gap that is already reported, so that the jump in numbers after it is not reported again. */
  expectJump(): void {
    this.#isJumpExpected = true;
  }

  /** The error in the position of this event; undefined if it is the next one. `repeated`: the event was seen before, or comes too late. */
  follow({ boot, seq }: TraceEvent): { readonly kind: 'repeated' | 'gap'; readonly reason: string } | undefined {
    if (boot < this.#boot || (boot === this.#boot && seq <= this.#seq))
      return { kind: 'repeated', reason: `boot ${boot}, event ${seq} came after boot ${this.#boot}, event ${this.#seq}` };
    const expected = boot === this.#boot ? this.#seq + 1 : 1;
    const isReported = this.#isJumpExpected && boot === this.#boot;
    this.#boot = boot;
    this.#seq = seq;
    this.#isJumpExpected = false;
    if (seq === expected || isReported) return undefined;
    return { kind: 'gap', reason: `expected event ${expected} of boot ${boot}, got event ${seq}` };
  }
}
