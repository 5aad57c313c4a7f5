/** Judges the queries of an application's invariants by what its actions were told. The history has both, and the plan says which is which. */
import {
  type About,
  type Advice,
  type Checker,
  type CheckerResult,
  type ClientEvent,
  type Finding,
  type HistoryEvent,
  isClientEvent,
  isJsonObject,
  type Json,
  type Plan,
  pairOperations,
  restartedByControl,
  type StoppedLists,
} from '../../src/core/index.ts';
import { ApplicationRecord, type Call, type RestartControl } from './application-record.ts';
import { Explainer } from './explain.ts';
import { withoutLongLists } from './long-lists.ts';
import { judgeOnce } from './once.ts';
import { describeGrowth } from './partial-lists.ts';
import { queriesAmong } from './queries.ts';
import { judgeRows } from './rows.ts';

const about: About = {
  property:
    '`always`: the query never lists a row. `eventually`: it lists none after the faults. `once`: an acknowledged action has exactly one effect, one with an unknown outcome at most one, and a refused one none.',
  broken: 'The rows, the actions that made them, and the faults on their connections at that time.',
  cannotSee:
    'Without an invariant, anything but wrong answers. Rows that break `always` only between two queries. A query that never shows an id of its action, or only rows from before the load, is inconclusive.',
  from: "The data tests of dbt, whose queries list the rows that break a rule, and Jepsen's set workload.",
};

const stuckAdvice: Advice = {
  cause: 'A worker never reconnects after its connection broke, or nobody takes up the work that a fault interrupted.',
  fix: 'Reconnect and subscribe again after an error, give each call a timeout, and hand unfinished work out again.',
};

const ONLY_ANSWERS = 'The system has no invariant, so only the answers to its actions were checked.';

export const invariants: Checker = {
  name: 'invariants',
  description: 'The invariants of an application hold, as its queries show.',
  about,
  findingNames: { anomalies: ['missing effect'] },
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
      mayHide: 'missing effects, which are not judged while work is pending',
      rank: 4,
      advice: stuckAdvice,
    },
  },
  open({ plan, recorded }) {
    const history: HistoryEvent[] = [];
    return {
      history(event) {
        history.push(recorded === undefined ? event : withoutLongLists(event, recorded, history.length));
      },
      finish: () => judge(plan, history),
    };
  },
};

function judge(plan: Plan, history: readonly HistoryEvent[]): CheckerResult {
  const { invariants: all } = plan.workload;
  if (all === undefined) return { verdict: 'unknown', reason: 'the system has no invariants', findings: [] };
  const { calls, restart } = splitAtRestart(history);
  const actions = calls.filter(({ invocation }) => !all.some(({ f }) => f === invocation.f));
  const record = new ApplicationRecord(plan, history, actions, restart);
  const explainer = new Explainer(record);
  const counts = { 'effect-missing': 0, 'effect-repeated': 0, 'effect-refused': 0, 'rows-found': 0, 'rows-left': 0 };
  const answers = judgeAnswers(record, explainer);
  const results = all.map((invariant) => {
    const own = calls.filter(({ invocation }) => invocation.f === invariant.f);
    const queries = queriesAmong(own, record);
    const rules = {
      once: ['effect-missing', 'effect-repeated', 'effect-refused'],
      always: ['rows-found'],
      eventually: ['rows-left'],
    } as const;
    for (const rule of rules[invariant.kind]) counts[rule] += queries.length;
    const judgeQueries = invariant.kind === 'once' ? judgeOnce : judgeRows;
    const { doubt, hasStopped, ...judged } = judgeQueries(invariant, queries, record, explainer);
    const hasGrown = queries.some(({ isFinal, completion }) => isFinal && describeGrowth(invariant, completion, record) !== undefined);
    const findings = judged.findings.map((finding) => withAdviceOfStandstill(finding, hasGrown));
    const failure = own.findLast(({ completion }) => completion?.type !== 'ok')?.completion;
    const unasked = `was not evaluated after the faults${failure === undefined ? '' : `: ${failure.seen ?? failure.error}`}`;
    const unclear = queries.findLast(({ asked, answer }) => answer.doubt !== undefined && asked?.control === undefined)?.answer.doubt;
    const why = queries.some(({ isFinal }) => isFinal) ? (unclear === undefined ? doubt : `has a query that ${unclear}`) : unasked;
    const reason = why ?? (plan.hasGoals === true ? unansweredReplica(own, actions, record.lastFaultAt) : undefined);
    return { findings, doubt: reason && `"${invariant.name}" ${reason}`, stoppedLists: hasStopped === true ? [invariant.f] : [] };
  });
  const found = [...answers.findings, ...results.flatMap((result) => result.findings)];
  // While work is still pending, a missing effect may yet come.
  const isPending = results.some(
    (result, i) => all[i]?.kind === 'eventually' && (result.findings.length > 0 || result.doubt !== undefined),
  );
  const findings = found.filter(({ rule }) => !isPending || rule !== 'effect-missing');
  const doubts = [...results.flatMap(({ doubt }) => doubt ?? []), ...neverAcknowledged(actions)];
  const undecided = doubts.length > 0 && { undecided: doubts.join('; ') };
  const stoppedLists = results.flatMap((result) => result.stoppedLists);
  const stopped = stoppedLists.length > 0 && { data: { stoppedLists } satisfies StoppedLists };
  if (findings.length > 0) {
    const reason = [...new Set(findings.map(({ title }) => title))].join('; ');
    return { verdict: 'invalid', reason, findings, counts, ...undecided, ...stopped };
  }
  if (doubts.length > 0) return { verdict: 'unknown', reason: doubts.join('; '), reasons: doubts, findings, counts, ...stopped };
  const checked = all.length === 0 ? [ONLY_ANSWERS] : all.map(({ name }) => `"${name}" holds.`);
  return { verdict: 'valid', findings, data: { summary: [...checked, ...answers.remarks] } };
}

