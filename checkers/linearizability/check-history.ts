import {
  type CheckOptions,
  type CheckResult,
  type ColumnHistory,
  describeMinimum,
  type FailedCas,
  type Minimum,
  type Model,
  minimize,
  models,
  type NilReads,
  type ParsedCheck,
  type ParsedCheckOptions,
  type RecordedHistory,
  withFailedCas,
  withInit,
} from 'porcupine-wasm';
import { freeMemoryBytes, mustFitMemory, readLongHistory } from 'porcupine-wasm/files';
import { checkObjectColumns, checkObjectEvents, fileModels, hasSeveralLines, objectVocabulary } from 'porcupine-wasm/internal/reading';
import {
  badInput,
  boundFindings,
  type ClientEvent,
  defined,
  type Finding,
  type HistoryEvent,
  type HistoryExcerpt,
  type Json,
  roundMs,
  type SmallestProof,
  type Verdict,
} from '../../src/core/index.ts';
import type { HistoryChecker, ReadingLog } from '../recorded/index.ts';
import { createEventSource, type EventSource, numbered, sourceOfColumns } from './event-source.ts';
import { excerptHistory } from './excerpt.ts';
import { asFinding, type ExplainedKey, explainWorst, findingsLimit, worstKeys } from './finding.ts';

/** Names of the models that a history can be checked against. */
export const modelNames: readonly string[] = Object.keys(models);
export const fileModelNames: readonly string[] = Object.keys(fileModels);

export interface HistoryCheckOptions {
  readonly budgetMs?: number;
  readonly memoryBytes?: number;
  /** Maximum number of configurations tried for each key. Unlike a time limit, it gives the same result on every machine. */
  readonly configurations?: number;
  /** The value of every key at the start, instead of the model's own. */
  readonly init?: Json;
  /** Whether a failed compare-and-swap proves that the value was not the expected one. Default: depends on its error. */
  readonly failedCas?: FailedCas;
  /** Whether a read of nil proves that there was no value. Default: it does, unless `init` is given. */
  readonly nil?: NilReads;
  /** Whether to look for the smallest history that is still invalid, within the same budget. */
  readonly minimize?: boolean;
  /** Receives what a page draws of the history. If several readings of it are checked, the last call counts. */
  readonly onExcerpt?: (excerpt: HistoryExcerpt) => void;
}

export interface HistoryCheck {
  readonly model: string;
  readonly verdict: Verdict;
  readonly reason?: string;
  readonly operations: number;
  readonly ms: number;
  readonly partitions: readonly PartitionVerdict[];
  readonly findings: readonly Finding[];
  readonly minimum?: MinimalHistory;
  /** Facts about the file that matter for the verdict. */
  readonly warnings: readonly string[];
  /** An option that may explain the violation, such as an initial value. */
  readonly hint?: string;
}

/** A smallest history that is still invalid, which proves that the whole history is invalid. */
interface MinimalHistory {
  readonly key: string;
  /** Whether no known step makes it smaller; false if the budget ran out. */
  readonly complete: boolean;
  readonly originalOperations: number;
  /** Indexes of the events in the history. */
  readonly operations: Minimum['operations'];
  /** Information that was removed from all operations. */
  readonly forgotten: Minimum['forgotten'];
  readonly events: Minimum['events'];
  /** The same as readable lines; an indented line is an item of the line before it. */
  readonly text: readonly string[];
}

type PartitionVerdict = { readonly key: string; readonly verdict: Verdict; readonly reason?: string };

/** The models of these have no compare-and-swap, and those of the first two no read. */
const locks = ['mutex', 'lease'];
const withoutCas = [...locks, 'set', 'counter', 'queue', 'stack', 'priority-queue', 'log', 'bank'];

/** The checker of a model for the front end. `init` is the state in which each key starts. */
export function objectChecker(
  given: string | Model,
  options: HistoryCheckOptions,
): HistoryChecker<HistoryCheck> & { readonly init: unknown; readonly model: Model } {
  const model = configuredModel(given, options);
  const name = typeof given === 'string' ? given : '';
  return {
    name: model.name,
    model,
    init: locks.includes(name) ? null : model.init,
    uses: ['init', ...(locks.includes(name) ? [] : (['nil'] as const)), ...(withoutCas.includes(name) ? [] : (['failedCas'] as const))],
    vocabulary: objectVocabulary(model, name),
    method: 'is checked for linearizability',
    reading: { model },
    // `minimize` needs the events as objects.
    checkLong: (file, reading, log) =>
      options.minimize === true ? undefined : checkColumns(model, () => readLongHistory(file, reading), options, log),
    checkRead: (read, unit) => checkEvents(model, read, options, unit),
  };
}

