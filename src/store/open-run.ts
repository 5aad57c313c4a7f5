import { closeSync, existsSync, openSync, readdirSync, readFileSync, readSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  badInput,
  type CallStories,
  type HistoryEvent,
  isJsonObject,
  type JsonObject,
  messageOf,
  type NodeId,
  type NodeObservation,
  type Plan,
  parseJson,
  type RunVerdict,
  TRACE_LINE_BYTES_MAX,
  type TraceItem,
  TraceLines,
} from '../core/index.ts';
import { parseVerdict } from '../formats/index.ts';
import { noteInput } from '../outputs/index.ts';
import { runFiles, storedPath } from './files.ts';

/** Validates the text of a `plan.json`; `file` is for error messages. */
export type PlanParser = (text: string, file: string) => Plan;

interface LogFile {
  readonly node: NodeId;
  /** Absolute path. */
  readonly path: string;
}

/** When a real process wrote these lines of its log. Lines count from 1. */
export interface LogTime {
  readonly node: NodeId;
  readonly fromLine: number;
  readonly toLine: number;
  readonly atMs: number;
}

/** Reads one recorded run. Each iterator reads its file lazily, and from the beginning. */
export interface RunReader {
  /** Absolute path. */
  readonly dir: string;
  readonly plan: Plan;
  /** Warnings are added while files are read, for example if the last line of the history is incomplete. */
  readonly warnings: readonly string[];
  history(): Iterable<HistoryEvent>;
  /**
   * The trace events of one node after the other, each node's in order. If other nodes have a trace, a node of the plan without one is
   * reported as a gap from the beginning.
   */
  trace(): Iterable<TraceItem>;
  /** The same events by node, for callers that read several nodes at once. Nodes without a trace are absent. */
  traces(): ReadonlyMap<NodeId, () => Iterable<TraceItem>>;
  /** The same files as texts of one or more whole lines, for callers that parse only some events. A torn last line is left out. */
  traceTexts(): ReadonlyMap<NodeId, () => Iterable<string>>;
  /** What nodes reported about themselves, in the order in which it was recorded. Undefined if the folder has no such file. */
  observations(): Iterable<NodeObservation> | undefined;
  /** Undefined if the run did not finish. */
  verdict(): RunVerdict | undefined;
  /** The stories of the calls that findings cite. Undefined if the run has none, or none in a format that this release reads. */
  calls(): CallStories | undefined;
  logs(): readonly LogFile[];
  /** Those of one node are in order. Empty for a simulation, and for a run of an earlier release. */
  logTimes(): Iterable<LogTime>;
  /** What `notes.jsonl` holds: attempts that were not answered `ok`, and other remarks. Empty if the file does not exist. */
  notes(): Iterable<JsonObject>;
  /** The lines of `events.log`. Undefined if the file does not exist, as for every run on real processes. */
  events(): Iterable<string> | undefined;
}

export function openRun(dir: string, parsePlan: PlanParser): RunReader {
  const folder = resolve(dir);
  const planFile = join(folder, runFiles.plan);
  for (const file of recordedFiles(folder)) noteInput(file);
  const plan = parsePlan(readPlanText(folder, planFile), planFile);
  const warnings: string[] = [];
  const traceFiles = () => listFilesWithEnding(storedPath(folder, runFiles.trace), '.jsonl');
  return {
    dir: folder,
    plan,
    warnings,
    history: () => readHistoryFile(requireHistory(folder), (warning) => void warnings.push(warning)),
    trace: () => readTraces(storedPath(folder, runFiles.trace), plan.system.nodes),
    traces: () => new Map(traceFiles().map(({ name, path }) => [name, () => readTrace(name, path)])),
    traceTexts: () => new Map(traceFiles().map(({ name, path }) => [name, () => readTraceTexts(path)])),
    observations: () => readObservations(join(folder, runFiles.observations)),
    verdict: () => readVerdict(folder),
    calls: () => readCalls(join(folder, runFiles.calls)),
    logs: () => listFilesWithEnding(join(folder, runFiles.logs), '.log').map(({ name, path }) => ({ node: name, path })),
    logTimes: () => readLogTimes(join(folder, runFiles.logTimes)),
    notes: () => readObjects(join(folder, runFiles.notes)),
    events: () => readEvents(join(folder, runFiles.events)),
  };
}

/** What a reader may read, and no command can make again. */
function recordedFiles(folder: string): string[] {
  const names = Object.values(runFiles).filter((name) => name !== runFiles.report);
  const traces = listFilesWithEnding(storedPath(folder, runFiles.trace), '.jsonl');
  const logs = listFilesWithEnding(join(folder, runFiles.logs), '.log');
  return [...names.map((name) => storedPath(folder, name)), ...[...traces, ...logs].map(({ path }) => path)];
}

