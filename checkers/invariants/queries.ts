/** The answered queries of one invariant. */
import {
  type ClientEvent,
  type FinalQuery,
  type Finding,
  type InvariantPlan,
  isJsonObject,
  type Json,
  type QueryAnswer,
} from '../../src/core/index.ts';
import type { ApplicationRecord, Call } from './application-record.ts';

export interface Query {
  /** Null during the load. */
  readonly asked: FinalQuery | null;
  /** Whether it came after all faults, and is no control. Only such an answer proves that something is missing. */
  readonly isFinal: boolean;
  readonly answer: QueryAnswer;
  readonly completion: ClientEvent;
}

/** What the queries have shown about the effects of a call. */
export interface Counted {
  readonly count: number;
  readonly query: ClientEvent;
  /** For a lost effect: the last answer that still had it. */
  readonly shownBy?: ClientEvent | undefined;
}

export interface Judged {
  readonly findings: Finding[];
  /** The end of a sentence about the invariant. */
  readonly doubt: string | undefined;
  /** The doubt is about a list that has stopped growing, which a restart of the services that feed it may settle. */
  readonly hasStopped?: boolean | undefined;
}

export type Doubt = Omit<Judged, 'findings'>;

export function queriesAmong(calls: readonly Call[], { plan, lastFaultAt }: ApplicationRecord): Query[] {
  return calls.flatMap(({ invocation, completion }) => {
    if (completion?.type !== 'ok' || !isAnswer(completion.value)) return [];
    const asked = invocation.value as FinalQuery | null;
    // A run with dynamic faults also makes its final queries before a restart.
    const isEarly = plan.aims !== undefined && completion.time < lastFaultAt;
    return { asked, isFinal: asked !== null && asked.control === undefined && !isEarly, answer: completion.value, completion };
  });
}

/** After the faults, a query is repeated on its node until nothing is left, or nothing has changed for long. */
export function lastQueries(queries: readonly Query[]): Query[] {
  const finals = queries.filter(({ isFinal }) => isFinal);
  return [...new Map(finals.map((query) => [`${query.completion.node} ${query.asked?.ids?.[0]}`, query])).values()];
}

export function isExhausted({ withinMs }: InvariantPlan, { asked }: Query): boolean {
  return (asked?.waitedMs ?? 0) >= withinMs;
}

export function isAnswer(value: Json): value is QueryAnswer {
  return isJsonObject(value) && typeof value['count'] === 'number' && Array.isArray(value['rows']);
}
