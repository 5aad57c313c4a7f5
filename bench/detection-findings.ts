/** Reads from the stored files of a run which checkers found a violation, and when. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';

/** The time of the first finding of each checker whose verdict is `invalid`, in milliseconds. */
export type FirstFindings = ReadonlyMap<string, number>;

// The schemas name only the fields that are needed here, so that they fit other builds too.
const findingSchema = z.object({
  events: z.array(z.number()).default([]),
  trace: z.array(z.object({ at: z.number().optional() })).default([]),
});
const resultSchema = z.object({ verdict: z.string(), findings: z.array(findingSchema) });
const violationSchema = z.object({
  outcome: z.literal('violation'),
  durationMs: z.number(),
  results: z.record(z.string(), resultSchema),
});
const eventSchema = z.object({ time: z.number() });
const firstEventSchema = z.object({ value: z.object({ monotonicMs: z.number() }) });
const summarySchema = z.object({ violated: z.string().nullish() });
const runsSchema = z.object({ runs: z.array(z.object({ dir: z.string(), outcome: z.string() })) });

/** Whether the output of the reporter `json` says that a gate failed although no checker found a violation. */
export function missedOnlyLimits(summaryFile: string): boolean {
  return summarySchema.parse(JSON.parse(readFileSync(summaryFile, 'utf8'))).violated === 'limit';
}

/** Of the runs in the output of the reporter `json`, the first in which a checker found a violation counts. Throws if there is none. */
export function readFindingsOfRuns(summaryFile: string): FirstFindings {
  const { runs } = runsSchema.parse(JSON.parse(readFileSync(summaryFile, 'utf8')));
  const violations = runs.filter(({ outcome }) => outcome === 'violation');
  if (violations.length === 0) throw new Error('no run has a violation');
  return new Map(violations.toReversed().flatMap(({ dir }) => [...readFirstFindings(dir)]));
}

/**
 * A finding's time is that of the last event that it cites, counted from the start of the run.
 * A finding that cites no time, such as one of liveness, counts at the end of the run.
 * Throws unless the folder holds a violation.
 */
function readFirstFindings(runFolder: string): FirstFindings {
  const verdictText = readFileSync(join(runFolder, 'verdict.json'), 'utf8');
  const { durationMs, results } = violationSchema.parse(JSON.parse(verdictText));
  const history = readFileSync(join(runFolder, 'history.jsonl'), 'utf8').split('\n');
  const firstFindings = new Map<string, number>();
  for (const [checker, { verdict, findings }] of Object.entries(results)) {
    if (verdict !== 'invalid') continue;
    const timesMs = findings.map((finding) => lastCitedMs(finding, history) ?? durationMs);
    firstFindings.set(checker, Math.min(durationMs, ...timesMs));
  }
  return firstFindings;
}

function lastCitedMs(finding: z.infer<typeof findingSchema>, history: string[]): number | undefined {
  const eventAt = (index: number): unknown => JSON.parse(history[index] ?? 'null');
  const timesMs = finding.events.map((index) => eventSchema.parse(eventAt(index)).time / 1e6);
  // Traces use the machine's monotonic clock, which the history's first event records.
  const startMs = firstEventSchema.parse(eventAt(0)).value.monotonicMs;
  for (const { at } of finding.trace) {
    if (at === undefined) return undefined;
    timesMs.push(at - startMs);
  }
  return timesMs.length === 0 ? undefined : Math.max(...timesMs);
}
