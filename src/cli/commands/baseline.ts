import { Command } from 'commander';
import { baselineOf, chooseCampaigns, findCampaigns, requireReplaceableBaseline, writeBaseline } from '../../campaign/index.ts';
import { type BaselineFigures, badInput, type RunSummary, type WorldName } from '../../core/index.ts';
import { plural } from '../../report/index.ts';
import { buildId } from '../../run/index.ts';
import type { StoredCampaign } from '../../store/index.ts';
import { standardOutput } from '../ending.ts';
import { resultsOption } from '../options/options.ts';

/** `faultline baseline`: stores the measurements of the last campaign, for `gate.baseline` to compare with. */
export function baselineCommand(): Command {
  return new Command('baseline')
    .argument('<file>', 'the baseline to write or replace')
    .argument('[folder...]', 'results folders of `faultline run`; default: --results')
    .option('--suite <name>', 'use only the campaign of this suite')
    .addOption(resultsOption())
    .addHelpText(
      'after',
      `
For each entry of the suite, the file contains figures of the runs that passed: p99 latency, recovery time, downtime, successful operations, and
availability during faults. Measure several runs: faultline run nightly.yaml --repeat 5, then faultline baseline baseline.json.`,
    )
    .action((file: string, folders: string[], flags: { readonly suite?: string; readonly results: string }) => {
      process.exitCode = store(file, folders.length === 0 ? [flags.results] : folders, flags.suite);
    });
}

function store(file: string, folders: readonly string[], suite: string | undefined): number {
  requireReplaceableBaseline(file);
  const found = findCampaigns(folders).filter(({ record }) => suite === undefined || record.suite === suite);
  const { lineages } = chooseCampaigns(asLastRun(found));
  const runs = lineages.flat().flatMap((campaign) => campaign.readRuns());
  const passed = runs.filter(({ outcome, figures }) => outcome === 'pass' && figures !== undefined);
  const names = [...new Set(passed.map(({ plan = '' }) => plan))];
  const gated = lineages
    .flat()
    .flatMap(({ record }) => record.entries.map(({ name, world = record.world, planHash }) => ({ name, world, planHash })));
  const entries = Object.fromEntries(
    names.flatMap((name) =>
      baselineEntry(
        name,
        passed,
        gated.find((entry) => entry.name === name),
      ),
    ),
  );
  if (names.length === 0)
    throw badInput(
      'no-baseline',
      `expected runs that passed${suite === undefined ? '' : ` of ${suite}`} in ${folders.join(', ')}, got none of ${plural(runs.length, 'run')}`,
    );
  writeBaseline(file, entries, buildId());
  const left = runs.length - passed.length;
  standardOutput.write(
    `${file}: ${plural(names.length, 'entry', 'entries')} from ${plural(passed.length, 'run')}${left === 0 ? '' : `; ${plural(left, 'run')} that did not pass ${left === 1 ? 'is' : 'are'} left out`}\n`,
  );
  return 0;
}

/** Leaves out campaigns from before the last change of the suite, the options or Faultline: a baseline describes the current state. */
function asLastRun(found: readonly StoredCampaign[]): StoredCampaign[] {
  const newest = (campaigns: readonly StoredCampaign[]): StoredCampaign | undefined =>
    campaigns.reduce<StoredCampaign | undefined>(
      (last, each) => (last === undefined || each.record.startedAt > last.record.startedAt ? each : last),
      undefined,
    );
  const build = newest(found)?.record.build;
  return found.filter(({ record }) => {
    const last = newest(found.filter((other) => other.record.suite === record.suite && other.record.kind === record.kind));
    return record.build === build && record.definition === last?.record.definition;
  });
}

interface MeasuredEntry {
  readonly world?: WorldName | undefined;
  readonly planHash?: string | undefined;
}

function baselineEntry(
  name: string,
  passed: readonly RunSummary[],
  { world = 'local', planHash }: MeasuredEntry = {},
): (readonly [string, BaselineFigures])[] {
  const ofEntry = passed.filter(({ plan }) => plan === name);
  // Only simulated runs have a digest.
  const figures = baselineOf(ofEntry, ofEntry.some(({ digest }) => digest !== undefined) ? 'simulated' : world, planHash);
  return figures === undefined ? [] : [[name, figures]];
}
