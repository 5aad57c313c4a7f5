/**
 * Draws the plan of a seed for the simulation. `random` uses the entry unchanged. `swarm` draws nearly every setting that the user has not
 * fixed (see `kept`). `pct` is a swarm plan whose links have priorities, and `deep.ts` explains `deep`.
 * The plan is complete: during the run, only values keyed by its
 * seed are drawn. No draw depends on the planted bug.
 */

import {
  BUSY_FACTOR,
  type ClockRule,
  damagedBy,
  declaresWhoServes,
  defaultSimulation,
  defined,
  drawInteger,
  drawItem,
  type FaultStep,
  fixedNodesOf,
  isTolerated,
  type JsonObject,
  type LimitsPlan,
  type LoadPlan,
  type Ms,
  maxNodesOf,
  type NodeId,
  type PhasesPlan,
  type Plan,
  type PriorityPlan,
  type ResolvedSystem,
  roundMs,
  type SimulatedDiskPlan,
  type SimulationPlan,
  type SystemPlan,
  type Systems,
  type Timing,
  timingOf,
  unrollWithResult,
  type Workload,
  type WorkloadPlan,
  type WorldName,
  worldNamed,
} from '../../core/index.ts';
import {
  drawFromTable,
  type KeptFaults,
  latestStartOf,
  leastNodes,
  possibleRandomFaults,
  type SwarmRequest,
  servedMs,
  swarm,
  takesNodeAway,
} from '../../nemesis/index.ts';
import {
  builtInSystems,
  type Expansion,
  faultSupport,
  localCoreMs,
  nodeNames,
  type Overrides,
  planOf,
  resolvePlan,
  subjectsOf,
  withCore,
  workloadNamed,
} from '../../run/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import { deepFaults, drawDeepNodeCount, drawFurtherFaults, isSeedOfScenarios } from './deep.ts';

/** The strategies, as named on the command line. */
export type ExploreStrategy = 'random' | 'swarm' | 'pct' | 'deep';

/** On a busy machine, real processes that replace their leader sooner than this would do nothing else. */
const localFailoverMinMs: Ms = 250;

/** A swarm plan for real processes: it has only faults that are possible there. Throws like `drawPlan`. */
export function drawLocalPlan(
  entry: SuiteEntry,
  seed: number,
  fixed: Fixed = {},
  systems: Systems = builtInSystems,
  world: WorldName = 'local',
): Expansion {
  return resolvePlan(swarmPlan(entry, seed, 'swarm', unhurried(keptOf(entry, fixed), entry, seed, systems), systems, world), systems);
}

/** Keeps the timing of the entry if the one of this seed is too fast for real processes. */
function unhurried(kept: Kept, entry: SuiteEntry, seed: number, systems: Systems): Kept {
  const { system } = subjectsOf(entry, systems);
  const stated = { ...system.config, ...entry.system.config };
  const isHasty = timingOf(system, drawSettings(system, seed, stated, kept.config)).failoverMs[0] < localFailoverMinMs;
  return isHasty ? { ...kept, config: { ...entry.system.config, ...kept.config } } : kept;
}

/** Throws `FaultlineError` if the entry names something unknown, or a system that cannot be simulated. */
export function drawPlan(
  entry: SuiteEntry,
  seed: number,
  strategy: ExploreStrategy,
  fixed: Fixed = {},
  systems: Systems = builtInSystems,
): Expansion {
  const own = keptOf(entry, fixed);
  const kept = own.isMovable ? unhurried(own, entry, seed, systems) : own;
  switch (strategy) {
    case 'random':
      return resolvePlan(randomPlan(entry, seed, kept, systems), systems);
    case 'swarm':
    case 'pct':
      return resolvePlan(swarmPlan(entry, seed, strategy, kept, systems, 'simulated'), systems);
    case 'deep':
      return drawDeepPlan(entry, seed, fixed, systems, 'simulated');
  }
}

