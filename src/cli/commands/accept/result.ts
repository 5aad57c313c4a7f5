/** Finds the result whose findings are to be accepted: a run, a search of `crash`, a campaign, or the shards of one. */
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { chooseCampaigns, describeLeftRuns, findCampaigns, mergeCampaigns } from '../../../campaign/index.ts';
import {
  badInput,
  type CampaignSummary,
  isJsonObject,
  orUndefined,
  plural,
  type RunSummary,
  type RunVerdict,
} from '../../../core/index.ts';
import { parseCommand, type StoredCommand } from '../../../report/index.ts';
import {
  findCampaignOrFailures,
  findRun,
  hasCampaigns,
  listRunFolders,
  newestCampaigns,
  openRun,
  parseRunName,
  runFiles,
  type StoredCampaign,
} from '../../../store/index.ts';
import { parsePlan } from '../../../suite/index.ts';
import { commandOfRun } from './stored-run.ts';

export interface Result extends Pick<CampaignSummary, 'outcome' | 'runs' | 'findings' | 'gate'> {
  /** For people. */
  readonly name: string;
  /** The command that ran it. Undefined if no run has ended. */
  readonly command: StoredCommand | undefined;
  /** What the result lacks, in sentences. */
  readonly gaps: readonly string[];
}

/** A run is looked for in so many of the newest campaigns, whose files may be long. */
const SEARCHED_CAMPAIGNS_MAX = 20;

/** Throws bad input if there is no such result. */
export function findResult(references: readonly string[], root: string): Result {
  const [reference, another] = references;
  if (reference === undefined) return findLatest(root);
  if (another !== undefined) return resultOfShards(findCampaigns(references), references.join(', '));
  const campaign = findCampaignOrFailures(reference);
  if (campaign !== undefined) return resultOfCampaign(campaign);
  const path = reference === 'latest' && !existsSync(reference) ? join(root, reference) : reference;
  if (isRunOrSearch(path)) return resultOfRun(realpathSync(path));
  if (basename(path) === runFiles.report && isRunOrSearch(dirname(path))) return resultOfRun(realpathSync(dirname(path)));
  const isFolder = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  if (isFolder && (hasCampaigns(path) || listRunFolders(path).length > 0)) return findLatest(path);
  return isFolder ? resultOfShards(findCampaigns([path]), path) : resultOfRun(findRun(root, reference));
}

/** The newest campaign, unless a command without one, like `shrink`, has made a run since. */
function findLatest(root: string): Result {
  const [campaign] = newestCampaigns(root, 1);
  const dir = listRunFolders(root).find((folder) => isRunOrSearch(folder.dir))?.dir;
  if (campaign === undefined) return resultOfRun(dir ?? findRun(root, 'latest'));
  if (dir !== undefined && isLaterRun(dir, campaign)) return resultOfRun(dir);
  const { shard, selection } = campaign.record;
  if (shard === undefined) return resultOfCampaign(campaign);
  const shards = findCampaigns([root]).filter(({ record }) => record.selection === selection);
  return resultOfShards(shards, root);
}

function isLaterRun(dir: string, campaign: StoredCampaign): boolean {
  const startedAt = parseRunName(basename(dir))?.startedAt.toISOString() ?? '';
  if (startedAt < campaign.record.startedAt || hasRun(campaign, dir)) return false;
  // A starved run that was repeated has a folder, but is not listed.
  return statSync(dir).mtimeMs > statSync(campaign.file).mtimeMs;
}

function hasRun(campaign: StoredCampaign, dir: string): boolean {
  const nameOf = (folder: string): string => join(basename(dirname(folder)), basename(folder));
  return campaign.readRuns().some((run) => run.dir !== undefined && nameOf(run.dir) === nameOf(dir));
}

function isRunOrSearch(dir: string): boolean {
  return existsSync(join(dir, runFiles.plan)) || existsSync(join(dir, runFiles.search));
}

function resultOfCampaign({ record, file, readRuns }: StoredCampaign): Result {
  const runs = readRuns();
  const { left, leftBecause, summary } = record;
  const gaps = summary.reasons ?? (left.length === 0 ? [] : [describeLeftRuns(left.length, leftBecause)]);
  return { ...summary, runs, name: relative('', file), command: commandOfCampaign(record.command, runs), gaps };
}

function resultOfShards(found: readonly StoredCampaign[], name: string): Result {
  const suites = [...new Set(found.map(({ record }) => record.suite))];
  if (suites.length > 1) {
    const message = `expected the results of one suite in ${name}, got ${suites.join(', ')}; name the file of each campaign (SUITE/TIME.campaign.json)`;
    throw badInput('several-suites', message);
  }
  const chosen = chooseCampaigns(found);
  const { summary, reasons } = mergeCampaigns(chosen);
  return { ...summary, name, command: commandOfCampaign(chosen.lineages[0]?.[0]?.record.command, summary.runs), gaps: reasons };
}

/** Without a stored command, that of the first failed run is taken. */
function commandOfCampaign(stored: string | undefined, runs: readonly RunSummary[]): StoredCommand | undefined {
  if (stored !== undefined) return parseCommand(stored);
  const run = runs.find(({ outcome }) => outcome === 'violation') ?? runs[0];
  return run && commandOfRun(run);
}

function resultOfRun(dir: string): Result {
  const name = relative('', dir) || '.';
  const run = readRun(dir);
  if (run === undefined)
    throw badInput('run-not-ended', 'expected a run with a verdict, got one that was killed or still goes on', { file: name });
  // The campaign only adds to what the run says, so one that cannot be read is no obstacle.
  const campaign = orUndefined(() => findCampaignOfRun(dir));
  const siblings = campaign?.readRuns() ?? [];
  const listed = siblings.find((each) => each.dir !== undefined && basename(each.dir) === basename(dir) && each.plan === run.plan);
  const own = { ...run, dir, reproduce: listed?.reproduce ?? run.reproduce };
  const otherCount = siblings.filter((each) => each !== listed && each.outcome === 'violation' && each.expected !== true).length;
  const others = `${plural(otherCount, 'other run')} of the campaign failed too; to accept all, name ${relative('', campaign?.file ?? '')}`;
  const { missedLimits = [] } = run;
  const outcome = missedLimits.length > 0 ? 'violation' : run.outcome;
  return { name, outcome, runs: [own], gate: missedLimits, command: commandOfRun(own), gaps: otherCount === 0 ? [] : [others] };
}

function findCampaignOfRun(dir: string): StoredCampaign | undefined {
  for (const campaign of newestCampaigns(dirname(dirname(dir)), SEARCHED_CAMPAIGNS_MAX)) if (hasRun(campaign, dir)) return campaign;
  return undefined;
}

function readRun(dir: string): (RunSummary & Pick<RunVerdict, 'missedLimits'>) | undefined {
  if (existsSync(join(dir, runFiles.plan))) return openRun(dir, parsePlan).verdict();
  const search = orUndefined((): unknown => JSON.parse(readFileSync(join(dir, runFiles.search), 'utf8')));
  return isJsonObject(search) && typeof search['reproduce'] === 'string' ? (search as unknown as RunSummary) : undefined;
}
