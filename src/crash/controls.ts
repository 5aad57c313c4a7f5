/** Tests the check itself, before any crash: it must pass where nothing is wrong, and fail on damaged files. */
import { readdirSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { badInput, FaultlineError, type Goal, orUndefined } from '../core/index.ts';
import { formatDuration, quote } from '../report/index.ts';
import { checkGoals, loadGoals } from './goals.ts';
import type { CrashRecord, State } from './record.ts';
import type { StateChecker } from './state-checker.ts';
import { type CheckResult, excerptOutput } from './trials.ts';

/** At most this many checks run at one time, to see whether they disturb each other. */
const TOGETHER_MAX = 4;
/** A check that misses the loss of all writes at the end gets the lines of this many earlier points. */
const EARLIER_LINES_MAX = 8;

export interface Controls {
  /** Whether checks must run one at a time. */
  readonly isDisturbed: boolean;
  readonly goals: readonly Goal[];
  /** The check reads its input, and the workload has printed nothing. Neither a pass nor a failure would mean anything. */
  readonly lacksLines?: boolean;
}

/** Sets the time limit of a check, unless it is given. Throws if a control fails. */
export async function runControls(checker: StateChecker, jobs: number, isLimitGiven: boolean): Promise<Controls> {
  const { record, trials } = checker;
  const { program } = trials;
  const finalState = record.stateAt(record.end);
  const check = (): Promise<CheckResult> => trials.check(finalState, { limitMs: checker.longLimitMs });
  const together = await Promise.all([check(), ...Array.from({ length: Math.min(jobs, TOGETHER_MAX) - 1 }, check)]);
  const isDisturbed = together.length > 1 && together.some(({ verdict }) => verdict !== 'valid');
  const result = isDisturbed ? await check() : together[0];
  if (result.verdict !== 'valid') throw program.isSystem ? failedSystem(checker, result) : failedCheck(result, 'without a crash');
  if (isDisturbed)
    checker.notes.add('Checks disturb each other, perhaps through a file outside the data folder, so they ran one at a time.');
  checker.readsBootId = result.hasReadBootId;
  if (!isLimitGiven) checker.limitMs = program.limitFor(result.tookMs);
  return { isDisturbed, ...(program.isSystem ? { goals: loadGoals(program, record) } : await tryUsersCheck(checker, finalState)) };
}

/** The user's check must pass before the first operation. It should fail if all writes are lost, and must fail if the files are damaged. */
async function tryUsersCheck(checker: StateChecker, finalState: State): Promise<Omit<Controls, 'isDisturbed'>> {
  const { record, trials } = checker;
  const passes = async (state: State, limitMs = checker.limitMs): Promise<boolean> =>
    (await trials.check(state, { limitMs })).verdict === 'valid';
  const initialState = record.stateAt(0, [], undefined, record.linesAt(-1));
  const result = await checker.check({ point: 0 }, initialState);
  if (result.verdict !== 'valid' && !(await passes(initialState, checker.longLimitMs))) throw failedCheck(result, 'before the workload');
  const damaged: State = { ...finalState, writeTo: (folder) => finalState.writeTo(folder, (page) => page.map((byte) => ~byte)) };
  const hasLines = `${finalState.lines}`.trim() !== '';
  let findsLoss = !(await passes({ ...initialState, lines: finalState.lines }));
  const needsLines =
    !(findsLoss && hasLines) && (await readsInput(checker, hasLines ? finalState : { ...finalState, lines: Buffer.from('1\n') }));
  const lacksLines = needsLines && !hasLines;
  // The workload may have removed in the end all that it had stored.
  if (needsLines) for (const lines of earlierLines(record)) findsLoss ||= !(await passes({ ...initialState, lines }));
  const findsDamage = findsLoss || !(await passes(damaged)) || !(await passes(emptied(finalState)));
  return { lacksLines, goals: checkGoals({ findsLoss, findsDamage, lacksLines }) };
}

/** A check of atomicity may only ask that no file is empty. A file that cannot be truncated stays, which only makes the control weaker. */
function emptied(state: State): State {
  return {
    ...state,
    writeTo(folder) {
      state.writeTo(folder);
      emptyFiles(folder);
    },
  };
}

function emptyFiles(folder: string): void {
  for (const entry of orUndefined(() => readdirSync(folder, { withFileTypes: true })) ?? []) {
    if (entry.isDirectory()) emptyFiles(join(folder, entry.name));
    else if (entry.isFile()) orUndefined(() => truncateSync(join(folder, entry.name)));
  }
}

/** All bytes are left in a pipe unless the check reads its input. */
async function readsInput({ trials, longLimitMs }: StateChecker, state: State): Promise<boolean> {
  const wrap = (command: string): string => `cat | { /bin/sh -c ${quote(command)} && test $(wc -c) = ${state.lines.length}; }`;
  return (await trials.check(state, { limitMs: longLimitMs, wrap })).verdict !== 'valid';
}

/** The lines that had been printed at some points, which are spread over the record. */
function earlierLines(record: CrashRecord): Buffer[] {
  const all = record.operations.map((_, point) => record.linesAt(point));
  const different = all.filter(({ length }, point) => length > (all[point - 1]?.length ?? 0));
  return different.filter((_, i) => i % Math.ceil(different.length / EARLIER_LINES_MAX) === 0);
}

function failedSystem({ longLimitMs }: StateChecker, result: CheckResult): FaultlineError {
  const message = `expected the system to pass after an orderly stop, within ${formatDuration(longLimitMs)}; got:${outputOf(result)}`;
  return new FaultlineError('control-failed', message, { exitCode: result.verdict === 'invalid' ? 254 : 255 });
}

function failedCheck(result: CheckResult, when: 'without a crash' | 'before the workload'): FaultlineError {
  const advice =
    when === 'without a crash'
      ? 'It gets all lines of the workload, and a copy of the folder with other inode numbers.'
      : 'A crash can come before the first write: let the check accept that if it gets no line, or create the files with --set-up.';
  return badInput(
    'control-failed',
    `--check: expected exit code 0 on the folder ${when}, but it ${result.ending}. ${advice}${outputOf(result)}`,
  );
}

function outputOf({ output }: CheckResult): string {
  return excerptOutput(output)
    .map((line) => `\n  ${line}`)
    .join('');
}
