/** The campaign of `run`, and the real runs of `replay`, `shrink` and `bugs run`. */
import { existsSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import {
  defined,
  FaultlineError,
  type Finding,
  type Ms,
  type Plan,
  type RunName,
  type RunSummary,
  type RunVerdict,
  worldNamed,
} from '../core/index.ts';
import { plural, worstRun } from '../report/index.ts';
import {
  buildVerdict,
  catchingUncaught,
  type Expansion,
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
  whyRepeatAlone,
} from '../run/index.ts';
import { pointLatest } from '../store/index.ts';
import { Campaign, type CampaignOptions, type CampaignResult } from './campaign.ts';
import { runInWorker } from './worker.ts';

interface RunCampaignOptions extends CampaignOptions {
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
  readonly scenarioBase?: LocalRunOptions['scenarioBase'];
}

/** A run among those of its campaign. */
export interface RunPosition {
  readonly plan: Plan;
  /** From 1. The repeat of a starved run has the same number. */
  readonly number: number;
  /** Undefined if runs are added while the campaign goes on. */
  readonly count: number | undefined;
}

/** Receives what happens in a campaign, to show it to people. */
export interface CampaignObserver {
  /** The folder of a simulated run is unknown until the run has ended. */
  started?(run: RunPosition, dir: string | undefined): void;
  found?(run: RunPosition, checker: string, finding: Finding): void;
  /** May come before `started`. A run in a worker process has no `progress`. */
  running?(run: RunPosition, progress?: () => RunProgress): void;
  /** The harness failed outside of any run. */
  failed?(message: string): void;
  /** The verdict has `expected` if the suite expects its violation. */
  ended(run: RunPosition, verdict: RunVerdict): void;
  /** Called instead of `ended`: this verdict does not count, and the run will be repeated alone. */
  starved(run: RunPosition, verdict: RunVerdict, how: string): void;
}

/**
 * Carries out plans, each in its world, and checks each run by itself. The worst outcome is the campaign's. Other requirements of the suite
 * are checked over all runs. Throws bad input if a value for `--env` is missing that a plan needs.
 */
export async function runCampaign(options: RunCampaignOptions): Promise<CampaignResult> {
  const { observer, runs: planned, environment = {} } = options;
  for (const { expansion } of planned) requireEnvironment(expansion.plan, environment);
  const uncaught: FaultlineError[] = [];
  const secrets = new Secrets(environment);
  // A module may still be active after its run, for example a connection pool that closes late.
  const modules = [...new Set(planned.flatMap(({ expansion: { plan } }) => plan.system.from ?? []))];
  const reportUncaught = ({ code, message }: FaultlineError): void => {
    const error = new FaultlineError(code, secrets.mask(message));
    uncaught.push(error);
    observer.failed?.(error.message);
  };
  return await catchingUncaught(modules, reportUncaught, () => new RunCampaign(options, reportUncaught).run(uncaught));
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
  /** Set while its current attempt can be interrupted. */
  interrupt?: ((why: string) => void) | undefined;
  /** Set if the run is repeated alone: the reason, for its verdict. */
  remark?: string;
  result?: RunSummary;
}

class RunCampaign extends Campaign {
  readonly #options: RunCampaignOptions;
  readonly #reportUncaught: (error: FaultlineError) => void;
  readonly #slots: Slot[] = [];
  readonly #active = new Set<Slot>();
  readonly #unstarted: { readonly slot: Slot; readonly failure: unknown }[] = [];
  /** In the order of their ends. */
  readonly #runs: RunSummary[] = [];
  #endMs = Number.POSITIVE_INFINITY;
  #failedCount = 0;
  #brokenInARow = 0;

  constructor(options: RunCampaignOptions, reportUncaught: (error: FaultlineError) => void) {
    super(options);
    this.#options = options;
    this.#reportUncaught = reportUncaught;
    for (const run of options.runs) this.#add(run);
  }

  /** `uncaught`: errors that belong to no run. More may be added while the runs are carried out. */
  async run(uncaught: readonly FaultlineError[]): Promise<CampaignResult> {
    const { runs: planned, jobs, budgetMs, environment = {} } = this.#options;
    this.#planAhead();
    this.#keep();
    if (budgetMs !== undefined) this.#endMs = performance.now() + budgetMs;
    const look = (): void => jobs?.observe(this.#active.size, [...this.#active].filter(({ isLoaded }) => isLoaded).length);
    const timer = jobs === undefined ? undefined : setInterval(look, LOOK_MS);
    await this.carryOutAll().finally(() => clearInterval(timer));
    for (const { slot, failure } of this.#unstarted) {
      // Without any result, the error is thrown as it is. Otherwise it must not hide what other runs have shown.
      if (this.#runs.length === 0) throw failure;
      this.#count(slot, brokenVerdict(slot, failure, environment));
    }
    if (!this.isStopped && performance.now() >= this.#endMs) {
      this.stop('its budget was spent (--budget)');
      this.#slots.splice(Math.max(this.begunCount, planned.length));
    }
    const runs = this.#slots.flatMap(({ result }) => result ?? []);
    if ((jobs ?? budgetMs) !== undefined) this.#pointLatestAtWorst(runs);
    return this.conclude(runs, uncaught[0]);
  }

  protected get plannedCount(): number {
    return this.#slots.length;
  }

  protected get room(): number {
    return performance.now() >= this.#endMs ? 0 : (this.#options.jobs?.now ?? 1);
  }

  protected nameOf(position: number): RunName {
    const { name, seed } = this.#slotAt(position).position.plan;
    return { plan: name, seed };
  }

  protected async carryOut(position: number): Promise<void> {
    const slot = this.#slotAt(position);
    this.#planAhead();
    this.#active.add(slot);
    const verdict = await this.#attempt(slot).catch((failure: unknown) => void this.#unstarted.push({ slot, failure }));
    this.#active.delete(slot);
    if (verdict !== undefined) this.#ended(slot, verdict);
    else this.stop(`${slot.position.plan.name} seed ${slot.position.plan.seed} could not be carried out`);
  }

  protected interrupt(why: string): void {
    for (const slot of this.#active) slot.interrupt?.(why);
  }

  #slotAt(position: number): Slot {
    const slot = this.#slots[position];
    if (slot === undefined) throw new Error(`a campaign of ${this.#slots.length} runs has none at position ${position}`);
    return slot;
  }

  /** One run of `more` is always planned, so a campaign that is interrupted or killed has a missing run, and is no pass. */
  #planAhead(): void {
    const next = this.begunCount === this.#slots.length ? this.#options.more?.next() : undefined;
    if (next !== undefined && next.done !== true) this.#add(next.value);
  }

  #add(run: PlannedRun): void {
    const { runs, more } = this.#options;
    const count = more === undefined ? runs.length : undefined;
    this.#slots.push({ ...run, position: { plan: run.expansion.plan, number: this.#slots.length + 1, count } });
  }

  /** Rejects if the run could not begin. */
  async #attempt(slot: Slot): Promise<RunVerdict> {
    const { root, stopOnViolation, keepsLatest, keepRunning, observer, signal, environment, jobs, gated = [] } = this.#options;
    const { expansion, reproduce, scenarioBase, position, remark } = slot;
    const { plan } = expansion;
    const askGate = this.gate.judgeAlone.bind(this.gate);
    if (!worldNamed(plan.world).realProcesses) {
      observer.started?.(position, undefined);
      const options = { expansion, root, reproduce, scenarioBase, askGate, warn: printWarning };
      return await inNewTask(expansion.system, () => simulateRun(options).verdict);
    }
    const common = { root, stopOnViolation, ...defined({ environment, keepsLatest, remark, scenarioBase }) };
    const found = (checker: string, finding: Finding): void => observer.found?.(position, checker, finding);
    const running = (interrupt: (why: string) => void, progress?: () => RunProgress): void => {
      slot.interrupt = interrupt;
      observer.running?.(position, progress);
      // The signal may have come while the run was being prepared.
      if (signal.aborted) interrupt(String(signal.reason));
    };
    // A run whose nodes are kept running has finished, so a signal does not interrupt it.
    const hold: LocalRunOptions['keepRunning'] =
      keepRunning &&
      ((cluster) => {
        slot.interrupt = undefined;
        return keepRunning(cluster);
      });
    if (jobs === undefined)
      return await runLocally({
        ...{ ...expansion, ...common, reproduce, askGate, found, ...defined({ keepRunning: hold }) },
        started: (dir) => observer.started?.(position, dir),
        control: ({ interrupt, progress }) => running(interrupt, progress),
      });
    Object.assign(slot, { dir: undefined, isLoaded: false } satisfies Partial<Slot>);
    const job = { ...common, plan, gated: gated.filter(({ name }) => name === plan.name) };
    return await runInWorker(job, {
      found,
      uncaught: this.#reportUncaught,
      spawned: running,
      started(dir) {
        slot.dir = dir;
        observer.started?.(position, dir);
        return reproduce(dir);
      },
      loaded() {
        slot.isLoaded = true;
      },
    }).catch((failure: unknown) => {
      if (slot.dir === undefined) throw failure;
      return brokenVerdict(slot, failure, environment ?? {});
    });
  }

  #ended(slot: Slot, verdict: RunVerdict): void {
    const { position } = slot;
    const wasShared = this.#options.jobs !== undefined && slot.remark === undefined;
    const starvation = wasShared ? whyRepeatAlone(verdict, this.gate.isMissedBy(verdict)) : undefined;
    const { outcome, reason, dir } = verdict;
    // The verdict has left out what starvation excuses, so a violation stands. An interrupted run has a `reason`.
    const isOpen = outcome === 'inconclusive' || (outcome === 'pass' && this.gate.dependsOnSpeed(verdict));
    if (starvation === undefined || reason !== undefined || !isOpen) return this.#count(slot, verdict);
    slot.remark = `repeated alone, because its first run (${basename(dir ?? '')}) was starved: ${starvation}`;
    this.repeatAlone(position.number - 1);
    this.#options.observer.starved(position, verdict, starvation);
  }

  #count(slot: Slot, verdict: RunVerdict): void {
    const { observer, bail = Number.POSITIVE_INFINITY, stopOnViolation, budgetMs } = this.#options;
    const failure = { code: verdict.code ?? 'harness-failed', message: verdict.reason ?? 'the harness failed' };
    const { run, outcome } = this.count(slot.position.number - 1, summarize(verdict), failure);
    slot.result = run;
    this.#runs.push(run);
    this.#keep();
    observer.ended(slot.position, verdict);
    if (outcome !== 'pass') this.#failedCount += 1;
    if (this.#failedCount >= bail) this.stop(`it ended after ${plural(bail, 'run')} that did not pass (--bail)`);
    if (stopOnViolation && outcome === 'violation') {
      this.stop('it ended at the first violation (--stop-on-violation)');
      this.interrupt('another run found a violation, and --stop-on-violation was given');
    }
    // A run after a failure of the harness might begin on a cluster that is not whole.
    if (outcome === 'broken' && !worldNamed(slot.position.plan.world).startsNodes)
      this.stop('it ended at a broken run on the attached cluster');
    this.#brokenInARow = outcome === 'broken' ? this.#brokenInARow + 1 : 0;
    if (budgetMs !== undefined && this.#brokenInARow >= BROKEN_IN_A_ROW_MAX)
      this.stop(`it ended after ${BROKEN_IN_A_ROW_MAX} broken runs in a row`);
  }

  #keep(): void {
    this.#options.keep?.(this.#runs, () => this.left());
  }

  /** With jobs or a budget, the run that began last is arbitrary, and `shrink results/latest` needs a violation. */
  #pointLatestAtWorst(runs: readonly RunSummary[]): void {
    const { keepsLatest, root } = this.#options;
    const { dir } = worstRun(runs.filter(({ outcome, expected }) => outcome !== 'pass' && expected !== true)) ?? {};
    if (keepsLatest !== true && dir !== undefined && existsSync(dir)) pointLatest(resolve(root), dir);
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
