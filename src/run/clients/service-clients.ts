/** The clients of the services, as one client thread uses them. */
import {
  type Client,
  type ClientContext,
  type ErrorMeaning,
  getOrInsert,
  operationErrors,
  type ResolvedService,
  type ResolvedSystem,
  serviceOf,
  servicesWithClients,
} from '../../core/index.ts';

/** Each attempt goes to the client of its node's service. Among several services, a client is opened when it is first needed. */
export function openClient(system: ResolvedSystem, context: ClientContext): Client {
  if (system.services.length === 1) return system.services[0].clients.client(context);
  const opened = new Map<ResolvedService, Client>();
  const clientOf = (service: ResolvedService): Client => getOrInsert(opened, service, () => service.clients.client(context));
  // A client program starts with its first client, and must be ready before the load. Only actions go to several services.
  const [only, ...others] = servicesWithClients(system);
  if (context.openProgram !== undefined && only !== undefined && others.length === 0) clientOf(only);
  let current: Client | undefined;
  return {
    attempt(node, ...rest) {
      current = clientOf(serviceOf(system, node));
      current.attempt(node, ...rest);
    },
    abandon: () => current?.abandon(),
    close() {
      for (const client of opened.values()) client.close();
    },
  };
}

export interface ClientRules {
  /** Whether the system applies an operation once, so that an attempt that may have had an effect can be repeated. */
  readonly appliesOnce: boolean;
  readonly singleAttempt?: boolean;
  /** The meaning of each error code. */
  readonly errors: Readonly<Record<string, ErrorMeaning>>;
}

/** What the service that gets the workload says. Only actions go to several services, and those all have the same client. */
export function clientRulesOf(system: ResolvedSystem): ClientRules {
  const { appliesOnce = false, singleAttempt = false, errors } = servicesWithClients(system)[0]?.clients ?? {};
  return { appliesOnce, singleAttempt, errors: { ...operationErrors, ...errors } };
}
