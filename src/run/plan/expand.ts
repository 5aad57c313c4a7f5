import { scenarioNamed } from '../../agenda/index.ts';
import { attachedCapabilities } from '../../cluster/attached/index.ts';
import { realCapabilities } from '../../cluster/local/index.ts';
import {
  badInput,
  type Checker,
  type ConsistencyLevel,
  defaultConsistency,
  defaultFields,
  defaultWorkloadOf,
  defined,
  didYouMean,
  faultKinds,
  findSystem,
  fixedNodesOf,
  fullyTracedKinds,
  isTraced,
  type JsonObject,
  type KeyLevel,
  keySharing,
  type LimitsPlan,
  type LoadPlan,
  leadingEpochName,
  liesIn,
  limitKeys,
  loadKeys,
  type Ms,
  maxNodesOf,
  type NodeId,
  randomFaults as namedFaults,
  needsNamespaces,
  type PhasesPlan,
  type Plan,
  type Probe,
  parseConsistency,
  phaseKeys,
  planFormat,
  type ResolvedSystem,
  runsPrograms,
  type SystemPlan,
  type Systems,
  selectedItem,
  sequenceOf,
  targetsOf,
  type Workload,
  type WorkloadPlan,
  type WorldName,
  workloadDefaults,
  worldFor,
  worldNamed,
} from '../../core/index.ts';
import { checkSchedule, type FaultSupport, supportOf, type UnmetNeed, unmetByRandomFault, unmetNeed } from '../../nemesis/index.ts';
import { repeatedStalls } from '../../scenarios/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import { buildId } from '../build-id.ts';
import { changesAllKeys } from '../clients/own-keys.ts';
import { blindCheckersOf, requireAttachable } from './attached-system.ts';
import { withDefaultMajorityPhase, withJudgedWaits, withMajorityPhase } from './draw-majority.ts';
import { planFaults } from './faults.ts';
import { atNamedLevel, atPromisedLevel } from './key-level.ts';
import { pacedByTiming } from './pace.ts';
import { whyNoProgramSimulation } from './programs.ts';
import { fittedToScenarios } from './scenarios.ts';
import { plannedServices, readyTimeoutsOf, requireSameServices } from './services.ts';
import {
  builtInSystems,
  checkerNames,
  checkersFor,
  checksTransactions,
  chooseCheckers,
  promisesToClients,
  requireDeclarations,
  workloadNamed,
} from './systems.ts';

/** A plan with the objects that its names refer to. */
export interface Expansion {
  readonly plan: Plan;
  readonly system: ResolvedSystem;
  readonly workload: Workload;
  readonly checkers: readonly Checker[];
}

const defaultLoad: LoadPlan = defaultFields(loadKeys);
export const defaultPhases: PhasesPlan = defaultFields(phaseKeys);
const defaultLimits: LimitsPlan = defaultFields(limitKeys);

/** Docker's time between the stop signal and SIGKILL. */
const CONTAINER_STOP_MS: Ms = 10_000;

/** Identifies a system: one of Faultline's, or one from a module. */
export type SystemRef = Pick<SystemPlan, 'name' | 'from'>;

/** Turns one entry of a suite and a seed into a plan for real processes. The schedule of random faults is drawn here, once. */
export function expandEntry(entry: SuiteEntry, seed: number, systems: Systems = builtInSystems, world: WorldName = 'local'): Expansion {
  return resolvePlan(buildPlan(entry, seed, systems, world), systems);
}

/** The faults that are possible with this system, with these settings, in this world. */
export function faultSupport(system: ResolvedSystem, world: WorldName, settings: JsonObject = {}): FaultSupport {
  if (system.attachment !== undefined) return supportOf(system, attachedCapabilities(system.attachment), settings);
  return supportOf(system, worldNamed(world).realProcesses ? realCapabilities(worldNamed(world)) : undefined, settings);
}

