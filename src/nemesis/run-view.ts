/** What scenarios and the executor can see of a run. Nothing here changes it. */
import type { FaultReport, Ms, NodeId, Plan, ResolvedSystem, ServicePlan } from '../core/index.ts';

export interface RunView {
  /** The plan as it was given. */
  readonly plan: Plan;
  readonly system: ResolvedSystem;
  readonly activity: NodeActivity;
  readonly counts: { readonly okDuringFaults: number };
  /** The time since the load began. It stops when the load ends. */
  elapsedMs(): Ms;
  /** The services that keep running. Each call returns the same objects. */
  services(): readonly ServicePlan[];
  /** The links between services that were seen in use. */
  links(): readonly ServiceLink[];
  /** The nodes that lead their services now. */
  leaders(): readonly NodeId[];
  /** Whether the node is ready, and not paused. */
  isUp(node: NodeId): boolean;
  /** The epoch that this node has reported last. */
  epochOf(node: NodeId): number | undefined;
  /** The scheduled steps and the decisions so far. */
  decided(): Pick<Plan, 'faults' | 'core' | 'aims'>;
  reports(): readonly FaultReport[];
  /** Whether a violation is certain, so that open goals no longer matter. */
  hasViolation(): boolean;
  /** `unavailable`: so many disks were lost that no majority could serve. Undefined before the core phase has ended. */
  coreOutcome(): 'served' | 'failed' | 'unavailable' | undefined;
}

/** What clients and links have shown of each node. Times are on the cluster's clock. */
export interface NodeActivity {
  readonly loadFromMs: Ms;
  readonly lastFaultEndMs: Ms;
  /** Whether the load has got going. */
  readonly isLoaded: boolean;
  /** By the fault's id. */
  readonly faultStarts: ReadonlyMap<string, FaultStart>;
  /** Its keys are the nodes that have acknowledged a write. */
  readonly lastWriters: ReadonlyMap<NodeId, unknown>;
  /** For each kind of write: when the last one began that each node has acknowledged. */
  readonly writes: ReadonlyMap<string, ReadonlyMap<NodeId, Ms>>;
  /** When each node has last acknowledged a write. */
  readonly acknowledgedAtMs: ReadonlyMap<NodeId, Ms>;
  /** The ids of the faults during which a node that they had spared has acknowledged a new write, or has become the leader. */
  readonly failovers: ReadonlySet<string>;
  /** The nodes without which a write has succeeded. */
  readonly notNeededForWrites: ReadonlySet<NodeId>;
  /** The nodes that have not both answered and caught up since a fault broke a link of theirs, with that fault. */
  readonly awaitingRecovery: ReadonlyMap<NodeId, string>;
  /** Those of them that have answered, but lack progress that the others had when the fault ended. */
  readonly behind: ReadonlySet<NodeId>;
  /** The nodes that have worked again after such a fault, without a restart in between. */
  readonly recovered: ReadonlyMap<NodeId, string>;
  /** The nodes that were restarted first, with both faults. */
  readonly restartedBeforeRecovery: ReadonlyMap<NodeId, { readonly broken: string; readonly restarted: string }>;
  hasAnswered(node: NodeId): boolean;
  /** Whether the node has ever dialled another one. */
  hasDialled(node: NodeId): boolean;
  workedAtMs(node: NodeId): Ms;
}

/** The state of the run when a fault began. */
export interface FaultStart {
  readonly kind: string;
  readonly targets: readonly NodeId[];
  /** The targets that had worked since their last start. */
  readonly working: readonly NodeId[];
  readonly leaders: readonly NodeId[];
  readonly okCount: number;
}

/** All connections that nodes of one service have dialled to nodes of another one, or of the same. */
export interface ServiceLink {
  readonly from: ServicePlan;
  readonly to: ServicePlan;
  /** `api > db`. */
  readonly place: string;
  /** Requests and pushes so far. */
  readonly useCount: number;
  /** The mean time between two requests. */
  readonly gapMs: Ms;
  /** Whether it has requests so often that a reset can wait for one. */
  readonly isBusy: boolean;
  /** How many requests one operation of a client causes, as seen before the first fault; 1 if that is unknown. */
  readonly roundTrips: number;
  readonly hasReplies: boolean;
  /** When a caller has last closed a connection whose request was stuck, or answered a client with a 5xx. On the cluster's clock. */
  readonly gaveUpAtMs?: Ms;
}

/** The nodes of a system without services are one service without a name. */
export function nameOf({ name }: ServicePlan): string {
  return name === '' ? 'the cluster' : name;
}

/** Whether one service needs another one, or was seen to dial it. */
export function dials(from: ServicePlan, to: ServicePlan, links: readonly ServiceLink[]): boolean {
  if (from === to) return false;
  return from.needs.includes(to.name) || links.some((link) => link.from === from && link.to === to);
}

export function linksOf(service: ServicePlan, view: RunView): ServiceLink[] {
  return view.links().filter(({ from, to }) => from === service || to === service);
}

/** Whether links are seen, but none of this service. A fault of links then finds nothing there. */
export function hasNoLinks(service: ServicePlan, view: RunView): boolean {
  return view.links().length > 0 && linksOf(service, view).length === 0;
}

/** The faults of the load that are of this kind and had an effect. */
export function effectiveFaults(kind: string, view: RunView): EffectiveFault[] {
  return view.reports().flatMap((report) => {
    if (report.kind !== kind || report.state !== 'in-force' || report.ofCore === true) return [];
    const start = view.activity.faultStarts.get(report.id);
    return start === undefined ? [] : [{ ...start, report }];
  });
}

export interface EffectiveFault extends FaultStart {
  readonly report: FaultReport;
}

export function isAnyOf(nodes: readonly NodeId[], service: ServicePlan): boolean {
  return nodes.some((node) => service.nodes.includes(node));
}
