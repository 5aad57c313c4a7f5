import type { Agenda, ScenarioGroup } from './agenda.ts';
import type { ConsistencyLevel } from './consistency.ts';
import type { FaultStep } from './fault.ts';
import { type FaultSpec, randomFaults } from './faults/kinds.ts';
import type { InvariantPlan } from './invariants.ts';
import type { JsonObject } from './json.ts';
import type { KnownFinding } from './known.ts';
import type { Link } from './links.ts';
import type { NodeId, Operation } from './operation.ts';
import type { QueuePromises } from './queue-promises.ts';
import type { ScenarioRef, ScenarioSelection } from './scenario-result.ts';
import type { ServicePlan } from './services.ts';
import type { FieldsOfKeys, limitKeys, loadKeys, phaseKeys } from './suite-keys.ts';
import type { ClockRule, Ms } from './time.ts';
import type { WorldName } from './worlds.ts';

export const planFormat = 2;

export const planNameLengthMax = 100;
/** A plan's name is also the name of a folder in the results, next to the link `latest`. */
export const planNamePattern: RegExp = /^(?!latest$)[A-Za-z0-9][A-Za-z0-9._-]{0,99}$/;

/** One run as plain data, to be stored, replayed and shrunk. All remaining random choices are derived from its seed. */
export interface Plan {
  readonly format: typeof planFormat;
  /** The build that made the plan: version and a hash of the code. */
  readonly build: string;
  readonly name: string;
  /** 0 to 2^53-1. */
  readonly seed: number;
  readonly world: WorldName;
  readonly system: SystemPlan;
  readonly workload: WorkloadPlan;
  readonly load: LoadPlan;
  readonly phases: PhasesPlan;
  readonly faults: readonly FaultStep[];
  /**
   * The schedule was drawn, so no user chose the targets. If there is no leader for as long as a fault can wait for one, the fault affects
   * another node. Absent: such a fault is `missing`, because the run would differ from the schedule that the user wrote.
   */
  readonly faultsDrawn?: true;
  /** For a seed of a swarm: the kinds of faults from which the seeds choose. */
  readonly swarmKinds?: readonly string[];
  /**
   * The settings of the dynamic faults: those that the run chooses while it goes, for its scenarios and its open goals. Absent: the run
   * has only the fixed `faults`.
   */
  readonly aims?: DynamicFaultsPlan;
  /** The load waits for the workers, and each kind of write must succeed again after the faults. Checkers need to know that of a history. */
  readonly hasGoals?: true;
  /** The queries of the invariants are tested before they are believed. Checkers need to know that too. */
  readonly hasControls?: true;
  /** The result of `shrink`. If it has a script, the load outlasts the time limit until all of it is sent. */
  readonly isShrunk?: true;
  /** A run that passes removes its traces and `events.log` once its report is written. Absent: every run keeps them. */
  readonly traces?: 'retain-on-failure';
  /** The findings that are no violation of this run. */
  readonly known?: readonly KnownFinding[];
  /** By name. `vacuity` is always checked in addition. */
  readonly checkers: readonly string[];
  readonly limits: LimitsPlan;
  /** Which nodes are left out of the majority phase, and how. Absent: there is no majority phase. */
  readonly core?: CorePlan;
  /** How the simulated world's network, disks and clocks behave without faults. Absent: `defaultSimulation`. */
  readonly simulation?: SimulationPlan;
}

/** Which faults a run may choose while it goes, and which it has chosen. A plan stores this under the key `aims`. */
export type DynamicFaultsPlan = RoundsPlan | SequencePlan;

/** The run has the scenarios of its agenda, in the order of its profile. */
interface RoundsPlan extends FaultChoice {
  readonly kind: 'rounds';
  /** Only for a system with services whose suite sets it: the average time from the start of one fault to that of the next. */
  readonly intervalMs?: Ms;
}

/** The run repeats a few scenarios, and has no other faults. */
export interface SequencePlan extends FaultChoice {
  readonly kind: 'sequence';
  /** Each repeat runs these in this order, and the last one is the run's test case. Only `shrink` makes a sequence of several. */
  readonly turns: readonly ScenarioRef[];
  /** `name` and `all`: the user has asked for the scenario in this way. */
  readonly askedBy: (typeof sequenceAskers)[number];
  /** The scenarios from which a search has drawn this one. It leaves the others to other seeds. */
  readonly drawnFrom?: readonly string[];
  /** The warm-up and the repeats end when the record has enough evidence, which may be before the time limit. */
  readonly endsAtEvidence?: true;
  /** By place: the faults at file operations that earlier runs of the search have tried. This run leaves them out. */
  readonly triedPoints?: Readonly<Record<string, readonly string[]>>;
}

