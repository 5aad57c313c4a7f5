/** `faultline check` for history files. docs/guides/histories.md describes their forms. */

import {
  badInput,
  badUsageExitCode,
  type CheckerResult,
  defined,
  exitCodes,
  FaultlineError,
  formatLocation,
  type HistoryExcerpt,
  type Json,
  type JsonObject,
  messageOf,
  type Outcome,
  parseAnyLevel,
  readingLines,
  unansweredDequeues,
  type Verdict,
  worstOutcome,
} from '../../../core/index.ts';
import { noteInput } from '../../../outputs/index.ts';
import {
  checkHistoryFile,
  type FieldMap,
  fileFormats,
  fileModelNames,
  type HistoryCheck,
  type HistoryFileOptions,
  historyInStore,
  type Model,
  parseExactJson,
  parseFieldMap,
} from '../../../registry/index.ts';
import { collectHistory, findingLines, levelLines, renderHistories, summaryLines } from '../../../report/index.ts';
import { Secrets } from '../../../run/index.ts';
import { parseDuration } from '../../../suite/index.ts';
import { openedSystem } from '../../options/system-option.ts';
import { escapeForLog } from '../../output/job-log.ts';
import { emit, type Reporter, writeReport } from '../../output/reporters.ts';

export interface FileFlags {
  readonly model?: string;
  readonly consistency?: string;
  readonly allowNegativeBalances?: boolean;
  readonly acceptUndecided?: boolean;
  readonly unansweredDequeue?: string;
  readonly system?: string;
  readonly budget: string;
  readonly init?: string;
  readonly memory?: string;
  readonly minimize?: boolean;
  readonly failedCas?: string;
  readonly nil?: string;
  readonly format?: string;
  readonly field?: readonly string[];
  readonly operation?: readonly string[];
  readonly skipField?: readonly string[];
  readonly strict?: boolean;
  readonly emptyError?: readonly string[];
  readonly order?: string;
  readonly independent?: string;
}

const outcomes: Readonly<Record<Verdict, Outcome>> = { valid: 'pass', invalid: 'violation', unknown: 'inconclusive' };

/** Checks every file that can be read, and returns the exit code. A violation outranks an unreadable file. */
export async function checkFiles(paths: readonly string[], flags: FileFlags, reporters: readonly Reporter[]): Promise<number> {
  const model = await resolveModelFlag(flags);
  const options = parseHistoryFileFlags(flags);
  const page = reporters.filter(({ name }) => name === 'html');
  const histories: { file: string; checked: HistoryCheck; excerpt: HistoryExcerpt | undefined }[] = [];
  const errors: { file: string; code: string; message: string; at: string }[] = [];
  const clientsOfFiles: Set<unknown>[] = [];
  const onRead: HistoryFileOptions['onRead'] = ({ events }) => {
    clientsOfFiles.push(new Set(events.map(({ process }) => process).filter((process) => typeof process === 'number')));
  };
  const files = paths.map((path) => historyInStore(path) ?? path);
  for (const file of files) noteInput(file === '-' ? '/dev/stdin' : file);
  for (const file of files) {
    try {
      const excerpts: HistoryExcerpt[] = [];
      const checked = checkHistoryFile(file, model, {
        ...options,
        ...(paths.length > 1 && { onRead }),
        ...(page.length > 0 && { onExcerpt: (excerpt) => excerpts.push(excerpt) }),
      });
      for (const warning of checked.warnings) warn(file, warning);
      if (checked.operations === 0 && checked.isCutShort !== true)
        warn(file, 'no client invokes an operation in it, so there was nothing to check');
      histories.push({ file, ...new Secrets({}).maskValue({ checked, excerpt: excerpts.at(-1) }) });
    } catch (error) {
      // An error without a place is about an option, and so about all files.
      if (!(error instanceof FaultlineError) || error.place === undefined || paths.length === 1) throw error;
      const at = formatLocation(error.place);
      warn(at, error.message);
      errors.push({ file, code: error.code, message: error.message, at });
    }
  }
  if (clientsOfFiles.length === paths.length) warnOfClientLogs(clientsOfFiles);
  const worst = worstOutcome(histories.map(({ checked }) => outcomes[checked.verdict]));
  const [error] = errors.map(({ code, message, at }) => ({ code, message, at }));
  const outcome = error === undefined || worst === 'violation' ? worst : 'broken';
  const exitCode = outcome === 'broken' ? badUsageExitCode : exitCodes[outcome];
  const others = reporters.filter(({ name }) => name !== 'html');
  // The page alone would leave the terminal without the verdict.
  emit(others.length === 0 ? [{ name: 'text' }] : others, {
    json: () => ({
      outcome,
      exitCode,
      histories: histories.map(({ file, checked }) => asJson(file, checked)),
      ...(error === undefined ? {} : { runs: [], error, errors }),
    }),
    text: () =>
      [
        ...histories.map(({ file, checked }) => formatHistory(file, checked)),
        ...errors.map(({ file, code }) => `refused  ${file}  ${code}`),
      ].join('\n'),
  });
  const results = histories.map(({ file, checked, excerpt }) => ({
    file,
    model: checked.model,
    result: asResult(checked),
    reading: readingLines(checked.reading),
    ...(excerpt !== undefined && { drawn: collectHistory(excerpt) }),
  }));
  for (const { file } of page) if (file !== undefined) writeReport(file, renderHistories({ format: 1, histories: results }));
  return exitCode;
}