/**
 * The requested faults of an entry that can never become active. `fault`: zero-based index of the step, or of the name in the list to
 * draw from.
 */
export function impossibleFaults(entry: SuiteEntry, systems: Systems, world: WorldName): (UnmetNeed & { readonly fault: number })[] {
  const { nemesis } = entry;
  if (nemesis.kind === 'none') return [];
  const system = systemOf(systems, entry.system);
  const support = faultSupport(system, world, { ...system.config, ...entry.system.config });
  const unmet =
    nemesis.kind === 'random'
      ? nemesis.randomFaults.map((name) => unmetByRandomFault(name, support))
      : nemesis.steps.map((step) => unmetNeed(step, support));
  return unmet.flatMap((need, fault) => (need === undefined ? [] : [{ ...need, fault }]));
}

/**
 * Turns an entry into a plan for real processes, with the defaults of its system and workload. `world`: where its random faults must be
 * possible.
 */
export function buildPlan(entry: SuiteEntry, seed: number, systems: Systems, world: WorldName = 'local'): Plan {
  const { system, workload } = resolveSystemAndWorkload(entry, systems);
  const stopMs = system.services.some(({ nodes }) => nodes.image !== undefined) ? CONTAINER_STOP_MS : undefined;
  const phases = {
    ...defaultPhases,
    ...defined({ settleMs: workload.settleMs, stopMs }),
    ...readyTimeoutsOf(system, entry),
    ...entry.phases,
  };
  const config = { ...system.config, ...entry.system.config };
  const lies = liesIn(system.catalog.faults);
  for (const { observation } of system.services) {
    if (observation.traceContains === undefined) continue;
    const declarations = [...checkersFor(system).values()].flatMap(({ traceFormat }) => traceFormat?.declarations ?? []);
    requireDeclarations(observation.traceContains, declarations, `${entry.system.from ?? system.name}: traceContains`);
  }
  const services = plannedServices(system);
  const roles = targetsOf(system);
  const blind = checkerNames(blindCheckersOf(system));
  const usualCheckers = checkerNames([...workload.checkers, ...system.catalog.checkers]).filter((name) => !blind.includes(name));
  const chosen = entry.checkers ?? [...new Set(usualCheckers)];
  const hasTransactions = [...checkerNames(workload.checkers), ...chosen].some((name) => checksTransactions(name, system));
  const checkers = withKeyLevel(chosen, hasTransactions ? { ...entry, consistency: undefined } : entry, system, workload, config);
  const checksQueues = checkers.some((name) => name === 'total-queue' || name === 'at-least-once-queue');
  const withoutFaults: Omit<Plan, 'faults' | 'limits'> = {
    format: planFormat,
    build: buildId(),
    name: entry.name,
    seed,
    world: worldFor(system, world),
    system: {
      ...entry.system,
      ...(entry.system.from === undefined
        ? {}
        : defined({ traced: isTraced(system), traceContains: fullyTracedKinds(system), epochName: leadingEpochName(system) })),
      ...(entry.system.from === undefined || lies.length === 0 ? {} : { lies }),
      ...defined({ roles: roles.length === 0 ? undefined : roles, nodes: fixedNodesOf(system), services }),
      config,
    },
    workload: supported(system, workload, {
      ...workloadDefaults(workload),
      ...keySharing(workload, entry.workload),
      ...(isOfSystem(workload, system) ? storedWorkload(workload) : {}),
      ...entry.workload,
      ...defined({ consistency: hasTransactions ? transactionLevelOf(entry, system, config) : undefined }),
      ...defined({ queue: checksQueues ? promisesToClients(system).queue?.(config) : undefined }),
    }),
    load: { ...defaultLoad, ...entry.load },
    phases,
    hasGoals: true,
    ...defined({ known: entry.known, traces: entry.traces }),
    ...(workload.invariants !== undefined && { hasControls: true }),
    checkers,
  };
  const support = faultSupport(system, world, config);
  const faults = planFaults(pacedByTiming(entry, system, config, phases.safetyMs), { plan: withoutFaults, system, workload, support });
  const stated = { ...withoutFaults, limits: { ...defaultLimits, ...entry.limits }, ...faults };
  const plan = withEarlyRestarts(fittedToScenarios(stated, entry, system, workload), entry);
  const { coreMs } = entry.phases;
  const withMajority = withMajorityPhase(coreMs === undefined ? withDefaultMajorityPhase(plan, system) : plan, system);
  return withJudgedWaits(withMajority, system, coreMs);
}

