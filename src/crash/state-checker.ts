/** Checks the states that crashes leave of one record. Equal states are checked once. */
import { randomUUID } from 'node:crypto';
import { GRACE_FACTOR, getOrInsert, type Ms } from '../core/index.ts';
import type { CrashRecord, Loss, State } from './record.ts';
import type { Model } from './replay.ts';
import type { CheckOptions, CheckResult, Trials } from './trials.ts';

/** A crash at a point of the record. */
export interface Crash {
  readonly point: number;
  /** What a power cut loses. Undefined for a kill. */
  readonly losses?: readonly Loss[] | undefined;
  /** Undefined: the default model. */
  readonly model?: Model;
}

export class StateChecker {
  readonly trials: Trials;
  readonly record: CrashRecord;
  /** Sentences for the result of the search. A doubt prevents a pass. */
  readonly notes: Set<string> = new Set();
  readonly doubts: Set<string> = new Set();
  /** The time limit of a check. */
  limitMs: Ms;
  /** If the check reads the boot id, equal folders after a kill and after a power cut are different states. */
  readsBootId = false;
  stateCount = 0;
  /** By the key of the state. */
  readonly #results = new Map<string, Promise<CheckResult>>();
  readonly #timedOut = new Set<string>();
  readonly #newBootId = randomUUID();

  constructor(trials: Trials, record: CrashRecord, limitMs: Ms) {
    this.trials = trials;
    this.record = record;
    this.limitMs = limitMs;
  }

  get longLimitMs(): Ms {
    return GRACE_FACTOR * this.limitMs;
  }

  stateOf({ point, losses, model }: Crash): State {
    return this.record.stateAt(point, losses, model);
  }

  /** After a power cut the machine has a new boot id. */
  optionsOf({ losses }: Crash, limitMs: Ms = this.limitMs): CheckOptions {
    return { limitMs, bootId: losses && this.#newBootId };
  }

  check(crash: Crash, state: State = this.stateOf(crash)): Promise<CheckResult> {
    const key = `${state.key} ${this.readsBootId && crash.losses !== undefined}`;
    return getOrInsert(this.#results, key, async () => {
      const result = await this.trials.together(() => this.trials.check(state, this.optionsOf(crash)));
      this.stateCount += 1;
      this.readsBootId ||= result.hasReadBootId;
      if (result.isTimeout) this.#timedOut.add(key);
      if (result.isSkipped) this.doubts.add(`Some states could not be tried: ${result.why}`);
      else if (result.verdict === 'unknown') this.doubts.add(`A trial was not decided: ${result.why ?? `it ${result.ending}`}`);
      return result;
    });
  }

  async fails(crash: Crash, state?: State): Promise<boolean> {
    return (await this.check(crash, state)).verdict === 'invalid';
  }

  /**
   * A failure counts only if it happens again, with a long limit. Returns that second failure, or undefined. If the first check was only
   * slow, the limit is raised, and the states that timed out are forgotten.
   */
  async confirm(crash: Crash, first: CheckResult, state: State = this.stateOf(crash)): Promise<CheckResult | undefined> {
    const second = await this.repeat(first, () => this.trials.check(state, { ...this.optionsOf(crash, this.longLimitMs), isFresh: true }));
    if (second.verdict === 'invalid') return second;
    if (first.isTimeout && second.verdict === 'valid') {
      this.limitMs = Math.max(this.limitMs, 2 * second.tookMs);
      for (const key of this.#timedOut) this.#results.delete(key);
      this.#timedOut.clear();
    } else this.doubts.add(`A state failed the check once, but not when it was tried alone: ${first.why ?? `it ${first.ending}`}`);
    return undefined;
  }

  /** Repeats a failed trial alone. After a timeout the other trials go on meanwhile, because a hang takes long and needs no core. */
  repeat<Result>(failure: CheckResult, trial: () => Promise<Result>): Promise<Result> {
    return failure.isTimeout ? this.trials.together(trial) : this.trials.alone(trial);
  }
}
