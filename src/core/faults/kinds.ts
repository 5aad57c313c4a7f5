import { getOrInsert } from '../collections.ts';
import type { LinkRule } from '../links.ts';
import type { NodeId } from '../operation.ts';
import { drawItem, drawOrder } from '../random.ts';
import { clock } from './clock.ts';
import { blackhole, fragment } from './connections.ts';
import {
  affectsService,
  type FaultDescription,
  type FaultField,
  hard,
  onNodes,
  type RandomFaultOf,
  type ServiceFault,
  soft,
} from './description.ts';
import {
  bitRot,
  diskLoss,
  failedFsync,
  fullDisk,
  holdsOperation,
  misdirectedWrite,
  skippedFsync,
  slowDisk,
  truncatedFile,
} from './disks.ts';
import { pauseLoad } from './load.ts';
import { corrupt, delay, drop, duplicate, hold, links, reorder, reset } from './messages.ts';
import { cutLinks, partition } from './partition.ts';
import { kill, pause, powerCut, restart } from './processes.ts';
import { throttle } from './throttle.ts';

export { cutLinks, holdsOperation };

/**
 * Every kind of fault, by the `kind` of a step. The exported types are derived from this object, so the compiler requires the type of each
 * value (`isolatedDeclarations`).
 */
const kinds = {
  partition: partition as typeof partition,
  delay: delay as typeof delay,
  drop: drop as typeof drop,
  duplicate: duplicate as typeof duplicate,
  reorder: reorder as typeof reorder,
  corrupt: corrupt as typeof corrupt,
  hold: hold as typeof hold,
  reset: reset as typeof reset,
  throttle: throttle as typeof throttle,
  kill: kill as typeof kill,
  pause: pause as typeof pause,
  'power-cut': powerCut as typeof powerCut,
  restart: restart as typeof restart,
  clock: clock as typeof clock,
  'slow-disk': slowDisk as typeof slowDisk,
  'failed-fsync': failedFsync as typeof failedFsync,
  'skipped-fsync': skippedFsync as typeof skippedFsync,
  'full-disk': fullDisk as typeof fullDisk,
  'misdirected-write': misdirectedWrite as typeof misdirectedWrite,
  'bit-rot': bitRot as typeof bitRot,
  'truncated-file': truncatedFile as typeof truncatedFile,
  'disk-loss': diskLoss as typeof diskLoss,
  fragment: fragment as typeof fragment,
  blackhole: blackhole as typeof blackhole,
  'pause-load': pauseLoad as typeof pauseLoad,
};

type SpecOf<Description> = Description extends FaultDescription<infer Spec> ? Spec : never;

/** A fault and its settings. Node faults affect nodes; network faults affect directed links. */
export type FaultSpec = SpecOf<(typeof kinds)[keyof typeof kinds]>;
export type FaultKind = FaultSpec['kind'];
export type RandomFault = RandomFaultOf<FaultSpec>;

/** The description of any kind, for code that treats all kinds in the same way. */
export interface AnyFault extends Omit<FaultDescription<FaultSpec>, 'fields'> {
  readonly fields: Readonly<Record<string, FaultField>>;
}

/** The faults that one system defines, by name: `System.faults`. */
export type SystemFaults = Readonly<Record<string, ServiceFault>>;

/** Faultline's kinds, which every system has. Look up the kind of a step with `faultKindOf`, because it may be one of the system's. */
export const faultKinds: Readonly<Record<string, AnyFault>> = kinds;

/** The names that a random schedule may use with every system. */
export const randomFaults: ReadonlyMap<string, RandomFault> = new Map(
  Object.values(faultKinds).flatMap(({ drawn }) => Object.entries(drawn)),
);

/** The kinds that a system defines, described like Faultline's. */
export function describeFaults(faults: SystemFaults = {}): [kind: string, description: AnyFault][] {
  return [...describedOf(faults).kinds];
}

/** The names that a random schedule may use with a system: Faultline's, then the system's own. */
export function randomFaultsWith(faults?: SystemFaults): ReadonlyMap<string, RandomFault> {
  return faults === undefined ? randomFaults : describedOf(faults).randomFaults;
}

interface Described {
  readonly kinds: ReadonlyMap<string, AnyFault>;
  readonly randomFaults: ReadonlyMap<string, RandomFault>;
}

/** Drawing one plan looks up kinds thousands of times. */
const described = new WeakMap<SystemFaults, Described>();

function describedOf(faults: SystemFaults): Described {
  return getOrInsert(described, faults, () => {
    const own = new Map(Object.entries(faults).map(([name, fault]) => [name, describeServiceFault(name, fault)]));
    const drawn = [...own.values()].flatMap((kind) => Object.entries(kind.drawn));
    return { kinds: own, randomFaults: new Map([...randomFaults, ...drawn]) };
  });
}

/** The kinds that make a node of this system lie. */
export function liesIn(faults: SystemFaults = {}): string[] {
  return Object.keys(faults).filter((name) => faults[name]?.liarsMax !== undefined);
}

