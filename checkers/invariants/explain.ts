/** Findings about invariants: the rows, the actions that made them, and the faults on their connections at that time. */
import {
  brief,
  type ClientEvent,
  type Finding,
  type InvariantPlan,
  isJsonObject,
  type Json,
  type OperationsEvidence,
  type QueryAnswer,
  readableFields,
} from '../../src/core/index.ts';
import type { ApplicationRecord, Call } from './application-record.ts';
import { describeGrowth } from './partial-lists.ts';
import type { Counted } from './queries.ts';
import { findSuspects, type Standstill, type Suspicion } from './suspects.ts';

/** A finding cites at most so many actions, and so many rows. */
const CITED_MAX = 3;
const ROW_CHARS_MAX = 120;

interface Violation {
  readonly rule: string;
  readonly name: string;
  readonly title: string;
  readonly calls: readonly Call[];
  readonly query: ClientEvent;
  /** The end of a sentence about the query. */
  readonly answer: string;
  readonly rows: readonly Json[];
  readonly lost?: ReadonlyMap<Call, Counted> | undefined;
  readonly standstill: Standstill | undefined;
  /** A sentence about why the list is no page. */
  readonly growth?: string | undefined;
}

export class Explainer {
  readonly #record: ApplicationRecord;

  constructor(record: ApplicationRecord) {
    this.#record = record;
  }

