/**
 * Workers that carry out one plan at a time and write its folder: in this process, or in a worker process if there are several jobs
 * or the run needs private mounts.
 */
import { basename } from 'node:path';
import {
  defined,
  FaultlineError,
  type Finding,
  type GatedEntry,
  type Ms,
  type Plan,
  type RunVerdict,
  worldNamed,
} from '../../core/index.ts';
import {
  buildVerdict,
  type Expansion,
  type JobLimit,
  type LocalRunOptions,
  namesPowerCuts,
  needsPrivateMounts,
  printWarning,
  type RunProgress,
  runLocally,
  Secrets,
  simulateInterruptibly,
  summarize,
  withoutPowerCuts,
} from '../../run/index.ts';
import { removeRuns } from '../../store/index.ts';
import type { RunResult } from '../campaign-result.ts';
import { Gate } from '../gate/index.ts';
import { type PlannedRuns, type RunPosition, runPosition } from '../planned-runs.ts';
import { asksForFileWatches, isWrongAnswer, whyPlainDisks } from './plain-disks.ts';
import { openPool, type Pool, type PoolWorker, whyAborted } from './pool.ts';
import { runInProcess, SimulationProcess, type WorkerEvents } from './process.ts';

export interface PlanPoolOptions {
  readonly runs: PlannedRuns;
  /** What a suite requires of its entries in addition to "no violation". */
  readonly gated?: readonly GatedEntry[];
  /** Runs go on at the same time, each in a worker process. Default: one after the other, in this process. */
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
  /** May come before `started`. */
  running?(run: RunPosition, progress: () => RunProgress | undefined): void;
  /** The run starts again, on plain disks. `why` is a clause. */
  leftFuseDisks?(run: RunPosition, why: string): void;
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

const ADVICE_ON_PLAIN_DISKS = 'For power cuts, the system must work on FUSE disks. docs/guides/disks.md says what they lack';

/** A run that goes on. Only one in a worker process has its folder here, and whether its load has begun. */
interface ActiveRun extends Attempt {
  readonly signal: AbortSignal;
  /** That of its worker. Undefined with one job. */
  readonly simulations: SimulationProcess | undefined;
  dir?: string | undefined;
  isLoaded?: boolean;
}

/** One try of a run. A run has a second one only if it leaves its FUSE disks. */
interface Try extends Pick<LocalRunOptions, 'remark' | 'adviceOnPowerCuts'> {
  readonly expansion: Expansion;
  readonly position: RunPosition;
  found(checker: string, finding: Finding): void;
  readonly uncaught: ReportUncaught;
}

/** A module threw in a worker process, outside of its run. */
type ReportUncaught = (error: FaultlineError) => void;

export function openPlanPool(options: PlanPoolOptions, uncaught: ReportUncaught): Pool<Attempt, RunResult> {
  const { jobs } = options;
  const active = new Set<ActiveRun>();
  const look = (): void => jobs?.observe(active.size, [...active].filter(({ isLoaded }) => isLoaded).length);
  const timer = jobs === undefined ? undefined : setInterval(look, LOOK_MS);
  const pool = openPool(() => jobs?.now ?? 1, openWorker);
  return { ...pool, close };

  function openWorker(): PoolWorker<Attempt, RunResult> {
    const simulations = jobs === undefined ? undefined : new SimulationProcess();
    return {
      run: (attempt, signal) => run({ ...attempt, signal, simulations }),
      close: async () => await simulations?.close(),
    };
  }

  function close(): Promise<void> {
    clearInterval(timer);
    return pool.close();
  }

  async function run(begun: ActiveRun): Promise<RunResult> {
    active.add(begun);
    const result = await carryOut(begun, options, uncaught).then(verdictToRunResult, (error: unknown) =>
      brokenResult(begun, options, error),
    );
    active.delete(begun);
    return result;
  }
}

async function carryOut(run: ActiveRun, options: PlanPoolOptions, uncaught: ReportUncaught): Promise<RunVerdict> {
  const { runs, observer } = options;
  const { expansion, hasDefaultFaults } = runs.at(run.index);
  const { plan } = expansion;
  const position = runPosition(runs, run.index);
  const found = (checker: string, finding: Finding): void => observer.found?.(position, checker, finding);
  const current = { expansion, position, found, uncaught, ...defined({ remark: run.remark }) };
  if (!worldNamed(plan.world).realProcesses) return await simulate(run, current, options);
  const hasUnaskedPowerCuts = plan.isShrunk !== true && (hasDefaultFaults === true || !namesPowerCuts(plan));
  const carry = hasUnaskedPowerCuts && !asksForFileWatches(plan) && needsPrivateMounts(expansion) ? runOnFuseOrPlainDisks : runOnProcesses;
  return await carry(run, current, options);
}

async function simulate(run: ActiveRun, { expansion, position, found }: Try, options: PlanPoolOptions): Promise<RunVerdict> {
  const { runs, root, stopOnViolation, observer } = options;
  const { reproduce, scenarioBase, varied } = runs.at(run.index);
  const { plan } = expansion;
  const { gated, askGate, expectsViolation } = gateOf(plan, options);
  const common = { root, scenarioBase, varied, endsLoadOnViolation: stopOnViolation && !expectsViolation };
  const announcesFindings = plan.phases.safetyMs > SHORT_SIMULATION_MS;
  observer.started?.(position, undefined);
  if (run.simulations !== undefined) {
    observer.running?.(position, () => undefined);
    const job = { ...common, plan, gated, announcesFindings, reproduce: reproduce(undefined) };
    return await run.simulations.simulate(expansion, job, found, run.signal);
  }
  const simulation = { ...common, expansion, reproduce, askGate, warn: printWarning, found: announcesFindings ? found : undefined };
  const { verdict } = await simulateInterruptibly(simulation, () => whyAborted(run.signal));
  return verdict;
}

/** See `plain-disks.ts`. The folder of a first try is kept only if it has a finding. */
async function runOnFuseOrPlainDisks(run: ActiveRun, first: Try, options: PlanPoolOptions): Promise<RunVerdict> {
  const { expansion, position, found } = first;
  const { plan } = expansion;
  const foundIfCertain: Try['found'] = (checker, finding) => {
    if (isWrongAnswer(checker, finding, plan)) found(checker, finding);
  };
  const verdict = await runOnProcesses(run, { ...first, found: foundIfCertain }, options).catch((error: unknown) => {
    if (run.signal.aborted) throw error;
    return brokenVerdict(run, options, error);
  });
  const why = run.signal.aborted || isRepeatedAlone(verdict, run, options) ? undefined : whyPlainDisks(verdict, plan);
  if (why === undefined) return verdict;

  const { dir, outcome } = verdict;
  if (dir !== undefined && outcome !== 'violation') removeRuns(options.root, [dir]);
  const where = dir !== undefined && outcome === 'violation' ? ` (${basename(dir)})` : '';
  options.observer.leftFuseDisks?.(position, why);
  run.dir = undefined;
  run.isLoaded = false;
  const plain = { ...expansion, plan: withoutPowerCuts(plan) };
  const remark = [first.remark ?? [], `ran on plain disks, without power cuts, because ${why}${where}`].flat().join('\n');
  const second = {
    ...first,
    expansion: plain,
    position: { ...position, plan: plain.plan },
    remark,
    adviceOnPowerCuts: ADVICE_ON_PLAIN_DISKS,
  };
  return await runOnProcesses(run, second, options);
}

/** The campaign gives a run that other jobs have starved another try, with its power cuts. */
function isRepeatedAlone({ outcome, reason, starvation }: RunVerdict, { remark }: ActiveRun, { jobs }: PlanPoolOptions): boolean {
  return jobs !== undefined && remark === undefined && outcome === 'inconclusive' && reason === undefined && starvation !== undefined;
}

async function runOnProcesses(run: ActiveRun, current: Try, options: PlanPoolOptions): Promise<RunVerdict> {
  const { runs, root, stopOnViolation, keepsLatest, keepRunning, observer, environment, jobs } = options;
  const { expansion, position, found, uncaught, remark, adviceOnPowerCuts } = current;
  const { index, signal } = run;
  const { reproduce, scenarioBase } = runs.at(index);
  const { gated, askGate, expectsViolation } = gateOf(expansion.plan, options);
  const optional = defined({ environment, keepsLatest, remark, adviceOnPowerCuts, scenarioBase });
  const common = { root, stopOnViolation, expectsViolation, ...optional };
  const running = (interrupt: (why: string) => void, progress: () => RunProgress | undefined): void => {
    signal.onabort = () => interrupt(String(signal.reason));
    observer.running?.(position, progress);
    // The signal may have come while the run was being prepared.
    if (signal.aborted) interrupt(String(signal.reason));
  };
  // A run whose nodes are kept running has finished, so a signal does not interrupt it.
  const hold: LocalRunOptions['keepRunning'] =
    keepRunning &&
    ((nodes) => {
      signal.onabort = null;
      return keepRunning(nodes);
    });
  if (jobs === undefined && !needsPrivateMounts(expansion))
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
  const events: WorkerEvents = {
    found,
    uncaught,
    keepRunning: hold,
    spawned: running,
    started(dir) {
      run.dir = dir;
      observer.started?.(position, dir);
      return reproduce(dir);
    },
    loaded() {
      run.isLoaded = true;
    },
  };
  return await runInProcess(expansion, { ...common, gated }, events);
}

/** What the suite requires of the plan's entry. */
function gateOf(plan: Plan, options: PlanPoolOptions) {
  const gated = options.gated?.filter(({ name }) => name === plan.name) ?? [];
  const askGate: LocalRunOptions['askGate'] = (summary) => new Gate(gated).judgeAlone(summary);
  return { gated, askGate, expectsViolation: gated.some(({ expect }) => expect !== undefined) };
}

/** The run could not begin, or its worker process has ended early. The folder of the latter stays as it is, for `check`. */
function brokenResult(run: ActiveRun, options: PlanPoolOptions, error: unknown): RunResult {
  const verdict = brokenVerdict(run, options, error);
  return run.dir === undefined ? { ...verdictToRunResult(verdict), startError: error } : verdictToRunResult({ ...verdict, noReport: true });
}

function brokenVerdict({ index, dir }: ActiveRun, { runs, environment = {} }: PlanPoolOptions, error: unknown): RunVerdict {
  const { expansion, reproduce } = runs.at(index);
  return buildVerdict({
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
}

function verdictToRunResult(verdict: RunVerdict): RunResult {
  const { outcome, code = 'harness-failed', reason = 'the harness failed' } = verdict;
  return { run: summarize(verdict), verdict, ...(outcome === 'broken' && { failure: { code, message: reason } }) };
}
