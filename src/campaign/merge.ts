/** Checks campaigns that ran separately (shards of one campaign, or several campaigns) as one. */

import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import {
  addTo,
  badInput,
  type CampaignSummary,
  defined,
  exitCodes,
  type GatedEntry,
  type GateResult,
  type Outcome,
  orUndefined,
  type RunName,
  type RunSummary,
  worstOutcome,
} from '../core/index.ts';
import { describeLimit, groupBy, plural, quote, RunList, type RunsBeyond } from '../report/index.ts';
import { summarize, withCurrentNextSteps } from '../run/index.ts';
import { readVerdict, runFiles, type StoredCampaign } from '../store/index.ts';
import { type ChosenCampaigns, formatIndexRanges, nameShards, runKey } from './choose-campaigns.ts';
import { checkCampaign, Gate, type GatedOutcome } from './gate/index.ts';
import { CampaignTally, rulesOfSim } from './tally.ts';

export interface MergedCampaign {
  readonly suite: string;
  readonly startedAt: Date;
  readonly summary: CampaignSummary;
  readonly reasons: readonly string[];
  readonly entries: readonly GatedEntry[];
  readonly beyond: RunsBeyond;
  /** The commands that run the missing shards, and those that left runs out. */
  readonly rerun: readonly string[];
}

/**
 * One verdict over all runs, as if one command had carried them out. Gates, and vacuous seeds of `sim`, are evaluated again over all runs.
 * The result is inconclusive if a shard is missing, if a planned run was not carried out, or if a run's own verdict differs from its
 * campaign's file.
 */
export function mergeCampaigns({ lineages, missing, missingShards }: ChosenCampaigns): MergedCampaign {
  const campaigns = lineages.flat();
  const entries = mergePlannedEntries(lineages);
  const gate = new Gate(entries);
  const runs = new RunList();
  const outcomes = new Set<Outcome>();
  const tally = new CampaignTally(rulesOfSim);
  const reasons = missing.map((what) => `${what} is missing: its runs are not checked`);
  const open: OpenShards[] = [...missingShards];
  const errors: NonNullable<CampaignSummary['error']>[] = [];
  const seen = new Set<string>();
  // One lineage after the other is read, so that memory use depends on the largest shard, not on their number.
  for (const lineage of lineages) {
    const combined = combineLineage(lineage);
    for (const { expected: _expected, ...recorded } of combined.runs) {
      if (recorded.dir !== undefined && seen.has(recorded.dir)) throw ranTwice(recorded.dir);
      if (recorded.dir !== undefined) seen.add(recorded.dir);
      const { run, disagreement } = compareWithVerdict(recorded, lineage[0]?.record.kind === 'sim' ? comparedOfSeeds : compared);
      if (disagreement !== undefined) reasons.push(disagreement);
      const checked = gate.add(withCurrentNextSteps(run));
      runs.add(checked.run);
      if (lineage[0]?.record.kind === 'run') outcomes.add(checked.outcome);
      else tally.add(checked, { code: 'harness-failed', message: run.headline ?? run.note ?? 'the harness failed' });
    }
    reasons.push(...combined.reasons);
    open.push(...combined.left);
    errors.push(...combined.errors);
  }
  reasons.unshift(...describeOpen(open));
  if (runs.runs.length === 0 && reasons.length === 0) reasons.push('there are no runs: nothing is checked');
  if (reasons.length === 0) reasons.push(...gate.describeAllSkipped());
  const ofSeeds = tally.result(0);
  if (tally.seedCount > 0) outcomes.add(ofSeeds.outcome);
  if (reasons.length > 0) outcomes.add('inconclusive');
  const [error] = errors;
  if (error !== undefined) outcomes.add('broken');
  const result = withoutDeferred(checkCampaign(gate, outcomes), reasons);
  return {
    suite: [...new Set(campaigns.map(({ record }) => record.suite))].join(', '),
    startedAt: new Date(campaigns.reduce((first, { record }) => (record.startedAt < first ? record.startedAt : first), '9999')),
    summary: { ...result, runs: runs.runs, ...mergeParts(campaigns), ...defined({ error }) },
    reasons: [...reasons, ...ofSeeds.reasons, ...gate.describeOpenGoals()],
    entries,
    beyond: runs.beyond,
    rerun: commandsFor(open),
  };
}

