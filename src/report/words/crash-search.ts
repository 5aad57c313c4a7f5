/** The sentences about a search of crash points, for the terminal, the page and the other reporters. */
import {
  type CrashFinding,
  type CrashKind,
  type CrashResult,
  classOfCrash,
  type DistinctFinding,
  isCrashViolation,
  isKnown,
  type KnownFinding,
  openGoals,
  type RunSummary,
  unmatchedKnown,
} from '../../core/index.ts';
import { formatCount, inconclusiveHeadline, plural } from './outcome.ts';

export const crashKindNames: Readonly<Record<CrashKind, string>> = { kill: 'kills', 'power-cut': 'power cuts', 'io-error': 'I/O errors' };

/** A search as one run of a campaign. A kill that no real kill has confirmed is no violation. */
export function summarizeCrashSearch(crash: CrashResult, known: readonly KnownFinding[] = []): Omit<RunSummary, 'seed' | 'reproduce'> {
  const { findings, goals, coveredPoints, points } = crash;
  const doubts = doubtsOf(crash);
  const lead = findings.find(isCrashViolation);
  const unconfirmed = findings.filter(({ isConfirmed }) => isConfirmed === false);
  const distinct = distinctCauses(findings);
  const unmatched = unmatchedKnown(known, distinct);
  const outcome = lead !== undefined ? 'violation' : unconfirmed.length + doubts.length > 0 ? 'inconclusive' : 'pass';
  const share = coveredPoints === points ? `all ${plural(points, 'point')}` : `${formatCount(coveredPoints)} of ${plural(points, 'point')}`;
  const headlines = {
    pass: `${distinct.length > 0 ? `Nothing but ${plural(distinct.length, 'known finding')}` : 'The check passes'} after crashes at ${share}`,
    inconclusive: inconclusiveHeadline(doubts[0] ?? 'real kills did not confirm a failure'),
  };
  const others = findings
    .filter((finding) => finding !== lead && !isKnown(finding))
    .map(({ headline, reproduce }) => `${headline}. Again: ${reproduce}`);
  const facts = (lead === undefined ? [] : crashFindingFacts(lead)).flatMap(([label, lines]) =>
    label === 'operations' ? [] : `${label}: ${lines[0]}`,
  );
  const advice = adviceOnGoals(crash, outcome).map((text) => `try: ${text}`);
  const coverage = `Covered ${describeCoverage(crash)}.`;
  return {
    outcome,
    crash,
    ops: { ok: 0, fail: 0, info: 0 },
    faults: [],
    checkers: { 'crash-points': { verdict: distinct.length > 0 ? 'invalid' : outcome === 'pass' ? 'valid' : 'unknown' } },
    ...(distinct.length > 0 && { findings: distinct }),
    ...(unmatched.length > 0 && { unmatched }),
    headline: outcome === 'violation' ? (lead?.headline ?? '') : headlines[outcome],
    explanation: [...facts, ...others, ...doubts, ...advice, coverage].join('\n'),
    ...(goals && { goals }),
    ...(crash.notes.length > 0 && { note: crash.notes.join('\n') }),
    ...(lead && { leading: { checker: 'crash-points', rule: lead.rule, anomaly: lead.anomaly, title: 'the check fails after a crash' } }),
  };
}

/** The first confirmed finding of each rule. */
function distinctCauses(findings: readonly CrashFinding[]): DistinctFinding[] {
  const confirmed = findings.filter(({ isConfirmed }) => isConfirmed !== false);
  const firsts = confirmed.filter((finding) => finding === confirmed.find(({ rule }) => rule === finding.rule));
  return firsts.map((finding) => {
    const { headline, knownReason } = finding;
    const mayHide = 'other causes of failures at the same points, and the same cause in other files';
    return { ...classOfCrash(finding), headline, ...(knownReason !== undefined && { knownReason, mayHide }) };
  });
}

/** What keeps a search from passing, besides its findings. Open goals no longer matter after a violation. */
export function doubtsOf({ findings, doubts, goals }: CrashResult): string[] {
  const isViolation = findings.some(isCrashViolation);
  return [...doubts, ...(isViolation ? [] : openGoals(goals).flatMap(({ lack }) => lack ?? []))];
}

/** What would let an inconclusive search meet its goals. */
export function adviceOnGoals({ goals }: CrashResult, outcome: RunSummary['outcome']): string[] {
  return outcome === 'inconclusive' ? [...new Set(openGoals(goals).map(({ advice }) => advice))] : [];
}

/** `40 of 91 points (kills at 91, power cuts at 40) in 312 different states`. */
export function describeCoverage({ points, coveredPoints, coveredByKind, states }: CrashResult): string {
  const kinds = Object.entries(coveredByKind).map(
    ([kind, count]) => `${crashKindNames[kind as CrashKind]}${coveredPoints === points ? '' : ` at ${formatCount(count)}`}`,
  );
  const how = kinds.length === 0 ? '' : ` (${kinds.join(', ')})`;
  return `${formatCount(coveredPoints)} of ${plural(points, 'point')}${how} in ${plural(states, 'different state')}`;
}

/** What a finding shows, by label. */
export function crashFindingFacts(finding: CrashFinding): (readonly [label: string, lines: readonly string[]])[] {
  const { headline, lastLine, loss, models, isConfirmed, ending, output, fix, reproduce } = finding;
  const confirmation = isConfirmed ? 'by killing the program at this operation' : 'no: the check passed after real kills at this operation';
  const failing = (fails: boolean): string[] => Object.keys(models ?? {}).filter((name) => models?.[name] === fails);
  const passes = failing(false).length === 0 ? '' : `; passes at this point on ${failing(false).join(', ')}`;
  const facts: (readonly [string, readonly string[]])[] = [
    ['operations', operationLines(finding)],
    ['last ack', [lastLine ?? '(nothing was acknowledged)']],
    ['least loss', loss.every((clause) => headline.includes(clause)) ? [] : loss.map((clause) => `the power cut ${clause}`)],
    ['disk model', models === undefined ? [] : [`fails on ${failing(true).join(', ')}${passes}`]],
    ['confirmed', isConfirmed === undefined ? [] : [confirmation]],
    ['check', [`${ending}${output.length === 0 ? '' : ':'}`, ...output]],
    ['usual fix', fix === undefined ? [] : [fix]],
    ['again', [reproduce]],
  ];
  return facts.filter(([, lines]) => lines.length > 0);
}

function operationLines({ operations, point, kind, anomaly }: CrashFinding): string[] {
  const width = `${operations.at(-1)?.number}`.length;
  const lines = operations.map(({ number, text, isLost }) => {
    const line = `${`${number}`.padStart(width)}  ${text}`;
    if (isLost) return `${line}  (${anomaly.includes('missing') ? '' : 'partly '}lost)`;
    if (kind === 'io-error') return number === point + 1 ? `${line}  (fails)` : line;
    return number > point ? `${line}  (not reached)` : line;
  });
  const crash = `${' '.repeat(width)}  --- ${kind.replace('-', ' ')} ---`;
  return kind === 'io-error' ? lines : lines.toSpliced(operations.filter(({ number }) => number <= point).length, 0, crash);
}