/** The log of one client lacks the writes of the others, so neither a pass nor a violation of it says anything about the system. */
function warnOfClientLogs(clientsOfFiles: readonly ReadonlySet<unknown>[]): void {
  const all = new Set(clientsOfFiles.flatMap((clients) => [...clients]));
  if (all.size < clientsOfFiles.length || clientsOfFiles.some(({ size }) => size !== 1)) return;
  const found = 'each file has a single client, and was checked as a test of its own';
  warn('check', `${found}; if they are the logs of one test, join them and use --order time`);
}

/** As the checker of a run would return it. */
function asResult(checked: HistoryCheck): CheckerResult {
  const { verdict, reason, findings, operations } = checked;
  return { verdict, ...defined({ reason }), findings, counts: { operations }, data: checked.data ?? pickIsolationLevels(checked) };
}

/** Empty unless the history is one of transactions. */
function pickIsolationLevels({ consistency, anomalies, allowed, refuted, notRefuted, isComplete, notes }: HistoryCheck): JsonObject {
  return defined({ consistency, anomalies, allowed, refuted, notRefuted, isComplete, notes });
}

/** The name of a built-in model, or the model of one of the workloads of `--system`. */
async function resolveModelFlag({ model, system }: FileFlags): Promise<string | Model> {
  const workloads = system === undefined ? [] : ((await openedSystem(system)).catalog.workloads ?? []);
  const own = workloads.flatMap((workload) => (typeof workload.model === 'object' ? [workload.model as unknown as Model] : []));
  const names = [...new Set([...fileModelNames, ...own.map(({ name }) => name)])];
  if (model === undefined)
    throw badInput(
      'model-missing',
      `check: a history file does not name its model; add --model (${names.join(', ')}), or --checkers raft-safety for a trace`,
    );
  if (!names.includes(model)) throw badInput('unknown-model', `check: --model: expected ${names.join(', ')}, got "${model}"`);
  return own.find(({ name }) => name === model) ?? model;
}

function parseHistoryFileFlags({
  budget,
  memory,
  minimize,
  init,
  failedCas,
  nil,
  format,
  field = [],
  operation,
  skipField,
  strict,
  emptyError,
  order,
  independent,
  consistency,
  allowNegativeBalances,
  acceptUndecided,
  unansweredDequeue,
}: FileFlags): HistoryFileOptions {
  if (format !== undefined && !fileFormats.some((name) => name === format))
    throw badInput('unknown-format', `check: --format: expected ${fileFormats.join(', ')}, got "${format}"`);
  return defined({
    budgetMs: parseDuration(budget, 'check: --budget'),
    memoryBytes: memory === undefined ? undefined : parseMemorySize(memory, 'check: --memory'),
    consistency: consistency === undefined ? undefined : parseAnyLevel(consistency, 'check: --consistency'),
    allowNegativeBalances,
    acceptUndecided,
    unansweredDequeue: parseChoiceFlag('unanswered-dequeue', unansweredDequeue, unansweredDequeues),
    minimize,
    format,
    init: init === undefined ? undefined : parseInit(init),
    failedCas: parseChoiceFlag('failed-cas', failedCas, ['observe', 'ignore']),
    nil: parseChoiceFlag('nil', nil, ['value', 'nothing']),
    fields: parseFields(field),
    operations: operation === undefined ? undefined : Object.fromEntries(operation.map(parseOperation)),
    skipFields: skipField,
    strict,
    emptyErrors: emptyError,
    order: parseChoiceFlag('order', order, ['lines', 'time']),
    independent: independent === undefined ? undefined : parseChoiceFlag('independent', independent, ['yes', 'no']) === 'yes',
  });
}

