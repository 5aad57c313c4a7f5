/**
 * Reductions for real processes. A trial takes seconds, so a search has only some dozens: these make few and large steps, and guess from the
 * finding which faults matter. Operations stay drawn, because a script would not repeat their timing.
 */
import { type FaultStep, type Ms, type Plan, roundMs, type Timing } from '../../core/index.ts';
import { keepSteps, moveReadBacks, withFaults, withMajorityPhase, withPhases } from './plan-edits.ts';
import { reduceOperations, warp } from './reductions.ts';
import { ddmin, type Search, type Timeline, timelineOf } from './search.ts';

/** The load runs this long before the first fault, between faults and after the last one. */
const CALM_MS = 1000;
/** So many faults before the finding are tried alone. */
const SUSPECTS_MAX = 4;
/** A fault that is tried alone lasts at least this many times as long as a slow failover. */
const FAILOVERS_PER_FAULT = 1.5;

/** Returns when nothing more can be removed, or the search has stopped. */
export async function reduceRealPlan(search: Search, timing: Timing, withRoles: (plan: Plan) => Plan): Promise<void> {
  await keepLastFaults(search);
  const shorter = endingAfterFinding(search);
  await search.attemptAny([withRoles(shorter), shorter]);
  if (search.best.faults.length > 0)
    await search.attempt(withoutIdleTime(withMajorityPhase(withFaults(search.best, []), undefined), timelineOf(search.trial.history)));
  for (let before: Plan | undefined; before !== search.best && !search.stopped; ) {
    before = search.best;
    await search.attempt(withMajorityPhase(search.best, undefined));
    await keepOneFault(search, timing);
    await search.attempt(endingAfterFinding(search));
    await removeFaults(search);
    // A reference to a removed fault has become a name.
    await search.attempt(withRoles(search.best));
    await search.attempt(withoutIdleTime(search.best, timelineOf(search.trial.history)));
    await reduceLoad(search);
    await shortenFaults(search);
    await reduceOperations(search);
  }
}

/**
 * When the last event of the finding happened, since the start of the load phase. Infinite if the finding names none. A query only shows
 * what actions have left behind, so there the time is a little after the last action, whose work a fault may still have affected.
 */
function findingAtMs({ best, trial: { finding, history } }: Search): Ms {
  const cited = history.filter(({ index }) => finding.events?.includes(index) === true);
  const { invariants } = best.workload;
  const action = invariants && cited.findLast(({ f }) => invariants.every((invariant) => invariant.f !== f));
  const last = action ?? cited.at(-1);
  return last === undefined ? Number.POSITIVE_INFINITY : timelineOf(history).since(last) + (action === undefined ? 0 : CALM_MS);
}

/**
 * Tries each of the last faults before the finding alone. The fault is made longer: several short faults often have the effect of a long
 * one, and a long one depends less on luck.
 */
async function keepOneFault(search: Search, { failoverMs }: Timing): Promise<void> {
  const { best } = search;
  if (best.faults.length < 2 || best.load.script !== undefined) return;
  const timeline = timelineOf(search.trial.history);
  const atMs = findingAtMs(search);
  const began = ({ id }: FaultStep): Ms => timeline.steps.get(id)?.beganMs ?? Number.NaN;
  const suspects = best.faults.filter((step) => began(step) <= atMs).sort((a, b) => began(b) - began(a));
  const longMs = Math.round(failoverMs[1] * FAILOVERS_PER_FAULT);
  const alone = distinct(suspects)
    .slice(0, SUSPECTS_MAX)
    .flatMap(({ id }) => keepSteps(best, new Set([id]), timeline).faults)
    .map((step): Plan => {
      const { until: _until, ...rest } = step;
      const forMs = Math.max(longMs, Math.ceil(stepDurationMs(step, best, timeline)));
      const moved = moveReadBacks(best, () => [CALM_MS + forMs]);
      return withPhases(withFaults(moved, [{ ...rest, when: { atMs: CALM_MS }, forMs }]), { safetyMs: forMs + 2 * CALM_MS });
    });
  await search.attemptAny(alone);
}

/** The faults of an application end when it has failed, so the last ones are often enough. Overlapping ones stay together. */
async function keepLastFaults(search: Search): Promise<void> {
  const { best } = search;
  if (best.system.services === undefined || best.load.script !== undefined) return;
  const timeline = timelineOf(search.trial.history);
  const groups: Set<string>[] = [];
  let endMs = Number.NEGATIVE_INFINITY;
  for (const { id, when, forMs } of best.faults) {
    if (forMs === undefined || !('atMs' in when)) continue;
    if (when.atMs > endMs) groups.unshift(new Set());
    groups[0]?.add(id);
    endMs = Math.max(endMs, when.atMs + forMs);
  }
  if (groups.length <= SUSPECTS_MAX) return;
  // A stall is followed by a pause before the recovery is checked.
  await search.attemptAny(groups.slice(0, 2).map((ids) => withoutIdleTime(keepSteps(best, ids, timeline), timeline)));
}

