import { mustBeBudgets, mustBeHistory, mustBeModel } from './arguments.ts';
import { buildPlainColumns, type Columns, checkColumns, eventsNamed, isColumns } from './columns/index.ts';
import type { CheckOptions, CheckResult } from './evidence.ts';
import { type Evidence, evidence, invalidResult, type PartitionResult, type Verdict } from './evidence.ts';
import { type HistoryEvent, type Partition, partition } from './history.ts';
import { type HostedKernel, withKernel } from './kernel.ts';
import type { Model } from './model.ts';
import { nothingReached } from './reached.ts';
import { type Limits, type SearchResult, search } from './search.ts';
import { decideWithoutSearch } from './tier1/index.ts';

const defaultTimeMs = 60_000;
const partitionBytesPerEvent = 200;
export const defaultMemoryBytes: number = 2 ** 30;
/** Limit for each partition until every other partition has had its turn. */
const firstTurnConfigurations = 100_000;

/** Limit for the search that finds the states of an invalid partition one by one. */
const evidenceConfigurations = 50_000;

/**
 * Decides whether the history is linearizable with respect to the model: whether every operation can be given a moment between its
 * call and its return so that, in that order, each operation saw what the model allows. Throws HistoryError for a malformed history,
 * and TypeError if the model, the history or a budget has the wrong type.
 */
export function check<State>(model: Model<State>, history: readonly HistoryEvent[] | Columns, options: CheckOptions = {}): CheckResult {
  mustBeModel(model);
  mustBeHistory(history);
  mustBeBudgets(options);
  if (isColumns(history)) return rememberColumns(asResult(checkColumns(model, history, options, checkEvents)), model, history);
  const columns = buildPlainColumns(model, history);
  if (columns === undefined) return checkEvents(model, history, options);
  return remember(asResult(checkColumns(model, columns, options, checkEvents, history)), model, history);
}

function rememberColumns<State>(result: CheckResult, model: Model<State>, columns: Columns): CheckResult {
  return rememberLazily(result, model, () =>
    eventsNamed(
      columns,
      result.partitions.flatMap((part) => (part.evidence === undefined ? [] : [part.evidence])),
    ),
  );
}

/** `spentMs` of the time budget is spent already. */
function checkEvents<State>(model: Model<State>, history: readonly HistoryEvent[], options: CheckOptions, spentMs = 0): CheckResult {
  options.reserve?.(history.length * partitionBytesPerEvent);
  return remember(asResult(checkPartitions(model, partition(model, history), options, spentMs)), model, history);
}

/** Checks partitions and returns results in the same order. `spentMs` of the time budget is spent already. */
export function checkPartitions<State>(
  model: Model<State>,
  partitions: readonly Partition[],
  options: CheckOptions,
  spentMs = 0,
): PartitionResult[] {
  const deadline = performance.now() + (options.timeMs ?? defaultTimeMs) - spentMs;
  const results = new Map<string, PartitionResult>();
  withKernel((hosted) => checkAll({ hosted, model, partitions, deadline, options, results }));
  return partitions.map(({ key }) => results.get(key) as PartitionResult);
}

export function asResult(partitions: readonly PartitionResult[]): CheckResult {
  const verdict = worst(partitions);
  const unknown = partitions.find((result) => result.verdict === 'unknown');
  return verdict === 'unknown' && unknown?.reason !== undefined ? { verdict, partitions, reason: unknown.reason } : { verdict, partitions };
}

interface Work<State> {
  readonly hosted: HostedKernel;
  readonly model: Model<State>;
  readonly partitions: readonly Partition[];
  readonly deadline: number;
  readonly options: CheckOptions;
  readonly results: Map<string, PartitionResult>;
}

/** Small partitions come first, and hard ones get a second turn after all others, so one hard key never uses up the budget of the rest. */
function checkAll<State>(work: Work<State>): void {
  const limit = work.options.configurations ?? Number.POSITIVE_INFINITY;
  const bySize = [...work.partitions].sort((a, b) => a.events.length - b.events.length);
  const hard = bySize.filter((part) => {
    if (decideAtOnce(work, part)) return false;
    const result = checkOne(work, part, Math.min(limit, firstTurnConfigurations), work.deadline);
    return result.verdict === 'unknown' && result.budget === 'configurations' && limit > firstTurnConfigurations;
  });
  hard.forEach((part, i) => {
    const now = performance.now();
    checkOne(work, part, limit, now + (work.deadline - now) / (hard.length - i), searchHard);
  });
}

