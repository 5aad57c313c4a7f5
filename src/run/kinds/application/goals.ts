/** The goals of a system with actions. They follow from the history of its run. */
import {
  type ClientEvent,
  type FaultReport,
  type Goal,
  type History,
  isClientEvent,
  isJsonObject,
  isQuery,
  linksCutBy,
  type Plan,
  restartsNodes,
  storedDataGoals,
  worldNamed,
} from '../../../core/index.ts';
import { formatCount, plural } from '../../../report/index.ts';
import { isUnanswered } from '../../goals/activity.ts';
import { goal } from '../../goals/goal.ts';

/** Default faults leave about half of the calls unanswered. A run needs this many acknowledged calls, or this share. */
const ACKNOWLEDGED_MIN = { count: 100, share: 0.05 } as const;
const SLOW_ADVICE = 'Lower --rate or --concurrency, or raise attemptTimeout in a suite';

interface Call {
  readonly invocation: ClientEvent;
  readonly completion: ClientEvent;
}

export function applicationGoals(plan: Plan, faults: readonly FaultReport[], history: History): Goal[] {
  if (plan.hasGoals !== true) return [];
  const calls = callsIn(history).filter(({ invocation }) => !isQuery(plan, invocation.f));
  return [
    ...(plan.faultsDrawn === true ? acknowledgedGoals(calls) : []),
    ...retryGoals(calls, faults),
    ...queryGoals(plan, history),
    ...setUpGoals(plan, history),
    ...storedDataGoals(plan.workload),
  ];
}

/** This goal exists only while it is open: the run had a cut, in a world whose proxies accept new connections during it. */
export function connectTimeoutGoals(plan: Plan, faults: readonly FaultReport[]): Goal[] {
  if (worldNamed(plan.world).connectsTimeOut) return [];
  // The record of a ring or a bridge does not name its links.
  const isCut = (fault: FaultReport): boolean =>
    fault.kind === 'partition' || (fault.kind === 'drop' && linksCutBy(plan, fault).length > 0);
  if (!faults.some((fault) => fault.state === 'in-force' && isCut(fault))) return [];
  const text = {
    what: 'a new connection across a partition times out',
    test: 'connect timeouts',
    lack: `in the world ${plan.world}, a proxy accepts new connections during a partition`,
    required: false,
    advice: 'For connect timeouts, use --world namespaces on Linux',
    hasRemedy: true as const,
  };
  return [goal(text, false)];
}

function callsIn(history: History): Call[] {
  const open = new Map<number, ClientEvent>();
  const calls: Call[] = [];
  for (const event of history) {
    if (!isClientEvent(event)) continue;
    const invocation = open.get(event.process);
    open.set(event.process, event);
    if (event.type !== 'invoke' && invocation !== undefined) calls.push({ invocation, completion: event });
  }
  return calls;
}

/** A service that is overloaded answers only between the faults, so no fault meets work that it has acknowledged. */
function acknowledgedGoals(calls: readonly Call[]): Goal[] {
  const okCount = calls.filter(({ completion }) => completion.type === 'ok').length;
  if (okCount === 0) return noAcknowledgedGoals(calls);
  const unansweredCount = calls.filter(({ completion }) => completion.type === 'info' && isUnanswered(completion.error ?? '')).length;
  const text = {
    what: 'enough calls of actions are acknowledged',
    test: 'acknowledged calls',
    lack: `only ${plural(okCount, 'call')} succeeded, beside ${formatCount(unansweredCount)} that timed out or failed in the service`,
    advice: SLOW_ADVICE,
  };
  const isEnough = okCount >= Math.min(ACKNOWLEDGED_MIN.count, ACKNOWLEDGED_MIN.share * (okCount + unansweredCount));
  return [goal(text, isEnough && plural(okCount, 'call'))];
}

/** The other goals say that nothing succeeded. This one names the setting that the most frequent error points to. */
function noAcknowledgedGoals(calls: readonly Call[]): Goal[] {
  const isMostly = (error: RegExp): boolean =>
    2 * calls.filter(({ completion }) => error.test(completion.error ?? '')).length > calls.length;
  const text = { what: 'a call of an action is acknowledged', test: 'acknowledged calls' };
  if (isMostly(/^timeout$/)) return [goal({ ...text, lack: 'most calls timed out', advice: SLOW_ADVICE }, false)];
  const advice = 'If a redirect acknowledges the request, add `expect: { status: 302 }` with its status';
  return isMostly(/^http-3/) ? [goal({ ...text, lack: 'most calls were redirected', advice }, false)] : [];
}

/** Only such a retry shows whether an idempotency key outlives its process. A service may start too slowly for it, so it is not required. */
function retryGoals(calls: readonly Call[], faults: readonly FaultReport[]): Goal[] {
  const nodes = new Set(calls.flatMap(({ completion }) => (completion.detail?.retried === undefined ? [] : (completion.node ?? []))));
  const restarts = faults.filter(
    ({ kind, state, target }) => restartsNodes(kind) && state === 'in-force' && target.some((node) => nodes.has(node)),
  );
  if (restarts.length === 0) return [];
  const retried = calls.filter(({ completion }) => (completion.detail?.retried ?? 0) > 0);
  const spanned = restarts.find(({ beganAtMs = 0 }) =>
    retried.some(({ invocation, completion }) => invocation.time / 1e6 <= beganAtMs && completion.time / 1e6 > beganAtMs),
  );
  const text = {
    what: 'a call that a restart has interrupted is retried, and answered',
    test: 'retries across a restart',
    lack: 'no restart met an open call whose retry was then answered in time',
    required: false,
    advice: "Let the suite's attemptTimeout and operationTimeout outlast a restart, or give the service replicas",
  };
  return [goal(text, spanned !== undefined && `after ${spanned.id} (${spanned.kind})`)];
}

/**
 * A query of `once` must be able to miss an effect. One that lists ids can; one that is made for each id shows it by its control. If a query
 * gave no answer at all, the checker of invariants says why.
 */
function queryGoals({ workload: { invariants = [] } }: Plan, history: History): Goal[] {
  return invariants.flatMap(({ name, f, kind }) => {
    const answer = kind === 'once' ? history.findLast((event) => event.f === f && event.type === 'ok')?.value : undefined;
    if (!isJsonObject(answer)) return [];
    const text = { what: `the query of "${name}" can show a lost effect`, test: `the query of "${name}"`, lack: '', advice: '' };
    const ofLosses = goal(text, String(answer['control'] ?? `it lists ${plural(Number(answer['count']), 'id')}`));
    const ofDuplicates = {
      what: `the query of "${name}" can show a duplicate`,
      test: `duplicates, which the query of "${name}" cannot show`,
      lack: 'it only says whether an id has an effect',
      required: false,
      advice: 'Let the query count or list the effects of an id',
    };
    return answer['isUncounted'] === true ? [ofLosses, goal(ofDuplicates, false)] : [ofLosses];
  });
}

/** A pass names each query that began with a statement whose row was not checked. */
function setUpGoals({ workload: { invariants = [] } }: Plan, history: History): Goal[] {
  return invariants.flatMap(({ name, f }) => {
    const answer = history.findLast((event) => event.f === f && event.type === 'ok')?.value;
    if (!isJsonObject(answer) || answer['hasSetUp'] !== true) return [];
    const text = {
      what: `each result set of "${name}" is checked`,
      test: `the result sets of "${name}" before the last one`,
      lack: 'their statements were read as a set-up',
      required: false,
      advice: 'If such a statement checks a rule, give it its own invariant',
    };
    return [goal(text, false)];
  });
}
