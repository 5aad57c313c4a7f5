import {
  askedScenarioOf,
  type CampaignSummary,
  type CheckerResult,
  type CpuUse,
  citedEvent,
  decideRunOutcome,
  defined,
  exitCodes,
  FaultlineError,
  type FaultReport,
  type Finding,
  type Goal,
  type History,
  isBackgroundLatency,
  isClientEvent,
  isJsonObject,
  isKnown,
  type Ms,
  type Outcome,
  openGoals,
  type Plan,
  type RunFigures,
  type RunSummary,
  type RunVerdict,
  restartsNodes,
  SometimesCounts,
  unmatchedKnown,
  whyUndecided,
  withGate,
  worstOutcome,
} from '../../core/index.ts';
import {
  adviceFor,
  anomalyKindOf,
  collectFailedNodes,
  type DeclaredSnapshots,
  describeClientLoss,
  distinctFindings,
  findingsInOrder,
  leadingFinding,
  markKnown,
  nameOfAnomaly,
  orderFindings,
  type StatusLog,
  unseenSyncRemarks,
  weightOf,
  withCircumstances,
} from '../../findings/index.ts';
import { checkerFigures, describeStarvation, explainOutcome } from '../../report/index.ts';
import { fullSpeed } from '../../scenarios/index.ts';
import { excuseStarvation } from '../checks/starvation.ts';
import { recordedEpochName } from '../plan/systems.ts';
import { type IsReadOnly, measureRun, type ServiceRecord } from './figures.ts';
import { nextStepsOf, withSilentCommand } from './next-steps.ts';

interface VerdictInput {
  readonly plan: Plan;
  /** Absent if nothing is stored. */
  readonly dir?: string;
  readonly startedAt: Date;
  /** In the time of the run's world. */
  readonly durationMs: number;
  /** Real time that a simulated run took. */
  readonly wallMs?: number;
  readonly results: Readonly<Record<string, CheckerResult>>;
  readonly history: History;
  readonly faults: readonly FaultReport[];
  readonly isReadOnly?: IsReadOnly;
  readonly service?: ServiceRecord | undefined;
  /** Those of a run that is checked again. */
  readonly earlierFigures?: RunFigures | undefined;
  readonly varied?: RunFigures['varied'];
  readonly earlierResults?: RunVerdict['results'] | undefined;
  readonly goals?: RunSummary['goals'] | undefined;
  readonly scenarios?: RunSummary['scenarios'] | undefined;
  readonly statuses?: StatusLog;
  readonly snapshots?: DeclaredSnapshots;
  readonly isDurabilityAssumed?: boolean;
  readonly reproduce: string;
  /** See `nextStepsOf`. */
  readonly scenarioBase?: string | undefined;
  readonly remarks: readonly string[];
  /** Only for real processes, if the machine reports it. */
  readonly cpu?: CpuUse | undefined;
  readonly starvation?: RunVerdict['starvation'];
  readonly broken?: Error;
  readonly interrupted?: string;
  readonly loadEnd?: RunVerdict['loadEnd'];
  readonly interruption?: RunVerdict['interruption'];
  /** Identifies what happened in a simulated run. */
  readonly digest?: string;
  readonly systemVersion?: string;
  readonly images?: RunSummary['images'];
  readonly restarts?: RunSummary['restarts'];
  readonly sometimes?: RunSummary['sometimes'] | undefined;
}

/**
 * Builds the verdict of a run. A proven violation counts whatever else went wrong; otherwise a failed harness is `broken`. If the system does
 * not promise to survive a fault of the run, or a pause on a busy machine, later findings prove nothing against it, and without earlier ones
 * the run is `inconclusive`.
 */