function readPlanText(folder: string, planFile: string): string {
  if (existsSync(planFile)) return readFileSync(planFile, 'utf8');
  const got = existsSync(folder) ? 'a folder without one' : 'no such folder';
  throw badInput('not-a-run', `Expected the folder of a run, with a plan.json in it; got ${got}. \`faultline list runs\` shows the runs.`, {
    file: folder,
  });
}

/** Returns the path of the run's history. */
export function requireHistory(dir: string): string {
  const path = storedPath(dir, runFiles.history);
  if (existsSync(path)) return path;
  const why = `A history that holds a secret is in ${runFiles.unmasked}/, which artifacts of CI and downloads leave out`;
  const advice = `Read the run's ${runFiles.report}, or repeat the run with \`faultline run\` and its ${runFiles.plan}`;
  throw badInput('history-missing', `Expected the history of the run, got no such file. ${why}. ${advice}.`, { file: path });
}

function* readTraces(folder: string, nodes: readonly NodeId[]): Generator<TraceItem> {
  const files = new Map(listFilesWithEnding(folder, '.jsonl').map(({ name, path }) => [name, path]));
  if (files.size === 0) return;
  const others = [...files.keys()].filter((name) => !nodes.includes(name));
  for (const node of [...nodes, ...others]) {
    const path = files.get(node);
    if (path === undefined) yield { kind: 'gap', node, boot: 1, afterSeq: 0, reason: `there is no ${join(folder, `${node}.jsonl`)}` };
    else yield* readTrace(node, path);
  }
}

function* readTrace(node: NodeId, path: string): Generator<TraceItem> {
  const lines = new TraceLines(node);
  for (const chunk of readChunks(path)) yield* lines.feed(chunk);
  yield* lines.finish();
}

/** Of a line that is longer than `TRACE_LINE_BYTES_MAX`, the beginning is left out, so that the line is no event. */
function* readTraceTexts(path: string): Generator<string> {
  let rest: Buffer[] = [];
  let restBytes = 0;
  for (const chunk of readChunks(path)) {
    const end = chunk.lastIndexOf(0x0a);
    if (end !== -1) {
      yield Buffer.concat([...rest, chunk.subarray(0, end)]).toString('utf8');
      rest = [];
      restBytes = 0;
    }
    restBytes += chunk.length - end - 1;
    if (restBytes > TRACE_LINE_BYTES_MAX) rest = [];
    else rest.push(Buffer.from(chunk.subarray(end + 1)));
  }
}

function readObservations(path: string): Iterable<NodeObservation> | undefined {
  return existsSync(path) ? observationsIn(path) : undefined;
}

function* observationsIn(path: string): Generator<NodeObservation> {
  for (const { text } of readLines(path)) {
    const observation = parseObservation(text);
    if (observation !== undefined) yield observation;
  }
}

/** Undefined for a line that is incomplete because the harness was killed. */
export function parseObservation(line: string): NodeObservation | undefined {
  const value = parseObject(line);
  const isWhole = typeof value?.['node'] === 'string' && typeof value['atMs'] === 'number';
  return isWhole ? (value as unknown as NodeObservation) : undefined;
}

function* readLogTimes(path: string): Generator<LogTime> {
  for (const { node, fromLine, toLine, atMs } of readObjects(path)) {
    if (typeof node !== 'string' || typeof atMs !== 'number') continue;
    if (typeof fromLine === 'number' && typeof toLine === 'number') yield { node, fromLine, toLine, atMs };
  }
}

function* readObjects(path: string): Generator<JsonObject> {
  if (!existsSync(path)) return;
  for (const { text } of readLines(path)) {
    const value = parseObject(text);
    if (value !== undefined) yield value;
  }
}

function readCalls(path: string): CallStories | undefined {
  const value = existsSync(path) ? parseObject(readFileSync(path, 'utf8')) : undefined;
  return value?.['format'] === 1 ? (value as unknown as CallStories) : undefined;
}

function parseObject(line: string): JsonObject | undefined {
  const value = parseJson(line);
  return isJsonObject(value) ? value : undefined;
}

function readEvents(path: string): Iterable<string> | undefined {
  return existsSync(path) ? eventLines(path) : undefined;
}

function* eventLines(path: string): Generator<string> {
  // An incomplete last line is skipped: it was being written when the harness ended.
  for (const { text, complete } of readLines(path)) if (complete) yield text;
}

function listFilesWithEnding(folder: string, ending: string): { name: string; path: string }[] {
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true) return [];
  return readdirSync(folder)
    .filter((file) => file.endsWith(ending))
    .map((file) => ({ name: file.slice(0, -ending.length), path: join(folder, file) }))
    .sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
}

/** Undefined if the run in this folder has no verdict. The file is written by one rename, so it is complete or not from Faultline. */
export function readVerdict(dir: string): RunVerdict | undefined {
  const path = join(dir, runFiles.verdict);
  if (!existsSync(path)) return undefined;
  let value: unknown;
  try {
    value = JSON.parse(readFileSync(path, 'utf8'));
  } catch (error) {
    throw badInput('verdict-malformed', `Expected a verdict as JSON, got: ${messageOf(error)}`, {
      file: path,
    });
  }
  return parseVerdict(value, path);
}

