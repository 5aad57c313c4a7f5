/**
 * The order in which every output tells a violation. Its findings are divided into outlines: a finding that stands by itself, the harm
 * that clients saw, and what may be its consequences.
 */
import { type CheckerResult, capitalize, type Finding, isKnown } from '../core/index.ts';
import { describeFinding, kindOf, nameOfAnomaly } from './headline.ts';
import { anomalyKindOf } from './kinds/linearizability.ts';
import { findingsInOrder, isSeenByClients, mayFollowCrash, type ReportedFinding } from './rank.ts';

type Results = Readonly<Record<string, CheckerResult>>;

export interface Outline {
  /** No earlier finding could have caused it. */
  readonly first: ReportedFinding;
  /** The wrong answer that followed it. Absent if `first` is one itself, or if clients saw nothing wrong. */
  readonly harm?: ReportedFinding;
  /** The repetitions of both, and their possible consequences, in their order. */
  readonly later: readonly ReportedFinding[];
}

/** The outline of the earliest finding. Undefined if no finding proves a violation. */
export function outlineViolation(results: Results): Outline | undefined {
  return outlineFindings(results)[0];
}

/** The earliest first. All findings of one kind are in the same outline. Known findings are left out. */
export function outlineFindings(results: Results): Outline[] {
  let left = findingsInOrder(results).filter(({ checker, finding }) => results[checker]?.verdict === 'invalid' && !isKnown(finding));
  const outlines: Outline[] = [];
  for (let first = left[0]; first !== undefined; first = left[0]) {
    const outline = outlineOf(first, left.slice(1), results);
    const taken = new Set([outline.first, outline.harm, ...outline.later]);
    outlines.push(outline);
    left = left.filter((each) => !taken.has(each));
  }
  return outlines;
}

function outlineOf(first: ReportedFinding, rest: readonly ReportedFinding[], results: Results): Outline {
  const linked = isSeenByClients(first.finding) ? undefined : linkedHarm(first.finding, rest);
  const kinds = new Set([first, linked ?? first].map(({ finding }) => kindOf(finding)));
  const members = [first];
  for (const each of rest) {
    if (members.some((earlier) => couldCause(earlier, each, results))) kinds.add(kindOf(each.finding));
    if (kinds.has(kindOf(each.finding))) members.push(each);
  }
  const later = rest.filter(({ finding }) => kinds.has(kindOf(finding)));
  const harm = linked ?? (isSeenByClients(first.finding) ? undefined : later.find(({ finding }) => isSeenByClients(finding)));
  return harm === undefined ? { first, later } : { first, harm, later: later.filter((each) => each !== harm) };
}

/** A crash always stands by itself. So does a finding after the system had recovered, unless the earlier one has damaged the data. */
function couldCause(earlier: ReportedFinding, later: ReportedFinding, results: Results): boolean {
  if (later.checker === 'crashes') return false;
  if (earlier.checker === 'crashes') return mayFollowCrash(later, results);
  if (mayBeSameAnomaly(earlier.finding, later.finding)) return true;
  // A wrong answer changes nothing in the nodes, and neither does a missing one.
  if (isSeenByClients(earlier.finding) && !isSeenByClients(later.finding)) return false;
  if (earlier.checker === 'liveness' && later.checker !== 'liveness') return false;
  return damagesData(earlier.finding) || !hasRecoveredBetween(earlier.finding, later.finding);
}

/** A missed write that the record cannot classify is no further anomaly beside a stale read or a lost write. */
function mayBeSameAnomaly(a: Finding, b: Finding): boolean {
  const kinds = [anomalyKindOf(a), anomalyKindOf(b)];
  return kinds.includes('missed-write') && (kinds.includes('stale-read') || kinds.includes('lost-write'));
}

function damagesData({ harm, about }: Finding): boolean {
  return harm !== undefined || about?.isConsequence === true;
}

/** A scenario begins only when the system serves again. */
function hasRecoveredBetween(earlier: Finding, { when, scenarios = [] }: Finding): boolean {
  if (earlier.when === undefined || when === undefined || scenarios.length === 0) return false;
  const isShared = scenarios.some(({ name }) => earlier.scenarios?.some((each) => each.name === name));
  return !isShared && earlier.when.toMs < when.fromMs;
}

/** The first wrong answer that the finding can lead to. Within a scenario, an answer whose anomaly is certain says more. */
function linkedHarm(first: Finding, rest: readonly ReportedFinding[]): ReportedFinding | undefined {
  const linked = rest.filter(({ finding }) => isSeenByClients(finding) && leadsTo(first, finding));
  const scenarioOf = (reported: ReportedFinding | undefined): string | undefined => reported?.finding.scenarios?.[0]?.name;
  const certain = linked.find((each) => scenarioOf(each) === scenarioOf(linked[0]) && anomalyKindOf(each.finding) !== 'missed-write');
  return certain ?? linked[0];
}

/**
 * The headline of a violation: `Lost write: n4 led term 4 without an entry that n2 had committed`. The harm is named only if the first
 * finding is of a kind that leads to it.
 */
export function describeViolation({ first, harm }: Pick<Outline, 'first' | 'harm'>): string {
  const anomaly = harm !== undefined && leadsTo(first.finding, harm.finding) ? nameOfAnomaly(harm.finding) : undefined;
  if (anomaly === undefined) return describeFinding(first.finding);
  const { harm: _, about, ...mistake } = first.finding;
  return capitalize(describeFinding({ ...mistake, about: { ...about, anomaly } }));
}

/** Damaged data can show as any anomaly. A rule that only endangers data leads to the anomaly that it explains. */
function leadsTo(mistake: Finding, seen: Finding): boolean {
  if (damagesData(mistake)) return true;
  const { about } = mistake;
  if (about?.explains === undefined) return false;
  const kind = anomalyKindOf(seen);
  if (kind === undefined || kind === 'missed-write') return true;
  return (kind === 'lost-write') === (about.explains === 'lost-write');
}
