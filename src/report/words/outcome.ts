import {
  brief,
  type CheckerResult,
  capitalize,
  type FaultReport,
  formatCount,
  formatDuration,
  formatSeconds,
  hasOnlyKnown,
  isKnown,
  isSkipped,
  type LoadPlan,
  plural,
  type RunVerdict,
  readable,
  STORED_DATA_GOAL_ID,
  type Starvation,
  whyUndecided,
} from '../../core/index.ts';
import {
  describeBeforeDifference,
  describeFinding,
  describeLoss,
  describeViolation,
  findingsInOrder,
  leadingFinding,
  outlineViolation,
  parseConsistencyLevels,
} from '../../findings/index.ts';
import { countFaultStates, describeEffectiveFaults } from './faults.ts';
import { causeOfFailure, explainFailure } from './readable.ts';
import { describeUnchecked } from './rules.ts';
import { whySkipped } from './scenarios.ts';
import { levelLines, summaryLines } from './transactions.ts';

export { formatCount, formatDuration, formatSeconds, plural };

const LEDE_CHARS_MAX = 700;
const HEADLINE_REASON_CHARS_MAX = 160;
/** The beginning of an inconclusive headline. */
export const notDecided = 'Not decided: ';

/** The outcome of a run: a headline, and one or two sentences that help a reader who has never seen the tool. */
export interface OutcomeText {
  readonly headline: string;
  readonly lede: string;
}

export function explainOutcome(verdict: RunVerdict): OutcomeText {
  switch (verdict.outcome) {
    case 'pass':
      return isSkipped(verdict) ? explainSkipped(verdict) : explainPass(verdict);
    case 'violation':
      return explainViolation(verdict);
    case 'inconclusive':
      return explainInconclusive(verdict);
    case 'broken': {
      const { headline, more } = explainFailure(verdict);
      const noResult = causeOfFailure(verdict.code) === 'service' ? 'Nothing was tested.' : 'The run proves nothing about the system.';
      return { headline, lede: more === '' ? noResult : `${withFullStop(more)} ${noResult}` };
    }
    default:
      return verdict.outcome satisfies never;
  }
}

export function nameFaultState(state: FaultReport['state'] | 'unended'): string {
  return state === 'in-force' ? 'active' : state;
}

/** Faults of the schedule, without those of the majority phase, which are always active. */
export function scheduledFaults(faults: readonly FaultReport[]): readonly FaultReport[] {
  return faults.filter(({ ofCore }) => ofCore !== true);
}

/** How often each rule of all checkers was evaluated, by name. Undefined if no checker has rules. */
export function evaluatedRules(results: RunVerdict['results']): ReadonlyMap<string, number> | undefined {
  const counted = Object.values(results).flatMap(({ rules }) => (rules === undefined ? [] : Object.entries(rules)));
  return Object.values(results).some(({ rules }) => rules !== undefined) ? new Map(counted) : undefined;
}

function explainSkipped(verdict: RunVerdict): OutcomeText {
  return { headline: `The scenario ${verdict.onlyScenario?.name} was not tested`, lede: withFullStop(whySkipped(verdict)) };
}

const weakerLevels = [
  {
    checker: 'sequential-consistency',
    name: 'Sequentially consistent',
    claim: "One order of all operations keeps each client's order and explains every answer. Reads may have been stale.",
  },
  {
    checker: 'causal-consistency',
    name: 'Causally consistent',
    claim: 'Each client saw the writes that its operations depend on, and all agree on the order of writes. Reads may have been stale.',
  },
] as const;

function explainPass(verdict: RunVerdict): OutcomeText {
  const { results } = verdict;
  const linearizable = results['linearizability']?.verdict === 'valid';
  const weaker = linearizable ? undefined : weakerLevels.find(({ checker }) => results[checker]?.verdict === 'valid');
  const withRules = Object.values(results).filter(({ rules }) => rules !== undefined);
  const keys = results['linearizability']?.counts?.['keys'];
  // A rule that was never evaluated proves nothing, so it is not counted as kept.
  const rules = [...(evaluatedRules(results)?.values() ?? [])].filter((count) => count > 0);
  const times = rules.reduce((total, count) => total + count, 0);
  const keptRules = rules.length > 0 && withRules.every((result) => result.verdict === 'valid');
  const unchecked = describeUnchecked(results);
  const safe = keptRules && unchecked.length === 0;
  const claims = [
    linearizable
      ? `One order of the operations explains every answer${keys === undefined ? '' : ` for ${plural(keys, 'key')}`}: the history is linearizable.`
      : weaker?.claim,
    ...Object.values(results).flatMap(levelLines),
    ...Object.values(results).flatMap(summaryLines),
    keptRules ? `The nodes violated no rule: ${plural(rules.length, 'rule')} checked, ${plural(times, 'time')} in all.` : undefined,
    ...unchecked.map((line) => `Not checked: ${line}.`),
    `${capitalize(plural(verdict.ops.ok, 'operation'))} succeeded, ${formatCount(verdict.ops.fail)} failed and ${formatCount(verdict.ops.info)} ended unknown, in ${describeDuration(verdict)}${describeActiveFaults(verdict)}.`,
    ...sentencesOfNote(verdict.note),
  ];
  const [levels] = Object.values(results).flatMap((result) => parseConsistencyLevels(result) ?? []);
  const lacksInvariants = verdict.goals.some(({ id }) => id === STORED_DATA_GOAL_ID);
  const plain = results['invariants']?.verdict === 'valid' && !lacksInvariants ? 'The invariants hold' : 'No checker found anything wrong';
  const otherwise = levels === undefined ? plain : `No anomaly that ${levels.consistency} forbids`;
  const ofAnswers = linearizable ? 'Linearizable' : weaker?.name;
  const ofChecks = ofAnswers === undefined ? otherwise : `${ofAnswers}${safe ? ' and safe' : ''}`;
  const knownCount = verdict.findings?.filter(isKnown).length ?? 0;
  const headline = knownCount > 0 ? `Nothing but ${plural(knownCount, 'known finding')}` : ofChecks;
  const faultCount = countFaultStates(verdict.faults).active;
  const underFaults = faultCount === 0 ? '' : ` under ${plural(faultCount, 'fault')}`;
  const extent = [describeScenarioCount(verdict), verdict.faults.length === 0 ? ' without faults' : underFaults];
  return {
    headline: headline + extent.filter((part) => part !== '').join(','),
    lede: claims.filter((claim) => claim !== undefined).join(' '),
  };
}

