/**
 * The faults of a swarm plan: a subset of the random faults, and how often and how long they strike. A run with every fault at once rarely
 * reaches rare states; a run with a few kinds of fault, for a long time, does (Groce et al., "Swarm Testing", 2012).
 */
import {
  damagedBy,
  draw32,
  drawItem,
  drawnFaultsMax,
  drawOrder,
  type FaultSpec,
  type FaultStep,
  faultKindOf,
  isJsonObject,
  type LoadPlan,
  liesIn,
  type Ms,
  minorityOf,
  type NodeId,
  type RandomFault,
  type SystemFaults,
  stateUnder,
  type Target,
  type Timing,
  triggerRole,
} from '../../core/index.ts';
import { drawSchedule, type FaultSupport, unmetByRandomFault, withMaintenance } from '../../nemesis/index.ts';
import { drawStops } from '../../run/index.ts';
import { allowsSequences, drawSequences, latestStartOf } from './draw-sequences.ts';

interface DrawRequest {
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  readonly kept: KeptFaults;
  readonly timing: Timing;
  readonly safetyMs: Ms;
  /** At most one random fault that strikes the network, and faults half as long: for plans that themselves disturb the order of messages. */
  readonly calmNetwork: boolean;
  /** What faults can do to the system. A fault that needs more is not drawn. */
  readonly support: FaultSupport;
  /** The result of `possibleRandomFaults`. */
  readonly possible: readonly (readonly [name: string, randomFault: RandomFault])[];
}

interface DrawnFaults {
  readonly faults: readonly FaultStep[];
  /** The same faults before ambushes and maintenance replaced some of their times. */
  readonly timed: readonly FaultStep[];
  /** Whether the cluster may hardly ever serve while faults are at work. */
  readonly isHarsh: boolean;
}

/** Clients that give up an operation after fewer failovers than this complete nothing that they began during an outage. */
const timeoutFailoversMin = 2;
/** The time that a cluster gets for serving after it has recovered, and the largest share of the phase for both together. */
const closingServesMs = 700;
const closingShareMax = 0.4;

export interface KeptFaults {
  /** The plan uses the fault steps of the entry: a schedule written by hand, or no faults. */
  readonly steps: boolean;
  /** Only these random faults; undefined: all. */
  readonly only: readonly string[] | undefined;
  /** Use all random faults of `only`, not a subset. */
  readonly every: boolean;
  readonly intervalMs?: Ms;
  readonly durationMs?: Ms;
}

/**
 * The faults of one plan. If they would leave the clients nothing to complete, they end earlier, and the phase closes with a slightly slow
 * network: the recovered cluster is then tested under load. Throws like `drawFaults`.
 */
export function drawAllFaults(request: DrawRequest, { operationTimeoutMs }: LoadPlan): DrawnFaults {
  const { nodes, kept, timing, safetyMs, calmNetwork, support, possible } = request;
  const drawn = drawWithin(request);
  const needsAll = nodes.length < 3;
  const isHarsh = needsAll || servedMs(drawn.timed, nodes.length, timing, support.faults) < servedMinMs;
  const isTimeoutShort = operationTimeoutMs < timeoutFailoversMin * timing.failoverMs[1];
  const [randomFault, from] = nodes.length === 1 ? ['slow-clients', 'clients'] : ['delay', 'nodes'];
  const mayClose = isLeftOpen(kept) && !calmNetwork && possible.some(([name]) => name === randomFault);
  if (!mayClose || !isHarsh || !(needsAll || isTimeoutShort)) return { ...drawn, isHarsh };
  const forMs = Math.round(Math.min(safetyMs * closingShareMax, 1.5 * timing.failoverMs[1] + closingServesMs));
  const atMs = safetyMs - forMs;
  const { faults, timed } = drawWithin({ ...request, safetyMs: atMs });
  if (faults.length === 0 || faults.length >= drawnFaultsMax) return { ...drawn, isHarsh };
  const latencyMs = Math.ceil(timing.roundMs / 10);
  const closing: FaultStep = { id: `f${faults.length + 1}`, kind: 'delay', from, to: 'nodes', latencyMs, when: { atMs }, forMs };
  return { faults: [...faults, closing], timed: [...timed, closing], isHarsh };
}

