/** `npm run compat`: checks that what a release's tests and manual do still has the same result. docs/contributing.md describes it. */
import { existsSync, readdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { Command, CommanderError } from 'commander';
import { badUsageExitCode, exitCodes } from '../../src/core/index.ts';
import { commandLine, type Recording } from './command.ts';
import { type CompareOptions, compareCommands } from './compare.ts';
import { type Difference, entryFor, readEntries } from './listed.ts';
import { recordingOf } from './record.ts';
import { buildRelease, CompatError, overlay, repository } from './release.ts';
import { inTemporaryFolder } from './replay.ts';
import { reportOf } from './report.ts';
import { readSample, writeSample } from './sample.ts';
import { compareTypes, typedExamplesOf } from './typed-examples.ts';

/** Slower commands are searches, whose result depends on the seeds that they reach. */
const COMMAND_MS_MAX = 60_000;
/** The gate has no time to run slower commands of the sample in two editions. */
const SECOND_RUN_MS_MAX = 2000;
const PROGRESS_STEP = 200;

const fixtures = join(repository, 'test/releases');

interface Options {
  readonly all?: true;
  readonly grep?: string;
  readonly sample?: true;
  readonly writeSample?: true;
}

const program = new Command('npm run compat --')
  .description("Runs the commands of a release's tests and manual on a later build, and lists what has changed.")
  .argument('<release>', 'the commit of the release')
  .argument('[later]', 'the commit of the later build (default: this checkout)')
  .option('--all', 'also the long tests on real processes, and commands that take over a minute')
  .option('--grep <text>', 'only the commands that contain this text, or whose test does')
  .option('--sample', "only the sample in the release's fixtures, without building the release")
  .option('--write-sample', 'write that sample')
  .exitOverride()
  .action(async (ref: string, laterRef: string | undefined, options: Options) => {
    process.exitCode = await run(ref, laterRef, options);
  });

// Handlers of `exit` end the running commands and remove their folders.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(exitCodes.inconclusive));

try {
  await program.parseAsync();
} catch (error) {
  if (error instanceof CommanderError) process.exit(error.exitCode === 0 ? 0 : badUsageExitCode);
  console.error(error instanceof CompatError ? `compat: ${error.message}` : error);
  process.exit(error instanceof CompatError ? badUsageExitCode : exitCodes.broken);
}

async function run(ref: string, laterRef: string | undefined, options: Options): Promise<number> {
  const later = laterRef === undefined ? repository : (await buildRelease(laterRef)).checkout;
  if (options.sample) {
    const folder = fixturesOf(ref);
    const sample = chosen(readSample(join(folder, 'commands.json.gz')), options);
    return compare(sample, { next: { checkout: later, tree: later }, secondRunMsMax: SECOND_RUN_MS_MAX }, folder, true);
  }
  const release = await buildRelease(ref);
  const folder = fixturesOf(release.commit);
  const releaseBuild = { checkout: release.checkout, tree: release.checkout };
  const recording = chosen(await recordingOf(release, options.all ? ['main', 'long'] : ['main']), options);
  if (options.writeSample) {
    if (!existsSync(folder)) throw new CompatError(`Add the release's fixtures first: ${relative(repository, folder)} does not exist`);
    const count = await writeSample(join(folder, 'commands.json.gz'), recording, releaseBuild);
    console.log(`The sample has ${count} of ${recording.commands.length} commands`);
    return exitCodes.pass;
  }
  return inTemporaryFolder((tmp) => {
    const builds = { release: releaseBuild, next: overlay(release, later, join(tmp, 'tree')) };
    return compare(recording, builds, folder, options.grep !== undefined);
  });
}

/** The folders are named by abbreviations of different lengths. */
function fixturesOf(commit: string): string {
  const name = readdirSync(fixtures).find((each) => commit.startsWith(each) || each.startsWith(commit));
  return join(fixtures, name ?? commit.slice(0, 8));
}

function chosen(recording: Recording, { all, grep = '' }: Options): Recording {
  const commands = recording.commands.filter(
    ({ command, durationMs }) => (all || durationMs <= COMMAND_MS_MAX) && `${command.source} ${commandLine(command)}`.includes(grep),
  );
  return { ...recording, commands };
}

async function compare(
  recording: Recording,
  builds: Omit<CompareOptions, 'isListed'>,
  fixturesFolder: string,
  isPart: boolean,
): Promise<number> {
  const listFile = join(fixturesFolder, 'differences.yaml');
  const entries = readEntries(listFile);
  const { release, next } = builds;
  const examples = release === undefined ? [] : typedExamplesOf(release.checkout, recording);
  const typeErrors = release === undefined ? [] : await compareTypes(examples, release.checkout, next.checkout);
  const isListed = (difference: Difference): boolean => entryFor(difference, entries) !== undefined;
  const { differences, unsteady } = await compareCommands(recording, { ...builds, isPart, isListed, onProgress });
  const findings = {
    commandCount: recording.commands.length,
    exampleCount: examples.length,
    differences: [...differences, ...typeErrors],
    unsteady,
  };
  const { text, exitCode } = reportOf(findings, entries, relative(repository, listFile));
  console.log(text);
  return exitCode;
}

function onProgress(done: number, total: number): void {
  if (done % PROGRESS_STEP === 0) console.error(`${done} of ${total} commands`);
}
