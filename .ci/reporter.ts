/**
 * A reporter for Vitest that tells `stage.ts` how each file has ended. It removes the folders that `makeFolder` has listed, and keeps the
 * runs of failed files. It writes beside that list.
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Reporter, SerializedError, TestModule, TestRunEndReason } from 'vitest/node';
import type { ListedFolder } from '../test/support/resources.ts';
import { LEAK } from '../test/support/wait.ts';
import { copyRuns, hasUnexpectedViolation, isBroken, startTimeOf } from './kept-runs.ts';

export interface TestResults {
  readonly files: readonly FileResult[];
  /** Errors that belong to no file. */
  readonly otherErrors: readonly string[];
}

export interface FileResult {
  /** Relative to the checkout. */
  readonly path: string;
  readonly passed: number;
  /** The time for loading the file and for its tests and hooks. */
  readonly durationMs: number;
  /** The names of the failed tests, and the errors outside of tests. */
  readonly failures: readonly string[];
  /** The folder with the runs of a failed file, if it had any. */
  readonly keptRuns?: string;
  /** The kept runs with a violation of safety that neither their suite nor a passed test has expected. */
  readonly violations: readonly string[];
  /** The kept runs that are broken, unless a passed test has expected that. */
  readonly brokenRuns: readonly string[];
  /** Whether a test has found something that a run has left behind. */
  readonly hasLeak: boolean;
}

export default class StageReporter implements Reporter {
  readonly #folderList = process.env['FAULTLINE_TEST_FOLDERS'] ?? '';
  readonly #startedAtMs = Date.now();

  /** The folders of all files together could fill a small disk. */
  onTestModuleEnd(file: TestModule): void {
    if (failuresOf(file).length === 0) this.#removeFolders(file);
  }

  onTestRunEnd(files: readonly TestModule[], errors: readonly SerializedError[], reason: TestRunEndReason): void {
    // A failed test often abandons a promise, whose rejection is a part of that failure.
    const failedPaths: unknown[] = files.filter((file) => failuresOf(file).length > 0).map(({ moduleId }) => moduleId);
    const otherErrors = errors.filter((error) => !failedPaths.includes(error['VITEST_TEST_PATH'])).map(firstLineOf);
    if (reason === 'interrupted') otherErrors.push('the tests were interrupted');
    const results: TestResults = { files: files.map((file) => this.#resultOf(file)), otherErrors };
    for (const file of files) this.#removeFolders(file);
    writeFileSync(join(dirname(this.#folderList), 'results.json'), JSON.stringify(results));
  }

  #resultOf(file: TestModule): FileResult {
    const path = file.relativeModuleId;
    const passed = [...file.children.allTests('passed')].length;
    const { collectDuration, duration } = file.diagnostic();
    const durationMs = collectDuration + duration;
    const result = { path, passed, durationMs, failures: failuresOf(file), violations: [], brokenRuns: [], hasLeak: hasLeak(file) };
    if (result.failures.length === 0) return result;
    const keptRuns = join(dirname(this.#folderList), 'runs', path);
    const runs = this.#foldersOf(file).flatMap((folder) => copyRuns(folder, join(keptRuns, basename(folder))));
    if (runs.length === 0) return result;
    const unwanted = runs.filter((run) => !this.#isControl(run, file));
    return { ...result, keptRuns, violations: unwanted.filter(hasUnexpectedViolation), brokenRuns: unwanted.filter(isBroken) };
  }

  /** Whether the run is a stored fixture, or was made by a test that has passed and so has wanted its outcome. */
  #isControl(run: string, file: TestModule): boolean {
    const atMs = startTimeOf(run);
    if (atMs < this.#startedAtMs) return true;
    const tests = [...file.children.allTests()].filter((test) => {
      const times = test.diagnostic();
      return times !== undefined && times.startTime <= atMs && atMs <= times.startTime + times.duration;
    });
    return tests.length > 0 && tests.every((test) => test.result().state === 'passed');
  }

  #foldersOf({ moduleId }: TestModule): string[] {
    const lines = readFileSync(this.#folderList, 'utf8').split('\n').slice(0, -1);
    const listed = lines.map((line): ListedFolder => JSON.parse(line));
    return listed.filter(({ testFile }) => testFile === moduleId).map(({ path }) => path);
  }

  #removeFolders(file: TestModule): void {
    // The guard of a killed run may still be writing its logs.
    for (const folder of this.#foldersOf(file)) rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
  }
}

function failuresOf(file: TestModule): string[] {
  const tests = [...file.children.allTests('failed'), ...file.children.allTests('pending')];
  return [...tests.map(({ fullName }) => fullName), ...errorsOutsideOfTests(file).map(firstLineOf)];
}

function errorsOutsideOfTests(file: TestModule): SerializedError[] {
  return [file, ...file.children.allSuites()].flatMap((suite) => suite.errors());
}

function hasLeak(file: TestModule): boolean {
  const ofTests = [...file.children.allTests('failed')].flatMap((test) => test.result().errors ?? []);
  return [...ofTests, ...errorsOutsideOfTests(file)].some(({ message }) => String(message).includes(LEAK));
}

function firstLineOf({ message }: SerializedError): string {
  return String(message).split('\n', 1).join('');
}
