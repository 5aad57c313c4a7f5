/** What planned schedules need to know about steps: their times, their targets, and their cost. */
import {
  type FaultSpec,
  type FaultStep,
  faultKindOf,
  type Ms,
  type Script,
  type SystemFaults,
  stateUnder,
  type Target,
  type Timing,
} from '../../core/index.ts';

/** The request of a schedule that changes the faults of another script, or adds to them. */
export type Wrapping<Request> = Request & { readonly script: Script };

/** When a step begins that waits only for its time. */
export function stepStartMs({ when }: FaultStep): Ms {
  return 'atMs' in when ? when.atMs : 0;
}

/**
 * When a step begins at the latest, if it finds its target: one that waits for a message begins
 * when it gives the message up.
 */
export function latestStartOf({ when }: FaultStep, steps: readonly FaultStep[]): Ms {
  const waitMs = 'atMs' in when ? when.atMs : (when.withinMs ?? 0);
  const before = when.after === undefined ? undefined : steps.find(({ id }) => id === when.after);
  return before === undefined ? waitMs : latestStartOf(before, steps) + waitMs;
}

/** Sorts steps by time, and names them f1, f2 and so on. No step may refer to another. */
export function inOrder(steps: readonly FaultStep[]): FaultStep[] {
  const sorted = steps.toSorted((a, b) => stepStartMs(a) - stepStartMs(b));
  return sorted.map((step, i) => ({ ...step, id: `f${i + 1}` }));
}

export function isRoleOfOneNode(target: Target | undefined): boolean {
  return target === 'one' || target === 'leader' || target === 'follower';
}

/** Whether the fault takes a single node out of service, whichever it is. */
export function takesAnyOneNode(spec: FaultSpec, own: SystemFaults): boolean {
  const end = 'from' in spec ? spec.from : spec.target;
  return takesNodeAway(spec.kind, own) && (end === 'one' || end === 'follower');
}

/** Whether the others must go on without a node. */
export function takesNodeAway(kind: FaultStep['kind'], own: SystemFaults): boolean {
  return stateUnder(kind) !== undefined || faultKindOf(kind, own)?.isolates === true;
}

/**
 * The same fault on another target. Instant faults always affect all connections, and damaged disks
 * are chosen by the schedule.
 */
export function aimedAt(step: FaultStep, target: Target, own: SystemFaults): FaultStep {
  const { aimAt, damagesDisk, isInstant } = faultKindOf(step.kind, own) ?? {};
  if (damagesDisk || isInstant) return step;
  if (aimAt !== undefined) return { ...step, ...aimAt(step, target) } as FaultStep;
  return 'from' in step ? { ...step, from: target, to: 'nodes' } : { ...step, target };
}

/**
 * The least time for which a majority serves while faults are at work. The number of operations
 * that a run must achieve depends on it.
 */
export function servedMs(faults: readonly FaultStep[], nodeCount: number, timing: Timing, own: SystemFaults): Ms {
  let faultyMs = 0;
  let untilMs = 0;
  let lostMs = 0;
  for (const step of faults) {
    const forMs = faultKindOf(step.kind, own)?.isInstant ? 0 : (step.forMs ?? 0);
    const startMs = latestStartOf(step, faults);
    const endMs = startMs + forMs;
    faultyMs += Math.max(0, endMs - Math.max(startMs, untilMs));
    untilMs = Math.max(untilMs, endMs);
    lostMs += forMs - servedDuring(step, nodeCount, timing, own);
  }
  return Math.max(0, faultyMs - lostMs);
}

function servedDuring(step: FaultStep, nodeCount: number, { failoverMs }: Timing, own: SystemFaults): Ms {
  const forMs = step.forMs ?? 0;
  if (faultKindOf(step.kind, own)?.isInstant) return 0;
  if (!takesNodeAway(step.kind, own)) return forMs;
  if ('target' in step && (step.target === 'all' || step.target === 'majority')) return 0;
  // The affected node may be the leader. The others serve after they have elected a new one, if they are a majority.
  return nodeCount < 3 ? 0 : Math.max(0, forMs - failoverMs[1]);
}
