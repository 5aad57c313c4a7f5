import {
  type Cluster,
  clocksOrFailing,
  type Disks as DiskCalls,
  type DiskEffect,
  type PowerCutLoss,
  processesOf,
} from '../cluster/index.ts';
import {
  type Clock,
  type ClockRule,
  type Done,
  defined,
  type FaultState,
  type FrameMatch,
  type GracefulRestart,
  type Json,
  type JsonObject,
  type LastingDiskRule,
  type Link,
  type LinkEffect,
  type LinkRule,
  type Links,
  type Ms,
  messageOf,
  type NodeId,
  roundMs,
  type StopAction,
} from '../core/index.ts';
import type { NodeKeeper } from './node-keeper.ts';
import { ProgramChanges } from './program-changes.ts';
import type { NodeEffect, NodeEffects } from './targets.ts';
import { readReference, resolveReference, type TargetContext } from './targets.ts';

/**
 * One active fault, of any kind. Each callback is called once; those of link faults are called immediately, unless hosts must confirm
 * their rules.
 */
export interface ActiveFault {
  /** Calls `done` when the fault is active, or is known to have failed. */
  begin(done: () => void): void;
  /** Removes only this fault's effect; calls `done` when the affected nodes have recovered. */
  end(done: () => void): void;
  proof(): Proof;
  /** These times are not part of the effect, because the digests of stored simulations cover that. */
  restarts?(): readonly GracefulRestart[];
}

/**
 * Proves that a fault was active. The effect may gain values after the end of the fault: a node that another fault kept down boots later.
 */
export interface Proof {
  readonly state: FaultState;
  readonly effect: JsonObject;
  readonly reason?: string;
}

export type Disks = DiskCalls & Pick<Cluster, 'lost'>;

/** Stops the processes of these nodes until the fault ends, and damages their disks meanwhile if `damage` is given. */
export function createNodeFault(
  id: string,
  { how, damage }: StopAction & { readonly how: 'kill' | 'pause' | 'power-cut' },
  nodes: readonly NodeId[],
  keeper: NodeKeeper,
  disks: Disks,
): ActiveFault {
  let nodeEffects: NodeEffects = new Map();
  let loss: PowerCutLoss = {};
  let hasData: readonly NodeId[] | undefined;
  const damaged: NodeId[] = [];
  const boots: Record<NodeId, number> = {};

  /** Runs while the node is down and cannot be started, so that no boot reads the disk before the damage. */
  const whileDown = (node: NodeId, done: Done): void => {
    if (damage === undefined || disks.lost(node) !== undefined) return done();
    damaged.push(node);
    if (damage === 'wipe') disks.wipe(node, done);
    else disks.setRule(node, id, { kind: damage }, done);
  };

  return {
    begin(done) {
      const injected = (result: NodeEffects, lost: PowerCutLoss = {}, withData?: readonly NodeId[]): void => {
        nodeEffects = result;
        loss = lost;
        hasData = withData;
        const comeBack = how === 'pause' || damage === 'wipe' ? [] : damage === undefined ? affectedNodes(nodeEffects) : damaged;
        for (const node of comeBack) keeper.onceStarted(node, (boot) => (boots[node] = boot));
        done();
      };
      if (how === 'kill') keeper.kill(id, nodes, injected, whileDown);
      else if (how === 'pause') keeper.pause(id, nodes, injected);
      else keeper.powerCut(id, nodes, injected);
    },
    end: (done) => keeper.release(id, done),
    proof() {
      if (damage === 'wipe') return proveLoss(nodeEffects, damaged);
      if (damage !== undefined) return proveDamage(id, nodeEffects, damaged, boots, disks);
      const stopped = affectedNodes(nodeEffects);
      if (stopped.length === 0) return proveInjection(nodeEffects, {});
      if (how === 'pause') return proveInjection(nodeEffects, { stopped });
      if (how === 'kill') return proveInjection(nodeEffects, { exited: stopped, boots: { ...boots } });
      return proveInjection(nodeEffects, { loss: { ...loss }, boots: { ...boots }, ...defined({ hasData }) });
    },
  };
}

/**
 * Restarts these groups of nodes in an orderly way, one after the other. If the fault ends earlier, the others are not restarted. With
 * `settings`, the nodes have these until the fault ends, which restarts them again. A lasting change reaches all groups, and stays.
 */
