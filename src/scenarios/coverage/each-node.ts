/**
 * The nodes of a cluster differ: one is the primary, or each has its own shard. So a fault of one
 * node says nothing about the others. If the nodes report their roles, the leader and one follower
 * stand for all. Built-in systems are left out, because their default run is a short smoke test.
 */
import type { FullScenario, FullScenarioView, RecordedFault } from '../../system/index.ts';
import { reportsLeader } from '../evidence.ts';
import { takeAway } from '../faults.ts';

type FaultStart = Pick<RecordedFault, 'kind' | 'targets' | 'leaders'>;

/** The random faults that may take any one node away. */
const faultsOfAnyNode = ['kill', 'restart', 'power-cut', 'pause', 'partition-isolate', 'partition-halves'];

export const eachNode: FullScenario<string> = {
  name: 'each-node',
  description:
    'Each node of a cluster from your own module is killed, paused and partitioned, or the leader and a follower. Kills end with the likely primary, so that the others must reconnect by themselves.',
  uses: [],
  usesAnyFault: true,

  places(view) {
    const { from, services, nodes } = view.plan.system;
    const isOwnCluster = (from !== undefined || view.isAlone) && services === undefined && nodes.length > 1;
    if (!isOwnCluster || !view.pursuesGoals) return [];
    const faults = view.chosenFaults.filter(({ name }) => faultsOfAnyNode.includes(name));
    const kinds = new Set(faults.map(({ kind }) => kind));
    return [...kinds];
  },

  *run(kind, { view, waitFor, underLoad, sleep, awaitWork, giveUp }) {
    const isRestart = view.describeKind(kind).restartsNodes;
    const left = isRestart ? targetsToRestart(kind, view) : targetsSinceRestart(kind, view);
    for (const target of view.isAlone ? allTargets(view) : left) {
      // A restart could hide that a node is stuck.
      if (isRestart && !(yield* waitFor(() => haveRecovered(view)))) yield* giveUp('a node had not recovered');
      yield* underLoad(takeAway(isNode(target, view) ? [target] : target, kind), view.usualDurationMs);
      // The node gets time to catch up before the next one goes down.
      if (isRestart) yield* sleep(view.usualDurationMs);
      yield* awaitWork();
    }
  },

  /** The goal is listed only while it is open. It is not required, because slow starts may leave no time. */
  goal(kind, view) {
    const missed = missedTargets(kind, view);
    if (missed.length === 0) return undefined;
    const names = missed.map((target) => (isNode(target, view) ? target : `a ${target}`)).join(', ');
    const text = {
      what: `a ${kind} affects each node`,
      kind,
      test: `${kind}s of ${names}`,
      lack: `no ${kind} affected ${names}`,
      advice: 'Raise the time limit',
    };
    return { ...text, evidence: false };
  },
};

function haveRecovered({ activity }: FullScenarioView): boolean {
  return ![...activity.awaitingRecovery.keys()].some((node) => activity.hasAnswered(node));
}

/** Restarts end with the primary, because a later restart of another node would reconnect it. */
function targetsToRestart(kind: string, view: FullScenarioView): string[] {
  const missed = missedTargets(kind, view);
  const primary = allTargets(view).at(-1) ?? '';
  const last = faultsSoFar(view).findLast((fault) => fault.kind === kind);
  if (missed.length === 0 && last !== undefined && hasMet(last, primary)) return [];
  return [...new Set([...missed, primary])];
}

/** A restart may repair what another fault has broken, so only the faults after it count. */
function targetsSinceRestart(kind: string, view: FullScenarioView): string[] {
  return allTargets(view).filter((target) => {
    const own = faultsSoFar(view).filter((fault) => hasMet(fault, target));
    const lastRestart = own.findLastIndex((fault) => view.describeKind(fault.kind).restartsNodes);
    return !own.slice(lastRestart + 1).some((fault) => fault.kind === kind);
  });
}

function missedTargets(kind: string, view: FullScenarioView): string[] {
  const ofKind = faultsSoFar(view).filter((fault) => fault.kind === kind);
  return allTargets(view).filter((target) => !ofKind.some((fault) => hasMet(fault, target)));
}

/** Nodes or roles. The last is the likely primary: the leader, or else the first node that takes writes. */
function allTargets(view: FullScenarioView): string[] {
  if (view.services.some((service) => reportsLeader(service, view))) return ['follower', 'leader'];
  const { nodes } = view.plan.system;
  const writers = nodes.filter((node) => view.activity.lastWriters.has(node));
  const others = nodes.filter((node) => !writers.includes(node));
  return [...others, ...writers.reverse()];
}

function faultsSoFar({ activity }: FullScenarioView): FaultStart[] {
  return [...activity.faultStarts.values()];
}

function hasMet({ targets, leaders }: FaultStart, target: string): boolean {
  return targets.some((node) => target === node || target === (leaders.includes(node) ? 'leader' : 'follower'));
}

function isNode(target: string, { plan }: FullScenarioView): boolean {
  return plan.system.nodes.includes(target);
}
