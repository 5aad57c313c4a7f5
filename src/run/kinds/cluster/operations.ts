/** The load of a cluster: operations on keys, which a checker compares with a model. */
import { servicePlanOf } from '../../../core/index.ts';
import { type FailedWriteRules, isOfAnyNode } from '../../phases/recovery/write-findings.ts';
import type { ProbeRules } from '../../phases/recovery/write-probes.ts';
import type { LoadRules } from '../run-kind.ts';
import { operationGoals } from './goals.ts';

const probes: ProbeRules = {
  owed(f, writers, nodes, { plan, activity }) {
    const own = nodes.filter((node) => writers.includes(node));
    // A writer without a name is a node that a driver has chosen.
    if (activity.hasSeveralWriters && !writers.includes('')) return own.map((node) => ({ f, node, mustStay: true }));
    const node = own[0] ?? nodes.find((each) => servicePlanOf(plan.system, each)?.takesClients);
    return node === undefined ? [] : [{ f, node, mustStay: false }];
  },
  // A client may belong to one node, so each node is probed by a client that it has served.
  senderOf: ({ node, mustStay }, activity) => (mustStay ? activity.lastWriters.get(node) : undefined),
  doubtedUntilMs: () => 0,
  successesNeeded: () => 1,
  // A compare-and-swap may find another value each time.
  owesEachKind: false,
};

const failedWrites: FailedWriteRules = {
  noun: 'operations',
  isProof: () => true,
  describe: (failed, plan) => ({
    title: `${isOfAnyNode(failed, plan) ? 'no node took a' : `${failed.node} took no`} ${failed.f} after the faults`,
    ruleTitle: 'writes did not succeed again after the faults',
    condition: 'every node ready',
  }),
};

export const operations: LoadRules = {
  mayChooseNodes: true,
  readsKeysBack: true,
  distrustsNewStatuses: false,
  recordsTraffic: false,
  writesReachReplicas: true,
  alwaysProbesWrites: false,
  judgesReadsByNode: true,
  readsAfterScenarios: false,
  readsFirstAfterCrash: true,
  defersGoalsWhenStuck: false,
  probes,
  failedWrites,
  finalRounds: ({ phases }, reads) => ({ rounds: [reads], boundMs: phases.finalReadsMs }),
  continueWorkload: (workload) => workload,
  // A store that takes no write has not shown that it works. Another run can make up for that only if the store gave its usual reasons,
  // since the faults may have caused a new one.
  weighWriteGoal: (probed) => (probed.every(({ isUsual }) => isUsual) ? { required: true } : { required: true, isPerRun: true }),
  operationGoals,
  historyGoals: () => [],
  open: () => ({}),
};
