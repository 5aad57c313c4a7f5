/** The phase in which clients send operations while faults begin and end. */
import { fromCallback, type JsonObject, type LoadEnd, type Ms, type Span, type Task } from '../../core/index.ts';
import type { EarlyEnd } from '../../nemesis/index.ts';
import { RunFaults } from '../goals/run-faults.ts';
import { JudgedWaits } from './recovery/judged-waits.ts';
import { checkAfterScenario } from './recovery/scenario-check.ts';
import type { Run } from './run.ts';

export class LoadPhase {
  readonly faults: RunFaults;
  readonly waits: JudgedWaits;
  /** Set if a finding or a limit of the machine has ended the load. */
  end: LoadEnd | undefined;
  readonly #run: Run;
  #fromMs: Ms | undefined;
  #toMs: Ms | undefined;
  /** Set while the phase runs. */
  #stop: ((earlyEnd?: EarlyEnd) => void) | undefined;

  /** `failed`: a scenario has thrown. */
  constructor(run: Run, failed: (error: Error) => void) {
    const { plan, system, workload, clock, nemesis, decisions, activity, readBack, options } = run;
    this.#run = run;
    this.waits = new JudgedWaits(run);
    this.faults = new RunFaults({
      plan,
      system,
      workload,
      clock,
      nemesis,
      decisions,
      activity,
      readBack,
      failed,
      clients: run.scenarioLoad,
      counts: options.counts,
      adviceOnPowerCuts: options.adviceOnPowerCuts,
      isDecided: () => run.isDecided(),
      sentCount: () => run.threads.reduce((sum, thread) => sum + thread.sentCount, 0),
      judgeRecovery: (isSilent) => checkAfterScenario(run, isSilent),
      judgeMajority: (...args) => this.waits.judge(...args),
      awaitsKnownHang: () => run.steps.load.awaitsKnownHang?.() === true,
    });
  }

  get isRunning(): boolean {
    return this.#stop !== undefined;
  }

  /** Whether the run is to skip what is left of its faults. */
  get isCutShort(): boolean {
    return this.end !== undefined || this.#run.interrupted !== undefined;
  }

  /** The time until the time limit, which is negative after it. Undefined unless the phase runs. */
  get leftMs(): Ms | undefined {
    const { plan, clock } = this.#run;
    return this.isRunning ? (this.#fromMs ?? 0) + plan.phases.safetyMs - clock.now() : undefined;
  }

  /** From the start of the load until its last stop. Undefined if it never began. */
  get span(): Span | undefined {
    const { failedCheckAtMs, clock } = this.#run;
    return this.#fromMs === undefined ? undefined : { fromMs: this.#fromMs, toMs: failedCheckAtMs ?? this.#toMs ?? clock.now() };
  }

  /** The clients still send when this returns, and the faults are still active. `measured` goes into the event of the phase. */
  *run(measured: JsonObject): Task {
    const run = this.#run;
    const startClients = (): void => {
      for (const thread of run.threads) thread.start();
    };
    run.enter('safety', measured);
    const earlyEnd = yield* fromCallback<EarlyEnd | undefined>((stop) => {
      this.#stop = stop;
      this.#fromMs = run.clock.now();
      run.readBack.schedule();
      run.steps.load.watchLoad?.();
      this.faults.begin(startClients, () => stop(undefined));
    });
    this.#stop = undefined;
    this.#toMs = run.clock.now();
    this.faults.stop(earlyEnd);
  }

  /** Ends the phase now, if it runs. */
  stopEarly(why: EarlyEnd): void {
    this.#stop?.(why);
  }
}
