/** The topology of an application: services that depend on each other, and workers without a port. */
import { all, Deadline, type Ms, type NodeId, nodesNeededBy, servicePlanOf, type Task, waitMs, withinBound } from '../../../core/index.ts';
import { seesLinks } from '../../goals/activity.ts';
import type { RunParts } from '../../phases/run-parts.ts';
import type { TopologyRules, TopologySteps } from '../run-kind.ts';
import { connectTimeoutGoals } from './goals.ts';

const WORKER_POLL_MS: Ms = 50;

export const services: TopologyRules = {
  hasDependencies: true,
  scenariosSteerClients: false,
  isScenarioCheckComplete: true,
  // An entry of `known` names the service of a finding's node.
  mergesFindingsOfNodes: false,
  excuses: (withoutService) => ({ withoutService }),
  linkGoals: () => [],
  faultGoals: connectTimeoutGoals,
  open: (run) => new ServiceSteps(run),
};

class ServiceSteps implements TopologySteps {
  readonly #run: RunParts;
  /** The workers that are not waited for again. */
  readonly #silent = new Set<NodeId>();

  constructor(run: RunParts) {
    this.#run = run;
  }

  *awaitReady(): Task<undefined> {
    yield* this.#run.awaitHealth();
    return undefined;
  }

  /** Waits until each worker has sent a request to another node since its last start, for at most the time that a start may take. */
  *awaitWorkers(): Task {
    const { plan } = this.#run;
    if (plan.hasGoals !== true || !seesLinks(plan)) return;
    const { system } = plan;
    const workers = system.nodes.filter((node) => servicePlanOf(system, node)?.runs === 'worker' && nodesNeededBy(system, node).length > 0);
    yield* all(workers.map((node) => this.#awaitWorker(node)));
  }

  *#awaitWorker(node: NodeId): Task {
    const { plan, cluster, clock, activity, remarks } = this.#run;
    const service = servicePlanOf(plan.system, node)?.name ?? '';
    const ms = plan.phases.readyTimeoutMsOf?.[service] ?? plan.phases.readyTimeoutMs;
    const deadline = new Deadline(clock, { setting: 'readyTimeout', ms });
    while (!this.#silent.has(node) && cluster.state(node) !== 'down' && !activity.hasDialledSinceStart(node)) {
      if (deadline.elapsedMs() >= deadline.limitMs) {
        this.#silent.add(node);
        remarks.add(`${node} dialled none of the services that it needs ${withinBound(deadline.bound)}`);
        return;
      }
      yield* waitMs(clock, WORKER_POLL_MS);
    }
  }
}