/** Checks events that are already in Faultline's own form. */
export function checkHistory(events: readonly HistoryEvent[], model: string, options: HistoryCheckOptions = {}): HistoryCheck {
  return checkEvents(configuredModel(model, options), { events, lines: events.map((_, i) => i + 1), warnings: [] }, options, undefined);
}

/** `unit`: how findings name an event; by its time if undefined. */
function checkEvents(model: Model, read: RecordedHistory, options: HistoryCheckOptions, unit: 'line' | 'event' | undefined): HistoryCheck {
  const started = performance.now();
  const checked = checkObjectEvents(model, read, parsedCheckOptions(options));
  const { lines } = checked.history;
  // Only a violation or a page needs the events again. Events of the nemesis leave empty slots.
  const events: ClientEvent[] = [];
  const all = checked.result.verdict === 'invalid' || options.onExcerpt !== undefined ? numbered(checked.history.events) : [];
  for (const [position, event] of all.entries()) if (event.process !== 'nemesis') events[position] = event;
  const hasLines = unit === 'line' && hasSeveralLines(lines);
  const numberAt = (position: number): number =>
    hasLines ? (lines[position] ?? 0) : unit === 'event' ? (lines[position] ?? 0) - 1 : position;
  const numberOf = (index: number): number => numberAt(all.findIndex((event) => event.index === index));
  const places = { unit: hasLines ? 'line' : 'event', of: numberOf, at: numberAt };
  const result = asHistoryCheck(checked, { ...createEventSource(events), ...(unit === undefined ? {} : { places }) }, options, started);
  if (options.minimize !== true) return result;
  const name = (position: number): string => `${places.unit} ${numberAt(position)}`;
  return {
    ...result,
    ...defined({ minimum: minimizeWithinBudget(checked.model, events, checked.result, { ...options, spentMs: result.ms }, name) }),
  };
}

function parsedCheckOptions(options: HistoryCheckOptions): ParsedCheckOptions {
  return { ...searchBudgets(options), reserve: mustFitMemory, init: options.init, nil: options.nil };
}

function asHistoryCheck(checked: ParsedCheck<unknown>, source: EventSource, options: HistoryCheckOptions, started: number): HistoryCheck {
  const { model, result, operations, warnings, hint } = checked;
  const explained = explainResult(model, result, source, options);
  const ms = roundMs(performance.now() - started);
  options.onExcerpt?.(excerptHistory(source, explained.findings));
  return { model: model.name, ...explained, operations, ms, warnings, ...defined({ hint }) };
}

function configuredModel(given: string | Model, { init, failedCas }: HistoryCheckOptions): Model {
  const known = typeof given === 'object' ? given : fileModelNames.includes(given) ? fileModels[given] : undefined;
  if (known === undefined) throw badInput('unknown-model', `expected a model out of ${fileModelNames.join(', ')}, got '${given}'`);
  const model = withFailedCas(known, failedCas ?? 'by-error');
  try {
    return init === undefined ? model : withInit(model, init);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw badInput('bad-init', error.message);
  }
}

/** Uses only the rest of the budget, so that the budget limits the whole check. */
function minimizeWithinBudget(
  model: Model,
  events: readonly ClientEvent[],
  result: CheckResult,
  { budgetMs, memoryBytes, spentMs }: HistoryCheckOptions & { readonly spentMs: number },
  name: (position: number) => string,
): MinimalHistory | undefined {
  const minimum = minimize(model, events, {
    result,
    ...(budgetMs === undefined ? {} : { timeMs: Math.max(0, budgetMs - spentMs) }),
    ...defined({ memoryBytes }),
  });
  if (minimum === undefined) return undefined;
  const { key, complete, originalOperations, forgotten } = minimum;
  const indexOf = (position: number): number => events[position]?.index ?? position;
  const text = describeMinimum(minimum, name);
  const operations = minimum.operations.map((operation) => ({
    ...operation,
    invoke: indexOf(operation.invoke),
    complete: operation.complete === null ? null : indexOf(operation.complete),
  }));
  return { key, complete, originalOperations, operations, forgotten, events: minimum.events, text };
}

export function modelNamed(name: string): Model | undefined {
  return Object.hasOwn(models, name) ? models[name] : undefined;
}

/** A result of porcupine-wasm, with a finding for each of the worst invalid keys. */
export type ExplainedResult = Pick<HistoryCheck, 'verdict' | 'reason' | 'partitions' | 'findings'>;

