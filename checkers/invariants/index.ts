/** Judges the queries of an application's invariants by what its actions were told. The history has both, and the plan says which is which. */
import {
  type About,
  areNewest,
  type Checker,
  type CheckerResult,
  type ClientEvent,
  type FinalQuery,
  type Finding,
  type HistoryEvent,
  type InvariantPlan,
  isClientEvent,
  isJsonObject,
  type Json,
  type Plan,
  pairOperations,
  type QueryAnswer,
} from '../../src/core/index.ts';
import { type Call, Explainer } from './explain.ts';
import { findUnclearCalls } from './unclear-calls.ts';

const about: About = {
  property:
    '`always`: the query never lists a row. `eventually`: it lists none after the faults. `once`: an acknowledged action has exactly one effect, one with an unknown outcome at most one, and a refused one none.',
  broken: 'The rows, the actions that made them, and the faults on their connections at that time.',
  cannotSee:
    'Rows that break `always` only between two queries. A query that asks the wrong question: if it never shows an id of its action, the result is unknown.',
  from: "The data tests of dbt, whose queries list the rows that break a rule, and Jepsen's set workload.",
};

export const invariants: Checker = {
  name: 'invariants',
  description: 'The invariants of an application hold, as its queries show.',
  about,
  rules: {
    'effect-missing': {
      holds: 'An acknowledged action has an effect.',
      anomaly: 'lost write',
      title: 'an acknowledged action had no effect',
      why: 'A call that was acknowledged must have an effect.',
      rank: 1,
      advice: {
        cause: 'The service answers before the write is committed, ignores an error of the commit, or keeps pending work only in memory.',
        fix: 'Answer only after the commit has succeeded. Store pending work, and remove it only when it is done.',
      },
    },
    'effect-repeated': {
      holds: 'No action has more than one effect.',
      anomaly: 'duplicate write',
      title: 'an action had more than one effect',
      why: 'Each call has an id of its own, and may take effect only once.',
      rank: 2,
    },
    'effect-refused': {
      holds: 'A refused action has no effect.',
      anomaly: 'aborted write',
      title: 'a refused action had an effect',
      why: 'A call that was refused must have no effect.',
      rank: 3,
    },
    'wrong-answer': {
      holds: 'No action gets an answer that it knows to be wrong.',
      anomaly: 'wrong answer',
      title: 'an action got a wrong answer',
      rank: 0,
    },
    'rows-found': {
      holds: 'No query of `always` lists a row.',
      anomaly: 'broken invariant',
      title: 'a query listed rows',
      rank: 0,
      advice: {
        cause: 'Two requests read the same rows and then both write, or a fault stops a request between two writes that belong together.',
        fix: 'Put the check and its writes into one serializable transaction, or enforce the rule with a constraint or a lock.',
      },
    },
    'rows-left': {
      holds: 'After the faults, no query of `eventually` lists a row.',
      anomaly: 'broken invariant',
      title: 'rows were left after the faults',
      isLiveness: true,
      rank: 4,
      advice: {
        cause: 'A worker never reconnects after its connection broke, or nobody takes up the work that a fault interrupted.',
        fix: 'Reconnect and subscribe again after an error, give each call a timeout, and hand unfinished work out again.',
      },
    },
  },
  open({ plan }) {
    const history: HistoryEvent[] = [];
    return { history: (event) => void history.push(event), finish: () => judge(plan, history) };
  },
};

interface Query {
  readonly final: FinalQuery | null;
  readonly answer: QueryAnswer;
  readonly completion: ClientEvent;
}