/** Shards of one suite whose runs did not all take place. */
interface OpenShards {
  readonly suite: string;
  /** Empty for a campaign without shards. */
  readonly indexes: readonly number[];
  readonly count: number;
  /** One of the suite's campaigns. */
  readonly other: StoredCampaign;
  /** Absent for missing shards. */
  readonly left?: { readonly runCount: number; readonly because: string };
}

/** One sentence for all shards of a suite that are missing, or left runs out for the same reason. */
function describeOpen(open: readonly OpenShards[]): string[] {
  return [...groupBy(open, ({ suite, left }) => JSON.stringify([suite, left?.because])).values()].flatMap((same) => {
    const [first] = same;
    if (first === undefined) return [];
    const indexes = same.flatMap((each) => each.indexes).sort((a, b) => a - b);
    const name = nameShards(first.suite, indexes, first.count);
    if (first.left === undefined) return `${name} ${indexes.length === 1 ? 'is missing: its' : 'are missing: their'} runs are not checked`;
    const runCount = same.reduce((sum, { left }) => sum + (left?.runCount ?? 0), 0);
    return `${name} left ${plural(runCount, 'run')} out${first.left.because}`;
  });
}

/**
 * For each suite, the command that runs its open shards. The results go to a folder that was merged, so that they are found there. A shard
 * that stopped at a violation would do so again.
 */
function commandsFor(open: readonly OpenShards[]): string[] {
  const unfinished = open.filter(({ left, other }) => left === undefined || other.record.summary.outcome !== 'violation');
  return [...groupBy(unfinished, ({ suite, other }) => `${other.record.kind} ${suite}`).values()].flatMap((same) => {
    const indexes = [...new Set(same.flatMap((each) => each.indexes))].sort((a, b) => a - b);
    const [first] = same;
    const template = first?.other.record.rerun;
    if (first === undefined || template === undefined || indexes.length === 0) return [];
    const isLoop = template.includes('{shard}') && indexes.length > 1;
    const command = template
      .replaceAll('{shards}', formatIndexRanges(indexes))
      .replaceAll('{missing}', String(indexes.length))
      .replaceAll('{count}', String(first.count))
      .replaceAll('{shard}', isLoop ? '$i' : String(indexes[0]))
      // A function, because `$` has a meaning in a replacement string.
      .replaceAll('{results}', () => quote(relative('', first.other.root) || '.'));
    return isLoop ? `for i in ${indexes.join(' ')}; do ${command}; done` : command;
  });
}

/** A limit that the shards deferred, and that cannot be evaluated here either, makes a pass inconclusive. */
function withoutDeferred(result: GatedOutcome, reasons: string[]): GatedOutcome {
  const deferred = result.gate?.find(({ state }) => state === 'deferred');
  if (deferred === undefined || result.outcome !== 'pass') return result;
  reasons.push(`${describeLimit(deferred)}: not all of its runs are here`);
  return { ...result, outcome: 'inconclusive', exitCode: exitCodes.inconclusive };
}

/** The error of a failed harness, unless the run in which it failed was carried out again since. `own`: the runs of its campaign; `merged`: those that count. */
function remainingError(
  { error }: Pick<CampaignSummary, 'error'>,
  own: readonly RunSummary[],
  merged: readonly RunSummary[],
): CampaignSummary['error'] {
  if (error === undefined) return undefined;
  const broken = own.filter(({ outcome }) => outcome === 'broken');
  const isOfRun = broken.length > 0;
  return isOfRun &&
    !broken.some(({ dir, seed, plan }) =>
      merged.some((run) => run.outcome === 'broken' && run.dir === dir && run.seed === seed && run.plan === plan),
    )
    ? undefined
    : error;
}