/** A plan of the strategy `deep`, for any world. Throws like `drawPlan`. */
export function drawDeepPlan(entry: SuiteEntry, seed: number, fixed: Fixed, systems: Systems, world: WorldName): Expansion {
  const { system } = subjectsOf(entry, systems);
  const { realProcesses } = worldNamed(world);
  const own = keptOf(entry, fixed);
  const kept = realProcesses || own.isMovable ? unhurried(own, entry, seed, systems) : own;
  const { nemesis } = entry;
  if (nemesis.kind !== 'random' || fixedNodesOf(system) !== undefined)
    return resolvePlan(swarmPlan(entry, seed, 'swarm', kept, systems, world), systems);

  const config = drawSettings(system, seed, { ...system.config, ...entry.system.config }, kept.config);
  const support = faultSupport(system, world, config);
  const nodeCount = Math.max(drawDeepNodeCount(seed, system), leastNodes(kept.faults, support));
  const nodes = kept.nodes ? entry.system.nodes : nodeNames(nodeCount);
  const variants = variantsFor(entry.system.variants, entry.system.nodes, nodes);
  const varied = { ...entry, system: { ...entry.system, nodes, variants, config } };
  const only = kept.faults.only ?? deepFaults(system, support, nodes.length);
  if (isSeedOfScenarios(seed, support)) {
    const randomFaults = [...new Set([...nemesis.randomFaults, ...drawFurtherFaults(seed, only, support)])];
    const plan = variedScenarios({ ...varied, nemesis: { ...nemesis, randomFaults } }, seed, kept, systems, world);
    if (plan !== undefined) return resolvePlan(plan, systems);
  }
  // A few drawn faults may well meet nothing, and one such run must not leave a whole search undecided.
  const limits = { maxIdleFaults: 0.9, ...kept.limits };
  const ofSwarm = { ...kept, limits, nodes: true, faults: { ...kept.faults, only } };
  return resolvePlan(swarmPlan(varied, seed, 'swarm', ofSwarm, systems, world), systems);
}

/** Undefined if the failover scenarios do not apply. Like a seed of a swarm, such a run leaves its open goals to the others. */
function variedScenarios(entry: SuiteEntry, seed: number, kept: Kept, systems: Systems, world: WorldName): Plan | undefined {
  const { realProcesses } = worldNamed(world);
  const plan = realProcesses ? planOf(entry, seed, systems, world) : randomPlan(entry, seed, kept, systems);
  if (plan.aims?.hasFailovers !== true) return undefined;
  const { nodes, config } = plan.system;
  const simulation = realProcesses ? undefined : drawSimulation(seed, nodes, subjectsOf(entry, systems).system, config);
  return { ...plan, aims: { ...plan.aims, overtimeMs: 0 }, ...defined({ simulation }) };
}

function randomPlan(entry: SuiteEntry, seed: number, kept: Kept, systems: Systems): Plan {
  const plan = planOf(entry, seed, systems, 'simulated');
  const { config } = plan.system;
  const { system } = subjectsOf(entry, systems);
  const timing = timingOf(system, config);
  const phases = { ...plan.phases, ...boundsOf(timing, plan.load), ...kept.phases };
  return withCore({ ...plan, phases, simulation: defaultSimulation }, system);
}