/** Whether only the scenarios that need the fault inject it, unless the user names it. */
export function isForScenarios(fault: ServiceFault | undefined): boolean {
  return fault?.purpose !== undefined && fault.purpose !== 'compaction';
}

export function usualTargetOf({ target, purpose }: ServiceFault): string {
  return target ?? (purpose === 'leadership' ? 'leader' : 'one');
}

function leastNodesFor({ minNodes, purpose }: ServiceFault): number {
  if (minNodes !== undefined) return minNodes;
  if (purpose === 'membership') return 3;
  return purpose === 'leadership' ? 2 : 1;
}

export function isInstantFault({ isInstant, purpose, end }: ServiceFault): boolean {
  return isInstant ?? (purpose !== undefined && end === undefined);
}

function describeServiceFault(name: string, fault: ServiceFault): AnyFault {
  const { description, about, purpose } = fault;
  const target = usualTargetOf(fault);
  const minNodes = leastNodesFor(fault);
  const isolates = fault.isolates ?? purpose === 'membership';
  const isInstant = isInstantFault(fault);
  const draw = (seed: number, id: string, nodes: readonly NodeId[]) => {
    if (fault.liarsMax === undefined) return { kind: name, target } as unknown as FaultSpec;
    const liars = drawOrder(nodes, seed, 'liars').slice(0, fault.liarsMax(nodes.length));
    return { kind: name, target: liars.length === 0 ? [] : [drawItem(liars, seed, 'liar', id)] } as unknown as FaultSpec;
  };
  const { property = description, broken = '', proof = '', cannotSee = '', from = '' } = about ?? {};
  const drawn = isolates === true ? hard(description, minNodes, draw) : soft(description, draw, minNodes);
  return {
    family: { title: name, about: { property, broken, proof, cannotSee, from } },
    does: description,
    goals: [affectsService(name, `has the fault ${name}`)],
    fields: onNodes,
    acts: { on: 'services' },
    ...(isolates === true ? { isolates } : {}),
    ...(isInstant === true ? { isInstant } : {}),
    drawn: { [name]: isForScenarios(fault) ? { ...drawn, isOnRequest: true } : drawn },
  };
}

/** Whether it is one of Faultline's own kinds, not one of a system. */
export function isFaultlinesKind(name: string): name is FaultKind {
  return Object.hasOwn(kinds, name);
}

/** Finds a kind among Faultline's and those in `faults`. Undefined for a kind of another system, or of another build. */
export function faultKindOf(name: string, faults: SystemFaults = {}): AnyFault | undefined {
  if (isFaultlinesKind(name)) return faultKinds[name];
  return Object.hasOwn(faults, name) ? describedOf(faults).kinds.get(name) : undefined;
}

/** Whether the nodes of this fault start again, which repairs whatever was stuck in their memory. */
export function restartsNodes(kind: string): boolean {
  const acts = faultKindOf(kind)?.acts;
  return acts?.on === 'processes' && acts.how !== 'pause';
}

/** The state of all its nodes during a fault of this kind; undefined if they run, or most of them do. */
export function stateUnder(kind: string): 'down' | 'paused' | undefined {
  const acts = faultKindOf(kind)?.acts;
  if (acts?.on !== 'processes' || acts.how === 'restart') return undefined;
  return acts.how === 'pause' ? 'paused' : 'down';
}

/**
 * The rule that a fault applies to its links. It has the fault's name and fields; a partition drops everything. Undefined if the fault does
 * not affect links.
 */
export function linkRuleOf(spec: FaultSpec): LinkRule | undefined {
  if (spec.kind === 'partition') return { kind: 'drop' };
  if (!('from' in spec)) return undefined;
  const { fields }: AnyFault = kinds[spec.kind];
  const ofRule = Object.entries(spec).filter(([name]) => name === 'kind' || (Object.hasOwn(fields, name) && !Object.hasOwn(links, name)));
  return Object.fromEntries(ofRule) as unknown as LinkRule;
}

/** The nodes whose disks these faults lose or damage, without duplicates, in order of first mention. Such faults name their nodes. */
export function damagedBy(faults: readonly FaultSpec[]): NodeId[] {
  const damaged = new Set<NodeId>();
  for (const step of faults) {
    if (faultKindOf(step.kind)?.damagesDisk !== true || !('target' in step)) continue;
    for (const node of [step.target ?? []].flat()) damaged.add(node);
  }
  return [...damaged];
}

/** Whether it can have an effect only on a node that keeps data on its disk. */
export function needsData(kind: string): boolean {
  const described = faultKindOf(kind);
  return kind === 'power-cut' || described?.acts?.on === 'disks' || described?.damagesDisk === true;
}

/** The kind of a fault as a sentence names it. A plan stores a partition between two ends as a drop of all their messages. */
export function commonNameOf(spec: FaultSpec): string {
  if (spec.kind === 'hold' && spec.distinct === true) return 'stall';
  if (spec.kind === 'fragment' && 'from' in spec) return 'split of messages';
  const dropsAll = spec.kind === 'drop' && (spec.probability ?? 1) >= 1 && spec.match === undefined;
  return dropsAll && spec.bothWays === true ? 'partition' : spec.kind;
}
