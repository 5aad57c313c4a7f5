/** Recognizes a workload that buffers its output. Its check would miss the lines of steps that are done. */
import { lstatSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { BLOCK_BYTES } from '../cluster/disk-model/index.ts';
import { badInput, type FaultlineError, type Ms, orUndefined } from '../core/index.ts';
import { quote } from '../report/index.ts';
import type { CrashRecord } from './record.ts';
import type { Crash, StateChecker } from './state-checker.ts';
import type { Trials, WorkloadRun } from './trials.ts';

/** The executables that read PYTHONUNBUFFERED. */
const python = /python|pypy/;

/**
 * Records the workload. Our PYTHONUNBUFFERED is meant for its lines, but also flushes a standard stream that is a data file. Such a workload
 * is recorded again without the variable, which then stays unset unless the lines need it. Throws if it matters to both lines and data.
 */
export async function recordWithOwnBuffers(trials: Trials, limitMs: Ms, record: () => Promise<WorkloadRun>): Promise<WorkloadRun> {
  const unbuffered = await record();
  const streams = unbuffered.record.streamsOf(python);
  if (!trials.unbuffersPython || streams.length === 0) return unbuffered;
  trials.unbuffersPython = false;
  const plain = await record();
  if (unbuffered.failure !== undefined) return plain;
  if (plain.failure === undefined && !printsLater(plain.record, unbuffered.record, streams)) return plain;
  trials.unbuffersPython = true;
  if (callSignature(plain.record) === callSignature(unbuffered.record)) return unbuffered;
  if (await checkIgnores(streams, trials, unbuffered.record, limitMs)) return unbuffered;
  throw bufferedOutput(`Python prints them in time only with PYTHONUNBUFFERED, which would also change how it writes ${streams[0]}`);
}

/** Whether a line follows more operations in one record than in the other. Writes to streams are not counted, because buffers join them. */
function printsLater(one: CrashRecord, other: CrashRecord, streams: readonly string[]): boolean {
  const countsOf = (record: CrashRecord): number[] => {
    const files = new Set([...streams, ...record.streamsOf(python)]);
    return record.operations.flatMap(({ call, file }, point) => (call === 'write' && files.has(file) ? [] : record.linesAt(point).length));
  };
  const own = countsOf(one);
  const others = countsOf(other);
  // Unless both runs did the same, only the number of moments with new lines can be compared.
  if (own.length !== others.length || !one.output.equals(other.output)) return new Set(own).size < new Set(others).size;
  return own.some((count, i) => count < (others[i] ?? 0));
}

/** The calls in their order, with consecutive writes to a file as one. Names are left out, because they may be random. */
function callSignature({ operations }: CrashRecord): string {
  const isContinued = (i: number): boolean => operations[i + 1]?.call === 'write' && operations[i + 1]?.file === operations[i]?.file;
  const joined = operations.filter(({ call }, i) => call !== 'write' || !isContinued(i));
  return joined.map(({ call, offset = 0, size = 0 }) => `${call} ${offset + size}`).join();
}

/** Whether the check passes with a single zero in each of these files, as it does for a server's log. */
async function checkIgnores(files: readonly string[], trials: Trials, record: CrashRecord, limitMs: Ms): Promise<boolean> {
  const state = record.stateAt(record.end);
  let damagedCount = 0;
  const writeTo = (folder: string): void => {
    state.writeTo(folder);
    for (const path of files.map((file) => join(folder, file))) {
      if (orUndefined(() => lstatSync(path).isFile()) !== true) continue;
      truncateSync(path, 0);
      truncateSync(path, 1);
      damagedCount += 1;
    }
  };
  const { verdict } = await trials.check({ ...state, writeTo }, { limitMs });
  return verdict === 'valid' && damagedCount === files.length;
}

/** Throws if the lines came only in blocks and at the end, or if they come earlier when C's library is told to flush each one. */
export async function requireFlushedLines(checker: StateChecker, limitMs: Ms): Promise<void> {
  const { record, trials } = checker;
  const [first = 0, ...later] = record.printedCounts;
  const lineCount = `${record.output.subarray(first)}`.split('\n').filter(Boolean).length;
  if (lineCount < 2) return;
  if (later.slice(0, -1).every((printed) => (printed - first) % BLOCK_BYTES === 0)) {
    // A program that buffers its data looks the same. But its check fails when it has all lines, so that none can be late.
    if (await checker.fails({ point: record.pointAfter(record.output.length - 1) })) return;
    throw bufferedOutput('the lines came in blocks, or with no file operation between them');
  }
  if (lineCount < 1.5 * later.length) return;
  const flushed = await trials.runWorkload({ limitMs, wrap: (command) => `exec stdbuf -oL /bin/sh -c ${quote(command)}` });
  if (flushed.failure === undefined && flushed.record.printedCounts.length - 1 >= 1.5 * later.length)
    throw bufferedOutput('the lines came later than they do under `stdbuf -oL`');
}

/** Whether a failed state passes with the next line, which came only together with others. */
export async function hasLateLines(checker: StateChecker, crash: Crash): Promise<boolean> {
  const { record, trials } = checker;
  const { length } = record.linesAt(crash.point);
  const end = record.output.indexOf('\n', length) + 1;
  if (trials.program.isSystem || end === 0 || record.printedCounts.includes(end)) return false;
  const { verdict } = await checker.check(crash, record.stateAt(crash.point, [], undefined, record.output.subarray(0, end)));
  return verdict === 'valid';
}

export function bufferedOutput(symptom: string): FaultlineError {
  const advice = 'It probably buffers its output: flush it after each line, or start a C program with `stdbuf -oL`';
  return badInput('buffered-output', `--run: expected a line after each step, but ${symptom}. ${advice}`);
}