function swarmPlan(entry: SuiteEntry, seed: number, strategy: 'swarm' | 'pct', kept: Kept, systems: Systems, world: WorldName): Plan {
  // There is no cluster to draw if the system fixes its nodes, and their schedule is that of `planOf`.
  if (fixedNodesOf(subjectsOf(entry, systems).system) !== undefined)
    return worldNamed(world).virtualTime ? randomPlan(entry, seed, kept, systems) : planOf(entry, seed, systems, world);
  // Each seed of a swarm leaves kinds of faults out on purpose, so none pursues all goals.
  const { aims: _, ...plan } = planOf(swarmEntry(entry, seed, kept, systems, world), seed, systems, world);
  const { nodes, config } = plan.system;
  const { system } = subjectsOf(entry, systems);
  const timing = timingOf(system, config);
  const phases = {
    ...plan.phases,
    ...(worldNamed(world).virtualTime ? boundsOf(timing, plan.load) : { coreMs: localCoreMs(timing) }),
    ...kept.phases,
  };
  const support = faultSupport(system, kept.isMovable ? 'local' : world, config);
  const isDrawn = entry.nemesis.kind === 'random';
  const possible = isDrawn ? possibleRandomFaults(kept.faults.only, support) : [];
  const request: SwarmRequest = {
    seed,
    nodes,
    kept: kept.faults,
    timing,
    safetyMs: phases.safetyMs,
    operationTimeoutMs: plan.load.operationTimeoutMs,
    calmNetwork: strategy === 'pct',
    support,
    possible,
  };
  const mix = isDrawn ? unrollWithResult(swarm.run(request)) : undefined;
  const faults = mix?.steps ?? plan.faults;
  const { timed, isHarsh } = mix?.result ?? { timed: faults, isHarsh: false };
  const sound = kept.load.concurrency === undefined ? withEnoughClients(plan, damagedBy(faults), isHarsh) : plan.load;
  const lossesMs = timed.filter(({ kind }) => takesNodeAway(kind, support.faults)).flatMap((step) => startIfKnown(step, timed, isDrawn));
  const load = kept.load.ratePerSecond === undefined ? withBusyTimes(sound, seed, lossesMs, timing, phases) : sound;
  const drawn: Plan = {
    ...plan,
    load,
    phases,
    faults,
    ...(isDrawn ? { faultsDrawn: true as const } : {}),
    ...defined({ aims: aimsForModule(system, request) }),
    limits: {
      ...plan.limits,
      // If a system does not define `whoServes`, no operations are required while some nodes are down.
      minOkDuringFaults: declaresWhoServes(system) ? okDemanded(servedMs(timed, nodes.length, timing, support.faults), plan.load) : 0,
      ...kept.limits,
    },
  };
  const common = withCore(drawn, system);
  if (worldNamed(world).realProcesses) return common;
  const simulation = drawSimulation(seed, nodes, system, config);
  const priorities = strategy === 'pct' ? { priorities: drawPriorities(seed, { system: plan.system, load, phases }, timing) } : {};
  return {
    ...common,
    simulation: { ...simulation, network: { ...simulation.network, ...priorities } },
  };
}

/** Every seed runs the scenarios of a module, if their kinds of fault are possible. It pursues no other goals. */
function aimsForModule({ catalog: { scenarios = [] } }: ResolvedSystem, request: SwarmRequest): Plan['aims'] {
  const { seed, nodes, possible, timing } = request;
  if (scenarios.length === 0 || possible.length === 0) return undefined;
  const usedKinds = scenarios.flatMap(({ uses }) => uses);
  const fitting = possible.filter(([, { minNodes }]) => minNodes <= nodes.length);
  const used = fitting.filter(([name, fault]) => usedKinds.includes(fault.draw(seed, name, nodes, false).kind));
  return { randomFaults: used.map(([name]) => name), durationMs: timing.failoverMs[1], overtimeMs: 0, added: [] };
}

/** The entry with its settings drawn. A schedule written by hand keeps the cluster and the duration that it was written for. */
function swarmEntry(entry: SuiteEntry, seed: number, kept: Kept, systems: Systems, world: WorldName): SuiteEntry {
  const { system } = subjectsOf(entry, systems);
  const workload = workloadNamed(
    kept.workload.name === undefined ? drawOther(seed, entry.workload.name, system) : entry.workload.name,
    system,
  );
  const byHand = entry.nemesis.kind === 'schedule';
  const nodes = kept.nodes
    ? entry.system.nodes
    : nodeNames(
        Math.max(
          Math.min(drawNodeCount(seed), worldNamed(world).randomNodesMax, maxNodesOf(system)),
          leastNodes(kept.faults, faultSupport(system, world)),
        ),
      );
  const config = drawSettings(system, seed, { ...system.config, ...entry.system.config }, kept.config);
  const timing = timingOf(system, config);
  return {
    ...entry,
    system: { ...entry.system, nodes, variants: variantsFor(entry.system.variants, entry.system.nodes, nodes), config },
    workload: drawWorkload(seed, workload, kept.workload),
    load: drawLoad(seed, timing, workload, { ...rateOf(entry, world), ...kept.load }),
    phases: byHand ? entry.phases : { ...entry.phases, safetyMs: kept.phases.safetyMs ?? drawSafetyMs(seed, timing) },
    // Random faults are drawn separately, for the new cluster.
    nemesis: byHand ? entry.nemesis : { kind: 'none' },
  };
}

