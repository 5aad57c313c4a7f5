import { getOrInsert, type RunSummary } from '../../core/index.ts';
import { resultKey } from '../result/index.ts';
import { type RunState, type RunsBeyond, stateOfRun } from '../words/index.ts';
import { CoverageCounts } from './coverage.ts';

/** If there are more runs, only the first of each result are listed, and the others are counted. */
export const RUNS_LISTED_MAX = 20_000;
/** Of each result, at least this many runs are listed. */
const LISTED_OF_RESULT_MIN = 10;
const RESULTS_MAX = 1000;

/**
 * The runs of a campaign for its document. A campaign may have a million runs: beyond a limit they are only counted, so that memory use
 * stays constant.
 */
export class RunList {
  readonly #keepsAll: boolean;
  readonly #runs: RunSummary[] = [];
  readonly #seen = new Map<string, number>();
  readonly #entries = new Map<string, Record<RunState, number>>();
  readonly #results = new Map<string, number>();
  readonly #coverage = new CoverageCounts();

  /** `keepsAll`: list all runs, however many there are. */
  constructor({ keepsAll = false }: { readonly keepsAll?: boolean } = {}) {
    this.#keepsAll = keepsAll;
  }

  /** `rules`: the rules of the nodes that the run evaluated, if its summary does not contain them. */
  add(run: RunSummary, rules: readonly string[] | undefined = run.figures?.rules): void {
    this.#coverage.add(run, rules);
    if (this.#keepsAll || this.#runs.length < RUNS_LISTED_MAX || this.#isRare(run)) this.#runs.push(run);
    else this.#count(run);
  }

  get runs(): readonly RunSummary[] {
    return this.#runs;
  }

  get beyond(): RunsBeyond {
    return { entries: this.#entries, results: this.#results, coverage: this.#coverage.result() };
  }

  /** Whether few runs with its result were listed after the limit was reached. */
  #isRare(run: RunSummary): boolean {
    if (stateOfRun(run) === 'pass') return false;
    const key = resultKey(run);
    const seen = this.#seen.get(key) ?? 0;
    if (seen >= LISTED_OF_RESULT_MIN || (seen === 0 && this.#seen.size >= RESULTS_MAX)) return false;
    this.#seen.set(key, seen + 1);
    return true;
  }

  #count(run: RunSummary): void {
    const plan = run.plan ?? '';
    const state = stateOfRun(run);
    const counts = getOrInsert(this.#entries, plan, () => ({ violation: 0, broken: 0, inconclusive: 0, expected: 0, pass: 0, skipped: 0 }));
    counts[state] += 1;
    if (state === 'pass') return;
    const key = resultKey(run);
    this.#results.set(key, (this.#results.get(key) ?? 0) + 1);
  }
}
