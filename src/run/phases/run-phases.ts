/** Starts the script of `whole-run.ts`, and handles what comes from outside it: interruptions, failures, and nodes that end or return. */
import {
  defined,
  descriptionMistake,
  FaultlineError,
  type FaultReport,
  type HistoryEvent,
  isTolerated,
  type LoadEnd,
  type Ms,
  type NodeId,
  readsStatus,
  type Span,
  serviceOf,
  toError,
  waitMs,
  withJob,
} from '../../core/index.ts';
import type { ScenariosSoFar } from '../record/ended-scenarios.ts';
import { stoppedOnViolation } from '../record/load-watch.ts';
import { driveCluster, type PhaseProgress, type RunPhases } from './drive.ts';
import { LoadPhase } from './load-phase.ts';
import { markedIfOutside, type RunPhasesResult } from './phases-result.ts';
import { Run } from './run.ts';
import type { RunPhasesOptions } from './run-parts.ts';
import { recordService, stop } from './stop-phase.ts';
import { wholeRun } from './whole-run.ts';

/** An interrupted run waits at most this long for its faults to end. A node that restarts may not be ready for minutes. */
const INTERRUPTED_HEAL_MAX_MS: Ms = 15_000;

/** Runs the phases in the time of their cluster. Calls `begun` when the nodes start, and `done` as `driveCluster` does. */
export function drivePhases(options: RunPhasesOptions, begun: (phases: RunPhases) => void, done: (result: RunPhasesResult) => void): void {
  let control: RunControl | undefined;
  const start = (finish: (result: RunPhasesResult) => void): void => {
    options.recorder.nemesis('phase', { name: 'set-up', monotonicMs: options.monotonicStartMs });
    control = new RunControl(options, finish);
    control.start();
    begun(control);
  };
  driveCluster(options.cluster, start, done, () => control?.begunFaults() ?? []);
}

class RunControl implements RunPhases {
  readonly #run: Run;
  readonly #load: LoadPhase;
  readonly #done: (result: RunPhasesResult) => void;
  #scenarioError: Error | undefined;

  constructor(options: RunPhasesOptions, done: (result: RunPhasesResult) => void) {
    this.#done = done;
    this.#run = new Run(options, (error) => this.fail(error));
    this.#load = new LoadPhase(this.#run, (error) => this.#scenarioFailed(error));
  }