/** Virtual time costs little, and idle processes cost as much time as busy ones: they get all the load that their suite was written for. */
function rateOf({ load: { ratePerSecond } }: SuiteEntry, world: WorldName): Partial<LoadPlan> {
  return worldNamed(world).virtualTime ? {} : defined({ ratePerSecond });
}

/** A bug of all nodes is planted in all drawn nodes. A bug of a single node stays there, or moves to the first node if its own is gone. */
function variantsFor(variants: SystemPlan['variants'], before: readonly NodeId[], after: readonly NodeId[]): SystemPlan['variants'] {
  const [first] = before;
  const everywhere = first === undefined ? undefined : variants[first];
  if (everywhere !== undefined && before.every((node) => variants[node] === everywhere))
    return Object.fromEntries(after.map((node) => [node, everywhere]));
  const kept = Object.entries(variants).filter(([node]) => after.includes(node));
  const [lost] = Object.values(variants);
  const [target] = after;
  return Object.fromEntries(kept.length === 0 && lost !== undefined && target !== undefined ? [[target, lost]] : kept);
}

/** What the user has fixed. `randomFaults`: the faults to draw from; undefined: all faults. */
export type Fixed = Pick<Overrides, 'workload' | 'randomFaults' | 'nodeCount' | 'concurrency' | 'ratePerSecond' | 'safetyMs'> & {
  /** The entry is from the user's own suite: its settings are kept too, and only settings that it leaves open are drawn. */
  readonly keepSuite?: boolean;
  /** The plans also fit real processes: they have no fault that only the simulation has. */
  readonly isMovable?: boolean;
};

/** The settings of one entry that are never drawn. Absent settings are drawn. */
interface Kept {
  readonly nodes: boolean;
  /** Settings of the system, by name. */
  readonly config: JsonObject;
  readonly workload: Partial<WorkloadPlan>;
  readonly load: Partial<LoadPlan>;
  readonly phases: Partial<PhasesPlan>;
  readonly limits: Partial<LimitsPlan>;
  readonly faults: KeptFaults;
  /** As in `Fixed`. */
  readonly isMovable: boolean;
}

function keptOf(entry: SuiteEntry, fixed: Fixed): Kept {
  const { workload, nodeCount, concurrency, ratePerSecond, safetyMs, isMovable = false } = fixed;
  const stated = fixed.keepSuite === true ? entry : undefined;
  return {
    nodes:
      entry.nemesis.kind === 'schedule' || nodeCount !== undefined || (stated !== undefined && stated.open?.includes('nodes') !== true),
    config: stated?.system.config ?? {},
    // Checkers or a level that the user has chosen may not fit another workload.
    workload:
      stated?.workload ??
      (workload === undefined && (entry.checkers ?? entry.consistency) === undefined ? {} : { name: entry.workload.name }),
    load: {
      ...stated?.load,
      ...defined({ concurrency, ratePerSecond }),
    },
    phases: { ...stated?.phases, ...defined({ safetyMs }) },
    limits: stated?.limits ?? {},
    faults: keptFaults(entry, stated, fixed.randomFaults),
    isMovable,
  };
}

