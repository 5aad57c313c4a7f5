import {
  type CorePlan,
  defined,
  type FaultStep,
  type HistoryEvent,
  isClientEvent,
  isJsonObject,
  isReadBack,
  type JsonObject,
  type Ms,
  type NodeId,
  type Plan,
  roundMs,
  type ScriptedOperation,
  type SimulationPlan,
  type When,
} from '../../core/index.ts';
import { type Reference, readReference, referencesIn } from '../../nemesis/index.ts';
import type { Search } from './search.ts';
import { type Timeline, timelineOf } from './search.ts';

/** The plan with another script. Clients without operations are kept, because a client is identified by its number. */
export function withScript(plan: Plan, script: readonly ScriptedOperation[]): Plan {
  // A script has the reads of the read-backs among its operations.
  const { readBacksAtMs: _readBacksAtMs, ...load } = plan.load;
  return { ...plan, load: { ...load, script } };
}

/** The plan with the read-backs of its run at fixed times. Without its scenarios, nothing else would begin them. */
export function withReadBacks(plan: Plan, history: readonly HistoryEvent[]): Plan {
  const reads = history.filter(isClientEvent).filter(isReadBack);
  const last = reads.at(-1);
  if (last === undefined || plan.load.readBacksAtMs !== undefined) return plan;
  const { since } = timelineOf(history);
  const loadFromMs = last.time / 1e6 - since(last);
  const beginsMs = new Set(reads.flatMap(({ detail }) => detail?.readBackSinceMs ?? []));
  const readBacksAtMs = [...beginsMs].map((atMs) => roundMs(atMs - loadFromMs));
  return withLoadUntil({ ...plan, load: { ...plan.load, readBacksAtMs } }, since(last));
}

/** A run that was stuck after a scenario has left out its majority phase, whose restarts could cure a plan without scenarios. */
export function withoutSkippedMajorityPhase(plan: Plan, history: readonly HistoryEvent[]): Plan {
  const hadMajorityPhase = history.some(({ f, value }) => f === 'phase' && isJsonObject(value) && value['name'] === 'core');
  return hadMajorityPhase || plan.core === undefined ? plan : withMajorityPhase(plan, undefined);
}

/** The resolution of the simulated clock. */
const TICK_MS: Ms = 0.001;

/**
 * The plan with the times that its added faults had in a simulation. The stored times are whole milliseconds, and do not say that a
 * scenario healed one fault just before it injected the next. Either difference may lead to another leader, which the later faults miss.
 */
export function withExactTimes(plan: Plan, history: readonly HistoryEvent[]): Plan {
  const { steps } = timelineOf(history);
  const afterHeal = new Set<string>();
  let healedAtNs: number | undefined;
  for (const { f, time, value } of history) {
    if (f === 'fault-end') healedAtNs = time;
    if (f === 'fault-begin' && time === healedAtNs && isJsonObject(value)) afterHeal.add(String(value['id']));
  }
  // A larger difference is no rounding: the fault has waited for its target, or for its nodes to start again.
  const unrounded = (storedMs: Ms, seenMs: Ms = storedMs): Ms => (Math.abs(seenMs - storedMs) < 1 ? seenMs : storedMs);
  const faults = plan.faults.map((step): FaultStep => {
    const { id, when, forMs } = step;
    if (plan.aims?.added.includes(id) !== true || !('atMs' in when) || forMs === undefined) return step;
    const beganMs = unrounded(when.atMs, steps.get(id)?.beganMs);
    const endedMs = unrounded(beganMs + forMs, steps.get(id)?.endedMs);
    const atMs = roundMs(afterHeal.has(id) ? beganMs + TICK_MS : beganMs);
    return { ...step, when: { atMs }, forMs: Math.max(1, roundMs(endedMs - atMs)) };
  });
  return withFaults(plan, faults);
}

/** A plan without read-backs stays without them. */
export function moveReadBacks(plan: Plan, move: (timesMs: readonly Ms[]) => readonly Ms[]): Plan {
  const { readBacksAtMs } = plan.load;
  return readBacksAtMs === undefined ? plan : { ...plan, load: { ...plan.load, readBacksAtMs: move(readBacksAtMs) } };
}

