import {
  type CampaignSummary,
  defined,
  FaultlineError,
  type Finding,
  type GatedEntry,
  type Outcome,
  type RunSummary,
  type RunVerdict,
  worldNamed,
} from '../core/index.ts';
import { plural } from '../report/index.ts';
import type { Expansion } from '../run/index.ts';
import {
  buildVerdict,
  catchingUncaught,
  inNewTask,
  type LocalRunOptions,
  printWarning,
  type RunProgress,
  requireEnvironment,
  runLocally,
  Secrets,
  simulateRun,
  summarize,
} from '../run/index.ts';
import { type Campaign, describeLeftRuns } from './campaign-record.ts';
import { checkCampaign, Gate } from './gate/index.ts';

export interface CampaignOptions {
  readonly runs: readonly PlannedRun[];
  readonly root: string;
  /** A run on real processes ends at the first certain finding. A simulated run always continues to its end, so that it can be replayed. */
  readonly stopOnViolation: boolean;
  /** Ends the campaign after this many runs that did not pass. */
  readonly bail?: number;
  /** What a suite requires of its entries in addition to "no violation". */
  readonly gated?: readonly GatedEntry[];
  /** Environment variables for every node's process, by name. */
  readonly environment?: Readonly<Record<string, string>>;
  readonly keepRunning?: LocalRunOptions['keepRunning'];
  /** Receives all runs so far: once before the first run, after all checks that can refuse the campaign, and then after each run. */
  readonly keep?: (runs: readonly RunSummary[]) => void;
  readonly observer: CampaignObserver;
}

export interface PlannedRun {
  readonly expansion: Expansion;
  /** The one command that repeats the run, given its folder. */
  readonly reproduce: (dir: string | undefined) => string;
}

/** Receives what happens in a campaign, to show it to people. */
export interface CampaignObserver {
  /** The folder of a simulated run is unknown until the run has ended. */
  started(expansion: Expansion, dir: string | undefined, position: { readonly number: number; readonly count: number }): void;
  found(checker: string, finding: Finding): void;
  running(control: { progress(): RunProgress; interrupt(why: string): void }): void;
  /** The harness failed outside of any run. */
  failed(message: string): void;
  /** The verdict has `expected` if the suite expects its violation. */
  ended(verdict: RunVerdict): void;
  /** Whether the campaign was interrupted. Called between runs. */
  interrupted(): boolean;
}

/**
 * Carries out plans one after the other, each in its world, and checks each run by itself. The worst outcome is the campaign's. Other
 * requirements of the suite are checked over all runs. Throws bad input if a value for `--env` is missing that a plan needs.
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
  return await catchingUncaught(modules, reportUncaught, () => carryOutRuns(options, uncaught));
}

/** `uncaught`: errors that belong to no run. More may be added while the runs are carried out. */
async function carryOutRuns(options: CampaignOptions, uncaught: readonly FaultlineError[]): Promise<Campaign> {
  const { observer, runs: planned, bail = Number.POSITIVE_INFINITY } = options;
  const gate = new Gate(options.gated ?? []);
  const runs: RunSummary[] = [];
  options.keep?.(runs);
  const outcomes: Outcome[] = [];
  let error: CampaignSummary['error'];
  let stopReason: string | undefined;
  for (const [index, run] of planned.entries()) {
    // A simulated run blocks the thread, so signals are handled between runs.
    await new Promise((resolve) => setImmediate(resolve));
    if (observer.interrupted()) stopReason = 'it was interrupted';
    else if (outcomes.filter((outcome) => outcome !== 'pass').length >= bail)
      stopReason = `it ended after ${plural(bail, 'run')} that did not pass (--bail)`;
    else if (options.stopOnViolation && outcomes.includes('violation'))
      stopReason = 'it ended at the first violation (--stop-on-violation)';
    if (stopReason !== undefined) break;
    let verdict: RunVerdict;
    try {
      verdict = await carryOutRun(run, { number: index + 1, count: planned.length }, gate, options);
    } catch (failure) {
      // Before the first result, the error is thrown as it is. Later it must not hide what other runs have shown.
      if (runs.length === 0) throw failure;
      verdict = verdictOfUnstarted(run, failure, new Secrets(options.environment ?? {}));
      stopReason = `${verdict.plan} seed ${verdict.seed} could not be carried out`;
    }
    const checked = gate.add(summarize(verdict));
    runs.push(checked.run);
    options.keep?.(runs);
    outcomes.push(checked.outcome);
    if (verdict.outcome === 'broken') error ??= { code: verdict.code ?? 'harness-failed', message: verdict.reason ?? 'the harness failed' };
    observer.ended(verdict);
    if (stopReason !== undefined) break;
  }
  // Runs that were left out prove nothing.
  const left = planned.slice(runs.length).map(({ expansion: { plan } }) => ({ plan: plan.name, seed: plan.seed }));
  const [failure] = uncaught;
  if (failure !== undefined) error ??= { code: failure.code, message: failure.message };
  const result = checkCampaign(gate, [
    ...outcomes,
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

/** The verdict of a run that could not begin, because its folder could not be created. */
function verdictOfUnstarted({ expansion: { plan }, reproduce }: PlannedRun, failure: unknown, secrets: Secrets): RunVerdict {
  return buildVerdict({
    plan,
    startedAt: new Date(),
    durationMs: 0,
    results: {},
    history: [],
    faults: [],
    reproduce: reproduce(undefined),
    remarks: [],
    broken: new FaultlineError(
      failure instanceof FaultlineError ? failure.code : 'harness-failed',
      secrets.mask(failure instanceof Error ? failure.message : String(failure)),
    ),
  });
}

async function carryOutRun(
  { expansion, reproduce }: PlannedRun,
  position: { readonly number: number; readonly count: number },
  gate: Gate,
  { root, stopOnViolation, keepRunning, observer, environment }: CampaignOptions,
): Promise<RunVerdict> {
  const isExpected = (run: RunSummary): boolean => gate.isExpected(run);
  if (!worldNamed(expansion.plan.world).realProcesses) {
    observer.started(expansion, undefined, position);
    return await inNewTask(expansion.system, () => simulateRun({ expansion, root, reproduce, isExpected, warn: printWarning }).verdict);
  }
  return await runLocally({
    ...expansion,
    root,
    reproduce,
    stopOnViolation,
    isExpected,
    ...defined({ environment, keepRunning }),
    started: (dir) => observer.started(expansion, dir, position),
    found: (checker, finding) => observer.found(checker, finding),
    control: (control) => observer.running(control),
  });
}
