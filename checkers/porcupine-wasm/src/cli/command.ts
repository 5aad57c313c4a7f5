/**
 * The command `porcupine-wasm FILE... --model NAME`: checks recorded histories. Its exit code is 0 if all are valid, 1 if one is invalid, 2
 * if one could not be decided within its budget or has no successful operation, 254 for bad usage and malformed files, 255 for a bug in
 * this program.
 */
import { parseArgs } from 'node:util';
import { nameByLine, type ParsedCheck } from '../check-parsed.ts';
import type { CheckOptions, CheckResult, Verdict } from '../evidence.ts';
import { describe, type Explanation, explain, type NameEvent } from '../explain.ts';
import { FileError, type FileOptions, fileFormats, historyInStore, readLongHistory } from '../files/index.ts';
import { type FieldMap, ParseError, parseExactJson, parseFieldMap } from '../formats/index.ts';
import { HistoryError, type HistoryEvent } from '../history.ts';
import { describeMinimum, type Minimum, minimize } from '../minimize/index.ts';
import type { Model } from '../model.ts';
import { fileModels as models } from '../models/index.ts';
import { type FailedCas, withFailedCas, withInit } from '../models/operation.ts';
import { checkObjectColumns, checkObjectEvents, objectVocabulary, readAndCheck, type SourceChecker } from '../reading/index.ts';
import type { NilReads } from '../recorded.ts';

/** The streams that the command writes to, compatible with `process`. */
export interface Output {
  readonly stdout: { write(text: string): unknown };
  readonly stderr: { write(text: string): unknown };
}

/** Runs the command with these arguments and returns its exit code. */
export function runCommandLine(args: readonly string[], output: Output): number {
  try {
    const line = readCommandLine(args);
    if (line === 'help') {
      output.stdout.write(helpText);
      return exitCodes.pass;
    }
    return checkFiles(line, output);
  } catch (error) {
    return reportError(error, args, output);
  }
}

/** The warning for a file without operations: they were probably lost. */
const nothingChecked = 'no client invokes an operation in it, so there was nothing to check';

function checkFiles(line: CommandLine, { stdout, stderr }: Output): number {
  // The text reporter prints each verdict immediately; the JSON document holds all of them.
  const histories: CheckedFile[] = [];
  const errors: { file: string; code: string; message: string; at: string }[] = [];
  const model = configuredModel(line);
  for (const file of line.files.map((path) => historyInStore(path) ?? path)) {
    try {
      const checked = checkFile(file, model, line);
      for (const warning of checked.warnings) stderr.write(`porcupine-wasm: ${file}: ${warning}\n`);
      if (line.reporter === 'text') stdout.write(`${asLines(checked).join('\n')}\n`);
      histories.push(checked);
    } catch (error) {
      if (!(error instanceof ParseError || error instanceof FileError)) throw error;
      const at = error instanceof FileError ? file : `${file}:${error.line}${error.code === 'bad-operation' ? '' : `:${error.column}`}`;
      stderr.write(`porcupine-wasm: ${at}: ${error.message}\n`);
      errors.push({ file, code: error.code, message: error.message, at });
    }
  }
  const [error] = errors.map(({ code, message, at }) => ({ code, message, at }));
  const outcome = combineFileVerdicts(
    histories.map(({ result }) => result.verdict),
    error !== undefined,
  );
  const unread = error === undefined || line.files.length === 1 ? { error } : { error, errors };
  if (line.reporter === 'json') stdout.write(`${JSON.stringify({ ...asJson(outcome, histories), ...unread })}\n`);
  return exitCodes[outcome];
}

function reportError(error: unknown, args: readonly string[], { stdout, stderr }: Output): number {
  const isInput = error instanceof InputError || error instanceof HistoryError;
  const code = isInput ? error.code : 'internal';
  const message = isInput ? error.message : `this is a bug in porcupine-wasm: ${error instanceof Error ? error.stack : String(error)}`;
  stderr.write(`porcupine-wasm: ${message}\n`);
  const exitCode = isInput ? exitCodes.broken : exitCodes.internal;
  const wantsJson = args.some((arg, i) => arg === '--reporter=json' || (arg === '--reporter' && args[i + 1] === 'json'));
  if (wantsJson) stdout.write(`${JSON.stringify({ outcome: 'broken', exitCode, histories: [], error: { code, message } })}\n`);
  return exitCode;
}

type Outcome = 'pass' | 'violation' | 'inconclusive' | 'broken';

const exitCodes: Readonly<Record<Outcome | 'internal', number>> = {
  pass: 0,
  violation: 1,
  inconclusive: 2,
  broken: 254,
  internal: 255,
};