function drawWithin(request: DrawRequest): Omit<DrawnFaults, 'isHarsh'> {
  const sequences = drawFaultSequences(request);
  if (sequences !== undefined) return { faults: sequences, timed: sequences };
  const timed = drawFaults(request);
  const randomFaults = rankRandomFaults(request).map(({ name }) => name);
  return { faults: withMaintenance(withAmbushes(timed, request), { ...request, randomFaults }), timed };
}

/** Whether the user has chosen neither the faults nor their pace. */
function isLeftOpen({ only, intervalMs, durationMs }: KeptFaults): boolean {
  return only === undefined && intervalMs === undefined && durationMs === undefined;
}

/** A fault that accompanies the others ends after this share of the phase, because it may keep the cluster from serving. */
const longEndShare = 0.75;

/** Three plans in eight consist of sequences, if the user has left the choice of faults open. */
const sequenceChoices = [true, true, true, false, false, false, false, false];

/** The faults of a plan that consists of sequences; undefined if this one does not. Only the simulation is exact enough for them. */
function drawFaultSequences(request: DrawRequest): FaultStep[] | undefined {
  const { seed, nodes, kept, timing, safetyMs, calmNetwork, support } = request;
  if (!isLeftOpen(kept) || calmNetwork || nodes.length < 3 || !support.isSimulated || !support.leader || !support.messages)
    return undefined;
  // A sequence has no node that lies, and that is what matters most in a system that has such faults.
  if (liesIn(support.faults).length > 0 || !drawFromTable(seed, 'sequences', sequenceChoices)) return undefined;
  const randomFaults = rankRandomFaults(request).map(({ name }) => name);
  if (!allowsSequences(randomFaults)) return undefined;
  const calmMs = Math.min(timing.failoverMs[1], Math.round(safetyMs / 10));
  const long = inOrder([...drawLateTypes(calmMs, request), ...drawOtherSettings(calmMs, randomFaults, request)]);
  const steps = drawSequences({ seed, nodes, timing, support, randomFaults, fromMs: calmMs, toMs: safetyMs, firstNumber: long.length + 1 });
  return steps.length === 0 ? undefined : [...long, ...steps];
}

/** In one of six such plans, a majority has other settings meanwhile, like those of an older version, if the system has such a fault. */
const otherSettingsChoices = [true, false, false, false, false, false];

function drawOtherSettings(atMs: Ms, randomFaults: readonly string[], { seed, safetyMs, support }: DrawRequest): FaultStep[] {
  const kinds = Object.entries(support.faults).flatMap(([kind, { begin }]) =>
    randomFaults.includes(kind) && 'restartWith' in begin ? [kind] : [],
  );
  if (kinds.length === 0 || !drawFromTable(seed, 'other settings', otherSettingsChoices)) return [];
  const kind = drawFromTable(seed, 'other settings kind', kinds);
  return [{ id: 'settings', kind, target: 'majority', when: { atMs }, forMs: Math.ceil(safetyMs * longEndShare) - atMs } as FaultStep];
}

const faultCounts = [1, 2, 2, 3, 3, 4, 5, 6, 8];
/** Duration of a fault, as a multiple of the longest failover. Below 1, the nodes may not notice it; above 3, they surely react. */
const durationFactors = [0.5, 1, 2, 3, 5];
const durationMinMs = 150;
/** No fault takes more than this share of the safety phase. */
const durationShareMax = 0.35;
const rests: readonly Ms[] = [0, 0, 200, 500, 1000, 2000];
/** Without a rest, a leader fails before it has repaired what its predecessor left behind. */
const leastRests: readonly Ms[] = [0, 0, 500];

/**
 * One plan in three hunts leaders: each fault of one node strikes the leader, directly after the last one, and for little longer than a
 * failover. So leaders fail while logs still differ. One plan in six hunts a single node instead, which never has time to recover.
 */
const huntChoices = ['leader', 'leader', 'one', undefined, undefined, undefined] as const;
const huntDurationFactors = [0.7, 1, 1.5, 2];

