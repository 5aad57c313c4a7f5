/** Finds the campaigns of results folders, and chooses those that count. */

import { existsSync, readdirSync, statSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { badInput, consecutiveRanges, type RunName } from '../core/index.ts';
import { groupBy } from '../report/index.ts';
import { hasCampaigns, readCampaigns, type StoredCampaign } from '../store/index.ts';

/**
 * Finds the campaigns of results folders. Each folder may also contain results folders (`NAME` or `NAME/results`), because CI systems put
 * the artifacts of each job into a folder of its own. Throws bad input for a folder without any campaign: missing results must not look
 * like a pass.
 */
export function findCampaigns(folders: readonly string[]): StoredCampaign[] {
  const found = new Map<string, StoredCampaign>();
  for (const folder of folders)
    for (const root of rootsOf(folder)) for (const campaign of readCampaigns(root)) found.set(campaign.file, campaign);
  return [...found.values()];
}

function rootsOf(folder: string): string[] {
  if (existsSync(folder) && !statSync(folder).isDirectory())
    throw badInput('nothing-to-merge', 'expected a results folder, with a campaign in it (SUITE/TIME.campaign.json), got a file', {
      file: folder,
    });
  const below = existsSync(folder) ? readdirSync(folder, { withFileTypes: true }).filter((entry) => entry.isDirectory()) : [];
  const candidates = below.flatMap(({ name }) => [join(folder, name), join(folder, name, 'results')]);
  const roots = [folder, ...candidates].filter((candidate) => hasCampaigns(candidate)).map((root) => resolve(root));
  if (roots.length > 0) return roots;
  const got = existsSync(folder) ? 'a folder without one, and without such folders in it' : 'no such folder';
  throw badInput('nothing-to-merge', `expected a results folder, with a campaign in it (SUITE/TIME.campaign.json), got ${got}`, {
    file: folder,
  });
}

export interface ChosenCampaigns {
  /** For each source (a shard, or a results folder) the campaigns that count together, oldest first. */
  readonly lineages: readonly (readonly StoredCampaign[])[];
  /** Descriptions of missing campaigns that are no shards. */
  readonly missing: readonly string[];
  readonly missingShards: readonly MissingShards[];
  /** Older campaigns of the same suite, which do not count. */
  readonly older: readonly StoredCampaign[];
}

/** Shards without any result. */
interface MissingShards {
  readonly suite: string;
  readonly indexes: readonly number[];
  readonly count: number;
  /** One of the shards that are there. */
  readonly other: StoredCampaign;
}

/**
 * Chooses for each suite the newest campaign and those that it continues: all its shards or, without shards, the campaign of each results
 * folder. Throws bad input if they are not parts of one campaign: shards with other seeds, another suite of the same name, another build,
 * or a part that ran after the suite had changed.
 */
export function chooseCampaigns(found: readonly StoredCampaign[]): ChosenCampaigns {
  const ordered = withoutCopies(found).sort((a, b) =>
    a.record.startedAt < b.record.startedAt ? 1 : a.record.startedAt > b.record.startedAt ? -1 : 0,
  );
  const lineages: StoredCampaign[][] = [];
  const missing: string[] = [];
  const missingShards: MissingShards[] = [];
  for (const suite of new Set(ordered.map(suiteOf))) {
    const all = ordered.filter((campaign) => suiteOf(campaign) === suite);
    const count = all[0]?.record.shard?.count;
    const ofCount = all.filter(({ record }) => record.shard?.count === count);
    const ofSuite = [...bySource(ofCount).values()].map((newestFirst) => lineageOf(newestFirst).reverse());
    for (const lineage of ofSuite) missing.push(...checkLineage(lineage));
    if (count !== undefined) missingShards.push(...checkShards(ofSuite, count));
    lineages.push(...ofSuite.sort((a, b) => (a[0]?.record.shard?.index ?? 0) - (b[0]?.record.shard?.index ?? 0)));
  }
  const chosen = lineages.flat();
  requireSame(chosen, ({ build }) => build, 'they are of different builds');
  const isChosen = new Set(chosen);
  return { lineages, missing, missingShards, older: ordered.filter((campaign) => !isChosen.has(campaign)) };
}

function suiteOf({ record }: StoredCampaign): string {
  return `${record.kind} ${record.suite}`;
}

/** Groups campaigns by shard, or else by results folder. */
function bySource(campaigns: readonly StoredCampaign[]): Map<string, StoredCampaign[]> {
  return groupBy(campaigns, ({ record, root }) => (record.shard === undefined ? root : String(record.shard.index)));
}

function nameCampaign({ record: { suite, shard } }: StoredCampaign): string {
  return nameShards(suite, shard === undefined ? [] : [shard.index], shard?.count ?? 1);
}

function checkLineage(lineage: readonly StoredCampaign[]): string[] {
  requireSame(
    lineage,
    ({ definition }) => definition,
    'the suite, the options or Faultline changed in between: run the whole suite again, or use another results folder for another campaign (--results)',
  );
  const [oldest] = lineage;
  return oldest?.record.continues === true ? [`${nameCampaign(oldest)}: the campaign that --last-failed continued`] : [];
}

function checkShards(lineages: readonly (readonly StoredCampaign[])[], count: number): MissingShards[] {
  const [other] = lineages.flat();
  const begun = lineages.flatMap((lineage) => lineage.filter(({ record }) => record.continues !== true));
  const hint = 'give each campaign a results folder of its own (--results), or delete the files of the old one';
  requireSame(lineages.flat(), ({ definition }) => definition, `the suite or the options differ: ${hint}`);
  requireSame(begun, ({ selection }) => selection, `they select different runs: ${hint}`);
  const there = new Set(lineages.map(([first]) => first?.record.shard?.index));
  const indexes = Array.from({ length: count }, (_, i) => i + 1).filter((index) => !there.has(index));
  return other === undefined || indexes.length === 0 ? [] : [{ suite: other.record.suite, indexes, count, other }];
}

/** `nightly`, `nightly: shard 3/5`, `nightly: shards 3, 17-19 of 40`. */
export function nameShards(suite: string, indexes: readonly number[], count: number): string {
  const [first, ...others] = indexes;
  if (first === undefined) return suite;
  return others.length === 0
    ? `${suite}: shard ${first}/${count}`
    : `${suite}: shards ${formatIndexRanges(indexes).replaceAll(',', ', ')} of ${count}`;
}

/** `3,17-19`: the format of Slurm and of FAULTLINE_SHARDS. */
export function formatIndexRanges(indexes: readonly number[]): string {
  return consecutiveRanges(indexes)
    .map(([from, to]) => (from === to ? `${from}` : `${from}-${to}`))
    .join();
}

function requireSame(campaigns: readonly StoredCampaign[], of: (record: StoredCampaign['record']) => string, why: string): void {
  const [first] = campaigns;
  const other = campaigns.find(({ record }) => first !== undefined && of(record) !== of(first.record));
  if (first === undefined || other === undefined) return;
  const builds = other.record.build === first.record.build ? '' : ` (builds ${first.record.build} and ${other.record.build})`;
  throw badInput(
    'merge-mismatch',
    `expected parts of one campaign, got parts of two: ${first.file} and ${other.file} do not belong together, ${why}${builds}`,
    { file: other.file },
  );
}

/** Counts copies once: CI systems easily pass the same folder twice. Throws bad input if two files claim to be one campaign but differ. */
function withoutCopies(found: readonly StoredCampaign[]): StoredCampaign[] {
  const known = new Map<string, StoredCampaign>();
  for (const campaign of found) {
    const { kind, suite, startedAt, shard, selection, part, continues } = campaign.record;
    const key = JSON.stringify([kind, suite, startedAt, shard?.index, shard?.count, selection, part, continues]);
    const other = known.get(key);
    if (other === undefined) known.set(key, campaign);
    else if (!isDeepStrictEqual(withRelativePaths(other), withRelativePaths(campaign)))
      throw badInput(
        'campaign-altered',
        `expected ${other.file} and this file to be equal, since both describe one campaign; they differ`,
        { file: campaign.file },
      );
  }
  return [...known.values()];
}

/** The record with paths relative to its results folder, so that copies in different places are equal. */
function withRelativePaths({ record, root, readRuns }: StoredCampaign): unknown {
  const runs = readRuns().map((run) => (run.dir === undefined ? run : { ...run, dir: relative(root, run.dir) }));
  return { ...record, summary: { ...record.summary, runs } };
}

/**
 * Returns those campaigns of one suite and one source (newest first) that count: back to the newest that ran the whole suite. One that ran a
 * part (`--grep`) replaces only older ones of the same part; one that continues others (`--last-failed`) replaces none. So a run that
 * failed, or never ran, is not forgotten because something else ran later. Of `sim`, all attempts at the same seeds count, because each gives
 * the same results.
 */
export function lineageOf(newestFirst: readonly StoredCampaign[]): StoredCampaign[] {
  const [newest] = newestFirst;
  if (newest?.record.kind === 'sim') return newestFirst.filter(({ record }) => record.selection === newest.record.selection);
  const counting: StoredCampaign[] = [];
  const parts = new Set<string>();
  for (const campaign of newestFirst) {
    const { part, continues } = campaign.record;
    if (continues === true) counting.push(campaign);
    else if (part === undefined) return [...counting, campaign];
    else if (!parts.has(part)) {
      parts.add(part);
      counting.push(campaign);
    }
  }
  return counting;
}

/**
 * The runs that campaigns of one suite (newest first) have not shown to pass: the newest attempt did not pass, or the run was planned but
 * never carried out. If a limit of an entry failed or could not be measured, all runs of the entry are included, because the
 * limit may need any of them.
 */
export function outstandingRuns(newestFirst: readonly StoredCampaign[]): RunName[] {
  const states = new Map<string, { readonly name: RunName; readonly isOpen: boolean }>();
  for (const { record, readRuns } of [...newestFirst].reverse()) {
    const { gate = [] } = record.summary;
    const short = new Set(
      gate.flatMap(({ state, entry }) => ((state === 'failed' || state === 'unmeasured') && entry !== undefined ? [entry] : [])),
    );
    const attempts = [
      ...readRuns().map(({ plan = '', seed, outcome, expected }) => ({
        name: { plan, seed },
        isOpen: (outcome !== 'pass' && expected !== true) || short.has(plan),
      })),
      ...record.left.map((name) => ({ name, isOpen: true })),
    ];
    // A seed that was run several times is open if one of its runs is.
    const open = new Set(attempts.filter(({ isOpen }) => isOpen).map(({ name }) => runKey(name)));
    for (const { name } of attempts) states.set(runKey(name), { name, isOpen: open.has(runKey(name)) });
  }
  return [...states.values()].flatMap(({ name, isOpen }) => (isOpen ? [name] : []));
}

export function runKey({ plan, seed }: RunName): string {
  return `${plan} seed ${seed}`;
}
