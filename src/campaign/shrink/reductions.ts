import {
  defaultSimulation,
  defined,
  type FaultStep,
  type Finding,
  type HistoryEvent,
  isClientEvent,
  type JsonObject,
  type Ms,
  type NodeId,
  type Plan,
  type ResolvedSystem,
  type ScriptedOperation,
  type SimulationPlan,
  type When,
} from '../../core/index.ts';
import {
  inOrder,
  keepSteps,
  moveReadBacks,
  nameTargets,
  withFaults,
  withMajorityPhase,
  withPhases,
  withScript,
  withSimulation,
} from './plan-edits.ts';
import { ddmin, phaseOf, type Search, type Timeline, timelineOf } from './search.ts';

/** Removes the majority phase, or at least single stops and cuts of it. */
export async function reduceMajorityPhase(search: Search): Promise<void> {
  const { best } = search;
  if (best.core === undefined && best.phases.coreMs === 0) return;
  if (await search.attempt(withMajorityPhase(best, undefined))) return;
  await search.attemptAny(withoutMajorityStops(search.best));
  for (const name of ['stops', 'cuts'] as const) {
    const { core } = search.best;
    if (core === undefined) return;
    for (let at = core[name].length - 1; at >= 0; at -= 1) {
      const now = search.best.core;
      if (now !== undefined) await search.attempt(withMajorityPhase(search.best, { ...now, [name]: now[name].filter((_, i) => i !== at) }));
    }
  }
}

function* withoutMajorityStops(plan: Plan): Generator<Plan> {
  if (plan.core === undefined) return;
  yield withMajorityPhase(plan, { stops: [], cuts: [] });
  yield withMajorityPhase(plan, { ...plan.core, stops: [] });
  yield withMajorityPhase(plan, { ...plan.core, cuts: [] });
}

/** Removes steps of the schedule. */
export async function reduceFaults(search: Search): Promise<void> {
  const ids = search.best.faults.map(({ id }) => id);
  await ddmin(
    ids,
    (kept) => search.attempt(keepSteps(search.best, new Set(kept), timelineOf(search.trial.history))),
    () => search.stopped,
  );
}

/** Converts the operations of a run into a script that repeats them. */
export type ScriptOf = (history: readonly HistoryEvent[], plan: Plan) => readonly ScriptedOperation[];

/** Reads that replace the final reads start this long after the last operation, when the faults are likely to be over. */
const READ_AFTER_MS = 500;
const READ_WITHIN_MS = 1000;

/** Replaces a drawn load by a script, and removes the final reads. */
export async function scriptOperations(search: Search, scriptOf: ScriptOf): Promise<void> {
  const { best, trial } = search;
  if (best.load.script === undefined) {
    const scripted = withScript(best, scriptOf(trial.history, best));
    // The script repeats the run exactly. Without the final reads, the failure may be missed.
    if (!(await search.attempt(withPhases(scripted, { finalReadsMs: 0 })))) await search.attempt(scripted);
    // The calls of controls are not in the script, so nothing else would remove them. But only they show which node has stopped.
    const { hasControls, ...withoutControls } = search.best;
    if (hasControls === true && search.trial.finding.cause === undefined) await search.attempt(withoutControls);
  }
  if (search.best.phases.finalReadsMs > 0) await search.attemptAny(withoutFinalReads(search.best, search.trial.finding, trial.history));
}

function* withoutFinalReads(plan: Plan, finding: Finding, history: readonly HistoryEvent[]): Generator<Plan> {
  const without = withPhases(plan, { finalReadsMs: 0 });
  yield without;
  const { script } = plan.load;
  const begin = history.findIndex((event) => phaseOf(event) === 'final-reads');
  if (script === undefined || begin < 0) return;
  const cited = history.slice(begin).filter((event) => isClientEvent(event) && finding.events?.includes(event.index) === true);
  const atMs = plan.phases.safetyMs + READ_AFTER_MS;
  const reads = cited.flatMap((event): ScriptedOperation[] => {
    if (!isClientEvent(event) || event.type === 'invoke') return [];
    const key = event.key === undefined ? {} : { key: event.key };
    const ofKind = script.filter(({ f }) => f === event.f);
    const kind = { readOnly: ofKind.every(({ readOnly }) => readOnly), ...defined({ answers: ofKind[0]?.answers }) };
    const value = history.findLast(({ process, index }) => process === event.process && index < event.index)?.value ?? null;
    return [{ client: event.process % plan.load.concurrency, atMs, f: event.f, ...key, value, ...kind }];
  });
  if (reads.length === 0) return;
  yield withPhases(withScript(without, [...script, ...reads]), { safetyMs: plan.phases.safetyMs + READ_WITHIN_MS });
}