function keptFaults({ nemesis }: SuiteEntry, stated: SuiteEntry | undefined, randomFaults: readonly string[] | undefined): KeptFaults {
  switch (nemesis.kind) {
    case 'schedule':
      return { steps: stated !== undefined, only: randomFaults, every: false };
    case 'none':
      return { steps: stated !== undefined, only: randomFaults, every: false };
    case 'random': {
      if (stated === undefined) return { steps: false, only: randomFaults, every: false };
      const isOpen = (what: 'interval' | 'duration'): boolean => stated.open?.includes(what) === true;
      return {
        steps: false,
        only: randomFaults ?? nemesis.randomFaults,
        every: randomFaults === undefined,
        ...(isOpen('interval') ? {} : { intervalMs: nemesis.intervalMs }),
        ...(isOpen('duration') ? {} : { durationMs: nemesis.durationMs }),
      };
    }
  }
}

/** 3 and 5 nodes are common in production. Clusters of 1, 2 or an even number of nodes have bugs of their own. */
const nodeCounts = [1, 2, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5, 5, 5, 5, 6, 7];

function drawNodeCount(seed: number): number {
  return drawFromTable(seed, 'nodes', nodeCounts);
}

/** The settings of a run: `kept` stays unchanged, the system draws others, and the rest comes from `config`. */
function drawSettings(system: ResolvedSystem, seed: number, config: JsonObject, kept: JsonObject): JsonObject {
  const drawn = system.catalog.drawSettings?.((name, values) => drawFromTable(seed, name, values), kept);
  return { ...config, ...drawn, ...kept };
}

const concurrencies = [1, 2, 3, 4, 4, 5, 6, 8, 12];
const rates = [20, 30, 40, 60];
/**
 * Attempt time-out, as a multiple of the longest failover. If it is short, an attempt is repeated while the first one may still take
 * effect.
 */
const attemptFactors = [0.5, 1, 2, 4];
const attemptMinMs = 100;
/** Operation time-out, as a multiple of the attempt time-out. */
const operationFactors = [1.5, 3, 5];
const operationMaxMs = 6000;
/**
 * In one plan in four, clients give up soon, but go on writing to a leader that is cut off: its log grows, and the others have little to do.
 * Many results are unknown then. So it needs a workload with long histories, which are those that are easy to check.
 */
const stayChoices = [true, false, false, false];
const keyCounts = [1, 1, 2, 3, 5];
/** Small, so that the history of a key stays short enough for a checker to decide it in one piece. */
const rotations = [8, 15, 30];
const weightFactors = [0.25, 1, 1, 2, 4];

/** A drawn time-out fits a fixed one: an attempt never lasts longer than its operation. */
function drawLoad(seed: number, { failoverMs }: Timing, { operationsPerRotation }: Workload, kept: Partial<LoadPlan>): LoadPlan {
  const stays = operationsPerRotation === undefined && drawFromTable(seed, 'stay', stayChoices);
  const factor = Math.min(stays ? 1 : Infinity, drawFromTable(seed, 'attempt', attemptFactors));
  const drawnMs: Ms = Math.max(attemptMinMs, Math.round(failoverMs[1] * factor));
  const attemptTimeoutMs = kept.attemptTimeoutMs ?? Math.min(drawnMs, kept.operationTimeoutMs ?? drawnMs);
  const operationTimeoutMs = Math.round(attemptTimeoutMs * (stays ? 1.5 : drawFromTable(seed, 'operation', operationFactors)));
  return {
    concurrency: drawFromTable(seed, 'concurrency', concurrencies),
    ratePerSecond: drawFromTable(seed, 'rate', rates),
    attemptTimeoutMs,
    operationTimeoutMs: Math.max(attemptTimeoutMs, Math.min(operationMaxMs, operationTimeoutMs)),
    ...(stays ? { staysAfterTimeout: true } : {}),
    ...kept,
  };
}

/** If the cluster rarely serves, each client may complete only the one operation that it repeats until a fault is over. */
const harshConcurrencyMin = 8;

/**
 * Client i uses node i first. At least one client gets a node with an undamaged disk: otherwise no client might get an answer any more. On
 * real processes every node gets one, because a run in which some were never asked is inconclusive.
 */