/**
 * A short wait for a known hang leaves time for the other scenarios, but takes a slow recovery for that hang. So an entry that lists its
 * faults or sets `convergence` waits in full: its gate may be there to catch that recovery.
 */
function withEarlyRestarts(plan: Plan, entry: SuiteEntry): Plan {
  const { aims, known, workload } = plan;
  const agenda = aims?.agenda;
  const hasDefaultScenarios =
    agenda !== undefined && (agenda.profile === 'alone' || selectedItem(agenda, repeatedStalls.name) !== undefined);
  const isApplication = workload.invariants !== undefined;
  if (known === undefined || !isApplication || !hasDefaultScenarios || entry.phases.convergenceMs !== undefined) return plan;
  return { ...plan, phases: { ...plan.phases, restartsHangsEarly: true } };
}

/** The system and the workload that an entry names. */
export function resolveSystemAndWorkload(
  entry: SuiteEntry,
  systems: Systems,
): { readonly system: ResolvedSystem; readonly workload: Workload } {
  const system = systemOf(systems, entry.system);
  return { system, workload: workloadNamed(entry.workload.name, system) };
}

function transactionLevelOf({ consistency, workload }: SuiteEntry, system: ResolvedSystem, settings: JsonObject): ConsistencyLevel {
  // The system is asked in any case, so that it refuses wrong settings before it starts.
  const promised = promisesToClients(system).consistency?.(settings);
  return consistency === undefined
    ? (workload.consistency ?? promised ?? defaultConsistency)
    : parseConsistency(consistency, 'consistency');
}

/** A promise of the module does not replace a checker that the user has named. */
function withKeyLevel(
  checkers: readonly string[],
  entry: { readonly consistency?: string | undefined; readonly checkers?: readonly string[] },
  system: ResolvedSystem,
  workload: Workload,
  settings: JsonObject,
): readonly string[] {
  if (entry.consistency !== undefined) return atNamedLevel(checkers, entry.consistency, workload);
  return entry.checkers === undefined ? atPromisedLevel(checkers, workload, system, settings) : checkers;
}

/** Leaves out the operations that the system's client does not support, and those that would change the other data of an attached cluster. */
function supported(system: ResolvedSystem, { operations: kinds, checkers }: Workload, workload: WorkloadPlan): WorkloadPlan {
  const { name } = system;
  const { operations, onlyWorkloads } = system.catalog;
  if (onlyWorkloads?.includes(workload.name) === false)
    throw badInput(
      'unsupported-workload',
      `expected a workload of "${name}" (${onlyWorkloads.join(', ')}), got "${workload.name}". --workload or a suite chooses it.`,
    );
  const allowed = Object.entries(workload.mix).filter(([f]) => system.attachment === undefined || !changesAllKeys(kinds[f]));
  if (operations === undefined) return { ...workload, mix: Object.fromEntries(allowed) };
  const mix = Object.fromEntries(allowed.filter(([f]) => operations.includes(f)));
  const drawn = (weights: WorkloadPlan['mix']): string[] => Object.keys(weights).filter((f) => (weights[f] ?? 0) > 0);
  const changes = (f: string): boolean => kinds[f]?.readOnly !== true;
  // A client of registers also has the `read` of `bank`, which proves nothing without transfers.
  const needsChanges = checkerNames(checkers).some((checker) => checksTransactions(checker, system)) && drawn(workload.mix).some(changes);
  if (needsChanges ? drawn(mix).some(changes) : drawn(mix).length > 0) return { ...workload, mix };
  const expected = `expected a workload whose changes the client of "${name}" supports (${operations.join(', ')})`;
  throw badInput('unsupported-workload', `${expected}, got "${workload.name}", which has ${Object.keys(workload.mix).join(', ')}`);
}

