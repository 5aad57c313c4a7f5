import { join } from 'node:path';
import { isJsonObject, type Json, type JsonObject, sameJson } from '../core/index.ts';
import { migratePlan } from '../formats/index.ts';
import { runFiles } from '../store/index.ts';
import { type Latency, readJson, readVerdict, type ShownFinding, type ShownVerdict } from './runs/read-run.ts';
import type { ListedRun } from './runs/run-index.ts';

/** The differences between two runs: in their plans and in their results. */
export interface Comparison {
  readonly before: ListedRun;
  readonly after: ListedRun;
  readonly verdicts: readonly [ShownVerdict | undefined, ShownVerdict | undefined];
  /** Undefined if one of the plans cannot be read. */
  readonly plan: { readonly changes: readonly JsonChange[]; readonly omitted: number } | undefined;
  readonly latency: readonly { readonly f: string; readonly before: Latency | undefined; readonly after: Latency | undefined }[];
  readonly checkers: readonly { readonly name: string; readonly before: string | undefined; readonly after: string | undefined }[];
  readonly findings: {
    readonly both: readonly ShownFinding[];
    readonly before: readonly ShownFinding[];
    readonly after: readonly ShownFinding[];
  };
}

export function compareRuns(before: ListedRun, after: ListedRun): Comparison {
  const verdicts = [readIntactVerdict(before), readIntactVerdict(after)] as const;
  const plans = [readPlanJson(before), readPlanJson(after)] as const;
  const [a, b] = verdicts;
  const operations = unionNames(
    a?.latency.map(({ f }) => f),
    b?.latency.map(({ f }) => f),
  );
  const checkers = unionNames(
    a?.checkers.map(({ name }) => name),
    b?.checkers.map(({ name }) => name),
  );
  return {
    before,
    after,
    verdicts,
    plan: plans[0] === undefined || plans[1] === undefined ? undefined : jsonChanges(plans[0], plans[1]),
    latency: operations.map((f) => ({ f, before: a?.latency.find((row) => row.f === f), after: b?.latency.find((row) => row.f === f) })),
    checkers: checkers.map((name) => ({
      name,
      before: a?.checkers.find((row) => row.name === name)?.verdict,
      after: b?.checkers.find((row) => row.name === name)?.verdict,
    })),
    findings: sortFindings(a?.findings ?? [], b?.findings ?? []),
  };
}

/**
 * Two findings are the same if their checker, rule and key are the same. Times, values and other details differ from run to run, and so do
 * titles.
 */
function sortFindings(before: readonly ShownFinding[], after: readonly ShownFinding[]): Comparison['findings'] {
  const same = (a: ShownFinding, b: ShownFinding) => a.checker === b.checker && a.rule === b.rule && a.key === b.key;
  return {
    both: after.filter((finding) => before.some((other) => same(other, finding))),
    before: before.filter((finding) => !after.some((other) => same(other, finding))),
    after: after.filter((finding) => !before.some((other) => same(other, finding))),
  };
}

function readIntactVerdict({ dir }: ListedRun): ShownVerdict | undefined {
  const verdict = readVerdict(dir);
  return verdict === undefined || 'trouble' in verdict ? undefined : verdict;
}

/** Undefined if the plan cannot be read. */
function readPlanJson({ dir }: ListedRun): JsonObject | undefined {
  const value = migratePlan(readJson(join(dir, runFiles.plan)).value);
  return isJsonObject(value) ? (value satisfies Json) : undefined;
}

function unionNames(...lists: readonly (readonly string[] | undefined)[]): string[] {
  return [...new Set(lists.flatMap((list) => list ?? []))];
}

/** Maximum number of listed differences. Others are only counted. */
const CHANGES_MAX = 300;
const DEPTH_MAX = 12;

/** One difference between two JSON values. `before` or `after` is undefined if that side has no value at this path. */
interface JsonChange {
  /** `load.ratePerSecond`, `faults[2].kind`. */
  readonly path: string;
  readonly before: Json | undefined;
  readonly after: Json | undefined;
}

/** The differences between two JSON values, in the order of the first one's fields. Lists are compared index by index. */
function jsonChanges(before: Json, after: Json): { readonly changes: readonly JsonChange[]; readonly omitted: number } {
  const all: JsonChange[] = [];
  let omitted = 0;
  const note = (change: JsonChange): void => {
    if (all.length < CHANGES_MAX) all.push(change);
    else omitted += 1;
  };
  compare('', before, after, 0, note);
  return { changes: all, omitted };
}

function compare(path: string, before: Json | undefined, after: Json | undefined, depth: number, note: (change: JsonChange) => void): void {
  if (before !== undefined && after !== undefined) {
    if (depth < DEPTH_MAX && isJsonObject(before) && isJsonObject(after)) {
      for (const name of new Set([...Object.keys(before), ...Object.keys(after)]))
        compare(path === '' ? name : `${path}.${name}`, own(before, name), own(after, name), depth + 1, note);
      return;
    }
    if (depth < DEPTH_MAX && Array.isArray(before) && Array.isArray(after)) {
      const a = before as readonly Json[];
      const b = after as readonly Json[];
      for (let i = 0; i < Math.max(a.length, b.length); i += 1) compare(`${path}[${i}]`, a[i], b[i], depth + 1, note);
      return;
    }
    if (depth >= DEPTH_MAX ? JSON.stringify(before) === JSON.stringify(after) : sameJson(before, after)) return;
  }
  note({ path, before, after });
}

function own(value: { readonly [key: string]: Json }, name: string): Json | undefined {
  return Object.hasOwn(value, name) ? value[name] : undefined;
}