/** Begins with a blank. The name of a single scenario stands beside the headline. */
function describeScenarioCount({ scenarios, onlyScenario }: RunVerdict): string {
  const tested = new Set(scenarios.filter(({ state, spans }) => state === 'tested' && spans.length > 0).map(({ scenario }) => scenario));
  return tested.size === 0 || onlyScenario !== undefined ? '' : ` in ${plural(tested.size, 'scenario')}`;
}

function explainViolation({ results, reason }: RunVerdict): OutcomeText {
  const outline = outlineViolation(results);
  if (outline === undefined) {
    const [name, result] = Object.entries(results).find(([, each]) => each.verdict === 'invalid' && !hasOnlyKnown(each)) ?? [];
    return { headline: `${name ?? 'A checker'} found a violation`, lede: asSentence(result?.reason ?? reason ?? 'It gave no details') };
  }
  const { first } = outline;
  // The message has whole sentences and is not capitalized: its first word may be the name of a node.
  const message = withFullStop(brief(describeLoss(first.finding) + first.finding.message, LEDE_CHARS_MAX));
  const sentences = [message, ...describeBeforeDifference(first.finding), ...moreFindings(findingsInOrder(results).length)];
  return { headline: describeViolation(outline), lede: sentences.join(' ') };
}

/** `2 more findings.`, without words such as "below", because each output places the sentence elsewhere. */
function moreFindings(count: number): string[] {
  return count < 2 ? [] : [`${capitalize(plural(count - 1, 'more finding'))}.`];
}

function explainInconclusive(verdict: RunVerdict): OutcomeText {
  const excused = leadingFinding(verdict.results)?.finding;
  if (excused !== undefined) {
    const headline = `Outside of what the system promises: ${describeFinding(excused)}`;
    return { headline, lede: [...sentencesOfNote(verdict.note), asSentence(excused.message)].join(' ') };
  }
  const undecided = Object.entries(verdict.results)
    .filter(([, result]) => whyUndecided(result) !== undefined)
    // A run that ended early lacks goals only because of that.
    .filter(([name]) => name !== 'vacuity' || verdict.reason === undefined);
  const withSubject = (name: string, why = ''): string => (name === 'vacuity' ? why : `${subjectOfChecker(name)}: ${why}`);
  const reasons = undecided.map(([name, result]) => withSubject(name, whyUndecided(result)));
  const [first] = undecided.map(([name, result]) => withSubject(name, result.reasons?.[0] ?? whyUndecided(result)));
  if (verdict.reason !== undefined) reasons.unshift(verdict.reason);
  return {
    headline: inconclusiveHeadline(verdict.reason ?? first),
    lede: reasons.length === 0 ? 'No checker gave a reason.' : reasons.map(asSentence).join(' '),
  };
}

/** Has the first sentence or clause of the reason, with a quoted text in one piece. Each output gives the whole reason below. */
export function inconclusiveHeadline(reason = 'not everything could be checked'): string {
  const [first = ''] = /^(?:"[^"\n]*"|(?![.;] |\.$).)*/.exec(reason.replace(provesNothing, '')) ?? [];
  return `${notDecided}${brief(first, HEADLINE_REASON_CHARS_MAX)}`;
}

function describeActiveFaults({ faults }: RunVerdict): string {
  return faults.length === 0 ? ', without any fault' : `, while ${describeEffectiveFaults(faults)}`;
}

/** A note has a line for each remark. */
function sentencesOfNote(note: string | undefined): string[] {
  return note === undefined ? [] : note.split('\n').map(asSentence);
}

function asSentence(text: string): string {
  return withFullStop(capitalize(text.trim()));
}

