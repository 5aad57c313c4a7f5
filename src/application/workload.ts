/** The actions and the queries of an application, as the operations of one workload. */
import {
  areNewest,
  type Draw,
  FIRST_ACTION_ID,
  type FinalQuery,
  type FinalRead,
  GRACE_FACTOR,
  type InvariantPlan,
  isJsonObject,
  type Json,
  type Listing,
  listingOf,
  type Ms,
  type OperationKind,
  type QueryAnswer,
  type Workload,
} from '../core/index.ts';
import { type Path, parseDuration } from '../suite/index.ts';
import type { ActionDefinition, ApplicationDefinition, QueryDefinition } from '../system/index.ts';
import { namesIn } from './templates.ts';
import { Turnover } from './turnover.ts';

/** A run takes its ids from the first block of this size in which the queries show no earlier data. */
const IDS_PER_BLOCK = 1_000_000;
const BLOCKS_MAX = 2000;
/** How long an effect may take by default. */
const EFFECT_MS: Ms = 5000;
/** This many calls in a row get the same `{key}`. */
const CALLS_PER_KEY = 4;
/** The share of the load that checks `always` while the faults last. */
const QUERY_SHARE = 0.02;
/** The time between two queries that wait for rows to come or to go. */
export const AGAIN_MS: Ms = 500;
const IDS_PER_QUERY = { command: 5, other: 50 } as const;

export interface Invariant extends InvariantPlan {
  readonly query: QueryDefinition;
  /** Where the description has the query. */
  readonly at: Path;
  /** Whether the query is made for each id. */
  readonly isForEachId: boolean;
}

export function parseInvariants({ invariants = {}, actions = {} }: ApplicationDefinition): Invariant[] {
  const taken = new Set(Object.keys(actions));
  return Object.entries(invariants).flatMap(([name, { once, query: ofOnce, always, eventually, within }], i) => {
    const query = ofOnce ?? always ?? eventually;
    const slug = name
      .toLowerCase()
      .replace(/[^a-z0-9]+/g, '-')
      .replace(/^[^a-z]+|-$/g, '');
    const f = slug === '' || taken.has(slug) ? `query.${i + 1}` : slug;
    taken.add(f);
    const kind = once !== undefined ? 'once' : always !== undefined ? 'always' : 'eventually';
    const withinMs = within === undefined ? { once: EFFECT_MS, always: 0, eventually: 15_000 }[kind] : parseDuration(within);
    const at = ['invariants', name, kind === 'once' ? 'query' : kind];
    if (query === undefined) return [];
    const declared = { ...(once && { action: once }), ...(query.whole === true && { isWhole: query.whole }) };
    return [{ name, f, kind, at, ...declared, withinMs, query, isForEachId: namesIn(query).includes('id') }];
  });
}

export function actionsWorkload(actions: Readonly<Record<string, ActionDefinition>>, invariants: readonly Invariant[]): Workload {
  const forRun = () => new ActionsOfRun(actions, invariants).parts();
  const finalReads = (keys: readonly string[]): FinalRead[] =>
    invariants.flatMap(({ f, action, isForEachId, query }) => {
      if (!isForEachId) return [{ f, value: { waitedMs: 0 } }];
      const ids = keys.flatMap((key) => (key.startsWith(`${action} `) ? Number(key.split(' ')[1]) : []));
      const size = IDS_PER_QUERY[query.command === undefined ? 'other' : 'command'];
      return Array.from({ length: Math.ceil(ids.length / size) }, (_, i) => ({
        f,
        value: { waitedMs: 0, ids: ids.slice(i * size, (i + 1) * size) },
      }));
    });
  return {
    name: 'actions',
    description: 'The actions of the application keep its invariants.',
    checkers: ['invariants'],
    invariants: invariants.map(({ query, at, isForEachId, ...stored }) => stored),
    lookups: lookupsAmong(actions, invariants),
    operations: forRun().operations,
    forRun,
    finalReads,
  };
}