export function buildVerdict(measured: VerdictInput): RunVerdict {
  const input = excuseStarvation(measured);
  const { plan, broken, loadEnd, interrupted = loadEnd?.reason, starvation } = input;
  const { counted, isExcused } = excuse({ ...input, results: markKnown(input.results, plan) });
  const results = orderFindings(withCircumstances(counted, { ...input, epochName: recordedEpochName(plan) }));
  const reason = broken === undefined ? interrupted : `${broken.message}`;
  const notStarted = broken instanceof FaultlineError && broken.failedNode !== undefined ? [broken.failedNode] : [];
  const failedNodes = collectFailedNodes(results, notStarted);
  const outcome = outcomeWith(results, isExcused, { broken, interrupted });
  const first = leadingFinding(results)?.finding;
  const { dir, scenarioBase } = input;
  const nextSteps = outcome === 'violation' ? nextStepsOf({ plan, first, dir, scenarioBase }) : undefined;
  const goals = withSilentCommand(withAdviceOnEarlyEnd(input.goals ?? [], input), plan, scenarioBase);
  const added = [...unseenSyncRemarks(first, input.faults, plan), ...durabilityRemarks(first, input)];
  if (starvation !== undefined && (outcome === 'inconclusive' || outcome === 'broken')) {
    added.push(`the run was starved: ${describeStarvation(starvation)}`);
  }
  if (loadEnd !== undefined && outcome === 'violation') added.push(`the load ended early: ${loadEnd.reason}`);
  // The remarks of a run that is checked again have them already.
  const remarks = [...input.remarks, ...added.filter((text) => !input.remarks.join().includes(text))];
  return {
    format: 1,
    plan: plan.name,
    build: plan.build,
    startedAt: input.startedAt.toISOString(),
    durationMs: input.durationMs,
    ...defined({ wallMs: input.wallMs, dir }),
    seed: plan.seed,
    outcome,
    checkers: Object.fromEntries(
      Object.entries(results).map(([name, { verdict, reason: why, reasons }]) => [name, { verdict, ...defined({ reason: why, reasons }) }]),
    ),
    ops: countOperations(input.history),
    faults: input.faults,
    goals,
    scenarios: input.scenarios ?? [],
    ...defined({ onlyScenario: askedScenarioOf(plan) }),
    reproduce: input.reproduce,
    ...defined({ nextSteps }),
    results,
    ...listFindings(results, outcome, input),
    ...defined({ reason, starvation, loadEnd, interruption: input.interruption }),
    ...(broken === undefined ? {} : { code: broken instanceof FaultlineError ? broken.code : 'harness-failed' }),
    ...(failedNodes.length === 0 ? {} : { failedNodes }),
    ...(remarks.length === 0 ? {} : { note: remarks.join('\n') }),
    // An interrupted load is incomplete, so it has no figures.
    ...(reason === undefined ? { figures: figuresOf(input, results) } : {}),
    ...defined({
      digest: input.digest,
      systemVersion: input.systemVersion,
      images: input.images,
      restarts: input.restarts,
      sometimes: input.sometimes,
    }),
  };
}

/** A goal that a whole run might have met needs no other advice. */
function withAdviceOnEarlyEnd(goals: readonly Goal[], { interrupted, loadEnd }: VerdictInput): readonly Goal[] {
  if (interrupted === undefined && loadEnd === undefined) return goals;
  const cutShort = openGoals(goals);
  const advice =
    loadEnd === undefined ? 'Let the run finish' : 'Let the load run to its end: raise the limit that ended it, or shorten the time limit';
  return goals.map((goal) => (cutShort.includes(goal) ? { ...goal, advice } : goal));
}

/** The author of a system that lives in memory may not know why all its nodes were stopped before the first finding. */
function durabilityRemarks(first: Finding | undefined, { isDurabilityAssumed, faults, plan }: VerdictInput): string[] {
  const foundAtMs = first?.when?.toMs;
  if (isDurabilityAssumed !== true || foundAtMs === undefined || plan.aims?.scenarioFaults?.includes('kill-all') !== true) return [];
  const outage = faults.find(
    ({ kind, target, beganAtMs = Infinity }) => restartsNodes(kind) && target.length === plan.system.nodes.length && beganAtMs <= foundAtMs,
  );
  if (outage === undefined) return [];
  return [
    `${outage.id} (${outage.kind}) stopped all nodes, because a checker implies \`durable: true\`. If the data is only in memory, declare \`durable: false\``,
  ];
}

/** Findings outside of what the system promises do not count, and are not listed. */
function listFindings(results: Results, outcome: Outcome, { plan, faults }: VerdictInput): Pick<RunSummary, 'findings' | 'unmatched'> {
  const findings = distinctFindings(results, plan).filter((finding) => outcome === 'violation' || isKnown(finding));
  // Such a run lacks the faults that a known bug may need, so it does not suggest that the bug is fixed.
  const lacksFaults = faults.length === 0 || plan.isShrunk === true || plan.aims?.kind === 'sequence';
  const unmatched = outcome === 'broken' || lacksFaults ? [] : unmatchedKnown(plan.known ?? [], findings);
  return { ...(findings.length > 0 && { findings }), ...(unmatched.length > 0 && { unmatched }) };
}