function isOfSystem(workload: Workload, { catalog: { workloads = [] } }: ResolvedSystem): boolean {
  return workloads.includes(workload);
}

/** What a plan stores about a workload, so that the run can be read without the workload's module. */
function storedWorkload({ model, operations }: Workload): Pick<WorkloadPlan, 'model' | 'readOnly'> {
  const readOnly = Object.keys(operations).filter((f) => operations[f]?.readOnly === true);
  return { ...(typeof model === 'string' ? { model } : {}), readOnly };
}

function isRequest(probe: Probe): boolean {
  return typeof probe !== 'function' && 'method' in probe;
}

/** Finds what the names in a plan refer to. Throws for anything that this build cannot run. */
export function resolvePlan(plan: Plan, systems: Systems = builtInSystems): Expansion {
  const system = systemOf(systems, plan.system);
  const workload = workloadNamed(plan.workload.name, system);
  for (const variant of Object.values(plan.system.variants)) {
    const known = system.catalog.variants.map(({ name }) => name);
    if (!known.includes(variant)) throw badInput('unknown-bug', `expected a bug of ${system.name} (${known.join(', ')}), got "${variant}"`);
  }
  requireAttachable(plan, system, workload);
  requireSameServices(plan.system, system);
  requireKindsOfScenarios(system);
  for (const { name } of sequenceOf(plan)?.turns ?? []) scenarioNamed(name, system);
  const maxNodes = maxNodesOf(system);
  if (plan.system.nodes.length > maxNodes)
    throw badInput('too-many-nodes', `nodes: expected at most ${maxNodes} for ${system.name}, got ${plan.system.nodes.length}`);
  const { realProcesses } = worldNamed(plan.world);
  if (needsNamespaces(system) && !worldNamed(plan.world).privateNamespaces) throw needsSeparateAddresses(system, plan.world);
  const obstacle = !realProcesses && runsPrograms(system) ? whyNoProgramSimulation(system, plan) : undefined;
  if (obstacle !== undefined)
    throw badInput('world-unavailable', `expected a system that can be simulated, got "${system.name}": ${obstacle}`);
  const unsupported = (['status', 'ready'] as const).find((name) =>
    system.services.some(({ probes }) => probes[name] !== undefined && !isRequest(probes[name])),
  );
  if (!realProcesses && !runsPrograms(system) && unsupported !== undefined)
    throw badInput(
      'world-unavailable',
      `expected a path or a request for \`${unsupported}\` of a simulated system, got a function or a command in "${system.name}": a simulated node has no process`,
    );
  checkSchedule(plan.faults, plan.system.nodes, faultSupport(system, plan.world, plan.system.config), targetsOf(system));
  return { plan, system, workload, checkers: chooseCheckers(plan.checkers, system) };
}

/** A scenario with a misspelt kind would never run. */
function requireKindsOfScenarios({ catalog: { scenarios = [], faults = {} } }: ResolvedSystem): void {
  for (const { name, uses } of scenarios) {
    const known = [...Object.keys(faultKinds), ...Object.keys(faults)];
    const unknown = uses.find((kind) => !known.includes(kind) && !namedFaults.has(kind));
    if (unknown === undefined) continue;
    const expected = `expected kinds of fault (${known.join(', ')})`;
    throw badInput('unknown-fault', `\`uses\` of the scenario ${name}: ${expected}, got "${unknown}"${didYouMean(unknown, known)}`);
  }
}

