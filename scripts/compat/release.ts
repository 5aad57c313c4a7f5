/** Builds a release from its commit, in the folder `.compat`, with calls of the recorder in its two programs and its tests. */
import { appendFileSync, cpSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { SOURCE_VARIABLE } from './recorder.ts';

export const repository: string = fileURLToPath(new URL('../..', import.meta.url)).replace(/\/$/, '');

/** Its value is the bundled recorder. */
export const RECORDER_VARIABLE = 'FAULTLINE_COMPAT_RECORDER';

export interface Release {
  /** The whole hash. */
  readonly commit: string;
  /** Holds the checkout and the recordings. */
  readonly folder: string;
  readonly checkout: string;
}

export interface Build {
  /** A checkout that is installed and built. */
  readonly checkout: string;
  /** The release's files, in which `faultline` and `dist` mean this build. */
  readonly tree: string;
}

/** A mistake in the arguments or the list of differences, or a failure of the comparison itself. */
export class CompatError extends Error {}

export async function buildRelease(ref: string): Promise<Release> {
  const found = await execa('git', ['rev-parse', '--verify', '--quiet', '--end-of-options', `${ref}^{commit}`], {
    cwd: repository,
    reject: false,
  });
  if (found.failed) throw new CompatError(`This clone has no commit ${ref}. If it is shallow, run: git fetch --unshallow`);
  const commit = found.stdout;
  const folder = join(repository, '.compat', commit.slice(0, 8));
  const checkout = join(folder, 'checkout');
  const builtMark = join(folder, 'built');
  if (existsSync(builtMark)) return { commit, folder, checkout };

  console.error(`Building ${ref} in ${relative(repository, checkout)}`);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(checkout, { recursive: true });
  await execa('git', ['archive', commit], { cwd: repository }).pipe('tar', ['-x', '-C', checkout]);
  for (const [path, text] of withRecorder((path) => readFileSync(join(checkout, path), 'utf8'))) writeFileSync(join(checkout, path), text);
  appendFileSync(setupFileOf(checkout), namesEachTest);
  await execa('npm', ['ci', '--ignore-scripts', '--include=dev', '--prefer-offline', '--no-audit', '--no-fund'], { cwd: checkout });
  await execa('npm', ['run', 'build'], { cwd: checkout });
  writeFileSync(builtMark, '');
  return { commit, folder, checkout };
}

const loadsRecorder = `
function beginRecording(...args) {
  const file = process.env.${RECORDER_VARIABLE};
  if (file === undefined || !process.getBuiltinModule('node:fs').existsSync(file)) return () => {};
  return process.getBuiltinModule('node:module').createRequire(file)(file).beginRecording(...args);
}
`;

/** Tests call `runCommandLine` in their own process, and the built programs call it too. A built `faultline` sets its exit code last. */
const wrappers: Readonly<Record<string, string>> = {
  'src/cli/program.ts': `
import { standardOutput as recordedOutput } from './ending.ts';
export async function runCommandLine(argv: readonly string[]): Promise<number> {
  const end = beginRecording('faultline', argv.slice(2), recordedOutput);
  if (argv === process.argv) process.on('exit', () => end(Number(process.exitCode)));
  const exitCode = await releasedCommandLine(argv);
  if (argv !== process.argv) end(exitCode);
  return exitCode;
}
`,
  'checkers/porcupine-wasm/src/cli/command.ts': `
export function runCommandLine(args: readonly string[], output: Output): number {
  const end = beginRecording('porcupine-wasm', args, output.stdout);
  const exitCode = releasedCommandLine(args, output);
  end(exitCode);
  return exitCode;
}
`,
};

const namesEachTest = `
import * as vitestForRecorder from 'vitest';
vitestForRecorder.beforeAll(({}, file) => void (process.env.${SOURCE_VARIABLE} = file.name));
vitestForRecorder.beforeEach(({ task }) => void (process.env.${SOURCE_VARIABLE} = task.file.name + ' > ' + task.name));
`;

/** Where a release has the file that Vitest evaluates before each test file. Releases up to 0.4 have it in `src`. */
const setupFiles = ['test/support/setup.ts', 'src/test-setup.ts'];

export function setupFileOf(checkout: string): string {
  const file = setupFiles.map((path) => join(checkout, path)).find((path) => existsSync(path));
  if (file === undefined) throw new CompatError(`The release has neither ${setupFiles.join(' nor ')}, so its tests cannot be recorded`);
  return file;
}

/** The paths and the new texts of the two programs' files. */
export function withRecorder(read: (path: string) => string): [path: string, text: string][] {
  return Object.entries(wrappers).map(([path, wrapper]) => {
    const text = read(path);
    const renamed = text.replace(/^export ((?:async )?function) runCommandLine\(/m, '$1 releasedCommandLine(');
    if (renamed === text) throw new CompatError(`${path} of the release exports no function runCommandLine, so nothing can be recorded`);
    return [path, `// @ts-nocheck\n${renamed}${wrapper}${loadsRecorder}`];
  });
}

/** What a checkout gives to the modules in its tree. */
const partsOfBuild = ['dist', 'node_modules', 'checkers/porcupine-wasm/dist'];

/** Makes a copy of the release's files in `tree`, with links to the build in `checkout` instead of the release's own. */
export function overlay(release: Release, checkout: string, tree: string): Build {
  const isKept = (path: string): boolean => !partsOfBuild.includes(relative(release.checkout, path));
  cpSync(release.checkout, tree, { recursive: true, verbatimSymlinks: true, filter: isKept });
  for (const part of partsOfBuild) {
    mkdirSync(dirname(join(tree, part)), { recursive: true });
    symlinkSync(join(checkout, part), join(tree, part));
  }
  cpSync(join(checkout, 'package.json'), join(tree, 'package.json'));
  return { checkout, tree };
}
