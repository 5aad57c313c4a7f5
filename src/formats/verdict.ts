/** A `verdict.json`, and the summary of a run that a campaign's file has in its place. */
import * as z from 'zod';
import { badInput, isJsonObject, isOutcome, type Outcome, type RunSummary, type RunVerdict } from '../core/index.ts';
import { describeNewerFormat } from './newer.ts';

/** Throws bad input for a damaged verdict, and for one of another format. `file` is for the error. */
export function parseVerdict(value: unknown, file: string): RunVerdict {
  if (!isJsonObject(value) || value['format'] !== 1) {
    const got = isJsonObject(value) ? `format ${JSON.stringify(value['format'])}` : 'something else';
    const unknown = `Expected a verdict of format 1, got ${got}. \`faultline check\` checks the run anew.`;
    throw badInput('verdict-unknown-format', describeNewerFormat('a verdict', value, 1) ?? unknown, { file });
  }
  const [issue] = verdictSchema.safeParse(value).error?.issues ?? [];
  if (issue !== undefined)
    throw badInput('verdict-malformed', `Expected a verdict, got one whose \`${issue.path.join('.')}\` is missing or invalid.`, { file });
  return upgradeRun(value as unknown as RunVerdict);
}

/** For lists of runs. Nothing else is checked, so a violation stays visible even if the rest of its verdict cannot be read. */
export function outcomeOfVerdict(value: unknown): Outcome | undefined {
  const outcome = isJsonObject(value) ? value['outcome'] : undefined;
  return isOutcome(outcome) ? outcome : undefined;
}

/** A verdict and its summary get the same upgrade, because `merge` compares them. */
export function upgradeRun<Run extends RunSummary>(run: Run): Run {
  return { ...run, goals: run.goals ?? [], scenarios: run.scenarios ?? [], checkers: withVacuityReasons(run.checkers) };
}

/** Old runs have only the joined text of these reasons, which becomes a single one. */
function withVacuityReasons(checkers: RunSummary['checkers']): RunSummary['checkers'] {
  const { vacuity } = checkers;
  if (vacuity?.verdict !== 'unknown' || typeof vacuity.reason !== 'string' || vacuity.reasons !== undefined) return checkers;
  return { ...checkers, vacuity: { ...vacuity, reasons: [vacuity.reason.replace(/^the run proves nothing: /, '')] } };
}

const text = z.string();
const number = z.number();

export const outcomeSchema: z.ZodType = text.refine(isOutcome);

/** The fields that a run and a whole campaign have in common. */
export const findingFields: z.ZodRawShape = {
  findings: z.array(z.object({ checker: text, rule: text, headline: text, anomaly: text.optional() })).optional(),
  unmatched: z.array(z.record(text, text)).optional(),
};

/** What gates, lists and pages rely on. Fields that are not named here are allowed, and kept. */
export const runFields: z.ZodRawShape = {
  ...findingFields,
  seed: number,
  outcome: outcomeSchema,
  reproduce: text,
  nextSteps: z.object({ scenario: text.optional(), shrink: text.optional(), dir: text.optional() }).optional(),
  dir: text.optional(),
  plan: text.optional(),
  headline: text.optional(),
  explanation: text.optional(),
  note: text.optional(),
  durationMs: number.optional(),
  leading: z.object({ checker: text, rule: text }).optional(),
  figures: z
    .object({ rules: z.array(text), ofCheckers: z.record(text, number).optional(), downtime: z.object({ ms: number }).nullish() })
    .optional(),
  sometimes: z.record(text, z.boolean()).optional(),
  checkers: z.record(text, z.object({ verdict: text })),
  faults: z.array(z.object({ kind: text, state: text })),
  goals: z.array(z.object({})).optional(),
  scenarios: z.array(z.object({})).optional(),
  ops: z.object({ ok: number, fail: number, info: number }),
};

const verdictSchema = z.object({
  ...runFields,
  build: text,
  durationMs: number,
  faults: z.array(z.object({ id: text, kind: text, state: text, target: z.array(text) })),
  // The reason and the fields of a finding are up to the checker, which may be a user's.
  results: z.record(text, z.object({ verdict: text, findings: z.array(z.object({})) })),
});