export const sequenceAskers = ['name', 'all', 'search', 'shrink'] as const;

export interface FaultChoice {
  /** `agendaOf` completes it for a run. */
  readonly agenda: Agenda;
  /** The names of the random faults that may be added. */
  readonly randomFaults: readonly string[];
  /** How long such a fault lasts, unless it must outlast a failover. */
  readonly durationMs: Ms;
  /** Only if a system with services gets the scenarios for applications: the longest outage of each depth, in rising order. */
  readonly outagesMs?: readonly Ms[];
  /** The names of further random faults, which only the scenarios that need them inject. They have no goals of their own. */
  readonly scenarioFaults?: readonly string[];
  /** The user has given no rate, so a scenario may lift it. */
  readonly allowsFullSpeed?: true;
  /** A scenario aims at file operations, so the nodes get FUSE disks. */
  readonly watchesFiles?: true;
  /** The faults of the system that have a `purpose`. They restart and empty nodes only through the harness, which checkers rely on. */
  readonly faultsWithPurpose?: readonly string[];
  /**
   * For how long the load may be extended beyond the time limit, to add faults for open goals. 0 if the user's time limit is short: goals
   * are then not required.
   */
  readonly overtimeMs: Ms;
  /**
   * The ids of the plan's faults that a run has added. Their times only record when they began: a run of this plan begins them in the same
   * order, each as soon as the system works again.
   */
  readonly added: readonly string[];
  /** The plan was stored in another format, and has not failed since. Its scenarios may take other steps now, and so miss its bug. */
  readonly isMigrated?: true;
}

/** Whether the run goes on after its time limit until the goals of its faults are met. */
export function pursuesGoals({ aims }: Pick<Plan, 'aims'>): boolean {
  return aims !== undefined && aims.overtimeMs > 0;
}

/** Whether the run has the faults and clients of this group of scenarios. */
export function hasGroup({ aims }: Pick<Plan, 'aims'>, group: ScenarioGroup): boolean {
  return aims?.agenda.groups.includes(group) === true;
}

/** Undefined unless the run repeats a sequence of scenarios. */
export function sequenceOf({ aims }: Pick<Plan, 'aims'>): SequencePlan | undefined {
  return aims?.kind === 'sequence' ? aims : undefined;
}

/** The last scenario of such a run. */
export function soleScenarioOf(plan: Pick<Plan, 'aims'>): ScenarioSelection | undefined {
  const sequence = sequenceOf(plan);
  const last = sequence?.turns.at(-1);
  return last && { name: last.name, isRequired: sequence?.askedBy === 'name' || sequence?.askedBy === 'shrink' };
}

/** The one scenario that the user has asked this run for. Such a run is reported as a test case, unlike a seed of a search. */
export function askedScenarioOf(plan: Pick<Plan, 'aims'>): ScenarioSelection | undefined {
  return sequenceOf(plan)?.askedBy === 'search' ? undefined : soleScenarioOf(plan);
}

/** The fields of a sequence that has only this scenario. */
export function turnOf({ name, isRequired }: ScenarioSelection): Pick<SequencePlan, 'kind' | 'turns' | 'askedBy'> {
  return { kind: 'sequence', turns: [{ name }], askedBy: isRequired ? 'name' : 'all' };
}

/** The operations that a run must send, however long they take. Undefined if the time limit ends the load. */
export function requiredScriptOf({ isShrunk, load }: Plan): LoadPlan['script'] {
  return isShrunk === true ? load.script : undefined;
}

/** The names of all random faults that a run may add. */
export function faultNamesOf(aims: DynamicFaultsPlan | undefined): string[] {
  return aims === undefined ? [] : [...aims.randomFaults, ...(aims.scenarioFaults ?? [])];
}