/** The actions that only send GET or HEAD, and whose effect no invariant counts. None if that is true of all, which would leave no write. */
function lookupsAmong(actions: Readonly<Record<string, ActionDefinition>>, invariants: readonly Invariant[]): string[] {
  const isSafe = ({ request }: Pick<ActionDefinition, 'request'>): boolean => typeof request === 'string' && /^(?:GET|HEAD) /.test(request);
  const lookups = Object.entries(actions).filter(
    ([f, action]) => (action.steps ?? [action]).every(isSafe) && !invariants.some((invariant) => invariant.action === f),
  );
  return lookups.length === Object.keys(actions).length ? [] : lookups.map(([f]) => f);
}

/** The operations of one run. Its clients share the next id, and the ids that were acknowledged. */
class ActionsOfRun {
  readonly #actions: Readonly<Record<string, ActionDefinition>>;
  readonly #invariants: readonly Invariant[];
  /** The action of each acknowledged id. */
  readonly #acknowledged = new Map<number, string>();
  readonly #turnovers = new Map<Invariant, Turnover>();
  readonly #usedBlocks = new Set<number>();
  #nextId = FIRST_ACTION_ID;
  /** How often a query has seen fewer missing ids or rows than before. */
  #progress = 0;

  constructor(actions: Readonly<Record<string, ActionDefinition>>, invariants: readonly Invariant[]) {
    this.#actions = actions;
    this.#invariants = invariants;
  }

  parts(): Pick<Workload, 'operations' | 'remember'> {
    const actions = Object.entries(this.#actions).map(([f, action]) => [f, this.#action(f, action)] as const);
    const queryWeight = QUERY_SHARE * actions.reduce((sum, [, { weight }]) => sum + weight, 0);
    const queries = this.#invariants.map(
      (invariant) => [invariant.f, this.#query(invariant, invariant.kind === 'always' ? queryWeight : 0)] as const,
    );
    return {
      operations: Object.fromEntries([...actions, ...queries]),
      remember: (_memory, { f, value, readOnly }, { type }) => {
        const id = readOnly ? 0 : idIn(value);
        // A script has its own ids, which later actions must not use again.
        this.#nextId = Math.max(this.#nextId, id + 1);
        if (id > 0 && type === 'ok') this.#acknowledged.set(id, f);
        return null;
      },
    };
  }

  #action(f: string, { service, weight = 1, with: ranges = {}, ...call }: ActionDefinition): OperationKind {
    const isCounted = this.#invariants.some(({ action, isForEachId }) => action === f && isForEachId);
    const hasKey = namesIn(call).includes('key') || hasFunction(call);
    return {
      weight,
      service,
      keyless: true,
      value: ({ draw }) => {
        const id = this.#nextId++;
        const drawn = Object.entries(ranges).map(([name, range]) => [name, drawFrom(range, draw)]);
        return { id, ...(hasKey && { key: 1 + Math.floor((id - FIRST_ACTION_ID) / CALLS_PER_KEY) }), ...Object.fromEntries(drawn) };
      },
      ...(isCounted && { keys: (value) => [`${f} ${idIn(value)}`] }),
    };
  }

