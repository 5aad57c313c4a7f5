/** Checks the states of one record, each of them once. */
import { randomUUID } from 'node:crypto';
import { badInput, FaultlineError, getOrInsert, type Ms } from '../core/index.ts';
import { formatDuration } from '../report/index.ts';
import type { CrashRecord, Loss, Model, State } from './record.ts';
import { type CheckOptions, excerptOf, isFailure, type Trials, type Verdict } from './trials.ts';

/** The last try of a failed check may take this many times the limit. */
const LIMIT_FACTOR = 3;

/** A state, and how it came about. */
export interface Crash {
  readonly point: number;
  /** Undefined: a kill. */
  readonly losses?: readonly Loss[] | undefined;
  /** Undefined: the default model. */
  readonly model?: Model;
}

export class Prober {
  readonly trials: Trials;
  readonly record: CrashRecord;
  readonly notes: Set<string> = new Set();
  readonly doubts: Set<string> = new Set();
  /** The limit of a check, once `tryControls` has measured one. */
  limitMs: Ms;
  stateCount = 0;
  readonly #verdicts = new Map<string, Promise<Verdict>>();
  readonly #lateKeys = new Set<string>();
  readonly #newBootId = randomUUID();
  /** If the check reads the boot id, equal folders after a kill and after a power cut are different states. */
  #readsBootId = false;

  constructor(trials: Trials, record: CrashRecord, limitMs: Ms) {
    [this.trials, this.record, this.limitMs] = [trials, record, limitMs];
  }

  get longLimitMs(): Ms {
    return LIMIT_FACTOR * this.limitMs;
  }

  stateOf({ point, losses, model }: Crash): State {
    return this.record.stateAt(point, losses, model);
  }

  optionsOf({ losses }: Pick<Crash, 'losses'>, limitMs: Ms = this.limitMs): CheckOptions {
    return { limitMs, bootId: losses && this.#newBootId };
  }

  probe(crash: Crash, state: State = this.stateOf(crash)): Promise<Verdict> {
    const key = `${state.key} ${this.#readsBootId && crash.losses !== undefined}`;
    return getOrInsert(this.#verdicts, key, async () => {
      const verdict = await this.trials.together(() => this.trials.check(state, this.optionsOf(crash)));
      this.stateCount += 1;
      this.#readsBootId ||= verdict.hasReadBootId;
      if (verdict.status === 'late') this.#lateKeys.add(key);
      if (verdict.status === 'undecided') this.doubts.add(`A trial was not decided: ${verdict.why ?? `it ${verdict.ending}`}`);
      if (verdict.status === 'skipped') this.doubts.add(`Some states could not be tried: ${verdict.why}`);
      return verdict;
    });
  }

  async fails(crash: Crash, state?: State): Promise<boolean> {
    return isFailure(await this.probe(crash, state));
  }

  /** Repeats a failed trial alone. A hang takes long and needs no core, so the other trials go on meanwhile. */
  again<Result>({ status }: Verdict, act: () => Promise<Result>): Promise<Result> {
    return status === 'late' ? this.trials.together(act) : this.trials.alone(act);
  }

  /** A failure counts only if it happens again, with a long limit. Returns that verdict; undefined if the failure was chance. */
  async verify(crash: Crash, first: Verdict, state: State = this.stateOf(crash)): Promise<Verdict | undefined> {
    const verdict = await this.again(first, () => this.trials.check(state, this.optionsOf(crash, this.longLimitMs)));
    if (isFailure(verdict)) return verdict;
    if (first.status === 'late' && verdict.status === 'pass') {
      this.limitMs = Math.max(this.limitMs, 2 * verdict.tookMs);
      for (const key of this.#lateKeys) this.#verdicts.delete(key);
      this.#lateKeys.clear();
    } else this.doubts.add(`A state failed the check once, but not when it was tried alone: ${first.why ?? `it ${first.ending}`}`);
    return undefined;
  }

  /**
   * The check must pass without a crash and before the first operation, and fail on damaged files. Sets the limit of a check, unless it is
   * given. Returns how many checks can run at one time.
   */
  async tryControls(jobs: number, isLimitGiven: boolean): Promise<number> {
    const { record, trials } = this;
    const check = (state: Omit<State, 'key'>): Promise<Verdict> => trials.check(state, { limitMs: this.longLimitMs });
    const [first, last] = [record.stateAt(0, [], undefined, record.linesAt(-1)), record.stateAt(record.end)];
    const together = await Promise.all(Array.from({ length: Math.min(jobs, 4) }, () => check(last)));
    const isShared = together.some(({ status }) => status !== 'pass');
    const verdict = together.length > 1 && isShared ? await check(last) : together[0];
    if (verdict?.status !== 'pass') throw this.#failedControl(verdict, 'without a crash');
    if (isShared) this.notes.add('Checks disturb each other, perhaps through a file outside the data folder, so they ran one at a time.');
    this.#readsBootId = verdict.hasReadBootId;
    if (!isLimitGiven) this.limitMs = trials.subject.limitFor(verdict.tookMs);
    if (trials.subject.isSystem) {
      if (trials.subject.lastLineOf(`${record.output}`.split('\n')) === undefined)
        this.doubts.add('No write was acknowledged in the recorded run, so none could be lost. Raise --time-limit.');
      return isShared ? 1 : jobs;
    }
    const empty = await this.probe({ point: 0 }, first);
    if (empty.status !== 'pass' && (await check(first)).status !== 'pass') throw this.#failedControl(empty, 'before the workload');
    const passes = async (state: Omit<State, 'key'>): Promise<boolean> => (await trials.check(state, this.optionsOf({}))).status === 'pass';
    if (await passes({ ...first, lines: last.lines })) {
      const damaged = { ...last, writeTo: (folder: string) => last.writeTo(folder, (page) => page.map((byte) => ~byte)) };
      if (await passes(damaged))
        this.doubts.add('The check cannot fail: it passes without the files, and with every byte of them changed.');
      else this.notes.add('The check passes if all writes of the workload are lost, so it finds damaged files, but no lost writes.');
    }
    return isShared ? 1 : jobs;
  }

  #failedControl(verdict: Verdict | undefined, when: 'without a crash' | 'before the workload'): FaultlineError {
    const output = excerptOf(verdict?.output ?? []).map((line) => `\n  ${line}`);
    if (this.trials.subject.isSystem) {
      const exitCode = verdict !== undefined && isFailure(verdict) ? 254 : 255;
      const message = `expected the system to pass after an orderly stop, within ${formatDuration(this.longLimitMs)}; got:${output.join('')}`;
      return new FaultlineError('control-failed', message, { exitCode });
    }
    const advice =
      when === 'without a crash'
        ? 'It gets all lines of the workload, and a copy of the folder with other inode numbers.'
        : 'A crash can come before the first write: let the check accept that if it gets no line, or create the files with --set-up.';
    return badInput(
      'control-failed',
      `--check: expected exit code 0 on the folder ${when}, but it ${verdict?.ending}. ${advice}${output.join('')}`,
    );
  }
}