/** Set only if every campaign ran a part. Otherwise the result covers the whole suite, and no part is named. */
function mergeParts(campaigns: readonly StoredCampaign[]): Pick<CampaignSummary, 'part'> {
  const begun = campaigns.filter(({ record }) => record.continues !== true);
  const parts = begun.flatMap(({ record: { part } }) => part ?? []);
  return parts.length === 0 || parts.length < begun.length ? {} : { part: [...new Set(parts)].join('; ') };
}

function ranTwice(dir: string): Error {
  return badInput('campaign-altered', `expected each run in one campaign, got ${dir} in two`);
}

/** The planned runs of each entry, over all parts. An entry that several campaigns ran counts as one. */
function mergePlannedEntries(lineages: readonly (readonly StoredCampaign[])[]): GatedEntry[] {
  const entries = new Map<string, GatedEntry>();
  for (const { record, file, isAddition } of lineages.flatMap(withAdditions))
    for (const { planned, ...demanded } of record.entries) {
      const known = entries.get(demanded.name);
      // Otherwise the expectation of one would excuse the violation of the other.
      if (known !== undefined && demandsOf(known) !== demandsOf(demanded))
        throw badInput(
          'merge-mismatch',
          `expected the entry "${demanded.name}" to be the same in all campaigns, got one whose expectations or limits differ; merge these campaigns separately`,
          { file },
        );
      const { all, here } = known?.planned ?? { all: 0, here: 0 };
      // An addition plans no new runs. All shards have the same total.
      const total = isAddition ? all : record.shard === undefined ? all + planned.all : Math.max(all, planned.all);
      entries.set(demanded.name, { ...demanded, planned: { all: total, here: isAddition ? here : here + planned.here } });
    }
  return [...entries.values()];
}

/** Marks campaigns that only repeat runs of the lineage: those of `--last-failed`, and further attempts at the same seeds of `sim`. */
function withAdditions(lineage: readonly StoredCampaign[]): (StoredCampaign & { readonly isAddition: boolean })[] {
  return lineage.map((campaign, i) => ({
    ...campaign,
    isAddition: campaign.record.continues === true || (i > 0 && campaign.record.kind === 'sim'),
  }));
}

/** The path of a baseline differs between machines, so only its content is compared, and whether it is old. */
function demandsOf({ expect, limits, baseline: stored, renew }: Pick<GatedEntry, 'expect' | 'limits' | 'baseline' | 'renew'>): string {
  const sorted = (value: object = {}): unknown[] => Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  const { baseline, ...others } = limits ?? {};
  const { file: _file, ...ratios } = baseline ?? {};
  return JSON.stringify([
    expect ?? null,
    sorted(others),
    baseline === undefined ? null : sorted(ratios),
    sorted(stored),
    renew === undefined,
  ]);
}

/** The fields that decide the outcome of a run, or that a gate measures. */
const compared = [
  'plan',
  'seed',
  'outcome',
  'digest',
  'checkers',
  'ops',
  'faults',
  'figures',
  'sometimes',
  'vacuous',
  'findings',
  'scenarios',
  'onlyScenario',
] as const satisfies readonly (keyof RunSummary)[];

/** `sim` stores no figures and fewer details of faults, because it has so many runs. */
const comparedOfSeeds = compared.filter((name) => name !== 'figures' && name !== 'faults' && name !== 'scenarios');

/**
 * Compares a run in its campaign's file with the run's own verdict, if its folder is present. If they differ, the worse outcome counts and
 * the difference is reported: one of the two was changed, or belongs to another run.
 */
