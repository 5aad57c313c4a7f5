import { statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, relative } from 'node:path';
import {
  badInput,
  type CheckerResult,
  type ConsistencyLevel,
  defined,
  type FaultKind,
  FaultlineError,
  type FaultReport,
  type FaultState,
  type Finding,
  type History,
  type HistoryEvent,
  isJsonObject,
  isKeyLevel,
  type JsonObject,
  type KeyLevel,
  messageOf,
  nodesWithJobs,
  type Plan,
  parseConsistency,
  type ResolvedSystem,
  type RunVerdict,
  type TraceItem,
  type Workload,
  worldNamed,
} from '../core/index.ts';
import { quote } from '../report/index.ts';
import { findingShape, type Secrets, verdictShape } from '../secrets/index.ts';
import { openRun, parseRunName, type RunReader, runFiles, writeAtomically } from '../store/index.ts';
import { parsePlan } from '../suite/index.ts';
import { guardWorkload } from '../system/resolve.ts';
import { doubts } from './checks/discount.ts';
import { openCheckers, withRules } from './checks/open-checkers.ts';
import { judgeGoals } from './goals/goal.ts';
import { runGoals } from './goals/run-goals.ts';
import { isUnavailable } from './phases/unavailable.ts';
import { atNamedLevel } from './plan/key-level.ts';
import {
  builtInSystems,
  checkersFor,
  chooseCheckers,
  recordedEpochName,
  recordedWorkload,
  tracedOf,
  transactionNames,
  workloadNamed,
} from './plan/systems.ts';
import { secretsOf } from './record/declarations.ts';
import { inOrderOfTime } from './record/merged-traces.ts';
import { storedScenarioBase } from './record/next-steps.ts';
import { RunRecord } from './record/run-record.ts';
import { buildVerdict } from './record/verdict.ts';
import { buildReport } from './record/write-report.ts';
import { hadNoCluster } from './skipped-run.ts';

interface RecheckOptions {
  /** Used instead of the plan's checkers. */
  readonly checkers?: readonly string[];
  readonly budgetMs?: number;
  /** Used instead of the level that the system promised. */
  readonly consistency?: ConsistencyLevel | KeyLevel;
  /** The run's own system, if its module is loaded: the module's checkers then run again. Absent: their results from the run are kept. */
  readonly system?: ResolvedSystem;
}

/**
 * Checks a recorded run again from its files. What only the run itself knew (convergence, faults) comes from its verdict, if it has one.
 */
export function recheckRun(dir: string, options: RecheckOptions = {}): RunVerdict {
  const reader = openRun(dir, parsePlan);
  const { system } = options;
  const { workload } = reader.plan;
  const level = options.consistency;
  const isOfKeys = level !== undefined && isKeyLevel(level) && workload.consistency === undefined && options.checkers === undefined;
  const consistency = level === undefined || isOfKeys ? undefined : parseConsistency(level, 'check: --consistency');
  if (consistency !== undefined && workload.consistency === undefined && options.checkers === undefined)
    throw badInput(
      'unused-option',
      `expected a run whose transactions are checked against a level, got one of the workload ${workload.name}`,
      { file: dir },
    );
  const checkers = isOfKeys
    ? atNamedLevel(reader.plan.checkers, level, { ...workload, ...recordedWorkload(reader.plan) })
    : reader.plan.checkers;
  const plan = { ...reader.plan, checkers, workload: { ...workload, ...defined({ consistency }) } };
  const names = options.checkers ?? plan.checkers;
  const earlier = reader.verdict();
  if (earlier !== undefined && hadNoCluster(earlier)) return { ...earlier, dir: reader.dir };
  const secrets = secretsOf(plan, system);
  // Only the run itself knew when a resource ran out or a fault failed.
  const isKept = (name: string): boolean =>
    Object.values(doubts).some((doubt) => doubt === earlier?.results[name]?.reason) || (system === undefined && needsModule(name, plan));
  const limits = options.budgetMs === undefined ? plan.limits : { ...plan.limits, checkerBudgetMs: options.budgetMs };
  const anew = names.filter((name) => !isKept(name));
  const record = openRecord({ ...plan, limits }, anew, system, secrets);
  try {
    feedRecord(record, reader);
    const lacksTrace = (name: string): boolean => earlier?.discarded === true && record.checkersOfTraces.includes(name);
    const verdict = judgeRecord({ reader, plan, earlier, record, names, system, isKept: (name) => isKept(name) || lacksTrace(name) });
    return secrets.maskValue(verdict, verdictShape);
  } finally {
    record.close();
  }
}

