import {
  brief,
  defined,
  FaultlineError,
  type FaultReport,
  type HistoryEvent,
  monotonicStartOf,
  type Plan,
  type RunFigures,
  type RunSummary,
  type RunVerdict,
  type Systems,
  storedDataGoals,
} from '../../core/index.ts';
import { leadingFinding } from '../../findings/index.ts';
import { explainFailure } from '../../report/index.ts';
import type { Expansion, SimulatedRun } from '../../run/index.ts';
import { builtInSystems, openCheckers, simulateInterruptibly, simulateRun, summarize } from '../../run/index.ts';
import { removeRuns } from '../../store/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import { drawPlan, type ExploreStrategy, type Fixed, type SeedStrategies, strategyOfSeed, variationOf } from '../explore/index.ts';

/** What a campaign runs, as plain data that can be sent to threads. */
export interface SimSubject {
  /** At least one. A suite may have several. */
  readonly entries: readonly SuiteEntry[];
  /** One for all runs, or an item for each entry. */
  readonly strategy: ExploreStrategy | readonly SeedStrategies[];
  /** What the user has fixed. It is never drawn. */
  readonly fixed: Fixed;
  /** Ends a run at its first certain finding, and sets `earliest` in its result. */
  readonly stopOnViolation?: boolean;
  /** After a violation, the same plan runs with this many other seeds, to see how much depends on chance. Default: 0. */
  readonly repeats?: number;
}

/** One run of a campaign: a seed of one of the subject's entries. */
export interface SimJob {
  readonly seed: number;
  /** Index into the subject's entries. */
  readonly entry: number;
}

/** Runs seeds of a subject, in the main thread or in a worker. */
export class SeedRunner {
  readonly #subject: SimSubject;
  readonly #systems: Systems;

  constructor(subject: SimSubject, systems: Systems = builtInSystems) {
    this.#subject = subject;
    this.#systems = systems;
  }

