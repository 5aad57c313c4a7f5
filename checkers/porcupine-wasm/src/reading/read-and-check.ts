import { type FileOptions, readHistoryFile } from '../files/index.ts';
import { type RecordedHistory, type RecordOptions, readRecords } from '../formats/records.ts';
import { withCompletedValues } from './completed-values.ts';
import { type LogOptions, type Reading, ReadingLog } from './log.ts';
import { checkKnown, type Judged, type Vocabulary } from './vocabulary.ts';

/** The path of a file, `-` for standard input, or the records themselves. */
export type Source = string | readonly unknown[];

export interface SourceOptions extends LogOptions {
  /** What the user has said about the records. */
  readonly reading: FileOptions;
  readonly init?: unknown;
  /** Called with a history before it is checked, unless it takes the path for long files. */
  readonly onRead?: (history: RecordedHistory) => void;
}

/** A model, with the options of one check applied. */
export interface SourceChecker<Result> {
  readonly name: string;
  readonly vocabulary: Vocabulary;
  /** The value of each key at the start, unless an option or the format gives one. Absent if the first read shows it. */
  readonly init?: unknown;
  /** How to read records, unless an option says otherwise. */
  readonly reading: RecordOptions;
  /** Checks a long file without keeping its events as objects. Undefined if it must be read as a whole, also to report an error. */
  checkLong(file: string, reading: FileOptions, log: ReadingLog): Result | undefined;
  /** `unit`: what the lines of `read` count. Throws ParseError. */
  checkRead(read: RecordedHistory, unit: 'line' | 'event', log: ReadingLog): Result;
}

/** Throws ParseError and FileError. */
export function readAndCheck<Result extends Judged>(
  source: Source,
  checker: SourceChecker<Result>,
  options: SourceOptions,
): Result & { readonly reading: Reading } {
  const log = new ReadingLog(checker.name, checker.vocabulary, options);
  const reading: FileOptions = {
    ...checker.reading,
    ...options.reading,
    onField: log.addField,
    onFailedOk: log.addFailedOk,
    onIgnored: log.refuseIfStrict,
    onLayout(layout) {
      log.layout = layout;
    },
  };
  const described = (result: Result): Result & { readonly reading: Reading } => {
    const { init = (checker.name === 'kv' ? log.layout.init : log.init) ?? checker.init } = options;
    return log.addedTo(result, init);
  };
  if (typeof source !== 'string') return described(checkWhole(readRecords(source, reading), 'event', checker, log, options));
  const ofLong = reading.operations === undefined ? checker.checkLong(source, reading, log) : undefined;
  if (ofLong !== undefined && (ofLong.verdict !== 'invalid' || log.doubt === undefined)) return described(ofLong);
  return described(checkWhole(readHistoryFile(source, reading), 'line', checker, log, options));
}

function checkWhole<Result extends Judged>(
  recorded: RecordedHistory,
  unit: 'line' | 'event',
  checker: SourceChecker<Result>,
  log: ReadingLog,
  options: SourceOptions,
): Result {
  const rules = { model: checker.name, vocabulary: checker.vocabulary, skipped: options.skipFields };
  const check = (history: RecordedHistory): Result => checkKnown(history, rules, (known) => checker.checkRead(known, unit, log));
  const { init = recorded.init } = options;
  const read = recorded.isJepsen === true && checker.vocabulary.hasRegisters === true ? withCompletedValues(recorded, init) : recorded;
  options.onRead?.(read);
  log.addEvents(read);
  const literal = check(read);
  if (literal.verdict !== 'invalid' || log.doubt === undefined) return literal;
  const cautious = check(log.withoutDoubtfulOks(read));
  if (cautious.verdict !== 'invalid') throw log.doubt;
  return { ...cautious, warnings: literal.warnings };
}