/** The node that all faults of a single node strike; undefined if each fault chooses its own. */
function drawHunted({ seed, nodes, kept, support }: DrawRequest): Target | undefined {
  if (nodes.length < 3 || kept.every) return undefined;
  const hunt = drawFromTable(seed, 'hunt', huntChoices);
  if (hunt === undefined) return undefined;
  return hunt === 'leader' && support.leader ? 'leader' : [drawItem(nodes, seed, 'hunted')];
}

/** If a majority can serve for less than this in total while faults are at work, the run proves nothing. */
const servedMinMs = 2000;
/** The stated durations of random faults suit a system with this shortest failover, and are scaled for others. */
const baseFailoverMs = 500;
/** Factors for the drawn duration, tried in turn until a majority can serve for long enough. */
const stretches = [1, 2, 4];

/**
 * Tries in turn: the faults as drawn, the same faults plus one random fault that a cluster works through, and those for longer. Returns the
 * first schedule under which a majority can serve for long enough, or the last one if none allows it (a single node and only crashes
 * requested). Throws `FaultlineError` if the cluster is too small for every requested random fault.
 */
function drawFaults(request: DrawRequest): FaultStep[] {
  const { seed, nodes, kept, timing, safetyMs, calmNetwork, support } = request;
  const ranked = rankRandomFaults(request);
  // A requested random fault is impossible, or needs a larger cluster: `drawSchedule` throws the error that names it.
  if (ranked.length < (kept.every ? new Set(kept.only).size : 1))
    return drawSchedule({ seed, nodes, randomFaults: kept.only ?? [], intervalMs: 1, durationMs: 1, safetyMs, support });
  // The labels of draws, here and in `rankRandomFaults`, are hashed with the seed: another word would change every plan.
  const drawn = ranked.slice(0, drawFromTable(seed, 'flavours', faultCounts));
  const chosen = kept.every ? ranked : calmNetwork ? withOneOfTheNetwork(seed, drawn, nodes) : drawn;
  const bearable = ranked.find((randomFault) => !chosen.includes(randomFault) && isBearable(randomFault, request));
  const eased = bearable === undefined ? chosen : [...chosen, bearable];
  const hunted = drawHunted(request);
  const factor = drawFromTable(seed, 'duration', hunted === undefined ? durationFactors : huntDurationFactors);
  const preferredMs = timing.failoverMs[1] * factor * (calmNetwork ? 0.5 : 1);
  const restMs = hunted !== undefined ? 0 : drawFromTable(seed, 'rest', rests);
  let faults: FaultStep[] = [];
  for (const [faultsTried, stretch] of [[chosen, 1] as const, ...stretches.map((factor) => [eased, factor] as const)]) {
    const drawnMs = Math.round(Math.min(safetyMs * durationShareMax, Math.max(durationMinMs, preferredMs) * stretch));
    const durationMs = kept.durationMs ?? Math.min(drawnMs, kept.intervalMs ?? drawnMs);
    const names = faultsTried.map(({ name }) => name);
    faults = drawSchedule({
      seed,
      nodes,
      randomFaults: names,
      intervalMs: kept.intervalMs ?? durationMs + restMs,
      durationMs,
      // A suite that states the interval may also have limits for the recovery between faults.
      ...(kept.intervalMs === undefined ? { leastRestMs: hunted !== undefined ? 0 : drawFromTable(seed, 'least-rest', leastRests) } : {}),
      safetyMs,
      support,
    });
    faults = faults.map((step) => narrowed(fitToTiming(step, timing), request));
    if (hunted !== undefined)
      faults = faults.map((step) => (strikesOneNode(step, support.faults) ? aimedAt(step, hunted, support.faults) : step));
    if (servedMs(faults, nodes.length, timing, support.faults) >= servedMinMs) break;
  }
  if (kept.durationMs !== undefined || kept.intervalMs !== undefined) return faults;
  const all = withBackground(withLastingFaults(faults, request), request);
  const late = all.length < drawnFaultsMax ? drawLateTypes(Math.min(...all.map(startOf)), request) : [];
  return late.length === 0 ? all : inOrder([...late, ...all]);
}

/**
 * In half of the plans, soft faults come independently of the others: so hard faults strike a cluster whose messages are late or whose
 * members are changing.
 */
const backgroundChoices = [true, false];
const backgroundCounts = [1, 1, 2, 3];
/** Half of the backgrounds are a busy operator: the system's own faults, which change its members, leader, snapshots or version. */
const operatorChoices = [true, false];
/** One background in four also has short faults that take one node away, whatever happened to the others. */
const oneMoreChoices = [true, false, false, false];

