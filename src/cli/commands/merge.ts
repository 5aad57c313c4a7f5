import { join } from 'node:path';
import { Command } from 'commander';
import { chooseCampaigns, findCampaigns, keepCampaignPage, mergeCampaigns, toldCampaign } from '../../campaign/index.ts';
import { badInput } from '../../core/index.ts';
import { requireReplaceable } from '../../outputs/index.ts';
import { type CampaignDocument, campaignPageKind } from '../../report/index.ts';
import {
  campaignReporters,
  emitCampaign,
  openBrowser,
  parseReporters,
  reporterOption,
  textsOfRuns,
  verboseOption,
} from '../output/reporters.ts';

/** `faultline merge`: one verdict over the shards of a campaign, or over several campaigns. */
export function mergeCommand(): Command {
  return new Command('merge')
    .argument('<folder...>', 'results folders, or a folder that contains them')
    .option('--output <folder>', 'write a page with all runs (index.html) to this folder')
    .option('--open', 'open that page in a browser')
    .addOption(reporterOption())
    .addOption(verboseOption())
    .addHelpText(
      'after',
      `
Uses the newest campaign of each suite with all its shards, and its later parts (--grep, --last-failed). Also checks the limits of the gate
that need all shards. If a shard is missing, or planned runs were never carried out (--bail, an interrupt, a kill), the result is
inconclusive (2), and the command that runs what is missing is printed. Shards of different campaigns are refused (254).

  faultline run nightly.yaml --shard 1/3 --results shard-1
  faultline merge shard-1 shard-2 shard-3 --output merged --reporter text,junit=junit.xml`,
    )
    .action(async (folders: string[], flags: MergeFlags) => {
      process.exitCode = await merge(folders, flags);
    });
}

const OLDER_SHOWN_MAX = 5;

interface MergeFlags {
  readonly reporter: string[];
  readonly output?: string;
  readonly open?: boolean;
  readonly verbose?: boolean;
}

async function merge(folders: readonly string[], { reporter, output, open, verbose }: MergeFlags): Promise<number> {
  const reporters = parseReporters(reporter, campaignReporters);
  const page = output === undefined ? reporters.find(({ name }) => name === 'html')?.file : join(output, 'index.html');
  if (open === true && page === undefined)
    throw badInput('nothing-to-open', 'merge: --open opens the page that --output writes; add --output');
  if (output !== undefined && page !== undefined) requireReplaceable(page, campaignPageKind, 'name another folder with --output');
  const chosen = chooseCampaigns(findCampaigns(folders));
  for (const { file, record } of chosen.older.slice(0, OLDER_SHOWN_MAX))
    process.stderr.write(`faultline: ${file} (${record.summary.outcome}) is older, and is ignored\n`);
  if (chosen.older.length > OLDER_SHOWN_MAX)
    process.stderr.write(`faultline: ${chosen.older.length - OLDER_SHOWN_MAX} more campaigns are older, and are ignored\n`);
  const merged: CampaignDocument = toldCampaign(mergeCampaigns(chosen));
  const document = output === undefined || page === undefined ? merged : keepCampaignPage(merged, page);
  const exitCode = emitCampaign(reporters, document, textsOfRuns(document, verbose));
  if (open === true && page !== undefined) await openBrowser(page);
  return exitCode;
}