/** A restart may repair a service, or make it lose more, so only the calls and queries before that control are judged. */
function splitAtRestart(history: readonly HistoryEvent[]): { calls: Call[]; restart?: RestartControl } {
  const calls: Call[] = [...pairOperations(history.filter(isClientEvent))];
  const event = history.find((each) => restartedByControl(each) !== undefined);
  if (event === undefined) return { calls };
  const isLater = ({ invocation }: Call): boolean => invocation.index > event.index;
  const restart = { nodes: restartedByControl(event) ?? [], calls: calls.filter(isLater) };
  return { calls: calls.filter((call) => !isLater(call)), restart };
}

/**
 * The effects that a stopped node owes may still be stored somewhere, so they are not called lost.
 * `hasGrown`: a restart has made the list grow again, so some node had stopped, but not which.
 */
function withAdviceOfStandstill(finding: Finding, hasGrown: boolean): Finding {
  if (finding.rule !== 'effect-missing' || (finding.node === undefined && !hasGrown)) return finding;
  const { holds: _, ...ofRule } = invariants.rules?.['effect-missing'] ?? {};
  return { ...finding, about: { ...ofRule, anomaly: 'missing effect', advice: stuckAdvice } };
}

/**
 * An assertion may be about something that a fault is allowed to break, like a status, and a broken connection may show long after its
 * fault. So a failed assertion is a violation only before the first fault, and after the final recovery.
 */
function judgeAnswers(
  { actions, firstFaultAt, recoveredAt }: ApplicationRecord,
  explainer: Explainer,
): { findings: Finding[]; remarks: string[] } {
  const failed = actions.filter(({ completion }) => completion?.detail?.assertion !== undefined);
  const explained = new Set(
    failed.filter(({ invocation, completion }) => firstFaultAt <= (completion?.time ?? 0) && invocation.time < recoveredAt),
  );
  const wrong = [
    ...actions.filter(({ completion }) => completion?.detail?.violation !== undefined),
    ...failed.filter((call) => !explained.has(call)),
  ];
  const names = new Set(wrong.map(({ invocation }) => invocation.f));
  const [first] = explained;
  const remark = `${explained.size} ${explained.size === 1 ? 'assertion' : 'assertions'} failed only during the faults or the recovery, which counts as an unknown outcome`;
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

/** A replica that takes actions may have a state of its own, so the answers of the others do not speak for it. */
function unansweredReplica(queries: readonly Call[], actions: readonly Call[], lastFaultAt: number): string | undefined {
  const isFinal = (value: Json): boolean => isJsonObject(value) && !('control' in value && 'waitedMs' in value);
  const endsOf = (calls: readonly Call[]): ClientEvent[] =>
    calls.flatMap(({ invocation, completion }) => (invocation.time > lastFaultAt && isFinal(invocation.value) ? (completion ?? []) : []));
  const answering = (calls: readonly Call[]) => new Set(endsOf(calls).flatMap(({ type, node }) => (type === 'ok' ? node : [])));
  const serving = answering(actions);
  const evaluated = answering(queries);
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
