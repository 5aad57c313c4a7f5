/** The runs that a failed test file has made: copies them out of its temporary folders, and reads what they have found. */
import { cpSync, existsSync, lstatSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type CrashResult, orUndefined, type RunVerdict } from '../src/core/index.ts';
import { isLivenessFinding } from '../src/run/checks/starvation.ts';

/** Copies each run below `from` to the same place below `to`, and returns the copies. No link is followed: projects link to the checkout. */
export function copyRuns(from: string, to: string): string[] {
  const entries = orUndefined(() => readdirSync(from, { withFileTypes: true })) ?? [];
  const below = entries.filter((entry) => entry.isDirectory()).flatMap(({ name }) => copyRuns(join(from, name), join(to, name)));
  if (below.length > 0 || !isRun(from)) return below;
  cpSync(from, to, { recursive: true, preserveTimestamps: true, filter: isFileOrFolder });
  return [to];
}

/** A run that was killed has no verdict. */
function isRun(folder: string): boolean {
  const has = (name: string): boolean => existsSync(join(folder, name));
  return has('verdict.json') || has('crash.json') || (has('plan.json') && has('history.jsonl'));
}

/** Nodes may leave sockets and pipes, which cannot be copied. */
function isFileOrFolder(path: string): boolean {
  const stats = orUndefined(() => lstatSync(path));
  return stats !== undefined && (stats.isFile() || stats.isDirectory());
}

/** Whether the run has found more than a missed deadline, and its suite does not expect that. */
export function hasUnexpectedViolation(run: string): boolean {
  const search = readJson<{ readonly crash: CrashResult }>(join(run, 'crash.json'));
  if (search?.crash !== undefined) return search.crash.findings.length > 0;
  const { expected, results = {} } = readJson<RunVerdict>(join(run, 'verdict.json')) ?? {};
  if (expected === true) return false;
  return Object.entries(results).some(
    ([checker, { verdict, findings }]) => verdict === 'invalid' && findings.some((finding) => !isLivenessFinding(checker, finding)),
  );
}

/** Whether Faultline itself has failed in the run. */
export function isBroken(run: string): boolean {
  return ['verdict.json', 'crash.json'].some((name) => readJson<Pick<RunVerdict, 'outcome'>>(join(run, name))?.outcome === 'broken');
}

/** In milliseconds since 1970. For a search of crash points, it is the time at which its result was written. */
export function startTimeOf(run: string): number {
  const search = statSync(join(run, 'crash.json'), { throwIfNoEntry: false });
  return search?.mtimeMs ?? Date.parse(readJson<RunVerdict>(join(run, 'verdict.json'))?.startedAt ?? '');
}

/** Some tests damage these files on purpose. */
function readJson<Content>(file: string): Partial<Content> | undefined {
  return orUndefined(() => JSON.parse(readFileSync(file, 'utf8')));
}