interface Recheck {
  readonly reader: RunReader;
  readonly plan: Plan;
  readonly earlier: RunVerdict | undefined;
  readonly record: RunRecord;
  /** Of the checkers. */
  readonly names: readonly string[];
  readonly system: ResolvedSystem | undefined;
  /** Whether a checker cannot run again, so that its result from the run counts. */
  readonly isKept: (name: string) => boolean;
}

function judgeRecord({ reader, plan, earlier, record, names, system, isKept }: Recheck): RunVerdict {
  const checked = record.checkerResults();
  for (const warning of reader.warnings) process.stderr.write(`faultline: ${warning}\n`);
  const kept = (name: string): Record<string, CheckerResult> => {
    const result = earlier?.results[name];
    const reason = earlier?.discarded === true ? tracesDiscarded : notEnded;
    return { [name]: result ?? { verdict: 'unknown', reason, findings: [] } };
  };
  const results = Object.assign({}, ...names.map((name) => (isKept(name) ? kept(name) : { [name]: checked[name] })));
  const brokenOff = earlier === undefined ? readBrokenOff(reader.dir, plan, record.history) : undefined;
  const faults: readonly FaultReport[] = earlier?.faults ?? brokenOff?.faults ?? [];
  const unavailable = isUnavailable(earlier?.results['liveness']);
  // Only the run itself saw the links. If it has stored no goals, it has just those that follow from its history.
  const storedGoals = earlier?.goals ?? [];
  const goals = storedGoals.length > 0 ? storedGoals : runGoals(plan, faults, record.counts, unavailable, record.history);
  // Only the module knows which answers of its workload carry values, so without the module the recorded result is kept.
  const recorded = plan.workload.readOnly === undefined || system !== undefined ? undefined : earlier?.results['vacuity'];
  const vacuity = brokenOff?.vacuity ?? recorded ?? judgeGoals(goals, faults, record.counts.okDuringFaults);
  // Only the run itself knew what its system declares, and which findings a failed fault discounts.
  if (earlier === undefined) record.assertions.logs(reader.dir, nodesWithJobs(plan.system));
  const assertions = earlier === undefined ? record.assertions.result() : earlier.results['assertions'];
  // An attached run that cannot see its processes has no such check.
  const isBlind = earlier !== undefined && earlier.results['crashes'] === undefined && !worldNamed(plan.world).startsNodes;
  const crashes = isBlind ? {} : kept('crashes');
  const ofTraces = earlier?.discarded === true ? record.checkersOfTraces.filter((name) => name in earlier.results) : [];
  const keptRemarks = ofTraces.length === 0 ? [] : [`${ofTraces.join(', ')} did not run again: ${tracesDiscarded}`];
  return buildVerdict({
    plan,
    dir: reader.dir,
    startedAt: earlier === undefined ? (brokenOff?.startedAt ?? new Date()) : new Date(earlier.startedAt),
    durationMs: earlier?.durationMs ?? brokenOff?.durationMs ?? 0,
    ...defined({ wallMs: earlier?.wallMs, cpu: earlier?.figures?.cpu, starvation: earlier?.starvation }),
    results: { ...results, ...kept('liveness'), ...crashes, ...defined({ trace: earlier?.results['trace'], assertions }), vacuity },
    history: record.history,
    faults,
    goals: storedGoals,
    scenarios: earlier?.scenarios,
    earlierFigures: earlier?.figures,
    earlierResults: earlier?.results,
    statuses: record.statuses,
    reproduce: earlier?.reproduce ?? `npx faultline run ${quote(fromHere(join(reader.dir, 'plan.json')))}`,
    scenarioBase: storedScenarioBase(earlier?.nextSteps),
    remarks: [...(earlier?.note === undefined ? [] : [earlier.note]), ...reader.warnings, ...keptRemarks],
    ...(earlier === undefined ? { interrupted: notEnded } : { loadEnd: earlier.loadEnd }),
    // What happened does not change when the run is checked again.
    ...defined({ digest: earlier?.digest, systemVersion: earlier?.systemVersion, images: earlier?.images, sometimes: earlier?.sometimes }),
    ...(earlier?.outcome === 'broken'
      ? {
          broken: new FaultlineError(earlier.code ?? 'harness-failed', earlier.reason ?? 'the harness failed', {
            failedNode: earlier.failedNodes?.[0],
          }),
        }
      : {}),
  });
}

