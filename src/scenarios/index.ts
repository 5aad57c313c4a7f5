/**
 * Faultline's own scenarios, and their only registry. They use nothing but `faultline/system`, so a
 * module can copy any of them. `src/agenda` decides which of them a run has, and `src/nemesis/profiles` when each one runs.
 */
import { eachRoundTrip } from './application/each-round-trip.ts';
import { gracefulStop, startWithoutDependency } from './application/life-cycle.ts';
import { dependencyDown, dependencyStall } from './application/outages.ts';
import { splitReplies, truncatedReplies } from './application/partial-replies.ts';
import { repeatedKills } from './application/repeated-kills.ts';
import { ALL_STALLS_MS, repeatedStalls, timeForStalls } from './application/repeated-stalls.ts';
import { resetStorm } from './application/reset-storm.ts';
import { rollingPause } from './application/rolling-pause.ts';
import { silentConnections } from './application/silent-connections.ts';
import { sleepingWorker } from './application/sleeping-worker.ts';
import { lateAppend } from './cluster/late-append.ts';
import * as logs from './cluster/logs.ts';
import * as outages from './cluster/outages.ts';
import { unsyncedLeader } from './cluster/unsynced-leader.ts';
import * as votes from './cluster/votes.ts';
import { brokenLink } from './coverage/broken-link.ts';
import { diskWithData } from './coverage/disk-with-data.ts';
import { eachNode } from './coverage/each-node.ts';
import { eachService } from './coverage/each-service.ts';
import { longOutage } from './coverage/long-outage.ts';
import { majorityServes } from './coverage/majority-serves.ts';
import { recovery } from './coverage/recovery.ts';
import { totalOutage } from './coverage/total-outage.ts';
import { busySnapshots } from './database/busy-snapshots.ts';
import { candidateRestarts } from './database/candidate-restarts.ts';
import { faultsOfCompactions, faultsOfUnsyncedAck, interruptedCompaction, laggingVoter, unsyncedAck } from './database/crashes.ts';
import { faultsOfPoints, filePoints } from './database/file-points.ts';
import { fullSpeed } from './database/full-speed.ts';
import * as members from './database/members.ts';
import { faultsOfOverlaps, overlappingTasks } from './database/overlapping-tasks.ts';
import * as snapshots from './database/snapshots.ts';
import { faultsOfSystem, systemFaults } from './database/system-faults.ts';
import type { Registration } from './registration.ts';

const notByDefault = (): boolean => false;
const ofLongScenario = { group: 'database', isDefault: notByDefault, snapshots: 'never', disturbsTasks: true } as const;
const slowDisks = (): string[] => ['slow-disk'];

/**
 * A line here lists a scenario, makes it selectable, adds it to default runs, and gives it a result in the verdict.
 * The failovers that show the most common mistakes come first, because a slow system has no time for all.
 */