function withBackground(faults: FaultStep[], request: DrawRequest): FaultStep[] {
  const { timing, safetyMs, kept, calmNetwork, support } = request;
  // A cluster that needs all its nodes would hardly ever serve.
  if (kept.every || calmNetwork || request.nodes.length < 3 || !drawFromTable(request.seed, 'background', backgroundChoices)) return faults;
  // Otherwise both schedules would choose the same victims at the same times.
  const seed = draw32(request.seed, 'swarm', 'background', 'seed');
  const kinds = faults.map(({ kind }) => kind);
  const takesOneMore = drawFromTable(seed, 'one more', oneMoreChoices);
  const isOperator = Object.keys(support.faults).length > 0 && drawFromTable(seed, 'operator', operatorChoices);
  const others = rankRandomFaults({ ...request, seed }).filter(({ randomFault, name }) => {
    if (isOperator) return Object.hasOwn(support.faults, name);
    const spec = randomFault.draw(seed, name, request.nodes, true);
    const isMild =
      randomFault.weight === 'soft' || (takesOneMore && strikesOneNode(spec, support.faults) && !faultKindOf(spec.kind)?.damagesDisk);
    return isMild && !kinds.includes(spec.kind);
  });
  const names = others.slice(0, drawFromTable(seed, 'count', backgroundCounts)).map(({ name }) => name);
  const factor = takesOneMore ? 1 : drawFromTable(seed, 'duration', durationFactors);
  const durationMs = Math.round(Math.min(safetyMs * durationShareMax, Math.max(durationMinMs, timing.failoverMs[1] * factor)));
  const added = drawSchedule({ ...request, seed, randomFaults: names, intervalMs: durationMs, durationMs });
  const background = added.map((step) => narrowed(fitToTiming(withItsNodes(step, request), timing), { ...request, seed }));
  return inOrder([...faults, ...background].slice(0, drawnFaultsMax));
}

/** In both schedules the same nodes lie. */
function withItsNodes(step: FaultStep, { seed, nodes, support }: DrawRequest): FaultStep {
  if (support.faults[step.kind]?.liarsMax === undefined) return step;
  return { ...step, ...support.randomFaults.get(step.kind)?.draw(seed, step.id, nodes, support.leader) } as FaultStep;
}

function inOrder(faults: FaultStep[]): FaultStep[] {
  return faults.sort((a, b) => startOf(a) - startOf(b)).map((step, i) => ({ ...step, id: `f${i + 1}` }));
}

/**
 * In half of the plans, messages of some types come late for most of the phase: so answers reach a node that has become a leader, lost an
 * election or restarted since it asked.
 */
const lateTypesChoices = [true, false];
const lateTypesShares = [0.1, 0.3];
const lateTypesCounts = [1, 2, 4, 8];
/** If only one node's messages are late, all of them are: a rare message, like the one that hands over leadership, is late too. */
const lateSenderChoices = [true, false];

function drawLateTypes(atMs: Ms, request: DrawRequest): FaultStep[] {
  const { seed, nodes, kept, timing, safetyMs, calmNetwork, support } = request;
  const isPossible = request.possible.some(([name]) => name === 'reorder');
  if (kept.every || calmNetwork || nodes.length < 2 || !isPossible || support.messageTypes.length === 0) return [];
  if (atMs >= safetyMs * longEndShare || !drawFromTable(seed, 'late types', lateTypesChoices)) return [];
  const types = drawOrder(support.messageTypes, seed, 'late types').slice(0, drawFromTable(seed, 'late type count', lateTypesCounts));
  const isOneSender = types.length < 3 && drawFromTable(seed, 'late sender', lateSenderChoices);
  const late: FaultStep = {
    id: 'late',
    kind: 'reorder',
    from: isOneSender ? 'one' : 'nodes',
    to: 'nodes',
    match: { type: types },
    probability: isOneSender ? 1 : drawFromTable(seed, 'late share', lateTypesShares),
    withinMs: Math.round(timing.failoverMs[1] * drawFromTable(seed, 'late within', typeLateness)),
    when: { atMs },
    forMs: Math.ceil(safetyMs * longEndShare) - atMs,
  };
  return [late];
}

