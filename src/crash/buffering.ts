/** Recognizes a workload that buffers its output. Its check would miss the lines of steps that are done. */
import { BLOCK_BYTES } from '../cluster/disk-model/index.ts';
import { badInput, type FaultlineError, type Ms } from '../core/index.ts';
import { quote } from '../report/index.ts';
import type { Crash, StateChecker } from './state-checker.ts';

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