function figuresOf(input: VerdictInput, results: VerdictInput['results']): RunFigures {
  const { plan, cpu, scenarios = [], earlierFigures } = input;
  const liftsRate = plan.aims?.allowsFullSpeed === true && plan.aims.kind === 'rounds';
  const atFullSpeed = liftsRate ? scenarios.find(({ scenario }) => scenario === fullSpeed.name)?.spans : undefined;
  const background = new Set(plan.faults.flatMap(({ id, kind }) => (kind === 'delay' && isBackgroundLatency(plan, id) ? [id] : [])));
  const figures = measureRun({ ...input, results, ratePerSecond: plan.load.ratePerSecond, atFullSpeed, background });
  const ofCheckers = checkerFigures(results);
  return {
    ...figures,
    ...retainedFigures(earlierFigures),
    ...defined({ varied: input.varied ?? earlierFigures?.varied }),
    ...defined({ cpu }),
    ...(Object.keys(ofCheckers).length === 0 ? {} : { ofCheckers }),
  };
}

/** The figures of the load need more than the files of a run. */
function retainedFigures(earlier: RunFigures | undefined): Partial<RunFigures> {
  if (earlier?.downtime === undefined) return {};
  const { rules: _rules, ofCheckers: _ofCheckers, ...ofLoad } = earlier;
  return ofLoad;
}

/** The JSON document for several runs. `unfinished`: outcomes for planned runs that were not carried out. */
export function summarizeAll(verdicts: readonly RunVerdict[], unfinished: readonly Outcome[] = []): CampaignSummary {
  const outcome = worstOutcome([...verdicts.map((verdict) => verdict.outcome), ...unfinished]);
  const broken = verdicts.find((verdict) => verdict.outcome === 'broken');
  const runs = verdicts.map(summarize);
  const counts = new SometimesCounts();
  for (const run of runs) counts.add(run);
  const sometimes = counts.list();
  return {
    ...withGate(outcome, false),
    exitCode: exitCodes[outcome],
    runs,
    ...(sometimes.length === 0 ? {} : { sometimes }),
    ...(broken === undefined ? {} : { error: { code: broken.code ?? 'harness-failed', message: broken.reason ?? 'the harness failed' } }),
  };
}

/** The part of a verdict that the JSON document contains. */
export function summarize(verdict: RunVerdict): RunSummary {
  const { dir, seed, outcome, digest, checkers, ops, faults, reproduce, note, plan, durationMs, figures, failedNodes } = verdict;
  const { headline, lede } = explainOutcome(verdict);
  const loss = verdict.outcome === 'violation' ? describeClientLoss(verdict) : undefined;
  return {
    ...defined({ dir }),
    seed,
    outcome,
    ...defined({
      reason: verdict.reason,
      digest,
      systemVersion: verdict.systemVersion,
      images: verdict.images,
      restarts: verdict.restarts,
    }),
    checkers,
    ops,
    faults,
    goals: verdict.goals,
    scenarios: verdict.scenarios,
    ...defined({ onlyScenario: verdict.onlyScenario }),
    reproduce,
    ...defined({ nextSteps: verdict.nextSteps, note }),
    plan,
    durationMs,
    headline,
    // A pass needs no explanation. Its text would contain counts of evaluated rules, which may differ when the run is checked again.
    ...(verdict.outcome === 'pass' ? {} : { explanation: loss === undefined || lede.includes(loss) ? lede : `${loss} ${lede}` }),
    ...defined({ figures, sometimes: verdict.sometimes }),
    ...(isVacuous(verdict) ? { vacuous: true } : {}),
    ...defined({ failedNodes, noReport: verdict.noReport }),
    ...leadOf(verdict),
    ...defined({ findings: verdict.findings, unmatched: verdict.unmatched }),
  };
}

/** What the suite's gate says about a run. It becomes part of the verdict, so that the run's own page shows it too. */
export type AskGate = (run: RunSummary) => Pick<RunVerdict, 'expected' | 'expectsOther' | 'missedLimits'>;

/** The finding that the headline of a violation is about: for programs, and for grouping runs with the same finding. */
function leadOf({ outcome, results }: RunVerdict): Pick<RunSummary, 'leading'> {
  const lead = outcome === 'violation' ? leadingFinding(results) : undefined;
  if (lead === undefined) return {};
  const { checker, finding } = lead;
  const names = anomalyNamesOf(finding);
  const { title, rank } = finding.about ?? {};
  const advice = adviceFor(finding);
  return {
    leading: {
      checker,
      rule: finding.rule,
      ...names,
      ...borrowedName(names, results),
      ...defined({ title, rank, advice }),
      ...defined({ when: finding.when, scenarios: finding.scenarios }),
    },
  };
}

type AnomalyNames = Pick<NonNullable<RunSummary['leading']>, 'kind' | 'anomaly' | 'borrowed'>;