/**
 * In half of the plans, some faults do not wait for their time: they strike on the next message of some type, and often its sender. Each type
 * is equally likely. So the rare messages of elections, snapshots and transfers are met as often as heartbeats.
 */
const ambushChoices = [true, false];
const ambushedChoices = [true, false];
const ambushSenderChoices = [true, false];
const ambushOccurrences = [1, 1, 1, 2, 5];

function withAmbushes(
  faults: readonly FaultStep[],
  { seed, nodes, kept, support }: Pick<DrawRequest, 'seed' | 'nodes' | 'kept' | 'support'>,
): readonly FaultStep[] {
  const { messageTypes: types, messages } = support;
  const isTimed = kept.intervalMs !== undefined || kept.durationMs !== undefined;
  if (isTimed || nodes.length < 3 || !messages || types.length === 0 || !drawFromTable(seed, 'ambushes', ambushChoices)) return faults;
  return faults.map((step, i) => {
    const before = faults[i - 1];
    const withinMs = before === undefined ? 0 : startOf(step) - startOf(before);
    if (before === undefined || withinMs < 1 || !drawItem(ambushedChoices, seed, 'ambush', step.id)) return step;
    // A fault of some messages begins with one of them, so that a rare one does not escape it.
    const ownTypes = 'match' in step && isJsonObject(step.match) ? step.match['type'] : undefined;
    const type = drawItem(Array.isArray(ownTypes) ? ownTypes : types, seed, 'ambush', 'type', step.id);
    const occurrence = drawItem(ambushOccurrences, seed, 'ambush', 'occurrence', step.id);
    const when = {
      event: 'frame',
      match: { type },
      ...(occurrence === 1 ? {} : { occurrence }),
      after: before.id,
      withinMs,
    };
    const strikesSender = strikesOneNode(step, support.faults) && drawItem(ambushSenderChoices, seed, 'ambush', 'sender', step.id);
    return { ...(strikesSender ? aimedAt(step, triggerRole, support.faults) : step), when };
  });
}

/** Whether the fault takes a single node out of service, whichever it is. */
function strikesOneNode(spec: FaultSpec, own: SystemFaults): boolean {
  const end = 'from' in spec ? spec.from : spec.target;
  return takesNodeAway(spec.kind, own) && (end === 'one' || end === 'follower');
}

/** Whether the others must go on without a node. */
export function takesNodeAway(kind: FaultStep['kind'], own: SystemFaults): boolean {
  return stateUnder(kind) !== undefined || faultKindOf(kind, own)?.isolates === true;
}

/** The same fault on another target. Instant faults always strike all connections, and damaged disks are chosen by the schedule. */
function aimedAt(step: FaultStep, target: Target, own: SystemFaults): FaultStep {
  const { aimAt, damagesDisk, isInstant } = faultKindOf(step.kind, own) ?? {};
  if (damagesDisk || isInstant) return step;
  if (aimAt !== undefined) return { ...step, ...aimAt(step, target) };
  return 'from' in step ? { ...step, from: target, to: 'nodes' } : { ...step, target };
}

/**
 * One plan in three has faults that take nodes away until the phase ends: so one leader after another is lost. In half of these plans they
 * come back when the core phase takes away others; in the rest they stay away, and what waits for them waits forever.
 */
const lastingChoices = [true, false, false];
const staysAwayChoices = [true, false];

/** Prolongs faults that stop, isolate or exclude one node, up to a minority of the cluster, so that the others go on without it. */
function withLastingFaults(faults: FaultStep[], { seed, nodes, safetyMs, support }: DrawRequest): FaultStep[] {
  if (!drawItem(lastingChoices, seed, 'lasting')) return faults;
  const stopsOne = (step: FaultStep): boolean => {
    const isExcluded = support.faults[step.kind]?.isolates === true;
    const isAway = stateUnder(step.kind) === 'down' || (step.kind === 'partition' && step.shape === 'isolate') || isExcluded;
    return isAway && faultKindOf(step.kind)?.damagesDisk !== true && 'target' in step && oneNode.includes(step.target);
  };
  const damaged = damagedBy(faults);
  const spare = minorityOf(nodes.length) - damaged.length;
  const lasting = drawOrder(faults.filter(stopsOne), seed, 'lasting', 'order').slice(0, Math.max(0, spare));
  const stops = drawItem(staysAwayChoices, seed, 'lasting', 'stays') ? drawStops(seed, nodes, damaged).slice(damaged.length) : [];
  return faults.map((step) => {
    const at = lasting.indexOf(step);
    if (at < 0) return step;
    const left = stops[at];
    return { ...(left === undefined ? step : aimedAt(step, [left.node], support.faults)), forMs: safetyMs - startOf(step) };
  });
}