function withEnoughClients({ load, world, system: { nodes } }: Plan, damaged: readonly NodeId[], isHarsh: boolean): LoadPlan {
  const askedCount = worldNamed(world).virtualTime ? nodes.findIndex((node) => !damaged.includes(node)) + 1 : nodes.length;
  return { ...load, concurrency: Math.max(load.concurrency, askedCount, isHarsh ? harshConcurrencyMin : 1) };
}

/** A step written by hand may wait for its event for any time, or for ever. */
function startIfKnown(step: FaultStep, faults: readonly FaultStep[], isDrawn: boolean): Ms[] {
  if (isDrawn) return [latestStartOf(step, faults)];
  return 'atMs' in step.when ? [step.when.atMs] : [];
}

/** In half of the plans, clients are busiest while the others react to the loss of a node: then a deposed leader still gets reads. */
const busyChoices = [true, false];
/** The busy times together take at most this share of the phase. */
const busyShareMax = 0.2;
/** Operations per second outside the busy times, at least. */
const calmRateMin = 15;

/** Moves operations of the load to the first moments after each loss of a node. Their number stays about the same. */
function withBusyTimes(load: LoadPlan, seed: number, begins: Ms[], { failoverMs }: Timing, { safetyMs }: PhasesPlan): LoadPlan {
  if (begins.length === 0 || !drawFromTable(seed, 'busy', busyChoices)) return load;
  const forMs = Math.min(1.5 * failoverMs[1], (safetyMs * busyShareMax) / begins.length);
  const busy: [Ms, Ms][] = [];
  for (const atMs of begins.sort((a, b) => a - b)) if (atMs >= (busy.at(-1)?.[1] ?? 0)) busy.push([atMs, Math.round(atMs + forMs)]);
  const busyMs = busy.reduce((sum, [fromMs, toMs]) => sum + toMs - fromMs, 0);
  const ratePerSecond = Math.round(load.ratePerSecond / (1 + ((BUSY_FACTOR - 1) * busyMs) / safetyMs));
  return { ...load, ratePerSecond: Math.max(ratePerSecond, Math.min(load.ratePerSecond, calmRateMin)), busy };
}

/** One run in eight uses another workload than usual: some mistakes concern only locks, queues or transactions. */
const otherChoices = [true, ...Array.from({ length: 7 }, () => false)];

function drawOther(seed: number, usual: string, { catalog: { otherWorkloads = [] } }: ResolvedSystem): string {
  const others = otherWorkloads.filter((name) => name !== usual);
  return others.length > 0 && drawFromTable(seed, 'other', otherChoices) ? drawFromTable(seed, 'workload', others) : usual;
}

/** Weights change, but no operation gets weight 0: a bug that only one operation shows would stay hidden without it. */
function drawWorkload(seed: number, { name, operations }: Workload, kept: Partial<WorkloadPlan>): WorkloadPlan {
  const mix = Object.entries(operations).map(([f, { weight }]): [string, number] => [
    f,
    weight * drawItem(weightFactors, seed, 'swarm', 'weight', f),
  ]);
  return {
    name,
    keyCount: drawFromTable(seed, 'keys', keyCounts),
    operationsPerRotation: drawFromTable(seed, 'rotation', rotations),
    mix: Object.fromEntries(mix),
    ...kept,
  };
}

const safetyMinMs: Ms = 4000;
const safetyLengths: readonly Ms[] = [safetyMinMs, 5000, 6000, 8000, 10_000];
/** The CPU time of a run grows with its rounds of messages. Two short runs with different settings reach more than a long one. */
const roundsInSafetyMax = 250;
/** The safety phase lasts for at least this many of the longest failovers, so that one failover cannot fill it. */
const failoversInSafety = 8;

/** The required share of the operations that could succeed while faults are at work. `okMin` and `okMax` limit the result. */
const okShare = 0.03;
const okMin = 5;
const okMax = 20;

