import { existsSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import {
  type CampaignSummary,
  defined,
  FaultlineError,
  type Finding,
  type GatedEntry,
  type Ms,
  type Outcome,
  type Plan,
  type RunName,
  type RunSummary,
  type RunVerdict,
  worldNamed,
} from '../core/index.ts';
import { plural, worstRun } from '../report/index.ts';
import type { Expansion } from '../run/index.ts';
import {
  buildVerdict,
  catchingUncaught,
  inNewTask,
  type JobLimit,
  type LocalRunOptions,
  type NodeEnvironment,
  printWarning,
  type RunProgress,
  requireEnvironment,
  runLocally,
  Secrets,
  simulateRun,
  summarize,
} from '../run/index.ts';
import { pointLatest } from '../store/index.ts';
import { type Campaign, describeLeftRuns } from './campaign-record.ts';
import { checkCampaign, Gate } from './gate/index.ts';
import { runInWorker } from './worker.ts';

export interface CampaignOptions {
  readonly runs: readonly PlannedRun[];
  /** Further runs, which follow `runs`. */
  readonly more?: Iterator<PlannedRun, void>;
  /** No run begins after this time, except a repeat. Runs of `more` that have not begun by then are not missing. */
  readonly budgetMs?: Ms;
  /** Runs on real processes go on at the same time, each in a worker process. Default: one after the other, in this process. */
  readonly jobs?: JobLimit | undefined;
  readonly root: string;
  /** Leaves the link `latest` where it is. */
  readonly keepsLatest?: boolean;
  /** A run on real processes ends at the first certain finding. A simulated run always continues to its end, so that it can be replayed. */
  readonly stopOnViolation: boolean;
  /** Ends the campaign after this many runs that did not pass. */
  readonly bail?: number;
  /** What a suite requires of its entries in addition to "no violation". */
  readonly gated?: readonly GatedEntry[];
  /** Environment variables for every node's process, by name. */
  readonly environment?: Readonly<Record<string, string>>;
  readonly keepRunning?: LocalRunOptions['keepRunning'];
  /**
   * Receives all runs so far, in the order of their ends: once before the first run, after all checks that can refuse the campaign, and then
   * after each run. `left` lists the planned runs without a result.
   */
  readonly keep?: (runs: readonly RunSummary[], left: () => RunName[]) => void;
  readonly observer: CampaignObserver;
}

export interface PlannedRun {
  readonly expansion: Expansion;
  /** The one command that repeats the run, given its folder. */
  readonly reproduce: (dir: string | undefined) => string;
}

/** A run among those of its campaign. */
export interface RunPosition {
  readonly plan: Plan;
  /** From 1. The repeat of a starved run has the same number. */
  readonly number: number;
  /** Undefined if runs are added while the campaign goes on. */
  readonly count: number | undefined;
}

export interface RunControl {
  /** Absent for a run in a worker process. */
  progress?(): RunProgress;
  interrupt(why: string): void;
}

/** Receives what happens in a campaign, to show it to people. */
export interface CampaignObserver {
  /** The folder of a simulated run is unknown until the run has ended. */
  started(run: RunPosition, dir: string | undefined): void;
  found(run: RunPosition, checker: string, finding: Finding): void;
  /** May come before `started`. */
  running(run: RunPosition, control: RunControl): void;
  /** The harness failed outside of any run. */
  failed(message: string): void;
  /** The verdict has `expected` if the suite expects its violation. */
  ended(run: RunPosition, verdict: RunVerdict): void;
  /** Called instead of `ended`: this verdict does not count, and the run will be repeated alone. */
  starved(run: RunPosition, verdict: RunVerdict, how: string): void;
  /** Whether the campaign was interrupted. Called between runs. */
  interrupted(): boolean;
}

/**
 * Carries out plans, each in its world, and checks each run by itself. The worst outcome is the campaign's. Other requirements of the suite
 * are checked over all runs. Throws bad input if a value for `--env` is missing that a plan needs.
 */
export async function runCampaign(options: CampaignOptions): Promise<Campaign> {
  const { observer, runs: planned, environment = {} } = options;
  for (const { expansion } of planned) requireEnvironment(expansion.plan, environment);
  const uncaught: FaultlineError[] = [];
  const secrets = new Secrets(environment);
  // A module may still be active after its run, for example a connection pool that closes late.
  const modules = [...new Set(planned.flatMap(({ expansion: { plan } }) => plan.system.from ?? []))];
  const reportUncaught = ({ code, message }: FaultlineError): void => {
    const error = new FaultlineError(code, secrets.mask(message));
    uncaught.push(error);
    observer.failed(error.message);
  };
  return await catchingUncaught(modules, reportUncaught, () => new Scheduler(options, reportUncaught).carryOut(uncaught));
}

/** How often a campaign with workers looks whether the machine has room for another. */
const LOOK_MS: Ms = 250;
/** A budget ends after so many broken runs in a row: the cause is then not the seed. */
const BROKEN_IN_A_ROW_MAX = 3;

/** A planned run, and what has become of it. */
interface Slot extends PlannedRun {
  readonly position: RunPosition;
  dir?: string | undefined;
  isLoaded?: boolean;
  interrupt?: (why: string) => void;
  /** How its current attempt was starved. */
  starvation?: string | undefined;
  /** Set if the run is repeated alone: the reason, for its verdict. */
  remark?: string;
  result?: RunSummary;
}

/** Begins runs in their order while there is room. A repeat waits until all other runs have ended, and none begins while it goes on. */
class Scheduler {
  readonly #options: CampaignOptions;
  readonly #reportUncaught: (error: FaultlineError) => void;
  readonly #gate: Gate;
  readonly #slots: Slot[] = [];
  readonly #active = new Set<Slot>();
  readonly #repeats: Slot[] = [];
  readonly #unstarted: { readonly slot: Slot; readonly failure: unknown }[] = [];
  readonly #runs: RunSummary[] = [];
  readonly #outcomes = new Set<Outcome>();
  #beganAtMs = 0;
  #begunCount = 0;
  #failedCount = 0;
  #brokenInARow = 0;
  #error: CampaignSummary['error'];
  #stopReason: string | undefined;
  /** Errors of the observer or of `keep`, which end the campaign. */
  readonly #thrown: unknown[] = [];
  #wake = (): void => {};

  constructor(options: CampaignOptions, reportUncaught: (error: FaultlineError) => void) {
    this.#options = options;
    this.#reportUncaught = reportUncaught;
    this.#gate = new Gate(options.gated ?? []);
    for (const run of options.runs) this.#add(run);
  }

  /** `uncaught`: errors that belong to no run. More may be added while the runs are carried out. */
  async carryOut(uncaught: readonly FaultlineError[]): Promise<Campaign> {
    const { jobs, environment = {} } = this.#options;
    this.#planAhead();
    this.#keep();
    this.#beganAtMs = performance.now();
    const timer = jobs === undefined ? undefined : setInterval(() => this.#look(jobs), LOOK_MS);
    try {
      await this.#beginAll();
    } finally {
      clearInterval(timer);
    }
    for (const { slot, failure } of this.#unstarted) {
      // Without any result, the error is thrown as it is. Otherwise it must not hide what other runs have shown.
      if (this.#runs.length === 0) throw failure;
      this.#count(slot, brokenVerdict(slot, failure, environment));
    }
    return this.#conclude(uncaught);
  }

  async #beginAll(): Promise<void> {
    for (;;) {
      // A simulated run blocks the thread, so signals are handled between runs.
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#thrown.length > 0) throw this.#thrown[0];
      this.#stopReason ??= this.#whyStop();
      const slot = this.#stopReason === undefined ? this.#next() : undefined;
      if (slot !== undefined) this.#begin(slot);
      else if (this.#active.size === 0) return;
      else
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
    }
  }

  #look(jobs: JobLimit): void {
    jobs.observe(this.#active.size, [...this.#active].filter(({ isLoaded }) => isLoaded).length);
    this.#wake();
  }

  #whyStop(): string | undefined {
    const { observer, bail = Number.POSITIVE_INFINITY, stopOnViolation, budgetMs } = this.#options;
    if (observer.interrupted()) return 'it was interrupted';
    if (this.#failedCount >= bail) return `it ended after ${plural(bail, 'run')} that did not pass (--bail)`;
    if (stopOnViolation && this.#outcomes.has('violation')) return 'it ended at the first violation (--stop-on-violation)';
    if (budgetMs !== undefined && this.#brokenInARow >= BROKEN_IN_A_ROW_MAX)
      return `it ended after ${BROKEN_IN_A_ROW_MAX} broken runs in a row`;
    return undefined;
  }

  get #isTimeOver(): boolean {
    return performance.now() - this.#beganAtMs >= (this.#options.budgetMs ?? Number.POSITIVE_INFINITY);
  }

  /** Takes the run that may begin now. */
  #next(): Slot | undefined {
    if (this.#repeats.length > 0) return this.#active.size === 0 ? this.#repeats.shift() : undefined;
    const isFull = this.#active.size >= (this.#options.jobs?.now ?? 1) || [...this.#active].some(({ remark }) => remark !== undefined);
    const slot = isFull || this.#isTimeOver ? undefined : this.#slots[this.#begunCount];
    if (slot === undefined) return undefined;
    this.#begunCount += 1;
    this.#planAhead();
    return slot;
  }

  /** One run of `more` is always planned, so a campaign that is interrupted or killed has a missing run, and is no pass. */
  #planAhead(): void {
    const next = this.#begunCount === this.#slots.length ? this.#options.more?.next() : undefined;
    if (next !== undefined && next.done !== true) this.#add(next.value);
  }

  #add(run: PlannedRun): void {
    const { runs, more } = this.#options;
    const count = more === undefined ? runs.length : undefined;
    this.#slots.push({ ...run, position: { plan: run.expansion.plan, number: this.#slots.length + 1, count } });
  }

  #begin(slot: Slot): void {
    this.#active.add(slot);
    this.#attempt(slot)
      .then(
        (verdict) => this.#ended(slot, verdict),
        (failure: unknown) => {
          this.#unstarted.push({ slot, failure });
          this.#stopReason ??= `${slot.position.plan.name} seed ${slot.position.plan.seed} could not be carried out`;
        },
      )
      .catch((error: unknown) => this.#thrown.push(error))
      .finally(() => {
        this.#active.delete(slot);
        this.#wake();
      });
  }

  /** Rejects if the run could not begin. */
  async #attempt(slot: Slot): Promise<RunVerdict> {
    const { root, stopOnViolation, keepsLatest, keepRunning, observer, environment, jobs, gated = [] } = this.#options;
    const { expansion, reproduce, position, remark } = slot;
    const { plan } = expansion;
    const isExpected = (run: RunSummary): boolean => this.#gate.isExpected(run);
    if (!worldNamed(plan.world).realProcesses) {
      observer.started(position, undefined);
      return await inNewTask(expansion.system, () => simulateRun({ expansion, root, reproduce, isExpected, warn: printWarning }).verdict);
    }
    const common = { root, stopOnViolation, ...defined({ environment, keepsLatest, remark }) };
    const found = (checker: string, finding: Finding): void => observer.found(position, checker, finding);
    if (jobs === undefined)
      return await runLocally({
        ...{ ...expansion, ...common, reproduce, isExpected, found, ...defined({ keepRunning }) },
        started: (dir) => observer.started(position, dir),
        control: (control) => observer.running(position, control),
      });
    const job = { ...common, plan, gated: gated.filter(({ name }) => name === plan.name), sharesMachine: remark === undefined };
    return await runInWorker(job, {
      found,
      uncaught: this.#reportUncaught,
      spawned(interrupt) {
        Object.assign(slot, { interrupt, dir: undefined, isLoaded: false, starvation: undefined } satisfies Partial<Slot>);
        observer.running(position, { interrupt });
      },
      started(dir) {
        slot.dir = dir;
        observer.started(position, dir);
        return reproduce(dir);
      },
      loaded() {
        slot.isLoaded = true;
      },
      starved(how) {
        slot.starvation = how;
      },
    }).catch((failure: unknown) => {
      if (slot.dir === undefined) throw failure;
      return brokenVerdict(slot, failure, environment ?? {});
    });
  }

  #ended(slot: Slot, verdict: RunVerdict): void {
    const { observer, stopOnViolation } = this.#options;
    const { starvation, position } = slot;
    const { outcome, reason, dir } = verdict;
    // A starved run has no liveness findings, so a violation is one of safety. An interrupted run has a `reason`.
    const isOpen = outcome === 'inconclusive' || (outcome === 'pass' && this.#gate.dependsOnSpeed(verdict));
    if (starvation !== undefined && reason === undefined && isOpen) {
      slot.remark = `repeated alone, because its first run (${basename(dir ?? '')}) was starved: ${starvation}`;
      this.#repeats.push(slot);
      return observer.starved(position, verdict, starvation);
    }
    this.#count(slot, verdict);
    if (stopOnViolation && this.#outcomes.has('violation'))
      for (const other of this.#active) other.interrupt?.('another run found a violation, and --stop-on-violation was given');
  }

  #count(slot: Slot, verdict: RunVerdict): void {
    const { run, outcome } = this.#gate.add(summarize(verdict));
    slot.result = run;
    this.#runs.push(run);
    this.#keep();
    this.#outcomes.add(outcome);
    if (outcome !== 'pass') this.#failedCount += 1;
    this.#brokenInARow = outcome === 'broken' ? this.#brokenInARow + 1 : 0;
    if (verdict.outcome === 'broken')
      this.#error ??= { code: verdict.code ?? 'harness-failed', message: verdict.reason ?? 'the harness failed' };
    this.#options.observer.ended(slot.position, verdict);
  }

  #keep(): void {
    this.#options.keep?.(this.#runs, () => this.#left());
  }

  #left(): RunName[] {
    return this.#slots.flatMap(({ result, position: { plan } }) => (result === undefined ? [{ plan: plan.name, seed: plan.seed }] : []));
  }

  #conclude([failure]: readonly FaultlineError[]): Campaign {
    const { runs: planned, jobs, budgetMs, keepsLatest, root } = this.#options;
    const isSpent = this.#stopReason === undefined && this.#isTimeOver;
    if (isSpent) this.#slots.splice(Math.max(this.#begunCount, planned.length));
    const stopReason = isSpent ? 'its budget was spent (--budget)' : this.#stopReason;
    const runs = this.#slots.flatMap(({ result }) => result ?? []);
    // The run that began last is arbitrary here, and `shrink results/latest` needs a violation.
    const { dir } = worstRun(runs.filter(({ outcome, expected }) => outcome !== 'pass' && expected !== true)) ?? {};
    if ((jobs ?? budgetMs) !== undefined && keepsLatest !== true && dir !== undefined && existsSync(dir)) pointLatest(resolve(root), dir);
    // Runs that were left out prove nothing.
    const left = this.#left();
    const error = this.#error ?? (failure && { code: failure.code, message: failure.message });
    const result = checkCampaign(this.#gate, [
      ...this.#outcomes,
      ...(left.length > 0 ? (['inconclusive'] as const) : []),
      ...(failure === undefined ? [] : (['broken'] as const)),
    ]);
    return {
      summary: { ...result, runs, ...defined({ error }) },
      left,
      ...defined({ leftBecause: stopReason }),
      reasons: left.length > 0 ? [describeLeftRuns(left.length, stopReason)] : [],
    };
  }
}

/** The verdict of a run that could not begin, or whose worker has ended early. The folder of the latter stays as it is, for `check`. */
function brokenVerdict({ expansion: { plan }, reproduce, dir }: Slot, failure: unknown, environment: NodeEnvironment): RunVerdict {
  const verdict = buildVerdict({
    plan,
    ...defined({ dir }),
    startedAt: new Date(),
    durationMs: 0,
    results: {},
    history: [],
    faults: [],
    reproduce: reproduce(dir),
    remarks: [],
    broken: new FaultlineError(
      failure instanceof FaultlineError ? failure.code : 'harness-failed',
      new Secrets(environment).mask(failure instanceof Error ? failure.message : String(failure)),
    ),
  });
  return dir === undefined ? verdict : { ...verdict, noReport: true };
}
