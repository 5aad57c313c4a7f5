import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { performance } from 'node:perf_hooks';
import {
  type CampaignRecord,
  type CampaignSummary,
  campaignFormat,
  defined,
  FaultlineError,
  type GatedEntry,
  orUndefined,
  type RunName,
  type RunSummary,
} from '../core/index.ts';
import { type CampaignDocument, collectCampaign, renderCampaign, withStories } from '../report/index.ts';
import { buildId, withStoriesOfRun } from '../run/index.ts';
import {
  campaignPageOf,
  freeCampaignPage,
  replaceCampaign,
  runFiles,
  type StoredCampaign,
  startBehind,
  writeCampaign,
  writeCampaignPage,
  writeFailures,
} from '../store/index.ts';
import type { SuiteEntry } from '../suite/index.ts';
import { describeLeftRuns } from './campaign-result.ts';

/** While all runs pass, the record is updated at most this often. */
const KEPT_EVERY_MS = 1000;
/** Updates take at most one part in this many of the time, because the record of many thousand runs is long. */
const KEPT_TIME_PARTS = 20;
const NOT_ENDED = 'it did not finish, or is still running';

/** What is known about a campaign before its first run. */
export interface CampaignIdentity
  extends Pick<
    CampaignRecord,
    'kind' | 'suite' | 'world' | 'shard' | 'part' | 'continues' | 'definition' | 'selection' | 'rerun' | 'command'
  > {
  readonly startedAt: Date;
  readonly gated: readonly GatedEntry[];
  /** The planned runs of this part, in order. */
  readonly planned: readonly RunName[];
  /** With a budget, further runs follow the planned ones. */
  readonly budgetMs?: number;
}

/** A hash of what is requested, equal for all shards and selections: the entries in full, how they are carried out, and the code. */
export function hashCampaignDefinition(entries: readonly SuiteEntry[], how: unknown): string {
  // The path of a baseline differs between machines.
  const portable = entries.map(({ gate, ...entry }) =>
    gate === undefined ? entry : { ...entry, gate: { ...gate, baseline: gate.baseline !== undefined } },
  );
  return shortJsonHash([buildId(), portable, how]);
}

/** A hash of all runs that a campaign selects, equal for all its shards. */
export function selectionOf(definition: string, selected: unknown): string {
  return shortJsonHash([definition, selected]);
}

/** Updates the record of a campaign that is still running. */
export interface CampaignKeeper {
  /** Absolute path of the record. */
  readonly file: string;
  /** Stores the runs so far. A run that did not pass is written at once, as long as that is quick. A failed write does not throw. */
  keep(runs: readonly RunSummary[], left: () => readonly RunName[]): void;
  /**
   * Writes the final record and returns the summary. If the results folder can no longer be written, the harness has failed; a proven
   * violation outranks that. `left`: planned runs that were not carried out.
   */
  close(summary: CampaignSummary, left: readonly RunName[], because: string | undefined): CampaignSummary;
}

/** Writes the record of a campaign for `merge`, `baseline` and `--last-failed`. The file exists before the first run begins. */
export function openCampaignRecord(root: string, identity: CampaignIdentity): CampaignKeeper {
  const { kind, suite, world, shard, part, continues, definition, selection, rerun, command, gated, planned } = identity;
  const startedAt = startBehind(root, suite, identity.startedAt);
  const record = (summary: CampaignSummary, left: readonly RunName[], because: string | undefined): CampaignRecord => ({
    format: campaignFormat,
    build: buildId(),
    kind,
    suite,
    startedAt: startedAt.toISOString(),
    ...defined({ world, shard, part, continues }),
    definition,
    selection,
    ...defined({ rerun, command }),
    ...(identity.budgetMs === undefined ? { entries: gated, plannedCount: planned.length } : asPlanned(gated, [...summary.runs, ...left])),
    left,
    ...(left.length === 0 || because === undefined ? {} : { leftBecause: because }),
    summary,
  });
  const soFar = (runs: readonly RunSummary[], left: readonly RunName[]): CampaignRecord =>
    record({ outcome: 'inconclusive', exitCode: 2, runs }, left, NOT_ENDED);
  const file = writeCampaign(root, soFar([], planned));
  let keptAtMs = performance.now();
  let tookMs = 0;

  return {
    file,
    keep(runs, left) {
      const beganAtMs = performance.now();
      const isFailure = runs.length > 0 && runs.at(-1)?.outcome !== 'pass';
      const pauseMs = tookMs * KEPT_TIME_PARTS;
      if (beganAtMs - keptAtMs < (isFailure ? pauseMs : Math.max(KEPT_EVERY_MS, pauseMs))) return;
      try {
        replaceCampaign(root, file, soFar(runs, left()));
      } catch (error) {
        // A failed write must not lose what is proven. If the problem lasts, `close` reports it.
        if (!(error instanceof FaultlineError)) throw error;
      }
      keptAtMs = performance.now();
      tookMs = keptAtMs - beganAtMs;
    },
    close(summary, left, because) {
      try {
        replaceCampaign(root, file, record(summary, left, because));
        return summary;
      } catch (error) {
        if (!(error instanceof FaultlineError)) throw error;
        return withError(summary, error);
      }
    },
  };
}