export function needsSeparateAddresses({ name, services }: ResolvedSystem, world: WorldName): Error {
  const hasImage = services.some(({ nodes }) => nodes.image !== undefined);
  const why = hasImage ? 'it runs an image' : 'all its nodes listen on the same ports, so each needs an address of its own';
  return badInput('world-unavailable', `expected the world "namespaces" for ${name}, got "${world}": ${why}`);
}

/** Turns a directed plan of a system into an entry. Defaults apply to everything that the plan leaves open. */
export function directedEntry(ref: string | SystemRef, planName: string, entryName: string, systems: Systems = builtInSystems): SuiteEntry {
  const { name: systemName, ...from } = typeof ref === 'string' ? { name: ref } : ref;
  const system = systemOf(systems, { name: systemName, ...from });
  const plan = system.catalog.plans[planName];
  if (plan === undefined)
    throw badInput(
      'unknown-plan',
      `expected a directed plan of ${systemName} (${Object.keys(system.catalog.plans).join(', ')}), got "${planName}"`,
    );
  return {
    name: entryName,
    description: plan.description,
    system: {
      name: systemName,
      ...from,
      nodes: nodeNames(plan.nodeCount ?? 5),
      args: plan.args ?? [],
      variants: {},
      config: plan.config ?? {},
    },
    workload: { name: defaultWorkloadOf(system) ?? 'kv', ...plan.workload },
    load: plan.load ?? {},
    phases: plan.phases ?? {},
    nemesis: { kind: 'schedule', steps: plan.faults },
    limits: plan.limits ?? {},
    repeat: 1,
  };
}

export function nodeNames(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `n${i + 1}`);
}

/** Throws bad input for an unknown system. */
export function systemOf(systems: Systems, ref: SystemRef): ResolvedSystem {
  const system = findSystem(systems, ref);
  if (system !== undefined) return system;
  throw badInput('unknown-system', `expected a system (${[...systems.keys()].join(', ')}), got "${ref.from ?? ref.name}"`);
}

/** Options of the command line that override an entry. */
export interface Overrides {
  readonly system?: SystemRef;
  readonly workload?: string;
  /** Empty: no faults. */
  readonly randomFaults?: readonly string[];
  readonly nodeCount?: number;
  readonly concurrency?: number;
  readonly ratePerSecond?: number;
  readonly timeLimitMs?: Ms;
  /** `NAME` or `NAME@n2`. */
  readonly bugs: readonly string[];
  readonly checkers?: readonly string[];
  readonly nodeArgs: readonly string[];
  /** Replaces the system's setting of this name. */
  readonly binary?: string;
  /** Replaces the system's setting of this name. */
  readonly isolation?: string;
  readonly consistency?: ConsistencyLevel | KeyLevel;
}

const defaultIntervalMs = 3000;
const defaultDurationMs = 2000;

export function overrideEntry(entry: SuiteEntry, overrides: Overrides, systems: Systems = builtInSystems): SuiteEntry {
  const { name, from, ...rest } = entry.system;
  const ref = overrides.system ?? { name, ...defined({ from }) };
  // Settings and bugs belong to one system and mean nothing to another one.
  const own = ref.name === name && ref.from === from ? rest : { ...rest, config: {}, variants: {}, args: [] };
  const system = findSystem(systems, ref);
  const fixed = system && fixedNodesOf(system);
  if (fixed !== undefined && overrides.nodeCount !== undefined)
    throw badInput('nodes-of-services', `--nodes: ${ref.name} has services, so set \`replicas\` of each in ${ref.from} instead`);
  const nodes = fixed ?? (overrides.nodeCount === undefined ? entry.system.nodes : nodeNames(overrides.nodeCount));
  const { concurrency, ratePerSecond, timeLimitMs, checkers, consistency } = overrides;
  // Services are paced only by an interval that the user has stated.
  const openPace = fixed === undefined ? 'pace' : 'interval';
  const hasDefaultPace = entry.nemesis.kind !== 'random' && overrides.randomFaults !== undefined;
  return {
    ...entry,
    system: {
      ...own,
      ...ref,
      nodes,
      config: { ...own.config, ...binaryOf(overrides, ref, systems), ...isolationOverride(overrides, ref, systems) },
      args: [...own.args, ...overrides.nodeArgs],
      variants: { ...own.variants, ...variantsOf(overrides.bugs, ref, nodes, systems) },
    },
    workload: chooseWorkload(entry, overrides, systems),
    load: {
      ...entry.load,
      ...defined({ concurrency, ratePerSecond }),
    },
    phases: timeLimitMs === undefined ? entry.phases : { ...entry.phases, safetyMs: timeLimitMs },
    nemesis: nemesisOf(entry, overrides.randomFaults),
    ...(hasDefaultPace ? { open: [...(entry.open ?? []), openPace] } : {}),
    ...defined({ checkers, consistency }),
  };
}

