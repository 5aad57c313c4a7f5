import { type FailedCas, type FieldMap, type NilReads, ParseError, type RecordedHistory } from 'porcupine-wasm';
import { FileError, fileFormats, historyInStore } from 'porcupine-wasm/files';
import { type Judged, readAndCheck, type Source, type SourceChecker } from 'porcupine-wasm/internal/reading';
import { badInput, defined, type HistoryReading, type Json, type QueuePromises } from '../../src/core/index.ts';

/** The options of `faultline check`. */
export interface HistoryOptions extends Pick<QueuePromises, 'unansweredDequeue'> {
  /** The time that the check may take once the history is read. */
  readonly budgetMs?: number;
  /** What reading and checking may take together. Default: 1 GiB for a search, and Node's heap for the rest. */
  readonly memoryBytes?: number;
  readonly minimize?: boolean;
  readonly format?: string;
  readonly fields?: FieldMap;
  readonly operations?: Readonly<Record<string, string>>;
  readonly skipFields?: readonly string[];
  /** Refuses a history with a field, a result or an operation that is not read. */
  readonly strict?: boolean;
  readonly emptyErrors?: readonly string[];
  readonly order?: 'lines' | 'time';
  readonly independent?: boolean;
  readonly init?: Json;
  readonly nil?: NilReads;
  readonly failedCas?: FailedCas;
  readonly consistency?: string;
  readonly acceptUndecided?: boolean;
  readonly allowNegativeBalances?: boolean;
  /** Called with a history before it is checked, unless it takes the path for long files. */
  readonly onRead?: (history: RecordedHistory) => void;
}

/** The options that only some models have, each with its flag and with what it is for. */
const modelOptions = {
  consistency: [
    'consistency',
    'causal and sequential need the model register, cas-register or kv, and a level of transactions list-append, rw-register, long-fork, closed-predicate or bank',
  ],
  acceptUndecided: ['accept-undecided', 'it is for list-append, rw-register, long-fork and closed-predicate'],
  allowNegativeBalances: ['allow-negative-balances', 'only the model bank has balances that may be negative'],
  unansweredDequeue: ['unanswered-dequeue', 'it is for total-queue and at-least-once-queue'],
  emptyErrors: ['empty-error', 'it is for total-queue and at-least-once-queue'],
  init: ['init', 'its objects start empty'],
  nil: ['nil', 'it has no read that returns nil'],
  failedCas: ['failed-cas', 'it has no compare-and-swap'],
} as const;
export type ModelOption = keyof typeof modelOptions;

/** A model, with the options of one check applied. */
export interface HistoryChecker<Result> extends SourceChecker<Result> {
  readonly uses: readonly ModelOption[];
  /** How it differs from other models, for the message about an option. */
  readonly method?: string;
}

/** `source` may also be a Jepsen store folder. Throws FaultlineError for bad input. */
export function checkSource<Result extends Judged>(
  source: Source,
  checker: HistoryChecker<Result>,
  options: HistoryOptions,
): Result & { readonly reading: HistoryReading } {
  refuseUnused(checker, options);
  const { fields, operations, order, independent } = options;
  const format = fileFormats.find((known) => known === options.format);
  if (format !== options.format)
    throw badInput('unknown-format', `expected a format out of ${fileFormats.join(', ')}, got '${options.format}'`);
  const reading = defined({ format, fields, operations, order, independent });
  const file = typeof source === 'string' ? (historyInStore(source) ?? source) : undefined;
  try {
    const checked = readAndCheck(file ?? source, checker, { ...options, reading });
    const warnings = file === undefined ? checked.warnings.map(linesAsEvents) : checked.warnings;
    // Initial values come from JSON.
    return { ...checked, warnings, reading: checked.reading as HistoryReading };
  } catch (error) {
    throw asInputError(error, file);
  }
}

function refuseUnused({ name, uses, method }: HistoryChecker<unknown>, options: HistoryOptions): void {
  for (const [option, [flag, why]] of Object.entries(modelOptions) as [ModelOption, readonly [string, string]][]) {
    const isGiven = options[option] !== undefined && (options[option] !== false || option === 'init');
    if (!isGiven || uses.includes(option)) continue;
    const more = option === 'consistency' && method !== undefined ? `, and ${name} ${method}` : '';
    throw badInput('unused-option', `the model ${name} has no use for the option ${flag}: ${why}${more}; leave it out`);
  }
}

/** An error of a reader or a model with its place, as a FaultlineError. Other errors stay as they are. */
function asInputError(error: unknown, file: string | undefined): unknown {
  const place = file === undefined ? undefined : { file };
  if (error instanceof FileError) return badInput(error.code, error.message, place);
  if (!(error instanceof ParseError)) return error;
  const { code, message, line, column } = error;
  if (error instanceof RefusedEvent && !error.hasLine) return badInput(code, `event ${error.index}: ${message}`, place);
  if (file === undefined) return badInput(code, linesAsEvents(`line ${line}: ${message}`));
  return badInput(code, message, error instanceof RefusedEvent || code === 'bad-operation' ? { file, line } : { file, line, column });
}

/** The reader counts the items of an array as lines from 1. */
function linesAsEvents(message: string): string {
  return message.replace(/\bline (\d+)/g, (_, line) => `event ${Number(line) - 1}`);
}

/** An event that breaks a rule of the model. */
export class RefusedEvent extends ParseError {
  readonly hasLine: boolean;
  /** The number by which the history calls the event. */
  readonly index: number;

  constructor({ code, message }: { readonly code: string; readonly message: string }, line: number | undefined, index: number) {
    super(code, message, line ?? 1, 1);
    this.hasLine = line !== undefined;
    this.index = index;
  }
}
