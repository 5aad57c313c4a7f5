/**
 * Faultline's own scenarios, and their only registry. They use nothing but `faultline/system`, so a
 * module can copy any of them. `src/nemesis/profiles` decides when each one runs.
 */
import type { FullScenario, FullScenarioView } from '../system/index.ts';
import { eachRoundTrip } from './application/each-round-trip.ts';
import { gracefulStop, startWithoutDependency } from './application/life-cycle.ts';
import { dependencyDown, dependencyStall } from './application/outages.ts';
import { splitReplies, truncatedReplies } from './application/partial-replies.ts';
import { repeatedKills } from './application/repeated-kills.ts';
import { ALL_STALLS_MS, repeatedStalls } from './application/repeated-stalls.ts';
import { resetStorm } from './application/reset-storm.ts';
import { rollingPause } from './application/rolling-pause.ts';
import { silentConnections } from './application/silent-connections.ts';
import { sleepingWorker } from './application/sleeping-worker.ts';
import * as logs from './cluster/logs.ts';
import * as outages from './cluster/outages.ts';
import * as votes from './cluster/votes.ts';
import { brokenLink } from './coverage/broken-link.ts';
import { diskWithData } from './coverage/disk-with-data.ts';
import { eachNode } from './coverage/each-node.ts';
import { eachService } from './coverage/each-service.ts';
import { longOutage } from './coverage/long-outage.ts';
import { majorityServes } from './coverage/majority-serves.ts';
import { recovery } from './coverage/recovery.ts';
import { totalOutage } from './coverage/total-outage.ts';
import { candidateRestarts } from './database/candidate-restarts.ts';
import { interruptedCompaction, laggingVoter, unsyncedAck } from './database/crashes.ts';
import { fullSpeed, testsStore } from './database/full-speed.ts';
import * as members from './database/members.ts';
import * as snapshots from './database/snapshots.ts';
import { systemFaults } from './database/system-faults.ts';

/** The first three need `nemesis.scenarios` or a default run, and `database` also the default faults. Every run with generated faults has those for coverage. */
export type ScenarioGroup = 'failover' | 'database' | 'application' | 'coverage';

export interface Registration {
  readonly scenario: FullScenario<string | { readonly name: string }>;
  readonly group: ScenarioGroup;
  /** `all` has it only for a system with `services`, only for several nodes without them, or only for nodes that fail over. */
  readonly suits?: 'services' | 'nodes' | 'replicas';
  /** Whether a default run has this scenario for databases. Default: it only names it. */
  isDefaultOf?(plan: FullScenarioView['plan']): boolean;
  /** It ends a run, because a later election would repair a follower that it leaves behind. */
  readonly isClosing?: true;
  /** A run of this scenario alone has it once at each place, because a second time would show nothing more. */
  readonly isOnce?: true;
  /** The time limit of a run of this scenario alone, if it needs more repeats than others. */
  readonly aloneMs?: number;
  /** Many correct systems fail it, so `all` does not add its fault to the defaults. */
  readonly isOnRequest?: true;
}

/** Whether it waits for elections, and so needs a cluster that fails over, and the time for that. */
export function causesFailovers({ group, suits }: Partial<Registration> = {}): boolean {
  return group === 'failover' || suits === 'replicas';
}

/**
 * A line here lists a scenario, makes it selectable, gives it a turn in default runs, and a result in the verdict.
 * The failovers that show the most common mistakes come first, because a slow system has no time for all.
 */