  /** Throws `FaultlineError` for an entry that cannot run, so that this is reported once, and not for each seed. */
  requireRunnable(seed: number): void {
    for (const entry of this.#subject.entries.keys()) this.expand({ seed, entry });
  }

  expand({ entry: index, seed }: SimJob): Expansion {
    const { entries, strategy, fixed } = this.#subject;
    const entry = entries[index];
    const strategies = typeof strategy === 'string' ? { usual: strategy } : strategy[index];
    if (entry === undefined || strategies === undefined) throw new Error(`a campaign of ${entries.length} entries has no entry ${index}`);
    return drawPlan(entry, seed, strategyOfSeed(strategies, seed), fixed, this.#systems);
  }

  /** Any error makes the seed `broken`. Writes no files. */
  run(job: SimJob): SeedResult {
    const startMs = performance.now();
    const { entries, stopOnViolation = false, repeats = 0 } = this.#subject;
    try {
      const expansion = this.expand(job);
      const ran = simulateRun({ expansion, reproduce: () => '', stopOnViolation, varied: this.#variationOf(job, expansion.plan) });
      const result = seedResult(ran.verdict, ran, entries[job.entry]?.gate !== undefined);
      const earliest = stopOnViolation ? earliestFinding(expansion, ran.verdict, ran.history) : undefined;
      const again = earliest === undefined || repeats === 0 ? undefined : countAgain(expansion, repeats);
      return { ...result, ...defined({ earliest, again }), tookMs: performance.now() - startMs };
    } catch (error) {
      return brokenSeed(job.seed, entries[job.entry]?.name ?? '', error);
    }
  }

  /** The limits of a suite are written for its plain seed. Without one, every seed must keep them. */
  #variationOf({ entry: index, seed }: SimJob, plan: Plan): RunFigures['varied'] {
    const { entries, strategy } = this.#subject;
    const entry = entries[index];
    const plainSeed = typeof strategy === 'string' ? undefined : strategy[index]?.plainSeed;
    if (entry === undefined || plainSeed === undefined || seed === plainSeed) return undefined;
    return variationOf(plan, entry);
  }
}

/** How many of `repeats` other seeds violate something with the same plan. */
function countAgain({ plan, ...expansion }: Expansion, repeats: number): number {
  const seeds = Array.from({ length: repeats }, (_, i) => plan.seed + 1 + i);
  const violates = (seed: number): boolean => {
    const { verdict } = simulateRun({ expansion: { ...expansion, plan: { ...plan, seed } }, reproduce: () => '', stopOnViolation: true });
    return verdict.outcome === 'violation';
  };
  return seeds.filter(violates).length;
}

/** Limit of a message in the terminal. The report of a kept run has the whole message. */
const MESSAGE_CHARS_MAX = 2000;

/** What a campaign keeps of one seed: small, plain data that can be sent to threads. */
export interface SeedResult {
  /** Without `dir`. `reproduce` is empty until the campaign sets it. */
  readonly run: RunSummary;
  /** The finding that describes the violation. */
  readonly finding?: SeedFinding;
  /** Only for a violation, with `stopOnViolation`. */
  readonly earliest?: EarliestFinding;
  /** How many of the subject's `repeats` had a violation too. */
  readonly again?: number;
  /** Why the harness failed, if the outcome is `broken`. */
  readonly failure?: { readonly code: string; readonly message: string };
  /** The rules for nodes that were evaluated. Absent if the run was aborted. */
  readonly rules?: readonly string[];
  readonly eventCount: number;
  readonly virtualMs: number;
  /** Real time, with the repeats. Absent if the run threw an error. */
  readonly tookMs?: number;
}

export interface SeedFinding {
  readonly checker: string;
  readonly rule: string;
  readonly message: string;
}

/**
 * The result of a run that has a verdict. Figures are kept only if a gate needs them (`measured`), goals only if the run has dynamic
 * faults or lacks an invariant, and a headline only if it did not pass: a campaign may have a million runs.
 */
function seedResult(
  verdict: RunVerdict,
  { plan, eventCount, virtualMs }: Pick<SimulatedRun, 'plan' | 'eventCount' | 'virtualMs'>,
  measured = false,
): SeedResult {
  const { dir: _, figures, headline, explanation, goals = [], scenarios, ...summary } = summarize(verdict);
  const { outcome, faults } = summary;
  const finding = firstFinding(verdict);
  const keptGoals = plan.aims === undefined ? storedDataGoals(plan.workload) : goals;
  return {
    run: {
      ...summary,
      faults: faults.map(bare),
      ...((plan.aims !== undefined || keptGoals.length > 0) && { goals: keptGoals }),
      ...(summary.onlyScenario === undefined && outcome === 'pass' ? {} : defined({ scenarios })),
      reproduce: '',
      ...(outcome === 'pass' ? {} : defined({ headline })),
      ...(explanation === undefined ? {} : { explanation: cut(explanation) }),
      ...(measured ? defined({ figures }) : {}),
    },
    ...defined({ finding }),
    ...(outcome === 'broken'
      ? { failure: { code: verdict.code ?? 'harness-failed', message: cut(verdict.reason ?? 'the harness failed') } }
      : {}),
    ...(figures === undefined ? {} : { rules: figures.rules }),
    eventCount,
    virtualMs,
  };
}

/** The result of a seed whose run threw an error or ended its worker. */
export function brokenSeed(seed: number, plan: string, error: unknown): SeedResult {
  const code = error instanceof FaultlineError ? error.code : 'harness-failed';
  // An error that is not meant for users is a defect of Faultline, so the stack is shown.
  const message = error instanceof FaultlineError ? error.message : error instanceof Error ? (error.stack ?? error.message) : String(error);
  const { headline, more } = explainFailure({ code, reason: message });
  return {
    run: {
      seed,
      plan,
      outcome: 'broken',
      checkers: {},
      ops: { ok: 0, fail: 0, info: 0 },
      faults: [],
      reproduce: '',
      note: cut(message),
      headline,
      explanation: cut(more),
    },
    failure: { code, message: cut(message) },
    eventCount: 0,
    virtualMs: 0,
  };
}

/** The finding that describes the run. If the checker gave no finding, its reason is used. */
export function firstFinding({ results }: Pick<RunVerdict, 'results'>): SeedFinding | undefined {
  const lead = leadingFinding(results);
  if (lead !== undefined) return { checker: lead.checker, rule: lead.finding.rule, message: cut(lead.finding.message) };
  const [checker, result] = Object.entries(results).find(([, { verdict }]) => verdict === 'invalid') ?? [];
  return checker === undefined ? undefined : { checker, rule: checker, message: cut(result?.reason ?? 'it gave no details') };
}

/** The finding that was certain first, in the time of the run. */
export interface EarliestFinding extends Pick<SeedFinding, 'checker' | 'rule'> {
  /** Whether traces of nodes proved it before a client got a wrong answer. */
  readonly unnoticed: boolean;
}

/**
 * Which checker found the violation of a run first. If traces of nodes prove a finding, the history up to that moment is checked again: the
 * finding was the first only if all answers to clients were right until then.
 */
export function earliestFinding(
  { plan, workload, checkers }: Expansion,
  { results }: Pick<RunVerdict, 'results'>,
  history: readonly HistoryEvent[],
): EarliestFinding | undefined {
  const proven = Object.entries(results).flatMap(([checker, { verdict, findings }]) =>
    findings.flatMap(({ rule, trace = [], events }) => {
      const atMs = Math.max(...trace.map(({ at = Number.NaN }) => at));
      return verdict === 'invalid' && events === undefined && Number.isFinite(atMs) ? [{ checker, rule, atMs }] : [];
    }),
  );
  const [first] = proven.sort((a, b) => a.atMs - b.atMs);
  if (first === undefined) return noticedFinding(results);
  const { checker, rule, atMs } = first;
  const untilNs = (atMs - monotonicStartOf(history)) * 1e6;
  const open = openCheckers({ plan, model: workload.model, traced: false, checkers, found: () => {} });
  for (const event of history) if (event.time <= untilNs) open.history(event);
  return noticedFinding(open.finish()) ?? { checker, rule, unnoticed: true };
}

function noticedFinding(results: RunVerdict['results']): EarliestFinding | undefined {
  const finding = firstFinding({ results });
  return finding === undefined ? undefined : { checker: finding.checker, rule: finding.rule, unnoticed: false };
}

/** Leaves out the evidence, which is stored with the run. */
function bare({ id, kind, target, state }: FaultReport): FaultReport {
  return { id, kind, target, state };
}

function cut(text: string): string {
  return brief(text, MESSAGE_CHARS_MAX);
}

interface KeepOptions {
  readonly expansion: Expansion;
  /** The summary from the campaign. The folder's name ends in its seed. */
  readonly run: RunSummary;
  readonly root: string;
  readonly reproduce: (dir: string | undefined) => string;
  readonly scenarioBase?: string | undefined;
  /** Once this returns a reason, the second run is abandoned, and the seed keeps no folder. */
  readonly whyInterrupt?: () => string | undefined;
}

interface KeptRun {
  readonly run: RunSummary;
  readonly problem?: FaultlineError;
}

/**
 * Runs a failing seed once more, with a folder and a report. Both runs must be identical: otherwise no result of the simulation can be
 * trusted, and the run is `broken` with the code `not-deterministic`. Throws `FaultlineError` for a folder that cannot be written.
 */
export async function keepRun({ run, whyInterrupt, ...options }: KeepOptions): Promise<KeptRun> {
  const { verdict } = await simulateInterruptibly({ ...options, folderSeed: run.seed }, whyInterrupt);
  if (verdict.interruption !== undefined) {
    if (verdict.dir !== undefined) removeRuns(options.root, [verdict.dir]);
    return { run };
  }
  const kept = { ...run, reproduce: verdict.reproduce, ...defined({ dir: verdict.dir, nextSteps: verdict.nextSteps }) };
  if (verdict.digest === run.digest && verdict.outcome === run.outcome) return { run: kept };
  const problem = notDeterministic(run, verdict);
  return { run: { ...kept, outcome: 'broken', note: problem.message }, problem };
}

function notDeterministic(run: RunSummary, verdict: RunVerdict): FaultlineError {
  const message = `Seed ${run.seed} was run twice, with different results: ${show(run)}, then ${show(verdict)}. One plan must give one run: something in the node or in Faultline depends on more than the plan. \`faultline replay\` of the kept run names the first event that differs.`;
  return new FaultlineError('not-deterministic', message);
}

function show({ outcome, digest }: RunSummary): string {
  return `${outcome} with digest ${digest?.slice(0, 16) ?? 'none'}`;
}