function judge(plan: Plan, history: readonly HistoryEvent[]): CheckerResult {
  const { invariants: all = [] } = plan.workload;
  if (all.length === 0) return { verdict: 'unknown', reason: 'the system has no invariants', findings: [] };
  const calls: Call[] = [...pairOperations(history.filter(isClientEvent))];
  const actions = calls.filter(({ invocation }) => !all.some(({ f }) => f === invocation.f));
  const explainer = new Explainer(plan, history, actions);
  const counts = { 'effect-missing': 0, 'effect-repeated': 0, 'effect-refused': 0, 'rows-found': 0, 'rows-left': 0 };
  const answers = judgeAnswers(actions, explainer);
  // A run that aims its faults also makes its final queries before a restart. They say nothing about the faults that follow.
  const { lastFaultAt } = explainer;
  const isEarly = ({ time }: ClientEvent): boolean => plan.aims !== undefined && time < lastFaultAt;
  const results = all.map((invariant) => {
    const own = calls.filter(({ invocation }) => invocation.f === invariant.f);
    const queries = own.flatMap(({ invocation, completion }): Query[] =>
      completion?.type === 'ok' && isAnswer(completion.value)
        ? [{ final: isEarly(completion) ? null : (invocation.value as FinalQuery | null), answer: completion.value, completion }]
        : [],
    );
    const rules = {
      once: ['effect-missing', 'effect-repeated', 'effect-refused'],
      always: ['rows-found'],
      eventually: ['rows-left'],
    } as const;
    for (const rule of rules[invariant.kind]) counts[rule] += queries.length;
    const { findings, doubt } =
      invariant.kind === 'once' ? judgeOnce(invariant, queries, actions, explainer, plan) : judgeRows(invariant, queries, explainer);
    const failure = own.findLast(({ completion }) => completion?.type !== 'ok')?.completion;
    const unasked = `was not evaluated after the faults${failure === undefined ? '' : `: ${failure.seen ?? failure.error}`}`;
    const unclear = queries.findLast(({ answer }) => answer.doubt !== undefined)?.answer.doubt;
    const why = queries.some(({ final }) => final !== null) ? (unclear === undefined ? doubt : `has a query that ${unclear}`) : unasked;
    const reason = why ?? (plan.hasGoals === true ? unansweredReplica(own, actions, lastFaultAt) : undefined);
    return { findings, doubt: reason && `"${invariant.name}" ${reason}` };
  });
  const found = [...answers.findings, ...results.flatMap((result) => result.findings)];
  // While work is still pending, a missing effect may yet come.
  const isPending = results.some(
    (result, i) => all[i]?.kind === 'eventually' && (result.findings.length > 0 || result.doubt !== undefined),
  );
  const findings = found.filter(({ rule }) => !isPending || rule !== 'effect-missing');
  if (findings.length > 0)
    return { verdict: 'invalid', reason: [...new Set(findings.map(({ title }) => title))].join('; '), findings, counts };
  const doubts = [...results.flatMap(({ doubt }) => doubt ?? []), ...neverAcknowledged(actions)];
  if (doubts.length > 0) return { verdict: 'unknown', reason: doubts.join('; '), findings, counts };
  return { verdict: 'valid', findings, data: { summary: [...all.map(({ name }) => `"${name}" holds.`), ...answers.remarks] } };
}

/**
 * An assertion may be about something that a fault is allowed to break, like a status, and a broken connection may show long after its
 * fault. So a failed assertion is a violation only before the first fault.
 */
function judgeAnswers(actions: readonly Call[], explainer: Explainer): { findings: Finding[]; remarks: string[] } {
  const failed = actions.filter(({ completion }) => completion?.detail?.assertion !== undefined);
  const explained = new Set(failed.filter(({ completion }) => explainer.firstFaultAt <= (completion?.time ?? 0)));
  const wrong = [
    ...actions.filter(({ completion }) => completion?.detail?.violation !== undefined),
    ...failed.filter((call) => !explained.has(call)),
  ];
  const names = new Set(wrong.map(({ invocation }) => invocation.f));
  const [first] = explained;
  const remark = `${explained.size} ${explained.size === 1 ? 'assertion' : 'assertions'} failed once the faults had begun, which counts as an unknown outcome`;
  return {
    findings: [...names].map((f) =>
      explainer.answers(
        f,
        wrong.filter(({ invocation }) => invocation.f === f),
      ),
    ),
    remarks: first === undefined ? [] : [`${remark}: ${first.completion?.detail?.assertion?.split('\n')[0]}`],
  };
}

interface Judged {
  readonly findings: Finding[];
  /** The end of a sentence about the invariant. */
  readonly doubt: string | undefined;
}

function judgeRows(invariant: InvariantPlan, queries: readonly Query[], explainer: Explainer): Judged {
  const withRows = (invariant.kind === 'always' ? queries : lastQueries(queries)).filter(({ answer }) => answer.count > 0);
  const proof = withRows.find((query) => invariant.kind === 'always' || isExhausted(invariant, query));
  if (proof !== undefined) return { findings: [explainer.rows(invariant, proof.answer, proof.completion)], doubt: undefined };
  return {
    findings: [],
    doubt: withRows[0] && `still had ${withRows[0].answer.count} rows when the time for final reads was over: raise \`within\``,
  };
}

