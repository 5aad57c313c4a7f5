import { closeSync, constants, fstatSync, openSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import {
  defined,
  errorCode,
  type Finding,
  isJsonObject,
  isOutcome,
  isSkipped,
  type Json,
  type JsonObject,
  messageOf,
  type Outcome,
  orUndefined,
  type RunVerdict,
} from '../../core/index.ts';
import { describeFinding, findingsInOrder } from '../../findings/index.ts';
import { outcomeOfVerdict, parseVerdict } from '../../formats/index.ts';
import { brief, type CampaignDocument, describeCampaign, explainOutcome, oneLine } from '../../report/index.ts';
import { runFiles } from '../../store/index.ts';

const HEADLINE_CHARS_MAX = 200;
const TEXT_CHARS_MAX = 2000;
const FINDINGS_MAX = 200;
const FAULTS_MAX = 500;
const CHECKERS_MAX = 100;
const LATENCIES_MAX = 100;

/** The parts of a verdict that are shown, cut to their bounds. */
export interface ShownVerdict {
  readonly outcome: Outcome;
  readonly headline: string;
  readonly lede: string;
  /** The result in one line. For a broken or inconclusive run, this is the reason. */
  readonly resultLine: string;
  /** Set if the suite expects this violation. */
  readonly expected?: true;
  readonly skipped?: true;
  readonly build: string;
  readonly reproduce: string;
  readonly durationMs: number;
  readonly ops: RunVerdict['ops'];
  readonly checkers: readonly { readonly name: string; readonly verdict: string; readonly reason?: string }[];
  readonly findings: readonly ShownFinding[];
  readonly faults: readonly { readonly id: string; readonly kind: string; readonly target: readonly string[]; readonly state: string }[];
  /** With those that `faults` leaves out. */
  readonly faultCount: number;
  readonly latency: readonly Latency[];
  readonly okDuringFaults?: number;
  readonly longestGapMs?: number;
  readonly downtimeMs?: number;
}

export interface ShownFinding {
  readonly checker: string;
  readonly rule: string;
  readonly key?: string;
  readonly title: string;
  readonly message: string;
}

export interface Latency {
  readonly f: string;
  readonly count: number;
  readonly p50Ms: number;
  readonly p95Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

interface Unreadable {
  readonly trouble: string;
  readonly outcome?: Outcome;
}

/** Undefined if the run has no verdict. */
export function readVerdict(dir: string): ShownVerdict | Unreadable | undefined {
  const { value, trouble } = readJson(join(dir, runFiles.verdict));
  if (trouble !== undefined) return { trouble };
  if (value === undefined) return undefined;
  try {
    return shownVerdict(parseVerdict(value, runFiles.verdict));
  } catch (error) {
    return { trouble: bounded(`${runFiles.verdict}: ${messageOf(error)}`), ...defined({ outcome: outcomeOfVerdict(value) }) };
  }
}

function shownVerdict(verdict: RunVerdict): ShownVerdict {
  const { outcome, results, faults, durationMs, ops } = verdict;
  const data = results['performance']?.data;
  const performance = isJsonObject(data) ? data : {};
  const longestGapMs = numberAt(objectAt(objectAt(performance, 'availability'), 'longestGap'), 'lengthMs');
  return {
    outcome,
    ...explainStoredVerdict(verdict),
    ...(outcome === 'violation' && verdict.expected === true && { expected: true }),
    ...(isSkipped(verdict) && { skipped: true }),
    build: bounded(verdict.build),
    reproduce: bounded(verdict.reproduce),
    durationMs,
    ops,
    checkers: shownCheckers(results),
    findings: shownFindings(results),
    faults: faults
      .slice(0, FAULTS_MAX)
      .map(({ id, kind, target, state }) => ({ id: bounded(id), kind: bounded(kind), target, state: bounded(state) })),
    faultCount: faults.length,
    latency: parseLatencies(objectAt(performance, 'latency')),
    ...defined({ okDuringFaults: numberAt(performance, 'okDuringFaults'), longestGapMs, downtimeMs: verdict.figures?.downtime?.ms }),
  };
}

function bounded(text: string): string {
  return brief(text, TEXT_CHARS_MAX);
}

/** The same sentences as in the report, if the results of the checkers are complete enough. */
function explainStoredVerdict(verdict: RunVerdict): Pick<ShownVerdict, 'headline' | 'lede' | 'resultLine'> {
  try {
    const { headline, lede } = explainOutcome(verdict);
    const resultLine = verdict.outcome === 'inconclusive' ? lede : headline;
    return {
      headline: brief(headline, HEADLINE_CHARS_MAX),
      lede: bounded(lede),
      resultLine: brief(oneLine(resultLine), HEADLINE_CHARS_MAX),
    };
  } catch {
    const headline = 'The verdict is incomplete';
    return { headline, lede: 'Only the readable parts are shown.', resultLine: headline };
  }
}

function shownCheckers(results: RunVerdict['results']): ShownVerdict['checkers'] {
  return Object.entries(results)
    .slice(0, CHECKERS_MAX)
    .map(([name, { verdict, reason }]) => ({
      name: brief(name, HEADLINE_CHARS_MAX),
      verdict: bounded(verdict),
      ...(typeof reason === 'string' && { reason: bounded(reason) }),
    }));
}

/** In the order of the report, unless the findings are too malformed to be sorted. */
function shownFindings(results: RunVerdict['results']): ShownFinding[] {
  const stored = Object.entries(results).flatMap(([checker, { findings }]) => findings.map((finding) => ({ checker, finding })));
  const sorted = orUndefined(() => findingsInOrder(results)) ?? stored;
  return sorted.slice(0, FINDINGS_MAX).map(({ checker, finding }) => shownFinding(checker, finding));
}

/** The parts of a finding that are shown, both for stored findings and in live views. */
export function shownFinding(checker: string, finding: Finding): ShownFinding {
  const rule = brief(textAt(finding as unknown as JsonObject, 'rule'), HEADLINE_CHARS_MAX);
  const { evidence, cause, harm } = finding;
  const ofRule = isJsonObject(finding.about) ? finding.about : {};
  const key = typeof finding.key === 'string' ? finding.key : undefined;
  const about = { rule, ...defined({ key }) };
  const title = describeFinding({
    ...about,
    ...defined({ harm }),
    ...(isJsonObject(evidence) ? { evidence } : {}),
    ...(typeof finding.title === 'string' ? { title: finding.title } : {}),
    about: { ...optionalText('title', ofRule), ...optionalText('anomaly', ofRule) },
    ...(isJsonObject(cause) && typeof cause['clause'] === 'string' ? { cause: { clause: cause['clause'], faults: [] } } : {}),
  });
  return {
    checker: brief(checker, HEADLINE_CHARS_MAX),
    ...about,
    title: brief(title, HEADLINE_CHARS_MAX),
    message: brief(textAt(finding as unknown as JsonObject, 'message'), TEXT_CHARS_MAX),
  };
}

function parseLatencies(latency: JsonObject): Latency[] {
  return Object.entries(latency)
    .slice(0, LATENCIES_MAX)
    .flatMap(([f, summary]) => {
      if (!isJsonObject(summary)) return [];
      const [p50Ms, p95Ms, p99Ms, maxMs] = ['p50Ms', 'p95Ms', 'p99Ms', 'maxMs'].map((name) => numberAt(summary, name));
      if (p50Ms === undefined || p95Ms === undefined || p99Ms === undefined || maxMs === undefined) return [];
      return [{ f: brief(f, HEADLINE_CHARS_MAX), count: numberAt(summary, 'count') ?? 0, p50Ms, p95Ms, p99Ms, maxMs }];
    });
}

function objectAt(value: JsonObject, name: string): JsonObject {
  const inner = Object.hasOwn(value, name) ? value[name] : undefined;
  return isJsonObject(inner) ? inner : {};
}

function listAt(value: JsonObject, name: string): readonly Json[] {
  const inner = value[name];
  return Array.isArray(inner) ? inner : [];
}

function textAt(value: JsonObject, name: string): string {
  const inner = value[name];
  return typeof inner === 'string' ? brief(inner, TEXT_CHARS_MAX) : 'unknown';
}

function optionalText<Name extends string>(name: Name, value: JsonObject): Partial<Record<Name, string>> {
  const inner = value[name];
  return typeof inner === 'string' ? ({ [name]: brief(inner, TEXT_CHARS_MAX) } as Partial<Record<Name, string>>) : {};
}

function numberAt(value: JsonObject, name: string): number | undefined {
  const inner = value[name];
  return typeof inner === 'number' && Number.isFinite(inner) && inner >= 0 ? inner : undefined;
}

/** With fewer operations, the p99 is little more than the slowest operation. */
const P99_OPERATIONS_MIN = 100;

/** What the table shows of a run besides its name. Each field may be missing if its file cannot be read. */
export interface RunFacts {
  readonly outcome?: Outcome;
  /** Set if the suite expects this violation. */
  readonly expected?: true;
  readonly skipped?: true;
  readonly world?: string;
  readonly system?: string;
  readonly workload?: string;
  readonly bugs: readonly string[];
  readonly durationMs?: number;
  readonly ops?: { readonly ok: number; readonly fail: number; readonly info: number };
  readonly p99?: { readonly f: string; readonly ms: number };
  readonly downtimeMs?: number;
  readonly faultCount?: number;
  /** The result in one line. */
  readonly headline?: string;
  /** Why a file of the run could not be read. */
  readonly trouble?: string;
}

export function readFacts(dir: string): RunFacts {
  const plan = readJson(join(dir, runFiles.plan));
  const verdict = readVerdict(dir);
  return { ...planFacts(plan), ...verdictFacts(verdict), ...troubleOf(plan, verdict) };
}

function planFacts(plan: ReturnType<typeof readJson>): Pick<RunFacts, 'world' | 'system' | 'workload' | 'bugs'> {
  const value = isJsonObject(plan.value) ? plan.value : {};
  const { world } = value;
  const system = objectAt(value, 'system');
  const workload = objectAt(value, 'workload')['name'];
  const bugs = Object.values(objectAt(system, 'variants')).filter((bug) => typeof bug === 'string');
  return {
    ...(typeof world === 'string' ? { world: world.slice(0, NAME_CHARS_MAX) } : {}),
    ...(typeof system['name'] === 'string' ? { system: system['name'].slice(0, NAME_CHARS_MAX) } : {}),
    ...(typeof workload === 'string' ? { workload: workload.slice(0, NAME_CHARS_MAX) } : {}),
    bugs: [...new Set(bugs)].slice(0, BUGS_MAX).map((bug) => bug.slice(0, NAME_CHARS_MAX)),
  };
}

const NAME_CHARS_MAX = 100;
const BUGS_MAX = 10;

function verdictFacts(verdict: ShownVerdict | Unreadable | undefined): Partial<RunFacts> {
  if (verdict === undefined || 'trouble' in verdict) return defined({ outcome: verdict?.outcome });
  const { outcome, durationMs, ops, faults, resultLine, expected, skipped, latency, downtimeMs } = verdict;
  const p99 = slowest(latency);
  return {
    outcome,
    headline: resultLine,
    ...defined({ expected, skipped }),
    faultCount: faults.length,
    ...defined({ durationMs, ops, p99, downtimeMs }),
  };
}

/** The p99 of the slowest kind of operation among those with enough operations. If there is none, the p99 of the most frequent kind. */
function slowest(latency: ShownVerdict['latency']): RunFacts['p99'] {
  const enough = latency.filter(({ count }) => count >= P99_OPERATIONS_MIN);
  const [chosen] = enough.length > 0 ? [...enough].sort((a, b) => b.p99Ms - a.p99Ms) : [...latency].sort((a, b) => b.count - a.count);
  return chosen === undefined ? undefined : { f: chosen.f, ms: chosen.p99Ms };
}

function troubleOf(plan: ReturnType<typeof readJson>, verdict: ShownVerdict | Unreadable | undefined): Pick<RunFacts, 'trouble'> {
  if (verdict !== undefined && 'trouble' in verdict) return { trouble: verdict.trouble };
  return plan.trouble === undefined ? {} : { trouble: plan.trouble };
}

const SENTENCE_CHARS_MAX = 240;
const PART_CHARS_MAX = 100;

/** Data from the JSON file next to a campaign's page. Each field may be missing: the file may be old, incomplete, or deleted. */
export interface CampaignFacts {
  readonly outcome?: Outcome;
  readonly resultLine?: string;
  readonly runCount?: number;
  /** The planned number of runs, if the campaign is in progress or was interrupted. */
  readonly plannedCount?: number;
  readonly part?: string;
}

export function readCampaign(root: string, { suite, name }: { readonly suite: string; readonly name: string }): CampaignFacts {
  const { value } = readJson(join(root, suite, name.replace(/\.html$/, '.json')));
  if (!isJsonObject(value)) return {};
  const { summary, left, plannedCount } = value;
  const { outcome, runs, part } = isJsonObject(summary) ? summary : {};
  const isComplete = Array.isArray(left) && left.length === 0;
  return {
    ...(isOutcome(outcome) ? { outcome, ...resultLineOf(value, summary) } : {}),
    ...(Array.isArray(runs) ? { runCount: runs.length } : {}),
    ...(typeof plannedCount === 'number' && !isComplete ? { plannedCount } : {}),
    ...(typeof part === 'string' ? { part: brief(part, PART_CHARS_MAX) } : {}),
  };
}

/** A command that did not pass although its runs did, as when a limit of its gate is missed or not decided. */
export interface FailedCommand {
  /** The folders of its runs, relative to the results folder. */
  readonly runs: readonly string[];
  readonly sentence: string;
}

export function readFailedCommand(file: string): FailedCommand | undefined {
  const { value } = readJson(file);
  if (!isJsonObject(value)) return undefined;
  const summary = objectAt(value, 'summary');
  const runs = listAt(summary, 'runs').filter(isJsonObject);
  const { outcome } = summary;
  if (!isOutcome(outcome) || outcome === 'pass' || runs.some((run) => run['outcome'] !== 'pass')) return undefined;
  const { resultLine = outcome } = resultLineOf(value, summary);
  return { runs: runs.map(({ dir }) => String(dir)), sentence: `The run passed, but its command did not. ${resultLine}` };
}

/** The sentence that describes the campaign in the report, if its file is complete enough. */
function resultLineOf({ leftBecause }: JsonObject, summary: Json | undefined): Pick<CampaignFacts, 'resultLine'> {
  const reasons = typeof leftBecause === 'string' ? [leftBecause] : [];
  try {
    const document = { summary: summary as unknown as CampaignDocument['summary'], reasons };
    return { resultLine: brief(oneLine(describeCampaign(document)), SENTENCE_CHARS_MAX) };
  } catch {
    return {};
  }
}

/** Larger files are not read, because files in a run's folder may come from another program. */
const JSON_BYTES_MAX = 32 * 1024 * 1024;

/** Deeper values can be parsed, but to write or compare them would overflow the stack. */
const JSON_DEPTH_MAX = 500;

/** The content of a file (`value`), or why it cannot be read (`trouble`). Both are absent if there is no such file. */
interface JsonFile {
  readonly value?: Json;
  readonly trouble?: string;
}

export function readJson(path: string): JsonFile {
  const name = basename(path);
  let fd: number;
  try {
    // Symbolic links are not followed, because they may lead anywhere. Without O_NONBLOCK, opening a named pipe could wait forever.
    fd = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  } catch (error) {
    const code = errorCode(error) ?? 'unknown error';
    return code === 'ENOENT' || code === 'ENOTDIR' ? {} : { trouble: `${name} cannot be read (${code})` };
  }
  try {
    const stat = fstatSync(fd);
    if (!stat.isFile()) return { trouble: `${name} is no file` };
    if (stat.nlink > 1) return { trouble: `${name} has a second name (a hard link): it may belong to another user` };
    if (stat.size > JSON_BYTES_MAX) return { trouble: `${name} is larger than ${JSON_BYTES_MAX} bytes` };
    const text = readFileSync(fd, 'utf8');
    if (isTooDeep(text)) return { trouble: `${name} is nested deeper than ${JSON_DEPTH_MAX} levels` };
    return { value: JSON.parse(text) as Json };
  } catch {
    return { trouble: `${name} is not JSON, or incomplete` };
  } finally {
    closeSync(fd);
  }
}

/** Ignores brackets in strings. Text that is not JSON is detected later. */
function isTooDeep(text: string): boolean {
  let depth = 0;
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at];
    if (character === '"') at = endOfString(text, at);
    else if (character === ']' || character === '}') depth -= 1;
    else if (character === '[' || character === '{') depth += 1;
    if (depth > JSON_DEPTH_MAX) return true;
  }
  return false;
}

/** The position of the quote that ends the string beginning at `start`. */
function endOfString(text: string, start: number): number {
  let at = start + 1;
  while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
  return at;
}