  #query(invariant: Invariant, weight: number): OperationKind {
    const again = (value: Json, answer: Json): FinalQuery | undefined => {
      const asked = value as FinalQuery;
      if (asked.control === 'before-load') return this.#avoidUsedIds(invariant, asked, answer as QueryAnswer);
      return asked.control === undefined ? this.#waitFurther(invariant, asked, answer as QueryAnswer) : undefined;
    };
    // Every answer counts as an observed value, even an empty one. The checker decides whether the answers prove anything.
    return { weight, service: invariant.query.service, keyless: true, readOnly: true, observed: (_, answer) => [answer], again };
  }

  /** Data of an earlier run would look like duplicates, or hide losses. A query by id that finds some goes on to the next block. */
  #avoidUsedIds(invariant: Invariant, asked: FinalQuery, answer: QueryAnswer): FinalQuery | undefined {
    const shown = listingOf(invariant, answer)?.ids ?? (asked.ids === undefined ? [] : answer.rows);
    for (const id of shown) this.#usedBlocks.add(blockOf(Number(id)));
    while (this.#usedBlocks.has(blockOf(this.#nextId)) && blockOf(this.#nextId) < BLOCKS_MAX) this.#nextId += IDS_PER_BLOCK;
    if (asked.ids === undefined || answer.count === 0 || blockOf(this.#nextId) >= BLOCKS_MAX) return undefined;
    return { ...asked, ids: asked.ids.map((id) => id + IDS_PER_BLOCK) };
  }

  /** The query that follows an answer which still lacks ids or lists rows. The wait begins again whenever any query sees progress. */
  #waitFurther(invariant: Invariant, asked: FinalQuery, answer: QueryAnswer): FinalQuery | undefined {
    const { ids, waitedMs, left: before, progress } = asked;
    const { left, boundMs } = this.#awaited(invariant, asked, answer);
    if (invariant.kind === 'eventually' && waitedMs === 0) this.#turnovers.set(invariant, new Turnover());
    const haveRowsLeft = this.#turnovers.get(invariant)?.hasProgressed(answer.rows) === true;
    if (before !== undefined && (left < before || haveRowsLeft)) this.#progress += 1;
    const sinceMs = progress === this.#progress ? waitedMs : 0;
    if (left === 0 || sinceMs >= boundMs) return undefined;
    return { ...(ids && { ids }), left: Math.min(left, before ?? left), waitedMs: sinceMs + AGAIN_MS, progress: this.#progress };
  }

  /** How many ids must still come or rows must still go, and for how long that may stay so. */
  #awaited({ kind, action, withinMs }: Invariant, { ids }: FinalQuery, answer: QueryAnswer): { left: number; boundMs: Ms } {
    if (kind !== 'once') {
      if (answer.count > 0 || answer.unfiltered === undefined) return { left: answer.count, boundMs: withinMs };
      return { left: this.#newestUnlisted(answer.unfiltered).length, boundMs: EFFECT_MS };
    }
    const found = new Set(answer.rows);
    const isMissing = (id: number): boolean => this.#acknowledged.get(id) === action && !found.has(String(id));
    const missing = (ids ?? [...this.#acknowledged.keys()]).filter(isMissing);
    const mayBeLate = found.size + (ids?.length ?? 0) > 0 && areNewest(missing, found);
    return { left: missing.length, boundMs: mayBeLate ? withinMs * GRACE_FACTOR : withinMs };
  }

  /** A filter cannot judge rows that have not arrived in its list yet. */
  #newestUnlisted({ ids }: Listing): number[] {
    const listed = new Set(ids.map(Number).filter((id) => this.#acknowledged.has(id)));
    const actions = new Set([...listed].map((id) => this.#acknowledged.get(id)));
    const unlisted = [...this.#acknowledged].flatMap(([id, action]) => (actions.has(action) && !listed.has(id) ? id : []));
    return areNewest(unlisted, listed) ? unlisted : [];
  }
}

function blockOf(id: number): number {
  return Math.floor((id - FIRST_ACTION_ID) / IDS_PER_BLOCK);
}

/** A function gets all values, so it may use any. */
export function hasFunction(value: unknown): boolean {
  return typeof value === 'function' || (typeof value === 'object' && value !== null && Object.values(value).some(hasFunction));
}

/** The id among the values of a call; 0 if there is none. */
function idIn(values: Json): number {
  return isJsonObject(values) ? Number(values['id']) : 0;
}

function drawFrom(range: string | readonly Json[], draw: Draw): Json {
  const [from = 0, to = 0] = typeof range === 'string' ? range.split('..').map(Number) : [];
  return typeof range === 'string' ? draw.integer(from, to) : draw.item(range);
}