function withFullStop(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`;
}

/** Duration of a run: `31.4 s`, or `8.9 s of virtual time (0.1 s)` with the real time in parentheses. */
export function describeDuration({ durationMs, wallMs }: Pick<RunVerdict, 'durationMs' | 'wallMs'>): string {
  if (wallMs === undefined) return formatDuration(durationMs);
  return `${formatDuration(durationMs)} of virtual time (${wallMs < 100 ? formatMs(wallMs) : formatDuration(wallMs)})`;
}

/** The load of the clients: `40 operations a second`, or `3 operations, one by one` if the plan lists each operation. */
export function describeLoad({ script, ratePerSecond }: LoadPlan): string {
  if (script?.length === 0) return 'no operations';
  if (script !== undefined) return `${plural(script.length, 'operation')}, one by one`;
  return ratePerSecond === 0 ? 'as fast as answers come' : `${plural(ratePerSecond, 'operation')} a second`;
}

const phaseNames: ReadonlyMap<string, string> = new Map([
  ['safety', 'load'],
  ['core', 'majority phase'],
  ['final-reads', 'final reads'],
]);

/** The name of a phase in the manual. The history has its key. */
export function namePhase(phase: string): string {
  return phaseNames.get(phase) ?? phase;
}

export function describeStarvation({ duringLoad, afterLoad }: Starvation): string {
  return [duringLoad, afterLoad].filter((clause) => clause !== undefined).join(', and then ');
}

/** The name of a checker for people who do not know the checkers. */
export function titleOfChecker(name: string): string {
  return name === 'vacuity' ? 'goals' : name;
}

/** The same for an output that does not explain our terms: two checkers only say whether enough has happened. */
export function subjectOfChecker(name: string): string {
  if (name === 'vacuity') return 'coverage';
  return name === 'statistics' ? 'operations' : name;
}

/** Whether the checker cannot fail, so that its `valid` says nothing. */
export function onlyMeasures(name: string, { verdict }: CheckerResult): boolean {
  return name === 'performance' && verdict === 'valid';
}

/** `2,317 ok, 225 fail, 7 unknown`. */
export function describeOps({ ok, fail, info }: RunVerdict['ops']): string {
  return `${formatCount(ok)} ok, ${formatCount(fail)} fail, ${formatCount(info)} unknown`;
}

/** Beginning of the reason of a run in which too little happened. */
export const provesNothing = 'the run proves nothing: ';

/**
 * The reason for a checker's verdict. In a run with a violation "the run proves nothing" is reworded: such a run has proven the violation,
 * even if too little happened for a pass.
 */
export function checkerReason({ outcome, results }: Pick<RunVerdict, 'outcome' | 'results'>, checker: string): string | undefined {
  const reason = results[checker]?.reason;
  if (outcome !== 'violation' || checker !== 'vacuity' || reason?.startsWith(provesNothing) !== true) return reason;
  return `too little happened for a pass: ${reason.slice(provesNothing.length)}`;
}

/** A latency or a short duration: `0.31 ms`, `4.2 ms`, `310 ms`, `1.25 s`. */
export function formatMs(ms: number): string {
  if (ms >= 1000) return `${trimZeros((ms / 1000).toFixed(2))} s`;
  if (ms >= 100) return `${Math.round(ms)} ms`;
  return `${trimZeros(ms >= 10 ? ms.toFixed(1) : ms.toFixed(2))} ms`;
}

/** A number with an unknown unit: grouped, with at most three decimals. */
export function formatNumber(value: number): string {
  if (Number.isInteger(value)) return value < 0 ? `-${formatCount(-value)}` : formatCount(value);
  const [integer = '', fraction = ''] = trimZeros(value.toFixed(3)).split('.');
  return fraction === '' ? integer : `${integer}.${fraction}`;
}

/** The name of a field as separate words: `okDuringFaults` -> `ok during faults`. */
export function spaced(name: string): string {
  return name.replace(/([a-z\d])([A-Z])/g, (_, before: string, capital: string) => `${before} ${capital.toLowerCase()}`);
}

/** The figures of all checkers, by name. */
export function checkerFigures(results: Readonly<Record<string, CheckerResult>>): Record<string, number> {
  return Object.fromEntries(Object.values(results).flatMap(({ figures = {} }) => Object.entries(figures)));
}

/** A figure's value, with the unit that its name ends in. */
export function formatFigure(name: string, value: number): string {
  return name.endsWith('Ms') ? formatMs(value) : formatNumber(value);
}

/** One text for each figure: `stable latency max 812 ms`. `withKeys` adds the name that gates and JSON use. */
export function describeFigures(results: Readonly<Record<string, CheckerResult>>, withKeys = false): string[] {
  return Object.entries(checkerFigures(results)).map(([key, value]) =>
    readable(`${spaced(key.replace(/Ms$/, ''))} ${formatFigure(key, value)}${withKeys ? ` (${key})` : ''}`),
  );
}

function trimZeros(text: string): string {
  return text.includes('.') ? text.replace(/\.?0+$/, '') : text;
}