/**
 * Stores the failed runs of a campaign that has no record, for `faultline accept`, next to its page if it has one. If that fails, the folders of the runs can
 * still be accepted, so it does not throw.
 */
export function keepFailures(
  root: string,
  page: string | undefined,
  identity: Omit<CampaignIdentity, 'planned'>,
  summary: CampaignSummary,
): void {
  const { kind, suite, startedAt, definition, selection, command, gated } = identity;
  const runs = summary.runs.filter(({ outcome }) => outcome !== 'pass');
  const record: CampaignRecord = {
    format: campaignFormat,
    build: buildId(),
    kind,
    suite,
    startedAt: startedAt.toISOString(),
    definition,
    selection,
    ...defined({ command }),
    ...asPlanned(gated, runs),
    left: [],
    summary: { ...summary, runs },
  };
  orUndefined(() => writeFailures(page ?? freeCampaignPage(root, record), record));
}

/** The counts of a record in which exactly these runs were planned. */
function asPlanned(gated: readonly GatedEntry[], runs: readonly Partial<RunName>[]): Pick<CampaignRecord, 'entries' | 'plannedCount'> {
  const entries = gated.map((entry) => {
    const count = runs.filter(({ plan }) => plan === entry.name).length;
    return { ...entry, planned: { all: count, here: count } };
  });
  return { entries, plannedCount: runs.length };
}

function shortJsonHash(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 16);
}

/** Adds a failed write to the summary. The outcome becomes `broken` unless a violation is proven. */
function withError(summary: CampaignSummary, error: FaultlineError): CampaignSummary {
  const failure = { error: summary.error ?? { code: error.code, message: error.message } };
  return summary.outcome === 'violation'
    ? { ...summary, ...failure }
    : { ...summary, ...failure, outcome: 'broken', exitCode: error.exitCode };
}

/** Adds the stories of its findings, from the folders of its runs. */
export function toldCampaign<Document extends Pick<CampaignDocument, 'summary' | 'beyond'>>(document: Document): Document {
  return withStories(document, withStoriesOfRun);
}

/** Renders the page of a campaign for the path `file`. It links to the page of each run that is on this disk. */
export function renderCampaignPage(document: CampaignDocument, file: string): string {
  const from = dirname(resolve(file));
  const linkOf = ({ dir }: RunSummary): string | undefined => (dir === undefined ? undefined : linkTo(from, dir));
  return renderCampaign(collectCampaign({ ...toldCampaign(document), page: relative('', file) }, { linkOf }));
}

/**
 * Writes the page and returns the document with its path. If the page cannot be written, the harness has failed; a proven violation
 * outranks that.
 */
export function keepCampaignPage(document: CampaignDocument, file: string): CampaignDocument {
  try {
    writeCampaignPage(file, renderCampaignPage(document, file));
    return { ...document, page: relative('', file) };
  } catch (error) {
    if (!(error instanceof FaultlineError)) throw error;
    return { ...document, summary: withError(document.summary, error) };
  }
}

/** Rebuilds the page of a stored campaign, next to its file. Returns the path of the page. */
export function rebuildCampaignPage(campaign: StoredCampaign): string {
  const page = campaignPageOf(campaign.file);
  writeCampaignPage(page, renderCampaignPage(documentOf(campaign), page));
  return page;
}

/** The document as the campaign's command reported it. */
function documentOf({ record, readRuns }: StoredCampaign): CampaignDocument {
  const { suite, startedAt, entries, left, leftBecause } = record;
  const summary = { ...record.summary, runs: readRuns() };
  const missing = left.length === 0 ? [] : [describeLeftRuns(left.length, leftBecause)];
  return { suite, startedAt: new Date(startedAt), summary, entries, reasons: summary.reasons ?? missing };
}

/** A relative path, encoded for a URL: no character of a folder name can change where the link leads. */
function linkTo(from: string, dir: string): string | undefined {
  const report = join(resolve(dir), runFiles.report);
  if (/\p{Cs}/u.test(report) || !existsSync(report)) return undefined;
  return relative(from, report).split(sep).map(encodeURIComponent).join('/');
}