/** The plan with a load as long as that of its run, in place of the limits that would lengthen each shorter load again. */
export function withoutLoadLimits(plan: Plan, history: readonly HistoryEvent[]): Plan {
  const { minOk, endsCalmly, ...limits } = plan.limits;
  if (minOk === undefined && endsCalmly === undefined) return plan;
  return withLoadUntil({ ...plan, limits }, timelineOf(history).lastInvokedMs);
}

/** The same for a plan that was shrunk before, whose script would outlast each shorter load. */
export function withoutScriptExtension({ isShrunk, ...plan }: Plan, history: readonly HistoryEvent[]): Plan {
  if (isShrunk !== true) return plan;
  const { lastInvokedMs } = timelineOf(history);
  return lastInvokedMs > plan.phases.safetyMs ? withLoadUntil(plan, lastInvokedMs) : plan;
}

function withLoadUntil(plan: Plan, lastInvokedMs: number): Plan {
  return withPhases(plan, { safetyMs: Math.max(plan.phases.safetyMs, Math.ceil(lastInvokedMs) + 1) });
}

export function withFaults(plan: Plan, faults: readonly FaultStep[]): Plan {
  return { ...plan, faults };
}

/** `undefined` removes the majority phase. */
export function withMajorityPhase(plan: Plan, core: CorePlan | undefined): Plan {
  if (core !== undefined) return { ...plan, core };
  const { core: _core, ...rest } = plan;
  return { ...rest, phases: { ...plan.phases, coreMs: 0 } };
}

/** `undefined` means the default simulation. */
export function withSimulation(plan: Plan, simulation: SimulationPlan | undefined): Plan {
  if (simulation !== undefined) return { ...plan, simulation };
  const { simulation: _simulation, ...rest } = plan;
  return rest;
}

export function withPhases(plan: Plan, phases: Partial<Plan['phases']>): Plan {
  return { ...plan, phases: { ...plan.phases, ...phases } };
}

/** Sorted by time, as each client needs it. Operations with the same time keep their order. */
export function inOrder(script: readonly ScriptedOperation[]): ScriptedOperation[] {
  return [...script].sort((a, b) => a.atMs - b.atMs);
}

/**
 * The plan with only these steps. Steps may refer to each other: `after`, `@f1`, `!@f1`. References to a removed step are replaced by its
 * values in the current run: the time when it began, and the nodes that it affected. A step whose references cannot be replaced is removed
 * too.
 */
export function keepSteps(plan: Plan, kept: ReadonlySet<string>, timeline: Timeline): Plan {
  let steps = plan.faults.filter(({ id }) => kept.has(id));
  for (;;) {
    const remaining = new Set(steps.map(({ id }) => id));
    const resolved = steps.flatMap((step) => resolveReferences(step, { plan, remaining, timeline }) ?? []);
    // Other steps may refer to a step that was just removed.
    if (resolved.length === steps.length) return withFaults(plan, resolved);
    steps = resolved;
  }
}

interface ReferenceContext {
  readonly plan: Plan;
  /** Ids of steps that can be referred to. */
  readonly remaining: ReadonlySet<string>;
  readonly timeline: Timeline;
}

function resolveReferences(step: FaultStep, context: ReferenceContext): FaultStep | undefined {
  const own = context.timeline.steps.get(step.id);
  const when = resolveWhen(step.when, own?.beganMs, context);
  const until = step.until === undefined ? undefined : resolveWhen(step.until, own?.endedMs, context);
  if (when === undefined || (step.until !== undefined && until === undefined)) return undefined;
  const timed = { ...step, when, ...defined({ until }) };
  return resolveTargets(timed, context);
}

/** `atMs`: the time at which the condition was met in the current run. */
function resolveWhen(when: When, atMs: number | undefined, context: ReferenceContext): When | undefined {
  const { after } = when;
  const dangling = (after !== undefined && !context.remaining.has(after)) || hasDangling('match' in when ? when.match : undefined, context);
  if (!dangling) return when;
  if (!('atMs' in when)) return atMs === undefined ? undefined : { atMs };
  const from = after === undefined ? undefined : context.timeline.steps.get(after);
  return from === undefined ? undefined : { atMs: roundMs(from.beganMs + when.atMs) };
}

