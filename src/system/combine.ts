/** What holds for a whole system, made of what its services say. Each service is asked only about its nodes. */
import {
  type Client,
  type ClientContext,
  defined,
  getOrInsert,
  isTolerated,
  type Json,
  leadingService,
  type NodeId,
  type ResolvedService,
  type ResolvedSystem,
  type SystemCatalog,
  type SystemIdentity,
  serviceOf,
  targetRoles,
  whoServesWith,
} from '../core/index.ts';

type Services = ResolvedSystem['services'];

export function combine({ name, description, config }: SystemIdentity, services: Services, catalog: SystemCatalog): ResolvedSystem {
  const groups = services[0].layout === undefined ? services[0] : groupsOfAll(services);
  return { ...groups, name, description, config, services, catalog };
}

function groupsOfAll(services: Services): Pick<ResolvedSystem, 'nodes' | 'clients' | 'probes' | 'promises' | 'observation'> {
  const lasting = services.filter(({ layout }) => layout?.runs !== 'job');
  const main = services.find(({ layout }) => layout?.takesClients) ?? services[0];
  const leading = services.find(({ name }) => name === leadingService({ services: services.flatMap(({ layout }) => layout ?? []) })?.name);
  const first = <Value>(of: (service: ResolvedService) => Value | undefined): Value | undefined =>
    services.map(of).find((value) => value !== undefined);
  return {
    nodes: defined({
      ports: first(({ nodes }) => nodes.ports),
      image: first(({ nodes }) => nodes.image),
      fileSystem: first(({ nodes }) => nodes.fileSystem),
      version: first(({ nodes }) => nodes.version),
      readyTimeout: Math.max(0, ...services.map(({ nodes }) => Number(nodes.readyTimeout ?? 0))) || undefined,
      publicEnv: services.flatMap(({ nodes }) => nodes.publicEnv ?? []),
    }),
    clients: {
      ...main.clients,
      client: (context) => clientOfAll(services, context),
      errors: Object.assign({}, ...services.map(({ clients }) => clients.errors)),
    },
    probes: {
      converged: (bodies) => byService(lasting, bodies).every(([{ probes }, own]) => probes.converged(own)),
      describeApart(bodies) {
        const [service, own] = byService(lasting, bodies).find(([{ probes }, each]) => !probes.converged(each)) ?? [];
        const statuses = [...(own ?? [])].map(([node, body]) => `${node}: ${JSON.stringify(body)}`).join(', ');
        return service && own && `in ${service.name}, ${service.probes.describeApart?.(own) ?? `the statuses differ (${statuses})`}`;
      },
    },
    promises: {
      ...main.promises,
      ...defined({ timing: leading?.promises.timing }),
      tolerates: (kind, settings) => lasting.every((service) => isTolerated(service, kind, settings)),
      whoServes({ nodes, up, cuts }, settings = {}) {
        const groups = lasting.map((service) => {
          const has = (node: string): boolean => service.layout?.nodes.includes(node) === true;
          const view = { nodes: nodes.filter(has), up: up.filter(has), cuts: cuts.filter(({ from, to }) => has(from) || has(to)) };
          return whoServesWith(service, settings)(view)[0];
        });
        return groups.includes(undefined) ? [] : [groups.flatMap((group) => group ?? [])];
      },
    },
    observation: {
      traced: false,
      describeFrame: () => undefined,
      ...defined({ epochName: leading?.observation.epochName }),
      roles: lasting.flatMap(targetsOf),
      sometimes: services.flatMap(({ observation }) => observation.sometimes ?? []),
    },
  };
}

/** The names by which faults target a service: `db` for all its nodes, and `db.leader` for a role among them. */
function targetsOf({ name, layout, observation }: ResolvedService): string[] {
  const roles = targetRoles.filter((role) => layout?.hasLeader === true || !/^(?:leader|follower)/.test(role));
  return [name, ...[...roles, ...(observation.roles ?? [])].map((role) => `${name}.${role}`)];
}

function byService(services: readonly ResolvedService[], bodies: ReadonlyMap<NodeId, Json>): [ResolvedService, Map<NodeId, Json>][] {
  return services
    .map((service): [ResolvedService, Map<NodeId, Json>] => [
      service,
      new Map([...bodies].filter(([node]) => service.layout?.nodes.includes(node))),
    ])
    .filter(([, own]) => own.size > 0);
}

/** Each attempt goes to the client of its node's service. */
function clientOfAll(services: Services, context: ClientContext): Client {
  const opened = new Map<ResolvedService, Client>();
  let current: Client | undefined;
  return {
    attempt(node, ...rest) {
      const service = serviceOf({ services }, node);
      current = getOrInsert(opened, service, () => service.clients.client(context));
      current.attempt(node, ...rest);
    },
    abandon: () => current?.abandon(),
    close() {
      for (const client of opened.values()) client.close();
    },
  };
}