function drawSafetyMs(seed: number, timing: Timing): Ms {
  const drawnMs = Math.min(drawFromTable(seed, 'safety', safetyLengths), Math.max(safetyMinMs, roundsInSafetyMax * timing.roundMs));
  return Math.max(drawnMs, Math.ceil((failoversInSafety * timing.failoverMs[1]) / 500) * 500);
}

/** Long, because idle virtual time costs nothing, and a skipped read shows nothing. */
const finalReadsMs: Ms = 60_000;

/**
 * Limits of the core and convergence phases, in virtual time: about thirty failed failovers in a row, the last operation of every client,
 * and clocks that do not advance after a jump. A cluster that needs longer is stuck, not slow.
 */
function boundsOf(timing: Timing, { operationTimeoutMs }: LoadPlan): Pick<PhasesPlan, 'coreMs' | 'convergenceMs' | 'finalReadsMs'> {
  const boundMs = 10_000 + 30 * timing.failoverMs[1] + 2 * operationTimeoutMs;
  return { coreMs: boundMs, convergenceMs: boundMs, finalReadsMs };
}

/**
 * How many operations must succeed during faults, for the plan's rate and faults: easy for a working cluster, impossible for an idle one.
 */
function okDemanded(majorityServesMs: Ms, { ratePerSecond }: LoadPlan): number {
  const expected = (ratePerSecond * majorityServesMs) / 1000;
  return Math.max(okMin, Math.min(okMax, Math.floor(expected * okShare)));
}

/** Bug depth d that a plan is made for. The plan has d - 1 change points. */
const depths = [2, 3, 4, 5];
/** Delay of the link with the lowest priority, as a share of the shortest failover: short enough for a new leader to be elected. */
const latenessShares = [0.1, 0.2, 0.3];

/**
 * Probabilistic concurrency testing for messages: the chance to hit a bug that needs d ordered events falls with the (d-1)th power of the
 * run's length, whatever the timing of the network. The simulation draws the priority of each link from the plan's seed.
 */
function drawPriorities(
  seed: number,
  { system: { nodes }, load, phases }: Pick<Plan, 'system' | 'load' | 'phases'>,
  timing: Timing,
): PriorityPlan {
  const links = Math.max(1, nodes.length * (nodes.length - 1));
  const lateMs = Math.min(timing.failoverMs[0] * drawFromTable(seed, 'lateness', latenessShares), maxDelayMs(timing, load));
  const last = messagesExpected(nodes.length, timing, phases);
  const depth = drawFromTable(seed, 'depth', depths);
  const changes = new Set<number>();
  for (let i = 1; i < depth; i += 1) changes.add(drawInteger(1, last, seed, 'swarm', 'change', i));
  return { stepMs: Math.max(0.001, roundMs(lateMs / links)), changes: [...changes].sort((a, b) => a - b) };
}

/**
 * The longest delay per message with which an attempt is still answered in time. The request is forwarded to the leader and waits for the
 * batches before its own, each with a round trip; half of the time is left for the network and the disks. With a longer delay, attempts
 * time out, are repeated and enter the log again, and small batches never work off the growing backlog.
 */
function maxDelayMs({ operationsPerRound = 1 }: Timing, { attemptTimeoutMs, concurrency }: LoadPlan): Ms {
  const roundTrips = 2 + Math.ceil(concurrency / operationsPerRound);
  return attemptTimeoutMs / (4 * roundTrips);
}

/** Estimated number of heartbeats and their answers in the safety phase. Replication adds some messages, outages remove some. */
function messagesExpected(nodeCount: number, timing: Timing, { safetyMs }: Plan['phases']): number {
  return Math.max(10, Math.round((2 * (nodeCount - 1) * safetyMs) / timing.roundMs));
}

/**
 * Latencies are shares of the time between two rounds of messages. If the shortest failover takes three rounds or more, a round trip with
 * its disk syncs fits well into it, whatever is drawn, and a new leader can be elected.
 */