/** The faults of the plan, and an example of each of Faultline's own that a run may add. */
export function possibleFaults({ faults, aims, seed, system }: Pick<Plan, 'faults' | 'aims' | 'seed' | 'system'>): FaultStep[] {
  const examples = faultNamesOf(aims).flatMap((name): FaultSpec[] => {
    const fault = randomFaults.get(name);
    return fault === undefined ? [] : [fault.draw(seed, name, system.nodes, false)];
  });
  return [...faults, ...examples.map((spec): FaultStep => ({ ...spec, id: spec.kind, when: { atMs: 0 } }))];
}

/** The plan with all its faults at the times at which they began, and without further ones. */
export function withFixedFaults({ aims, ...plan }: Plan): Plan {
  const added = plan.faults.filter(({ id }) => aims?.added.includes(id));
  const endsMs = added.map(({ when, forMs = 0 }) => ('atMs' in when ? when.atMs : 0) + forMs + (aims?.durationMs ?? 0));
  return { ...plan, phases: { ...plan.phases, safetyMs: Math.ceil(Math.max(plan.phases.safetyMs, ...endsMs)) } };
}

/**
 * The majority phase: the nodes that are not stopped are healed and restarted and must serve; the others stay dead or cut off, or lie,
 * until the phase ends.
 */
export interface CorePlan {
  /** At most a minority; the other nodes must serve. */
  readonly stops: readonly CoreStop[];
  /** One-way cuts between the nodes that are not stopped. A majority of all nodes must keep every link among themselves. */
  readonly cuts: readonly Link[];
  /** Set by `shrink`: the scenario `majority-serves` moves a stop to the node that leads then, unless that has one. */
  readonly stopsLeader?: true;
}

/** `dead`: killed. `cut-off`: running, with every link to and from other nodes cut. Otherwise a kind of fault: the node lies in this way. */
export interface CoreStop {
  readonly node: NodeId;
  readonly how: string;
}

/** All settings of the simulated world. Times are drawn separately for each message and each disk call. */
export interface SimulationPlan {
  readonly network: SimulatedNetworkPlan;
  readonly disk: SimulatedDiskPlan;
  /** How each node's clock runs from the start; a node that is not listed has a correct clock. */
  readonly clocks: Readonly<Record<NodeId, ClockRule>>;
}

export interface SimulatedNetworkPlan {
  /** The minimum latency of every message. */
  readonly minLatencyMs: Ms;
  /** The mean latency of messages between nodes; drawn from an exponential distribution above the minimum. */
  readonly meanLatencyMs: Ms;
  readonly clientLatencyMs: Ms;
  /** Share of the messages between nodes that are lost (`duplicateProbability`: delivered twice). */
  readonly lossProbability: number;
  readonly duplicateProbability: number;
  /** The second copy comes up to this much later. Default 0. So a node gets votes and answers of the past, and loses nothing. */
  readonly duplicateWithinMs?: Ms;
  /** Whether messages of a link keep their order, as on a TCP connection. */
  readonly ordered: boolean;
  /** The order of messages on different links: by drawn priorities (see PriorityPlan), or, if absent, by their latencies. */
  readonly priorities?: PriorityPlan;
}

/**
 * Probabilistic concurrency testing (Burckhardt et al. 2010) for messages. Each directed link has a drawn priority: the lower it is, the
 * longer the link's messages wait. At each message listed in `changes` (counted over all links), the link that sent it gets the lowest
 * priority.
 */
export interface PriorityPlan {
  /** The latency that one step of priority adds to each message. */
  readonly stepMs: Ms;
  /** Ordinals of messages between nodes, from 1, ascending. */
  readonly changes: readonly number[];
}

export interface SimulatedDiskPlan {
  /** [minimum, maximum] duration of one append. */
  readonly writeMs: readonly [Ms, Ms];
  readonly syncMs: readonly [Ms, Ms];
  /** Share of the crashes with unsynced data that leave the last write torn. */
  readonly tornProbability: number;
}

export const defaultSimulation: SimulationPlan = {
  network: { minLatencyMs: 0.5, meanLatencyMs: 1.5, clientLatencyMs: 0.5, lossProbability: 0, duplicateProbability: 0, ordered: true },
  disk: { writeMs: [0.02, 0.1], syncMs: [0.5, 3], tornProbability: 0.5 },
  clocks: {},
};

/** How late the simulated network may deliver the second copy of a message. So long, the heartbeats of a lost leader may still arrive. */
export function lateCopiesMsOf({ simulation = defaultSimulation }: Pick<Plan, 'simulation'>): Ms {
  const { duplicateProbability, duplicateWithinMs = 0 } = simulation.network;
  return duplicateProbability > 0 ? duplicateWithinMs : 0;
}