/** A violation outranks an unreadable file, which outranks an unknown verdict. */
function combineFileVerdicts(verdicts: readonly Verdict[], hasUnreadable: boolean): Outcome {
  if (verdicts.includes('invalid')) return 'violation';
  if (hasUnreadable) return 'broken';
  return verdicts.includes('unknown') ? 'inconclusive' : 'pass';
}

/** The user's input is invalid. */
class InputError extends Error {
  override readonly name: string = 'InputError';
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

interface CommandLine {
  readonly files: readonly string[];
  readonly model: string;
  readonly reading: FileOptions;
  readonly skipFields: readonly string[];
  /** Undefined: the default of the format or of the model. */
  readonly init: { readonly value: unknown } | undefined;
  readonly failedCas: FailedCas;
  /** Undefined: depends on whether an initial value is given. */
  readonly nil: NilReads | undefined;
  readonly budgetMs: number;
  readonly memoryBytes: number;
  readonly minimize: boolean;
  readonly reporter: 'text' | 'json';
}

const modelNames = Object.keys(models).join(', ');

const helpText = `Usage: porcupine-wasm FILE... --model NAME

Checks recorded histories: is there an order of all operations that explains every answer?
A FILE may be gzipped, the folder of a Jepsen test, or - for standard input.

  --model NAME        ${modelNames}
  --init JSON         the initial state, instead of the model's or the format's own
  --format NAME       ${fileFormats.join(', ')}; default: detected from the content
  --field ROLE=NAME   the field that has a role, like value=payload or key=request.path; repeatable
  --skip-field NAME   a field that does not matter; repeatable
  --operation OP=NAME read the operation OP as one that the model knows; OP= skips it; repeatable
  --order HOW         what orders the events: lines or time. Default: both must give the same verdict
  --independent HOW   whether values are pairs [key value]: yes or no. Default: detected
  --failed-cas HOW    what a failed compare-and-swap proves. observe: the value was not the expected one; ignore:
                      only that nothing was changed. Default: ignore, unless the file has the error
                      precondition-failed or the value that was found
  --nil HOW           what a read of nil proves. value: the value was nil; nothing: nothing. Default: value; with
                      --init and no write of nil, nothing in Jepsen's formats, and both must agree in the others
  --budget TIME       for each file, like 30s or 500ms (60s)
  --memory SIZE       for each file, like 512m or 1g (1g)
  --minimize          also print the smallest history found that is still invalid
  --reporter NAME     text or json (text)

Exit codes: 0: valid, 1: invalid, 2: unknown within the budget, or nothing was observed, 254: bad usage or a malformed file, 255: a bug.
`;

function readCommandLine(args: readonly string[]): CommandLine | 'help' {
  const { values, positionals } = parse(args);
  if (values.help === true) return 'help';
  const { model } = values;
  if (positionals.length === 0) throw new InputError('file-missing', 'expected at least one history file; --help shows the options');
  if (model === undefined) throw new InputError('model-missing', `expected --model with one of ${modelNames}`);
  if (!Object.hasOwn(models, model)) throw new InputError('unknown-model', `--model: expected ${modelNames}, got "${model}"`);
  return {
    files: positionals,
    model,
    reading: {
      fields: parseFields(values.field ?? []),
      ...(values.operation === undefined ? {} : { operations: Object.fromEntries(values.operation.map(parseOperation)) }),
      ...(values.format === undefined ? {} : { format: requireChoice('--format', values.format, fileFormats) }),
      ...(values.order === undefined ? {} : { order: requireChoice('--order', values.order, ['lines', 'time'] as const) }),
      ...(values.independent === undefined
        ? {}
        : { independent: requireChoice('--independent', values.independent, ['yes', 'no']) === 'yes' }),
    },
    skipFields: values['skip-field'] ?? [],
    init: values.init === undefined ? undefined : { value: parseInit(values.init) },
    failedCas:
      values['failed-cas'] === undefined ? 'by-error' : requireChoice('--failed-cas', values['failed-cas'], ['observe', 'ignore'] as const),
    nil: values.nil === undefined ? undefined : requireChoice('--nil', values.nil, ['value', 'nothing'] as const),
    budgetMs: parseBudget(values.budget ?? '60s'),
    memoryBytes: parseMemory(values.memory ?? '1g'),
    minimize: values.minimize ?? false,
    reporter: requireChoice('--reporter', values.reporter ?? 'text', ['text', 'json'] as const),
  };
}

function parse(args: readonly string[]) {
  try {
    return parseArgs({
      args: [...args],
      allowPositionals: true,
      options: {
        model: { type: 'string' },
        init: { type: 'string' },
        format: { type: 'string' },
        'failed-cas': { type: 'string' },
        field: { type: 'string', multiple: true },
        'skip-field': { type: 'string', multiple: true },
        operation: { type: 'string', multiple: true },
        order: { type: 'string' },
        independent: { type: 'string' },
        nil: { type: 'string' },
        budget: { type: 'string' },
        memory: { type: 'string' },
        minimize: { type: 'boolean' },
        reporter: { type: 'string' },
        help: { type: 'boolean', short: 'h' },
      },
    });
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    // Node adds how to pass a file whose name begins like an option, which is seldom the problem.
    throw new InputError('bad-usage', `${message.split('. To specify a positional')[0]}; --help shows the options`);
  }
}

function requireChoice<T extends string>(option: string, value: string, known: readonly T[]): T {
  const found = known.find((name) => name === value);
  if (found === undefined) throw new InputError('bad-option', `${option}: expected ${known.join(', ')}, got "${value}"`);
  return found;
}

function parseFields(texts: readonly string[]): FieldMap {
  try {
    return parseFieldMap(texts);
  } catch (error) {
    throw error instanceof TypeError ? new InputError('bad-option', `--field: ${error.message}`) : error;
  }
}

function parseOperation(text: string): [name: string, known: string] {
  const at = text.lastIndexOf('=');
  if (at > 0) return [text.slice(0, at), text.slice(at + 1)];
  throw new InputError('bad-option', `--operation: expected NAME=KNOWN, or NAME= to skip the operation, got "${text}"`);
}

function parseInit(text: string): unknown {
  try {
    return parseExactJson(text);
  } catch {
    throw new InputError('bad-init', `--init: expected JSON, like null, 0 or '"text"', got ${text}`);
  }
}

/** The longest time that a timer of the system can wait. */
const budgetLimitMs = 2 ** 31 - 1;
const unitMs = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 } as const;

