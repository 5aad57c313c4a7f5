import { drawnFaultsMax, type FaultReport, isJsonObject, type Json, type JsonObject, type RunSummary } from '../../../../core/index.ts';
import { ROLE_CHANGES_MAX } from '../../../data/index.ts';
import type { Run } from '../../../story/run.ts';
import {
  countFaultStates,
  describeEffectiveFaults,
  dueFaults,
  evaluatedRules,
  formatCount,
  formatSeconds,
  plural,
  readable,
} from '../../../words/index.ts';

/** Measurements of the checker `performance` for one fault. */
export interface FaultFigures {
  /** The longest time without an `ok` while the fault was active. */
  readonly longestGapMs: number | undefined;
  /** Time from the end of the fault to the first successful write. */
  readonly recoveryMs: number | undefined;
}

/** Measurements by id of the fault; empty if the checker did not run. */
export function faultFigures({ data }: Run): ReadonlyMap<string, FaultFigures> {
  const figures = data.verdict.results['performance']?.data;
  const faults = isJsonObject(figures) ? figures['faults'] : undefined;
  const byId = new Map<string, FaultFigures>();
  for (const fault of Array.isArray(faults) ? (faults as readonly Json[]) : []) {
    if (!isJsonObject(fault) || typeof fault['id'] !== 'string') continue;
    const gap = fault['longestGap'];
    byId.set(fault['id'], {
      longestGapMs: optionalFigure(isJsonObject(gap) ? gap['lengthMs'] : undefined),
      recoveryMs: optionalFigure(fault['recoveryMs']),
    });
  }
  return byId;
}

/** The measurements of a checker that no other part of the page shows: rate and faults are shown elsewhere. */
export function remainingFigures(name: string, data: Json): Json {
  if (name !== 'performance' || !isJsonObject(data)) return data;
  const { okPerSecond: _rate, faults: _faults, ...rest } = data as JsonObject & { okPerSecond?: Json; faults?: Json };
  return rest;
}

function optionalFigure(value: Json | undefined): number | undefined {
  return typeof value === 'number' ? value : undefined;
}

/** The same count as in the headline and the terminal. */
export function describeFaultCount(run: RunSummary): string {
  if (run.faults.length === 0) return 'no faults planned';
  const faults = dueFaults(run);
  const { missing } = countFaultStates(faults);
  return `${describeEffectiveFaults(faults)}${missing === 0 ? '' : `, ${formatCount(missing)} failed`}`;
}