/** Without steps that differ from an earlier one only in their times. */
function distinct(steps: readonly FaultStep[]): FaultStep[] {
  const specs = steps.map(({ id: _id, when: _when, forMs: _forMs, until: _until, ...spec }) => JSON.stringify(spec));
  return steps.filter((_, i) => specs.indexOf(specs[i] ?? '') === i);
}

function stepDurationMs({ id, forMs }: FaultStep, { phases }: Plan, timeline: Timeline): Ms {
  const { beganMs = 0, endedMs = phases.safetyMs } = timeline.steps.get(id) ?? {};
  return forMs ?? Math.min(endedMs, phases.safetyMs) - beganMs;
}

/** Removes the faults and the load that came after the finding. */
function endingAfterFinding(search: Search): Plan {
  const { best } = search;
  const atMs = findingAtMs(search);
  const safetyMs = Math.ceil(atMs + CALM_MS);
  if (safetyMs + CALM_MS > best.phases.safetyMs) return best;
  const timeline = timelineOf(search.trial.history);
  const earlier = [...timeline.steps].filter(([, { beganMs }]) => beganMs <= atMs).map(([id]) => id);
  return withPhases(keepSteps(best, new Set(earlier), timeline), { safetyMs });
}

/** Removes faults together with their time, so that trials get shorter. */
async function removeFaults(search: Search): Promise<void> {
  await ddmin(
    search.best.faults.map(({ id }) => id),
    (kept) => {
      const timeline = timelineOf(search.trial.history);
      return search.attempt(withoutIdleTime(keepSteps(search.best, new Set(kept), timeline), timeline));
    },
    () => search.stopped,
  );
}

/** The load of a plan without faults runs at most this long, unless a longer one is needed. */
const UNDISTURBED_MS = 3000;

/** Shortens each time without a fault to `CALM_MS`. A plan is left as it is if one of its faults has no fixed times, or if it has a script. */
export function withoutIdleTime(plan: Plan, timeline: Timeline): Plan {
  if (plan.load.script !== undefined) return plan;
  if (plan.faults.length === 0) return withPhases(plan, { safetyMs: Math.min(plan.phases.safetyMs, UNDISTURBED_MS) });
  const spans: [fromMs: Ms, toMs: Ms][] = [];
  for (const step of plan.faults) {
    if (!('atMs' in step.when) || step.when.after !== undefined) return plan;
    spans.push([step.when.atMs, step.when.atMs + stepDurationMs(step, plan, timeline)]);
  }
  // Only the first read-back after a fault stays. The load goes on after it, as after a fault.
  const inLoad = plan.load.readBacksAtMs?.filter((atMs) => atMs < plan.phases.safetyMs) ?? [];
  const readBacksMs = inLoad.filter((atMs, i) => spans.some(([fromMs]) => fromMs >= (inLoad[i - 1] ?? 0) && fromMs < atMs));
  for (const atMs of readBacksMs) spans.push([atMs, atMs]);
  const gaps: [endMs: Ms, removedMs: Ms][] = [];
  let busyUntilMs = 0;
  for (const [fromMs, toMs] of [...spans.sort(([a], [b]) => a - b), [plan.phases.safetyMs, plan.phases.safetyMs] as const]) {
    gaps.push([fromMs, Math.max(0, fromMs - busyUntilMs - CALM_MS)]);
    busyUntilMs = Math.max(busyUntilMs, toMs);
  }
  const thinned = moveReadBacks(plan, () => readBacksMs);
  return warp(thinned, (moment) => roundMs(gaps.reduce((ms, [endMs, removedMs]) => (moment >= endMs ? ms - removedMs : ms), moment)));
}

/** One key, and one client for each node or fewer. The rate of all clients together stays. */
async function reduceLoad(search: Search): Promise<void> {
  if (search.best.load.script !== undefined) return;
  const nodeCount = search.best.system.nodes.length;
  if (!(await search.attempt(withClients(withOneKey(search.best), nodeCount)))) {
    await search.attempt(withOneKey(search.best));
    await search.attempt(withClients(search.best, nodeCount));
  }
  while (await search.attempt(withClients(search.best, Math.ceil(search.best.load.concurrency / 2))));
}

/** Clients still go on to a new key after some operations, because checking a key gets slow with the length of its history. */
function withOneKey(plan: Plan): Plan {
  return { ...plan, workload: { ...plan.workload, keyCount: 1 } };
}

function withClients(plan: Plan, max: number): Plan {
  return { ...plan, load: { ...plan.load, concurrency: Math.min(plan.load.concurrency, max) } };
}

/** Halves the duration of each fault, down to `CALM_MS`, and otherwise that of the whole load. */
async function shortenFaults(search: Search): Promise<void> {
  for (const { id, forMs = 0 } of search.best.faults) {
    if (forMs < 2 * CALM_MS) continue;
    const faults = search.best.faults.map((step) => (step.id === id ? { ...step, forMs: Math.round(forMs / 2) } : step));
    await search.attempt(withoutIdleTime(withFaults(search.best, faults), timelineOf(search.trial.history)));
  }
  const { faults, phases } = search.best;
  if (faults.length === 0 && phases.safetyMs >= 2 * CALM_MS)
    await search.attempt(withPhases(search.best, { safetyMs: Math.round(phases.safetyMs / 2) }));
}