/** One operation of a client, given in full instead of being drawn. Shrinking works on these. */
export interface ScriptedOperation extends Operation {
  /** Client thread, from 0. */
  readonly client: number;
  /** Since the start of the load phase. The operation starts later if the client is still busy at that time. */
  readonly atMs: Ms;
}

export interface SystemPlan {
  readonly name: string;
  /**
   * The module of a user's own system: `./mine.mjs`, relative to the working folder, with `/` between folders. The path is absolute only if
   * it was given so and lies outside of that folder. Absent: the system is one of Faultline's.
   */
  readonly from?: string;
  /** Whether its nodes write a trace. Given if there is a `from`, so that a run can be checked without that module. */
  readonly traced?: boolean;
  /** What the system declares about its trace. Given if there is a `from`. */
  readonly traceContains?: readonly string[];
  /** The system's own roles that faults may target. */
  readonly roles?: readonly string[];
  /** The system's name for an epoch. Given if there is a `from`. */
  readonly epochName?: string;
  /** The system's faults that make a node lie. Given if there is a `from`, and the system has any. */
  readonly lies?: readonly string[];
  readonly nodes: readonly NodeId[];
  /** Each comes after those that it needs. Absent if a suite has chosen the nodes: `servicesOf` then gives their one service. */
  readonly services?: readonly ServicePlan[];
  /** Added to every node's command line. */
  readonly args: readonly string[];
  /** The planted bug (or other variant) of each node that has one. */
  readonly variants: Readonly<Record<NodeId, string>>;
  /** The system's own settings: heartbeat, election time-out. */
  readonly config: JsonObject;
  /** Names of the additional environment variables of every node (`--env`); their values are never stored. */
  readonly env?: readonly string[];
}

export interface WorkloadPlan {
  readonly name: string;
  /** Keys in use at one time. */
  readonly keyCount: number;
  /** After this number of its own operations, a client continues with the next set of keys. */
  readonly operationsPerRotation: number;
  /** If present, the load shares its keys as `Workload.changesPerKey` describes, and `operationsPerRotation` applies only to probes. */
  readonly changesPerKey?: number;
  /** Relative weights by operation name. Empty: the workload's own weights. */
  readonly mix: Readonly<Record<string, number>>;
  /** For a workload of a user's module: its model, if that is one of porcupine-wasm's, so that a run can be checked without the module. */
  readonly model?: string;
  /** For a workload of a user's module: the operations that change nothing. */
  readonly readOnly?: readonly string[];
  /** The level that the checkers of transactions hold the system to. Default: `defaultConsistency`. */
  readonly consistency?: ConsistencyLevel;
  /** What the system declares about its queues, if a checker of the run needs that. */
  readonly queue?: QueuePromises;
  /** Present for every system with `actions`, and empty if that has no invariant. */
  readonly invariants?: readonly InvariantPlan[];
}

/** In the busy times of a load, clients send this many times as many operations. */
export const BUSY_FACTOR = 6;

/** Client thread i has its home at node i mod n. */
export interface LoadPlan extends FieldsOfKeys<typeof loadKeys> {
  /** After a time-out a client asks the same node again, as if it knew no other. Absent: it tries the next one. */
  readonly staysAfterTimeout?: true;
  /** Some clients only read, and some wait for their writes (`src/run/clients/roles.ts`). Absent: all clients are alike. */
  readonly roles?: ClientRolesPlan;
  /** The busy times, from the beginning of the load phase, in order and without overlap. Only drawn operations follow them. */
  readonly busy?: readonly (readonly [fromMs: Ms, toMs: Ms])[];
  /** When the written keys are read back, from the beginning of the load phase. `shrink` sets these times in place of the scenarios. */
  readonly readBacksAtMs?: readonly Ms[];
  /** The clients' operations one by one, in order of `atMs` for each client. If given, no operation is drawn. */
  readonly script?: readonly ScriptedOperation[];
}

interface ClientRolesPlan {
  /** A reader whose node refuses asks it again after this time. */
  readonly readRetryMs: Ms;
  /** The timeout of a write that waits out a partition. */
  readonly longTimeoutMs: Ms;
}

