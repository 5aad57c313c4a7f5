/** The functions of a service see only its nodes, its settings and its state, as if it were the whole system. */
import {
  defined,
  type JsonObject,
  type NodeId,
  type NodeLaunch,
  type Probe,
  type RunState,
  type ServiceFault,
  type System,
} from '../core/index.ts';
import type { ServiceLaunch } from '../system/index.ts';

interface ScopedService {
  readonly name: string;
  readonly nodes: readonly NodeId[];
  readonly hasLeader: boolean;
  /** The name by which its functions know the main program of a node. The harness names that after the service. */
  readonly program: string;
  /** Its settings, given those of the run. */
  settingsOf(ofRun: JsonObject): JsonObject;
  /** The values of its placeholders. */
  valuesOf(launch: NodeLaunch): ServiceLaunch['values'];
}

export class Scope {
  readonly #service: ScopedService;

  constructor(service: ScopedService) {
    this.#service = service;
  }

  fields(system: System): System {
    const { launch, setUp, bootstrap, client, status, ready, whoServes, tolerates } = system;
    const withOwnSettings = <Answer>(ask: ((settings: JsonObject) => Answer) | undefined) =>
      ask && ((settings: JsonObject) => ask(this.#service.settingsOf(settings)));
    const scoped: Partial<System> = defined({
      launch: (given: NodeLaunch) => launch(this.#launch(given)),
      setUp: setUp && ((...[given, cluster]: Parameters<typeof setUp>) => setUp(this.#launch(given), this.#view(cluster))),
      bootstrap: bootstrap && ((...[cluster]: Parameters<typeof bootstrap>) => bootstrap(this.#view(cluster))),
      client: (...[context]: Parameters<typeof client>) => client(this.#view(context)),
      status: this.#probe(status),
      ready: ready && this.#probe(ready),
      whoServes:
        whoServes && ((...[view, settings = {}]: Parameters<typeof whoServes>) => whoServes(view, this.#service.settingsOf(settings))),
      tolerates: tolerates && ((kind: string, settings: JsonObject) => tolerates(kind, this.#service.settingsOf(settings))),
      timing: withOwnSettings(system.timing),
      access: withOwnSettings(system.access),
      version: withOwnSettings(system.version),
      consistency: withOwnSettings(system.consistency),
      keyConsistency: withOwnSettings(system.keyConsistency),
      queue: withOwnSettings(system.queue),
    });
    return { ...system, ...scoped };
  }

  /** The faults of the service that make sense with its number of nodes, named after it: `db-failover`. */
  faults(faults: NonNullable<System['faults']>): Record<string, ServiceFault> {
    const { name, nodes, hasLeader } = this.#service;
    const scoped = <Request extends ServiceFault['begin']>(request: Request): Request => {
      if (typeof request === 'function') return this.#probe(request) as Request;
      return 'control' in request ? { ...request, control: (cluster) => request.control(this.#view(cluster)) } : request;
    };
    const isPossible = ({ begin, liarsMax, rebuildWith, minNodes = 2 }: ServiceFault): boolean =>
      !('restartWith' in begin) && (liarsMax ?? rebuildWith) === undefined && nodes.length >= Math.max(2, minNodes);
    const named = Object.entries(faults)
      .filter(([, fault]) => isPossible(fault))
      .map(([kind, { begin, end, target = 'one', ...fault }]) => [
        `${name}-${kind}`,
        { ...fault, begin: scoped(begin), ...(end && { end: scoped(end) }), target: `${name}.${hasLeader ? target : 'one'}` },
      ]);
    return Object.fromEntries(named);
  }

  #launch(launch: NodeLaunch): ServiceLaunch {
    const sidecars = Object.entries(launch.sidecars).map(([name, each]) => [name, { ...each, addresses: this.#only(each.addresses) }]);
    return {
      ...this.#view(launch),
      peers: this.#only(launch.peers),
      sidecars: Object.fromEntries(sidecars),
      values: this.#service.valuesOf(launch),
    };
  }

  #view<View extends ViewOfRun>(view: View): View {
    const { config, state, hosts, addresses } = view;
    const scoped = defined({ state: this.#state(state), hosts: hosts && this.#only(hosts), addresses: addresses && this.#only(addresses) });
    return { ...view, ...scoped, nodes: this.#service.nodes, config: this.#service.settingsOf(config) };
  }

  #probe(probe: Probe): Probe {
    if (typeof probe !== 'function') return probe;
    const { name, program } = this.#service;
    return (node) => {
      const main = node.programs[name];
      return probe({
        ...node,
        programs: { ...node.programs, ...(main && { [program]: main }) },
        ...defined({ state: this.#state(node.state) }),
      });
    };
  }

  #state(state: RunState | undefined): RunState | undefined {
    if (state === undefined) return undefined;
    state[this.#service.name] ??= {};
    return state[this.#service.name] as RunState;
  }

  #only(byNode: Addresses): Addresses {
    return Object.fromEntries(Object.entries(byNode).filter(([node]) => this.#service.nodes.includes(node)));
  }
}

type Addresses = Readonly<Record<NodeId, string>>;

/** What a launch, a running cluster and the context of a client have in common. */
interface ViewOfRun {
  readonly config: JsonObject;
  readonly state?: RunState;
  readonly hosts?: Addresses;
  readonly addresses?: Addresses;
}
