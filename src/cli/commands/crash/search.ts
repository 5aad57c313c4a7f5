/** The implementation of `faultline crash`, loaded only when the command runs. */
import { randomUUID } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { closeCampaign, definitionOf, openCampaignRecord } from '../../../campaign/index.ts';
import { canMountFuse } from '../../../cluster/fuse/index.ts';
import { removeInside, startGuard } from '../../../cluster/local/index.ts';
import { badInput, type CrashResult, defined, exitCodes, FaultlineError, type RunSummary, withGate } from '../../../core/index.ts';
import { type CrashProgress, Interrupted, repeatFinding, searchCrashes } from '../../../crash/index.ts';
import { crashProgressLine, formatCrashSearch, quote, readable, renderCrashSearch, summarizeCrashSearch } from '../../../report/index.ts';
import { createSearchFolder, runFiles } from '../../../store/index.ts';
import { recordViolation, standardOutput, watchSignals } from '../../ending.ts';
import { enterWorld } from '../../enter-world.ts';
import type { CrashFlags } from '../../options/options.ts';
import { rerunTemplate } from '../../options/shard.ts';
import { parsePositiveDuration, sameArguments } from '../../options/subject.ts';
import { escapeForLog, openLiveLine } from '../../output/job-log.ts';
import { campaignReporters, emitCampaign, openReport, parseReporters } from '../../output/reporters.ts';
import { crashSubjectOf } from './program.ts';

export async function crash(finding: string | undefined, flags: CrashFlags): Promise<number> {
  const reporters = parseReporters(flags.reporter, campaignReporters);
  if (finding !== undefined) return repeat(finding, flags);
  const budgetMs = parsePositiveDuration(flags.budget, '--budget');
  const limitMs = flags.timeout === undefined ? undefined : parsePositiveDuration(flags.timeout, '--timeout');
  await enterWorld('namespaces');
  const { name, ...tested } = await crashSubjectOf(flags);
  const canMount = canMountFuse();
  if (canMount !== true) throw new FaultlineError('platform-unsupported', `A program cannot be recorded here: ${canMount}.`);
  const { jobs, shard, seed = 1 } = flags;
  const startedAt = new Date();
  const stored = createSearchFolder(flags.results, name, startedAt, seed);
  let progress: (() => CrashProgress) | undefined;
  const line = openLiveLine(() => progress && line.draw(crashProgressLine(progress(), line.style)));
  let result: CrashResult;
  try {
    line.print(`${name}: recording the workload`);
    result = await guarded(stored.dir, (work, signal) =>
      searchCrashes({
        ...{ ...tested, budgetMs, limitMs, jobs, shard, work, signal, folder: stored.dir },
        begun(now) {
          progress = now;
        },
        found({ anomaly, kind, isConfirmed }) {
          if (isConfirmed !== false) recordViolation();
          line.print(`found: ${anomaly} (${kind}); the details follow when the search has ended`);
        },
      }),
    );
  } catch (error) {
    stored.remove();
    throw error;
  } finally {
    line.close();
  }
  const command = `crash ${argumentsOf(flags)}`;
  const run: RunSummary = {
    ...{ ...summarizeCrashSearch(result), plan: name, seed, dir: stored.dir, durationMs: Date.now() - startedAt.getTime() },
    reproduce: `npx faultline ${command}${shard === undefined ? '' : ` --shard ${shard.index}/${shard.count}`}`,
  };
  stored.close(run, renderCrashSearch(run));
  const definition = definitionOf([], command);
  const identity = { suite: name, startedAt, gated: [], ...defined({ shard, rerun: shard && rerunTemplate(command) }) };
  const keeper = openCampaignRecord(flags.results, {
    ...identity,
    kind: 'run',
    definition,
    selection: definition,
    planned: [{ plan: name, seed }],
  });
  const summary = { ...withGate(run.outcome, false), exitCode: exitCodes[run.outcome], runs: [run] };
  const document = closeCampaign(identity, keeper, { summary, left: [], reasons: [] });
  const text = (color?: false): string => formatCrashSearch(run, (path) => relative('', path), defined({ color }));
  const exitCode = emitCampaign(reporters, document, { summary: escapeForLog(`\n${text()}`), fileText: () => text(false) });
  if (flags.open === true) await openReport(document);
  return exitCode;
}

/** The options that decide what is tried, without the shard. */
function argumentsOf(flags: CrashFlags): string {
  const { run, check, setUp, fileSystem, seed, budget, timeout } = flags;
  const own = { '--set-up': setUp, '--run': run, '--check': check, '--file-system': fileSystem, '--seed': seed, '--timeout': timeout };
  return sameArguments(undefined, flags, [...Object.entries(own), ['--budget', budget]]);
}

/** Runs the check of a finding again, and prints its output. */
async function repeat(folder: string, flags: CrashFlags): Promise<number> {
  if ((flags.run ?? flags.setUp ?? flags.system ?? flags.nemesis ?? flags.reporter[0]) !== undefined)
    throw badInput('finding-is-whole', `expected no option but --check with the folder of a finding, got more with ${quote(folder)}`);
  await enterWorld('namespaces');
  const stored = createSearchFolder(flags.results, 'crash', new Date(), 0);
  try {
    const { status, ending, output } = await guarded(stored.dir, (work, signal) =>
      repeatFinding(resolve(folder), work, signal, flags.check),
    );
    const outcome = status === 'pass' ? 'pass' : status === 'fail' || status === 'late' ? 'violation' : 'inconclusive';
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

/** Gives `act` a temporary folder that is removed even after kill -9, and a signal for Ctrl-C. */
async function guarded<Result>(runFolder: string, act: (work: string, signal: AbortSignal) => Promise<Result>): Promise<Result> {
  const work = join(runFolder, runFiles.work);
  const guard = await new Promise<{ done(ended: () => void): void }>((resolve, reject) =>
    startGuard({ runId: randomUUID(), runFolder, folders: [work] }, (error, started) => (started ? resolve(started) : reject(error))),
  );
  const abort = new AbortController();
  const signals = watchSignals(() => abort.abort());
  try {
    mkdirSync(work);
    return await act(work, abort.signal);
  } finally {
    removeInside(runFolder, work);
    await new Promise<void>((resolve) => guard.done(resolve));
    signals.close();
  }
}