/**
 * The events of a `history.jsonl` in order. A last line that is not JSON and has no newline was being written when the harness was
 * killed: it is skipped and reported to `warn`. A last line that is JSON is complete. Any other line that is not an event throws an error
 * with its line number, because a history with a gap must not be checked.
 */
function* readHistoryFile(path: string, warn: (warning: string) => void): Generator<HistoryEvent> {
  let lastIndex = -1;
  let lastTime = 0;
  for (const { number, text, complete } of readLines(path)) {
    if (!complete && parseJson(text) === undefined) {
      warn(`${path}:${number}: the last line is torn (the run was killed while it was written) and is left out`);
      return;
    }
    const event = parseEvent(text);
    if (typeof event === 'string') throw malformed(path, number, event);
    if (event.index <= lastIndex) throw malformed(path, number, `an index above ${lastIndex}, got ${event.index}`);
    if (event.time < lastTime) throw malformed(path, number, `a time of ${lastTime} or later, got ${event.time}`);
    lastIndex = event.index;
    lastTime = event.time;
    yield event;
  }
}

function parseEvent(text: string): HistoryEvent | string {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    return `JSON, got: ${messageOf(error)}`;
  }
  if (!isJsonObject(value)) return `an object, got ${JSON.stringify(value)}`;
  const wrong = wrongField(value);
  return wrong === undefined ? (value as unknown as HistoryEvent) : `${wrong}, got ${JSON.stringify(value[wrong.split(' ')[0] ?? ''])}`;
}

const types: readonly unknown[] = ['invoke', 'ok', 'fail', 'info'];

/** The first field with an invalid value, and what was expected of it. */
function wrongField({ index, time, process, type, f, key, value, node, error }: JsonObject): string | undefined {
  if (!isCount(index)) return 'index to be a whole number from 0';
  if (!isCount(time)) return 'time to be whole nanoseconds';
  if (!isCount(process) && process !== 'nemesis') return 'process to be a whole number or "nemesis"';
  if (!types.includes(type) || (process === 'nemesis' && type !== 'info')) return 'type to be invoke, ok, fail or info (nemesis: info)';
  if (typeof f !== 'string') return 'f to be the name of an operation';
  if (value === undefined) return 'value to be there';
  if (key !== undefined && typeof key !== 'string') return 'key to be a string';
  if (node !== undefined && typeof node !== 'string') return 'node to be a string';
  if (error !== undefined && typeof error !== 'string') return 'error to be a string';
  return undefined;
}

function isCount(value: unknown): boolean {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

function malformed(file: string, line: number, expected: string): Error {
  return badInput('history-malformed', `Expected ${expected}. A history that was changed by hand cannot be checked.`, { file, line });
}

/** The text of a larger chunk would be a large object, which V8 frees later than a small one. */
const CHUNK_BYTES = 64 * 1024;
export const LINE_BYTES_MAX: number = 64 * 1024 * 1024;

interface FileLine {
  /** Line number, from 1. */
  readonly number: number;
  readonly text: string;
  /** False for a last line without newline: its writer was killed. */
  readonly complete: boolean;
}

/** Reads the lines of a file lazily, so that a long history is never completely in memory. */
export function* readLines(path: string): Generator<FileLine> {
  let rest: Buffer[] = [];
  let restBytes = 0;
  let number = 0;
  const take = (complete: boolean): FileLine => {
    number += 1;
    const text = Buffer.concat(rest).toString('utf8');
    rest = [];
    restBytes = 0;
    return { number, text, complete };
  };
  for (const chunk of readChunks(path)) {
    let from = 0;
    for (let end = chunk.indexOf(0x0a); end !== -1; end = chunk.indexOf(0x0a, from)) {
      if (rest.length === 0) {
        number += 1;
        yield { number, text: chunk.toString('utf8', from, end), complete: true };
      } else {
        rest.push(chunk.subarray(from, end));
        yield take(true);
      }
      from = end + 1;
    }
    if (from === chunk.length) continue;
    rest.push(Buffer.from(chunk.subarray(from)));
    restBytes += chunk.length - from;
    if (restBytes > LINE_BYTES_MAX) {
      const message = `Expected lines of at most ${LINE_BYTES_MAX} bytes, got a longer one: this is not a file that Faultline wrote.`;
      throw badInput('line-too-long', message, { file: path, line: number + 1 });
    }
  }
  if (rest.length > 0) yield take(false);
}

/** Reads a file in chunks. A chunk is valid only until the next one is read. */
function* readChunks(path: string): Generator<Buffer> {
  const fd = openSync(path, 'r');
  try {
    const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
    for (let read = readSync(fd, buffer); read > 0; read = readSync(fd, buffer)) yield buffer.subarray(0, read);
  } finally {
    closeSync(fd);
  }
}