export function createRestartFault(
  id: string,
  groups: readonly (readonly NodeId[])[],
  {
    keeper,
    clock,
    cluster,
  }: { readonly keeper: NodeKeeper; readonly clock: Clock; readonly cluster: Pick<Cluster, 'processes' | 'clock'> },
  { settings, isLasting = false }: { readonly settings?: JsonObject; readonly isLasting?: boolean } = {},
): ActiveFault {
  const nodeEffects = new Map<NodeId, NodeEffect>();
  const boots: Record<NodeId, number> = {};
  const left = [...groups];
  const restarts: GracefulRestart[] = [];
  const givenAtMs: Record<NodeId, Ms> = {};
  const { identifyProgram } = processesOf(cluster);
  const changes = isLasting && identifyProgram !== undefined ? new ProgramChanges(identifyProgram) : undefined;
  let completedAtMs: Ms | undefined;
  let isRestarting = false;
  let ended: (() => void) | undefined;

  function restartNext(): void {
    const nodes = left.shift();
    isRestarting = nodes !== undefined;
    if (nodes === undefined) {
      completedAtMs = roundMs(clock.now());
      return ended?.();
    }
    if (changes === undefined) restartGroup(nodes, restartNext);
    else changes.lookBefore(nodes, () => restartGroup(nodes, () => changes.whenCompared(restartNext)));
  }

  function restartGroup(nodes: readonly NodeId[], next: () => void): void {
    for (const node of nodes) keeper.onceStarted(node, (boot) => (boots[node] = boot));
    const restarted = (result: NodeEffects): void => {
      for (const [node, nodeEffect] of result) nodeEffects.set(node, nodeEffect);
      next();
    };
    keeper.restart(id, nodes, settings ?? {}, timed(restarted), (node, done) => {
      givenAtMs[node] = roundMs(clock.now());
      if (changes !== undefined) keeper.onceStarted(node, () => changes.compare(node));
      done();
    });
  }

  /** Gives the nodes their own settings back, one after the other. */
  function restore([node, ...others]: readonly NodeId[], done: () => void): void {
    if (node === undefined) return done();
    const restored = timed(() => restore(others, done));
    keeper.restart(id, [node], {}, restored);
  }

  /** Wraps the callback of a restart that begins now, so that its times are recorded. */
  function timed(done: (result: NodeEffects) => void): (result: NodeEffects) => void {
    const fromMs = roundMs(clock.now());
    return (result) => {
      for (const node of affectedNodes(result)) restarts.push({ node, fromMs, toMs: roundMs(clock.now()) });
      done(result);
    };
  }

  return {
    begin(done) {
      restartNext();
      done();
    },
    end(done) {
      if (!isLasting) left.length = 0;
      ended = () => restore(settings === undefined || isLasting ? [] : [...nodeEffects.keys()], done);
      if (!isRestarting) ended();
    },
    restarts: () => [...restarts],
    proof() {
      const times = isLasting ? { givenAtMs: { ...givenAtMs }, ...defined({ completedAtMs, unchanged: changes?.unchanged }) } : {};
      const proof = proveInjection(nodeEffects, {
        restarted: affectedNodes(nodeEffects),
        boots: { ...boots },
        ...defined({ settings }),
        ...times,
      });
      // A node that was already down gets a lasting change at its next start.
      return isLasting && proof.state === 'merged' && nodeEffects.size > 0 ? { ...proof, state: 'in-force' } : proof;
    },
  };
}

/**
 * A node that was already down counts as affected, because the fault concerns its disk. A disk that is already lost cannot be wiped again.
 * The nodes in the effect's `lost` stay down until the end of the run, even if the schedule ends the fault earlier.
 */
function proveLoss(nodeEffects: NodeEffects, wiped: readonly NodeId[]): Proof {
  const proof = proveInjection(nodeEffects, wiped.length === 0 ? {} : { exited: affectedNodes(nodeEffects), lost: wiped });
  return proof.state === 'missing' || wiped.length === 0 ? proof : { ...proof, state: 'in-force' };
}

/** The fault is `idle` if the disk has no old, durable bytes that could be damaged. */
function proveDamage(
  id: string,
  nodeEffects: NodeEffects,
  reached: readonly NodeId[],
  boots: Readonly<Record<NodeId, number>>,
  disks: Disks,
): Proof {
  if (reached.length === 0) return proveInjection(nodeEffects, {});
  const damaged = disks.effect(id).damaged.map((damage) => ({ ...damage }));
  const refused = reached.filter((node) => disks.lost(node) !== undefined);
  const effect: JsonObject = {
    exited: affectedNodes(nodeEffects),
    damaged,
    boots: { ...boots },
    ...(refused.length === 0 ? {} : { refused }),
  };
  const proof = proveInjection(nodeEffects, effect);
  if (proof.state === 'missing') return proof;
  return { state: damaged.length > 0 ? 'in-force' : 'idle', effect };
}

interface RuledLink {
  readonly link: Link;
  readonly rule: LinkRule;
}

