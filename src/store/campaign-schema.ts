/** The parts of a campaign's file that the gate and the page need: the file may be of another version, incomplete, or foreign. */
import * as z from 'zod';
import { type CampaignRecord, campaignFormat, isOutcome } from '../core/index.ts';

/** Fields that the schema does not name are allowed. */
export function isCampaignRecord(value: unknown): value is CampaignRecord {
  return record.safeParse(value).success;
}

const text = z.string();
const number = z.number();
const outcome = text.refine(isOutcome);

const finding = z.object({ checker: text, rule: text, headline: text, anomaly: text.optional() });
const overview = {
  findings: z.array(finding).optional(),
  unmatched: z.array(z.record(text, text)).optional(),
};

const run = z.object({
  ...overview,
  seed: number,
  outcome,
  reproduce: text,
  nextSteps: z.object({ scenario: text.optional(), shrink: text.optional(), dir: text.optional() }).optional(),
  dir: text.optional(),
  plan: text.optional(),
  headline: text.optional(),
  explanation: text.optional(),
  note: text.optional(),
  durationMs: number.optional(),
  leading: z.object({ checker: text, rule: text }).optional(),
  figures: z.object({ rules: z.array(text), ofCheckers: z.record(text, number).optional() }).optional(),
  sometimes: z.record(text, z.boolean()).optional(),
  checkers: z.record(text, z.object({ verdict: text })),
  faults: z.array(z.object({ kind: text, state: text })),
  ops: z.object({ ok: number, fail: number, info: number }),
});

const summary = z.object({
  ...overview,
  notTested: text.optional(),
  untested: z.array(z.object({ what: text, briefly: text, remedy: text })).optional(),
  outcome,
  runs: z.array(run),
  reasons: z.array(text).optional(),
  gate: z.array(z.object({ limit: text, state: text, measured: text, allowed: text })).optional(),
  sometimes: z.array(z.object({ name: text, runs: number })).optional(),
  shard: text.optional(),
  error: z.object({ code: text, message: text }).optional(),
});

const ratios = { latency: number, p99: number, recovery: number, ok: number, availabilityDuringFaults: number };
const baselineLimit = z.object({ file: text, named: z.array(text), downtime: number.optional(), ...ratios });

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
