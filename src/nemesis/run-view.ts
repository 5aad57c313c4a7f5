/** What the runner and the executor can see of a run. Nothing here changes it. */
import type {
  ClientsView,
  FaultReport,
  LinkTraffic,
  Ms,
  NodeActivity,
  NodeId,
  Plan,
  ReplicaView,
  ResolvedSystem,
  ServicePlan,
} from '../core/index.ts';

export interface RunView {
  /** The plan as it was given. */
  readonly plan: Plan;
  readonly system: ResolvedSystem;
  readonly activity: NodeActivity;
  readonly replicas: ReplicaView;
  /** Only in a run whose scenarios look for their situations. */
  readonly clients?: ClientsView | undefined;
  readonly counts: { readonly okDuringFaults: number; readonly okInLoad: number };
  /** The names of the services that promise to replace their leader. */
  readonly clusters: readonly string[];
  /** As in `FullScenarioView`. */
  readonly isDurable?: boolean | undefined;
  readonly losesMessages?: boolean;
  whyNoFileWatches?(): string | undefined;
  /** Why an attached cluster cannot have this random fault or kind, so that adding it is no remedy. Undefined if it can. */
  whyImpossible?(fault: string): string | undefined;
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
  reports(isWanted?: (id: string) => boolean): readonly FaultReport[];
  /** Whether a violation is certain, so that open goals no longer matter. */
  hasViolation(): boolean;
  /** Whether the faults have ended because the system did not recover. */
  isStuck(): boolean;
  /** Whether that was in the middle of a scenario, which had waited for a majority. Default: no. */
  hasFailedWait?(): boolean;
  /** Why the load has ended before its time limit, so that more time would not have helped. Undefined if it has not. */
  whyCutShort?(): EarlyEnd | undefined;
  /** `unavailable`: so many disks were lost that no majority could serve. Undefined before the majority phase has ended. */
  majorityOutcome(): 'served' | 'failed' | 'unavailable' | undefined;
}

/** The part of the view that follows from the plan and the system. */
export type PlannedView = Pick<
  RunView,
  'plan' | 'system' | 'clusters' | 'isDurable' | 'losesMessages' | 'whyNoFileWatches' | 'whyImpossible'
>;

export interface EarlyEnd {
  /** A clause: `every node had crashed`. */
  readonly lack: string;
  readonly advice: string;
}

export interface ServiceLink extends LinkTraffic {
  readonly from: ServicePlan;
  readonly to: ServicePlan;
}

/** The nodes of a system without services are one service without a name. */
export function serviceLabel({ name }: ServicePlan): string {
  return name === '' ? 'the cluster' : name;
}

/** Whether one service needs another one, or was seen to dial it. */
export function dials(from: ServicePlan, to: ServicePlan, links: readonly ServiceLink[]): boolean {
  if (from === to) return false;
  return from.needs.includes(to.name) || links.some((link) => link.from === from && link.to === to);
}
