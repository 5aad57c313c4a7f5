/** The implementation of `faultline crash`, loaded only when the command runs. */
import { randomUUID } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { campaignOf, hashCampaignDefinition } from '../../../campaign/index.ts';
import { canMountFuse } from '../../../cluster/fuse/index.ts';
import { removeInside, startGuard } from '../../../cluster/local/index.ts';
import { badInput, defined, exitCodes, FaultlineError, isCrashViolation, type RunSummary } from '../../../core/index.ts';
import { Interrupted, repeatFinding, searchCrashes } from '../../../crash/index.ts';
import { crashProgressLine, formatCrashSearch, quote, readable, renderCrashSearch, summarizeCrashSearch } from '../../../report/index.ts';
import { buildId } from '../../../run/index.ts';
import { createSearchFolder, runFiles } from '../../../store/index.ts';
import { readKnownFindings } from '../../../suite/index.ts';
import { recordViolation, standardOutput } from '../../ending.ts';
import { enterWorld } from '../../enter-world.ts';
import { findingNamesOf } from '../../options/finding-names.ts';
import type { CrashFlags } from '../../options/options.ts';
import { rerunTemplate } from '../../options/shard.ts';
import { parsePositiveDuration, sameArguments } from '../../options/subject.ts';
import { CampaignOutput } from '../../output/campaign-output.ts';
import { escapeForLog } from '../../output/job-log.ts';
import { type Progress, withProgress } from '../../output/progress.ts';
import { campaignReporters, formatCampaignTexts, parseReporters } from '../../output/reporters.ts';
import { crashProgramOf } from './program.ts';

export async function crash(finding: string | undefined, flags: CrashFlags): Promise<number> {
  const reporters = parseReporters(flags.reporter, campaignReporters);
  if (finding !== undefined) return repeat(finding, flags);
  const budgetMs = parsePositiveDuration(flags.budget, '--budget');
  const limitMs = flags.timeout === undefined ? undefined : parsePositiveDuration(flags.timeout, '--timeout');
  await enterWorld('namespaces');
  const { known: sources = [], ...ofProgram } = flags;
  const known = sources.flatMap((source) => readKnownFindings(source, findingNamesOf([])));
  const { name, ...tested } = await crashProgramOf(ofProgram);
  const canMount = canMountFuse();
  if (canMount !== true) throw new FaultlineError('platform-unsupported', `A program cannot be recorded here: ${canMount}.`);
  const { jobs, shard, seed = 1 } = flags;
  const command = `crash ${formatSearchArguments(flags)}`;
  const definition = hashCampaignDefinition([], [command, known]);
  const identity = {
    suite: name,
    gated: [],
    definition,
    selection: definition,
    ...defined({ shard, rerun: shard && rerunTemplate(command) }),
  };
  const output = new CampaignOutput({ kind: 'run', ...identity }, flags, reporters);
  const stored = createSearchFolder(flags.results, name, output.startedAt, seed);
  const result = await guarded(stored.dir, (work, progress) => {
    progress.print(`${name}: recording the workload`);
    return searchCrashes({
      ...tested,
      budgetMs,
      limitMs,
      jobs,
      shard,
      work,
      signal: progress.signal,
      folder: stored.dir,
      begun: (state) => progress.show((style) => crashProgressLine(state(), style)),
      known,
      found(found) {
        const { anomaly, kind } = found;
        if (isCrashViolation(found)) recordViolation();
        progress.print(`found: ${anomaly} (${kind}); the details follow when the search has ended`);
      },
    });
  }).catch((error: unknown) => {
    stored.remove();
    throw error;
  });
  const run: RunSummary = {
    ...summarizeCrashSearch(result, known),
    plan: name,
    seed,
    dir: stored.dir,
    durationMs: Date.now() - output.startedAt.getTime(),
    reproduce: `npx faultline ${command}${shard === undefined ? '' : ` --shard ${shard.index}/${shard.count}`}`,
  };
  stored.close(run, renderCrashSearch({ ...run, build: buildId(), startedAt: output.startedAt.toISOString() }));
  // The whole search is the one run of its campaign.
  output.keep([], () => [{ plan: name, seed }]);
  return await output.end(campaignOf(run), false, () =>
    formatCampaignTexts((options) => formatCrashSearch(run, (path) => relative('', path), options)),
  );
}

/** The options that decide what is tried, without the shard. */
function formatSearchArguments(flags: CrashFlags): string {
  const { run, check, setUp, fileSystem, seed, budget, timeout } = flags;
  const own = { '--set-up': setUp, '--run': run, '--check': check, '--file-system': fileSystem, '--seed': seed, '--timeout': timeout };
  return sameArguments(undefined, flags, [...Object.entries(own), ['--budget', budget]]);
}

/** Runs the check of a finding again, and prints its output. */
async function repeat(folder: string, flags: CrashFlags): Promise<number> {
  if ((flags.run ?? flags.setUp ?? flags.system ?? flags.nemesis ?? flags.known?.[0] ?? flags.reporter[0]) !== undefined)
    throw badInput('finding-is-whole', `expected no option but --check with the folder of a finding, got more with ${quote(folder)}`);
  await enterWorld('namespaces');
  const stored = createSearchFolder(flags.results, 'crash', new Date(), 0);
  try {
    const { verdict, ending, output } = await guarded(stored.dir, (work, { signal }) =>
      repeatFinding(resolve(folder), work, signal, flags.check),
    );
    const outcome = verdict === 'valid' ? 'pass' : verdict === 'invalid' ? 'violation' : 'inconclusive';
    const lines = [...output, `${outcome.toUpperCase()}  On the state of ${folder}, the check ${ending}`];
    standardOutput.write(escapeForLog(`${readable(lines.join('\n'), { lines: true })}\n`));
    return exitCodes[outcome];
  } catch (error) {
    if (error instanceof Interrupted) return exitCodes.inconclusive;
    throw error;
  } finally {
    stored.remove();
  }
}

/** Gives `act` a temporary folder that is removed even after kill -9, and shows its progress. */
async function guarded<Result>(runFolder: string, act: (work: string, progress: Progress) => Promise<Result>): Promise<Result> {
  const work = join(runFolder, runFiles.work);
  const guard = await new Promise<{ done(ended: () => void): void }>((resolve, reject) =>
    startGuard({ runId: randomUUID(), runFolder, folders: [work] }, (error, started) => (started ? resolve(started) : reject(error))),
  );
  return await withProgress(async (progress) => {
    try {
      mkdirSync(work);
      return await act(work, progress);
    } finally {
      removeInside(runFolder, work);
      await new Promise<void>((resolve) => guard.done(resolve));
    }
  });
}
