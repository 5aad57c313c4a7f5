/** The folder of a finding: `data` as the crash has left it, the check's input `lines.txt` and `output.txt`, and `finding.json`. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join, relative } from 'node:path';
import * as z from 'zod';
import {
  badInput,
  brief,
  type CrashFinding,
  capitalize,
  defined,
  describeOperation,
  orUndefined,
  parseJson,
  plural,
  ruleOfCrashAnomaly,
} from '../core/index.ts';
import { describeNewerFormat } from '../formats/index.ts';
import { quote } from '../report/index.ts';
import { runFiles } from '../store/index.ts';
import { parsePlan, readInputFile } from '../suite/index.ts';
import { type Anomaly, fixes } from './anomalies.ts';
import { createCrashProgram, type ProgramSpec } from './program.ts';
import type { CrashRecord, State } from './record.ts';
import { DATA_FOLDER } from './sandbox.ts';
import type { Crash, StateChecker } from './state-checker.ts';
import { type CheckResult, excerptOutput, Trials } from './trials.ts';

/** How many operations a finding lists: before the crash, after it, and of those that are lost. */
const SHOWN_BEFORE = 5;
const SHOWN_AFTER = 3;
const SHOWN_LOST = 4;
const FILES_SHOWN_MAX = 30;
const WHY_CHARS_MAX = 100;
const LINE_CHARS_MAX = 300;

/** The state that shows a cause. */
export interface Example extends Crash, Pick<CrashFinding, 'kind' | 'models' | 'isConfirmed'> {
  readonly anomaly: Anomaly;
  /** Given if the state comes from another run of the workload, and `point` counts its operations. */
  readonly record?: CrashRecord;
  /** `a kill after "create log"`. */
  readonly what: string;
  readonly state: State;
  readonly failure: CheckResult;
  readonly loss?: readonly string[];
  /** The indexes of the operations that are lost. */
  readonly lost?: readonly number[];
}

const stored = z.object({
  format: z.literal(1),
  subject: z.union([z.object({ run: z.string(), check: z.string() }), z.object({ plan: z.looseObject({}) })]),
  /** The boot id of the workload. After a power cut, the check gets `newBootId`. */
  bootId: z.string(),
  newBootId: z.string().optional(),
  limitMs: z.number(),
});

export function keepFinding(folder: string, spec: ProgramSpec, checker: StateChecker, example: Example): CrashFinding {
  const { kind, anomaly, what, point, state, failure, loss = [], lost = [], models, isConfirmed } = example;
  const { trials } = checker;
  const { record = checker.record } = example;
  fs.mkdirSync(folder);
  state.writeTo(join(folder, 'data'));
  fs.writeFileSync(join(folder, 'lines.txt'), state.lines);
  fs.writeFileSync(join(folder, 'output.txt'), failure.output.map((line) => `${line}\n`).join(''));
  const { bootId: newBootId, limitMs } = checker.optionsOf(example, checker.longLimitMs);
  fs.writeFileSync(
    join(folder, 'finding.json'),
    `${JSON.stringify({ format: 1, subject: spec, bootId: trials.bootId, newBootId, limitMs }, null, 2)}\n`,
  );
  const { results } = failure;
  const run = results && orUndefined(() => fs.realpathSync(join(results, 'latest')));
  if (run) fs.cpSync(run, join(folder, 'run'), { recursive: true });
  const around = Array.from({ length: SHOWN_BEFORE + SHOWN_AFTER }, (_, i) => point - SHOWN_BEFORE + i);
  const shown = [...new Set([...lost.slice(0, SHOWN_LOST), ...around])].sort((a, b) => a - b);
  const why = failure.why === undefined || (failure.isTimeout && !trials.program.isSystem) ? `it ${failure.ending}` : failure.why;
  const error = brief(shortened(why.trim()), WHY_CHARS_MAX);
  const lastLine = trials.program.lastLineOf(Buffer.from(state.lines).toString().split('\n').filter(Boolean));
  return {
    rule: ruleOfCrashAnomaly(anomaly),
    files: describeFiles(join(folder, 'data')),
    anomaly,
    kind,
    point,
    loss,
    folder,
    headline:
      isConfirmed === false
        ? `Not confirmed: the folder rebuilt for ${shortened(what)} fails the check, although nothing was lost and real kills there pass: ${error}`
        : `${capitalize(anomaly)}: ${shortened(what)} fails the check: ${error}`,
    ...(isConfirmed !== false && { fix: fixes[anomaly] }),
    operations: shown.flatMap((index) => {
      const operation = record.operations[index];
      return operation
        ? { number: index + 1, text: shortened(describeOperation(operation)), ...(lost.includes(index) && { isLost: true }) }
        : [];
    }),
    ending: trials.program.isSystem ? 'failed' : failure.ending,
    output: excerptOutput(failure.output).map((line) => brief(line.replaceAll('\t', '  '), LINE_CHARS_MAX)),
    ...defined({ lastLine: lastLine && brief(lastLine, LINE_CHARS_MAX), models, isConfirmed }),
    ...(run && { report: join(folder, 'run', runFiles.report) }),
    reproduce: `npx faultline crash ${quote(relative('', folder))}`,
  };
}

