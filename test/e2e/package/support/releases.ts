/** Projects that hold the files of a release, for the tests of releases. docs/contributing.md describes the fixtures. */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterEach, beforeEach } from 'vitest';
import type { Outcome, WorldName } from '../../../../src/core/index.ts';
import { type CliResult, runBuilt, runCli } from '../../support/cli.ts';
import { makeProject, repository } from '../../support/own-project.ts';

export const fixtures: string = join(repository, 'test/releases');

export const releases: readonly string[] = readdirSync(fixtures);
/** The only release whose manual and interfaces are kept. */
export const lastRelease = 'c864e25e';
export const exitCodes: Readonly<Partial<Record<Outcome, number>>> = { pass: 0, violation: 1, inconclusive: 2 };

let project: ReturnType<typeof makeProject>;

/** Gives each test of the enclosing `describe` a new project with the files of this release. */
export function useRelease(release: string): void {
  beforeEach(() => {
    project = makeProject();
    unpack(release, project.path);
  });
  afterEach(() => project.remove());
}

function unpack(release: string, folder: string): void {
  cpSync(join(fixtures, release), folder, { recursive: true });
  for (const name of readdirSync(join(fixtures, release), { recursive: true, encoding: 'utf8' }).filter((each) => each.endsWith('.gz'))) {
    const file = join(folder, name);
    writeFileSync(file.slice(0, -'.gz'.length), gunzipSync(readFileSync(file)));
    rmSync(file);
  }
}

/** A path in the project of the current test. The functions below also work in that project. */
export function at(...path: string[]): string {
  return join(project.path, ...path);
}

export function cli(...args: string[]): Promise<CliResult> {
  return runCli(project.path, ...args);
}

export function built(...args: string[]): Promise<CliResult> {
  return runBuilt(project.path, ...args);
}

export function readJson(file: string) {
  return JSON.parse(readFileSync(at(file), 'utf8'));
}

export function edit(file: string, from: string | RegExp, to: string): void {
  writeFileSync(at(file), readFileSync(at(file), 'utf8').replace(from, to));
}

/** The folder of a plan's stored run, relative to the project. Call it before the plan runs again, which adds a second folder. */
export function runOf(plan: string, root = 'results'): string {
  const folder = readdirSync(at(root, plan)).find((name) => !name.endsWith('.json'));
  return join(root, plan, folder ?? '');
}

export interface StoredRun {
  /** The name of its plan's folder, like `stored`. */
  readonly name: string;
  /** Relative to the project. */
  readonly folder: string;
  readonly world: WorldName;
  readonly outcome: Outcome;
}

/** Every run in the release's `results` and `store`. */
export function storedRunsOf(release: string): StoredRun[] {
  return pathsOf(release, /^(results|store)\/.*\/plan\.json$/).map((plan) => {
    const folder = dirname(plan);
    const { world } = JSON.parse(readFixture(release, plan));
    const { outcome } = JSON.parse(readFixture(release, join(folder, 'verdict.json')));
    return { name: basename(dirname(folder)), folder, world, outcome };
  });
}

/** The paths in the release's folder that match, without the `.gz` of a packed file. */
export function pathsOf(release: string, pattern: RegExp): string[] {
  const paths = readdirSync(join(fixtures, release), { recursive: true, encoding: 'utf8' });
  return paths.map((path) => path.replace(/\.gz$/, '')).filter((path) => pattern.test(path));
}

export function readFixture(release: string, path: string): string {
  const file = join(fixtures, release, path);
  return existsSync(file) ? readFileSync(file, 'utf8') : gunzipSync(readFileSync(`${file}.gz`)).toString();
}
