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
import { type PlannedRuns, type RunPosition, runPosition } from '../planned-runs.ts';
import { openPool, type Pool } from './pool.ts';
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
  /** A run ends at the first certain finding. A simulated run only ends its load, so that it can be replayed. */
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

/** A simulation of up to this length has its verdict within seconds, so its findings are not announced before. */
const SHORT_SIMULATION_MS: Ms = 120_000;

/** A run that goes on. Only one in a worker process has its folder here, and whether its load has begun. */
interface ActiveRun extends Attempt {
  readonly signal: AbortSignal;
  dir?: string;
  isLoaded?: boolean;
}

/** A module threw in a worker process, outside of its run. */
type ReportUncaught = (error: FaultlineError) => void;

export function openPlanPool(options: PlanPoolOptions, uncaught: ReportUncaught): Pool<Attempt, RunResult> {
  const { jobs } = options;
  const active = new Set<ActiveRun>();
  const look = (): void => jobs?.observe(active.size, [...active].filter(({ isLoaded }) => isLoaded).length);
  const timer = jobs === undefined ? undefined : setInterval(look, LOOK_MS);
  const pool = openPool(
    () => jobs?.now ?? 1,
    () => ({ run }),
  );
  return { ...pool, close: async () => clearInterval(timer) };

  async function run(attempt: Attempt, signal: AbortSignal): Promise<RunResult> {
    const begun = { ...attempt, signal };
    active.add(begun);
    const result = await carryOut(begun, options, uncaught).then(verdictToRunResult, (error: unknown) =>
      brokenResult(begun, options, error),
    );
    active.delete(begun);
    return result;
  }
}

async function carryOut(run: ActiveRun, options: PlanPoolOptions, uncaught: ReportUncaught): Promise<RunVerdict> {
  const { runs, root, stopOnViolation, keepsLatest, keepRunning, observer, environment, jobs } = options;
  const { index, remark, signal } = run;
  const { expansion, reproduce, scenarioBase } = runs.at(index);
  const { plan } = expansion;
  const position = runPosition(runs, index);
  const gated = options.gated?.filter(({ name }) => name === plan.name) ?? [];
  const askGate: LocalRunOptions['askGate'] = (summary) => new Gate(gated).judgeAlone(summary);
  const expectsViolation = gated.some(({ expect }) => expect !== undefined);
  const found = (checker: string, finding: Finding): void => observer.found?.(position, checker, finding);
  if (!worldNamed(plan.world).realProcesses) {
    observer.started?.(position, undefined);
    const simulation = {
      expansion,
      root,
      reproduce,
      scenarioBase,
      askGate,
      warn: printWarning,
      endsLoadOnViolation: stopOnViolation && !expectsViolation,
      found: plan.phases.safetyMs > SHORT_SIMULATION_MS ? found : undefined,
    };
    return await inNewTask(expansion.system, () => simulateRun(simulation).verdict);
  }
  const common = { root, stopOnViolation, expectsViolation, ...defined({ environment, keepsLatest, remark, scenarioBase }) };
  const running = (interrupt: (why: string) => void, progress?: () => RunProgress): void => {
    signal.onabort = () => interrupt(String(signal.reason));
    observer.running?.(position, progress);
    // The signal may have come while the run was being prepared.
    if (signal.aborted) interrupt(String(signal.reason));
  };
  // A run whose nodes are kept running has finished, so a signal does not interrupt it.
  const hold: LocalRunOptions['keepRunning'] =
    keepRunning &&
    ((cluster) => {
      signal.onabort = null;
      return keepRunning(cluster);
    });
  if (jobs === undefined)
    return await runLocally({
      ...expansion,
      ...common,
      reproduce,
      askGate,
      found,
      ...defined({ keepRunning: hold }),
      started: (dir) => observer.started?.(position, dir),
      control: ({ interrupt, progress }) => running(interrupt, progress),
    });
  const job = { ...common, plan, gated };
  return await runInProcess(job, {
    found,
    uncaught,
    spawned: running,
    started(dir) {
      run.dir = dir;
      observer.started?.(position, dir);
      return reproduce(dir);
    },
    loaded() {
      run.isLoaded = true;
    },
  });
}

/** The run could not begin, or its worker process has ended early. The folder of the latter stays as it is, for `check`. */
function brokenResult({ index, dir }: ActiveRun, { runs, environment = {} }: PlanPoolOptions, error: unknown): RunResult {
  const { expansion, reproduce } = runs.at(index);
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
  return dir === undefined ? { ...verdictToRunResult(verdict), startError: error } : verdictToRunResult({ ...verdict, noReport: true });
}

function verdictToRunResult(verdict: RunVerdict): RunResult {
  const { outcome, code = 'harness-failed', reason = 'the harness failed' } = verdict;
  return { run: summarize(verdict), verdict, ...(outcome === 'broken' && { failure: { code, message: reason } }) };
}