export const registry: readonly Registration[] = [
  { scenario: logs.deposedLeader, group: 'failover' },
  { scenario: logs.freshCommit, group: 'failover' },
  { scenario: logs.laggingCandidate, group: 'failover' },
  { scenario: logs.staleLeaderReturns, group: 'failover' },
  { scenario: outages.restartAfterFailovers, group: 'failover' },
  { scenario: votes.splitVote, group: 'failover' },
  { scenario: logs.unansweredLeader, group: 'failover' },
  { scenario: logs.lateAppend, group: 'failover' },
  { scenario: votes.lateVotes, group: 'failover' },
  { scenario: votes.voterRestarts, group: 'failover' },
  { scenario: outages.mixedFaults, group: 'failover' },
  { scenario: logs.figureEight, group: 'failover' },
  { scenario: logs.thirdLeader, group: 'failover', isClosing: true },
  { scenario: logs.slowCatchUp, group: 'failover', isClosing: true },
  { scenario: members.memberReturns, group: 'database', suits: 'replicas', isDefaultOf: () => true },
  { scenario: members.changeInPartition, group: 'database', suits: 'replicas' },
  { scenario: snapshots.snapshotCatchUp, group: 'database', suits: 'replicas', isDefaultOf: () => true },
  { scenario: candidateRestarts, group: 'database', suits: 'replicas' },
  { scenario: snapshots.snapshotRestart, group: 'database', suits: 'replicas' },
  { scenario: laggingVoter, group: 'database', suits: 'replicas' },
  { scenario: interruptedCompaction, group: 'database' },
  { scenario: snapshots.interruptedTransfer, group: 'database', suits: 'replicas' },
  { scenario: snapshots.outdatedSnapshot, group: 'database', suits: 'replicas' },
  // The failovers have a power cut of their own.
  { scenario: unsyncedAck, group: 'database', isDefaultOf: ({ aims }) => aims?.hasFailovers !== true },
  { scenario: systemFaults, group: 'database' },
  { scenario: fullSpeed, group: 'database', isDefaultOf: testsStore },
  { scenario: resetStorm, group: 'coverage', suits: 'services' },
  { scenario: sleepingWorker, group: 'coverage', suits: 'services' },
  { scenario: repeatedKills, group: 'coverage', suits: 'services' },
  { scenario: eachService, group: 'coverage' },
  { scenario: diskWithData, group: 'coverage' },
  { scenario: longOutage, group: 'coverage' },
  { scenario: totalOutage, group: 'coverage', suits: 'nodes' },
  { scenario: rollingPause, group: 'coverage', suits: 'services' },
  { scenario: brokenLink, group: 'coverage' },
  { scenario: eachRoundTrip, group: 'coverage', suits: 'services' },
  { scenario: splitReplies, group: 'application' },
  { scenario: truncatedReplies, group: 'application' },
  { scenario: dependencyStall, group: 'application' },
  { scenario: repeatedStalls, group: 'application', aloneMs: ALL_STALLS_MS },
  { scenario: gracefulStop, group: 'application' },
  { scenario: dependencyDown, group: 'application' },
  { scenario: startWithoutDependency, group: 'application' },
  { scenario: silentConnections, group: 'coverage', suits: 'services', isOnce: true, isOnRequest: true },
  { scenario: eachNode, group: 'coverage', suits: 'nodes' },
  { scenario: recovery, group: 'coverage' },
  { scenario: majorityServes, group: 'coverage', suits: 'nodes', isOnce: true },
];

// The profiles give these scenarios a particular turn, and inject some faults between them.
export { dependenciesIn, type Outage } from './application/outages.ts';
export { hasSleptThroughTruncations, SPLIT_MS, TRUNCATION_MS } from './application/partial-replies.ts';
export { isWorthRepeating } from './application/repeated-kills.ts';
export { ALL_STALLS_MS, type ShortStall, STALL_MAX_MS, showsGivingUp } from './application/repeated-stalls.ts';
export { linksToReset, nextReset } from './application/reset-storm.ts';
export { longestSleepMs } from './application/sleeping-worker.ts';
export { adviceForTotalOutage } from './coverage/total-outage.ts';
export { snapshotRestart } from './database/snapshots.ts';
export { durationAt, hasNoLinks, linksOf, repetitionOf, resetOf, specOf, takeAway } from './faults.ts';
export {
  dependencyDown,
  dependencyStall,
  eachNode,
  fullSpeed,
  gracefulStop,
  interruptedCompaction,
  laggingVoter,
  majorityServes,
  repeatedKills,
  repeatedStalls,
  resetStorm,
  rollingPause,
  silentConnections,
  sleepingWorker,
  splitReplies,
  startWithoutDependency,
  systemFaults,
  truncatedReplies,
  unsyncedAck,
};
