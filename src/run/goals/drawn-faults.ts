/** Draws the random faults that a run may add, and turns them towards a service or a link. */
import {
  type FaultSpec,
  faultKindOf,
  type Ms,
  type NodeId,
  type Plan,
  type RandomFault,
  type ResetRule,
  type ResolvedSystem,
  randomFaultsWith,
  type ServicePlan,
} from '../../core/index.ts';
import { instantMs } from '../../nemesis/index.ts';
import { failoverMsOf, outlastingMs } from './fault-goals.ts';
import { lastingServicesOf, type ServiceLink } from './places.ts';

const RESET_MS: Ms = 20;
/** A reset that waits for a request gives up after this long. */
const RESET_WAIT_MAX_MS: Ms = 3000;
const rolesOfOneNode: readonly string[] = ['one', 'leader', 'follower', 'minority'];

export class DrawnFaults {
  readonly plan: Plan;
  readonly names: readonly string[];
  readonly services: readonly ServicePlan[];
  readonly #system: ResolvedSystem;
  #drawCount = 0;

  constructor(plan: Plan, system: ResolvedSystem) {
    this.plan = plan;
    this.#system = system;
    this.names = (plan.aims?.randomFaults ?? []).filter((name) => this.#named(name) !== undefined);
    this.services = lastingServicesOf(plan);
  }

  kindOf(name: string): string {
    return this.#named(name)?.draw(this.plan.seed, name, this.plan.system.nodes, false).kind ?? name;
  }

  isBurst(name: string): boolean {
    return this.#named(name)?.isBurst === true;
  }

  /** A fault of one node strikes this service. A role is kept if the service has it. */
  draw(name: string, service: ServicePlan): FaultSpec {
    const fault = this.#named(name);
    if (fault === undefined) throw new TypeError(`Expected a random fault of the plan, got ${name}.`);
    this.#drawCount += 1;
    const spec = fault.draw(this.plan.seed, `added-${this.#drawCount}`, this.plan.system.nodes, service.hasLeader && service.name !== '');
    if (spec.kind === 'partition') return spec.shape === 'isolate' || spec.shape === 'one-way' ? aimed(spec, service) : spec;
    if (!('from' in spec)) return aimed(spec, service);
    return spec.from === 'one' && service.name !== '' ? { ...spec, from: `${service.name}.one` } : spec;
  }

  /** A fault of this kind. With a target, it takes that node away from the others. */
  drawKind(kind: string, service: ServicePlan, target?: string | readonly NodeId[]): FaultSpec | undefined {
    const name = this.names.find((each) => this.kindOf(each) === kind);
    if (name === undefined) return undefined;
    if (target === undefined && (kind !== 'partition' || service.name === '')) return this.draw(name, service);
    const own = typeof target === 'object' ? target : within(service, target ?? 'one');
    return kind === 'partition' ? { kind, shape: 'isolate', target: own } : ({ kind, target: own } as FaultSpec);
  }

  /** A fault that takes a node away outlasts the failover of its service. */
  durationOf(name: string, service: ServicePlan): Ms {
    const described = faultKindOf(this.kindOf(name), this.#system.catalog.faults);
    if (described?.isInstant === true || this.isBurst(name)) return instantMs;
    const failoverMs = described?.goals.some(({ of }) => of === 'failover') ? failoverMsOf(service, this.plan, this.#system) : undefined;
    return Math.max(this.plan.aims?.durationMs ?? 0, failoverMs === undefined ? 0 : outlastingMs(failoverMs));
  }

  /** A reset that waits for requests lasts as long as the link needs for them. */
  resetOf({ from, to, gapMs }: ServiceLink, rule: ResetRule): { spec: FaultSpec; forMs: Ms } {
    const spec = { ...rule, from: to.name || 'nodes', to: from.name || 'nodes' };
    if (rule.loses === undefined) return { spec, forMs: RESET_MS };
    const requestCount = ((rule.skip ?? 0) + 1) * (rule.count ?? 1);
    return { spec, forMs: Math.round(Math.min(RESET_WAIT_MAX_MS, instantMs + 2 * gapMs * requestCount)) };
  }

  #named(name: string): RandomFault | undefined {
    return randomFaultsWith(this.#system.catalog.faults).get(name);
  }
}

function aimed<Spec extends FaultSpec & { readonly target?: unknown }>(spec: Spec, service: ServicePlan): Spec {
  const { target } = spec;
  if (typeof target !== 'string' || !rolesOfOneNode.includes(target) || service.name === '') return spec;
  return { ...spec, target: within(service, service.hasLeader && /leader|follower/.test(target) ? target : 'one') };
}

function within({ name }: ServicePlan, role: string): string {
  return name === '' ? role : `${name}.${role}`;
}
