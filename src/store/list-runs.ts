import { existsSync, readdirSync, readFileSync, realpathSync, rmdirSync, rmSync, statSync, unlinkSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { badInput, defined, FaultlineError, messageOf, type Outcome, orUndefined } from '../core/index.ts';
import { outcomeOfVerdict } from '../formats/index.ts';
import { isLinkToRun, isRunning, latestLink, parseRunName, runFiles } from './files.ts';

/** A folder `<plan>/<time>-<seed>` of a results folder. It is a run if it has a `plan.json`. */
export interface RunFolder {
  /** Absolute path. */
  readonly dir: string;
  readonly plan: string;
  /** `<time>-<seed>`, the folder's name. */
  readonly name: string;
  readonly startedAt: Date;
  readonly seed: number;
}

export interface RunListing extends RunFolder {
  /** Absent if the run has no verdict. */
  readonly outcome?: Outcome;
  /** Whether the run's harness is alive. */
  readonly running: boolean;
}

/** The runs in a results folder, newest first. */
export function listRuns(root: string): RunListing[] {
  return listRunFolders(root)
    .filter(({ dir }) => isFile(join(dir, runFiles.plan)))
    .map((run) => ({ ...run, running: isRunning(run.dir), ...defined({ outcome: readOutcome(join(run.dir, runFiles.verdict)) }) }));
}

/** The folders that are named like runs, newest first. Opens no file and follows no link. */
export function listRunFolders(root: string): RunFolder[] {
  const folders = listSubfolders(root).flatMap((plan) =>
    listSubfolders(join(root, plan)).flatMap((name) => {
      const parts = parseRunName(name);
      return parts === undefined ? [] : [{ dir: resolve(root, plan, name), plan, name, ...parts }];
    }),
  );
  return folders
    .sort((a, b) => b.startedAt.getTime() - a.startedAt.getTime() || b.suffix - a.suffix || (a.dir < b.dir ? 1 : -1))
    .map(({ suffix: _, ...folder }) => folder);
}

/** A folder that does not exist or is not readable has no runs for this user. */
function listSubfolders(folder: string): string[] {
  const entries = orUndefined(() => readdirSync(resolve(folder), { withFileTypes: true })) ?? [];
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
}

function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() === true;
}

function readOutcome(path: string): Outcome | undefined {
  return orUndefined(() => outcomeOfVerdict(JSON.parse(readFileSync(path, 'utf8'))));
}

const SHOWN_MAX = 10;

/**
 * Finds the folder of a run. `reference` is a path; `latest`; a plan's name, for its newest run; or the beginning of a run's name
 * (`20261121T06`) or of `<plan>/<name>`, if only one run begins with it. `onSearch`: see `runBeforeSearch`.
 */
export function findRun(root: string, reference: string, onSearch?: (note: string) => void): string {
  if (isRunFolder(reference)) return realpathSync(reference);
  const earlier = runBeforeSearch(reference === latestLink ? join(root, latestLink) : reference, onSearch);
  if (earlier !== undefined) return earlier;
  if (reference === latestLink) return findLatest(root);
  refuseCrashSearch(reference);
  const runs = listRuns(root);
  const ofPlan = runs.find(({ plan }) => plan === reference);
  if (ofPlan !== undefined) return ofPlan.dir;
  const exact = runs.find(({ plan, name }) => name === reference || `${plan}/${name}` === reference);
  if (exact !== undefined) return exact.dir;
  const matching =
    reference === '' ? [] : runs.filter(({ plan, name }) => name.startsWith(reference) || `${plan}/${name}`.startsWith(reference));
  const [only, another] = matching;
  if (only === undefined) throw notFound(root, reference, runs);
  if (another === undefined) return only.dir;
  throw badInput(
    'run-ambiguous',
    `Expected the beginning of one run's name, got "${reference}", which begins ${matching.length}: ${show(matching)}.`,
  );
}

/**
 * A search of `crash` has no plan or history. If `path` is a link `latest` to one, or names such a file in it, this is the same path in the
 * newest run, and `onSearch` gets a sentence that says so. Otherwise it is undefined.
 */
