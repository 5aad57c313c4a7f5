/**
 * Why these rules prove that a range never has two serving owners: a group serves a range only in configurations that give it the range
 * (`single-owner`), and only after the last chunk from the owner before, which had stopped serving it (`handover`). Each group goes through
 * every configuration that concerns it (`every-configuration`). So the times in which the owners serve a range follow each other.
 */
import { type CheckerRule, type Finding, getOrInsert } from '../../src/core/index.ts';
import { type Access, describeMove, type Move, type RangeTrace, type Step } from './trace.ts';

type RuleName = 'single-owner' | 'every-configuration' | 'handover' | 'delete-after-copy' | 'no-late-chunk' | 'applied-once';

export const rules: Readonly<Record<RuleName, CheckerRule>> = {
  'single-owner': {
    holds: 'A group serves a key only if its configuration gives it the range of the key.',
    title: 'a group served a range that it does not own',
    why: 'The owner may serve the range at the same time. Neither group sees the writes of the other.',
    rank: 1,
  },
  'every-configuration': {
    holds: 'A group enters every configuration in which it gains or loses a range.',
    title: 'a group skipped a configuration',
    why: 'The other group of the move waits forever, or the range is served without its data.',
    rank: 1,
  },
  handover: {
    holds: 'A group serves a range only after the former owner has stopped serving it, and after it has stored the last chunk.',
    title: 'a group served a range that it had not received',
    why: 'The former owner may still serve the range, and its writes are missing.',
    rank: 2,
  },
  'delete-after-copy': {
    holds: 'The former owner deletes a range only after the new owner has committed the last chunk.',
    title: 'a range was deleted before its copy was durable',
    why: 'If the leader of the new owner fails in between, the range is lost.',
    rank: 3,
  },
  'no-late-chunk': {
    holds: 'No chunk replaces a key that the new owner has written since the move.',
    title: 'a late chunk overwrote newer data',
    why: 'Acknowledged writes are replaced by the values from before the move.',
    rank: 4,
  },
  'applied-once': {
    holds: 'A write of a session is applied once, even if it is repeated at another group.',
    title: 'a write was applied by two groups',
    why: 'A client repeats a write if its response is lost. The new owner recognizes it only if the sessions have moved too.',
    rank: 5,
  },
};

/** Findings about further keys are left out. */
const FINDINGS_MAX = 100;

export interface Certainty {
  /** No event is missing, so a step that is not in the trace was not taken. */
  readonly isComplete: boolean;
  /** The times of different nodes can be compared. */
  readonly hasOneClock: boolean;
}

/** Evaluates all rules on a whole trace. Each rule has at most one finding for each key. */
export class Evaluation {
  readonly counts: Record<string, number> = Object.fromEntries(Object.keys(rules).map((rule) => [rule, 0]));
  readonly #trace: RangeTrace;
  readonly #certainty: Certainty;
  readonly #findings = new Map<string, Finding>();
  /** The moves of each key that was served. */
  readonly #movesOfKeys = new Map<string, readonly Move[]>();

  constructor(trace: RangeTrace, moves: readonly Move[], certainty: Certainty) {
    this.#trace = trace;
    this.#certainty = certainty;
    const accesses = [...trace.accesses.values()].sort((a, b) => a.at - b.at || a.index - b.index);
    for (const access of accesses) this.#checkAccess(access);
    for (const move of moves) this.#checkMove(move);
    const writes = accesses.filter(({ event }) => event === 'range-write');
    this.#checkChunks(writes);
    this.#checkSessions(writes);
  }

