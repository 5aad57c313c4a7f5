/** Workers that carry out one plan at a time and write its folder: in this process, or with several jobs in a worker process. */
import { defined, FaultlineError, type Finding, type GatedEntry, type Ms, type RunVerdict, worldNamed } from '../../core/index.ts';
import {
  buildVerdict,
  inNewTask,
  type JobLimit,
  type LocalRunOptions,
  printWarning,
  type RunProgress,
  runLocally,
  Secrets,
  simulateRun,
  summarize,
} from '../../run/index.ts';
import type { RunResult } from '../campaign-result.ts';
import { Gate } from '../gate/index.ts';
import { type PlannedRuns, positionOf, type RunPosition } from '../planned-runs.ts';
import { openPool, type Pool, type PoolWorker, type Request } from './pool.ts';
import { runInProcess } from './process.ts';

export interface PlanPoolOptions {
  readonly runs: PlannedRuns;
  /** What a suite requires of its entries in addition to "no violation". */
  readonly gated?: readonly GatedEntry[];
  /** Runs on real processes go on at the same time, each in a worker process. Default: one after the other, in this process. */
  readonly jobs?: JobLimit | undefined;
  /** The results folder. */
  readonly root: string;
  /** Leaves the link `latest` where it is. */
  readonly keepsLatest?: boolean;
  /** A run on real processes ends at the first certain finding. A simulated run always continues to its end, so that it can be replayed. */
  readonly stopOnViolation: boolean;
  /** Environment variables for every node's process, by name. */
  readonly environment?: Readonly<Record<string, string>>;
  readonly keepRunning?: LocalRunOptions['keepRunning'];
  readonly observer: RunObserver;
}

/** Receives what happens during a run. */
export interface RunObserver {
  /** The folder of a simulated run is unknown until the run has ended. */
  started?(run: RunPosition, dir: string | undefined): void;
  found?(run: RunPosition, checker: string, finding: Finding): void;
  /** May come before `started`. A run in a worker process has no `progress`. */
  running?(run: RunPosition, progress?: () => RunProgress): void;
}

export interface Attempt {
  /** Of the planned run. */
  readonly index: number;
  /** Set if the run is repeated alone: the reason, for its verdict. */
  readonly remark?: string;
}

/** How often the pool looks whether the machine has room for another worker process. */
const LOOK_MS: Ms = 250;

/** `uncaught`: a module threw in a worker process, outside of its run. */
export function openPlanPool(options: PlanPoolOptions, uncaught: (error: FaultlineError) => void): Pool<Attempt, RunResult> {
  const { jobs } = options;
  const pool = openPool<Attempt, RunResult, PlanWorker>(
    () => jobs?.now ?? 1,
    () => new PlanWorker(options, uncaught),
  );
  const look = (): void => jobs?.observe(pool.busy().length, pool.busy().filter(({ isLoaded }) => isLoaded).length);
  const timer = jobs === undefined ? undefined : setInterval(look, LOOK_MS);
  return { ...pool, close: async () => clearInterval(timer) };
}

class PlanWorker implements PoolWorker<Attempt, RunResult> {
  readonly batchSize = 1;
  /** Whether the load of the run in its worker process has begun. */
  isLoaded = false;
  readonly #options: PlanPoolOptions;
  readonly #uncaught: (error: FaultlineError) => void;
  /** The folder of the run in its worker process. */
  #dir: string | undefined;
  /** Set while its run can be interrupted. */
  #interrupt: ((why: string) => void) | undefined;
  #whyInterrupted: string | undefined;

  constructor(options: PlanPoolOptions, uncaught: (error: FaultlineError) => void) {
    this.#options = options;
    this.#uncaught = uncaught;
  }

  async run(batch: readonly Request<Attempt, RunResult>[]): Promise<[]> {
    for (const { job, resolve } of batch) {
      this.isLoaded = false;
      this.#dir = undefined;
      resolve(await this.#carryOut(job).then(resultOf, (error: unknown) => this.#brokenResult(job, error)));
      this.#interrupt = undefined;
    }
    return [];
  }

  interrupt(why: string): void {
    this.#whyInterrupted = why;
    this.#interrupt?.(why);
  }

  async #carryOut({ index, remark }: Attempt): Promise<RunVerdict> {
    const { runs, root, stopOnViolation, keepsLatest, keepRunning, observer, environment, jobs } = this.#options;
    const { expansion, reproduce, scenarioBase } = runs.at(index);
    const { plan } = expansion;
    const position = positionOf(runs, index);
    const gated = this.#options.gated?.filter(({ name }) => name === plan.name) ?? [];
    const gate = new Gate(gated);
    const askGate = gate.judgeAlone.bind(gate);
    if (!worldNamed(plan.world).realProcesses) {
      observer.started?.(position, undefined);
      const options = { expansion, root, reproduce, scenarioBase, askGate, warn: printWarning };
      return await inNewTask(expansion.system, () => simulateRun(options).verdict);
    }
    const common = { root, stopOnViolation, ...defined({ environment, keepsLatest, remark, scenarioBase }) };
    const found = (checker: string, finding: Finding): void => observer.found?.(position, checker, finding);
    const running = (interrupt: (why: string) => void, progress?: () => RunProgress): void => {
      this.#interrupt = interrupt;
      observer.running?.(position, progress);
      // The signal may have come while the run was being prepared.
      if (this.#whyInterrupted !== undefined) interrupt(this.#whyInterrupted);
    };
    // A run whose nodes are kept running has finished, so a signal does not interrupt it.
    const hold: LocalRunOptions['keepRunning'] =
      keepRunning &&
      ((cluster) => {
        this.#interrupt = undefined;
        return keepRunning(cluster);
      });
    if (jobs === undefined)
      return await runLocally({
        ...{ ...expansion, ...common, reproduce, askGate, found, ...defined({ keepRunning: hold }) },
        started: (dir) => observer.started?.(position, dir),
        control: ({ interrupt, progress }) => running(interrupt, progress),
      });
    const job = { ...common, plan, gated };
    return await runInProcess(job, {
      found,
      uncaught: this.#uncaught,
      spawned: running,
      started: (dir) => {
        this.#dir = dir;
        observer.started?.(position, dir);
        return reproduce(dir);
      },
      loaded: () => {
        this.isLoaded = true;
      },
    });
  }

  /** The run could not begin, or its worker process has ended early. The folder of the latter stays as it is, for `check`. */
  #brokenResult({ index }: Attempt, error: unknown): RunResult {
    const { runs, environment = {} } = this.#options;
    const { expansion, reproduce } = runs.at(index);
    const dir = this.#dir;
    const verdict = buildVerdict({
      plan: expansion.plan,
      ...defined({ dir }),
      startedAt: new Date(),
      durationMs: 0,
      results: {},
      history: [],
      faults: [],
      reproduce: reproduce(dir),
      remarks: [],
      broken: new FaultlineError(
        error instanceof FaultlineError ? error.code : 'harness-failed',
        new Secrets(environment).mask(error instanceof Error ? error.message : String(error)),
      ),
    });
    return dir === undefined ? { ...resultOf(verdict), startError: error } : resultOf({ ...verdict, noReport: true });
  }
}

function resultOf(verdict: RunVerdict): RunResult {
  const { outcome, code = 'harness-failed', reason = 'the harness failed' } = verdict;
  return { run: summarize(verdict), verdict, ...(outcome === 'broken' && { failure: { code, message: reason } }) };
}