function parseBudget(text: string): number {
  const match = /^(\d+(?:\.\d+)?)(ms|s|m|h)?$/.exec(text);
  const budgetMs = Number(match?.[1]) * unitMs[(match?.[2] ?? 's') as keyof typeof unitMs];
  if (budgetMs <= budgetLimitMs) return budgetMs;
  throw new InputError('bad-duration', `--budget: expected a duration like 30s, 500ms or 2m, of at most 24 days, got "${text}"`);
}

const memoryLimitBytes = 2 ** 32;
const unitBytes = { k: 2 ** 10, m: 2 ** 20, g: 2 ** 30 } as const;

/** `512m`, `1g`, `2GiB`; bytes without a unit. */
function parseMemory(text: string): number {
  const match = /^(\d+(?:\.\d+)?)\s*(?:([kmg])(?:i?b)?|b)?$/i.exec(text.trim());
  const unit = match?.[2]?.toLowerCase() as keyof typeof unitBytes | undefined;
  const bytes = Math.floor(Number(match?.[1]) * (unit === undefined ? 1 : unitBytes[unit]));
  if (bytes <= memoryLimitBytes) return bytes;
  throw new InputError('bad-size', `--memory: expected a size like 512m or 1g, of at most 4g, got "${text}"`);
}

interface CheckedFile {
  readonly file: string;
  readonly model: string;
  /** The line of each event. */
  readonly lines: ArrayLike<number>;
  readonly verdict: Verdict;
  readonly warnings: readonly string[];
  readonly result: CheckResult;
  readonly explanation: Explanation;
  readonly operations: number;
  readonly ms: number;
  readonly minimum?: Minimum;
  readonly hint: string | undefined;
}

function checkFile(file: string, model: Model, line: CommandLine): CheckedFile {
  const options = { ...commandLineBudgets(line), init: line.init?.value, nil: line.nil };
  const checker: SourceChecker<CheckedFile> = {
    name: model.name,
    vocabulary: objectVocabulary(model, line.model),
    reading: { model },
    checkLong(path, reading, log) {
      // `minimize` needs every event of an invalid history.
      const long = model.plain === undefined || line.minimize ? undefined : readLongHistory(path, reading);
      const started = performance.now();
      const checked = long === undefined ? undefined : checkObjectColumns(model, long, options, log);
      return checked === undefined ? undefined : explained(file, checked, performance.now() - started);
    },
    checkRead(read) {
      const started = performance.now();
      const checked = checkObjectEvents(model, read, options);
      const ms = performance.now() - started;
      return { ...explained(file, checked, ms), ...minimizeIfRequested(line, checked.model, checked.history.events, checked.result, ms) };
    },
  };
  return readAndCheck(file, checker, { reading: line.reading, skipFields: line.skipFields, init: options.init });
}

