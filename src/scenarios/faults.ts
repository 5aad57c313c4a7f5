/** The faults that several scenarios aim at a service or a link, and how long these last. */
import type { ChosenFault, FaultSpec, FullScenarioView, LinkView, NodeId, RecordedFault, ResetRule, ServiceView } from '../system/index.ts';

/** The duration of a fault that only needs to happen, like a quick restart. */
export const INSTANT_MS = 100;
const RESET_MS = 20;
/** A reset that waits for a request gives up after this long. */
export const RESET_WAIT_MAX_MS = 3000;

/** For `unavailable` of a scenario whose places are goals of kinds. */
export function unlessChosen({ kind }: { readonly kind: string }, view: FullScenarioView): string | undefined {
  if (!view.chosenFaults.some((fault) => fault.kind === kind)) return `Add ${kind} to the faults`;
  return view.describeKind(kind).hasFixedNodes ? `Only a drawn schedule has ${kind}: use --nemesis` : undefined;
}

/** A fault of a chosen kind that reaches this service. */
export function drawKindAt(service: ServiceView, kind: string, view: FullScenarioView): FaultSpec {
  if (kind === 'partition' && view.plan.system.services !== undefined) return takeAway(service.target('one'), kind);
  const fault = view.chosenFaults.find((each) => each.kind === kind);
  if (fault === undefined) throw new TypeError(`Expected a kind of fault that the plan allows, got ${kind}.`);
  return fault.drawAt(service);
}

/** The nodes that hold a replica, or all while none reports one. */
export function replicaNodes({ nodes }: ServiceView, view: FullScenarioView): readonly NodeId[] {
  const replicas = nodes.filter((node) => view.replicas.hasReplica(node));
  return replicas.length > 0 ? replicas : nodes;
}

/** A partition or a fault of processes that takes the target away from the other nodes. */
export function takeAway(target: string | readonly NodeId[], kind: string): FaultSpec {
  return kind === 'partition' ? { kind, shape: 'isolate', target } : ({ kind, target } as FaultSpec);
}

/** An earlier fault once more, on the same nodes. */
export function repetitionOf({ step, targets }: RecordedFault): FaultSpec {
  const spec = specOf(step);
  return 'from' in spec || spec.target === undefined ? spec : { ...spec, target: targets };
}

/** The fault of a step, without its id and its times. */
export function specOf(step: RecordedFault['step']): FaultSpec {
  const { id: _id, when: _when, until: _until, forMs: _forMs, everyMs: _everyMs, inPairs: _inPairs, ...spec } = step;
  return spec;
}

/** A reset that waits for requests lasts as long as the link needs for them. */
export function resetOf(link: LinkView, rule: ResetRule): { spec: FaultSpec; forMs: number } {
  const spec = { ...rule, from: link.to.target(), to: link.from.target() };
  if (rule.loses === undefined) return { spec, forMs: RESET_MS };
  const requestCount = ((rule.skip ?? 0) + 1) * (rule.count ?? 1);
  const neededMs = INSTANT_MS + 2 * link.gapMs * requestCount;
  return { spec, forMs: Math.round(Math.min(RESET_WAIT_MAX_MS, neededMs)) };
}

/** A fault that takes a node away outlasts the failover of its service. */
export function durationAt({ failoverMs }: ServiceView, { kind, isBurst }: ChosenFault, view: FullScenarioView): number {
  const { isInstant, causesFailover } = view.describeKind(kind);
  if (isInstant || isBurst) return INSTANT_MS;
  const leastMs = causesFailover && failoverMs !== undefined ? outlastingMs(failoverMs) : 0;
  return Math.max(view.usualDurationMs, leastMs);
}

/** Long enough for clients to see what the others do after the failover. */
export function outlastingMs(failoverMs: number): number {
  return Math.round(failoverMs * 1.25 + 500);
}

export function linksOf(service: ServiceView, view: FullScenarioView): LinkView[] {
  return view.links().filter(({ from, to }) => from === service || to === service);
}

/** Whether links are seen, but none of this service. A fault of links then finds nothing there. */
export function hasNoLinks(service: ServiceView, view: FullScenarioView): boolean {
  return view.links().length > 0 && linksOf(service, view).length === 0;
}
