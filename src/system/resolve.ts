/** Turns the flat description of a system into what the harness uses, and guards the functions of a user's module. */
import {
  type FaultlineError,
  type FieldGroups,
  majority,
  type ResolvedService,
  type ResolvedSystem,
  type ServiceLayout,
  type System,
} from '../core/index.ts';
import { fieldGroups, fields } from './fields.ts';
import { Guard } from './module-failure.ts';
import type { TypeErrors } from './type-errors.ts';

export { checkFields, checkSystem, completeFields, completeSystem } from './define-system.ts';
/** @internal Left out of the declarations, because its type needs Zod, which users do not install. */
export { fields, type YamlForm } from './fields.ts';
export { guardWorkload } from './guard-workload.ts';
export { FunctionFailure, Guard, mistakeIn, whereOf, withThrown } from './module-failure.ts';
export { slowOpenWarning } from './opening.ts';
export { type Reading, type RunMoment, TypeErrors } from './type-errors.ts';
export { frozen, isJson, isThenable, shown } from './values.ts';

type Failed = (error: FaultlineError) => void;

/**
 * A flat description is one service, whose nodes a suite chooses. `from`: the module of a user's system. Its functions then throw errors
 * that name it, if they fail while a plan is made.
 */
export function resolveSystem(system: System, from?: string): ResolvedSystem {
  const { roles: targets = [] } = system;
  const layout: ServiceLayout = { needs: [], runs: 'server', takesClients: true, hasLeader: true, dialledPorts: ['peer'], targets };
  return { ...resolveRun(system, from), services: [resolveService(system, layout, from)] };
}

/** The fields that apply to the whole run. */
export function resolveRun(fields: Partial<System>, from?: string): Omit<ResolvedSystem, 'services'> {
  const checked = from === undefined ? fields : guardFields(fields, new Guard(from), false);
  return { ...pickFieldGroup(checked, 'identity'), catalog: pickFieldGroup(checked, 'catalog') };
}

/** The fields that apply to one service. */
export function resolveService(fields: Partial<System>, layout: ServiceLayout, from?: string): ResolvedService {
  return { ...groupSystemFields(from === undefined ? fields : guardFields(fields, new Guard(from), false)), layout };
}

/**
 * Guards a user's system during one run. If a function of it throws or returns an invalid value, the error is reported to `failed` with the
 * names of the module and the function, and has no other effect: a mistake in the description is never a violation of the system. `launch`
 * and `simulate` throw the error instead, because a node cannot start without them.
 */
export function guardResolved(system: ResolvedSystem, from: string, failed: Failed, typeErrors: TypeErrors): ResolvedSystem {
  const guarded = <Fields extends Partial<System>>(flat: Fields): Fields => guardFields(flat, new Guard(from, failed, typeErrors), true);
  return {
    ...mapServices(system, ({ name, nodes, clients, probes, promises, observation }) =>
      groupSystemFields(guarded({ name, ...nodes, ...clients, ...probes, ...promises, ...observation })),
    ),
    catalog: guarded(system.catalog),
  };
}

/** The same system with some groups of each service replaced. */
export function mapServices(system: ResolvedSystem, change: (service: ResolvedService) => Partial<ResolvedService>): ResolvedSystem {
  const [first, ...others] = system.services;
  const changed = (service: ResolvedService): ResolvedService => ({ ...service, ...change(service) });
  return { ...system, services: [changed(first), ...others.map(changed)] };
}

/** Guards the functions that are used for plans and by checkers, and with `isRun` also those that only a run calls. */
export function guardFields<Fields extends Partial<System>>(system: Fields, guard: Guard, isRun: boolean): Fields {
  const guarded = [...fields].flatMap(([name, field]) => {
    const value = boundField(system, name);
    const isGuarded = value !== undefined && value !== majority && (isRun || field.isUsedForPlans === true);
    return isGuarded && field.guard !== undefined ? [[name, field.guard(value, guard, name, system)]] : [];
  });
  return { ...system, ...Object.fromEntries(guarded) };
}

function groupSystemFields(system: Partial<System>): Omit<ResolvedService, 'layout'> {
  return {
    name: pickFieldGroup(system, 'identity').name,
    nodes: pickFieldGroup(system, 'nodes'),
    clients: pickFieldGroup(system, 'clients'),
    probes: pickFieldGroup(system, 'probes'),
    promises: pickFieldGroup(system, 'promises'),
    observation: pickFieldGroup(system, 'observation'),
  };
}

function pickFieldGroup<Group extends keyof FieldGroups>(system: Partial<System>, group: Group): FieldGroups[Group] {
  const entries = Object.keys(fieldGroups[group]).map((name) => [name, boundField(system, name)]);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

/** A method keeps its `this`. `majority` stays itself, so that messages can name it. */
function boundField(system: Partial<System>, name: string): unknown {
  const value: unknown = system[name as keyof System];
  return typeof value === 'function' && value !== majority ? value.bind(system) : value;
}
