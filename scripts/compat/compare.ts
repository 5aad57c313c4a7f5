/**
 * Runs each recorded command on the new build. Real processes and drawn seeds make results vary, so a result that differs from the recorded
 * one counts only if it does so in each repeat, while the release keeps its own. Commands are compared in the release's edition.
 * Those that passed a correct system must also pass in the newest one.
 */
import { availableParallelism } from 'node:os';
import pMap from 'p-map';
import type { Command, RecordedCommand, Recording, Result } from './command.ts';
import { newestEditionOf, plantsBug } from './editions.ts';
import { belongsToSummary, lostFields } from './json-fields.ts';
import type { Build } from './release.ts';
import { type Replayed, replay } from './replay.ts';

const REPEATS = 2;
/** Many commands may lose the same field. Only the quickest ones are repeated. */
const WITNESSES_MAX = 3;
/** Among few commands, a rare field of a run may be missing by chance. So in a part of the commands, this many must have had it. */
const COMMANDS_WITH_FIELD_MIN = 5;

export interface ChangedExitCode {
  readonly kind: 'exit-code';
  readonly command: Command;
  readonly from: Result['exitCode'];
  readonly to: Result['exitCode'];
  readonly output: string;
  /** The exit code is kept in the release's edition, and differs only in the newest one. */
  readonly inNewestEdition?: true;
}

interface LostField {
  readonly kind: 'field';
  readonly command: Command;
  readonly field: string;
}

export type CommandDifference = ChangedExitCode | LostField;

export interface Comparison {
  readonly differences: readonly CommandDifference[];
  /** Commands that had another exit code, but not in each repeat, or on the release too. */
  readonly unsteady: readonly ChangedExitCode[];
}

interface ComparedBuilds {
  /** Without it, only the new build repeats a command. */
  readonly release?: Build;
  readonly next: Build;
}

export interface CompareOptions extends ComparedBuilds {
  /** Whether the commands are only a part of the recording. */
  readonly isPart?: boolean;
  /** A command that took longer on the release does not run again in the newest edition. Default: all do. */
  readonly secondRunMsMax?: number;
  /** Whether the list of differences has this one. Losing a field in a listed command does not excuse losing it in another. */
  isListed(difference: CommandDifference): boolean;
  onProgress?(done: number, total: number): void;
}

interface Suspect<Difference> {
  readonly recorded: RecordedCommand;
  readonly difference: Difference;
}

/** What the first run of a command on the new build has shown. */
interface FirstResult {
  readonly fields: ReadonlySet<string>;
  readonly dependsOnTiming: boolean;
}

export async function compareCommands(recording: Recording, options: CompareOptions): Promise<Comparison> {
  const concurrency = availableParallelism();
  // A build without a newer edition needs no option, and may not know it.
  const edition = newestEditionOf(options.next) > recording.edition ? recording.edition : undefined;
  const { exitCodes, fields } = await findSuspects(recording, options, edition, concurrency);
  const isSteady = repeater(recording, options);
  const differences: CommandDifference[] = [];
  const unsteady: ChangedExitCode[] = [];

  const confirmExitCode = async ({ recorded, difference }: Suspect<ChangedExitCode>): Promise<void> => {
    const counts = await isSteady(
      recorded,
      difference.inNewestEdition ? undefined : edition,
      ({ exitCode }) => exitCode === difference.from,
    );
    (counts ? differences : unsteady).push(difference);
  };
  const confirmField = async (suspects: readonly Suspect<LostField>[]): Promise<void> => {
    const quickest = suspects.toSorted((a, b) => a.recorded.durationMs - b.recorded.durationMs).slice(0, WITNESSES_MAX);
    for (const { recorded, difference } of quickest)
      if (await isSteady(recorded, edition, (result) => result.fields.includes(difference.field))) return void differences.push(difference);
  };
  await pMap(exitCodes, confirmExitCode, { concurrency });
  await pMap(fields, confirmField, { concurrency });
  return { differences, unsteady };
}