const minLatencyShares = [0.002, 0.01, 0.05];
const meanLatencyShares = [0, 0.02, 0.05, 0.15];
const clientLatencyShares = [0.002, 0.01, 0.05, 0.2];
/** An election with seven nodes needs about a dozen messages: a loss of 5 % slows it down but does not stop it. */
const lossProbabilities = [0, 0, 0, 0.005, 0.01, 0.02, 0.05];
const duplicateProbabilities = [0, 0, 0.01, 0.05, 0.2];
/** How late the second copy may come, as a multiple of the longest failover: it may reach a node in another term, or after a restart. */
const duplicateFactors = [0, 1, 3, 10];
const writeShares: readonly (readonly [number, number])[] = [
  [0.0005, 0.002],
  [0.002, 0.01],
  [0.01, 0.05],
];
const syncShares: readonly (readonly [number, number])[] = [
  [0.002, 0.01],
  [0.01, 0.05],
  [0.05, 0.2],
  [0.1, 0.4],
];
const tornProbabilities = [0, 0.5, 0.9, 1];
/** Whether any clock is wrong in this run. */
const clockChoices = [false, false, true];
const offsets: readonly Ms[] = [0, 0, 0.5, 20, 300, 3000];
/** A quartz clock drifts by up to 200 ppm, a clock that is being slewed by more; 50,000 ppm is a broken clock. */
const driftsPpm = [0, 0, 50, -200, 500, -5000, 20_000, -50_000];

/**
 * Network, disk and clocks of the simulation while no fault is at work. The network loses, duplicates and reorders messages only if the system
 * tolerates that.
 */
function drawSimulation(seed: number, nodes: readonly NodeId[], system: ResolvedSystem, config: JsonObject): SimulationPlan {
  const timing = timingOf(system, config);
  const tolerates = (kind: string): boolean => isTolerated(system, kind, config);
  const minLatencyMs = latencyOf(timing.roundMs * drawFromTable(seed, 'min-latency', minLatencyShares));
  return {
    network: {
      minLatencyMs,
      meanLatencyMs: roundMs(minLatencyMs + timing.roundMs * drawFromTable(seed, 'mean-latency', meanLatencyShares)),
      clientLatencyMs: latencyOf(timing.roundMs * drawFromTable(seed, 'client-latency', clientLatencyShares)),
      lossProbability: !tolerates('drop') ? 0 : drawFromTable(seed, 'loss', lossProbabilities),
      duplicateProbability: !tolerates('duplicate') ? 0 : drawFromTable(seed, 'duplicate', duplicateProbabilities),
      duplicateWithinMs: timing.failoverMs[1] * drawFromTable(seed, 'duplicate-within', duplicateFactors),
      ordered: !tolerates('reorder') || drawFromTable(seed, 'ordered', [true, false]),
    },
    disk: drawDisk(seed, timing),
    clocks: drawClocks(seed, nodes),
  };
}

/** At least 0.001 ms: with a latency of 0, virtual time would not advance. */
function latencyOf(ms: Ms): Ms {
  return Math.max(0.001, roundMs(ms));
}

function drawDisk(seed: number, timing: Timing): SimulatedDiskPlan {
  const times = ([least, most]: readonly [number, number]): [Ms, Ms] => [roundMs(timing.roundMs * least), roundMs(timing.roundMs * most)];
  return {
    writeMs: times(drawFromTable(seed, 'disk-write', writeShares)),
    syncMs: times(drawFromTable(seed, 'disk-sync', syncShares)),
    tornProbability: drawFromTable(seed, 'torn', tornProbabilities),
  };
}

function drawClocks(seed: number, nodes: readonly NodeId[]): Record<NodeId, ClockRule> {
  const clocks: Record<NodeId, ClockRule> = {};
  if (!drawFromTable(seed, 'clocks', clockChoices)) return clocks;
  for (const node of nodes) {
    const offsetMs = drawItem(offsets, seed, 'swarm', 'clock-offset', node);
    const driftPpm = drawItem(driftsPpm, seed, 'swarm', 'clock-drift', node);
    if (offsetMs !== 0 || driftPpm !== 0) clocks[node] = { offsetMs, driftPpm };
  }
  return clocks;
}
