/**
 * Tells a query that shows only a part of the data from a service that has lost the rest. A page has a greatest length, so a list that
 * shrinks or goes on growing is no page. A list of one session differs between clients. A query that is declared `whole` is neither.
 */
import {
  areNewest,
  type ClientEvent,
  type InvariantPlan,
  type Json,
  listingOf,
  type NodeId,
  type QueryAnswer,
  restartsNodes,
} from '../../src/core/index.ts';
import { type ApplicationRecord, type Call, callId } from './application-record.ts';
import { type Counted, type Doubt, lastQueries, type Query, queriesAmong } from './queries.ts';

const ADVICE = 'let it list all rows, or ask for one {id}';
export const IF_WHOLE = 'If it does list all rows, give the query `whole: true`';

/** The list of one answer. */
interface List {
  readonly query: Query;
  readonly count: number;
  /** Built on first use, because all lists of a long run may not fit into memory. */
  readonly ids: ReadonlySet<Json>;
}

/** Defined if, before any fault, a node showed one client an effect that it never showed the other, who asked before and afterwards. */
export function doubtAboutSessions({ isWhole }: InvariantPlan, queries: readonly Query[], { plan }: ApplicationRecord): Doubt | undefined {
  if (isWhole === true) return undefined;
  const controls = queries.filter(({ asked }) => asked?.control === 'before-faults');
  const isOfFirstClient = ({ completion }: Query): boolean => completion.process % plan.load.concurrency === 0;
  for (const { answer, completion } of controls.filter((query) => !isOfFirstClient(query))) {
    const ofFirst = controls.filter((query) => isOfFirstClient(query) && query.completion.node === completion.node);
    const shown = new Set(ofFirst.flatMap((query) => query.answer.rows));
    const hidden = answer.rows.find((id) => !shown.has(id));
    if (hidden === undefined || ofFirst.every((query) => query.completion.index < completion.index)) continue;
    const seen = `before any fault, only one of two clients saw id ${hidden}`;
    return {
      doubt: `has a query whose answer depends on the session: ${seen}. Let it show the effects of all clients. If it should already, give it \`whole: true\``,
    };
  }
  return undefined;
}

/** Defined if each answer that misses effects may be a page. */
export function doubtAboutPage(
  invariant: InvariantPlan,
  queries: readonly Query[],
  missing: ReadonlyMap<Call, Counted>,
  record: ApplicationRecord,
): Doubt | undefined {
  if (invariant.isWhole === true) return undefined;
  const nodes = new Set([...missing.values()].map(({ query }) => query.node));
  const doubts = [...nodes].map((node) => {
    const own = queries.filter(({ completion }) => completion.node === node);
    const calls = [...missing].flatMap(([call, { query }]) => (query.node === node ? call : []));
    const lists = listsOf(invariant, own);
    const last = lists.at(-1);
    if (last === undefined || isWhole(invariant, lists, last, calls, record)) return undefined;
    const { nextPage } = last.query.answer;
    if (nextPage !== undefined)
      return { doubt: `has a query that gives one page of ${last.count} rows (${nextPage}): ${ADVICE}. ${IF_WHOLE}` };
    return record.plan.hasControls === true ? doubtAboutFullList(invariant, lists, last, calls, record) : undefined;
  });
  return doubts.includes(undefined) ? undefined : doubts[0];
}

/** For a query that has listed no bad row: defined if such rows may be on another page. */
export function doubtAboutUnseenRows(invariant: InvariantPlan, queries: readonly Query[], record: ApplicationRecord): Doubt | undefined {
  if (invariant.isWhole === true) return undefined;
  const acknowledged = record.actions.filter(({ completion }) => completion?.type === 'ok');
  for (const { answer, completion } of lastQueries(queries)) {
    const ids = new Set(answer.unfiltered?.ids);
    const listed = acknowledged.filter((call) => ids.has(callId(call)));
    const actions = new Set(listed.map(({ invocation }) => invocation.f));
    const unlisted = acknowledged.filter((call) => actions.has(call.invocation.f) && !ids.has(callId(call)));
    if (listed.length > 0 && unlisted.length === 0) continue;
    if (answer.nextPage !== undefined)
      return { doubt: `has a query that checks only one page (${answer.nextPage}): let it cover all rows. ${IF_WHOLE}` };

    const own = queries.filter((query) => query.completion.node === completion.node);
    const lists = listsOf(invariant, own);
    const last = lists.at(-1);
    // A table of fixed size, like that of seats, may also hold the ids of some calls.
    if (last === undefined || listed.length === 0 || lists[0]?.count === last.count) continue;
    if (isWhole(invariant, lists, last, unlisted, record) || !(areLater(unlisted, listed) || areLater(listed, unlisted))) continue;
    const lack = `stopped growing at ${last.count} rows, and lacks ${unlisted.length} acknowledged calls`;
    const ifTurnedDown = 'If those calls were turned down, `capture` a field that only a success has';
    const doubt = `has a query whose list ${lack}${describeRestart(record)}. If that is a page, let it cover all rows. ${IF_WHOLE}. ${ifTurnedDown}`;
    return { doubt, hasStopped: areLater(unlisted, listed) };
  }
  return undefined;
}

/** A sentence for a finding. Defined if the restart of a control has shown that the list of this node is no page. */
export function describeGrowth(invariant: InvariantPlan, { node, value }: ClientEvent, record: ApplicationRecord): string | undefined {
  const count = listingOf(invariant, value as QueryAnswer)?.count ?? Number.POSITIVE_INFINITY;
  const later = countAfterRestart(invariant, node, record);
  if (later <= count) return undefined;
  return `The list had stopped at ${count} rows, and is no page: it grew to ${later} once ${record.restart?.nodes.join(' and ')} had been restarted.`;
}

