/**
 * A system that is described as services, in a YAML file or a module. This module checks the description, completes it with a Compose file
 * and with what images say, and turns it into a `ResolvedSystem`. Its actions and queries become one workload.
 */
import { dirname, resolve } from 'node:path';
import { defined, type ResolvedSystem, type System, type Systems } from '../core/index.ts';
import type { Path } from '../suite/index.ts';
import type { ApplicationDefinition } from '../system/index.ts';
import { checkFields, completeFields, resolveRun, resolveService } from '../system/resolve.ts';
import { Check } from './check.ts';
import { refusingInTemplates, withFiles } from './files.ts';
import { withCompose } from './from-compose.ts';
import { withImages } from './images.ts';
import { mistakesOf } from './mistakes.ts';
import { runFieldsOf } from './run-fields.ts';
import { buildServices } from './services.ts';
import type { ApplicationSource } from './source.ts';
import { actionsWorkload, parseInvariants } from './workload.ts';

export { serviceNameOf } from './from-compose.ts';
export { applicationJsonSchema } from './schema.ts';
export { exportedApplication, readApplication } from './source.ts';

export interface Application {
  readonly system: ResolvedSystem;
  /**
   * The fields of each service, for a simulation. `exported`: the module's default export, as the simulated process has loaded it again.
   * It is undefined for a YAML file.
   */
  define(exported: unknown): (service: string) => Partial<System>;
}

/** Throws bad input for a mistake in the description. `shipped`: the systems that it may `use`. */
export async function resolveApplication(source: ApplicationSource, from: string, shipped: Systems): Promise<Application> {
  const place = { folder: dirname(resolve(from)), shipped };
  const given = withCompose(source, place.folder, place.shipped);
  const described = withFiles(given, place.folder, source.refuse);
  refusingInTemplates(given, place.folder, source.refuse)(new Check(described, place.folder, shipped).problems);
  const definition = await withImages(described, place.folder, source.refuse);
  const checkAndComplete = (fields: object, path: Path): System => {
    source.refuse(checkFields(fields).map((message) => ({ code: 'bad-value', path, message })));
    return completeFields(fields);
  };
  const services = buildServices(definition, place, checkAndComplete, mistakesOf(source));
  const [first, ...others] = services.map(({ fields, layout }) => resolveService(fields, layout, from));
  if (first === undefined) throw new Error('expected the check to refuse a system without services');
  const ofRun = checkAndComplete(runFieldsOf(definition, from, source.refuse), []);
  const faults = Object.assign({}, ...services.map(({ fields }) => fields.faults), ofRun.faults);
  return {
    system: { ...resolveRun({ ...withWorkloads(ofRun, definition, shipped), faults }, from), services: [first, ...others] },
    define(exported) {
      const again = exported === undefined ? undefined : withFiles(exported as ApplicationDefinition, place.folder, source.refuse);
      const simulated = again === undefined ? services : buildServices(again, place, completeFields, mistakesOf(source));
      return (name) => simulated.find(({ fields }) => fields.name === name)?.fields ?? {};
    },
  };
}

/** Actions are the only workload of their system. Without them, the shipped system that takes the clients brings its workloads. */
function withWorkloads(ofRun: System, definition: ApplicationDefinition, shipped: Systems): System {
  if (definition.actions !== undefined) {
    const workload = actionsWorkload(definition.actions, parseInvariants(definition));
    return { ...ofRun, workloads: [workload], onlyWorkloads: [workload.name] };
  }
  const use = Object.values(definition.services).find(({ clients, client }) => clients ?? client !== undefined)?.use;
  const { workloads, defaultWorkload, otherWorkloads, onlyWorkloads, operations } = shipped.get(use ?? '')?.catalog ?? {};
  return { ...defined({ workloads, defaultWorkload, otherWorkloads, onlyWorkloads, operations }), ...ofRun };
}