/** Cheap attempts that remove much: operations after the failure, keys other than that of the finding, and other clients' reads. */
export async function cutOperations(search: Search): Promise<void> {
  const { key, events = [] } = search.trial.finding;
  const { history } = search.trial;
  const { since } = timelineOf(history);
  const cited = history.filter((event) => events.includes(event.index));
  const lastMs = Math.max(0, ...cited.map(since));
  const { script } = search.best.load;
  if (script === undefined) return;
  if (key !== undefined)
    await search.attempt(
      withScript(
        search.best,
        script.filter((each) => each.key === key),
      ),
    );
  if (lastMs > 0) await search.attempt(endingAt(search.best, lastMs));
  await search.attempt(withoutOtherReads(search.best, search.trial));
  await bisectEnd(search);
}

/** Keeps only the reads of the clients that the finding cites. */
function withoutOtherReads(plan: Plan, { finding, history }: Search['trial']): Plan {
  const cited = history.filter(isClientEvent).filter(({ index }) => finding.events?.includes(index) === true);
  const clients = new Set(cited.map(({ process }) => process % plan.load.concurrency));
  const script = plan.load.script ?? [];
  return withScript(
    plan,
    script.filter(({ client, readOnly }) => !readOnly || clients.has(client)),
  );
}

/** Removes operations after `endMs`; the phase ends shortly after it. */
function endingAt(plan: Plan, endMs: number): Plan {
  const script = (plan.load.script ?? []).filter(({ atMs }) => atMs <= endMs);
  return withPhases(withScript(plan, script), { safetyMs: Math.min(plan.phases.safetyMs, Math.ceil(endMs) + 1) });
}

/** Finds the earliest end of the load phase by bisection. If failures are not monotone in it, later rounds find more. */
async function bisectEnd(search: Search): Promise<void> {
  let low = 0;
  while (!search.stopped && search.best.phases.safetyMs - low > Math.max(50, search.best.phases.safetyMs / 10)) {
    const middle = Math.floor((low + search.best.phases.safetyMs) / 2);
    if (!(await search.attempt(endingAt(search.best, middle - 1)))) low = middle;
  }
}

/** Removes operations of the script. */
export async function reduceOperations(search: Search): Promise<void> {
  const { script } = search.best.load;
  if (script === undefined) return;
  await ddmin(
    script,
    (kept) => search.attempt(withScript(search.best, kept)),
    () => search.stopped,
  );
}

/** A violation with this many operations is short enough to read. */
const FEW_OPERATIONS = 5;
const OTHER_SEEDS = 30;
/** Moves all faults by so much. */
const SHIFTS_MS: readonly Ms[] = [-20, 20, -10, 10, -5, 5, -2, 2];

/**
 * Removes operations while something else changes too: a setting of the system, the times of the faults, or the seed, and with it the
 * latencies. Some operations only delay others until the right moment, or only fill a log until it is compacted.
 */
export async function reduceUnderOtherConditions(search: Search, settings: readonly JsonObject[]): Promise<void> {
  const seeds = Array.from(
    { length: OTHER_SEEDS },
    (_, i) =>
      (plan: Plan): Plan => ({ ...plan, seed: i + 1 }),
  );
  const configs = settings.map(
    (changed) =>
      (plan: Plan): Plan =>
        withConfig(plan, { ...plan.system.config, ...changed }),
  );
  const shifts = SHIFTS_MS.map(
    (ms) =>
      (plan: Plan): Plan =>
        withFaults(
          plan,
          plan.faults.map((step) => moved(step, ms)),
        ),
  );
  for (const change of [...configs, ...shifts, ...seeds]) {
    const { script = [] } = search.best.load;
    if (script.length <= FEW_OPERATIONS || search.stopped) return;
    await search.attemptAny([...withoutPieces(script)].map((kept) => change(withScript(search.best, kept))));
  }
}

/** The list without its halves and quarters, and the empty list: other reductions remove single operations. */
function* withoutPieces<T>(items: readonly T[]): Generator<readonly T[]> {
  for (const pieces of [1, 2, 4]) {
    const size = Math.ceil(items.length / pieces);
    for (let end = items.length; end > 0; end -= size) yield [...items.slice(0, Math.max(0, end - size)), ...items.slice(end)];
  }
}