function resolveTargets(step: FaultStep, context: ReferenceContext): FaultStep | undefined {
  let lost = false;
  const named = <T extends string | readonly NodeId[]>(target: T): T | readonly NodeId[] => {
    const reference = typeof target === 'string' ? readReference(target) : undefined;
    if (reference === undefined || context.remaining.has(reference.step)) return target;
    const nodes = resolveReferencedNodes(reference, context);
    if (nodes === undefined) lost = true;
    return nodes ?? target;
  };
  const resolved: FaultStep =
    'from' in step
      ? { ...step, from: named(step.from), to: named(step.to) }
      : 'target' in step && step.target !== undefined
        ? { ...step, target: named(step.target) }
        : step;
  const fields = 'match' in step ? step.match?.fields : undefined;
  return lost || hasDangling(fields, context) ? undefined : resolved;
}

function hasDangling(fields: JsonObject | undefined, { remaining }: ReferenceContext): boolean {
  return referencesIn(fields ?? {}).some((step) => !remaining.has(step));
}

/** The nodes that the reference stands for. Undefined if its step never began, or affected links instead of nodes. */
function resolveReferencedNodes({ step, others }: Reference, { plan, timeline }: ReferenceContext): readonly NodeId[] | undefined {
  const affected = timeline.steps.get(step)?.target;
  const { nodes } = plan.system;
  if (affected === undefined || affected.length === 0 || !affected.every((name) => nodes.includes(name))) return undefined;
  return others ? nodes.filter((node) => !affected.includes(node)) : affected;
}

/** Replaces each role by the nodes that had it in the run: the plan is easier to read, and depends on less. */
export async function reduceRoles(search: Search): Promise<void> {
  const timeline = timelineOf(search.trial.history);
  if (await search.attempt(nameTargets(search.best, timeline))) return;
  for (const { id } of search.best.faults) await search.attempt(nameTargets(search.best, timelineOf(search.trial.history), id));
}

/** The plan with the roles of all steps (or only of step `only`) replaced by the nodes that had them in the run. */
export function nameTargets(plan: Plan, timeline: Timeline, only?: string): Plan {
  const steps = plan.faults.map((step) => (only === undefined || step.id === only ? nameTarget(step, plan.system.nodes, timeline) : step));
  return withFaults(plan, steps);
}

function nameTarget(step: FaultStep, nodes: readonly NodeId[], timeline: Timeline): FaultStep {
  const affected = timeline.steps.get(step.id)?.target ?? [];
  if (affected.length === 0) return step;
  if ('from' in step) {
    const ends = factorLinks(affected, nodes);
    const role = (end: string | readonly NodeId[]): boolean =>
      typeof end === 'string' && end !== 'nodes' && end !== 'clients' && end !== 'any';
    if (ends === undefined || (!role(step.from) && !role(step.to))) return step;
    return { ...step, from: role(step.from) ? ends.from : step.from, to: role(step.to) ? ends.to : step.to };
  }
  // For a ring, the history has links, and the step has no target.
  if (!affected.every((name) => nodes.includes(name))) return step;
  if ('target' in step && typeof step.target !== 'string' && step.target !== undefined) return step;
  return { ...step, target: affected };
}

/** Writes links as all pairs of two groups of nodes. Undefined if that is not possible, or if an end is not a node. */
function factorLinks(links: readonly string[], nodes: readonly NodeId[]): { from: NodeId[]; to: NodeId[] } | undefined {
  const pairs = links.map((link) => link.split(' -> '));
  const from = [...new Set(pairs.map(([end = '']) => end))];
  const to = [...new Set(pairs.map(([, end = '']) => end))];
  const product = from.flatMap((a) => to.filter((b) => a !== b).map((b) => `${a} -> ${b}`));
  const known = [...from, ...to].every((end) => nodes.includes(end));
  return known && product.length === links.length && product.every((link) => links.includes(link)) ? { from, to } : undefined;
}
