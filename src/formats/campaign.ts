/** The file of a campaign. The schema has the parts that the gate and the page need; fields that it does not name are allowed, and kept. */
import * as z from 'zod';
import { badInput, type CampaignRecord, type CampaignSummary, campaignFormat, isJsonObject, type Json } from '../core/index.ts';
import { upgradeBaselineEntry } from './baseline.ts';
import { describeNewerFormat } from './newer.ts';
import { findingFields, outcomeSchema, runFields, upgradeRun } from './verdict.ts';

/** Throws bad input for a damaged campaign, and for one of another format. `file` is for the error. */
export function parseCampaign(value: unknown, file: string): CampaignRecord {
  const upgraded = withUpgradedEntries(value);
  if (isCampaignRecord(upgraded)) return { ...upgraded, summary: upgradeSummary(upgraded.summary) };
  const got = isJsonObject(value) ? `format ${JSON.stringify(value['format'])}` : 'something else';
  const unknown = `Expected a campaign of format ${campaignFormat}, got ${got}. This version of Faultline cannot read it: run the suite again, in another results folder or without this file.`;
  throw badInput('campaign-unknown-format', describeNewerFormat('a campaign', value, campaignFormat) ?? unknown, { file });
}

function withUpgradedEntries(campaign: unknown): unknown {
  if (!isJsonObject(campaign) || !Array.isArray(campaign['entries'])) return campaign;
  return { ...campaign, entries: campaign['entries'].map(upgradeEntry) };
}

/** An old campaign lacks the ratios of the figures that its baseline lacks, so the added ones are never applied. */
function upgradeEntry(entry: Json): Json {
  if (!isJsonObject(entry)) return entry;
  const { limits, baseline } = entry;
  if (!isJsonObject(limits) || !isJsonObject(limits['baseline']) || baseline === undefined) return entry;
  const ratios = { latency: 1, downtime: 1, ...limits['baseline'] };
  return { ...entry, limits: { ...limits, baseline: ratios }, baseline: upgradeBaselineEntry(baseline) };
}

function isCampaignRecord(value: unknown): value is CampaignRecord {
  return record.safeParse(value).success;
}

/** An old summary says in one text what it has not tested. */
function upgradeSummary(stored: CampaignSummary): CampaignSummary {
  const { notTested, untested } = stored;
  const upgraded = { ...stored, runs: stored.runs.map(upgradeRun) };
  if (notTested === undefined || untested !== undefined) return upgraded;
  return { ...upgraded, untested: [{ what: notTested, briefly: notTested, remedy: '' }] };
}

const text = z.string();
const number = z.number();

const summary = z.object({
  ...findingFields,
  notTested: text.optional(),
  untested: z.array(z.object({ what: text, briefly: text, remedy: text })).optional(),
  outcome: outcomeSchema,
  runs: z.array(z.object(runFields)),
  reasons: z.array(text).optional(),
  gate: z.array(z.object({ limit: text, state: text, measured: text, allowed: text, renew: text.optional() })).optional(),
  sometimes: z.array(z.object({ name: text, runs: number })).optional(),
  shard: text.optional(),
  error: z.object({ code: text, message: text }).optional(),
});

const ratios = { latency: number, p99: number, recovery: number, downtime: number, ok: number, availabilityDuringFaults: number };
const baselineLimit = z.object({ file: text, named: z.array(text), ...ratios });

const coverageLimit = z.object({ sometimes: z.union([z.literal('all'), z.array(text)]).optional() }).catchall(number);

const figureLimits = z.record(text, z.object({ min: number.optional(), max: number.optional() }));

const entry = z.object({
  name: text,
  planned: z.object({ all: number, here: number }),
  place: z.object({ of: text, values: z.array(z.object({ key: text, value: text })) }).optional(),
  // An expectation turns a violation into a pass, so a malformed expectation must be refused.
  expect: z.object({ checkers: z.array(text).optional() }).optional(),
  limits: z
    .object({ coverage: coverageLimit.optional(), baseline: baselineLimit.optional(), figures: figureLimits.optional() })
    .catchall(number)
    .optional(),
  baseline: z.object({}).optional(),
  planHash: text.optional(),
  renew: text.optional(),
  world: text.optional(),
});

const record = z.object({
  format: z.literal(campaignFormat),
  kind: z.enum(['run', 'sim']),
  suite: text,
  definition: text,
  selection: text,
  startedAt: text.refine((time) => Number.isFinite(Date.parse(time))),
  shard: z.object({ index: number, count: number }).optional(),
  entries: z.array(entry),
  // Without the planned count, it is unknown whether all runs were made.
  plannedCount: number,
  left: z.array(z.object({ plan: text, seed: number })),
  leftBecause: text.optional(),
  command: text.optional(),
  summary,
});