function moved(step: FaultStep, ms: Ms): FaultStep {
  return 'atMs' in step.when ? { ...step, when: { ...step.when, atMs: Math.max(0, step.when.atMs + ms) } } : step;
}

/** Each setting that the system draws for a random run, with each of its values. */
export function drawnSettings({ catalog: { drawSettings } }: ResolvedSystem): JsonObject[] {
  if (drawSettings === undefined) return [];
  const choices: { name: string; at: number }[] = [];
  const first = drawSettings((name, values) => {
    for (const at of values.keys()) if (at > 0) choices.push({ name, at });
    return valueAt(values, 0);
  }, {});
  const changes = choices.map((choice) => {
    const other = drawSettings((name, values) => valueAt(values, name === choice.name ? choice.at : 0), {});
    return Object.fromEntries(Object.entries(other).filter(([name, value]) => JSON.stringify(value) !== JSON.stringify(first[name])));
  });
  // A value that is listed several times, to be drawn more often, changes nothing.
  return changes.filter((changed) => Object.keys(changed).length > 0);
}

function valueAt<T>(values: readonly T[], at: number): T {
  const value = values[at];
  if (value === undefined) throw new RangeError(`expected more than ${at} values`);
  return value;
}

/** Moves all operations to one key, otherwise those of single keys. */
export async function mergeKeys(search: Search): Promise<void> {
  const keys = [...new Set((search.best.load.script ?? []).map(({ key }) => key))].filter((key) => key !== undefined);
  const [first] = keys;
  if (first === undefined || keys.length < 2) return;
  if (await search.attempt(renameKeys(search.best, new Set(keys), first))) return;
  for (const from of keys.slice(1)) await search.attempt(renameKeys(search.best, new Set([from]), first));
}

function renameKeys(plan: Plan, from: ReadonlySet<string>, to: string): Plan {
  const script = plan.load.script ?? [];
  return withScript(plan, inOrder(script.map((each) => (each.key !== undefined && from.has(each.key) ? { ...each, key: to } : each))));
}

/** Uses fewer clients, with the smallest possible numbers. The number of a client decides its home node: client i uses node i mod n. */
export async function reduceClients(search: Search): Promise<void> {
  const nodeCount = search.best.system.nodes.length;
  const clients = clientsOf(search.best);
  if (clients.length > 1) await search.attemptAny(allOnOne(search.best, clients, nodeCount));
  for (const client of [...clientsOf(search.best)].reverse()) await search.attemptAny(mergedWithAnother(search.best, client));
  await search.attempt(moveClients(search.best, atSameHomes(clientsOf(search.best), nodeCount)));
  await search.attempt(moveClients(search.best, new Map(clientsOf(search.best).map((client, i) => [client, i]))));
}

function* allOnOne(plan: Plan, clients: readonly number[], nodeCount: number): Generator<Plan> {
  for (let home = 0; home < nodeCount; home += 1) yield moveClients(plan, new Map(clients.map((client) => [client, home])));
}

function* mergedWithAnother(plan: Plan, client: number): Generator<Plan> {
  for (const other of clientsOf(plan)) if (other !== client) yield moveClients(plan, new Map([[client, other]]));
}

/** The new number of each client: the smallest free one with the same home node. */
function atSameHomes(clients: readonly number[], nodeCount: number): Map<number, number> {
  const taken = new Set<number>();
  const numbers = new Map<number, number>();
  for (const client of clients) {
    numbers.set(client, takeNumber(taken, client % nodeCount, nodeCount));
  }
  return numbers;
}

/** Takes the first free number of `first`, `first + step` and so on. */
function takeNumber(taken: Set<number>, first: number, step: number): number {
  let number = first;
  while (taken.has(number)) number += step;
  taken.add(number);
  return number;
}

/** The numbers of the clients that have operations. Without a script, these are all clients. */
function clientsOf({ load }: Plan): readonly number[] {
  if (load.script === undefined) return Array.from({ length: load.concurrency }, (_, i) => i);
  return [...new Set(load.script.map(({ client }) => client))].sort((a, b) => a - b);
}

/** Gives clients other numbers (two clients may become one), and removes unused clients at the end. */
export function moveClients(plan: Plan, numbers: ReadonlyMap<number, number>): Plan {
  const { script } = plan.load;
  if (script === undefined) return plan;
  const moved = inOrder(script.map((each) => ({ ...each, client: numbers.get(each.client) ?? each.client })));
  const concurrency = Math.max(0, ...moved.map(({ client }) => client)) + 1;
  return { ...plan, load: { ...plan.load, concurrency, script: moved } };
}

