/** Reads from the stored verdicts of a planted bug which faults its story blames, and whether they began too late to be a cause. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';

const findingSchema = z.object({
  harm: z.string().optional(),
  about: z.object({ isConsequence: z.boolean().optional() }).optional(),
  trace: z.array(z.object({ at: z.number().optional() })).default([]),
  cause: z.object({ faults: z.array(z.string()) }).optional(),
  evidence: z.unknown().optional(),
});
const missedWriteSchema = z.object({
  operation: z.object({ toNs: z.number() }),
  anomaly: z.object({ missed: z.object({ fromNs: z.number() }), answer: z.object({ toNs: z.number() }).optional() }),
});
const verdictSchema = z.object({
  faults: z.array(z.object({ id: z.string(), beganAtMs: z.number().optional() })),
  results: z.record(z.string(), z.object({ findings: z.array(findingSchema) })),
});
const firstEventSchema = z.object({ value: z.object({ monotonicMs: z.number() }) });

type StoredFinding = z.infer<typeof findingSchema>;

export interface Blame {
  /** The number of findings that name a fault as their cause. */
  readonly blamingCount: number;
  /** The ids of the blamed faults that began after the loss. */
  readonly lateFaults: readonly string[];
}

/**
 * The time of a loss does not come from the dates that are being tested. It is the first trace event after the write by which the nodes
 * damaged their data, or else the wrong answer. `tracedFolder` holds the run of the same seed with all checkers.
 */
export function readBlame(runFolder: string, tracedFolder: string): Blame {
  const { faults, results } = readVerdict(runFolder);
  const startMs = startOf(tracedFolder);
  const damagesMs = findingsIn(readVerdict(tracedFolder).results)
    .filter(({ harm, about }) => harm !== undefined || about?.isConsequence === true)
    .map((finding) => lastTraceMs(finding, startMs));
  const blaming = findingsIn(results).filter(({ cause }) => (cause?.faults.length ?? 0) > 0);
  const lateFaults = blaming.flatMap((finding) => {
    const lossMs = lossMsOf(finding, damagesMs, startMs);
    return faults.filter(({ id, beganAtMs = 0 }) => finding.cause?.faults.includes(id) && beganAtMs > lossMs).map(({ id }) => id);
  });
  return { blamingCount: blaming.length, lateFaults: [...new Set(lateFaults)] };
}

function lossMsOf(finding: StoredFinding, damagesMs: readonly number[], startMs: number): number {
  const { data } = missedWriteSchema.safeParse(finding.evidence);
  if (data === undefined) return lastTraceMs(finding, startMs);
  const writtenMs = data.anomaly.missed.fromNs / 1e6;
  const answeredMs = (data.anomaly.answer ?? data.operation).toNs / 1e6;
  return Math.min(answeredMs, ...damagesMs.filter((atMs) => atMs >= writtenMs));
}

/** Infinite for a finding without a trace. */
function lastTraceMs({ trace }: StoredFinding, startMs: number): number {
  const timesMs = trace.flatMap(({ at }) => (at === undefined ? [] : at - startMs));
  return timesMs.length === 0 ? Infinity : Math.max(...timesMs);
}

function readVerdict(runFolder: string): z.infer<typeof verdictSchema> {
  return verdictSchema.parse(JSON.parse(readFileSync(join(runFolder, 'verdict.json'), 'utf8')));
}

function findingsIn(results: z.infer<typeof verdictSchema>['results']): StoredFinding[] {
  return Object.values(results).flatMap(({ findings }) => findings);
}

/** Traces use the machine's monotonic clock, which the history's first event records. */
function startOf(runFolder: string): number {
  const [firstLine = ''] = readFileSync(join(runFolder, 'history.jsonl'), 'utf8').split('\n', 1);
  return firstEventSchema.parse(JSON.parse(firstLine)).value.monotonicMs;
}
