import { type FaultKind, type FaultReport, type GatedEntry, getOrInsert, type MatrixPlace, type RunSummary } from '../../core/index.ts';
import { type CampaignCoverage, type FaultTally, groupBy, scheduledFaults } from '../words/index.ts';
import type { EntryRow, MatrixGrid } from './page-data.ts';

type CheckerCounts = { -readonly [K in keyof CampaignCoverage['checkers'][number]]: CampaignCoverage['checkers'][number][K] };

/** The coverage of all runs together: without it a pass proves nothing. Stores counts, never runs. */
export class CoverageCounts {
  readonly #faults = new FaultCounts();
  readonly #rules = new Map<string, number>();
  #measuredRuns = 0;
  readonly #checkers = new Map<string, CheckerCounts>();
  readonly #ops = { ok: 0, fail: 0, info: 0 };

  /** `rules`: the rules that the run evaluated; undefined if it did not record them. */
  add(run: RunSummary, rules: readonly string[] | undefined = run.figures?.rules): void {
    this.#faults.add(run.faults);
    for (const name of ['ok', 'fail', 'info'] as const) this.#ops[name] += run.ops[name];
    if (rules !== undefined) this.#measuredRuns += 1;
    for (const rule of rules ?? []) this.#rules.set(rule, (this.#rules.get(rule) ?? 0) + 1);
    for (const [name, { verdict }] of Object.entries(run.checkers)) {
      const count = getOrInsert(this.#checkers, name, () => ({ name, valid: 0, invalid: 0, unknown: 0 }));
      count[verdict] += 1;
    }
  }

  /** The most frequent rules come first. */
  result(): CampaignCoverage {
    return {
      faults: this.#faults.list(),
      rules: [...this.#rules].map(([name, runs]) => ({ name, runs })).sort((a, b) => b.runs - a.runs || (a.name < b.name ? -1 : 1)),
      measuredRuns: this.#measuredRuns,
      checkers: [...this.#checkers.values()],
      ops: this.#ops,
    };
  }
}

/** Counts the outcomes of scheduled faults over many runs, by kind. Stores counts, never runs. */
export class FaultCounts {
  readonly #kinds = new Map<FaultKind, { -readonly [K in keyof FaultTally]: FaultTally[K] }>();

  /** Adds the faults of one run. */
  add(faults: readonly FaultReport[]): void {
    const seen = new Set<FaultKind>();
    // Faults of the majority phase are left out: they would hide a kind that never takes effect under load.
    for (const { kind, state } of scheduledFaults(faults)) {
      const count = getOrInsert(this.#kinds, kind, () => ({ kind, seeds: 0, inForce: 0, idle: 0, merged: 0, missing: 0 }));
      if (!seen.has(kind)) count.seeds += 1;
      seen.add(kind);
      switch (state) {
        case 'in-force':
          count.inForce += 1;
          break;
        case 'idle':
        case 'merged':
        case 'missing':
          count[state] += 1;
          break;
        default:
          state satisfies never;
      }
    }
  }

  /** Sorted by name. */
  list(): readonly FaultTally[] {
    return [...this.#kinds.values()].sort((a, b) => (a.kind < b.kind ? -1 : 1));
  }
}

/** A grid for each matrix of the suite: columns for the last axis, rows for the others. */
export function gridsOf(entries: readonly GatedEntry[], rows: readonly EntryRow[]): MatrixGrid[] {
  const placed = entries.flatMap(({ name, place }) => {
    const row = rows.find((each) => each.name === name);
    return place === undefined || row === undefined ? [] : [{ place, row }];
  });
  return [...groupBy(placed, ({ place }) => place.of)].map(([name, cells]) => {
    const across = ({ values }: MatrixPlace): string => values.at(-1)?.value ?? '';
    const down = ({ values }: MatrixPlace): string =>
      values
        .slice(0, -1)
        .map(({ key, value }) => `${key} ${value}`)
        .join(', ');
    const columns = [...new Set(cells.map(({ place }) => across(place)))];
    const lines = [...new Set(cells.map(({ place }) => down(place)))];
    return {
      name,
      columnKey: cells[0]?.place.values.at(-1)?.key ?? '',
      columns,
      rows: lines.map((line) => ({
        name: line,
        cells: columns.map((column) => cells.find(({ place }) => down(place) === line && across(place) === column)?.row ?? null),
      })),
    };
  });
}