/** Uses the system's default settings where possible: a drawn plan may have small batches or rare snapshots. */
export async function reduceConfig(search: Search): Promise<void> {
  await ddmin(
    Object.entries(search.best.system.config),
    (kept) => search.attempt(withConfig(search.best, Object.fromEntries(kept))),
    () => search.stopped,
  );
}

function withConfig(plan: Plan, config: JsonObject): Plan {
  return { ...plan, system: { ...plan.system, config } };
}

/** Uses the default simulation, otherwise defaults for single settings. */
export async function reduceSimulation(search: Search): Promise<void> {
  if (search.best.simulation === undefined) return;
  if (await search.attempt(withSimulation(search.best, undefined))) return;
  for (const simplify of simplifications) {
    const { simulation } = search.best;
    if (simulation === undefined) return;
    await search.attempt(withSimulation(search.best, simplify(simulation)));
  }
  for (const node of Object.keys(search.best.simulation?.clocks ?? {})) await search.attempt(withRightClock(search.best, node));
}

const { network, disk } = defaultSimulation;

const simplifications: readonly ((simulation: SimulationPlan) => SimulationPlan)[] = [
  (now) => ({ ...now, clocks: {} }),
  (now) => ({ ...now, disk }),
  (now) => ({ ...now, network }),
  ({ network: { priorities: _priorities, ...rest }, ...now }) => ({ ...now, network: rest }),
  (now) => ({ ...now, network: { ...now.network, lossProbability: 0 } }),
  (now) => ({ ...now, network: { ...now.network, duplicateProbability: 0 } }),
  ({ network: { duplicateWithinMs: _within, ...rest }, ...now }) => ({ ...now, network: rest }),
  (now) => ({ ...now, network: { ...now.network, ordered: true } }),
  (now) => {
    const { minLatencyMs, meanLatencyMs, clientLatencyMs } = network;
    return { ...now, network: { ...now.network, minLatencyMs, meanLatencyMs, clientLatencyMs } };
  },
  (now) => ({ ...now, network: { ...now.network, meanLatencyMs: now.network.minLatencyMs } }),
  (now) => ({ ...now, disk: { ...now.disk, writeMs: disk.writeMs, syncMs: disk.syncMs } }),
  (now) => ({ ...now, disk: { ...now.disk, tornProbability: 0 } }),
];

function withRightClock(plan: Plan, node: string): Plan {
  const { simulation } = plan;
  if (simulation === undefined) return plan;
  const clocks = Object.fromEntries(Object.entries(simulation.clocks).filter(([name]) => name !== node));
  return withSimulation(plan, { ...simulation, clocks });
}

/** Removes nodes, two at a time first: four nodes need as many for a majority as five do, so a single node can rarely be removed. */
export async function reduceNodes(search: Search): Promise<void> {
  // The nodes of a named service are part of the system's description.
  if (search.best.system.services !== undefined) return;
  for (const size of [2, 1]) {
    while (search.best.system.nodes.length > size && (await search.attemptAny(withoutSome(search, size))));
  }
}

function* withoutSome(search: Search, size: number): Generator<Plan> {
  const { best, trial } = search;
  const timeline = timelineOf(trial.history);
  const named = nameTargets(best, timeline);
  for (const gone of choose([...best.system.nodes].reverse(), size)) {
    for (const plan of [best, named]) {
      yield withoutNodes(plan, new Set(gone), timeline, 'rehome');
      yield withoutNodes(plan, new Set(gone), timeline, 'drop');
    }
  }
}

function choose<T>(items: readonly T[], size: number): T[][] {
  if (size === 0) return [[]];
  return items.flatMap((item, i) => choose(items.slice(i + 1), size - 1).map((rest) => [item, ...rest]));
}

/**
 * The plan without these nodes and without everything that names them; steps that no longer affect any node are removed too. Clients keep
 * their home nodes, with new numbers if necessary. Clients of a removed node get another home node, or are removed with all their
 * operations.
 */
