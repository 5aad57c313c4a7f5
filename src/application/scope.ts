/** The functions of a service see only its nodes, its settings and its state, as if it were the whole system. */
import {
  defined,
  type JsonObject,
  type NodeId,
  type NodeLaunch,
  type Probe,
  type RunState,
  type ServiceFault,
  type ServicePlan,
  type System,
} from '../core/index.ts';
import type { ServiceLaunch } from '../system/index.ts';

export class Scope {
  readonly #layout: ServicePlan;
  readonly #settings: (ofRun: JsonObject) => JsonObject;
  readonly #valuesOf: (launch: NodeLaunch) => ServiceLaunch['values'];

  constructor(layout: ServicePlan, settings: (ofRun: JsonObject) => JsonObject, valuesOf: (launch: NodeLaunch) => ServiceLaunch['values']) {
    this.#layout = layout;
    this.#settings = settings;
    this.#valuesOf = valuesOf;
  }

  fields(system: System): System {
    const { launch, setUp, bootstrap, client, status, ready, whoServes, tolerates } = system;
    const asking = <Answer>(ask: ((settings: JsonObject) => Answer) | undefined) =>
      ask && ((settings: JsonObject) => ask(this.#settings(settings)));
    const scoped: Partial<System> = defined({
      launch: (given: NodeLaunch) => launch(this.#launch(given)),
      setUp: setUp && ((...[given, cluster]: Parameters<typeof setUp>) => setUp(this.#launch(given), this.#view(cluster))),
      bootstrap: bootstrap && ((...[cluster]: Parameters<typeof bootstrap>) => bootstrap(this.#view(cluster))),
      client: (...[context]: Parameters<typeof client>) => client(this.#view(context)),
      status: this.#probe(status),
      ready: ready && this.#probe(ready),
      whoServes: whoServes && ((...[view, settings = {}]: Parameters<typeof whoServes>) => whoServes(view, this.#settings(settings))),
      tolerates: tolerates && ((kind: string, settings: JsonObject) => tolerates(kind, this.#settings(settings))),
      timing: asking(system.timing),
      version: asking(system.version),
      consistency: asking(system.consistency),
      queue: asking(system.queue),
    });
    return { ...system, ...scoped };
  }

  /** The faults of a shipped system that make sense with this many nodes, named after the service: `db-failover`. */
  faults(faults: System['faults'] = {}): [string, ServiceFault][] {
    const { name, nodes } = this.#layout;
    const scoped = <Request extends ServiceFault['begin']>(request: Request): Request => {
      if (typeof request === 'function') return this.#probe(request) as Request;
      return 'control' in request ? { ...request, control: (cluster) => request.control(this.#view(cluster)) } : request;
    };
    return Object.entries(faults)
      .filter(
        ([, { begin, liarsMax, minNodes = 2 }]) =>
          !('restartWith' in begin) && liarsMax === undefined && nodes.length >= Math.max(2, minNodes),
      )
      .map(([kind, { begin, end, target = 'one', ...fault }]) => [
        `${name}-${kind}`,
        { ...fault, begin: scoped(begin), ...(end && { end: scoped(end) }), target: `${name}.${this.#layout.hasLeader ? target : 'one'}` },
      ]);
  }

  #launch(launch: NodeLaunch): ServiceLaunch {
    const sidecars = Object.entries(launch.sidecars).map(([name, each]) => [name, { ...each, addresses: this.#only(each.addresses) }]);
    return {
      ...this.#view(launch),
      peers: this.#only(launch.peers),
      sidecars: Object.fromEntries(sidecars),
      values: this.#valuesOf(launch),
    };
  }

  #view<
    View extends { readonly config: JsonObject; readonly state?: RunState; readonly hosts?: Addresses; readonly addresses?: Addresses },
  >(view: View): View {
    const { config, state, hosts, addresses } = view;
    const scoped = defined({ state: this.#state(state), hosts: hosts && this.#only(hosts), addresses: addresses && this.#only(addresses) });
    return { ...view, ...scoped, nodes: this.#layout.nodes, config: this.#settings(config) };
  }

  #probe(probe: Probe): Probe {
    return typeof probe === 'function' ? (node) => probe({ ...node, ...defined({ state: this.#state(node.state) }) }) : probe;
  }

  #state(state: RunState | undefined): RunState | undefined {
    if (state === undefined) return undefined;
    state[this.#layout.name] ??= {};
    return state[this.#layout.name] as RunState;
  }

  #only(byNode: Addresses): Addresses {
    return Object.fromEntries(Object.entries(byNode).filter(([node]) => this.#layout.nodes.includes(node)));
  }
}

type Addresses = Readonly<Record<NodeId, string>>;
