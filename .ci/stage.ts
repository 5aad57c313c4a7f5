/**
 * Runs one script of tests. Real clusters have deadlines, which a busy machine can make them miss, so a failed file with real clusters is
 * repeated once, alone. No lack of CPU excuses a wrong answer, so a file with an unexpected violation of safety is never repeated.
 * For a release, neither is a file with a leak or a broken run.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import type { FileResult, TestResults } from './reporter.ts';

export interface Stage {
  /** Names the folder of its results. */
  readonly name: string;
  /** A script of package.json that passes its arguments to Vitest. */
  readonly script: string;
  readonly env?: Readonly<Record<string, string>>;
}

export interface StageOptions {
  /** The folder of package.json. */
  readonly root: string;
  readonly resultsFolder: string;
  readonly output: 'inherit' | 'ignore';
  /** Whether a leak or a broken run rules out a repeat. */
  readonly isStrict?: boolean;
}

export interface StageResult {
  /** Numbers of tests. Of a repeated file, only the repeat counts. */
  readonly passed: number;
  readonly failed: number;
  /** Lines for the end of the log: the duration, and each file that failed or was repeated. */
  readonly notes: readonly string[];
  /** The files that passed only when repeated. */
  readonly repeated: readonly string[];
  /** Of a repeated file, both attempts count. A script without tests has none. */
  readonly times?: readonly FileTime[];
}

interface FileTime {
  readonly path: string;
  readonly stage: string;
  readonly durationMs: number;
}

const SLOWEST_FILES_MAX = 20;

const reporter = fileURLToPath(new URL('reporter.ts', import.meta.url));

export async function runStage(stage: Stage, options: StageOptions): Promise<StageResult> {
  const startedAtMs = performance.now();
  const { files, otherErrors } = await runScript(stage, options);
  const notes = otherErrors.map((error) => `  failed: ${error}`);
  const repeated: string[] = [];
  const times: FileTime[] = [];
  let passed = 0;
  let failed = otherErrors.length;
  for (const file of files) {
    const repeat = mayRepeat(file, options) ? await repeatAlone(file, stage, options) : undefined;
    passed += (repeat ?? file).passed;
    failed += (repeat ?? file).failures.length;
    if (file.failures.length > 0) notes.push(...describeFailure(file, repeat, options.root));
    if (repeat?.failures.length === 0) repeated.push(file.path);
    times.push({ path: file.path, stage: stage.name, durationMs: file.durationMs + (repeat?.durationMs ?? 0) });
  }
  const seconds = Math.round((performance.now() - startedAtMs) / 1000);
  return { passed, failed, notes: [`npm run ${stage.script} took ${seconds} s`, ...notes], repeated, times };
}

/** Lines for the end of the log. A file that ran in two stages is listed for each. */
export function describeSlowestFiles(results: readonly Pick<StageResult, 'times'>[]): string[] {
  const all = results.flatMap(({ times = [] }) => times);
  if (all.length === 0) return [];
  const slowest = all.toSorted((a, b) => b.durationMs - a.durationMs).slice(0, SLOWEST_FILES_MAX);
  const rows = slowest.map(({ path, stage, durationMs }) => `${(durationMs / 1000).toFixed(1).padStart(8)} s  ${path} (${stage})`);
  return ['The slowest test files:', ...rows];
}

async function runScript(stage: Stage, { root, resultsFolder, output }: StageOptions, ...files: string[]): Promise<TestResults> {
  const folder = join(resultsFolder, stage.name);
  const folderList = join(folder, 'folders.jsonl');
  const resultsFile = join(folder, 'results.json');
  mkdirSync(folder, { recursive: true });
  writeFileSync(folderList, '');

  const reporters = ['--reporter=default', `--reporter=${reporter}`, '--reporter=junit', `--outputFile.junit=${join(folder, 'junit.xml')}`];
  const { failed } = await execa('npm', ['run', stage.script, '--', ...reporters, ...files], {
    cwd: root,
    env: { ...stage.env, FAULTLINE_TEST_FOLDERS: folderList },
    stdio: ['ignore', output, output],
    reject: false,
  });

  if (!existsSync(resultsFile)) return { files: [], otherErrors: ['the script ended without results'] };
  const results: TestResults = JSON.parse(readFileSync(resultsFile, 'utf8'));
  const hasFailure = results.otherErrors.length > 0 || results.files.some(({ failures }) => failures.length > 0);
  return failed && !hasFailure ? { ...results, otherErrors: ['the script failed, though no test did'] } : results;
}

function mayRepeat({ path, failures, violations, brokenRuns, hasLeak }: FileResult, { isStrict = false }: StageOptions): boolean {
  if (isStrict && (hasLeak || brokenRuns.length > 0)) return false;
  return failures.length > 0 && basename(path).includes('.real.') && violations.length === 0;
}

async function repeatAlone(file: FileResult, stage: Stage, options: StageOptions): Promise<FileResult> {
  const name = join(stage.name, 'repeats', file.path);
  const { files, otherErrors } = await runScript({ ...stage, name }, options, file.path);
  const repeat = files.find(({ path }) => path === file.path) ?? file;
  return { ...repeat, failures: [...repeat.failures, ...otherErrors] };
}

function describeFailure(file: FileResult, repeat: FileResult | undefined, root: string): string[] {
  const attempts = repeat === undefined ? [file] : [file, repeat];
  const details = attempts.flatMap(({ failures, violations, brokenRuns, hasLeak, keptRuns }) => [
    ...failures,
    ...(hasLeak ? ['a run has left something behind'] : []),
    ...brokenRuns.map((run) => `broken run: ${relative(root, run)}`),
    ...violations.map((run) => `unexpected violation of safety: ${relative(root, run)}`),
    ...(keptRuns === undefined ? [] : [`its runs are in ${relative(root, keptRuns)}`]),
  ]);
  return [`  ${describeOutcome(repeat)}: ${file.path}`, ...details.map((line) => `    ${line}`)];
}

function describeOutcome(repeat: FileResult | undefined): string {
  if (repeat === undefined) return 'failed';
  return repeat.failures.length === 0 ? 'passed only when repeated' : 'failed twice';
}