function binaryOf({ binary }: Overrides, ref: SystemRef, systems: Systems): JsonObject {
  if (binary === undefined) return {};
  if (Object.hasOwn(systemOf(systems, ref).config, 'binary')) return { binary };
  const advice = "A module declares it as `config: { binary: 'mydb' }`, and its `launch` starts `config.binary`";
  throw badInput('no-binary-setting', `--binary: expected a system with the setting \`binary\`, got "${ref.name}". ${advice}`);
}

function isolationOverride({ isolation }: Overrides, ref: SystemRef, systems: Systems): JsonObject {
  if (isolation === undefined) return {};
  if (Object.hasOwn(systemOf(systems, ref).config, 'isolation')) return { isolation };
  const advice = 'To check its transactions against another level, use --consistency';
  throw badInput('no-isolation-setting', `--isolation: expected a system with the setting \`isolation\`, got "${ref.name}". ${advice}`);
}

/** If the command line chooses another system than the entry has, the default workload of that system replaces the entry's. */
function chooseWorkload(entry: SuiteEntry, { workload, system }: Overrides, systems: Systems): SuiteEntry['workload'] {
  const isOther = system !== undefined && (system.name !== entry.system.name || system.from !== entry.system.from);
  const chosen = isOther ? findSystem(systems, system) : undefined;
  const name = workload ?? (chosen === undefined ? undefined : defaultWorkloadOf(chosen));
  return name === undefined ? entry.workload : { name };
}

function nemesisOf(entry: SuiteEntry, randomFaults: readonly string[] | undefined): SuiteEntry['nemesis'] {
  if (randomFaults === undefined) return entry.nemesis;
  if (randomFaults.length === 0) return { kind: 'none' };
  const { nemesis } = entry;
  const pace = nemesis.kind === 'random' ? nemesis : { intervalMs: defaultIntervalMs, durationMs: defaultDurationMs };
  return { kind: 'random', randomFaults, intervalMs: pace.intervalMs, durationMs: pace.durationMs, isFromOption: true };
}

function variantsOf(bugs: readonly string[], ref: SystemRef, nodes: readonly NodeId[], systems: Systems): Record<NodeId, string> {
  const known = findSystem(systems, ref)?.catalog.variants.map(({ name }) => name) ?? [];
  const variants: Record<NodeId, string> = {};
  for (const bug of bugs) {
    const [name = '', node] = bug.split('@');
    if (!known.includes(name))
      throw badInput(
        'unknown-bug',
        `--bug: expected one of ${known.join(', ')}, optionally with @node; got "${bug}"${didYouMean(name, known)}`,
      );
    if (node !== undefined && !nodes.includes(node))
      throw badInput('unknown-node', `--bug ${bug}: expected a node (${nodes.join(', ')}), got "${node}"`);
    for (const at of node === undefined ? nodes : [node]) {
      if (variants[at] !== undefined && variants[at] !== name)
        throw badInput('bug-conflict', `--bug: ${at} can have one bug, got ${variants[at]} and ${name}`);
      variants[at] = name;
    }
  }
  return variants;
}