const oneNode: readonly unknown[] = ['one', 'leader', 'follower'];

function startOf({ when }: FaultStep): Ms {
  return 'atMs' in when ? when.atMs : 0;
}

/** Random faults are made for a cluster that replaces its leader in half a second. This scales their durations to the cluster's own speed. */
function fitToTiming<T extends FaultSpec>(spec: T, { failoverMs }: Timing): T {
  const { fields = {} } = faultKindOf(spec.kind) ?? {};
  const scaled = Object.entries(spec).map(([name, value]) =>
    Object.hasOwn(fields, name) && fields[name]?.holds === 'duration'
      ? [name, Math.max(1, Math.round((value * failoverMs[0]) / baseFailoverMs))]
      : [name, value],
  );
  return Object.fromEntries(scaled);
}

/** Half of the faults of messages strike only some types, but much harder. */
const typeChoices = [true, false];
const typeCounts = [1, 1, 2, 3];
const typeShares = [0.2, 0.5, 0.8];
/** How late messages of one type come, as a multiple of the longest failover: votes and answers of the last leader reach the next one. */
const typeLateness = [0.5, 1, 2, 4];

/** Half of the faults of messages strike only what one node sends, or what it gets. */
const oneSideChoices = [true, false];
/**
 * How late everything on this side comes, as a multiple of the longest failover; 0: as drawn for all nodes. The node keeps its role, but the
 * others may have chosen another leader before their last answers arrive.
 */
const sideLateness = [0, 0.4, 0.8, 1.2];

/** May restrict a fault of messages to some types, or to one side of one node. It then disturbs the system less, and can be stronger. */
function narrowed(step: FaultStep, request: DrawRequest): FaultStep {
  const { seed, support, timing } = request;
  if (!('from' in step) || step.from === 'clients' || step.to === 'clients') return step;
  const ofTypes = withFewTypes(step, request);
  if (step.from !== 'nodes' || faultKindOf(step.kind)?.isInstant || !drawItem(oneSideChoices, seed, 'one side', step.id)) return ofTypes;
  const node: Target = drawItem([support.leader ? 'leader' : 'one', 'one'] as const, seed, 'side of', step.id);
  const lateMs = Math.round(timing.failoverMs[1] * drawItem(sideLateness, seed, 'side late', step.id));
  const late = ofTypes === step && 'latencyMs' in step && lateMs > 0 ? { latencyMs: lateMs } : {};
  return { ...ofTypes, ...late, [drawItem(['from', 'to'] as const, seed, 'side', step.id)]: node };
}

function withFewTypes<T extends FaultStep>(step: T, { seed, timing: { failoverMs }, support: { messageTypes: types } }: DrawRequest): T {
  const hasType = faultKindOf(step.kind)?.fields['match'] !== undefined;
  if (types.length === 0 || !hasType || !drawItem(typeChoices, seed, 'one type', step.id)) return step;
  const lateMs = Math.round(failoverMs[1] * drawItem(typeLateness, seed, 'type late', step.id));
  return {
    ...step,
    match: { type: drawOrder(types, seed, 'types', step.id).slice(0, drawItem(typeCounts, seed, 'type count', step.id)) },
    ...('probability' in step ? { probability: drawItem(typeShares, seed, 'type share', step.id) } : {}),
    ...('withinMs' in step ? { withinMs: lateMs } : {}),
    ...('latencyMs' in step ? { latencyMs: lateMs } : {}),
  } as T;
}

/** The smallest cluster on which at least one of the requested random faults is possible; with `every`, on which all of them are. */
export function leastNodes({ only, every }: KeptFaults, support: FaultSupport): number {
  const counts = possibleRandomFaults(only, support).map(([, { minNodes }]) => minNodes);
  return counts.length === 0 ? 1 : every ? Math.max(...counts) : Math.min(...counts);
}

