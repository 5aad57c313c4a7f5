import { randomUUID } from 'node:crypto';
import { type Dirent, existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, rmSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { badInput, type CampaignRecord, type CampaignSummary, errorCode, messageOf, type RunSummary } from '../core/index.ts';
import { parseCampaign } from '../formats/index.ts';
import { noteInput } from '../outputs/index.ts';
import { createAtomically, orUnwritable, parseRunName, writeAtomically } from './files.ts';

/**
 * Campaign files are in the folder with the suite's name, like the runs of a suite with one entry. They are not hidden, because CI systems
 * do not keep hidden files.
 */
const ending = '.campaign.json';
/** The campaign's page, next to its file; `sim` may write a page without a file. */
const pageEnding = '.campaign.html';
/**
 * In place of a file, `sim` writes its failed runs, in the same format. `merge` must not read them, because a later
 * campaign that passed leaves nothing.
 */
const failuresEnding = '.failures.json';
/** Maximum number of campaigns of one suite that end in the same millisecond. */
const SUFFIX_MAX = 1000;

/**
 * A campaign's file without its runs. Campaigns that belong together may have a million of them, so they are read when they are needed, one
 * campaign at a time.
 */
export interface StoredCampaign {
  readonly record: Omit<CampaignRecord, 'summary'> & { readonly summary: Omit<CampaignSummary, 'runs'> };
  /** Absolute path. */
  readonly file: string;
  /** Absolute path of the results folder that contains the file. */
  readonly root: string;
  /** Reads the runs. Throws like `readCampaigns` if the file was changed or removed meanwhile. */
  readRuns(): readonly RunSummary[];
}

/** Writes the record of a campaign to `<root>/<suite>/` and returns the file. Paths of run folders become relative to `root`. */
export function writeCampaign(root: string, record: CampaignRecord): string {
  const text = serializeCampaign(root, record);
  // Another process may take a name after it was found free.
  for (let attempt = 1; ; attempt += 1) {
    const file = campaignFile(root, record, attempt);
    if (orUnwritable(file, () => createAtomically(file, text))) return file;
  }
}

/**
 * The start time of a new campaign, for its name and its record. It is later than that of every existing campaign of the suite, even if the
 * clock went back, because the newest campaign is the one that counts.
 */
export function startBehind(root: string, suite: string, startedAt: Date): Date {
  const newestMs = namesIn(join(resolve(root), suite)).reduce((latest, { name }) => Math.max(latest, parseCampaignStartMs(name) ?? 0), 0);
  return newestMs < startedAt.getTime() ? startedAt : new Date(newestMs + 1);
}

/** The start time in the name of a campaign's file or page. */
function parseCampaignStartMs(name: string): number | undefined {
  if (!name.endsWith(ending) && !name.endsWith(pageEnding)) return undefined;
  const [time] = /^\d{8}T\d{6}\.\d{3}Z/.exec(name) ?? [];
  return time === undefined ? undefined : parseRunName(`${time}-0`)?.startedAt.getTime();
}

/** Rewrites a campaign's file, even if the file or its folder was deleted meanwhile. */
export function replaceCampaign(root: string, file: string, record: CampaignRecord): void {
  orUnwritable(dirname(file), () => mkdirSync(dirname(file), { recursive: true }));
  orUnwritable(file, () => writeAtomically(file, serializeCampaign(root, record)));
}

function serializeCampaign(root: string, record: CampaignRecord): string {
  const runs = record.summary.runs.map((run) => withDir(run, (dir) => relative(resolve(root), resolve(dir))));
  return `${JSON.stringify({ ...record, summary: { ...record.summary, runs } })}\n`;
}

/** The page that belongs to a campaign's file. */
export function campaignPageOf(file: string): string {
  return file.slice(0, -ending.length) + pageEnding;
}

/** A free path for the page of a campaign that has no file. */
export function freeCampaignPage(root: string, campaign: Pick<CampaignRecord, 'suite' | 'startedAt'>): string {
  return campaignPageOf(campaignFile(root, campaign));
}

/** Writes a page completely, or not at all. */
export function writeCampaignPage(file: string, html: string): void {
  orUnwritable(file, () => {
    mkdirSync(dirname(file), { recursive: true });
    writeAtomically(file, html);
  });
}

/** Writes the failed runs of a campaign that has no file. `page`: the path of its page, which need not exist. */
export function writeFailures(page: string, record: CampaignRecord): void {
  writeAtomically(failuresOf(page), serializeCampaign(dirname(dirname(page)), record));
}

function failuresOf(page: string): string {
  return page.slice(0, -pageEnding.length) + failuresEnding;
}

/** Like `findCampaign`, and also finds the failed runs of `sim`, by their file or their page. */
export function findCampaignOrFailures(reference: string): StoredCampaign | undefined {
  const file = resolve(reference.endsWith(pageEnding) ? failuresOf(reference) : reference);
  return file.endsWith(failuresEnding) && existsSync(file) ? readCampaign(file, dirname(dirname(file))) : findCampaign(reference);
}

/** The newest campaigns, with the failed runs of `sim`. Each is read when it is needed. */
export function* newestCampaigns(root: string, count: number): Generator<StoredCampaign> {
  const files = [...filesIn(root), ...filesIn(root, failuresEnding)].sort((a, b) => (basename(a) < basename(b) ? 1 : -1));
  for (const file of files.slice(0, count)) yield readCampaign(file, resolve(root));
}

/** The campaign pages in a results folder, with the suite's name and the file name, newest first. */
export function listCampaignPages(root: string): { readonly suite: string; readonly name: string }[] {
  return filesIn(root, pageEnding)
    .map((file) => ({ suite: basename(dirname(file)), name: basename(file) }))
    .sort((a, b) => (a.name < b.name ? 1 : a.name > b.name ? -1 : a.suite < b.suite ? -1 : 1));
}

/** The files of the campaigns that have no page, like those of a single run, newest first. */
export function listCampaignsWithoutPage(root: string): string[] {
  const pages = new Set(filesIn(root, pageEnding));
  return filesIn(root)
    .filter((file) => !pages.has(campaignPageOf(file)))
    .sort((a, b) => (basename(a) < basename(b) ? 1 : -1));
}

/** Finds a campaign by the path of its file or its page; undefined for any other path. */
export function findCampaign(reference: string): StoredCampaign | undefined {
  const isPage = reference.endsWith(pageEnding);
  if (!isPage && !reference.endsWith(ending)) return undefined;
  const file = resolve(isPage ? reference.slice(0, -pageEnding.length) + ending : reference);
  if (!existsSync(file))
    throw badInput('campaign-not-found', 'Expected the file of a campaign (SUITE/TIME.campaign.json), got none of that name.', { file });
  return readCampaign(file, dirname(dirname(file)));
}

/** The campaigns of a results folder, newest first. Throws for a file of another format, because skipping the file would lose its runs. */
export function readCampaigns(root: string): StoredCampaign[] {
  return filesIn(root)
    .map((file) => readCampaign(file, resolve(root)))
    .sort((a, b) =>
      a.record.startedAt < b.record.startedAt ? 1 : a.record.startedAt > b.record.startedAt ? -1 : a.file < b.file ? 1 : -1,
    );
}

/** Removes all campaigns but the newest `keep`, and folders that become empty. The others may name runs that no longer exist. */
export function cleanCampaigns(root: string, keep: number): void {
  // The names of ours begin with the time. A page belongs to a campaign file, or to a campaign that wrote only a page.
  const pages = filesIn(root, pageEnding);
  const ofFailures = filesIn(root, failuresEnding).map((file) => file.slice(0, -failuresEnding.length) + pageEnding);
  const files = [...new Set([...filesIn(root).map(campaignPageOf), ...pages, ...ofFailures])];
  const ours = files.filter((file) => parseCampaignStartMs(basename(file)) !== undefined);
  const byTime = ours.sort((a, b) => (basename(a) < basename(b) ? 1 : -1));
  for (const file of byTime.slice(keep)) {
    rmSync(file, { force: true });
    rmSync(file.slice(0, -pageEnding.length) + ending, { force: true });
    rmSync(failuresOf(file), { force: true });
    if (namesIn(dirname(file)).length === 0) rmdirSync(dirname(file));
  }
}

/** Whether a folder is a results folder with campaigns. */
export function hasCampaigns(root: string): boolean {
  return filesIn(root).length > 0;
}

/** Does not follow links. */
function filesIn(root: string, nameEnding: string = ending): string[] {
  const folders = namesIn(resolve(root)).filter((entry) => entry.isDirectory());
  return folders.flatMap(({ name }) => {
    const folder = join(resolve(root), name);
    return namesIn(folder).flatMap((entry) => (entry.isFile() && entry.name.endsWith(nameEnding) ? [join(folder, entry.name)] : []));
  });
}

function namesIn(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch (error) {
    // An unreadable folder may hold campaigns: skipping it would lose their runs.
    if (errorCode(error) === 'ENOENT' || errorCode(error) === 'ENOTDIR') return [];
    const why = messageOf(error);
    throw badInput('results-unreadable', `Expected a folder of results that can be read, got: ${why}`, { file: folder });
  }
}

function readCampaign(file: string, root: string): StoredCampaign {
  const {
    summary: { runs: _, ...summary },
    ...record
  } = readRecord(file);
  return {
    record: { ...record, summary },
    file,
    root,
    readRuns: () => readRecord(file).summary.runs.map((run) => withDir(run, (dir) => resolve(root, dir))),
  };
}

function readRecord(file: string): CampaignRecord {
  noteInput(file);
  let value: unknown;
  try {
    value = JSON.parse(readFileSync(file, 'utf8'));
  } catch (error) {
    throw badInput(
      'campaign-malformed',
      `Expected a campaign as JSON, got: ${messageOf(error)}. If you delete the file, its runs are missing, and can be run again`,
      {
        file,
      },
    );
  }
  return parseCampaign(value, file);
}

function campaignFile(
  root: string,
  { suite, startedAt, shard }: Pick<CampaignRecord, 'suite' | 'startedAt' | 'shard'>,
  firstSuffix = 1,
): string {
  const folder = join(resolve(root), suite);
  orUnwritable(folder, () => mkdirSync(folder, { recursive: true }));
  return freeName(
    folder,
    `${startedAt.replace(/[-:]/g, '')}${shard === undefined ? '' : `-shard-${shard.index}-of-${shard.count}`}`,
    firstSuffix,
  );
}

function freeName(folder: string, name: string, firstSuffix: number): string {
  for (let suffix = firstSuffix; suffix <= SUFFIX_MAX; suffix += 1) {
    const file = join(folder, `${name}${suffix === 1 ? '' : `-${suffix}`}${ending}`);
    if (!existsSync(file) && !existsSync(campaignPageOf(file))) return file;
  }
  return join(folder, `${name}-${randomUUID()}${ending}`);
}

function withDir(run: RunSummary, change: (dir: string) => string): RunSummary {
  return run.dir === undefined ? run : { ...run, dir: change(run.dir) };
}
