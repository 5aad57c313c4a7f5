/** Judges `once`. An effect too many counts in any answer, whatever repairs it later. A missing one counts only in the last answers. */
import { areNewest, type ClientEvent, type InvariantPlan, type Json } from '../../src/core/index.ts';
import { type ApplicationRecord, type Call, callId } from './application-record.ts';
import type { Explainer } from './explain.ts';
import { doubtAboutPage, doubtAboutSessions } from './partial-lists.ts';
import { type Counted, type Doubt, isExhausted, type Judged, lastQueries, type Query } from './queries.ts';
import { findStandstill } from './suspects.ts';
import { findUnclearCalls } from './unclear-calls.ts';

interface Tally {
  readonly missing: Map<Call, Counted>;
  readonly repeated: Map<Call, Counted>;
  readonly refused: Map<Call, Counted>;
  /** For each call with an effect: the last answer that showed it. */
  readonly shown: Map<Call, ClientEvent>;
  /** No final query covered these. */
  readonly unasked: Set<Call>;
  /** These were missing when the time for final reads ended the wait. */
  readonly awaited: Set<Call>;
}

export function judgeOnce(invariant: InvariantPlan, queries: readonly Query[], record: ApplicationRecord, explainer: Explainer): Judged {
  const calls = record.actions.filter(({ invocation }) => invocation.f === invariant.action);
  const tally = countEffects(invariant, queries, calls);
  const { missing, repeated, refused, shown, unasked, awaited } = tally;
  if (shown.size === 0) return { findings: [], doubt: describeNoEffect(invariant, queries) };

  const withoutEffect = calls.filter((call) => !shown.has(call) && !unasked.has(call));
  const unclear = findUnclearCalls(withoutEffect, [...shown.keys()]);
  for (const call of unclear?.calls ?? []) {
    missing.delete(call);
    refused.delete(call);
  }
  const excuse = excuseMissing(invariant, queries, tally, record);

  const standstill = isTail(tally, queries) ? findStandstill(invariant, record) : undefined;
  const findings = [
    ...(missing.size === 0 ? [] : [explainer.effects(invariant, 'effect-missing', missing, standstill)]),
    ...(repeated.size === 0 ? [] : [explainer.effects(invariant, 'effect-repeated', repeated)]),
    ...(refused.size === 0 ? [] : [explainer.effects(invariant, 'effect-refused', refused)]),
  ];
  const left = unasked.size + awaited.size;
  const outOfTime = `was not decided for ${left} ids when the time for final reads was over: raise \`${unasked.size > 0 ? 'finalReads' : 'within'}\``;
  return { findings, doubt: left === 0 ? unclear?.doubt : outOfTime, ...excuse };
}

function countEffects(invariant: InvariantPlan, queries: readonly Query[], calls: readonly Call[]): Tally {
  const byId = new Map(calls.map((call) => [callId(call), call]));
  const last = new Set(lastQueries(queries));
  const tally: Tally = {
    missing: new Map(),
    repeated: new Map(),
    refused: new Map(),
    shown: new Map(),
    unasked: new Set(calls),
    awaited: new Set(),
  };
  for (const query of queries) {
    const { asked, answer, completion } = query;
    const effects = new Map<Json, number>();
    for (const id of answer.rows) effects.set(id, (effects.get(id) ?? 0) + 1);
    for (const id of asked?.ids?.map(String) ?? byId.keys()) {
      const call = byId.get(id);
      if (call === undefined || call.invocation.index > completion.index) continue;
      const counted = { count: effects.get(id) ?? 0, query: completion };
      if (query.isFinal) tally.unasked.delete(call);
      if (counted.count > 0) tally.shown.set(call, completion);
      if (counted.count > 1) tally.repeated.set(call, counted);
      else if (counted.count > 0 && call.completion?.type === 'fail') tally.refused.set(call, counted);
      if (counted.count > 0 || call.completion?.type !== 'ok' || !last.has(query)) continue;
      if (isExhausted(invariant, query)) tally.missing.set(call, { ...counted, shownBy: tally.shown.get(call) });
      else tally.awaited.add(call);
    }
  }
  return tally;
}

function describeNoEffect({ action }: InvariantPlan, queries: readonly Query[]): string {
  const [other] = queries.at(-1)?.answer.rows ?? [];
  const cause =
    other === undefined
      ? 'either it asks the wrong question, or nothing was stored in time (`within`)'
      : `it lists ${JSON.stringify(other)}, which no call has sent. The field \`id\`, or else the first column, must hold the {id}`;
  return `has a query that shows no id of ${action}: ${cause}`;
}

/** Removes the missing effects that a partial list or a slow worker can explain, and returns that explanation. */
function excuseMissing(invariant: InvariantPlan, queries: readonly Query[], tally: Tally, record: ApplicationRecord): Doubt | undefined {
  const { missing, shown } = tally;
  const calls = [...missing.keys()];
  if (calls.length === 0) return undefined;
  const slowness = record.doubtAboutLatency(invariant);
  const mayBeLate = `lacks the effects of the last ${calls.length} calls, which may only be late: raise \`within\``;
  // Plans without goals are those of earlier releases, which keep their verdict.
  const isAfterFaults = record.plan.hasGoals === true && calls.every(({ invocation }) => invocation.time > record.lastFaultAt);

  let doubt = doubtAboutSessions(invariant, queries, record);
  if (slowness !== undefined && isTail(tally, queries)) doubt ??= { doubt: `${mayBeLate}. ${slowness}` };
  doubt ??= doubtAboutPage(invariant, queries, missing, record);
  const hasStopped = findStandstill(invariant, record) !== undefined || (invariant.isWhole === true && hasIgnoredControl(tally, queries));
  if (isAfterFaults && isTail(tally, queries) && !hasStopped) doubt ??= { doubt: mayBeLate };
  if (doubt !== undefined) missing.clear();

  // A slow worker has lost only what it has passed over.
  const newestShown = [...shown.keys()].reduce((newest, { invocation }) => Math.max(newest, invocation.index), 0);
  if (slowness !== undefined) for (const call of calls) if (call.invocation.index > newestShown) missing.delete(call);
  return doubt;
}

/**
 * Whether the list lacked calls after the load, and the further calls of the control neither brought these out nor had an effect
 * themselves. So the missing calls do not just wait for a batch to fill.
 */
function hasIgnoredControl({ missing, shown }: Tally, queries: readonly Query[]): boolean {
  const isLater = isAfterControl(queries);
  const calls = [...missing.keys()];
  return calls.some(isLater) && !calls.every(isLater) && ![...shown.keys()].some(isLater);
}

function isAfterControl(queries: readonly Query[]): (call: Call) => boolean {
  const controlIndex = queries.findLast(({ asked }) => asked?.control === 'after-faults')?.completion.index ?? 0;
  return ({ invocation }) => invocation.index > controlIndex;
}

/** Whether just the newest calls are missing, and no answer has had them before the last ones. */
function isTail({ missing, shown }: Tally, queries: readonly Query[]): boolean {
  // No call is open during a control, so the calls after it cannot overtake earlier ones by chance.
  const isLater = isAfterControl(queries);
  if ([...shown.keys()].some(isLater) && ![...missing.keys()].every(isLater)) return false;
  const hasVanished = [...missing.values()].some(({ query, shownBy }) => shownBy !== undefined && shownBy.node === query.node);
  return !hasVanished && areNewest([...missing.keys()].map(callId).map(Number), [...shown.keys()].map(callId));
}
