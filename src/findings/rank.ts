/** The order of findings: within one checker when the verdict is built, and across checkers in every output. */
import { type CheckerResult, type CrashEvidence, type Finding, isKnown, type Ms } from '../core/index.ts';
import { askKind } from './kinds/index.ts';
import { RANKS_OF_KINDS } from './kinds/kind.ts';
import { blamedNode, wrongAnswerOf } from './kinds/linearizability.ts';
import type { Call, WrongAnswer } from './kinds/parse-linearizability.ts';
import { transactionsOf } from './kinds/transactions.ts';

/** Rank of a finding whose rule has none. */
const RANK_MAX = 1000;

type Results = Readonly<Record<string, CheckerResult>>;

/** Severity of a finding; lower is worse. Anomalies that clients saw come before broken rules of nodes. */
export function weightOf(finding: Pick<Finding, 'rule' | 'evidence' | 'about'>): number {
  return askKind(finding, (kind, parsed) => kind.rank?.(parsed)) ?? RANKS_OF_KINDS + (finding.about?.rank ?? RANK_MAX);
}

/** A finding and the checker that reported it. */
export interface ReportedFinding {
  readonly checker: string;
  readonly finding: Finding;
}

/**
 * Every finding of a run, the earliest first. All outputs (terminal, page, JUnit, annotations, campaigns) use this order, so that they all
 * begin with the same finding. Findings that prove a violation come before all others. Where the dates do not decide, a crash comes before
 * its possible consequences, and then the more severe finding (`weightOf`: a lost write before a stale read). After that the checker's
 * order decides: `run` puts findings with a known cause first, and then those with a small proof.
 */
export function findingsInOrder(results: Results): ReportedFinding[] {
  const crashedAt = firstCrash(results);
  const timesMs = sortingTimes(results);
  return Object.entries(results)
    .flatMap(([checker, { verdict, findings }]) =>
      findings.map((finding) => ({
        found: { checker, finding },
        proves: verdict === 'invalid' && !isKnown(finding) ? 0 : 1,
        atMs: timesMs.get(finding) ?? Number.MAX_VALUE,
        follows: Number(checker !== 'crashes' && mayFollow(finding, crashedAt)),
        weight: weightOf(finding),
      })),
    )
    .sort(
      (a, b) =>
        a.proves - b.proves ||
        a.atMs - b.atMs ||
        a.follows - b.follows ||
        a.weight - b.weight ||
        Number(isLiveness(a.found)) - Number(isLiveness(b.found)),
    )
    .map(({ found }) => found);
}

/**
 * The time by which each dated finding had certainly happened. Wrong answers get the same time if the record does not show which came
 * first: their spans overlap, or their checker reports one example of each kind, which need not be the earliest.
 */
function sortingTimes(results: Results): ReadonlyMap<Finding, Ms> {
  const timesMs = new Map<Finding, Ms>();
  for (const { findings } of Object.values(results)) {
    const dated = findings.flatMap((finding) => (finding.when === undefined ? [] : [{ finding, ...finding.when }]));
    const answers = dated.filter(({ finding }) => isSeenByClients(finding) && !isKnown(finding)).sort((a, b) => a.toMs - b.toMs);
    for (const { finding, toMs } of dated) timesMs.set(finding, toMs);
    const groupEndsMs: Ms[] = [];
    for (const { finding, fromMs, toMs } of answers) {
      const isExample = transactionsOf(finding) !== undefined;
      const endMs = groupEndsMs.find((each) => isExample || fromMs <= each);
      if (endMs === undefined) groupEndsMs.push(toMs);
      else timesMs.set(finding, endMs);
    }
  }
  // A rule that seems broken by a false trace may be dated earlier than the first falsehood that could be shown.
  const ofTraces = [...timesMs].flatMap(([finding, atMs]) => (finding.trace === undefined || isSeenByClients(finding) ? [] : [atMs]));
  const [falsehood] = results['trace']?.findings ?? [];
  if (falsehood !== undefined && ofTraces.length > 0) timesMs.set(falsehood, Math.min(...ofTraces));
  return timesMs;
}

/** Whether the finding is an answer that a client got, and not a broken rule of the nodes, a crash or an outage. */
export function isSeenByClients(finding: Finding): boolean {
  return weightOf(finding) < RANKS_OF_KINDS;
}

/** Whether a crash of this run can explain the finding. What a dead node did not do may have been asked of it before the crash. */
export function mayFollowCrash({ checker, finding }: ReportedFinding, results: Results): boolean {
  if (checker === 'crashes') return false;
  return datedCrashes(results).some(
    (crash) => finding.about?.isLiveness === true || (mayFollow(finding, crash.event) && isWithinReach(finding, crash)),
  );
}

type DatedCrash = CrashEvidence & { readonly event: number };

function datedCrashes({ crashes }: Results): DatedCrash[] {
  return (crashes?.findings ?? [])
    .filter((finding) => !isKnown(finding) && typeof finding.evidence?.['event'] === 'number')
    .map(({ evidence }) => evidence as DatedCrash);
}