export function createLinkFault(
  id: string,
  order: number,
  links: Links,
  ruled: readonly RuledLink[],
  awaitLinks?: Cluster['awaitLinks'],
): ActiveFault {
  let effect: LinkEffect = { seen: 0, affected: 0, connectionsRefused: 0, connectionsReset: 0 };
  let refusal: string | undefined;
  let isApplied = false;
  return {
    begin(done) {
      try {
        links.apply(id, order, ruled);
        isApplied = true;
      } catch (error) {
        refusal = messageOf(error);
      }
      if (awaitLinks === undefined) done();
      else awaitLinks(done);
    },
    end(done) {
      if (isApplied) {
        effect = links.effect(id);
        links.remove(id);
        isApplied = false;
      }
      if (awaitLinks === undefined) return done();
      awaitLinks(() => {
        effect = links.effect(id);
        done();
      });
    },
    proof() {
      if (refusal !== undefined) return { state: 'missing', effect: {}, reason: refusal };
      if (isApplied) effect = links.effect(id);
      const { seen, affected, connectionsRefused, connectionsReset, broken } = effect;
      const touched = affected + connectionsRefused + connectionsReset > 0;
      return {
        state: touched ? 'in-force' : 'idle',
        effect: { seen, affected, connectionsRefused, connectionsReset, ...defined({ broken }) },
      };
    },
  };
}

/** Creates a fault's rules for these links. References in its match become one rule for each node that they stand for. */
export function rulesFor(rule: LinkRule, links: readonly Link[], context: Pick<TargetContext, 'nodes' | 'resolved'>): RuledLink[] {
  const rules =
    'match' in rule && rule.match !== undefined ? expandMatch(rule.match, context).map((match) => ({ ...rule, match })) : [rule];
  return links.flatMap((link) => rules.map((each) => ({ link, rule: each })));
}

function expandMatch(match: FrameMatch, context: Pick<TargetContext, 'nodes' | 'resolved'>): FrameMatch[] {
  if (match.fields === undefined) return [match];
  const expanded = Object.entries(match.fields).reduce<JsonObject[]>(
    (done, [name, expected]) => alternatives(expected, context).flatMap((value) => done.map((fields) => ({ ...fields, [name]: value }))),
    [{}],
  );
  return expanded.map((fields) => ({ ...match, fields }));
}

function alternatives(expected: Json, context: Pick<TargetContext, 'nodes' | 'resolved'>): readonly Json[] {
  const reference = typeof expected === 'string' ? readReference(expected) : undefined;
  if (reference === undefined) return [expected];
  const resolution = resolveReference(reference, context);
  return 'ends' in resolution ? resolution.ends : [];
}

/** A fault that changes clocks until it ends. */
export function createClockFault(id: string, rule: ClockRule, nodes: readonly NodeId[], clocks: ClockSkews, disks: Disks): ActiveFault {
  return createRuleFault(nodes, disks, {
    begin: (node, done) => clocks.begin(id, node, rule, done),
    end: (node, done) => clocks.end(id, node, done),
    prove: (nodeEffects) =>
      proveInjection(nodeEffects, { skewed: affectedNodes(nodeEffects), offsetMs: rule.offsetMs, driftPpm: rule.driftPpm }),
  });
}

/** A fault that slows disks until it ends, or puts one write in the wrong place. */
export function createDiskFault(id: string, rule: LastingDiskRule, nodes: readonly NodeId[], disks: Disks): ActiveFault {
  return createRuleFault(nodes, disks, {
    begin: (node, done) => disks.setRule(node, id, rule, done),
    end: (node, done) => disks.setRule(node, id, undefined, done),
    prove: (nodeEffects) => proveDiskRule(rule, nodeEffects, disks.effect(id)),
  });
}

/** A fault that makes disk calls fail. Nodes that end because of that start again when the fault ends. */
export function createFailingDiskFault(
  id: string,
  rule: LastingDiskRule,
  nodes: readonly NodeId[],
  keeper: NodeKeeper,
  disks: Disks,
): ActiveFault {
  let nodeEffects: NodeEffects = new Map();
  return {
    begin(done) {
      keeper.failDisks(id, nodes, rule, (result) => {
        nodeEffects = result;
        done();
      });
    },
    end(done) {
      const repair = (node: NodeId, answer: Done): void => disks.setRule(node, id, undefined, answer);
      askEach(
        nodes,
        () => false,
        repair,
        () => keeper.release(id, done),
      );
    },
    proof: () => proveDiskRule(rule, nodeEffects, disks.effect(id)),
  };
}

interface NodeRule {
  begin(node: NodeId, done: Done): void;
  end(node: NodeId, done: Done): void;
  prove(nodeEffects: NodeEffects): Proof;
}

function createRuleFault(nodes: readonly NodeId[], disks: Disks, rule: NodeRule): ActiveFault {
  let nodeEffects: NodeEffects = new Map();
  return {
    begin(done) {
      const isLost = (node: NodeId): boolean => disks.lost(node) !== undefined;
      askEach(nodes, isLost, rule.begin, (result) => {
        nodeEffects = result;
        done();
      });
    },
    end(done) {
      askEach(nodes, () => false, rule.end, done);
    },
    proof: () => rule.prove(nodeEffects),
  };
}