/** Tier 1: decides without a search if values are unique. */
function decideAtOnce<State>({ model, options, deadline, results }: Work<State>, part: Partition): boolean {
  // A spent budget is always reported, even if this check would be cheap.
  if (performance.now() >= deadline) return false;
  const decided = decideWithoutSearch(model, part, options.memoryBytes ?? defaultMemoryBytes);
  if (decided === undefined) return false;
  const { key, operations } = part;
  if (decided.verdict === 'valid') results.set(key, { key, verdict: 'valid', operations, configurations: 0 });
  else
    results.set(
      key,
      invalidResult(key, operations, 0, () => withKernel((hosted) => decided.evidence(hosted, evidenceLimits(options)))),
    );
  return true;
}

function checkOne<State>(
  work: Work<State>,
  part: Partition,
  configurations: number,
  deadline: number,
  find: typeof searchHard = search,
): SearchResult {
  const { key, operations } = part;
  if (part.candidates.length === 0) {
    work.results.set(key, { key, verdict: 'valid', operations, configurations: 0 });
    return { verdict: 'valid', configurations: 0 };
  }
  const memoryBytes = work.options.memoryBytes ?? defaultMemoryBytes;
  const result = find(work.hosted, work.model, part, { deadline, memoryBytes, configurations, joinStates: true });
  const { verdict, configurations: tried } = result;
  if (verdict === 'invalid') work.results.set(key, invalidResult(key, operations, tried, evidenceFinder(work, part, result)));
  else if (verdict === 'valid') work.results.set(key, { key, verdict, operations, configurations: tried });
  else work.results.set(key, { key, verdict, operations, configurations: tried, reason: describeSpentBudget(work, part, result) });
  return result;
}

/**
 * The search joins states that behave alike, but the evidence should list each: the search is repeated without joining, if that is cheap.
 */
function evidenceFinder<State>(
  { model, options }: Work<State>,
  part: Partition,
  result: SearchResult & { verdict: 'invalid' },
): () => Evidence {
  const { at } = result;
  // The result of an expensive search is kept; a cheap search is repeated.
  const kept = result.configurations > evidenceConfigurations ? result.reached() : undefined;
  return () =>
    withKernel((hosted) => {
      const limits = evidenceLimits(options);
      const separate = search(hosted, model, part, limits);
      if (separate.verdict === 'invalid' && separate.at === at) return evidence(model, part, at, separate.reached(), true, limits.deadline);
      if (kept !== undefined) return evidence(model, part, at, kept, false, evidenceLimits(options).deadline);
      const joined = search(hosted, model, part, { ...limits, joinStates: true });
      const isSame = joined.verdict === 'invalid' && joined.at === at;
      return evidence(model, part, at, isSame ? joined.reached() : nothingReached, false, limits.deadline);
    });
}

function evidenceLimits({ timeMs = defaultTimeMs, memoryBytes = defaultMemoryBytes }: CheckOptions): Limits {
  return { deadline: performance.now() + timeMs, memoryBytes, configurations: evidenceConfigurations, joinStates: false };
}

function describeSpentBudget<State>({ options }: Work<State>, part: Partition, result: SearchResult & { verdict: 'unknown' }): string {
  const budgets = {
    time: `time budget of ${options.timeMs ?? defaultTimeMs} ms`,
    memory: `memory budget of ${options.memoryBytes ?? defaultMemoryBytes} bytes`,
    configurations: `budget of ${options.configurations} configurations`,
  };
  const event = part.events[Math.min(result.at, part.events.length - 1)]?.event ?? 0;
  const where = part.key === '' ? `event ${event}` : `event ${event}, key ${JSON.stringify(part.key)}`;
  return `the ${budgets[result.budget]} was spent at ${where}`;
}

function worst(results: readonly PartitionResult[]): Verdict {
  if (results.some(({ verdict }) => verdict === 'invalid')) return 'invalid';
  return results.some(({ verdict }) => verdict === 'unknown') ? 'unknown' : 'valid';
}

