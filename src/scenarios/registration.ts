/** What a line of the registry says about a scenario, and what a whole group needs. `src/agenda` selects scenarios by these alone. */
import type { FullScenario, FullScenarioView } from '../system/index.ts';

type ScenarioGroup = NonNullable<FullScenarioView['agenda']>['groups'][number];

/** What decides which scenarios suit a system. */
export interface SystemShape {
  readonly hasServices: boolean;
  readonly nodeCount: number;
  /** Whether three or more of its nodes replace their leader. */
  readonly hasReplicas: boolean;
  readonly hasOwnFaults: boolean;
}

/** What decides which scenarios a default run has. */
export interface RunShape extends SystemShape {
  readonly hasFailovers: boolean;
  /** Whether its checks are those of a store. Those of other systems may rest on time, like a failure detector's. */
  readonly testsStore: boolean;
}

/** What decides which faults the scenarios add to a run. */
export interface FaultShape extends Omit<RunShape, 'testsStore'> {
  /** Whether the chosen faults kill nodes, and the system keeps its writes if all of them stop. */
  readonly mayStopAll: boolean;
  readonly canCutPower: boolean;
  /** Whether a partition loses single messages. It only holds the data of a stream. */
  readonly losesMessages: boolean;
  readonly hasSnapshots: boolean;
  /** The system's faults that a scenario may add: none if the user has named the faults. */
  readonly ownFaults: readonly OwnFault[];
}

interface OwnFault {
  readonly name: string;
  readonly purpose: string | undefined;
  readonly isLie: boolean;
  readonly mayOverlap?: boolean;
}

/** When a scenario or a group is part of a run that has the scenarios in turn. One that the user names always runs. */
export interface Conditions {
  /** Whether a suite that names its faults leaves it out, and so keeps the scenarios that it was written for. */
  needsDefaultFaults?(system: SystemShape): boolean;
  /** The faults that it adds to the run, as far as the system tolerates them. */
  wants?(run: FaultShape): readonly string[];
}

export interface Registration extends Conditions {
  readonly scenario: FullScenario<string | { readonly name: string }>;
  readonly group: ScenarioGroup;
  /** It is only for a system with `services`, for several nodes without them, for nodes that fail over, or for a system with faults. */
  readonly suits?: 'services' | 'nodes' | 'replicas' | 'own-faults';
  /** Whether a default run has it. Otherwise its pass only names it. Default: it has. */
  isDefault?(run: RunShape): boolean;
  /** The time that it gets beyond the time limit. `hasAll`: the run has all scenarios in turn. */
  extraMs?(timeLimitMs: number, hasAll: boolean): number;
  /**
   * Which of its attempts have snapshots throughout. `odd` keeps the logs in the first one, because repairing a log is tested too.
   * Default for failovers and databases: `even`, which includes the first.
   */
  readonly snapshots?: 'even' | 'odd' | 'always' | 'never';
  /** The remedy if its situation was not seen for this reason. Undefined if more load may help. */
  adviceOnSituation?(lack: string): string | undefined;
  /** It ends a run, because a later election would repair a follower that it leaves behind. */
  readonly isClosing?: true;
  /** A run of this scenario alone has it once at each place, because a second time would show nothing more. */
  readonly isOnce?: true;
  /** The time limit of a run of this scenario alone, if it needs more repeats than others. */
  readonly aloneMs?: number;
  /**
   * Under `all` too, its run never ends before the time limit. Either places may still appear, like a link that is rarely used, or its
   * bugs show in only a few of the attempts that see its situation.
   */
  readonly needsWholeTime?: true;
  /** One attempt may cost as much as many others, so a search of single scenarios draws it less often, and does not repeat it. */
  readonly isCostly?: true;
  /**
   * It needs a whole run, so a run with all scenarios in turn leaves it out. A search on real processes gives it seeds of its own, with
   * this time limit.
   */
  readonly ownSeedMs?: number;
  /** It disturbs faults of the system while these run, so one that fails then is only idle. */
  readonly disturbsTasks?: true;
  /** Its own requests need the CPU, so its run has few operations and polls, unless the user has given a rate. */
  readonly needsLightLoad?: true;
  /** Its run gets FUSE disks where the machine has them. */
  readonly watchesFiles?: true;
  /** Many correct systems fail it, so `all` does not add its fault to the defaults. */
  readonly isOnRequest?: true;
}

export interface GroupRegistration extends Conditions {
  readonly title: string;
}

/** In the order in which they add their faults. */
export const groups: Readonly<Record<ScenarioGroup, GroupRegistration>> = {
  failover: {
    title: 'the failover scenarios',
    needsDefaultFaults: ({ hasServices }) => hasServices,
    wants: () => ['delay', 'hold'],
  },
  coverage: {
    title: 'the scenarios for coverage',
    wants: faultsOfTotalOutage,
  },
  application: {
    title: 'the scenarios for applications',
    wants: () => ['hold', 'fragment', 'restart', 'pause-load'],
  },
  database: {
    title: 'the scenarios for databases',
    needsDefaultFaults: () => true,
    wants: faultsOfSnapshotsAndMembers,
  },
};

/** Whether it waits for elections, and so needs a cluster that fails over, and the time for that. */
export function causesFailovers({ group, suits }: Partial<Registration> = {}): boolean {
  return group === 'failover' || suits === 'replicas';
}

function faultsOfTotalOutage({ mayStopAll, nodeCount, hasServices, hasFailovers }: FaultShape): string[] {
  if (!mayStopAll || nodeCount === 1) return [];
  if (!hasServices) return ['kill-all', 'power-cut-all'];
  // A power cut would give every service of an application another kind of disk.
  return hasFailovers ? ['kill-all'] : [];
}

function faultsOfSnapshotsAndMembers({ ownFaults, hasFailovers, hasSnapshots, losesMessages }: FaultShape): string[] {
  const own = ownFaults.filter(({ purpose }) => purpose === 'snapshot' || purpose === 'membership').map(({ name }) => name);
  return hasFailovers && hasSnapshots && !losesMessages ? [...own, 'reset'] : own;
}
