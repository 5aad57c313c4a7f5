/** Decides from the stored files of runs whether a violation is the symptom of a bug. */
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { z } from 'zod';

/** A run shows the symptom if all given fields apply. */
export interface Symptom {
  /** Some finding has one of these as its rule, or as its kind of anomaly. */
  readonly findings: readonly string[];
  /** The message of that finding matches. */
  readonly message?: RegExp;
  /** A fault of this kind took effect. */
  readonly fault?: string;
  /** The log of some node matches. */
  readonly logged?: RegExp;
  /** No log matches. This rules out another bug of the same release. */
  readonly notLogged?: RegExp;
}

export interface Violation {
  readonly folder: string;
  readonly findings: readonly { readonly name: string; readonly message: string }[];
  readonly faults: readonly string[];
}

/** The folder of a run begins with its date, unlike the link `latest`. */
const verdictPath = /^[^/]+\/\d[^/]*\/verdict\.json$/;

// The schemas name only the fields that are needed here, so that they fit other builds too.
const anomalySchema = z.object({ anomaly: z.object({ kind: z.string() }) });
const findingSchema = z.object({ rule: z.string(), message: z.string(), evidence: z.unknown().optional() });
const verdictSchema = z.object({
  outcome: z.string(),
  faults: z.array(z.object({ kind: z.string(), state: z.string() })).default([]),
  results: z.record(z.string(), z.object({ verdict: z.string(), findings: z.array(findingSchema) })).default({}),
});

/** The runs in a folder of results that ended with a violation, the earliest first. */
export function readViolations(resultsFolder: string): Violation[] {
  const files = readdirSync(resultsFolder, { recursive: true, encoding: 'utf8' }).filter((file) => verdictPath.test(file));
  return files.sort().flatMap((file) => {
    const path = join(resultsFolder, file);
    const { outcome, faults, results } = verdictSchema.parse(JSON.parse(readFileSync(path, 'utf8')));
    if (outcome !== 'violation') return [];
    const invalid = Object.values(results).filter(({ verdict }) => verdict === 'invalid');
    return {
      folder: dirname(path),
      findings: invalid.flatMap(({ findings }) => findings).map((finding) => ({ name: nameOf(finding), message: finding.message })),
      faults: faults.filter(({ state }) => state === 'in-force').map(({ kind }) => kind),
    };
  });
}

function nameOf({ rule, evidence }: z.infer<typeof findingSchema>): string {
  return anomalySchema.safeParse(evidence).data?.anomaly.kind ?? rule;
}

export function shows(violation: Violation, { findings, message, fault, logged, notLogged }: Symptom): boolean {
  const named = violation.findings.filter(({ name }) => findings.includes(name));
  if (!named.some((finding) => message?.test(finding.message) ?? true)) return false;
  if (fault !== undefined && !violation.faults.includes(fault)) return false;
  if (notLogged !== undefined && isLogged(violation, notLogged)) return false;
  return logged === undefined || isLogged(violation, logged);
}

function isLogged({ folder }: Violation, pattern: RegExp): boolean {
  const logs = join(folder, 'logs');
  return readdirSync(logs).some((file) => pattern.test(readFileSync(join(logs, file), 'utf8')));
}
