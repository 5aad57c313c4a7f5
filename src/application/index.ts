/** A system with services, from a YAML file or a module: checks its description, and turns it into the services of a `ResolvedSystem`. */

import { dirname, resolve } from 'node:path';
import { defined, type NodeLaunch, type ResolvedSystem, type ServicePlan, type System, type Systems } from '../core/index.ts';
import type { Path } from '../suite/index.ts';
import {
  type ApplicationDefinition,
  checkDefinition,
  completeSystem,
  type ServiceDefinition,
  type SystemDefinition,
} from '../system/index.ts';
import { resolveServices } from '../system/resolve.ts';
import { Check } from './check.ts';
import { callErrors, createClient } from './client.ts';
import { withCompose } from './from-compose.ts';
import { withImages } from './images.ts';
import { Scope } from './scope.ts';
import { driverOf, fieldsOf, hasPort, type Place, urlOf, valuesOf } from './services.ts';
import { type ApplicationSource } from './source.ts';
import { actionsWorkload, invariantsOf } from './workload.ts';

export { serviceNameOf } from './from-compose.ts';
export { applicationJsonSchema, exportedApplication, readApplication } from './source.ts';

export interface Application {
  readonly system: ResolvedSystem;
  /** The fields of each service, made of the module's export as a simulated process has loaded it. Default: of the same description. */
  define(exported: unknown): (service: string) => Partial<System>;
}

/** Throws bad input for a mistake in the description. `shipped`: the systems that it may `use`. */
export async function resolveApplication(source: ApplicationSource, from: string, shipped: Systems): Promise<Application> {
  const place = { folder: dirname(resolve(from)), shipped };
  const described = withCompose(source, place.folder);
  source.refuse(new Check(described, place.folder, shipped).problems);
  const definition = await withImages(described, place.folder, source.refuse);
  const complete = (fields: object, path: Path): System => {
    source.refuse(checkDefinition({ client: noClient, ...fields }).map((message) => ({ code: 'bad-value', path, message })));
    return completeSystem({ client: noClient, ...fields } as unknown as SystemDefinition);
  };
  const services = servicesOf(definition, place, complete);
  const { services: byName, actions, invariants, ...others } = definition;
  const { use } = byName[services.find(({ layout }) => layout.takesClients)?.name ?? ''] ?? {};
  const { workloads, defaultWorkload, otherWorkloads, onlyWorkloads, operations } =
    (use === undefined ? undefined : shipped.get(use)?.catalog) ?? {};
  const whole = complete({ description: `${definition.name}, a system with services.`, launch: noClient, ...others }, []);
  const workload = actions && actionsWorkload(actions, invariantsOf(definition));
  const catalog =
    workload === undefined
      ? { ...defined({ workloads, defaultWorkload, otherWorkloads, onlyWorkloads, operations }), ...whole }
      : { ...whole, workloads: [workload], onlyWorkloads: [workload.name] };
  const faults = Object.assign({}, ...services.map((service) => service.faults), whole.faults);
  return {
    system: resolveServices({ ...catalog, faults }, services, from),
    define(exported) {
      const again =
        exported === undefined
          ? services
          : servicesOf(exported as ApplicationDefinition, place, (fields) =>
              completeSystem({ client: noClient, ...fields } as unknown as SystemDefinition),
            );
      return (name) => again.find((service) => service.name === name) ?? {};
    },
  };
}

function noClient(): never {
  throw new Error('expected a service that takes clients');
}

/** Each service comes after those that it needs. */
function servicesOf(
  definition: ApplicationDefinition,
  place: Place,
  complete: (fields: object, path: Path) => System,
): (System & { readonly layout: ServicePlan })[] {
  const { services, actions } = definition;
  const invariants = invariantsOf(definition);
  const made = new Map<string, System & { readonly layout: ServicePlan }>();
  const make = (name: string): ServicePlan => {
    const service: ServiceDefinition = services[name] ?? {};
    const { use, config = {}, replicas = 1, needs = [], job, clients = service.client !== undefined } = service;
    const needed = needs.map((need) => made.get(need)?.layout ?? make(need)).filter(({ runs }) => runs !== 'job');
    const system = complete({ ...fieldsOf(name, service, place), name }, ['services', name]);
    const layout: ServicePlan = {
      name,
      nodes: Array.from({ length: replicas }, (_, i) => `${name}-${i + 1}`),
      needs: [...needs],
      runs: job === true ? 'job' : hasPort(service) ? 'server' : 'worker',
      takesClients: actions === undefined ? clients : Object.values(actions).some((action) => action.service === name),
      hasLeader: system.readStatus !== undefined,
      ...defined({ isDiskless: service.isDiskless, variables: service.variables?.length ? service.variables : undefined }),
    };
    const used = use === undefined ? undefined : place.shipped.get(use);
    const urls = needed.map((need) => [need, (address: string) => urlOf(services[need.name] ?? {}, place.shipped, address)] as const);
    const scope = new Scope(
      layout,
      (ofRun) => ({ ...(used?.config ?? ofRun), ...config }),
      (launch: NodeLaunch) => valuesOf(launch, layout, urls),
    );
    const how = {
      folder: place.folder,
      driver: driverOf(service, place.shipped),
      urlAt: (address: string) => urlOf(service, place.shipped, address),
    };
    const calls: Partial<System> =
      actions === undefined
        ? {}
        : {
            client: (context) => createClient({ ...how, context }, actions, invariants),
            errors: callErrors,
            appliesOnce: false,
            singleAttempt: false,
            transport: 'stream',
          };
    made.set(name, { ...scope.fields(system), ...calls, faults: Object.fromEntries(scope.faults(used?.catalog.faults)), layout });
    return layout;
  };
  for (const name of Object.keys(services)) if (!made.has(name)) make(name);
  return [...made.values()];
}