async function findSuspects(
  recording: Recording,
  { next, isPart = false, secondRunMsMax = Number.POSITIVE_INFINITY, isListed, onProgress }: CompareOptions,
  edition: number | undefined,
  concurrency: number,
) {
  const exitCodes: Suspect<ChangedExitCode>[] = [];
  const fields = new Map<string, Suspect<LostField>[]>();
  const firstResults = new Map<RecordedCommand, FirstResult>();
  let doneCount = 0;
  const runOnce = async (recorded: RecordedCommand): Promise<void> => {
    const { command, result } = recorded;
    const { exitCode, output, fields: fieldsNow, gotEdition, dependsOnTiming } = await replay(recorded, recording, next, edition);
    firstResults.set(recorded, { fields: new Set(fieldsNow), dependsOnTiming });
    doneCount += 1;
    onProgress?.(doneCount, recording.commands.length);
    if (exitCode !== result.exitCode) {
      exitCodes.push({ recorded, difference: { kind: 'exit-code', command, from: result.exitCode, to: exitCode, output } });
      return;
    }
    for (const field of lostFields(result.fields, fieldsNow)) {
      const difference: LostField = { kind: 'field', command, field };
      const group = `${isListed(difference)} ${field}`;
      fields.set(group, [...(fields.get(group) ?? []), { recorded, difference }]);
    }
    if (!gotEdition || exitCode !== 0 || plantsBug(command) || recorded.durationMs > secondRunMsMax) return;
    const newest = await replay(recorded, recording, next);
    if (newest.exitCode === 0) return;
    const difference = { kind: 'exit-code', command, from: 0, to: newest.exitCode, output: newest.output, inNewestEdition: true } as const;
    exitCodes.push({ recorded, difference });
  };
  await pMap(recording.commands, runOnce, { concurrency });
  const isLost = (suspect: Suspect<LostField>): boolean => isMoreThanChance(suspect, firstResults, isPart);
  return { exitCodes, fields: [...fields.values()].map((suspects) => suspects.filter(isLost)) };
}

/**
 * Whether a missing field is evidence of a change. One command is enough only for the summary of a deterministic command. Any other field
 * depends on the seed or on timing, and may be missing by chance in each repeat. Such a field is lost if no command has it any more. A
 * field of a summary is also lost if it was common on real processes, and now only deterministic commands have it.
 */
function isMoreThanChance(
  { recorded, difference: { field } }: Suspect<LostField>,
  firstResults: ReadonlyMap<RecordedCommand, FirstResult>,
  isPart: boolean,
): boolean {
  const dependsOnTiming = (command: RecordedCommand): boolean => firstResults.get(command)?.dependsOnTiming === true;
  const isGoneFrom = (commands: readonly RecordedCommand[]): boolean => !commands.some((each) => firstResults.get(each)?.fields.has(field));
  const wasCommonIn = (commands: readonly RecordedCommand[]): boolean =>
    commands.filter(({ result }) => result.fields.includes(field)).length >= COMMANDS_WITH_FIELD_MIN;

  const all = [...firstResults.keys()];
  if (belongsToSummary(field)) {
    if (!dependsOnTiming(recorded)) return true;
    const real = all.filter(dependsOnTiming);
    if (isGoneFrom(real) && wasCommonIn(real)) return true;
  }
  return isGoneFrom(all) && (!isPart || wasCommonIn(all));
}

/** The returned function says whether each repeat on the release has a property, and none on the new build. It makes each repeat once. */
function repeater(recording: Recording, { release, next }: ComparedBuilds) {
  const made = new Map<RecordedCommand, Map<string, Promise<Replayed>>>();
  const repeat = (recorded: RecordedCommand, build: Build, round: number, edition?: number): Promise<Replayed> => {
    const repeats = made.get(recorded) ?? new Map<string, Promise<Replayed>>();
    const name = `${build.tree} ${round} ${edition}`;
    const result = repeats.get(name) ?? replay(recorded, recording, build, edition);
    made.set(recorded, repeats.set(name, result));
    return result;
  };
  return async (recorded: RecordedCommand, edition: number | undefined, isAsReleased: (result: Result) => boolean): Promise<boolean> => {
    for (let round = 0; round < REPEATS; round++) {
      if (release !== undefined && !isAsReleased(await repeat(recorded, release, round))) return false;
      if (isAsReleased(await repeat(recorded, next, round, edition))) return false;
    }
    return true;
  };
}
