/**
 * The sample of a release's commands that the gate runs. It is a fixture of the release, with the inputs and the release's results, so the
 * gate needs neither the history of the repository nor a second build.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { gunzipSync, gzipSync } from 'node:zlib';
import { type Command, placeholder, type RecordedCommand, type Recording, testFileOf } from './command.ts';
import { isWithin, storedRunsIn } from './inputs.ts';
import { type Build, CompatError } from './release.ts';
import { replay } from './replay.ts';

/** The sum of the times that the commands take, one after the other. The gate runs one on each core. */
const SAMPLE_MS = 90_000;
const COMMAND_MS_MAX = 4000;
const INPUT_BYTES_MAX = 50_000;
const TRIALS = 2;

interface SampleFile {
  /** Absent: 1. */
  readonly edition?: number;
  readonly commands: readonly RecordedCommand[];
  /** By hash, in Base64. */
  readonly contents: Readonly<Record<string, string>>;
}

export function readSample(file: string): Recording {
  if (!existsSync(file)) throw new CompatError(`${file} does not exist; --write-sample makes it`);
  const { edition = 1, commands, contents }: SampleFile = JSON.parse(gunzipSync(readFileSync(file)).toString());
  return { edition, commands, contentOf: (hash) => Buffer.from(contents[hash] ?? '', 'base64') };
}

/** Returns the number of commands in the sample. */
export async function writeSample(file: string, recording: Recording, release: Build): Promise<number> {
  const candidates = recording.commands.map(withoutStoredRuns).filter((recorded) => suitsSample(recorded, recording));
  const commands: RecordedCommand[] = [];
  let totalMs = 0;
  for (const candidate of inTurns(candidates)) {
    if (totalMs >= SAMPLE_MS) break;
    const steady = await withSteadyResult(candidate, recording, release);
    if (steady === undefined) continue;
    commands.push(steady);
    totalMs += steady.durationMs;
  }
  const hashes = commands.flatMap(({ command }) => hashesOf(command));
  const contents = Object.fromEntries(hashes.map((hash) => [hash, recording.contentOf(hash).toString('base64')]));
  const sample: SampleFile = { edition: recording.edition, commands, contents };
  writeFileSync(file, gzipSync(JSON.stringify(sample), { level: 9 }));
  return commands.length;
}

/** The release's other fixtures have stored runs. */
function withoutStoredRuns(recorded: RecordedCommand): RecordedCommand {
  const runs = storedRunsIn(recorded.command.inputs.map(({ path }) => path));
  const inputs = recorded.command.inputs.filter(({ path }) => !path.endsWith('.campaign.json') && !runs.some((run) => isWithin(path, run)));
  return { ...recorded, command: { ...recorded.command, inputs } };
}

/** A command of the sample is quick, needs none of the release's files, and starts no real cluster. */
function suitsSample({ command, durationMs }: RecordedCommand, { contentOf }: Recording): boolean {
  if (durationMs > COMMAND_MS_MAX || command.source.includes('.real.') || command.user !== undefined) return false;
  const texts = [JSON.stringify(command), ...hashesOf(command).map((hash) => contentOf(hash).toString())].join('');
  return texts.length <= INPUT_BYTES_MAX && !texts.includes(placeholder('tree'));
}

function hashesOf({ inputs }: Command): string[] {
  return inputs.flatMap((input) => (input.kind === 'file' ? [input.hash] : []));
}

/** One command for each test file and exit code, then a second one for each, and so on. In each round, those that made a verdict lead. */
function inTurns(commands: readonly RecordedCommand[]): RecordedCommand[] {
  const counts = new Map<string, number>();
  const ranked = commands.map((recorded) => {
    const group = `${testFileOf(recorded.command)} ${recorded.result.exitCode}`;
    const round = counts.get(group) ?? 0;
    counts.set(group, round + 1);
    return { recorded, round, isVerdict: recorded.result.fields.length > 0 };
  });
  return ranked.sort((a, b) => a.round - b.round || Number(b.isVerdict) - Number(a.isVerdict)).map(({ recorded }) => recorded);
}

/** Undefined unless the release gives the recorded result each time. */
async function withSteadyResult(recorded: RecordedCommand, recording: Recording, release: Build): Promise<RecordedCommand | undefined> {
  let durationMs = Number.POSITIVE_INFINITY;
  for (let trial = 0; trial < TRIALS; trial++) {
    const startedAtMs = performance.now();
    const { exitCode, fields } = await replay(recorded, recording, release);
    durationMs = Math.min(durationMs, Math.round(performance.now() - startedAtMs));
    if (exitCode !== recorded.result.exitCode || fields.join() !== recorded.result.fields.join()) return undefined;
  }
  return { ...recorded, durationMs };
}