function anomalyNamesOf(finding: Finding): AnomalyNames {
  const kind = anomalyKindOf(finding);
  return defined({ kind, anomaly: kind === undefined ? nameOfAnomaly(finding) : undefined });
}

/** Scripts ask `leading` for the anomaly of a run, also if the earliest finding is only its cause. */
function borrowedName(own: AnomalyNames, results: Results): AnomalyNames {
  const [worst = {}] = findingsInOrder(results)
    .filter(({ checker, finding }) => results[checker]?.verdict === 'invalid' && !isKnown(finding))
    .toSorted((a, b) => weightOf(a.finding) - weightOf(b.finding))
    .map(({ finding }) => anomalyNamesOf(finding))
    .filter(({ kind, anomaly }) => (kind ?? anomaly) !== undefined);
  if (own.kind !== undefined) return {};
  if (worst.kind !== undefined) return { kind: worst.kind, borrowed: 'kind' };
  return own.anomaly === undefined && worst.anomaly !== undefined ? { anomaly: worst.anomaly, borrowed: 'anomaly' } : {};
}

/** Whether the run is inconclusive only because too little happened. */
function isVacuous({ outcome, results, reason }: RunVerdict): boolean {
  const unknown = Object.entries(results).filter(([, result]) => whyUndecided(result) !== undefined);
  return outcome === 'inconclusive' && reason === undefined && unknown.length === 1 && unknown[0]?.[0] === 'vacuity';
}

/** When the first thing began that the system does not promise to survive; infinite if there was none. */
function excusedFrom({ faults, history }: Pick<VerdictInput, 'faults' | 'history'>): Ms {
  const faultsMs = faults.flatMap(({ isOutside, beganAtMs = 0 }) => (isOutside === true ? [beganAtMs] : []));
  const lags = history.filter(({ f }) => f === 'lag');
  const lagsMs = lags.flatMap(({ value }) => (isJsonObject(value) && value['isOutside'] === true ? [Number(value['fromMs'])] : []));
  return Math.min(...faultsMs, ...lagsMs);
}

/**
 * Finds out which results count. If a client saw something wrong or a node crashed before the system was excused, only that counts. Otherwise `isExcused` is
 * true, and all findings are kept to explain the run.
 */
function excuse(input: VerdictInput): { readonly counted: Results; readonly isExcused: boolean } {
  const { results, history } = input;
  const fromMs = excusedFrom(input);
  if (!Number.isFinite(fromMs)) return { counted: results, isExcused: false };
  const isEarly = (finding: Finding): boolean => {
    const events = datingEvents(finding);
    return events.length > 0 && events.every((index) => (citedEvent(history, index)?.time ?? Number.POSITIVE_INFINITY) / 1e6 < fromMs);
  };
  if (!Object.values(results).some(({ findings }) => findings.some((each) => isEarly(each) && !isKnown(each))))
    return { counted: results, isExcused: true };
  const reason = 'what it found came after a fault that the system does not promise to survive';
  const counted = Object.entries(results).map(([name, result]): [string, CheckerResult] => {
    const findings = result.findings.filter(isEarly);
    const isLate = result.verdict === 'invalid' && findings.length === 0;
    return [name, { ...result, findings, ...(isLate ? { verdict: 'unknown', reason } : {}) }];
  });
  return { counted: Object.fromEntries(counted), isExcused: false };
}

/** The events that date a finding. A crash has its own in its evidence. */
function datingEvents({ events = [], rule, evidence }: Finding): readonly number[] {
  const ofDeath = rule === 'node-died' ? evidence?.['event'] : undefined;
  return typeof ofDeath === 'number' ? [ofDeath] : events;
}

interface Ending {
  readonly broken: Error | undefined;
  readonly interrupted: string | undefined;
}

function outcomeWith(results: Results, isExcused: boolean, { broken, interrupted }: Ending): Outcome {
  const outcome = decideRunOutcome(Object.values(results));
  if (outcome === 'violation' && !isExcused) return outcome;
  if (broken !== undefined) return 'broken';
  return interrupted === undefined && outcome !== 'violation' ? outcome : 'inconclusive';
}

function countOperations(history: History): { ok: number; fail: number; info: number } {
  const open = new Set<number>();
  const ops = { ok: 0, fail: 0, info: 0 };
  for (const event of history) {
    if (!isClientEvent(event)) continue;
    if (event.type === 'invoke') open.add(event.process);
    else {
      open.delete(event.process);
      ops[event.type] += 1;
    }
  }
  // Operations without an answer: their effect is unknown.
  ops.info += open.size;
  return ops;
}

type Results = Readonly<Record<string, CheckerResult>>;
