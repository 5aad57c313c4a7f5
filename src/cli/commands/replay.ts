import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { Command } from 'commander';
import { listRuns, movePlan, type RecordedRun, replayRun, runCampaign } from '../../campaign/index.ts';
import { badInput, defined, exitCodes, type Outcome, type Plan, type Systems, type WorldName, worldNamed } from '../../core/index.ts';
import { formatReplay, quote } from '../../report/index.ts';
import { buildId, inNewTask, resolvePlan } from '../../run/index.ts';
import { openRun, runFiles } from '../../store/index.ts';
import { isPlanFile, parsePlan } from '../../suite/index.ts';
import { enterWorld } from '../enter-world.ts';
import { findRunFolder, pathInRun } from '../options/latest-run.ts';
import { environmentOption, resultsOption, wholeNumber, worldOption } from '../options/options.ts';
import { readEnvironment } from '../options/plan-runs.ts';
import { readPlan } from '../options/subject.ts';
import { standardError } from '../output/job-log.ts';
import { withProgress } from '../output/progress.ts';
import { emitShown, parseReporters, plainReporterOption } from '../output/reporters.ts';
import { createRunView, listLeftOut, reportLeftOut } from '../output/run-view.ts';

interface ReplayFlags {
  readonly world?: WorldName;
  readonly repeat?: number;
  readonly strict?: boolean;
  readonly env: string[];
  readonly reporter: string[];
  readonly results: string;
}

const TIMES_DEFAULT = 10;
const TIMES_MAX = 10_000;

/** `faultline replay`: repeats the plan of a simulated run and compares event by event, or runs it several times on real processes. */
export function replayCommand(): Command {
  return new Command('replay')
    .argument('<run>', 'run folder, run name (latest) or plan.json')
    .option('--strict', 'refuse a plan that was made by another build')
    .addOption(worldOption('local or namespaces: run the plan on real processes, and count how often it fails'))
    .option('--repeat <n>', `number of runs on real processes; default: ${TIMES_DEFAULT}`, wholeNumber(1, TIMES_MAX))
    .addOption(environmentOption())
    .addOption(plainReporterOption())
    .addOption(resultsOption())
    .addHelpText(
      'after',
      `
A run of the same build must be identical: every event and the digest. For a run of another build, only the outcome and the kind of violation
are compared. In JSON, \`same\` is the result of the comparison, \`identical\` means that all events were equal, and \`leftOut\` lists the faults
that are left out on real processes.

Exit codes: 0 no difference, 1 a difference (the first event that differs is shown), 254 not a simulated run, no run, or nothing to compare
with. With --world local: as for faultline run, the worst of all runs.`,
    )
    .action(async (run: string, flags: ReplayFlags) => {
      process.exitCode = await replay(pathInRun(run), flags);
    });
}

async function replay(run: string, flags: ReplayFlags): Promise<number> {
  await enterWorld(flags.world);
  const { recorded, systems, file } = await readRecorded(run, flags.results);
  if (flags.world !== undefined && worldNamed(flags.world).realProcesses)
    return replayLocally(recorded.plan, flags.world, systems, file, flags);
  if (flags.repeat !== undefined)
    throw badInput('times-simulated', '--repeat: a simulated run is the same every time; use it with --world local');
  if (!worldNamed(recorded.plan.world).deterministic)
    throw badInput(
      'not-simulated',
      'this run used real processes, so it cannot be repeated exactly. `faultline run` runs its plan again (--world simulated: in simulation); `faultline replay --world local` counts how often it fails.',
      { file },
    );
  const reporters = parseReporters(flags.reporter);
  const result = await inNewTask(undefined, () => replayRun({ recorded, strict: flags.strict === true, systems }));
  const { same, comparedBy, eventCount, verdict, difference, remarks } = result;
  const exitCode = same ? exitCodes.pass : exitCodes.violation;
  emitShown(reporters, {
    json: () => ({
      identical: same && comparedBy !== 'outcome',
      same,
      exitCode,
      comparedBy,
      events: eventCount,
      outcome: verdict.outcome,
      digest: verdict.digest,
      ...(result.recorded === undefined ? {} : { recorded: { outcome: result.recorded.outcome, digest: result.recorded.digest } }),
      ...defined({ difference }),
      ...(remarks.length === 0 ? {} : { note: remarks.join('; ') }),
    }),
    text: () => formatReplay(result).trimEnd(),
  });
  return exitCode;
}

/**
 * Counts how often the plan fails on real processes, whose timing it does not control. Each run keeps its folder, as with `faultline run`.
 */
async function replayLocally(recorded: Plan, world: WorldName, systems: Systems, file: string, flags: ReplayFlags): Promise<number> {
  const reporters = parseReporters(flags.reporter);
  const times = flags.repeat ?? TIMES_DEFAULT;
  const { plan, left, reasons } = movePlan({ ...recorded, build: buildId() }, world, systems);
  reportLeftOut(left, reasons);
  const expansion = resolvePlan(plan, systems);
  const variables = (plan.system.env ?? []).map((name) => ` --env ${quote(name)}`).join('');
  const reproduce = (): string => `npx faultline run ${quote(file)} --world ${world}${variables}`;
  const { summary } = await withProgress((progress) =>
    runCampaign({
      runs: listRuns(Array.from({ length: times }, () => ({ expansion, reproduce }))),
      root: flags.results,
      environment: readEnvironment(flags.env),
      stopOnViolation: false,
      signal: progress.signal,
      observer: createRunView(progress, { verdicts: standardError, isSummarized: false }).observer,
    }),
  );
  const count = (expected: Outcome): number => summary.runs.filter(({ outcome }) => outcome === expected).length;
  const failed = count('violation');
  const others = (['inconclusive', 'broken'] as const).filter((outcome) => count(outcome) > 0);
  const otherCounts = others.map((outcome) => `, ${count(outcome)} ${outcome}`).join('');
  const leftOut = left.length === 0 ? '' : `, where ${listLeftOut(left)} ${left.length === 1 ? 'was' : 'were'} left out`;
  emitShown(reporters, {
    json: () => ({ ...summary, fails: { count: failed, of: summary.runs.length }, leftOut: left }),
    text: () => `fails ${failed} of ${summary.runs.length} on real processes${otherCounts}${leftOut}`,
  });
  return summary.exitCode;
}

/** Reads a run's folder with all stored data, or a single plan file. A plan file inside a run's folder counts as that run. */
async function readRecorded(
  run: string,
  root: string,
): Promise<{ readonly recorded: RecordedRun; readonly systems: Systems; readonly file: string }> {
  const isPlanOfRun =
    basename(run) === 'plan.json' && [runFiles.history, runFiles.notes].some((name) => existsSync(join(dirname(run), name)));
  if (isPlanFile(run) && !isPlanOfRun) {
    const { plan, systems } = await readPlan(run);
    return { recorded: { plan }, systems, file: run };
  }
  const reader = openRun(isPlanOfRun ? dirname(run) : findRunFolder(root, run), parsePlan);
  const file = join(reader.dir, 'plan.json');
  const { plan, systems } = await readPlan(file);
  const verdict = reader.verdict();
  // A folder without verdict and events belongs to a run that stored no data. That is different from a single plan file.
  const events = reader.events() ?? (verdict === undefined ? [] : undefined);
  return {
    recorded: { plan, ...defined({ verdict, events }) },
    systems,
    file,
  };
}