  start(): void {
    const run = this.#run;
    const failed = (error: unknown): void => this.fail(toError(error));
    run.recorder.listen((event) => this.#stopAfterCrashes(event));
    run.cluster.observe({
      ...run.watch.observer(() => run.phase === 'set-up' && run.steps.load.hasWritten?.() !== true, failed),
      failed,
      finished: (node) => this.#nodeFinished(node),
      returned: (node) => this.#nodeReturned(node),
    });
    run.scope.run(wholeRun(run, this.#load), () => this.#finish(), failed);
  }

  /** The one place that cancels the run. It concludes with the evidence so far. */
  #finish(error?: Error): void {
    const run = this.#run;
    if (run.scope.isCancelled) return;
    run.scope.cancel();
    this.#load.faults.stop();
    const result = stop(run, this.#load);
    const broken = this.#scenarioError ?? error;
    const interrupted = this.#scenarioError === undefined ? run.interrupted : undefined;
    this.#done({ ...result, ...defined({ broken, interrupted }) });
  }

  /** During the load and the heal, the faults first get time to end. */
  interrupt(why: string): void {
    const run = this.#run;
    if (run.scope.isCancelled || run.interrupted !== undefined) return;
    run.interrupted = why;
    if (this.#load.isRunning) this.#load.stopEarly({ lack: 'the run was interrupted', advice: 'Let the run finish' });
    else if (run.phase !== 'heal') this.#finish();
    run.scope.run(waitMs(run.clock, INTERRUPTED_HEAL_MAX_MS), () => this.#finish());
  }

  endLoad(end: LoadEnd): void {
    const { scope, clock } = this.#run;
    const load = this.#load;
    if (!load.isRunning || load.end !== undefined) return;
    load.end = end;
    // The caller may be in the middle of an event that not every listener has received yet.
    scope.run(waitMs(clock, 0), () =>
      load.stopEarly({ lack: 'the load ended early', advice: 'Remove the cause of the early end of the load' }),
    );
  }

  fail(error: Error): void {
    this.#finish(error);
  }

  lagged({ fromMs, toMs }: Span): void {
    const run = this.#run;
    const isOutside = !isTolerated(run.system, 'pause', run.plan.system.config);
    if (isOutside) run.untoleratedLagCount += 1;
    run.recorder.nemesis('lag', { fromMs, toMs, ...(isOutside ? { isOutside } : {}) });
  }

  progress(): PhaseProgress {
    const { plan, system, phase, nemesis } = this.#run;
    const { leftMs, faults } = this.#load;
    const isWithinLimit = leftMs !== undefined && leftMs > 0;
    return {
      phase,
      totalMs: isWithinLimit ? plan.phases.safetyMs : undefined,
      leftMs: isWithinLimit ? leftMs : undefined,
      faults: nemesis.active(),
      scenario: phase === 'safety' ? faults.scenario : undefined,
      extensionReason: leftMs !== undefined && !isWithinLimit ? faults.waitsFor : undefined,
      leader: nemesis.leader(),
      reportsRoles: system.services.some(({ observation }) => observation.observe !== undefined) || readsStatus(system),
    };
  }

  scenariosEndedBy(untilMs: Ms, except: ReadonlySet<string>): ScenariosSoFar | undefined {
    const scenarios = this.#load.faults.scenariosEndedBy(untilMs, except);
    if (scenarios.length === 0) return undefined;
    const faults = this.#run.nemesis.reports();
    return { scenarios, faults, service: recordService(this.#run, this.#load, faults) };
  }

  isUndisturbed(): boolean {
    const { nemesis, watch } = this.#run;
    const hasBegun = nemesis.active().length > 0 || nemesis.reports().some(({ beganAtMs }) => beganAtMs !== undefined);
    return !hasBegun && watch.deaths.length === 0;
  }

  begunFaults(): FaultReport[] {
    const { plan, system, nemesis } = this.#run;
    const begun = nemesis.reports().filter(({ beganAtMs }) => beganAtMs !== undefined);
    return markedIfOutside(begun, plan, system);
  }

  /** The run ends like an interrupted one, so that its faults are healed, and is then broken. */
  #scenarioFailed(error: Error): void {
    this.#scenarioError = error;
    this.interrupt('a scenario failed');
  }

  /** A program that exits with 0 before any fault is a job. After a fault it may also be a worker that has lost its last connection. */
  #nodeFinished(node: NodeId): void {
    const run = this.#run;
    if (this.isUndisturbed()) {
      run.system = withJob(run.system, node);
      return this.#load.faults.retireServiceOf(node);
    }
    run.watch.finished(node);
    const advice = `Give ${serviceOf(run.system, node).name} \`job: true\` if it runs once, or \`job: false\` if it must keep running.`;
    this.fail(new FaultlineError(descriptionMistake, `${node} ended with exit code 0 after a fault. ${advice}`, { exitCode: 254 }));
  }

  #nodeReturned(node: NodeId): void {
    const { phase, evidence, nemesis } = this.#run;
    if (phase === 'core') evidence.majority = { state: 'unavailable', why: `something else started ${node} again` };
    nemesis.returned(node);
  }

  /** Decides at an event of the history, because a replay can end the load only at such an event. */
  #stopAfterCrashes({ index, f }: HistoryEvent): void {
    const run = this.#run;
    const { endsOnViolation, crashed } = run.options;
    const { fatalCrashes } = run.watch;
    if (fatalCrashes.first === undefined || run.isProbing) return;
    if (f === 'node-died' && !run.mayBeExcused()) crashed?.(fatalCrashes.first);
    if (endsOnViolation === true && !run.mayBeExcused()) this.endLoad({ event: index, reason: stoppedOnViolation });
    if (fatalCrashes.haveEndedAll(run.plan.system.nodes)) run.scope.run(waitMs(run.clock, 0), () => this.#stopWaitingForCrashed());
  }

  /** The heal starts crashed nodes again, so the final checks still follow a load that ends here. After the heal, nothing starts them. */
  #stopWaitingForCrashed(): void {
    const { plan, phase, isHeld, isProbing, watch, remarks } = this.#run;
    if (isHeld || isProbing || !watch.fatalCrashes.haveEndedAll(plan.system.nodes)) return;
    if (phase === 'safety' && this.#load.end === undefined) {
      remarks.add('the load ended early: every node had crashed');
      this.#load.stopEarly({ lack: 'every node had crashed before its turn', advice: 'Fix the crash first' });
    } else if (phase === 'convergence' || phase === 'final-reads') {
      remarks.add('the final checks ended early: every node had crashed');
      this.#finish();
    }
  }
}
