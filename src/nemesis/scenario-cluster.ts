/** The replicas of a service as a scenario gets them: arguments are checked, and a wait that is in vain ends the scenario. */
import { demandWrites, type Ms, type NodeId, type ScenarioCluster, type ScenarioSteps, type Script } from '../core/index.ts';
import type { Replicas } from './replicas.ts';

/** The call of the scenario that uses the cluster. */
export interface ClusterCaller {
  call<Result>(name: string, script: Script<Result>): ScenarioSteps<Result>;
  giveUp(lack: string): void;
  unexpected(expected: string, actual: unknown): Error;
}

const SPARED_CLIENTS_EVERY = 4;
const NO_LEADER = 'no new leader was elected';

export function createScenarioCluster(replicas: Replicas, { call, giveUp, unexpected }: ClusterCaller): ScenarioCluster {
  return {
    nodes: [...replicas.nodes],
    get shortMs() {
      return replicas.shortMs;
    },
    get longMs() {
      return replicas.longMs;
    },
    leader: () => replicas.leader(),
    without: (...groups) => replicas.without(...groups),
    minorityWith: (node, others) => replicas.minorityWith(node, others),
    oneOf: (items) => replicas.oneOf(items),
    shuffled: (items) => replicas.shuffled(items),
    drawMs: (least, most) => replicas.drawMs(amount(least), amount(most)),
    targetOf: (nodes) => replicas.targetOf(own(nodes)),

    partition: (nodes) => call('partition', replicas.partition(own(nodes))),
    hold: (from, to) => call('hold', replicas.hold(own(from), own(to))),
    holdClients: (node) => call('holdClients', replicas.holdClients(own([node]))),
    holdMostClients: (nodes) => call('holdMostClients', replicas.holdClients(own(nodes), SPARED_CLIENTS_EVERY)),
    delay: (share, from) => call('delay', replicas.delay(amount(share), own(from))),
    startBriefly: (fault) => call('startBriefly', replicas.startBriefly(fault.name)),
    heal(...faults) {
      if (!faults.every(Array.isArray)) throw unexpected('results of `yield*` with partition, hold, holdClients or delay to heal', faults);
      return call('heal', replicas.heal(...faults));
    },

    rest: (least, most) => call('rest', replicas.rest(amount(least), amount(most))),
    tryWrite: (nodes, ms) => call('tryWrite', replicas.awaitWrite(own(nodes), amount(ms))),
    tryCandidate: (nodes, ms) => call('tryCandidate', replicas.awaitCandidate(own(nodes), amount(ms))),
    awaitWrite: (nodes = replicas.nodes) =>
      call('awaitWrite', orGiveUp(replicas.awaitWrite(own(nodes)), 'no write was acknowledged', nodes)),
    awaitLeader(nodes, ms) {
      const lack = own(nodes).length === 1 ? 'the candidate did not win its election' : NO_LEADER;
      return call('awaitLeader', orGiveUp(replicas.awaitLeader(nodes, bound(ms)), lack, ms === undefined ? nodes : undefined));
    },
    awaitSuccessor: (nodes) =>
      call('awaitSuccessor', orGiveUp(replicas.awaitSuccessor(own(nodes)), 'no new leader acknowledged a write', nodes)),
    awaitCandidate: (nodes, ms) =>
      call('awaitCandidate', orGiveUp(replicas.awaitCandidate(own(nodes), bound(ms)), 'no further election began')),
    awaitElection(favorite, nodes) {
      own([favorite]);
      return call('awaitElection', orGiveUp(replicas.awaitElection(favorite, own(nodes)), NO_LEADER, nodes));
    },
  };

  /** `awaited`: the nodes that had the whole time of several failovers. */
  function* orGiveUp<Value>(script: Script<Value | undefined>, lack: string, awaited?: readonly NodeId[]): Script<Value> {
    const fromMs = replicas.view.elapsedMs();
    const value = yield* script;
    if (value) return value;
    giveUp(lack);
    const isJudged = replicas.view.plan.phases.majorityWaitMs !== undefined && replicas.knowsFailoverTime;
    if (awaited !== undefined && isJudged) yield* demandWrites(own(awaited), replicas.view.elapsedMs() - fromMs);
    return value as Value;
  }

  function own(nodes: readonly NodeId[]): readonly NodeId[] {
    if (Array.isArray(nodes) && nodes.every((node) => replicas.nodes.includes(node))) return [...nodes];
    throw unexpected(`a list of nodes of this service (${replicas.nodes.join(', ')})`, nodes);
  }

  function amount(value: number): number {
    if (Number.isFinite(value) && value >= 0) return value;
    throw unexpected('a number that is not negative', value);
  }

  function bound(ms: Ms | undefined): Ms | undefined {
    return ms === undefined ? undefined : amount(ms);
  }
}