function judgeOnce(
  invariant: InvariantPlan,
  queries: readonly Query[],
  actions: readonly Call[],
  explainer: Explainer,
  plan: Plan,
): Judged {
  const own = new Map(
    actions.filter(({ invocation }) => invocation.f === invariant.action).map((call) => [String(Object(call.invocation.value).id), call]),
  );
  const wrong = { 'effect-missing': new Map(), 'effect-repeated': new Map(), 'effect-refused': new Map() } satisfies Record<
    string,
    Map<Call, unknown>
  >;
  const last = new Set(lastQueries(queries));
  const undecided = new Set(own.keys());
  const awaited = new Set<string>();
  const seen = new Set<string>();
  for (const query of queries.filter(({ final }) => final !== null)) {
    const effects = new Map<Json, number>();
    for (const id of query.answer.rows) effects.set(id, (effects.get(id) ?? 0) + 1);
    for (const id of query.final?.ids?.map(String) ?? own.keys()) {
      const call = own.get(id);
      const found = { count: effects.get(id) ?? 0, query: query.completion };
      if (call === undefined) continue;
      undecided.delete(id);
      if (found.count > 0) seen.add(id);
      if (found.count > 1) wrong['effect-repeated'].set(call, found);
      else if (found.count > 0 && call.completion?.type === 'fail') wrong['effect-refused'].set(call, found);
      if (found.count > 0 || call.completion?.type !== 'ok' || !last.has(query)) continue;
      if (isExhausted(invariant, query)) wrong['effect-missing'].set(call, found);
      else awaited.add(id);
    }
  }
  if (seen.size === 0) {
    const [other] = queries.at(-1)?.answer.rows ?? [];
    const cause =
      other === undefined
        ? 'either it asks the wrong question, or nothing was stored'
        : `it lists ${JSON.stringify(other)}, which no call has sent. The field \`id\`, or else the first column, must hold the {id}`;
    return { findings: [], doubt: `has a query that shows no id of ${invariant.action}: ${cause}` };
  }
  const callsWith = (isWanted: (id: string) => boolean): Call[] => [...own].flatMap(([id, call]) => (isWanted(id) ? call : []));
  const withEffect = callsWith((id) => seen.has(id));
  const withoutEffect = callsWith((id) => !seen.has(id) && !undecided.has(id));
  const unclear = findUnclearCalls(withoutEffect, withEffect);
  for (const call of unclear?.calls ?? []) wrong['effect-missing'].delete(call);
  // No fault came after these effects were due, so more time might have brought them. Runs of earlier releases keep their verdict.
  const missing = [...wrong['effect-missing'].keys()];
  const missingIds = missing.map(({ invocation }) => Number(Object(invocation.value).id));
  const mayBeLate =
    plan.hasGoals === true &&
    missing.length > 0 &&
    missing.every(({ invocation }) => invocation.time > explainer.lastFaultAt) &&
    areNewest(missingIds, seen);
  if (mayBeLate) wrong['effect-missing'].clear();
  const findings = Object.entries(wrong).flatMap(([rule, calls]) => (calls.size === 0 ? [] : [explainer.effects(invariant, rule, calls)]));
  const left = undecided.size + awaited.size;
  if (mayBeLate)
    return { findings, doubt: `lacks the effects of the last ${missing.length} calls, which may only be late: raise \`within\`` };
  return {
    findings,
    doubt: left === 0 ? unclear?.doubt : `was not decided for ${left} ids when the time for final reads was over: raise \`within\``,
  };
}

/** After the faults, a query is repeated on its node until nothing is left, or nothing has changed for long. */
function lastQueries(queries: readonly Query[]): Query[] {
  return [
    ...new Map(
      queries.filter(({ final }) => final !== null).map((query) => [`${query.completion.node} ${query.final?.ids?.[0]}`, query]),
    ).values(),
  ];
}

function isExhausted({ withinMs }: InvariantPlan, { final }: Query): boolean {
  return (final?.waitedMs ?? 0) >= withinMs;
}

/** A replica that takes actions may have a state of its own, so the answers of the others do not speak for it. */
function unansweredReplica(queries: readonly Call[], actions: readonly Call[], lastFaultAt: number): string | undefined {
  const endsOf = (calls: readonly Call[]): ClientEvent[] =>
    calls.flatMap(({ invocation, completion }) => (invocation.time > lastFaultAt && invocation.value !== null ? (completion ?? []) : []));
  const answering = (calls: readonly Call[]) => new Set(endsOf(calls).flatMap(({ type, node }) => (type === 'ok' ? node : [])));
  const [serving, evaluated] = [answering(actions), answering(queries)];
  const failure = endsOf(queries).findLast(({ node, error }) => error !== 'not-leader' && serving.has(node) && !evaluated.has(node));
  return failure && `was not evaluated on ${failure.node} after the faults: ${failure.seen ?? failure.error}`;
}

/** An invariant holds trivially if an action never worked. */
function neverAcknowledged(actions: readonly Call[]): string[] {
  const names = new Set(actions.map(({ invocation }) => invocation.f));
  for (const { invocation, completion } of actions) if (completion?.type === 'ok') names.delete(invocation.f);
  const errorOf = (f: string): string | undefined => actions.findLast(({ invocation }) => invocation.f === f)?.completion?.error;
  return actions.length === 0 ? ['no action was sent'] : [...names].map((f) => `${f} was never acknowledged (${errorOf(f)})`);
}

function isAnswer(value: Json): value is QueryAnswer {
  return isJsonObject(value) && typeof value['count'] === 'number' && Array.isArray(value['rows']);
}
