/** After the faults, each replica must carry out each action that its service has carried out before. */
import { type Ms, type NodeId, nodesNeededBy, type Plan, servicePlanOf } from '../../../core/index.ts';
import { type Activity, isUnanswered } from '../../goals/activity.ts';
import type { FailedWriteRules } from '../../phases/recovery/write-findings.ts';
import type { Owed, ProbeRules } from '../../phases/recovery/write-probes.ts';

/** A replica that has still failed after the faults must answer this many calls in a row, since a part of its pool may be dead. */
const CALLS_IN_A_ROW = 8;

export const actionProbes: ProbeRules = {
  owed(f, writers, nodes, { plan }) {
    const services = new Set(writers.map((node) => servicePlanOf(plan.system, node)));
    // Each replica gets actions, and one that does not lead says so.
    return nodes.filter((node) => services.has(servicePlanOf(plan.system, node))).map((node) => ({ f, node, mustStay: true }));
  },
  senderOf: () => undefined,
  // A replica may also get stuck without any fault.
  doubtedUntilMs: lastUnansweredMs,
  successesNeeded(owed, activity) {
    const failsWithoutFaults = [...(activity.errorsBeforeFaults.get(owed.f) ?? [])].some(isUnanswered);
    return !failsWithoutFaults && lastUnansweredMs(owed, activity) > activity.lastFaultEndMs ? CALLS_IN_A_ROW : 1;
  },
  owesEachKind: true,
};

export const failedActions: FailedWriteRules = {
  noun: 'actions',
  // Any other error may be the application's way to say no.
  isProof: ({ errors, okCount = 0 }) => okCount === 0 && errors.every(isUnanswered),
  describe: ({ node }, plan) => ({
    title: `${node} did not serve again after the faults`,
    ruleTitle: 'a replica did not serve again after the faults',
    condition: 'every service that it needs ready',
    hint: describeUnprobed(node, plan),
    mayHide: 'other hangs and slow recoveries of the same service, and bugs that its restarts repair',
  }),
};

function lastUnansweredMs({ f, node }: Owed, activity: Activity): Ms {
  return activity.unanswered.get(f)?.get(node) ?? 0;
}

function describeUnprobed(node: NodeId, { system }: Plan): string {
  const needed = nodesNeededBy(system, node).flat();
  const unprobed = needed.filter((other) => servicePlanOf(system, other)?.takesClients !== true);
  return unprobed.length === 0 ? '' : ` The cause may also be in ${unprobed.join(', ')}, to which no action is sent.`;
}