/** The requested random faults that can take effect. Without `only`: all random faults that the system promises to survive. */
export function possibleRandomFaults(
  only: readonly string[] | undefined,
  support: FaultSupport,
): [name: string, randomFault: RandomFault][] {
  const isRequested = (name: string, { draw, isOnRequest, isBurst }: RandomFault): boolean => {
    if (only !== undefined) return only.includes(name);
    if (isOnRequest === true || (isBurst === true && support.isSimulated)) return false;
    const sample = draw(1, 'sample', ['n1', 'n2', 'n3'], support.leader);
    const losesAnswers = sample.kind === 'drop' && 'to' in sample && sample.to === 'clients';
    if (losesAnswers && support.clientStreams) return false;
    return support.tolerates(sample.kind) && !support.dependsOnMachine(sample.kind);
  };
  return [...support.randomFaults].filter(
    ([name, randomFault]) => isRequested(name, randomFault) && unmetByRandomFault(name, support) === undefined,
  );
}

/** The least time for which a majority serves while faults are at work. The number of operations that a run must achieve depends on it. */
export function servedMs(faults: readonly FaultStep[], nodeCount: number, timing: Timing, own: SystemFaults): Ms {
  let struckMs = 0;
  let untilMs = 0;
  let lostMs = 0;
  for (const step of faults) {
    const forMs = faultKindOf(step.kind, own)?.isInstant ? 0 : (step.forMs ?? 0);
    const startMs = latestStartOf(step, faults);
    const endMs = startMs + forMs;
    struckMs += Math.max(0, endMs - Math.max(startMs, untilMs));
    untilMs = Math.max(untilMs, endMs);
    lostMs += forMs - servedDuring(step, nodeCount, timing, own);
  }
  return Math.max(0, struckMs - lostMs);
}

/** Each random fault draws its own rank, and the lowest ranks are used. So a new random fault does not change the order of the others. */
function rankRandomFaults({ seed, nodes, possible }: DrawRequest): Ranked[] {
  return possible
    .filter(([, { minNodes }]) => minNodes <= nodes.length)
    .map(([name, randomFault]) => ({ name, randomFault, rank: draw32(seed, 'swarm', 'flavour', name) }))
    .sort((a, b) => a.rank - b.rank || (a.name < b.name ? -1 : 1));
}

interface Ranked {
  readonly name: string;
  readonly randomFault: RandomFault;
  readonly rank: number;
}

function withOneOfTheNetwork(seed: number, chosen: readonly Ranked[], nodes: readonly NodeId[]): Ranked[] {
  const ofNetwork = chosen.filter(({ randomFault }) => !('target' in randomFault.draw(seed, 'kind', nodes, true)));
  return chosen.filter((randomFault) => !ofNetwork.slice(1).includes(randomFault));
}

/** Whether a cluster can work while the fault lasts. An instant fault does not count, because it has no duration. */
function isBearable({ randomFault }: Ranked, { seed, nodes, support }: DrawRequest): boolean {
  return randomFault.weight === 'soft' && faultKindOf(randomFault.draw(seed, 'kind', nodes, true).kind, support.faults)?.isInstant !== true;
}

function servedDuring(step: FaultStep, nodeCount: number, { failoverMs }: Timing, own: SystemFaults): Ms {
  const forMs = step.forMs ?? 0;
  if (faultKindOf(step.kind, own)?.isInstant) return 0;
  if (!takesNodeAway(step.kind, own)) return forMs;
  if ('target' in step && (step.target === 'all' || step.target === 'majority')) return 0;
  // The affected node may be the leader. The others serve after they have elected a new one, if they are a majority.
  return nodeCount < 3 ? 0 : Math.max(0, forMs - failoverMs[1]);
}

/**
 * Draws one setting of a swarm plan from a table. The draw depends on the seed and the setting's name only, so adding or fixing one setting
 * does not change the others. A value that should be drawn more often is listed more often.
 */
export function drawFromTable<T>(seed: number, name: string, table: readonly T[]): T {
  return drawItem(table, seed, 'swarm', name);
}