export const registry: readonly Registration[] = [
  { scenario: logs.deposedLeader, group: 'failover' },
  { scenario: logs.freshCommit, group: 'failover' },
  { scenario: logs.laggingCandidate, group: 'failover', snapshots: 'odd' },
  { scenario: logs.staleLeaderReturns, group: 'failover', snapshots: 'odd' },
  { scenario: outages.restartAfterFailovers, group: 'failover', snapshots: 'odd' },
  { scenario: votes.splitVote, group: 'failover' },
  { scenario: logs.unansweredLeader, group: 'failover' },
  { scenario: lateAppend, group: 'failover', snapshots: 'odd' },
  { scenario: votes.lateVotes, group: 'failover', needsWholeTime: true },
  { scenario: votes.voterRestarts, group: 'failover', needsWholeTime: true },
  { scenario: unsyncedLeader, group: 'failover', suits: 'nodes', needsDefaultFaults: () => true, wants: slowDisks },
  { scenario: outages.mixedFaults, group: 'failover' },
  { scenario: logs.figureEight, group: 'failover', snapshots: 'odd', needsWholeTime: true },
  { scenario: logs.thirdLeader, group: 'failover', isClosing: true, snapshots: 'odd' },
  { scenario: logs.slowCatchUp, group: 'failover', isClosing: true, snapshots: 'odd' },
  { scenario: members.memberReturns, group: 'database', suits: 'replicas' },
  {
    scenario: members.changeInPartition,
    group: 'database',
    suits: 'replicas',
    isDefault: notByDefault,
    adviceOnSituation: members.adviceOnVoters,
  },
  { scenario: busySnapshots, group: 'database', suits: 'replicas', wants: slowDisks, snapshots: 'always' },
  { scenario: snapshots.snapshotCatchUp, group: 'database', suits: 'replicas' },
  { scenario: candidateRestarts, group: 'database', suits: 'replicas' },
  { scenario: snapshots.snapshotRestart, group: 'database', suits: 'replicas', isDefault: notByDefault, wants: slowDisks },
  { scenario: laggingVoter, group: 'database', suits: 'replicas', isDefault: notByDefault, wants: slowDisks },
  { scenario: interruptedCompaction, group: 'database', isDefault: notByDefault, wants: faultsOfCompactions, snapshots: 'never' },
  { scenario: snapshots.interruptedTransfer, group: 'database', suits: 'replicas', isDefault: notByDefault },
  { scenario: snapshots.outdatedSnapshot, group: 'database', suits: 'replicas' },
  // The failovers have a power cut of their own.
  { scenario: unsyncedAck, group: 'database', isDefault: ({ hasFailovers }) => !hasFailovers, wants: faultsOfUnsyncedAck },
  { scenario: systemFaults, group: 'database', suits: 'own-faults', isDefault: notByDefault, wants: faultsOfSystem },
  // An overload would fail checks that rest on time. Snapshots would lower the throughput, which a gate may limit.
  { scenario: fullSpeed, group: 'database', isDefault: ({ testsStore }) => testsStore, snapshots: 'never', isCostly: true },
  { scenario: overlappingTasks, ...ofLongScenario, wants: faultsOfOverlaps, needsLightLoad: true, aloneMs: 20_000, ownSeedMs: 120_000 },
  { scenario: filePoints, ...ofLongScenario, wants: faultsOfPoints, watchesFiles: true, aloneMs: 60_000, ownSeedMs: 240_000 },
  { scenario: resetStorm, group: 'coverage', suits: 'services' },
  { scenario: sleepingWorker, group: 'coverage', suits: 'services' },
  { scenario: repeatedKills, group: 'coverage', suits: 'services' },
  { scenario: eachService, group: 'coverage' },
  { scenario: diskWithData, group: 'coverage' },
  { scenario: longOutage, group: 'coverage' },
  { scenario: totalOutage, group: 'coverage', suits: 'nodes' },
  { scenario: rollingPause, group: 'coverage', suits: 'services' },
  { scenario: brokenLink, group: 'coverage', needsWholeTime: true },
  { scenario: eachRoundTrip, group: 'coverage', suits: 'services' },
  { scenario: splitReplies, group: 'application' },
  { scenario: truncatedReplies, group: 'application' },
  { scenario: dependencyStall, group: 'application' },
  {
    scenario: repeatedStalls,
    group: 'application',
    needsDefaultFaults: () => true,
    extraMs: timeForStalls,
    aloneMs: ALL_STALLS_MS,
  },
  { scenario: gracefulStop, group: 'application' },
  { scenario: dependencyDown, group: 'application' },
  { scenario: startWithoutDependency, group: 'application' },
  { scenario: silentConnections, group: 'coverage', suits: 'services', isOnce: true, isOnRequest: true },
  { scenario: eachNode, group: 'coverage', suits: 'nodes' },
  { scenario: recovery, group: 'coverage' },
  { scenario: majorityServes, group: 'coverage', suits: 'nodes', isOnce: true },
];

// The profiles run these scenarios in a particular order, and inject some faults between them.
export { dependenciesIn, type Outage } from './application/outages.ts';
export { hasSleptThroughTruncations, SPLIT_MS, TRUNCATION_MS } from './application/partial-replies.ts';
export { isWorthRepeating } from './application/repeated-kills.ts';
export { type ShortStall, STALL_MAX_MS, showsGivingUp } from './application/repeated-stalls.ts';
export { linksToReset, nextReset } from './application/reset-storm.ts';
export { longestSleepMs } from './application/sleeping-worker.ts';
export { adviceForTotalOutage } from './coverage/total-outage.ts';
export { durationAt, hasNoLinks, linksOf, repetitionOf, resetOf, specOf, takeAway } from './faults.ts';
export {
  type Conditions,
  causesFailovers,
  type FaultShape,
  groups,
  type Registration,
  type RunShape,
  type SystemShape,
} from './registration.ts';
export {
  dependencyDown,
  dependencyStall,
  eachNode,
  fullSpeed,
  gracefulStop,
  majorityServes,
  repeatedKills,
  repeatedStalls,
  resetStorm,
  rollingPause,
  silentConnections,
  sleepingWorker,
  splitReplies,
  startWithoutDependency,
  truncatedReplies,
};