function compareWithVerdict(
  run: RunSummary,
  fields: readonly (keyof RunSummary)[],
): { readonly run: RunSummary; readonly disagreement?: string } {
  if (run.dir === undefined) return { run };
  const file = join(run.dir, runFiles.verdict);
  // Only the campaign's file was kept.
  if (!existsSync(file)) return { run };
  const own = readSummary(run.dir);
  if (own === undefined) return { run, disagreement: `${file} is no verdict: the outcome of the run is unknown` };
  const differing = fields.filter((name) => !isDeepStrictEqual(own[name], run[name]));
  if (differing.length === 0) return { run };
  const disagreement = `${file} and the campaign's file differ in ${differing.join(', ')}: one of them was changed`;
  const isWorse = own.outcome !== run.outcome && worstOutcome([own.outcome, run.outcome]) === own.outcome;
  return { run: isWorse ? { ...own, dir: run.dir, reproduce: run.reproduce } : run, disagreement };
}

/** The summary as a campaign's file would have it. Undefined if the verdict cannot be read. */
function readSummary(dir: string): RunSummary | undefined {
  return orUndefined(() => {
    const verdict = readVerdict(dir);
    return verdict && (JSON.parse(JSON.stringify(summarize(verdict))) as RunSummary);
  });
}

/**
 * A campaign's file contains its own result. If that result does not follow from the entries and runs in the file, somebody changed the
 * file (removed a limit, an expectation or a violation), and the true result is unknown. Returns sentences that say so. A violation that is
 * still in the file outranks them.
 */
function describeAlteration({ record, file }: StoredCampaign, recorded: readonly RunSummary[]): string[] {
  const { summary } = record;
  const gate = new Gate(record.entries);
  const runs = recorded.map(({ expected, ...run }) => ({ wasExpected: expected === true, ...gate.add(run) }));
  const excused = runs.find(({ wasExpected, run }) => wasExpected !== (run.expected === true));
  const result = checkCampaign(
    gate,
    runs.map(({ outcome }) => outcome),
  );
  const limit = differingLimit(summary, result.gate ?? []);
  const differing = [
    ...(excused === undefined ? [] : [`the expectation for ${excused.run.plan ?? 'the plan'} seed ${excused.run.seed}`]),
    ...(limit === undefined ? [] : [`the limit ${limit}`]),
    ...(summary.outcome === 'violation' && result.outcome !== 'violation' ? ['the outcome, which was a violation'] : []),
  ];
  if (differing.length === 0) return [];
  return [`${file}: its summary, and its entries with its runs, differ in ${differing.join(', and in ')}: the file was changed`];
}

/** Finds a limit that only the summary or only the entries have, or whose state differs. A campaign that did not finish has no limits. */
function differingLimit({ gate }: Pick<CampaignSummary, 'gate'>, evaluated: readonly GateResult[]): string | undefined {
  if (gate === undefined) return undefined;
  const describe = ({ limit, entry, state }: GateResult): string => `${limit} of ${entry ?? 'all'} (${state})`;
  const written = gate.map(describe);
  const now = evaluated.map(describe);
  return written.find((limit) => !now.includes(limit)) ?? now.find((limit) => !written.includes(limit));
}

interface CombinedLineage {
  readonly runs: readonly RunSummary[];
  readonly left: readonly OpenShards[];
  /** Sentences that say why the result cannot be a pass. */
  readonly reasons: readonly string[];
  readonly errors: readonly NonNullable<CampaignSummary['error']>[];
}

/**
 * Combines campaigns that continue each other, oldest first. A later run replaces one that was left out, inconclusive or broken. It never
 * replaces a violation or a pass: both runs are kept. Only a seed of `sim` counts once, because its runs are equal; if they are not, the
 * harness has failed.
 */