/**
 * A crash does not explain a wrong answer of nodes that do not depend on the dead one. Nor does it explain wrong reads and writes of a
 * system that must survive it. Findings about single operations may be about work that the dead node never did.
 */
function isWithinReach(finding: Finding, { dependents, isTolerated }: CrashEvidence): boolean {
  const wrong = wrongAnswerOf(finding);
  const cited = transactionsOf(finding);
  const isAboutData = wrong?.isOwnRule === true || (cited !== undefined && cited.areOperations !== true);
  if (isAboutData && isTolerated === true) return false;
  const isApart = ({ node }: { readonly node?: string | undefined }): boolean => node !== undefined && dependents?.includes(node) === false;
  if (cited !== undefined) return cited.transactions.length === 0 || !cited.transactions.every(isApart);
  return wrong?.answer === undefined || !isApart(wrong.answer) || !contradictedWrites(wrong).some(isApart);
}

/** The operations that replace the whole value of a key. */
const overwrites: readonly (string | undefined)[] = ['write', 'put', 'cas'];

/** Each of these writes proves the answer wrong. The evidence names only the last one that it has missed. */
function contradictedWrites({ answer, missed, wrote, isOlder, search }: WrongAnswer): Call[] {
  if (missed === undefined) return wrote === undefined ? [] : [wrote];
  if (!isOlder || !overwrites.includes(missed.f)) return [missed];
  const writtenNs = wrote === undefined ? -Infinity : (wrote.toNs ?? Infinity);
  const isMissed = ({ f, isFailed, fromNs = -Infinity, toNs = Infinity }: Call): boolean =>
    overwrites.includes(f) && !isFailed && writtenNs < fromNs && toNs < (answer?.fromNs ?? -Infinity);
  return [missed, ...(search?.order ?? []).flatMap(({ call }) => call ?? []).filter(isMissed)];
}

/** The index in the history at which the first node crashed; undefined if none did. */
function firstCrash(results: Results): number | undefined {
  const events = datedCrashes(results).map(({ event }) => event);
  return events.length === 0 ? undefined : Math.min(...events);
}

/**
 * Whether the finding may be a consequence of the crash: clients saw it afterwards, or it is about missing answers. A rule that a trace shows
 * broken is more likely the cause of a crash than its consequence.
 */
function mayFollow({ events = [], trace, rule }: Finding, crashedAt: number | undefined): boolean {
  if (crashedAt === undefined || trace !== undefined || rule === 'assertion-failed') return false;
  return events.length === 0 || events.some((index) => index > crashedAt);
}

/** `liveness` comes after equally severe findings: nodes that do not answer may only be a consequence of another finding, such as a crash. */
function isLiveness({ checker }: ReportedFinding): boolean {
  return checker === 'liveness';
}

/** The first finding of a violation; undefined if the checkers that found the violation reported no finding. */
export function leadingFinding(results: Results): ReportedFinding | undefined {
  const [first] = findingsInOrder(Object.fromEntries(Object.entries(results).filter(([, { verdict }]) => verdict === 'invalid')));
  return first === undefined || isKnown(first.finding) ? undefined : first;
}

/**
 * Orders the findings of each checker: first those with a known cause, then those that name the wrong node, then those with a small proof;
 * otherwise as reported. All outputs lead with the first of several similar findings, and a reader looks for a cause. Findings that traces
 * prove are ordered by time. So a recorded run, whose traces are read one after the other, leads with the same finding as the run itself.
 */
export function orderFindings(results: Results): Results {
  return Object.fromEntries(
    Object.entries(results).map(([name, result]) => {
      if (result.findings.length < 2) return [name, result];
      const compare = result.findings.every(isTimed) ? byTime : byClarity;
      return [name, { ...result, findings: result.findings.toSorted(compare) }];
    }),
  );
}

/** Of equally clear findings, the one with the fewest possible scenarios tells best where to look. */
function byClarity(a: Finding, b: Finding): number {
  return rankByDetail(a) - rankByDetail(b) || (a.scenarios?.length ?? 1) - (b.scenarios?.length ?? 1);
}

function rankByDetail(finding: Finding): number {
  const wrong = wrongAnswerOf(finding);
  const namesNode = wrong !== undefined && blamedNode(wrong) !== undefined;
  return (finding.cause === undefined ? 4 : 0) + (namesNode ? 0 : 2) + (wrong?.smallest === undefined ? 1 : 0);
}

function isTimed({ trace = [] }: Finding): boolean {
  return trace.length > 0 && trace.every(({ at }) => at !== undefined);
}

/** Orders findings by the last event of each; events of the same time by node, boot and number. */
function byTime(a: Finding, b: Finding): number {
  const [first, second] = [a, b].map(({ trace = [] }) => trace.toSorted((x, y) => (x.at ?? 0) - (y.at ?? 0)).at(-1));
  if (first === undefined || second === undefined) return 0;
  return (
    (first.at ?? 0) - (second.at ?? 0) ||
    (first.node < second.node ? -1 : first.node > second.node ? 1 : 0) ||
    first.boot - second.boot ||
    first.seq - second.seq
  );
}