function parseChoiceFlag<const Word extends string>(flag: string, given: string | undefined, words: readonly Word[]): Word | undefined {
  const word = words.find((each) => each === given);
  if (word !== given) throw badInput(`bad-${flag}`, `check: --${flag}: expected ${words.join(' or ')}, got "${given}"`);
  return word;
}

function parseFields(texts: readonly string[]): FieldMap {
  try {
    return parseFieldMap(texts);
  } catch (error) {
    throw badInput('bad-field', `check: --field: ${messageOf(error)}`);
  }
}

function parseOperation(text: string): [name: string, known: string] {
  const at = text.lastIndexOf('=');
  if (at > 0) return [text.slice(0, at), text.slice(at + 1)];
  throw badInput('bad-operation', `check: --operation: expected NAME=KNOWN, or NAME= to skip the operation, got "${text}"`);
}

export function warn(at: string, message: string): void {
  process.stderr.write(escapeForLog(`faultline: ${at}: ${message}\n`));
}

function asJson(file: string, checked: HistoryCheck): object {
  const { model, verdict, reason, operations, ms, partitions, findings, warnings, minimum, hint, data, reading } = checked;
  return {
    file,
    model,
    verdict,
    ...(verdict !== 'unknown' || reason === undefined ? {} : { reason }),
    operations,
    ms,
    partitions,
    ...pickIsolationLevels(checked),
    ...(findings.length === 0 ? {} : { findings }),
    ...(warnings.length === 0 ? {} : { warnings }),
    ...defined({ minimum, hint, data, reading }),
  };
}

function formatHistory(file: string, checked: HistoryCheck): string {
  const { verdict, operations, ms, reason, findings, minimum, hint, reading } = checked;
  const below = [
    ...(reason === undefined ? [] : [reason]),
    ...findingLines(findings),
    ...(verdict === 'unknown' ? [] : levelLines(asResult(checked))),
    ...summaryLines(asResult(checked)),
    ...(minimum?.text ?? []),
    ...(hint === undefined ? [] : [hint]),
    ...readingLines(reading),
  ];
  return [
    `${verdict.padEnd(8)} ${file}  ${operations} ${operations === 1 ? 'operation' : 'operations'}, ${ms} ms`,
    ...below.map((line) => `         ${line}`),
  ].join('\n');
}

function parseInit(text: string): Json {
  try {
    return parseExactJson(text) as Json;
  } catch {
    throw badInput('bad-init', `check: --init: expected JSON, like null, 0 or '"text"', got ${text}`);
  }
}

/** The checker runs in WebAssembly, which cannot address more memory. */
const limitBytes = 2 ** 32;
const unitBytes: Readonly<Record<string, number>> = { k: 2 ** 10, m: 2 ** 20, g: 2 ** 30 };

/** Parses `512m`, `1g`, `2GiB`; a bare number is bytes. `where` (an option) starts the error message. */
export function parseMemorySize(text: string, where: string): number {
  const match = /^(\d+(?:\.\d+)?)\s*(?:([kmg])(?:i?b)?|b)?$/i.exec(text.trim());
  const bytes = Math.floor(Number(match?.[1]) * (unitBytes[match?.[2]?.toLowerCase() ?? ''] ?? 1));
  if (bytes <= limitBytes) return bytes;
  throw badInput('bad-size', `${where}: expected a size like 512m or 1g, of at most 4g, got "${text}"`);
}