function combineLineage(lineage: readonly StoredCampaign[]): CombinedLineage {
  const runs = new Map<string, RunSummary[]>();
  const left = new Map<string, StoredCampaign[]>();
  const reasons: string[] = [];
  const failed: { readonly error: NonNullable<CampaignSummary['error']>; readonly own: readonly RunSummary[] }[] = [];
  for (const campaign of withAdditions(lineage)) {
    const { record, isAddition } = campaign;
    const own = campaign.readRuns();
    requireUnaltered(campaign, own);
    reasons.push(...describeAlteration(campaign, own));
    if (record.summary.error !== undefined) failed.push({ error: record.summary.error, own });
    if (!isAddition) for (const name of record.left) addTo(left, runKey(name), campaign);
    for (const run of own) {
      const key = runKey({ plan: run.plan ?? '', seed: run.seed });
      const known = runs.get(key) ?? [];
      const isGap = isAddition && left.get(key)?.pop() !== undefined;
      const undecided = isAddition && !isGap ? known.findIndex(isUndecided) : -1;
      const [earlier] = known;
      if (isAddition && record.kind === 'sim' && earlier !== undefined) {
        const error = detectNondeterminism(earlier, run);
        if (error !== undefined) failed.push({ error, own: [] });
        if (undecided < 0) continue;
      }
      if (undecided >= 0) known.splice(undecided, 1);
      addTo(runs, key, run);
    }
  }
  const merged = [...runs.values()].flat();
  return {
    runs: merged,
    left: [...groupBy([...left.values()].flat(), ({ file }) => file).values()].flatMap((same) => {
      const [campaign] = same;
      if (campaign === undefined) return [];
      const { suite, shard, leftBecause } = campaign.record;
      const because = leftBecause === undefined ? '' : `: ${leftBecause}`;
      return {
        suite,
        indexes: shard === undefined ? [] : [shard.index],
        count: shard?.count ?? 1,
        other: campaign,
        left: { runCount: same.length, because },
      };
    }),
    reasons,
    errors: failed.flatMap(({ error, own }) => remainingError({ error }, own, merged) ?? []),
  };
}

/** The failure of the harness if two runs of the same seed differ. A run that broke has no digest. */
function detectNondeterminism(one: RunSummary, other: RunSummary): CampaignSummary['error'] {
  if (one.digest === undefined || other.digest === undefined || one.digest === other.digest) return undefined;
  const message = `Seed ${one.seed} ran twice and came out differently (digests ${one.digest} and ${other.digest}): the simulation was not deterministic, so its results prove nothing`;
  return { code: 'not-deterministic', message };
}

function isUndecided({ outcome }: RunSummary): boolean {
  return outcome === 'inconclusive' || outcome === 'broken';
}

/** Checks that the counts of a record match its runs. If they do not, somebody changed it. */
function requireUnaltered({ record, file }: StoredCampaign, runs: readonly RunSummary[]): void {
  const { left, plannedCount, entries, kind } = record;
  const names: readonly RunName[] = [...runs.map(({ plan = '', seed }) => ({ plan, seed })), ...left];
  const wrong = (expected: string, got: string): void => {
    throw badInput('campaign-altered', `expected an unchanged campaign, with ${expected}; got ${got}. Run it again`, { file });
  };
  if (names.length !== plannedCount) wrong(plural(plannedCount, 'run'), plural(names.length, 'run'));
  for (const { name, planned } of entries) {
    const count = names.filter(({ plan }) => plan === name).length;
    if (count !== planned.here) wrong(`${plural(planned.here, 'run')} of ${name}`, String(count));
  }
  const dirs = runs.flatMap(({ dir }) => dir ?? []);
  const twice = dirs.find((dir, i) => dirs.indexOf(dir) !== i);
  if (twice !== undefined) wrong('each run once', `${twice} more than once`);
  // A seed of `sim` is run once; only `--repeat` runs one several times.
  if (kind === 'sim' && new Set(names.map(runKey)).size !== names.length) wrong('each seed once', 'one of them more than once');
}