/** Whether this checker, or its model, comes from the run's module. Without the module, its result from the run is kept. */
function needsModule(name: string, plan: Plan): boolean {
  if (plan.system.from === undefined || !plan.checkers.includes(name)) return false;
  // A plan has a level if the checker of this name is Faultline's.
  if (transactionNames.includes(name)) return plan.workload.consistency === undefined;
  // A module may have its own checker of this name, and its plan does not say so.
  if (name === 'watch') return true;
  return !checkersFor().has(name) || (name === 'linearizability' && recordedWorkload(plan)?.model === undefined);
}

/** Rebuilds report.html and returns its path. A run without a verdict is checked first. */
export function rebuildReport(dir: string): string {
  const reader = openRun(dir, parsePlan);
  const verdict = withKnownRules(reader.verdict() ?? recheckRun(dir));
  const file = join(reader.dir, 'report.html');
  const html = buildReport({ plan: reader.plan, verdict, history: reader.history(), reader });
  try {
    writeAtomically(file, html);
  } catch (error) {
    throw new FaultlineError('results-unwritable', `cannot write ${file}: ${messageOf(error)}`);
  }
  return file;
}

/** Adds the current descriptions of rules to a verdict that is older than these descriptions. */
function withKnownRules(verdict: RunVerdict): RunVerdict {
  const results = Object.entries(verdict.results).map(([name, result]): [string, CheckerResult] => [
    name,
    result.rules === undefined ? withRules(result, checkersFor().get(name)?.rules) : result,
  ]);
  return { ...verdict, results: Object.fromEntries(results) };
}

/** The path relative to the working folder, or unchanged if it is outside. */
function fromHere(path: string): string {
  const short = relative(process.cwd(), path);
  return short.startsWith('..') ? path : short;
}

function openRecord(plan: Plan, names: readonly string[], system: ResolvedSystem | undefined, secrets: Secrets): RunRecord {
  const workload = system === undefined ? recordedWorkload(plan) : guardedWorkload(plan, system);
  const checkers = chooseCheckers(names, system ?? (plan.system.from === undefined ? builtInSystems.get(plan.system.name) : undefined));
  const traced = tracedOf(plan);
  if (workload === undefined) throw badInput('unknown-workload', `the plan's workload "${plan.workload.name}" is not known here`);
  if (traced === undefined) throw badInput('unknown-system', `the plan's system "${plan.system.name}" is not known here`);
  // The run's folder may be read-only.
  return new RunRecord({ plan, workload, traced, checkers, secrets, spillDir: tmpdir() });
}

/** Passes a run's stored events and traces to the checkers. */
function feedRecord(record: RunRecord, reader: RunReader): void {
  for (const event of reader.history()) record.event(event);
  for (const item of worldNamed(reader.plan.world).oneClock ? inOrderOfTime(reader) : reader.trace()) record.trace(item);
  for (const observation of reader.observations() ?? []) record.observation(observation);
}

/** An error in a user's workload ends the check, with the name of the module and of its function. */
function guardedWorkload({ workload, system: { from } }: Plan, system: ResolvedSystem): Workload {
  const named = workloadNamed(workload.name, system);
  if (from === undefined) return named;
  return guardWorkload(named, from, (error) => {
    throw error;
  });
}

/**
 * Checks a run of another process while it goes on. Uses only those checkers of the plan that report findings at once: the others report at
 * the end, and an observer does not wait for that. Undefined if the plan is not known here.
 */
