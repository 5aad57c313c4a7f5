/** The faults that the user's options allow, turned towards a service. Scenarios inject no others. */
import {
  type FaultGoal,
  type FaultSpec,
  faultKindOf,
  faultNamesOf,
  getOrInsert,
  type KindGoal,
  type Plan,
  possibleFaults,
  pursuesGoals,
  type RandomFault,
  randomFaultsWith,
  type ServicePlan,
} from '../core/index.ts';
import type { RunView } from './run-view.ts';

/** These kinds have goals even if the options leave them out, so that a pass can say so. */
const usualKinds = ['kill', 'pause', 'partition', 'reset'];
const rolesOfOneNode: readonly string[] = ['one', 'leader', 'follower', 'minority'];

/** A random fault that the user has named, like `kill-leader`. */
export interface AllowedFault extends RandomFault {
  readonly name: string;
  readonly kind: string;
}

const allowedByPlan = new WeakMap<Plan, readonly AllowedFault[]>();

export function allowedFaults({ plan, system }: RunView): readonly AllowedFault[] {
  const known = randomFaultsWith(system.catalog.faults);
  const named = (name: string): AllowedFault[] => {
    const fault = known.get(name);
    if (fault === undefined) return [];
    const { kind } = fault.draw(plan.seed, name, plan.system.nodes, false);
    return [{ ...fault, name, kind }];
  };
  return getOrInsert(allowedByPlan, plan, () => (plan.aims?.randomFaults ?? []).flatMap(named));
}

function isAllowed(kind: string, view: RunView): boolean {
  return allowedFaults(view).some((fault) => fault.kind === kind);
}

/** The names and the kinds of all faults that scenarios may inject: the chosen ones, and those that the plan adds for them. */
export function allowedNames(view: RunView): ReadonlySet<string> {
  const { plan } = view;
  const kinds = [...allowedFaults(view), ...possibleFaults({ ...plan, faults: [] })].map(({ kind }) => kind);
  return new Set([...faultNamesOf(plan.aims), ...kinds]);
}

/** Only some nodes may ever lose a disk or be Byzantine, and the seed has drawn which. */
export function hasFixedNodes(kind: string, { system }: RunView): boolean {
  const { faults } = system.catalog;
  return faultKindOf(kind, faults)?.damagesDisk === true || faults?.[kind]?.liarsMax !== undefined;
}

/** The kinds that have goals in this run, in the order of the verdict. */
export function kindsWithGoals(view: RunView): string[] {
  const { faults, aims } = view.decided();
  // Any other kind that the run has added serves a scenario, which has its own goal.
  const ofScenarios = new Set(aims?.scenarioFaults === undefined ? [] : aims.added);
  const steps = faults.filter(({ id }) => !ofScenarios.has(id));
  const others = [...allowedFaults(view), ...steps].map(({ kind }) => kind);
  // A scenario of disks that runs alone needs a kind to use, or to ask for.
  if (aims?.kind === 'sequence') others.push('power-cut');
  return [...new Set([...usualKinds, ...others])];
}

export function declaredGoals<Of extends FaultGoal['of']>(of: Of, view: RunView): KindGoal<Of>[] {
  const { faults } = view.system.catalog;
  const isWanted = (declared: FaultGoal): declared is KindGoal<Of>['declared'] => declared.of === of;
  return kindsWithGoals(view).flatMap((kind) => {
    const description = faultKindOf(kind, faults);
    const isPursued = pursuesGoals(view.plan) && isAllowed(kind, view) && !hasFixedNodes(kind, view);
    const advice = isPursued
      ? 'See in the logs why it did not work, or raise the weight of its actions or the rate'
      : adviceForMore(kind, view);
    return (description?.goals ?? []).filter(isWanted).map((declared) => ({ kind, declared, isPursued, advice }));
  });
}

/** How the user gets more faults of a kind. */
function adviceForMore(kind: string, view: RunView): string {
  if (view.plan.swarmKinds?.includes(kind) === true) return 'Run more seeds';
  return isAllowed(kind, view) ? 'Raise the time limit' : (view.whyImpossible?.(kind) ?? `Add ${kind} to the faults`);
}

/** If the fault is one of a single node, that node belongs to the service. */
export function drawAt(service: ServicePlan, fault: AllowedFault, view: RunView): FaultSpec {
  const { seed, system } = view.plan;
  const key = `added-${view.decided().faults.length}`;
  const spec = fault.draw(seed, key, system.nodes, service.hasLeader && service.name !== '');
  if (service.name === '') return spec;
  if ('from' in spec) return spec.from === 'one' ? { ...spec, from: roleIn(service, 'one') } : spec;
  if (spec.kind === 'partition' && spec.shape !== 'isolate' && spec.shape !== 'one-way') return spec;
  const { target } = spec;
  if (typeof target !== 'string' || !rolesOfOneNode.includes(target)) return spec;
  const keepsRole = service.hasLeader && (target === 'leader' || target === 'follower');
  return { ...spec, target: roleIn(service, keepsRole ? target : 'one') };
}

/** The target `db.leader`, or `leader` in a system without services. */
export function roleIn({ name }: ServicePlan, role: string): string {
  return name === '' ? role : `${name}.${role}`;
}
