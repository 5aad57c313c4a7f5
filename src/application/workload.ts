/** The actions and the queries of an application, as the operations of one workload. */
import {
  areNewest,
  type Draw,
  type FinalQuery,
  type FinalRead,
  GRACE_FACTOR,
  type InvariantPlan,
  isJsonObject,
  type Json,
  type Ms,
  type OperationKind,
  type QueryAnswer,
  type Workload,
} from '../core/index.ts';
import { type Path, parseDuration } from '../suite/index.ts';
import type { ActionDefinition, ApplicationDefinition, QueryDefinition } from '../system/index.ts';
import { namesIn } from './templates.ts';

/** Ids are large, so that no other number in a row is taken for one. They fit a column of 32 bits. */
export const FIRST_ID = 1_000_001;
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

export function invariantsOf({ invariants = {}, actions = {} }: ApplicationDefinition): Invariant[] {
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
    const withinMs = within === undefined ? { once: 5000, always: 0, eventually: 15_000 }[kind] : parseDuration(within);
    const at = ['invariants', name, kind === 'once' ? 'query' : kind];
    return query === undefined
      ? []
      : [{ name, f, kind, at, ...(once && { action: once }), withinMs, query, isForEachId: namesIn(query).includes('id') }];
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
    operations: forRun().operations,
    forRun,
    finalReads,
  };
}

/** The operations of one run. Its clients share the next id, and the ids that were acknowledged. */
class ActionsOfRun {
  readonly #actions: Readonly<Record<string, ActionDefinition>>;
  readonly #invariants: readonly Invariant[];
  /** The action of each acknowledged id. */
  readonly #acknowledged = new Map<number, string>();
  #nextId = FIRST_ID;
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
        return { id, ...(hasKey && { key: 1 + Math.floor((id - FIRST_ID) / CALLS_PER_KEY) }), ...Object.fromEntries(drawn) };
      },
      ...(isCounted && { keys: (value) => [`${f} ${idIn(value)}`] }),
    };
  }

  #query({ query, kind, action, withinMs }: Invariant, weight: number): OperationKind {
    /** The query that follows an answer which still lacks ids or lists rows. The wait begins again whenever any query sees progress. */
    const again = (value: Json, answer: Json): FinalQuery | undefined => {
      const { ids, waitedMs, left: before, progress } = value as FinalQuery;
      const { count, rows } = answer as QueryAnswer;
      const found = new Set(rows);
      const isMissing = (id: number): boolean => this.#acknowledged.get(id) === action && !found.has(String(id));
      const missing = kind === 'once' ? (ids ?? [...this.#acknowledged.keys()]).filter(isMissing) : [];
      const left = kind === 'once' ? missing.length : count;
      if (before !== undefined && left < before) this.#progress += 1;
      const sinceMs = progress === this.#progress ? waitedMs : 0;
      // The newest ids may only be late.
      const boundMs =
        kind === 'once' && found.size + (ids?.length ?? 0) > 0 && areNewest(missing, found) ? withinMs * GRACE_FACTOR : withinMs;
      if (left === 0 || sinceMs >= boundMs) return undefined;
      return { ...(ids && { ids }), left: Math.min(left, before ?? left), waitedMs: sinceMs + AGAIN_MS, progress: this.#progress };
    };
    // Every answer counts as an observed value, even an empty one. The checker decides whether the answers prove anything.
    return { weight, service: query.service, keyless: true, readOnly: true, observed: (_, answer) => [answer], again };
  }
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
