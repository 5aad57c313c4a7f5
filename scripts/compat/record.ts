/** Runs a release's tests and the simulated commands of its manual with the recorder. The recording is kept beside the release's build. */
import { createHash } from 'node:crypto';
import {
  chownSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { execa } from 'execa';
import { parse } from 'shell-quote';
import { type Command, commandLine, programs, type RecordedCommand, type Recording } from './command.ts';
import { newestEditionOf } from './editions.ts';
import { pagesOf } from './manual.ts';
import { hashOf, ownNamespaces, type RecorderSettings, SETTINGS_VARIABLE, SOURCE_VARIABLE } from './recorder.ts';
import { CompatError, RECORDER_VARIABLE, type Release, repository } from './release.ts';
import { commandEnv, inTemporaryFolder } from './replay.ts';

/** Which of Vitest's projects run. The long tests on real processes take about as long as all others together. */
const projectsOfParts = { main: '!full-real', long: 'full-real' } as const;

export type Part = keyof typeof projectsOfParts;

/** A test runs commands if it imports one of these, directly or through other files. */
const commandSources = ['src/cli/program.ts', 'src/api/index.ts', 'checkers/porcupine-wasm/src/cli/command.ts'];

/** A random test may run thousands. */
const COMMANDS_OF_TEST_MAX = 20;
const MANUAL_COMMAND_TIMEOUT_MS = 60_000;
/** Tests that run as root start some commands as this user. */
const NOBODY = 65_534;

type Env = Readonly<Record<string, string | undefined>>;

/** Equal commands with equal inputs are listed once. */
export async function recordingOf(release: Release, parts: readonly Part[]): Promise<Recording> {
  const contentsFolder = join(release.folder, 'contents');
  const commands = new Map<string, RecordedCommand>();
  for (const part of parts) {
    const folder = join(release.folder, part);
    if (!existsSync(join(folder, 'recorded'))) await record(release, part, contentsFolder);
    for (const recorded of readCommands(join(folder, 'commands'))) commands.set(identityOf(recorded.command), recorded);
  }
  const edition = newestEditionOf(release);
  return { edition, commands: firstOfEachTest(commands.values()), contentOf: (hash) => readFileSync(join(contentsFolder, hash)) };
}

function firstOfEachTest(commands: Iterable<RecordedCommand>): RecordedCommand[] {
  const counts = new Map<string, number>();
  return [...commands].filter(({ command: { source } }) => {
    const count = (counts.get(source) ?? 0) + 1;
    counts.set(source, count);
    return count <= COMMANDS_OF_TEST_MAX;
  });
}

async function record(release: Release, part: Part, contentsFolder: string): Promise<void> {
  const folder = join(release.folder, part);
  const commandsFolder = join(folder, 'commands');
  const log = join(folder, 'tests.log');
  rmSync(folder, { recursive: true, force: true });
  for (const each of [commandsFolder, contentsFolder]) mkdirSync(each, { recursive: true });
  console.error(`Recording the commands of the release's tests, once; their output is in ${relative(repository, log)}`);

  await inTemporaryFolder(async (tmp) => {
    const env = prepareRecorder(release.checkout, { folder, tmp, commandsFolder, contentsFolder });
    const output = { file: log };
    const args = ['node_modules/vitest/vitest.mjs', 'related', '--run', `--project=${projectsOfParts[part]}`, ...commandSources];
    // A test that fails on this machine has still run its commands up to that point.
    const tests = await execa(process.execPath, args, { cwd: release.checkout, env, stdout: output, stderr: output, reject: false });
    if (tests.isTerminated || readdirSync(commandsFolder).length === 0)
      throw new CompatError(`The release's tests did not finish: see ${log}`);
    if (part === 'main') await runManual(release.checkout, env, readCommands(commandsFolder));
  });
  writeFileSync(join(folder, 'recorded'), '');
}

interface RecordingFolders {
  /** For the recorder and its settings. */
  readonly folder: string;
  readonly tmp: string;
  readonly commandsFolder: string;
  readonly contentsFolder: string;
}

/** Returns the variables that make a release record its commands. */
export function prepareRecorder(tree: string, { folder, tmp, commandsFolder, contentsFolder }: RecordingFolders): Env {
  const recorder = join(folder, 'recorder.cjs');
  const settingsFile = join(folder, 'settings.json');
  buildSync({ entryPoints: [fileURLToPath(new URL('recorder.ts', import.meta.url))], bundle: true, platform: 'node', outfile: recorder });
  const env = { ...commandEnv(), TMPDIR: tmp, [RECORDER_VARIABLE]: recorder, [SETTINGS_VARIABLE]: settingsFile };
  const places = { tmp, tree, path: process.env['PATH'] ?? '', node: process.execPath };
  const hashes = Object.entries(env).map(([name, value]) => hashOf(name, value));
  const uid = process.getuid?.();
  const settings: RecorderSettings = { places, commandsFolder, contentsFolder, env: hashes, namespaces: ownNamespaces(), uid };
  writeFileSync(settingsFile, JSON.stringify(settings));
  if (uid === 0) for (const each of [commandsFolder, contentsFolder]) chownSync(each, NOBODY, NOBODY);
  return env;
}

/** Tests follow most pages. The other commands run in a copy of the examples, if they are simulated and so touch nothing else. */
async function runManual(checkout: string, env: Env, recorded: readonly RecordedCommand[]): Promise<void> {
  const known = new Set(recorded.map(({ command }) => command.args.join(' ')));
  for (const { path, text } of pagesOf(checkout))
    for (const [, line = ''] of text.matchAll(/^(?: {4}|\$ )?npx faultline (.*--world simulated.*)$/gm)) {
      const args = parse(line).filter((word) => typeof word === 'string');
      if (known.has(args.join(' '))) continue;
      known.add(args.join(' '));
      const cwd = mkdtempSync(join(env['TMPDIR'] ?? '', 'manual-'));
      cpSync(join(checkout, 'docs/examples'), cwd, { recursive: true });
      symlinkSync(join(checkout, 'docs'), join(cwd, 'docs'));
      mkdirSync(join(cwd, 'node_modules'));
      symlinkSync(checkout, join(cwd, 'node_modules/faultline'));
      const options = { cwd, env: { ...env, [SOURCE_VARIABLE]: path }, timeout: MANUAL_COMMAND_TIMEOUT_MS, reject: false };
      await execa(process.execPath, [join(checkout, programs.faultline), ...args], options);
    }
}

export function readCommands(folder: string): RecordedCommand[] {
  const commands = readdirSync(folder).map((name): RecordedCommand => JSON.parse(readFileSync(join(folder, name), 'utf8')));
  const nameOf = ({ command }: RecordedCommand): string => `${command.source} ${commandLine(command)}`;
  return commands.sort((a, b) => nameOf(a).localeCompare(nameOf(b)));
}

/** The first folder of each path has a random name. */
function identityOf(command: Command): string {
  const inputs = command.inputs.map((input) => ({ ...input, path: input.path.replace(/^[^/]*/, '') }));
  return createHash('sha1')
    .update(JSON.stringify([commandLine(command), command.env, inputs]))
    .digest('hex');
}