/** `after f2 (partition)` for `after f2`. Scenarios and goals store only the ids of the faults that are their evidence. */
export function explainFaultIds(text: string, faults: readonly FaultReport[]): string {
  return text.replace(/\b[a-z][\w-]*\d\b(?! \()/g, (word) => {
    const kind = faults.find(({ id }) => id === word)?.kind;
    return kind === undefined ? word : `${word} (${kind})`;
  });
}

/** Empty if the operations have no keys. The keys of operations that are left out are not known. */
export function describeKeyCount({ data: { operations } }: Run): string {
  if (operations.keys.length === 0) return '';
  return `${operations.omitted === 0 ? '' : 'at least '}${plural(operations.keys.length, 'key')}`;
}

/** `about 1 in 7`, or `about 80 %`. */
export function describeShare(share: number): string {
  return share > 0.2 ? `about ${Math.floor(share * 100)} %` : `about 1 in ${formatCount(Math.round(1 / share))}`;
}

/** Number of messages that faults cut, delayed, doubled or held, as counted by the faults. */
export function messagesAffected({ data }: Run): number {
  return data.faults.reduce((sum, { effect }) => {
    const affected = isJsonObject(effect) ? effect['affected'] : undefined;
    return sum + (typeof affected === 'number' ? affected : 0);
  }, 0);
}

interface RuleFigures {
  readonly count: number;
  readonly exercised: number;
  /** Rules that were never evaluated. */
  readonly idle: readonly string[];
}

/** Counts the rules of the nodes. A rule that was never evaluated proves nothing, so it does not count as kept. */
export function ruleFigures({ data }: Run): RuleFigures {
  const rules = [...(evaluatedRules(data.verdict.results) ?? [])];
  const exercised = rules.filter(([, count]) => count > 0).length;
  return { count: rules.length, exercised, idle: rules.filter(([, count]) => count === 0).map(([name]) => name) };
}

/** Names and descriptions of everything left out because of the page's limits or by the schedule; empty for most runs. */
export function limitsReached(run: Run): (readonly [string, string])[] {
  const { operations, messages, omitted, nodes, plan, faults, service, lacksTraces = false } = run.data;
  const lastEndMs = faults.reduce((latestMs, { span }) => Math.max(latestMs, span?.toMs ?? 0), 0);
  const rows: (readonly [string, string, boolean])[] = [
    ['no traces', "the run's folder has none, so the page shows no messages and no trace events", lacksTraces],
    [
      'not drawn',
      `${plural(messages.omitted, 'message')} away from findings: the report holds ${formatCount(messages.count)}`,
      messages.omitted > 0,
    ],
    [
      'long texts',
      'longer than 400 characters (keys: 160) are cut and end with their length; the history has the full texts',
      operations.values.some(isCut) || operations.keys.some(isCut),
    ],
    ['left out', describeOmittedOperations(run), operations.omitted > 0],
    [
      'service gaps',
      `${plural(service.omitted, 'period')} without a success left out: the report holds the first ${formatCount(service.quiet.length)}`,
      service.omitted > 0,
    ],
    [
      'texts',
      `${plural(operations.valuesOmitted, 'key or value', 'keys and values')} left out: the report holds no more`,
      operations.valuesOmitted > 0,
    ],
    [
      'trace',
      `${plural(omitted.traceEvents, 'event')} that findings name ${omitted.traceEvents === 1 ? 'is' : 'are'} not shown: the report holds ${formatCount(run.data.traceLines.length)} lines; the nodes' traces have them all`,
      omitted.traceEvents > 0,
    ],
    [
      'roles',
      `${plural(omitted.roleChanges, 'change')} of role or ${readable(run.data.epochName)} left out: after the first ${formatCount(ROLE_CHANGES_MAX)} of a node, only those near findings are shown`,
      omitted.roleChanges > 0,
    ],
    [
      'restarts',
      `${plural(omitted.starts, 'start')} of nodes left out: for these it is not known how long a node was down`,
      omitted.starts > 0,
    ],
    ['nodes', `${plural(omitted.nodes, 'node')} left out: the report draws ${formatCount(nodes.length)}`, omitted.nodes > 0],
    [
      'fault events',
      `${plural(omitted.faultEvents, 'begin or end', 'begins and ends')} of faults, deaths and lags left out: of the later ones, only those near findings are drawn and counted`,
      omitted.faultEvents > 0,
    ],
    [
      'schedule',
      `${plural(plan.faults.length, 'fault')}, as many as a schedule draws: after the last one, at ${formatSeconds(lastEndMs)}, no fault was active`,
      plan.faults.length - (plan.aims?.added.length ?? 0) >= drawnFaultsMax,
    ],
  ];
  return rows.flatMap(([name, text, isReached]) => (isReached ? [[name, text] as const] : []));
}

function describeOmittedOperations({ data: { operations } }: Run): string {
  const { omitted, sampling } = operations;
  if (sampling === undefined) return plural(omitted, 'operation');
  const share = describeShare(sampling.share);
  const kept = sampling.complete.length === 0 ? `${share} of the run's operations` : `all near findings, and ${share} of the others`;
  return `${plural(omitted, 'operation')}: the timeline and its filter have ${kept}. Its rates and latencies are estimates; the row "served" and the counts in tables are exact`;
}

function isCut(text: string): boolean {
  return text.endsWith(' characters)');
}