export function searchBudgets({
  budgetMs,
  memoryBytes,
  configurations,
}: Pick<HistoryCheckOptions, 'budgetMs' | 'memoryBytes' | 'configurations'>): CheckOptions {
  return defined({ timeMs: budgetMs, memoryBytes: memoryBytes && Math.min(memoryBytes, freeMemoryBytes()), configurations });
}

interface ExplainOptions extends Pick<HistoryCheckOptions, 'budgetMs' | 'memoryBytes' | 'configurations'> {
  /** Explains every invalid key, which takes longer, so that keys with a known anomaly cannot crowd out one with another. */
  readonly explainsAll?: boolean;
}

/** Explains a result. `source` is the history that was checked. */
export function explainResult(
  model: Model,
  result: CheckResult,
  source: EventSource,
  options: ExplainOptions,
  prove?: Prove,
): ExplainedResult {
  const findings = result.verdict === 'invalid' ? explainInvalidKeys(model, result, source, options, prove) : [];
  const reason = explainCheckVerdict(result, findings.length);
  return { verdict: result.verdict, ...defined({ reason }), partitions: partitionVerdicts(result), findings };
}

/** Finds the smallest proofs for the invalid keys of a result, by key. `events` contains all events that matter for these keys. */
type Prove = (result: CheckResult, events: readonly ClientEvent[]) => ReadonlyMap<string, SmallestProof>;

/** One finding for each of the worst invalid keys, the worst first. `source` is the history that was checked. */
function explainInvalidKeys(model: Model, result: CheckResult, source: EventSource, options: ExplainOptions, prove?: Prove): Finding[] {
  const keys = worstKeys(model, result, source, options.explainsAll);
  const explained = keys.flatMap((key, i) => explainWorst(model, key, source, searchBudgets(options), i) ?? []);
  // Proofs must come from the same events as the evidence.
  const partitions = explained.map(({ examined, evidence }) => ({ ...examined.part, evidence }));
  const smallest = prove?.({ ...result, partitions }, eventsFor(explained, source));
  const findings = explained.map((key) => asFinding(model, key, source, smallest?.get(key.examined.part.key)));
  return boundFindings(findings, findingsLimit, ({ evidence }) => Object(evidence?.['anomaly']).kind);
}

/** The client events of a history, each at its own index. Events that were left out to explain a key are empty slots. */
function eventsFor(explained: readonly ExplainedKey[], source: EventSource): ClientEvent[] {
  const leftOut = new Set(explained.flatMap((key) => [...key.leftOut]));
  const events: ClientEvent[] = new Array(source.length);
  for (let position = 0; position < source.length; position += 1)
    if (source.process(position) >= 0 && !leftOut.has(position)) events[position] = source.event(position);
  return events;
}

function partitionVerdicts({ partitions }: CheckResult): PartitionVerdict[] {
  return partitions.map(({ key, verdict, reason }) => ({ key, verdict, ...defined({ reason }) }));
}

/** `shown`: the number of invalid keys with a finding. */
function explainCheckVerdict({ verdict, reason, partitions }: CheckResult, shown: number): string | undefined {
  if (verdict === 'valid') return undefined;
  if (verdict === 'unknown') {
    const more = partitions.filter((part) => part.verdict === 'unknown' && part.reason !== undefined).length - 1;
    return more <= 0 ? reason : `${reason}; ${more} more ${more === 1 ? 'key is' : 'keys are'} undecided`;
  }
  const invalid = partitions.filter((part) => part.verdict === 'invalid').length;
  const head = `${invalid} of ${partitions.length} ${partitions.length === 1 ? 'key is' : 'keys are'} not linearizable`;
  if (invalid <= shown || shown === 0) return head;
  return `${head}; ${shown} ${shown === 1 ? 'is' : 'are'} shown, the worst first, ${invalid - shown} more ${invalid - shown === 1 ? 'is' : 'are'} not`;
}

/**
 * Checks a long file without creating an object for each event, even if the history is invalid: only events that a finding names become
 * objects. Undefined if the file cannot be read this way or has an error: then it is read as events.
 */
export function checkColumns(
  configured: Model,
  readColumns: () => ColumnHistory | undefined,
  options: HistoryCheckOptions,
  log?: ReadingLog,
): HistoryCheck | undefined {
  const read = configured.plain === undefined ? undefined : readColumns();
  if (read === undefined) return undefined;
  const started = performance.now();
  const checked = checkObjectColumns(configured, read, parsedCheckOptions(options), log);
  if (checked === undefined) return undefined;
  return asHistoryCheck(checked, sourceOfColumns(checked.history), options, started);
}