/** The model and the history that a result belongs to. */
export interface CheckContext {
  readonly model: Model;
  readonly history: readonly HistoryEvent[];
  /** If set, `history` holds only the events that the evidence refers to; the other positions are empty. */
  readonly isPart?: true;
}

/** A property of results that is neither enumerated nor copied. A separate map of results would cost more than most checks. */
const context: unique symbol = Symbol('the model and the history of the result');

/** Stores the model and the history in an invalid result; the history stays in memory as long as the result. */
export function remember<State>(result: CheckResult, model: Model<State>, history: readonly HistoryEvent[]): CheckResult {
  if (result.verdict === 'invalid') Object.defineProperty(result, context, { value: { model, history } });
  return result;
}

/** The same for columns: the events that the evidence refers to are created on first access. */
function rememberLazily<State>(result: CheckResult, model: Model<State>, historyOf: () => readonly HistoryEvent[]): CheckResult {
  if (result.verdict !== 'invalid') return result;
  const get = (): CheckContext => ({ model: model as Model, history: historyOf(), isPart: true });
  return Object.defineProperty(result, context, { get });
}

export function checkContext(result: CheckResult & { readonly [context]?: CheckContext }): CheckContext | undefined {
  return result[context];
}

/** Limits of each part of `searchHard`; tests use lower ones. */
interface Effort {
  /** Configurations kept by the first narrow search. */
  readonly narrowTo: number;
  /** Configurations for the search with `reuse`: before the narrow search, and again after it if it found nothing. */
  readonly reuseConfigurations: readonly [before: number, after: number];
}

const fullEffort: Effort = { narrowTo: 16, reuseConfigurations: [100_000, 1_000_000] };
/** Share of the time for the narrow searches and those with `reuse`; the full search gets the rest. */
const shareBeforeFullSearch = 0.4;

/**
 * For a partition whose frontier grows wide. A narrow search keeps only the most promising configurations: it finds an order fast if there
 * is one, and goes back and retries with more of them if it kept the wrong ones (assembly/retreat.ts). A search with `reuse` may use
 * operations of unknown outcome repeatedly: it has few configurations, and an event that it cannot explain has no explanation. If both stop
 * at the same event, that event is the first, as in a full search: the narrow search found an order for all events before. Otherwise the
 * full search decides.
 */
export function searchHard<State>(
  hosted: HostedKernel,
  model: Model<State>,
  partition: Partition,
  limits: Limits & { readonly effort?: Effort },
): SearchResult {
  const { narrowTo, reuseConfigurations } = limits.effort ?? fullEffort;
  let configurations = 0;
  const started = performance.now();
  const fullSearchFrom = started + (limits.deadline - started) * shareBeforeFullSearch;
  const run = (more: Partial<Limits>): SearchResult => {
    const left = Math.max(0, limits.configurations - configurations);
    const result = search(hosted, model, partition, { ...limits, ...more, configurations: Math.min(left, more.configurations ?? left) });
    configurations += result.configurations;
    return { ...result, configurations };
  };
  const [before, after] = reuseConfigurations;
  let reused = run({ reuse: true, configurations: before, deadline: fullSearchFrom });
  const refutedAt = reused.verdict === 'invalid' ? reused.at : undefined;
  const narrow = run({ narrowTo, deadline: fullSearchFrom, ...(refutedAt === undefined ? {} : { refutedAt }) });
  if (narrow.verdict === 'valid') return narrow;
  if (narrow.verdict === 'invalid' && (narrow.certain || narrow.at === refutedAt)) return narrow;
  if (reused.verdict === 'unknown') {
    // The next search overwrites the memory of the narrow one, so its reached states are read first.
    const reached = narrow.verdict === 'invalid' ? narrow.reached() : nothingReached;
    reused = run({ reuse: true, configurations: after, deadline: fullSearchFrom });
    const isSame = narrow.verdict === 'invalid' && reused.verdict === 'invalid' && narrow.at === reused.at;
    if (isSame) return { ...narrow, configurations, reached: () => reached };
  }
  const full = run({});
  // Certainly invalid, at this event or an earlier one. Its order is not shown, since it may contain an operation twice.
  if (full.verdict === 'unknown' && reused.verdict === 'invalid') return { ...reused, configurations, reached: () => nothingReached };
  return full;
}
