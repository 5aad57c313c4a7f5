/** The services of an application: the fields of each, and its place among the others. */
import { defined, type ServiceLayout, type System, targetRoles } from '../core/index.ts';
import { readCredentials } from '../network/index.ts';
import type { Path } from '../suite/index.ts';
import type { ApplicationDefinition, ServiceDefinition } from '../system/index.ts';
import { hasPort, type NeededService, type Place, placeholderValues, serviceUrl } from './addresses.ts';
import { callErrors } from './calls.ts';
import { type Calls, createClient } from './client.ts';
import { driverOf } from './database.ts';
import { filePathsOf } from './files.ts';
import type { MistakeAt } from './mistakes.ts';
import { Scope } from './scope.ts';
import { buildSystemFields } from './service-fields.ts';
import type { Target } from './sessions.ts';
import { composedMounts } from './shared-disks.ts';
import { settingsLike } from './spellings.ts';
import { parseInvariants } from './workload.ts';

export interface Service {
  readonly fields: System;
  readonly layout: ServiceLayout;
}

/** Adds the defaults to the fields of a service. `path`: where the description has them, for a message about a mistake. */
type Complete = (fields: object, path: Path) => System;

export function buildServices(definition: ApplicationDefinition, place: Place, complete: Complete, mistakeAt: MistakeAt): Service[] {
  const { actions } = definition;
  const targets = new Map<string, Target>();
  const calls = actions && { actions, invariants: parseInvariants(definition), targets, mistakeAt };
  return inOrderOfNeeds(definition.services).map(([name, service]) => {
    const own = complete({ ...buildSystemFields(name, service, place), name }, ['services', name]);
    const nodes = nameReplicas(name, service);
    const layout = layoutOf(name, service, own, definition);
    const needed = neededBy(service, definition, place);
    const used = place.shipped.get(service.use ?? '');
    const scope = new Scope({
      name,
      nodes,
      hasLeader: layout.hasLeader,
      program: service.use ?? name,
      settingsOf: (ofRun) => ({ ...(used?.config ?? ofRun), ...settingsLike(used?.config ?? {}, service.config ?? {}) }),
      valuesOf: (launch) => ({ ...placeholderValues(launch, nodes, needed), ...filePathsOf(service, launch.dataFolder) }),
    });
    const scoped = scope.fields(own);
    // A shipped system has the faults for its sidecars already.
    const faults = scope.faults({ ...used?.catalog.faults, ...((used === undefined || 'faults' in service) && own.faults) });
    targets.set(name, buildCallTarget(service, scoped, nodes, place));
    return { fields: { ...scoped, ...(calls && callingFields(calls)), faults }, layout };
  });
}

/**
 * Each service comes after those that it needs, and otherwise in the order of the names. The order in the description is dropped here, so it
 * changes neither a plan nor a verdict.
 */
function inOrderOfNeeds(services: ApplicationDefinition['services']): [string, ServiceDefinition][] {
  const ordered = new Map<string, ServiceDefinition>();
  const add = (name: string): void => {
    const service = services[name];
    if (service === undefined || ordered.has(name)) return;
    for (const need of service.needs?.toSorted() ?? []) add(need);
    ordered.set(name, service);
  };
  for (const name of Object.keys(services).sort()) add(name);
  return [...ordered];
}

function nameReplicas(name: string, { replicas = 1 }: ServiceDefinition): string[] {
  return Array.from({ length: replicas }, (_, i) => `${name}-${i + 1}`);
}

function layoutOf(name: string, service: ServiceDefinition, fields: System, { actions }: ApplicationDefinition): ServiceLayout {
  const { needs = [], job = false, clients = service.client !== undefined, isDiskless, variables } = service;
  const hasLeader = fields.readStatus !== undefined || (fields.traced && fields.observe !== undefined);
  const roles = [...targetRoles.filter((role) => hasLeader || !/^(?:leader|follower)/.test(role)), ...(fields.roles ?? [])];
  return {
    nodes: nameReplicas(name, service),
    needs: [...needs],
    runs: job ? 'job' : hasPort(service) ? 'server' : 'worker',
    takesClients: actions === undefined ? clients : Object.values(actions).some((action) => action.service === name),
    hasLeader,
    ...defined({
      life: service.life,
      naming: service.naming,
      healthTimeoutMs: service.healthTimeoutMs,
      isDiskless,
      variables: variables?.length === 0 ? undefined : variables,
    }),
    sharedDisks: composedMounts(service).flatMap(({ disk }) => disk?.node ?? []),
    // Placeholders give a node the addresses of all three.
    dialledPorts: ['peer', 'client', 'status'],
    targets: job ? [] : [name, ...roles.map((role) => `${name}.${role}`)],
  };
}

/** The services whose addresses this one gets. A job that it needs has ended by then. */
function neededBy({ needs = [] }: ServiceDefinition, { services }: ApplicationDefinition, { shipped }: Place): NeededService[] {
  return needs.flatMap((name) => {
    const service = services[name];
    if (service === undefined || service.job === true) return [];
    return { name, nodes: nameReplicas(name, service), urlAt: (address: string) => serviceUrl(service, shipped, address) };
  });
}

function buildCallTarget(service: ServiceDefinition, fields: System, nodes: readonly string[], { folder, shipped }: Place): Target {
  return {
    folder,
    nodes,
    login: service.login,
    headers: service.headers ?? {},
    driver: driverOf(service, shipped),
    urlAt: (address) => serviceUrl(service, shipped, address),
    credentialsFor: ({ config }) => readCredentials(fields.access?.(config) ?? {}),
  };
}

/** If the system has actions, the client of each service carries out those and the queries, in place of any client of its own. */
function callingFields(calls: Calls): Partial<System> {
  return {
    client: (context) => createClient(calls, context),
    errors: callErrors,
    appliesOnce: false,
    singleAttempt: false,
    transport: 'stream',
  };
}
