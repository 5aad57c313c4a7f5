/** Projects that hold the files of a release, for the tests of releases. docs/contributing.md describes the fixtures. */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterEach, beforeEach } from 'vitest';
import { type CliResult, runBuilt, runCli } from '../../support/cli.ts';
import { makeProject, repository } from '../../support/own-project.ts';

export const fixtures: string = join(repository, 'test/releases');

let project: ReturnType<typeof makeProject>;

/** Gives each test of the enclosing `describe` a new project with the files of this release. */
export function useRelease(release: string): void {
  useProject();
  beforeEach(() => unpack(release, project.path));
}

/** Gives each test of the enclosing `describe` an empty project. */
export function useProject(): void {
  beforeEach(() => {
    project = makeProject();
  });
  afterEach(() => project.remove());
}

export function unpack(release: string, folder: string): void {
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