  /** A finding about ranges without a known key is left out if there are others. */
  get findings(): Finding[] {
    const all = [...this.#findings.values()];
    return all.some(({ key }) => key !== undefined) ? all.filter(({ key }) => key !== undefined) : all;
  }

  #checkAccess(access: Access): void {
    const { group, config, index, key, position, event } = access;
    const moves = getOrInsert(this.#movesOfKeys, key, () => this.#trace.movesAt(position));
    const owner = this.#trace.ownerAt(config, position);
    if (owner === undefined) return;
    const served = `${group} ${event === 'range-read' ? 'served a read of' : 'applied a write to'} key ${key}`;
    const last = moves.findLast((move) => move.config <= config);
    const lost = moves.findLast((move) => move.config <= config && move.source === group);
    const when = lost === undefined ? `although ${owner} owned it in configuration ${config}` : `despite ${describeMove(lost)}`;
    this.#judge('single-owner', owner === group, key, `${served} ${when}`, [lost && this.#trace.entered(group, lost.config), access]);
    if (owner !== group || last === undefined || !this.#certainty.isComplete) return;
    const completed = this.#trace.completed(last);
    const stopped = this.#trace.enteredAfter(last.source, last.config - 1);
    const isHandedOver = completed !== undefined && completed.index <= index && this.#isBefore(stopped, access);
    this.#judge('handover', isHandedOver, key, `${served} before ${describeMove(last)} was complete`, [access]);
  }

  #checkMove(move: Move): void {
    if (!this.#certainty.isComplete) return;
    const { config, source, target } = move;
    const judge = (rule: RuleName, holds: boolean, step: Step, describe: (ranges: string) => string): void => {
      this.counts[rule] = (this.counts[rule] ?? 0) + 1;
      if (holds) return;
      const isIn = (moves: readonly Move[]): boolean => moves.some((each) => describeMove(each) === describeMove(move));
      const keys = [...this.#movesOfKeys].flatMap(([key, moves]) => (isIn(moves) ? [key] : []));
      for (const key of keys) this.#found(rule, key, describe(`the range of key ${key}`), [step]);
      if (keys.length === 0) this.#found(rule, undefined, describe('its ranges'), [step]);
    };
    for (const group of [source, target]) {
      const next = this.#trace.enteredAfter(group, config - 1);
      if (next === undefined) continue;
      judge('every-configuration', next.config === config, next, (ranges) => `${group} skipped ${describeMove(move)}, with ${ranges}`);
    }
    const deleted = this.#trace.deleted(move);
    if (deleted === undefined) return;
    const isDurable = this.#isBefore(this.#trace.completed(move), deleted);
    judge('delete-after-copy', isDurable, deleted, (ranges) => `${source} deleted ${ranges} before ${describeMove(move)} was durable`);
  }

  #checkChunks(writes: readonly Access[]): void {
    const byKey = new Map<string, Access[]>();
    for (const write of writes) getOrInsert(byKey, `${write.group} ${write.key}`, () => []).push(write);
    for (const chunk of this.#trace.chunks.values()) {
      const { group, config, source, index } = chunk;
      for (const key of chunk.keys) {
        const newer = byKey.get(`${group} ${key}`)?.findLast((write) => write.config >= config && write.index < index);
        const title = `${group} overwrote key ${key} with a late chunk of ${describeMove({ config, source, target: group })}`;
        this.#judge('no-late-chunk', newer === undefined, key, title, [newer, chunk]);
      }
    }
  }

  #checkSessions(writes: readonly Access[]): void {
    const applied = new Map<string, Access>();
    for (const write of writes) {
      const { session, sequence, key, group, config } = write;
      if (typeof session !== 'string') continue;
      const first = getOrInsert(applied, JSON.stringify([session, sequence, key]), () => write);
      const move = this.#movesOfKeys.get(key)?.findLast((each) => each.config > first.config && each.config <= config);
      const title = `a write to key ${key} was applied ${move === undefined ? `twice by ${group}` : `on both sides of ${describeMove(move)}`}`;
      this.#judge('applied-once', first === write, key, title, [first, write]);
    }
  }

  /** Without a common clock, only a step that was never taken is certainly not before the other. */
  #isBefore(step: Step | undefined, other: Step): boolean {
    return step !== undefined && (!this.#certainty.hasOneClock || step.at <= other.at);
  }

  #judge(rule: RuleName, holds: boolean, key: string, title: string, steps: readonly (Step | undefined)[]): void {
    this.counts[rule] = (this.counts[rule] ?? 0) + 1;
    if (!holds) this.#found(rule, key, title, steps);
  }

  #found(rule: RuleName, key: string | undefined, title: string, steps: readonly (Step | undefined)[]): void {
    if (this.#findings.size >= FINDINGS_MAX && [...this.#findings.values()].some((each) => each.rule === rule)) return;
    const trace = steps.flatMap((step) => (step === undefined ? [] : [{ node: step.node, boot: step.boot, seq: step.seq, at: step.at }]));
    const about = key === undefined ? {} : ({ key, harm: 'key' } as const);
    getOrInsert(this.#findings, `${rule} ${key}`, () => ({ rule, title, message: `${title}.`, trace, ...about }));
  }
}