export function runBeforeSearch(path: string, onSearch?: (note: string) => void): string | undefined {
  const file = basename(path) === latestLink ? '' : basename(path);
  const link = file === '' ? path : dirname(path);
  if (basename(link) !== latestLink || !existsSync(join(link, runFiles.search))) return undefined;
  if (file !== '' && existsSync(path)) return undefined;
  const [newest] = listRuns(dirname(link));
  if (newest === undefined) return undefined;
  const shown = join(dirname(link), newest.plan, newest.name);
  onSearch?.(`${link} is a search of \`faultline crash\`, so the latest run is taken: ${shown}`);
  return join(newest.dir, file);
}

/** The target of the `latest` link; without a link, the newest run. */
function findLatest(root: string): string {
  const link = join(resolve(root), latestLink);
  if (isRunFolder(link)) return realpathSync(link);
  refuseCrashSearch(link);
  const [newest] = listRuns(root);
  if (newest === undefined) throw notFound(root, latestLink, []);
  return newest.dir;
}

function refuseCrashSearch(path: string): void {
  if (path === '' || !existsSync(join(path, runFiles.search))) return;
  const message = `Expected a run, got a search of \`faultline crash\`, which has no plan or history. Its page is ${join(path, runFiles.report)}; \`faultline list runs\` shows the runs.`;
  throw badInput('run-not-found', message, { file: resolve(path) });
}

function isRunFolder(path: string): boolean {
  return path !== '' && existsSync(join(path, runFiles.plan));
}

function notFound(root: string, reference: string, runs: readonly RunListing[]): Error {
  if (reference !== '' && statSync(reference, { throwIfNoEntry: false })?.isDirectory() === true)
    return badInput('run-not-found', 'Expected the folder of a run, got one without a plan.json in it.', { file: resolve(reference) });
  const there = runs.length === 0 ? 'there are no runs' : `the newest are ${show(runs)}`;
  const message = `Expected a run (a folder with a plan.json, "latest", a plan's name, or the beginning of a run's name), got "${reference}"; in ${resolve(root)} ${there}.`;
  return badInput('run-not-found', message);
}

function show(runs: readonly RunListing[]): string {
  const shown = runs.slice(0, SHOWN_MAX).map(({ plan, name }) => `${plan}/${name}`);
  return runs.length > SHOWN_MAX ? `${shown.join(', ')} and ${runs.length - SHOWN_MAX} more` : shown.join(', ');
}

/**
 * Removes all but the `keep` newest runs and returns the removed folders. Removes only run folders that contain their plan or their search, follows no
 * link, and keeps every run whose harness is alive.
 */
export function cleanRuns(root: string, keep: number): readonly string[] {
  if (!Number.isSafeInteger(keep) || keep < 0) throw badInput('bad-count', `Expected to keep a whole number of runs from 0, got ${keep}.`);
  const old = listRunFolders(root)
    .filter(({ dir }) => isFile(join(dir, runFiles.plan)) || isFile(join(dir, runFiles.search)))
    .slice(keep)
    .filter(({ dir }) => !isRunning(dir));
  const dirs = old.map(({ dir }) => dir);
  removeRuns(root, dirs);
  return dirs;
}

/** Removes these folders of runs, folders of plans that become empty, and a link to a removed run. */
export function removeRuns(root: string, dirs: readonly string[]): void {
  for (const dir of dirs) remove(dir);
  for (const folder of new Set(dirs.map((dir) => dirname(dir)))) {
    dropDanglingLatest(join(folder, latestLink));
    if (readdirSync(folder).length === 0) rmdirSync(folder);
  }
  dropDanglingLatest(join(resolve(root), latestLink));
}

function remove(dir: string): void {
  try {
    rmSync(dir, { recursive: true, force: true });
  } catch (error) {
    const why = messageOf(error);
    throw new FaultlineError('run-not-removable', `Expected to remove an old run, got: ${why}`, { place: { file: dir }, cause: error });
  }
}

function dropDanglingLatest(link: string): void {
  if (isLinkToRun(link) && !existsSync(link)) unlinkSync(link);
}
