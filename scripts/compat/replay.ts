/** Runs a recorded command on a build, in a new temporary folder. */
import { chmodSync, lchownSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { execa } from 'execa';
import { worldNamed } from '../../src/core/index.ts';
import { programs, type RecordedCommand, type Recording, type Result, withPlaces } from './command.ts';
import { takesNewestEdition } from './editions.ts';
import { restoreInputs } from './inputs.ts';
import { watchJson } from './json-fields.ts';
import type { Build } from './release.ts';

/** These only end a hang: a command may take this many times as long as on the release, and this much more. */
const SLOWDOWN_MAX = 5;
const EXTRA_MS_MAX = 120_000;

export interface Replayed extends Result {
  /** What the command has printed, on both streams. */
  readonly output: string;
  /** Whether the command got `--edition`. */
  readonly gotEdition: boolean;
  /** Whether the command has tested real processes, so that even its summary depends on their timing. */
  readonly dependsOnTiming: boolean;
}

/** `edition`: for a command that would otherwise have the build's newest one. */
export function replay({ command, durationMs }: RecordedCommand, recording: Recording, build: Build, edition?: number): Promise<Replayed> {
  return inTemporaryFolder(async (tmp) => {
    const places = { tmp, tree: build.tree, path: process.env['PATH'] ?? '', node: process.execPath };
    const placed = (text: string): string => withPlaces(text, places);
    restoreInputs(command.inputs, recording.contentOf, places, build.checkout);
    const user = process.getuid?.() === 0 ? command.user : undefined;
    if (user !== undefined) for (const { path } of command.inputs) lchownSync(join(tmp, path), user.uid, user.gid);
    const folders = command.inputs.map(({ path }) => path).filter((path) => !path.includes('/'));
    const jsonAfter = watchJson(tmp, folders);
    const variables = Object.entries(command.env).map(([name, value]) => [name, placed(value)]);
    const cwd = placed(command.cwd);
    const args = command.args.map(placed);
    const gotEdition = edition !== undefined && command.program === 'faultline' && takesNewestEdition(args, cwd, build);
    if (gotEdition) args.splice(1, 0, '--edition', `${edition}`);
    const { exitCode, timedOut, stdout, all } = await execa(process.execPath, [join(build.checkout, programs[command.program]), ...args], {
      ...user,
      cwd,
      env: { ...commandEnv(), TMPDIR: tmp, ...Object.fromEntries(variables) },
      stdin: 'ignore',
      all: true,
      timeout: SLOWDOWN_MAX * durationMs + EXTRA_MS_MAX,
      reject: false,
    });
    const { fields, files } = jsonAfter(stdout);
    // `crash` always tests real processes, and stores no plan that would show it.
    const dependsOnTiming = args[0] === 'crash' || files.some(isPlanOfRealRun);
    return { exitCode: timedOut || exitCode === undefined ? 'none' : exitCode, fields, output: all, gotEdition, dependsOnTiming };
  });
}

/** The stored plan says where a run took place, whether an option, a suite or the default has chosen that world. */
function isPlanOfRealRun(file: string): boolean {
  if (basename(file) !== 'plan.json') return false;
  try {
    const { world } = JSON.parse(readFileSync(file, 'utf8'));
    return typeof world === 'string' && !worldNamed(world).deterministic;
  } catch {
    // A command that was ended may have written half a plan.
    return false;
  }
}

/** The commands must not notice a CI job around them. Without extra certificates, Node starts much faster. */
export function commandEnv(): Record<string, string | undefined> {
  return { ...process.env, CI: '', GITHUB_ACTIONS: '', GITLAB_CI: '', BUILDKITE: '', NO_COLOR: '1', NODE_EXTRA_CA_CERTS: undefined };
}

const temporaryFolders = new Set<string>();

process.on('exit', () => {
  for (const folder of temporaryFolders) removeFolder(folder);
});

/** Nodes may run as another user, who must be able to enter the folder. */
export async function inTemporaryFolder<Value>(use: (folder: string) => Promise<Value>): Promise<Value> {
  const folder = mkdtempSync(join(tmpdir(), 'compat-'));
  temporaryFolders.add(folder);
  chmodSync(folder, 0o1777);
  try {
    return await use(folder);
  } finally {
    removeFolder(folder);
  }
}

/** The guard of a run that was ended may still be writing its logs. */
function removeFolder(folder: string): void {
  temporaryFolders.delete(folder);
  rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
}