export function watchRun(
  planText: string,
  found: (checker: string, finding: Finding) => void,
):
  | { readonly checkers: readonly string[]; readonly epochName: string; history(event: HistoryEvent): void; trace(item: TraceItem): void }
  | undefined {
  try {
    const plan = parsePlan(planText, 'plan.json');
    const workload = recordedWorkload(plan);
    const traced = tracedOf(plan);
    if (workload === undefined || traced === undefined) return undefined;
    const early = [...checkersFor().values()].filter(({ name, reportsEarly }) => reportsEarly === true && plan.checkers.includes(name));
    const secrets = secretsOf(plan);
    const show = (checker: string, finding: Finding): void => found(checker, secrets.maskValue(finding, findingShape));
    const checkers = openCheckers({ plan, model: workload.model, traced, checkers: early, found: show });
    return {
      checkers: early.map(({ name }) => name),
      epochName: recordedEpochName(plan),
      history: (event) => checkers.history(event),
      trace: (item) => checkers.trace(item),
    };
  } catch {
    return undefined;
  }
}

/** The reason for missing results of a run without a verdict: its process was ended. */
const notEnded = 'the run did not come to its end';

const tracesDiscarded = 'the run has passed, so its traces were removed (traces: retain-on-failure)';

interface BrokenOff {
  readonly startedAt: Date;
  readonly durationMs: number;
  readonly faults: readonly FaultReport[];
  readonly vacuity: CheckerResult;
}

/** Reads from the folder of an interrupted run when it began, how far it came, and what happened to its faults until then. */
export function readBrokenOff(dir: string, plan: Plan, history: History): BrokenOff {
  return {
    startedAt: parseRunName(basename(dir))?.startedAt ?? statSync(join(dir, runFiles.plan)).mtime,
    durationMs: Math.round((history.at(-1)?.time ?? 0) / 1e6),
    faults: faultsSoFar(plan, history),
    vacuity: { verdict: 'unknown', reason: `${notEnded}: what it would have shown is not known`, findings: [] },
  };
}

/** The faults of the schedule, in its order, followed by those that the run had added, and those of the majority phase. */
function faultsSoFar(plan: Plan, history: History): FaultReport[] {
  const begins = eventsById(history, 'fault-begin');
  const ends = eventsById(history, 'fault-end');
  const scheduled = plan.faults.map(({ id, kind }) => rebuildFaultReport(id, kind, begins.get(id), ends.get(id)));
  const others = [...begins].filter(([id]) => !plan.faults.some((fault) => fault.id === id));
  return [
    ...scheduled,
    ...others.map(([id, begin]) => ({
      ...rebuildFaultReport(id, begin.value['kind'] as FaultKind, begin, ends.get(id)),
      ...(id.startsWith('core-') && { ofCore: true as const }),
    })),
  ];
}

interface FaultEvent {
  readonly atMs: number;
  readonly value: JsonObject;
}

function eventsById(history: History, name: 'fault-begin' | 'fault-end'): Map<string, FaultEvent> {
  const events = new Map<string, FaultEvent>();
  for (const { f, time, value } of history)
    if (f === name && isJsonObject(value) && typeof value['id'] === 'string') events.set(value['id'], { atMs: time / 1e6, value });
  return events;
}

function rebuildFaultReport(id: string, kind: FaultKind, begin: FaultEvent | undefined, end: FaultEvent | undefined): FaultReport {
  const target = (begin?.value['target'] ?? []) as FaultReport['target'];
  const known = { id, kind, target, ...(begin === undefined ? {} : { beganAtMs: begin.atMs }) };
  if (end !== undefined) {
    const { state, effect, reason } = end.value;
    return {
      ...known,
      state: state as FaultState,
      ...(begin === undefined ? {} : { endedAtMs: end.atMs }),
      ...defined({ effect }),
      ...(typeof reason === 'string' ? { reason } : {}),
    };
  }
  const reason =
    begin === undefined ? 'the run broke off before it began' : 'the run broke off while it was at work, before its effect was known';
  return { ...known, state: 'missing', reason };
}
