/**
 * The nodes of a cluster differ: one is the primary, or each has its own shard. So a fault of one
 * node says nothing about the others. If the nodes report their roles, the leader and one follower
 * stand for all. Built-in systems are left out, because their default run is a short smoke test.
 */
import { awaitWork, goal, pursuesGoals, restartsNodes, type Script, sleep, waitFor } from '../../core/index.ts';
import { underLoad } from '../combinators.ts';
import type { FaultStart, RunView } from '../run-view.ts';
import { allowedFaults, takeAway, usualDurationMs } from './allowed-faults.ts';
import type { GoalScenario } from './scenario.ts';

/** The random faults that may take any one node away. */
const faultsOfAnyNode = ['kill', 'restart', 'power-cut', 'pause', 'partition-isolate', 'partition-halves'];

export const eachNode: GoalScenario<{ readonly id: string; readonly kind: string }> = {
  name: 'each-node',
  description:
    'Each node of a cluster from your own module is killed, paused and partitioned, or the leader and a follower. Kills end with the likely primary, so that the others must reconnect by themselves.',

  places(view) {
    const { from, services, nodes } = view.plan.system;
    const isOwnCluster = from !== undefined && services === undefined && nodes.length > 1;
    if (!isOwnCluster || !pursuesGoals(view.plan)) return [];
    const faults = allowedFaults(view).filter(({ name }) => faultsOfAnyNode.includes(name));
    const kinds = new Set(faults.map(({ kind }) => kind));
    return [...kinds].map((kind) => ({ id: kind, kind }));
  },

  *run({ kind }, view) {
    const isRestart = restartsNodes(kind);
    for (const target of isRestart ? targetsToRestart(kind, view) : targetsSinceRestart(kind, view)) {
      // A restart could hide that a node is stuck.
      if (isRestart && !(yield* awaitRecovery(view))) return;
      yield* underLoad(takeAway(isNode(target, view) ? [target] : target, kind), usualDurationMs(view));
      // The node gets time to catch up before the next one goes down.
      if (isRestart) yield* sleep(usualDurationMs(view));
      yield* awaitWork();
    }
  },

  /** The goal is listed only while it is open. It is not required, because slow starts may leave no time. */
  goal({ kind }, view) {
    const missed = missedTargets(kind, view);
    if (missed.length === 0) return undefined;
    const names = missed.map((target) => (isNode(target, view) ? target : `a ${target}`)).join(', ');
    const text = {
      what: `a ${kind} affects each node`,
      test: `${kind}s of ${names}`,
      lack: `no ${kind} affected ${names}`,
      required: false,
      advice: 'Raise the time limit',
    };
    return goal(text, false);
  },
};

function awaitRecovery({ plan, activity }: RunView): Script<boolean> {
  const haveRecovered = (): boolean => ![...activity.awaitingRecovery.keys()].some((node) => activity.hasAnswered(node));
  return waitFor(haveRecovered, { setting: 'convergence', ms: plan.phases.convergenceMs });
}

/** Restarts end with the primary, because a later restart of another node would reconnect it. */
function targetsToRestart(kind: string, view: RunView): string[] {
  const missed = missedTargets(kind, view);
  const primary = allTargets(view).at(-1) ?? '';
  const last = faultsSoFar(view).findLast((fault) => fault.kind === kind);
  if (missed.length === 0 && last !== undefined && hasMet(last, primary)) return [];
  return [...new Set([...missed, primary])];
}

/** A restart may repair what another fault has broken, so only the faults after it count. */
function targetsSinceRestart(kind: string, view: RunView): string[] {
  return allTargets(view).filter((target) => {
    const own = faultsSoFar(view).filter((fault) => hasMet(fault, target));
    const lastRestart = own.findLastIndex((fault) => restartsNodes(fault.kind));
    return !own.slice(lastRestart + 1).some((fault) => fault.kind === kind);
  });
}

function missedTargets(kind: string, view: RunView): string[] {
  const ofKind = faultsSoFar(view).filter((fault) => fault.kind === kind);
  return allTargets(view).filter((target) => !ofKind.some((fault) => hasMet(fault, target)));
}

/** Nodes or roles. The last is the likely primary: the leader, or else the first node that takes writes. */
function allTargets(view: RunView): string[] {
  if (faultsSoFar(view).some(({ leaders }) => leaders.length > 0)) return ['follower', 'leader'];
  const { nodes } = view.plan.system;
  const writers = nodes.filter((node) => view.activity.lastWriters.has(node));
  const others = nodes.filter((node) => !writers.includes(node));
  return [...others, ...writers.reverse()];
}

function faultsSoFar({ activity }: RunView): FaultStart[] {
  return [...activity.faultStarts.values()];
}

function hasMet({ targets, leaders }: FaultStart, target: string): boolean {
  return targets.some((node) => target === node || target === (leaders.includes(node) ? 'leader' : 'follower'));
}

function isNode(target: string, { plan }: RunView): boolean {
  return plan.system.nodes.includes(target);
}