function proveDiskRule({ kind }: LastingDiskRule, nodeEffects: NodeEffects, { calls, damaged, hasFitted }: DiskEffect): Proof {
  const done = { slow: 'delayed', fail: 'failed', skip: 'skipped' } as const;
  const effect: JsonObject = kind === 'misdirect' ? { damaged: damaged.map((damage) => ({ ...damage })) } : { [done[kind]]: calls };
  const proof = proveInjection(nodeEffects, affectedNodes(nodeEffects).length > 0 ? effect : {});
  if (proof.state !== 'in-force') return proof;
  return calls + damaged.length > 0 || hasFitted === true ? proof : { state: 'idle', effect };
}

/**
 * The effect of each fault on each node's clock. A world has only one rule for each clock: the sum of the plan's and those of all faults.
 */
export interface ClockSkews {
  begin(fault: string, node: NodeId, rule: ClockRule, done: Done): void;
  /** Removes the fault's part; without other faults the clock runs as the plan says. */
  end(fault: string, node: NodeId, done: Done): void;
}

interface Skew {
  readonly rule: ClockRule;
  readonly sinceMs: Ms;
}

/** The slowest clock: it must not stand still. */
const slowestPpm = -900_000;
const rightClock: ClockRule = { offsetMs: 0, driftPpm: 0 };

export function createClockSkews(cluster: Pick<Cluster, 'clock' | 'clocks'>, planned: Readonly<Record<NodeId, ClockRule>>): ClockSkews {
  const skews = new Map<NodeId, Map<string, Skew>>();
  return {
    begin(fault, node, rule, done) {
      const own = skews.get(node) ?? new Map<string, Skew>();
      skews.set(node, own.set(fault, { rule, sinceMs: cluster.clock.now() }));
      clocksOrFailing(cluster).skew(node, sum(node, own), done);
    },
    end(fault, node, done) {
      const own = skews.get(node);
      if (own === undefined || !own.delete(fault)) return done();
      clocksOrFailing(cluster).skew(node, own.size === 0 ? undefined : sum(node, own), done);
    },
  };

  /** A world's rule starts again whenever it is set, so the drift gained until now is added to the offset. */
  function sum(node: NodeId, own: ReadonlyMap<string, Skew>): ClockRule {
    const nowMs = cluster.clock.now();
    const all: Skew[] = [{ rule: planned[node] ?? rightClock, sinceMs: 0 }, ...own.values()];
    const offsetMs = all.reduce((total, { rule, sinceMs }) => total + rule.offsetMs + ((nowMs - sinceMs) * rule.driftPpm) / 1e6, 0);
    const driftPpm = all.reduce((total, { rule }) => total + rule.driftPpm, 0);
    return { offsetMs: roundMs(offsetMs), driftPpm: Math.max(slowestPpm, driftPpm) };
  }
}

/** Calls `ask` for each node that is not lost, all at once; calls `done` once, when all have answered. */
function askEach(
  nodes: readonly NodeId[],
  isLost: (node: NodeId) => boolean,
  ask: (node: NodeId, done: Done) => void,
  done: (nodeEffects: NodeEffects) => void,
): void {
  const nodeEffects = new Map<NodeId, NodeEffect>();
  const conclude = (node: NodeId, nodeEffect: NodeEffect): void => {
    nodeEffects.set(node, nodeEffect);
    if (nodeEffects.size === nodes.length) done(nodeEffects);
  };
  for (const node of nodes) {
    if (isLost(node)) conclude(node, { state: 'merged' });
    else ask(node, (error) => conclude(node, error === undefined ? { state: 'in-force' } : { state: 'missing', reason: error.message }));
  }
}

/** If one node could not be affected, the fault is `missing`: it was not the fault that the plan asked for. */
export function proveInjection(nodeEffects: NodeEffects, effect: JsonObject): Proof {
  const reasons = [...nodeEffects].flatMap(([node, nodeEffect]) =>
    nodeEffect.state === 'missing' ? [`${node}: ${nodeEffect.reason}`] : [],
  );
  if (reasons.length > 0) return { state: 'missing', effect, reason: reasons.join('; ') };
  if (affectedNodes(nodeEffects).length > 0) return { state: 'in-force', effect };
  const idle = [...nodeEffects].flatMap(([node, nodeEffect]) => (nodeEffect.state === 'idle' ? [`${node}: ${nodeEffect.reason}`] : []));
  return idle.length > 0 ? { state: 'idle', effect, reason: idle.join('; ') } : { state: 'merged', effect };
}

export function affectedNodes(nodeEffects: NodeEffects): NodeId[] {
  return [...nodeEffects].flatMap(([node, { state }]) => (state === 'in-force' ? [node] : []));
}