  answers(action: string, calls: readonly Call[]): Finding {
    const cited = calls.slice(0, CITED_MAX);
    const { violation, assertion } = cited[0]?.completion?.detail ?? {};
    const isLate = (cited[0]?.invocation.time ?? 0) >= this.#record.recoveredAt;
    const when = isLate ? 'again, long after the last fault had ended' : 'before any fault had begun';
    const conclusion =
      violation === undefined ? `An assertion failed ${when}: ${assertion?.replace(/\s+/g, ' ').trim()}` : `In the first: ${violation}`;
    const operations = cited.map((call) => citation(call, findSuspects(call, undefined, this.#record)));
    const evidence = {
      type: 'operations',
      kind: `answer ${action}`,
      count: calls.length,
      operations,
      conclusion,
    } satisfies OperationsEvidence;
    return {
      rule: 'wrong-answer',
      title: `${calls.length} ${calls.length === 1 ? 'call' : 'calls'} of ${action} got a wrong answer`,
      message: [...operations.map(({ text }) => `${text}.`), conclusion].join(' '),
      events: cited.map(({ invocation }) => invocation.index),
      evidence,
    };
  }

  rows({ name, kind, withinMs }: InvariantPlan, { count, rows }: QueryAnswer, query: ClientEvent, standstill?: Standstill): Finding {
    const shown = rows.slice(0, CITED_MAX).map((row) => brief(readableFields(row), ROW_CHARS_MAX));
    const listed = `${count} ${count === 1 ? 'row' : 'rows'}: ${shown.join(', ')}${count > shown.length ? ', ...' : ''}`;
    const earlier = this.#record.actions.filter(({ invocation }) => invocation.index < query.index);
    const makers = [...new Set(rows.slice(0, CITED_MAX).flatMap((row) => makersOf(row, earlier)))];
    const answer =
      kind === 'always' ? `listed ${listed}` : `still listed ${listed}, ${withinMs / 1000} s after its last progress (\`within\`)`;
    const rule = kind === 'always' ? 'rows-found' : 'rows-left';
    return this.#finding({ rule, name, title: `"${name}" does not hold`, calls: makers, query, answer, rows, standstill });
  }

  effects(invariant: InvariantPlan, rule: string, found: ReadonlyMap<Call, Counted>, standstill?: Standstill): Finding {
    const { name, action, withinMs } = invariant;
    const sorted = [...found].sort(([a], [b]) => a.invocation.index - b.invocation.index);
    const calls = sorted.map(([call]) => call);
    const many = `${calls.length} ${calls.length === 1 ? 'call' : 'calls'} of ${action}`;
    const what =
      { 'effect-missing': `${many} had no effect, though acknowledged`, 'effect-repeated': `${many} took effect more than once` }[rule] ??
      `${many} took effect, though refused`;
    const rows = sorted.slice(0, 20).map(([{ invocation }, { count }]) => ({ id: Object(invocation.value).id, effects: count }));
    const counted = rows.slice(0, CITED_MAX).map(({ id, effects }) => `${effects} for id ${id}`);
    const waited =
      rule === 'effect-missing' ? `, also after ${withinMs / 1000} s without progress (for queued work, raise \`within\`)` : '';
    const query = sorted[0]?.[1].query as ClientEvent;
    const title = `"${name}" does not hold: ${what}`;
    const answer = `counted the effects: ${counted.join(', ')}${waited}`;
    const lost = rule === 'effect-missing' ? found : undefined;
    const growth = lost && describeGrowth(invariant, query, this.#record);
    return this.#finding({ rule, name, title, calls, query, answer, rows, lost, standstill, growth });
  }

  #finding({ rule, name, title, calls, query, answer, rows, lost, standstill, growth = '' }: Violation): Finding {
    const cited = calls.slice(0, CITED_MAX);
    // Faults that only met a call on its way say nothing about a node that had stopped.
    const suspicionOf = (call: Call): Suspicion | undefined =>
      standstill === undefined ? findSuspects(call, lost?.get(call), this.#record) : undefined;
    const operations = cited.map((call) => citation(call, suspicionOf(call)));
    const conclusion = [`The query of "${name}" on ${query.node} ${answer}.`, ...(standstill?.sentences ?? []), growth].join(' ').trimEnd();
    const evidence = {
      type: 'operations',
      kind: `${rule} ${name}`,
      count: Math.max(1, calls.length),
      operations,
      conclusion,
    } satisfies OperationsEvidence;
    const message = [...operations.map(({ text }) => `${text}.`), conclusion].join(' ');
    const events = [...cited.map(({ invocation }) => invocation.index), query.index];
    return {
      rule,
      invariant: name,
      title,
      message,
      events,
      ...standstill?.blame,
      evidence: operations.length === 0 ? { kind: evidence.kind, rows } : { ...evidence, rows },
    };
  }
}

function describeCall({ invocation, completion }: Call): string {
  const steps = completion?.detail?.steps;
  return `${readableFields(invocation.value)} ${describeCallOutcome(completion)}${steps === undefined ? '' : ` (${steps.join('; ')})`}`;
}

/** The actions whose id is in the row. Without any: those that sent the same values as its columns of the same names. */
function makersOf(row: Json, actions: readonly Call[]): Call[] {
  const cells = new Set(JSON.stringify(row).match(/\d+/g));
  const byId = actions.filter(({ invocation }) => cells.has(String(Object(invocation.value).id)));
  if (byId.length > 0 || !isJsonObject(row)) return byId;
  return actions.filter(({ invocation, completion }) => {
    const shared = Object.entries(Object(invocation.value)).filter(([name]) => Object.hasOwn(row, name));
    return completion?.type !== 'fail' && shared.length > 0 && shared.every(([name, value]) => String(row[name]) === String(value));
  });
}

function citation(call: Call, suspicion: Suspicion | undefined): OperationsEvidence['operations'][number] {
  const { invocation, completion } = call;
  const { index: invoke, process, f } = invocation;
  const node = completion?.node ?? invocation.node;
  return {
    invoke,
    complete: completion?.index ?? null,
    process,
    f,
    outcome: completion?.type === 'ok' || completion?.type === 'fail' ? completion.type : 'info',
    text: `${f} ${describeCall(call)}${suspicion?.clause ?? ''}`,
    isWrong: true,
    ...(node && { node }),
    ...(suspicion && { faults: suspicion.faults }),
  };
}

function describeCallOutcome(completion: ClientEvent | undefined): string {
  if (completion?.type === 'ok') return 'was acknowledged';
  if ((completion?.detail?.violation ?? completion?.detail?.assertion) !== undefined) return 'got a wrong answer';
  return `${completion?.type === 'fail' ? 'was refused' : 'had an unknown outcome'} (${completion?.error ?? 'no answer'})`;
}