function explained(file: string, checked: ParsedCheck<Pick<CheckedFile, 'lines'>>, ms: number): CheckedFile {
  const { model, history, result, operations, hint } = checked;
  const warnings = operations === 0 ? [...checked.warnings, nothingChecked] : checked.warnings;
  return {
    file,
    model: model.name,
    lines: history.lines,
    verdict: result.verdict,
    warnings,
    result,
    explanation: explain(result),
    operations,
    ms: rounded(ms),
    hint,
  };
}

/** The minimum gets the rest of the budget, so the budget limits the total time. */
function minimizeIfRequested(
  line: CommandLine,
  model: Model,
  events: readonly HistoryEvent[],
  result: CheckResult,
  spentMs: number,
): { readonly minimum?: Minimum } {
  if (!line.minimize) return {};
  const minimum = minimize(model, events, { ...commandLineBudgets(line), timeMs: Math.max(0, line.budgetMs - spentMs), result });
  return minimum === undefined ? {} : { minimum };
}

function commandLineBudgets({ budgetMs, memoryBytes }: CommandLine): CheckOptions {
  return { timeMs: budgetMs, memoryBytes };
}

function rounded(ms: number): number {
  return Math.round(ms * 1000) / 1000;
}

/** The model with the initial state of the command line. */
function configuredModel(line: CommandLine): Model {
  const model = withFailedCas(models[line.model] as Model, line.failedCas);
  try {
    return line.init === undefined ? model : withInit(model, line.init.value);
  } catch (error) {
    if (error instanceof TypeError) throw new InputError('bad-init', `--init: ${error.message}`);
    throw error;
  }
}

/** Maximum number of partitions that the text explains; the JSON document lists all. */
const explainedLimit = 3;
/** Maximum number of partitions that the JSON document explains. */
const explainedAsDataLimit = 10;

/** One line for the file, and for an invalid one the reasons below it. */
function asLines(checked: CheckedFile): string[] {
  const { file, operations, ms, result, explanation, minimum } = checked;
  const name = eventNamer(checked);
  const lines = [`${result.verdict.padEnd(8)} ${file}  ${operations} ${operations === 1 ? 'operation' : 'operations'}, ${ms} ms`];
  if (result.reason !== undefined) lines.push(indented(result.reason));
  const { partitions } = explanation;
  const shown = partitions.slice(0, explainedLimit);
  for (const sentences of describe({ partitions: shown }, name)) lines.push(...sentences.map(indented));
  const more = partitions.length - shown.length;
  if (more > 0) lines.push(indented(`${more} more ${more === 1 ? 'key is' : 'keys are'} not linearizable.`));
  if (minimum !== undefined) lines.push(...describeMinimum(minimum, name).map(indented));
  if (checked.hint !== undefined) lines.push(indented(checked.hint));
  return lines;
}

function eventNamer({ lines }: CheckedFile): NameEvent {
  return nameByLine(lines);
}

function asJson(outcome: Outcome, histories: readonly CheckedFile[]): object {
  return {
    outcome,
    exitCode: exitCodes[outcome],
    histories: histories.map((checked) => {
      const { file, model, result, operations, ms, minimum } = checked;
      return {
        file,
        model,
        verdict: result.verdict,
        ...(result.reason === undefined ? {} : { reason: result.reason }),
        operations,
        ms,
        partitions: result.partitions.map(({ key, verdict, reason }) => ({ key, verdict, ...(reason === undefined ? {} : { reason }) })),
        ...(checked.warnings.length === 0 ? {} : { warnings: checked.warnings }),
        hint: checked.hint,
        ...explanationsOf(checked),
        ...(minimum === undefined ? {} : { minimum: asJsonMinimum(minimum, eventNamer(checked)) }),
      };
    }),
  };
}

/** Positions are those of events in the file, from 0; `text` refers to lines of the file. */
function explanationsOf(checked: CheckedFile) {
  const { partitions } = checked.explanation;
  if (partitions.length === 0) return {};
  const shown = partitions.slice(0, explainedAsDataLimit);
  const texts = describe({ partitions: shown }, eventNamer(checked));
  return {
    explanations: shown.map((part, i) => ({ ...part, line: checked.lines[part.event], text: texts[i] ?? [] })),
    explanationsOmitted: partitions.length - shown.length,
  };
}

function asJsonMinimum(minimum: NonNullable<CheckedFile['minimum']>, name: NameEvent) {
  const { key, complete, originalOperations, operations, forgotten, events } = minimum;
  return { key, complete, originalOperations, operations, forgotten, events, text: describeMinimum(minimum, name) };
}

function indented(line: string): string {
  return `         ${line}`;
}