export function withoutNodes(plan: Plan, gone: ReadonlySet<NodeId>, timeline: Timeline, homeless: 'rehome' | 'drop'): Plan {
  const nodes = plan.system.nodes.filter((node) => !gone.has(node));
  const variants = Object.fromEntries(Object.entries(plan.system.variants).filter(([node]) => !gone.has(node)));
  const steps = plan.faults.flatMap((step) => withoutNames(step, gone) ?? []);
  // References are replaced while the nodes that they may stand for still exist. Names of removed nodes are removed afterwards.
  const settled = keepSteps(plan, new Set(steps.map(({ id }) => id)), timeline).faults.flatMap((step) => withoutNames(step, gone) ?? []);
  const smaller: Plan = { ...withFaults(plan, settled), system: { ...plan.system, nodes, variants } };
  return withHomes(withoutNodesInMajorityAndClocks(smaller, gone), plan.system.nodes, homeless);
}

function withoutNames(step: FaultStep, gone: ReadonlySet<NodeId>): FaultStep | undefined {
  const fields = 'match' in step ? step.match?.fields : undefined;
  const whens = [step.when, step.until].map((when) => (when !== undefined && 'event' in when ? when.match : undefined));
  if ([fields, ...whens].some((match) => names(match, gone))) return undefined;
  if ('from' in step) {
    const from = without(step.from, gone);
    const to = without(step.to, gone);
    return from === undefined || to === undefined ? undefined : { ...step, from, to };
  }
  if (!('target' in step) || step.target === undefined) return step;
  const target = without(step.target, gone);
  return target === undefined ? undefined : { ...step, target };
}

function names(match: JsonObject | undefined, gone: ReadonlySet<NodeId>): boolean {
  return Object.values(match ?? {}).some((value) => typeof value === 'string' && gone.has(value));
}

/** Undefined if no node is left. */
function without<T extends string | readonly NodeId[]>(target: T, gone: ReadonlySet<NodeId>): T | readonly NodeId[] | undefined {
  if (typeof target === 'string') return gone.has(target) ? undefined : target;
  const left = target.filter((node) => !gone.has(node));
  return left.length === 0 && target.length > 0 ? undefined : left;
}

function withoutNodesInMajorityAndClocks(plan: Plan, gone: ReadonlySet<NodeId>): Plan {
  const { core, simulation } = plan;
  const stops = core?.stops.filter(({ node }) => !gone.has(node)) ?? [];
  const cuts = core?.cuts.filter(({ from, to }) => !gone.has(from) && !gone.has(to)) ?? [];
  const pruned = core === undefined ? plan : withMajorityPhase(plan, { stops, cuts });
  if (simulation === undefined) return pruned;
  const clocks = Object.fromEntries(Object.entries(simulation.clocks).filter(([node]) => !gone.has(node)));
  return { ...pruned, simulation: { ...simulation, clocks } };
}

function withHomes(plan: Plan, before: readonly NodeId[], homeless: 'rehome' | 'drop'): Plan {
  const { nodes } = plan.system;
  const home = (client: number): number => nodes.indexOf(before[client % before.length] ?? '');
  const clients = clientsOf(plan);
  const staying = clients.filter((client) => home(client) >= 0);
  const leaving = clients.filter((client) => home(client) < 0);
  const numbers = new Map<number, number>();
  const taken = new Set<number>();
  for (const client of staying) numbers.set(client, takeNumber(taken, home(client), nodes.length));
  if (homeless === 'rehome') for (const client of leaving) numbers.set(client, takeNumber(taken, 0, 1));
  const script = (plan.load.script ?? []).filter(({ client }) => numbers.has(client));
  return plan.load.script === undefined ? plan : moveClients(withScript(plan, script), numbers);
}

/** Idle periods are not shortened below this. */
const SHORT_GAP_MS = 10;
/** Fault durations are not halved below this. */
const SHORT_INTERVAL_MS = 10;
const ROUND_TO_MS: readonly Ms[] = [100, 10, 1];

/** Shortens the run and makes its times easier to read: an early end, no idle periods, short faults, round numbers. */
export async function reduceTimes(search: Search): Promise<void> {
  await endEarly(search);
  await closeGaps(search);
  await shortenFaults(search);
  await endEarly(search);
  await roundTimes(search);
}

async function endEarly(search: Search): Promise<void> {
  const { lastInvokedMs, lastCompletedMs, lastFaultMs } = timelineOf(search.trial.history);
  const ends = [lastInvokedMs, lastCompletedMs, Math.max(lastCompletedMs, lastFaultMs)].map((ms) => Math.ceil(ms) + 1);
  const plans = [...new Set(ends)]
    .filter((safetyMs) => safetyMs < search.best.phases.safetyMs)
    .map((safetyMs) => withPhases(search.best, { safetyMs }));
  if (await search.attemptAny(plans)) return;
  for (;;) {
    const safetyMs = Math.floor(search.best.phases.safetyMs / 2);
    if (safetyMs < SHORT_GAP_MS || !(await search.attempt(withPhases(search.best, { safetyMs })))) return;
  }
}