function describeFiles(folder: string): string[] {
  const all = filesIn(folder, '');
  return all.length <= FILES_SHOWN_MAX ? all : [...all.slice(0, FILES_SHOWN_MAX), `and ${all.length - FILES_SHOWN_MAX} more`];
}

/** Follows no symbolic link. */
function filesIn(root: string, path: string): string[] {
  const stats = orUndefined(() => fs.lstatSync(join(root, path)));
  if (stats?.isDirectory() === false) return [`${shortened(path)} (${plural(stats.size, 'byte')})`];
  const names = orUndefined(() => fs.readdirSync(join(root, path)));
  return names?.sort().flatMap((name) => filesIn(root, join(path, name))) ?? [`${path} (unreadable)`];
}

/** Removes the path of the data folder, and cuts long hashes. */
function shortened(text: string): string {
  return text.replaceAll(`${DATA_FOLDER}/`, '').replace(/[\da-f]{25,}/g, (digits) => `${digits.slice(0, 8)}…`);
}

/** Runs the check of a kept finding on a copy of its data. `check` replaces the stored command. */
export async function repeatFinding(folder: string, work: string, signal: AbortSignal, check?: string): Promise<CheckResult> {
  const file = join(folder, 'finding.json');
  if (['finding.json', 'lines.txt', 'data'].some((name) => !fs.existsSync(join(folder, name))))
    throw badInput('no-finding', `expected the folder of a finding, with finding.json, lines.txt and data, got "${folder}"`);
  const json = parseJson(readInputFile(file));
  const { data, error } = stored.safeParse(json);
  const got = json === undefined ? 'no JSON' : `a wrong "${error?.issues[0]?.path.join('.')}"`;
  if (data === undefined)
    throw badInput('no-finding', describeNewerFormat('a finding', json, 1) ?? `expected a finding of format 1, got ${got}`, { file });
  const { subject, bootId, newBootId, limitMs } = data;
  const spec = 'plan' in subject ? { plan: parsePlan(JSON.stringify(subject.plan), file) } : subject;
  const trials = new Trials(createCrashProgram(check === undefined ? spec : { run: '', check }), work, undefined, bootId);
  const writeTo = (copy: string): void => {
    const { status, stderr } = spawnSync('cp', ['-a', '--', join(folder, 'data'), copy], { encoding: 'utf8' });
    if (status !== 0) throw badInput('no-finding', `expected to copy the data of the finding, got: ${stderr}`);
  };
  signal.addEventListener('abort', () => void trials.close());
  return trials
    .check({ lines: fs.readFileSync(join(folder, 'lines.txt')), writeTo }, { limitMs, bootId: newBootId })
    .finally(() => trials.close());
}
