/** Turns the flat description of a system into what the harness uses, and guards the functions of a user's module. */
import {
  type FaultlineError,
  type FieldGroups,
  majority,
  type ResolvedService,
  type ResolvedSystem,
  type ServicePlan,
  type System,
} from '../core/index.ts';
import { combine } from './combine.ts';
import type { System as PublicSystem } from './deprecated.ts';
import { fieldGroups, fields } from './fields.ts';
import { Guard } from './module-failure.ts';

type Failed = (error: FaultlineError) => void;

/** `from`: the module of a user's system. Its functions then throw errors that name it, if they fail while a plan is made. */
export function resolveSystem(system: System, from?: string): ResolvedSystem {
  const checked = from === undefined ? system : withCheckedAnswers(system, from);
  return combine(groupOf(checked, 'identity'), [groupsOf(checked)], groupOf(checked, 'catalog'));
}

/** `services`: each as a complete system, with its place among the others. `whole`: the name, the settings and the catalog. */
export function resolveServices(
  whole: System,
  services: readonly (System & { readonly layout: ServicePlan })[],
  from: string,
): ResolvedSystem {
  const resolved = services.map((service) => ({ ...groupsOf(withCheckedAnswers(service, from)), layout: service.layout }));
  return combine(
    groupOf(whole, 'identity'),
    resolved as unknown as ResolvedSystem['services'],
    groupOf(withCheckedAnswers(whole, from), 'catalog'),
  );
}

/** `guardSystem` for a resolved system. */
export function guardResolved(system: ResolvedSystem, from: string, failed: Failed): ResolvedSystem {
  const guarded = (flat: object): System => guardFields(flat as System, new Guard(from, failed), true);
  return {
    ...mapServices(system, ({ name, nodes, clients, probes, promises, observation }) =>
      groupsOf(guarded({ name, ...nodes, ...clients, ...probes, ...promises, ...observation })),
    ),
    catalog: guarded(system.catalog),
  };
}

/** The same system with some groups of each service replaced. */
export function mapServices(system: ResolvedSystem, change: (service: ResolvedService) => Partial<ResolvedService>): ResolvedSystem {
  const [first, ...others] = system.services;
  const changed = (service: ResolvedService): ResolvedService => ({ ...service, ...change(service) });
  return combine(system, [changed(first), ...others.map(changed)], system.catalog);
}

/**
 * Guards a user's system during one run. If a function of it throws or returns an invalid value, the error is reported to `failed` with the
 * names of the module and the function, and has no other effect: a mistake in the description is never a violation of the system. `launch`
 * and `simulate` throw the error instead, because a node cannot start without them.
 */
export function guardSystem(system: System, from: string, failed: Failed): PublicSystem;
export function guardSystem(system: System, from: string, failed: Failed): System {
  return guardFields(system, new Guard(from, failed), true);
}

/**
 * A user's system whose functions either return a valid answer or throw an error that names the module and the function. This covers the
 * functions that are called before a run and by checkers; `guardSystem` covers those that are called during a run.
 */
export function withCheckedAnswers(system: System, from: string): System {
  return guardFields(system, new Guard(from), false);
}

function guardFields(system: System, guard: Guard, isRun: boolean): System {
  const guarded = [...fields].flatMap(([name, field]) => {
    const value = fieldOf(system, name);
    const isGuarded = value !== undefined && value !== majority && (isRun || field.isUsedForPlans === true);
    return isGuarded && field.guard !== undefined ? [[name, field.guard(value, guard, name, system)]] : [];
  });
  return { ...system, ...Object.fromEntries(guarded) };
}

function groupsOf(system: System): ResolvedService {
  return {
    name: system.name,
    nodes: groupOf(system, 'nodes'),
    clients: groupOf(system, 'clients'),
    probes: groupOf(system, 'probes'),
    promises: groupOf(system, 'promises'),
    observation: groupOf(system, 'observation'),
  };
}

function groupOf<Group extends keyof FieldGroups>(system: System, group: Group): FieldGroups[Group] {
  const entries = Object.keys(fieldGroups[group]).map((name) => [name, fieldOf(system, name)]);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

/** A method keeps its `this`. `majority` stays itself, so that messages can name it. */
function fieldOf(system: System, name: string): unknown {
  const value: unknown = system[name as keyof System];
  return typeof value === 'function' && value !== majority ? value.bind(system) : value;
}
