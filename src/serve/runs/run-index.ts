import { statSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { defined, orUndefined } from '../../core/index.ts';
import { type SearchTerm, searchTerms } from '../../report/index.ts';
import { isRunning, listCampaignsWithoutPage, listRunFolders, type RunFolder, runFiles } from '../../store/index.ts';
import { type FailedCommand, type RunFacts, readFacts, readFailedCommand } from './read-run.ts';

/** Maximum number of runs. Older ones are left out, and the page shows how many. */
const RUNS_INDEXED_MAX = 20_000;
/** The result of the command is looked up for this many of the newest commands without a page. */
const COMMANDS_READ_MAX = 1000;
/** The folder is not read again within this time. */
const REFRESH_MS = 1000;
/** Reading pauses after this time, so that other requests are answered. */
const SLICE_MS = 15;
/** During a long first reading, the runs that are read so far are published this often. */
const SHOW_MS = 500;
/** A folder that changed within this time is read again, because another change might not change its modification time. */
const SETTLED_MS = 2000;

export interface ListedRun extends RunFacts {
  /** Absolute path. */
  readonly dir: string;
  readonly plan: string;
  readonly name: string;
  readonly startedAtMs: number;
  readonly seed: number;
  readonly running: boolean;
}

export interface Listing {
  /** Newest first. */
  readonly runs: readonly ListedRun[];
  /** Number of runs that are not read yet. */
  readonly unread: number;
  /** Number of older runs that are left out. */
  readonly omitted: number;
}

interface CachedRun {
  readonly changedAtMs: number;
  readonly settled: boolean;
  /** Undefined if the folder has no plan, and so is no run. */
  readonly run: ListedRun | undefined;
}

/**
 * Keeps the runs of a results folder in memory. A verdict is read again only if its folder has changed. One `stat` of the folder shows
 * this, because every important file is renamed into it. Links are not followed. Requests are looked up here by plan and name, so no path
 * from the network reaches the file system.
 */
export class RunIndex {
  readonly #root: string;
  readonly #maxRuns: number;
  #known = new Map<string, CachedRun>();
  /** By the path and the modification time of the campaign's file. */
  #commands = new Map<string, FailedCommand | undefined>();
  #listing: Listing = { runs: [], unread: 0, omitted: 0 };
  #byName = new Map<string, ListedRun>();
  #refreshing: Promise<void> | undefined;
  #refreshedAtMs = Number.NEGATIVE_INFINITY;

  constructor(root: string, maxRuns: number = RUNS_INDEXED_MAX) {
    this.#root = root;
    this.#maxRuns = maxRuns;
  }

  get listing(): Listing {
    return this.#listing;
  }

  /** If the run was in progress when it was listed, it is read again, so that its result is shown as soon as it ends. */
  find(plan: string, name: string): ListedRun | undefined {
    const listed = this.#byName.get(runIndexKey(plan, name));
    return listed?.running === true ? lookAt({ ...listed, startedAt: new Date(listed.startedAtMs) }, undefined).run : listed;
  }

  /** Resolves when the listing is at most one second older than the folder. */
  refresh(): Promise<void> {
    if (performance.now() - this.#refreshedAtMs < REFRESH_MS) return Promise.resolve();
    this.#refreshing ??= this.#read().finally(() => {
      this.#refreshing = undefined;
    });
    return this.#refreshing;
  }

  async #read(): Promise<void> {
    const all = listRunFolders(this.#root);
    const candidates = all.slice(0, this.#maxRuns);
    const known = new Map<string, CachedRun>();
    const runs: ListedRun[] = [];
    let sliceEndsMs = performance.now() + SLICE_MS;
    let showAtMs = sliceEndsMs;
    for (const [done, candidate] of candidates.entries()) {
      const now = lookAt(candidate, this.#known.get(candidate.dir));
      known.set(candidate.dir, now);
      if (now.run !== undefined) runs.push(now.run);
      if (performance.now() < sliceEndsMs) continue;
      // During the first reading, the page can show the runs that are read so far.
      if (this.#refreshedAtMs === Number.NEGATIVE_INFINITY && performance.now() > showAtMs) {
        this.#show({ runs: [...runs], unread: candidates.length - done - 1, omitted: all.length - candidates.length });
        showAtMs = performance.now() + SHOW_MS;
      }
      await setImmediate();
      sliceEndsMs = performance.now() + SLICE_MS;
    }
    this.#known = known;
    const sentences = await this.#readFailedCommands();
    const withCommand = (run: ListedRun): ListedRun => ({
      ...run,
      ...defined({ headline: sentences.get(runIndexKey(run.plan, run.name)) }),
    });
    this.#show({ runs: runs.map(withCommand), unread: 0, omitted: all.length - candidates.length });
    this.#refreshedAtMs = performance.now();
  }

  /** A command with a single run has no page, so only the row of that run can say that it did not pass. Returns a sentence for each run. */
  async #readFailedCommands(): Promise<ReadonlyMap<string, string>> {
    const commands = new Map<string, FailedCommand | undefined>();
    for (const file of orUndefined(() => listCampaignsWithoutPage(this.#root))?.slice(0, COMMANDS_READ_MAX) ?? []) {
      const key = `${file} ${orUndefined(() => statSync(file))?.mtimeMs}`;
      const isKnown = this.#commands.has(key);
      commands.set(key, isKnown ? this.#commands.get(key) : readFailedCommand(file));
      if (!isKnown) await setImmediate();
    }
    this.#commands = commands;
    return new Map([...commands.values()].flatMap((command) => command?.runs.map((run) => [run, command.sentence] as const) ?? []));
  }

  #show(listing: Listing): void {
    this.#listing = listing;
    this.#byName = new Map(listing.runs.map((run) => [runIndexKey(run.plan, run.name), run]));
  }
}

function lookAt({ dir, plan, name, startedAt, seed }: RunFolder, before: CachedRun | undefined): CachedRun {
  const changedAtMs = orUndefined(() => statSync(dir))?.mtimeMs;
  if (changedAtMs === undefined) return { changedAtMs: 0, settled: false, run: undefined };
  if (before?.settled === true && before.changedAtMs === changedAtMs) return before;
  const settled = Date.now() - changedAtMs > SETTLED_MS;
  if (orUndefined(() => statSync(join(dir, runFiles.plan)))?.isFile() !== true) return { changedAtMs, settled, run: undefined };
  const running = isRunning(dir);
  const facts = readFacts(dir);
  const startedAtMs = startedAt.getTime();
  return { changedAtMs, settled: settled && !running, run: { dir, plan, name, startedAtMs, seed, running, ...facts } };
}

/** The key is unique, because names contain no slash. */
function runIndexKey(plan: string, name: string): string {
  return `${plan}/${name}`;
}

/** The status of a run: its outcome, `running`, or `unfinished` if it ended without an outcome. */
export const runStatuses = ['violation', 'broken', 'inconclusive', 'expected', 'pass', 'skipped', 'running', 'unfinished'] as const;
export type RunStatus = (typeof runStatuses)[number];

const sortKeys = ['started', 'plan', 'duration', 'ops', 'p99'] as const;
export type SortKey = (typeof sortKeys)[number];

const QUERY_CHARS_MAX = 500;

/** The search, filter, order and page of the table, as given in the URL. */
export interface RunQuery {
  readonly text: string;
  readonly status: RunStatus | undefined;
  readonly sort: SortKey;
  readonly ascending: boolean;
  /** The first page is 1. */
  readonly page: number;
}

export function parseQuery(params: URLSearchParams): RunQuery {
  const page = Number(params.get('page') ?? '1');
  return {
    text: (params.get('q') ?? '').slice(0, QUERY_CHARS_MAX),
    status: runStatuses.find((known) => known === params.get('outcome')),
    sort: sortKeys.find((known) => known === params.get('sort')) ?? 'started',
    ascending: params.get('order') === 'up',
    page: Number.isSafeInteger(page) && page >= 1 ? page : 1,
  };
}

/** The URL of the table for this query with some changes. Default values are omitted. */
export function runTableUrl(query: RunQuery, change: Partial<RunQuery> = {}): string {
  const { text, status, sort, ascending, page } = { ...query, page: 1, ...change };
  const params = new URLSearchParams();
  if (text !== '') params.set('q', text);
  if (status !== undefined) params.set('outcome', status);
  if (sort !== 'started') params.set('sort', sort);
  if (ascending) params.set('order', 'up');
  if (page > 1) params.set('page', String(page));
  const search = params.toString();
  return search === '' ? '/' : `/?${search}`;
}

export function listedRunStatus({ outcome, expected, skipped, running }: ListedRun): RunStatus {
  if (skipped === true) return 'skipped';
  if (expected === true) return 'expected';
  return outcome ?? (running ? 'running' : 'unfinished');
}

/** The runs that match every term of the text. */
export function search(runs: readonly ListedRun[], text: string): readonly ListedRun[] {
  const terms = searchTerms(text, (name) => Object.hasOwn(fields, name));
  return terms.length === 0 ? runs : runs.filter((run) => terms.every((term) => matches(run, term)));
}

export function sortRuns(runs: readonly ListedRun[], { sort, ascending }: RunQuery): readonly ListedRun[] {
  // `runs` is already sorted, newest first.
  if (sort === 'started') return ascending ? runs.toReversed() : runs;
  const sign = ascending ? 1 : -1;
  const by = (run: ListedRun): number | undefined => {
    if (sort === 'duration') return run.durationMs;
    return sort === 'p99' ? run.p99?.ms : run.ops && run.ops.ok + run.ops.fail + run.ops.info;
  };
  if (sort === 'plan') return runs.toSorted((a, b) => sign * (a.plan < b.plan ? -1 : a.plan > b.plan ? 1 : 0));
  // Runs without a value are always last, in both orders.
  return runs.toSorted((a, b) => {
    const x = by(a);
    const y = by(b);
    if (x === undefined || y === undefined) return x === y ? 0 : x === undefined ? 1 : -1;
    return sign * (x - y);
  });
}

function matches(run: ListedRun, { negated, field, value }: SearchTerm): boolean {
  const searched = value.toLowerCase();
  const texts = field === undefined ? Object.values(fields).flatMap((of) => of(run)) : (fields[field]?.(run) ?? []);
  // A seed must match completely, because a part of a number is another number.
  const found = texts.some((text) => (field === 'seed' ? text === searched : text.toLowerCase().includes(searched)));
  return found !== negated;
}

/** The fields of a search, each with the texts of a run that are searched. */
const fields: Readonly<Record<string, (run: ListedRun) => readonly string[]>> = {
  plan: ({ plan }) => [plan],
  name: ({ name }) => [name],
  outcome: (run) => (run.expected === true ? ['violation, expected'] : [listedRunStatus(run)]),
  seed: ({ seed }) => [String(seed)],
  system: ({ system }) => (system === undefined ? [] : [system]),
  workload: ({ workload }) => (workload === undefined ? [] : [workload]),
  world: ({ world }) => (world === undefined ? [] : [world]),
  bug: ({ bugs }) => bugs,
  found: ({ headline }) => (headline === undefined ? [] : [headline]),
};

export const fieldNames: readonly string[] = Object.keys(fields);
