/** The client of a service: turns the operations of the workload `actions` into calls, and their results into those of the history. */
import {
  type AttemptResult,
  brief,
  type Client,
  type ErrorMeaning,
  type FinalQuery,
  getOrInsert,
  isJsonObject,
  type Json,
  messageOf,
  type NodeId,
  type Operation,
  operationErrors,
  type QueryAnswer,
} from '../core/index.ts';
import { type ActionDefinition, type CallValues, error, ok } from '../system/index.ts';
import { withThrown } from '../system/resolve.ts';
import { Caller, CallFailure, type CallOptions, codeIn } from './calls.ts';
import { AGAIN_MS, type Invariant } from './workload.ts';

/** The history keeps at most this many of the rows that break a rule. */
const ROWS_MAX = 20;
/** An answer lists one id at most this many times, however many effects it had. */
const EFFECTS_MAX = 1000;
const MESSAGE_CHARS_MAX = 300;

const unknownOutcome = (meaning: string): ErrorMeaning => ({ definite: false, retry: false, meaning });
const numbered = (name: string, from: number, to: number, meaning: string): [string, ErrorMeaning][] =>
  Array.from({ length: to - from + 1 }, (_, i) => [`${name}-${from + i}`, unknownOutcome(meaning)]);

export const callErrors: Readonly<Record<string, ErrorMeaning>> = {
  rejected: { definite: true, retry: false, meaning: 'the action lists this answer under `refused`' },
  'query-failed': { definite: true, retry: true, meaning: 'the query gave no list of rows' },
  ...Object.fromEntries([...numbered('http', 300, 599, 'the status of the response'), ...numbered('exit', 1, 255, 'the exit code')]),
};

export function createClient(
  options: CallOptions,
  actions: Readonly<Record<string, ActionDefinition>>,
  invariants: readonly Invariant[],
): Client {
  const { clock, warn } = options.context;
  const callers = new Map<string, Caller>();
  /** The open attempt, with the key of its caller. */
  let current: { readonly key: string } | undefined;

  return {
    attempt(node, operation, _identity, done) {
      const attempt = { key: `${node} ${operation.readOnly}` };
      current = attempt;
      void carryOut(attempt.key, node, operation).then((result) =>
        // A timer leaves the promise, so that an error in the callback does not become a rejection that nobody handles.
        clock.timer(0, () => {
          if (current !== attempt) return;
          current = undefined;
          done(result);
        }),
      );
    },
    abandon() {
      callers.get(current?.key ?? '')?.close();
      callers.delete(current?.key ?? '');
      current = undefined;
    },
    close() {
      current = undefined;
      for (const caller of callers.values()) caller.close();
    },
  };

  async function carryOut(key: string, node: NodeId, { f, value, readOnly }: Operation): Promise<AttemptResult> {
    const caller = getOrInsert(callers, key, () => new Caller(options, node, readOnly));
    const invariant = invariants.find((each) => each.f === f);
    try {
      if (invariant !== undefined) return ok(await runQuery(caller, invariant, value as FinalQuery | null));
      await caller.call(actions[f] ?? { service: '' }, value as CallValues);
      return ok();
    } catch (cause) {
      const failure = cause instanceof CallFailure ? cause : new CallFailure('internal', messageOf(cause), codeIn(cause, 'code'));
      const seen = brief(failure.message, MESSAGE_CHARS_MAX);
      if (invariant !== undefined)
        return failure.error === 'not-leader'
          ? error('not-leader')
          : withThrown(error<string>('query-failed', { seen }), `the query of "${invariant.name}"`, cause);
      if (actions[f]?.refused?.some((code) => String(code) === String(failure.code))) return error<string>('rejected', { seen });
      const isKnown = Object.hasOwn(callErrors, failure.error) || Object.hasOwn(operationErrors, failure.error);
      if (callers.get(key) === caller && isLikelyMistake(failure)) warn?.(`${f}: ${seen}`);
      return withThrown(error<string>(isKnown ? failure.error : 'internal'), `the action ${f}`, cause);
    }
  }

  async function runQuery(caller: Caller, { query, kind }: Invariant, final: FinalQuery | null): Promise<QueryAnswer> {
    if ((final?.waitedMs ?? 0) > 0) await new Promise<void>((waited) => clock.timer(AGAIN_MS, waited));
    const rows: Json[] = final?.ids === undefined ? rowsOf(await caller.call(query, {})) : [];
    for (const id of final?.ids ?? []) {
      const answer = await caller
        .call(query, { id })
        .catch((cause: unknown) => (cause instanceof CallFailure && cause.error === 'http-404' ? 0 : Promise.reject(cause)));
      // A successful request has found its object, even if the response has no body.
      const effectCount = countOf(query.request === undefined ? answer : (answer ?? true));
      rows.push(...Array.from({ length: Math.min(EFFECTS_MAX, effectCount) }, () => id));
    }
    return { count: rows.length, rows: kind === 'once' ? rows.map(idOf) : rows.slice(0, ROWS_MAX) };
  }
}

/** Faults cause errors of the server and of the network all the time. Others are probably mistakes in the description. */
function isLikelyMistake({ error: code, message }: CallFailure): boolean {
  return /^(?:internal|bad-request|exit-\d+|http-[34]\d\d)$/.test(code) && !/connect|ECONN|EPIPE|socket|shut/i.test(message);
}

/** Anything but a list is refused: taken for no rows, it would look like a pass. */
function rowsOf(answer: unknown): Json[] {
  if (!Array.isArray(answer)) throw new Error(`expected the query to give a list of rows, got ${JSON.stringify(answer) ?? 'nothing'}`);
  return JSON.parse(JSON.stringify(answer, (_name, value) => (typeof value === 'bigint' ? String(value) : value)));
}

/** The effects of one id: a number, the rows of a list, none for nothing, and one for anything else. */
function countOf(answer: unknown): number {
  if (Array.isArray(answer)) return answer.length;
  if (answer === null || answer === undefined || answer === false) return 0;
  return /^\d+$/.test(String(answer)) ? Number(answer) : 1;
}

/** The field `id` of a row, or else its first column. */
function idOf(row: Json): string {
  const [first = row] = Array.isArray(row) || isJsonObject(row) ? Object.values(row) : [];
  return String(isJsonObject(row) ? (row['id'] ?? first) : first);
}