async function closeGaps(search: Search): Promise<void> {
  // From the end, so that earlier moments do not move.
  for (let at = plannedMomentsMs(search.best).length - 1; at >= 0; at -= 1) {
    const moments = [0, ...plannedMomentsMs(search.best)];
    const from = moments[at] ?? 0;
    const to = moments[at + 1] ?? 0;
    const gap = to - from;
    await search.attemptAny(
      [SHORT_GAP_MS, gap / 4, gap / 2]
        .map((ms) => Math.ceil(ms))
        .filter((ms) => ms >= SHORT_GAP_MS && ms < gap)
        .map((ms) => warp(search.best, (moment) => (moment >= to ? moment - (gap - ms) : Math.min(moment, from + ms)))),
    );
  }
}

async function shortenFaults(search: Search): Promise<void> {
  for (const { id } of search.best.faults) {
    for (;;) {
      const step = search.best.faults.find((each) => each.id === id);
      if (step?.forMs === undefined || step.forMs <= SHORT_INTERVAL_MS) break;
      const forMs = Math.max(SHORT_INTERVAL_MS, Math.floor(step.forMs / 2));
      if (!(await search.attempt(changeStep(search.best, id, (each) => ({ ...each, forMs }))))) break;
    }
  }
}

/** Rounds all times at once, otherwise one by one. Times are only rounded down, so this ends. */
async function roundTimes(search: Search): Promise<void> {
  for (const unit of ROUND_TO_MS) {
    const down = (ms: Ms): Ms => Math.floor(ms / unit) * unit;
    if (await search.attempt(warp(search.best, down))) continue;
    for (const { id } of search.best.faults) {
      await search.attempt(changeStep(search.best, id, (step) => warpStep(step, down)));
    }
    for (const at of (search.best.load.script ?? []).keys()) {
      const script = (search.best.load.script ?? []).map((each, i) => (i === at ? { ...each, atMs: down(each.atMs) } : each));
      await search.attempt(withScript(search.best, inOrder(script)));
    }
  }
}

/** Every moment that the plan names, in order: start of operations, start and end of faults, end of the phase. */
function plannedMomentsMs(plan: Plan): Ms[] {
  const steps = plan.faults.flatMap((step) => {
    const begin = absolute(step.when);
    return begin === undefined ? [] : [begin, ...(step.forMs === undefined ? [] : [begin + step.forMs])];
  });
  const operations = (plan.load.script ?? []).map(({ atMs }) => atMs);
  const within = [...steps, ...operations].filter((ms) => ms < plan.phases.safetyMs);
  return [...new Set([...within, plan.phases.safetyMs])].filter((ms) => ms > 0).sort((a, b) => a - b);
}

/** Moves every moment that the plan names with `to`, which must never change their order. */
export function warp(plan: Plan, to: (moment: Ms) => Ms): Plan {
  const script = plan.load.script?.map((each) => ({ ...each, atMs: to(each.atMs) }));
  const steps = withFaults(
    plan,
    plan.faults.map((step) => warpStep(step, to)),
  );
  const scripted = script === undefined ? moveReadBacks(steps, (timesMs) => timesMs.map(to)) : withScript(steps, script);
  // The end is rounded up, so that every operation before it still happens.
  const safetyMs = Math.min(
    plan.phases.safetyMs,
    Math.max(Math.ceil(to(plan.phases.safetyMs)), ...(script ?? []).map(({ atMs }) => Math.ceil(atMs) + 1)),
  );
  return withPhases(scripted, { safetyMs });
}

function warpStep(step: FaultStep, to: (moment: Ms) => Ms): FaultStep {
  const begin = absolute(step.when);
  if (begin === undefined) return step;
  const forMs = step.forMs === undefined ? {} : { forMs: Math.max(1, to(begin + step.forMs) - to(begin)) };
  return { ...step, when: { atMs: to(begin) }, ...forMs };
}

/** Undefined if the time does not count from the start of the phase. */
function absolute(when: When): Ms | undefined {
  return 'atMs' in when && when.after === undefined ? when.atMs : undefined;
}

function changeStep(plan: Plan, id: string, change: (step: FaultStep) => FaultStep): Plan {
  return withFaults(
    plan,
    plan.faults.map((step) => (step.id === id ? change(step) : step)),
  );
}
