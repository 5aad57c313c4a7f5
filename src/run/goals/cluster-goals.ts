/** The goals for which only the cluster has the evidence. */
import type { LocalCluster, PortLink } from '../../cluster/local/index.ts';
import {
  type Goal,
  type Link,
  type Plan,
  pursuesGoals,
  type ResolvedSystem,
  servicePlanOf,
  servicesWithClients,
} from '../../core/index.ts';
import { goal } from './goal.ts';

/** From here on, Linux chooses ports itself, so no description can declare them. */
const EPHEMERAL_PORT_MIN = 32_768;

/** This goal exists only while it is open. Like other goals of links, it is required only if the run chooses its faults. */
export function undeclaredPortGoal(plan: Plan, { from, to, port }: PortLink): Goal {
  const service = servicePlanOf(plan.system, to)?.name;
  const isUnix = typeof port === 'string';
  const place = isUnix ? `the Unix socket ${port}` : `port ${port}`;
  const advice = isUnix
    ? `Let it dial ${service} over TCP, or use --nemesis kill,pause`
    : `Give ${service} \`ports: ${port}\`, or add that port to its \`expose\``;
  const text = {
    what: `resets reach ${place} of ${service}`,
    test: `resets at ${place} of ${service}`,
    lack: `${from} has dialled ${place} of ${to}${isUnix ? '' : ', which nothing declares'}, so resets miss that connection. ${advice}`,
    required: (isUnix || port < EPHEMERAL_PORT_MIN) && pursuesGoals(plan),
    advice,
  };
  return goal(text, false);
}

/**
 * For a run whose faults affect the links of a client program. Attached nodes, and those with fixed ports, may announce addresses without a
 * proxy.
 */
export function discoveryGoals(system: ResolvedSystem): Goal[] {
  const hasFixedPorts = servicesWithClients(system).some(({ nodes }) => nodes.ports !== undefined);
  if (!hasFixedPorts && system.attachment === undefined) return [];
  const text = {
    what: 'faults reach every connection of the client program',
    test: 'faults of connections to nodes that the client program discovers',
    lack: 'only connections to the `address` of a request pass a proxy',
    required: false,
    advice: "Turn off the driver's discovery of nodes",
  };
  return [goal(text, false)];
}

/** These goals exist only while they are open. `bypass`: a connection between services that passes no proxy. */
export function processGoals(cluster: LocalCluster, bypass: Link | undefined): Goal[] {
  const looping = cluster.workerInCrashLoop();
  const ofLoop = {
    what: 'each worker keeps running',
    test: 'workers',
    lack: `${looping} failed again and again, and \`restart\` never kept it running. See logs/${looping}.log`,
    advice: 'Let the worker start',
  };
  const addresses = 'Give it addresses from placeholders like {NAME.url}, and let nodes announce {address}, not {host}:{port}';
  const ofBypass = {
    what: 'faults reach every connection between nodes',
    test: 'direct connections',
    lack: `${bypass?.from} has dialled ${bypass?.to} directly, so network faults miss that connection. ${addresses}`,
    advice: addresses,
  };
  const ofFolders = [...cluster.unaffectedFolders()].map(([node, folders]) => ({
    what: `a power cut affects all that ${node} writes`,
    test: `power cuts of what ${node} wrote to ${folders.join(', ')}`,
    lack: 'it is not on its disk',
    required: false,
    advice: 'Name the folders in `data`',
  }));
  return [...(looping === undefined ? [] : [ofLoop]), ...(bypass === undefined ? [] : [ofBypass]), ...ofFolders].map((text) =>
    goal(text, false),
  );
}
