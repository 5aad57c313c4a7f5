/** The faults that the user's options allow, turned towards a service or a link. Scenarios inject no others. */
import {
  type FaultGoal,
  type FaultSpec,
  faultKindOf,
  getOrInsert,
  type Ms,
  type NodeId,
  type Plan,
  pursuesGoals,
  type RandomFault,
  type ResetRule,
  randomFaultsWith,
  type ServicePlan,
} from '../../core/index.ts';
import type { RunView, ServiceLink } from '../run-view.ts';
import { instantMs } from '../schedules/index.ts';

/** These kinds have goals even if the options leave them out, so that a pass can say so. */
const usualKinds = ['kill', 'pause', 'partition', 'reset'];
const rolesOfOneNode: readonly string[] = ['one', 'leader', 'follower', 'minority'];
const RESET_MS: Ms = 20;
/** A reset that waits for a request gives up after this long. */
const RESET_WAIT_MAX_MS: Ms = 3000;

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

export function isAllowed(kind: string, view: RunView): boolean {
  return allowedFaults(view).some((fault) => fault.kind === kind);
}

/** The suite's `nemesis.duration`. */
export function usualDurationMs({ plan }: RunView): Ms {
  return plan.aims?.durationMs ?? 0;
}

/** The kinds that have goals in this run, in the order of the verdict. */
export function kindsWithGoals(view: RunView): string[] {
  const { faults, aims } = view.decided();
  // Any other kind that the run has added serves a scenario, which has its own goal.
  const steps = faults.filter(({ id }) => aims?.scenarioFaults === undefined || !aims.added.includes(id));
  const others = [...allowedFaults(view), ...steps].map(({ kind }) => kind);
  return [...new Set([...usualKinds, ...others])];
}

/** A goal that a kind of fault declares, and what the options of this run mean for it. */
export interface KindGoal<Of extends FaultGoal['of']> {
  readonly kind: string;
  readonly declared: Extract<FaultGoal, { of: Of }>;
  /** Whether the run goes on until the goal is met. */
  readonly isPursued: boolean;
  readonly advice: string;
}

export function declaredGoals<Of extends FaultGoal['of']>(of: Of, view: RunView): KindGoal<Of>[] {
  const { faults } = view.system.catalog;
  const isWanted = (declared: FaultGoal): declared is KindGoal<Of>['declared'] => declared.of === of;
  return kindsWithGoals(view).flatMap((kind) => {
    const description = faultKindOf(kind, faults);
    // Only some nodes may ever lose a disk or be Byzantine, and the seed has drawn which.
    const hasFixedNodes = description?.damagesDisk === true || faults?.[kind]?.liarsMax !== undefined;
    const isPursued = pursuesGoals(view.plan) && isAllowed(kind, view) && !hasFixedNodes;
    const advice = isPursued
      ? 'See in the logs why it did not work, or raise the weight of its actions or the rate'
      : adviceForMore(kind, view);
    return (description?.goals ?? []).filter(isWanted).map((declared) => ({ kind, declared, isPursued, advice }));
  });
}

/** How the user gets more faults of a kind. */
export function adviceForMore(kind: string, view: RunView): string {
  if (view.plan.swarmKinds?.includes(kind) === true) return 'Run more seeds';
  return isAllowed(kind, view) ? 'Raise the time limit' : `Add ${kind} to the faults`;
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

/** A fault of an allowed kind that reaches this service. */
export function drawKindAt(service: ServicePlan, kind: string, view: RunView): FaultSpec {
  if (kind === 'partition' && service.name !== '') return takeAway(roleIn(service, 'one'), kind);
  const fault = allowedFaults(view).find((each) => each.kind === kind);
  if (fault === undefined) throw new TypeError(`Expected a kind of fault that the plan allows, got ${kind}.`);
  return drawAt(service, fault, view);
}

/** A partition or a fault of processes that takes the target away from the other nodes. */
export function takeAway(target: string | readonly NodeId[], kind: string): FaultSpec {
  return kind === 'partition' ? { kind, shape: 'isolate', target } : ({ kind, target } as FaultSpec);
}

/** The target `db.leader`, or `leader` in a system without services. */
export function roleIn({ name }: ServicePlan, role: string): string {
  return name === '' ? role : `${name}.${role}`;
}

/** A reset that waits for requests lasts as long as the link needs for them. */
export function resetOf(link: ServiceLink, rule: ResetRule): { spec: FaultSpec; forMs: Ms } {
  const spec = { ...rule, from: link.to.name || 'nodes', to: link.from.name || 'nodes' };
  if (rule.loses === undefined) return { spec, forMs: RESET_MS };
  const requestCount = ((rule.skip ?? 0) + 1) * (rule.count ?? 1);
  const neededMs = instantMs + 2 * link.gapMs * requestCount;
  return { spec, forMs: Math.round(Math.min(RESET_WAIT_MAX_MS, neededMs)) };
}