function describeRestart({ restart }: ApplicationRecord): string {
  return restart === undefined ? '' : `. It did not grow after a restart of ${restart.nodes.join(' and ')} either`;
}

/** The length of the node's longest list after the restart of a control; 0 without one. */
function countAfterRestart(invariant: InvariantPlan, node: NodeId | undefined, record: ApplicationRecord): number {
  const calls = record.restart?.calls.filter(({ invocation, completion }) => invocation.f === invariant.f && completion?.node === node);
  return Math.max(0, ...listsOf(invariant, queriesAmong(calls ?? [], record)).map(({ count }) => count));
}

function listsOf(invariant: InvariantPlan, queries: readonly Query[]): List[] {
  return queries.flatMap((query) => {
    const count = listingOf(invariant, query.answer)?.count;
    if (count === undefined) return [];
    let ids: ReadonlySet<Json> | undefined;
    return {
      query,
      count,
      get ids() {
        ids ??= new Set(listingOf(invariant, query.answer)?.ids);
        return ids;
      },
    };
  });
}

/** Whether the lists prove that some of these calls are not missing for lack of room. */
function isWhole(
  invariant: InvariantPlan,
  lists: readonly List[],
  last: List,
  missing: readonly Call[],
  record: ApplicationRecord,
): boolean {
  if (countAfterRestart(invariant, last.query.completion.node, record) > last.count) return true;
  if (lists.some(({ count }) => count > last.count) || missing.some((call) => last.ids.has(callId(call)))) return true;

  const control = lastControlOf(lists);
  if (control === undefined) return false;
  if (control.count === last.count) return isOverwritten(control, last);

  // The list lacked such a call while it still had room, and then took a later one.
  const isLater = ({ invocation }: Call): boolean => invocation.index > control.query.completion.index;
  const wasLacked = missing.some((call) => !isLater(call) && !control.ids.has(callId(call)));
  return wasLacked && record.actions.some((call) => isLater(call) && last.ids.has(callId(call)));
}

/** The last list is as long as any before it. */
function doubtAboutFullList(
  invariant: InvariantPlan,
  lists: readonly List[],
  last: List,
  missing: readonly Call[],
  record: ApplicationRecord,
): Doubt | undefined {
  const calls = record.actions.filter(({ invocation, completion }) => invocation.f === invariant.action && completion?.type === 'ok');
  const listed = calls.filter((call) => last.ids.has(callId(call)));
  const lack = `has a query whose list stopped growing at ${last.count} rows, and lacks ${missing.length} calls`;
  const control = lastControlOf(lists);
  const controlIndex = control?.query.completion.index ?? Number.POSITIVE_INFINITY;
  const isGrowthCall = ({ invocation }: Call): boolean => invocation.index > controlIndex;
  const hasOnlyNewest = areLater(listed, missing);
  if (listed.some(isGrowthCall) && (hasOnlyNewest || control?.count === last.count))
    return { doubt: `${lack}. New rows replace old ones, as on a page: ${ADVICE}. ${IF_WHOLE}` };

  if (hasStoppedAtFault(invariant, last, listed, missing, record)) return undefined;
  const hasStoodStill = calls.some(isGrowthCall) && !listed.some(isGrowthCall);
  const wasRestarted = record.faults.some(({ kind }) => restartsNodes(kind));
  if (!hasStoodStill && !areLater(missing, listed) && (!hasOnlyNewest || wasRestarted)) return undefined;
  const doubt = `${lack}${describeRestart(record)}. It may be a page: ${ADVICE}. ${IF_WHOLE}. Or the calls may only be late: raise \`within\``;
  return { doubt, hasStopped: true };
}

/** Whether rows in the middle were replaced, most rows stayed, and none moved. New rows push those of a page towards an end. */
function isOverwritten(before: List, after: List): boolean {
  const idsAfter = [...after.ids];
  const keptPlace = [...before.ids].map((id, i) => id === idsAfter[i]);
  const stayedCount = idsAfter.filter((id) => before.ids.has(id)).length;
  if (keptPlace.filter(Boolean).length < Math.max(stayedCount, before.count / 2)) return false;
  return keptPlace.slice(keptPlace.indexOf(true), keptPlace.lastIndexOf(true)).includes(false);
}

function lastControlOf(lists: readonly List[]): List | undefined {
  return lists.findLast(({ query }) => query.asked?.control === 'after-faults');
}

/** A list also stops growing if the service that fills it is stuck. That needs a fault, and more evidence than the list. */
function hasStoppedAtFault(
  invariant: InvariantPlan,
  last: List,
  listed: readonly Call[],
  missing: readonly Call[],
  record: ApplicationRecord,
): boolean {
  const lastListedAt = listed.at(-1)?.invocation.time ?? 0;
  const firstMissing = missing.find(({ invocation }) => invocation.time > lastListedAt);
  if (firstMissing?.completion === undefined || record.faults.length === 0) return false;
  if (last.query.answer.isOfDatabase === true || record.silentLinks.length > 0) return true;

  const dueAt = firstMissing.completion.time + record.latencyOf(invariant);
  // Generated resets and splits are so frequent that one of them meets the end of any page.
  const rare = record.faults.filter(({ kind }) => (kind !== 'reset' && kind !== 'fragment') || record.plan.aims === undefined);
  const listedUntil = listed.at(-1)?.completion?.time ?? 0;
  return rare.some(({ from, to }) => from <= dueAt && (lastListedAt <= from || (lastListedAt <= to && listedUntil >= to)));
}

function areLater(calls: readonly Call[], others: readonly Call[]): boolean {
  return areNewest(calls.map(callId).map(Number), others.map(callId));
}