export interface PhasesPlan extends FieldsOfKeys<typeof phaseKeys> {
  /** The services whose nodes get less time than `readyTimeoutMs`, by name. */
  readonly readyTimeoutMsOf?: Readonly<Record<string, Ms>>;
  /** The time between two status requests to a node, each node by itself. Absent: all are asked together, five times a second. */
  readonly statusIntervalMs?: Ms;
  /** Like `coreMs`, for a majority that a scenario has waited for in vain. Absent: such waits are not judged. */
  readonly majorityWaitMs?: Ms;
  /** Whether the load gives a replica less time than the final checks do before it takes a failure for a known hang. */
  readonly restartsHangsEarly?: true;
}

export type LimitsPlan = FieldsOfKeys<typeof limitKeys> & {
  /** Set if the gate limits the latency outside faults. The load then ends with a time without faults. */
  readonly endsCalmly?: true;
};

/** A schedule written by hand for one situation. Values that neither it nor the suite gives have their defaults. */
export interface DirectedPlan {
  readonly description: string;
  readonly nodeCount?: number;
  readonly args?: readonly string[];
  readonly config?: JsonObject;
  readonly workload?: Partial<WorkloadPlan>;
  readonly load?: Partial<LoadPlan>;
  readonly phases?: Partial<PhasesPlan>;
  readonly limits?: Partial<LimitsPlan>;
  readonly faults: readonly FaultStep[];
}

/**
 * The stops and cuts of the majority phase as steps of a schedule. The nodes outside the majority stay dead or cut off, or lie, for the
 * whole phase, and links inside the majority may be cut one way until it ends. The phase tests service: a majority that is up and connected
 * must elect, commit and answer, whatever the other nodes do or did before. Typical violations are a majority that waits for a dead node,
 * or whose leader is deposed again and again by a node that cannot hear it. Faults that always heal never show these. The phase does not
 * test nodes that leave and come back; the load phase does. After the liveness mode of TigerBeetle's simulator (2023), and Alfatafta et
 * al., "Toward a Generic Fault Tolerance Technique for Partial Network Partitioning" (2020).
 *
 * Each step is named after its target (`core-n4`, `core-n1-n2` for a cut), so the other names stay the same if one is removed from a plan.
 */
export function majoritySteps({ stops, cuts }: CorePlan): FaultStep[] {
  const atOnce = { when: { atMs: 0 } } as const;
  return [
    ...stops.map(({ node, how }): FaultStep => {
      const id = `core-${node}`;
      if (how === 'dead') return { id, kind: 'kill', target: [node], ...atOnce };
      // An isolated node loses all links to and from other nodes; clients still reach it.
      if (how === 'cut-off') return { id, kind: 'partition', shape: 'isolate', target: [node], ...atOnce };
      return { id, kind: how, target: [node], ...atOnce } as unknown as FaultStep;
    }),
    ...cuts.map((cut): FaultStep => ({ id: cutId(cut), kind: 'drop', from: [cut.from], to: [cut.to], ...atOnce })),
  ];
}

/** Finds a fault of the plan by its id, including the stops and cuts of the majority phase. */
export function faultStepOf({ faults, core }: Pick<Plan, 'faults' | 'core'>, id: string): FaultStep | undefined {
  return faults.find((fault) => fault.id === id) ?? (core && majoritySteps(core))?.find((step) => step.id === id);
}

/** A shrunk plan no longer says which of its steps a scenario has added, so a delay this short also counts as background. */
const BACKGROUND_LATENCY_MAX_MS: Ms = 10;

/** Whether the fault is a delay without an end that only sets the stage for other faults. There is nothing to recover from, and it explains nothing. */
export function isBackgroundLatency({ faults, aims }: Pick<Plan, 'faults' | 'aims'>, id: string): boolean {
  const step = faults.find((fault) => fault.id === id);
  if (step?.kind !== 'delay' || step.forMs !== undefined || step.until !== undefined) return false;
  return aims?.added.includes(id) === true || step.latencyMs + (step.jitterMs ?? 0) <= BACKGROUND_LATENCY_MAX_MS;
}

/** The same, or a request that is repeated beside other faults. */
export function isInBackground(plan: Pick<Plan, 'faults' | 'aims'>, id: string): boolean {
  return isBackgroundLatency(plan, id) || plan.faults.some((step) => step.id === id && step.everyMs !== undefined);
}

function cutId({ from, to }: Link): string {
  return `core-${from}-${to}`;
}
