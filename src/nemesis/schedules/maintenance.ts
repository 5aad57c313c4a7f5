/**
 * Aims faults at a system's maintenance, like a compaction. Such a task takes milliseconds, so
 * independent faults hardly ever meet it. Here some faults of one node get a task on the same node,
 * a moment earlier or later.
 */
import {
  drawItem,
  drawnFaultsMax,
  drawUnit,
  type FaultStep,
  faultKindOf,
  fromSteps,
  isInstantFault,
  type Ms,
  type Schedule,
  type Script,
  type ServiceFault,
  unroll,
} from '../../core/index.ts';
import { isControl } from '../cluster-fault.ts';
import { isByLeader } from '../service-fault.ts';
import { referredSteps } from '../targets.ts';
import { instantMs, type ScheduleRequest } from './random-faults.ts';
import { isRoleOfOneNode, type Wrapping } from './steps.ts';

const TASK_SUFFIX = '-task';
const AIMED_SHARE = 0.5;
/**
 * The time between the two steps is from 1 ms to this, and each order of magnitude is equally
 * likely.
 */
const GAP_MAX_MS: Ms = 200;

type MaintenanceRequest = Wrapping<Pick<ScheduleRequest, 'seed' | 'randomFaults' | 'support'>>;

/** Uses only tasks among `randomFaults`. The simulation has its own sequences for this. */
export const maintenance: Schedule<MaintenanceRequest> = {
  name: 'maintenance',
  description:
    'Starts a maintenance task, such as a compaction, on a node just before or after a fault of ' +
    'its process or disk. A random schedule on real processes can have this if it has such a task.',
  *run({ script, seed, randomFaults, support }: MaintenanceRequest): Script {
    if (support === undefined || support.isSimulated) return yield* script;
    const tasks = randomFaults.filter((name) => isTask(support.faults[name]));
    if (tasks.length === 0) return yield* script;
    const steps = unroll(script);
    const referred = referredSteps(steps);
    const aimed = steps
      .filter((step) => canMeetTask(step) && !referred.has(step.id))
      .filter((step) => drawUnit(seed, 'maintenance', step.id) < AIMED_SHARE)
      .slice(0, Math.max(0, drawnFaultsMax - steps.length));
    for (const step of steps) {
      yield* fromSteps(aimed.includes(step) ? paired(step, tasks, seed) : [step]);
    }
  },
};

/** Whether `maintenance` has added this step of a drawn plan. */
export function isAddedTask({ id }: FaultStep): boolean {
  return id.endsWith(TASK_SUFFIX);
}

/** One request that any node carries out. */
export function isTask(fault: ServiceFault | undefined): boolean {
  if (fault === undefined || fault.target !== undefined || fault.purpose === 'leadership') return false;
  return isInstantFault(fault) && !isControl(fault.begin) && !isByLeader(fault.begin);
}

function canMeetTask(step: FaultStep): boolean {
  const { acts, damagesDisk } = faultKindOf(step.kind) ?? {};
  const target = 'from' in step ? undefined : step.target;
  const isOneNode = typeof target === 'string' ? isRoleOfOneNode(target) : target?.length === 1;
  return (acts?.on === 'processes' || acts?.on === 'disks') && damagesDisk !== true && isOneNode && 'atMs' in step.when;
}

/**
 * A full or slow disk comes before its task. Any other fault comes after it, and is shortened so
 * that it ends at the same time.
 */
function paired(step: FaultStep, tasks: readonly string[], seed: number): FaultStep[] {
  const { id, forMs = instantMs } = step;
  const kind = drawItem(tasks, seed, 'maintenance', 'task', id);
  const task = { id: `${id}${TASK_SUFFIX}`, kind, forMs: Math.min(instantMs, Math.ceil(forMs / 2)) };
  const gapMs = Math.floor(Math.min(GAP_MAX_MS, forMs / 2) ** drawUnit(seed, 'maintenance', 'gap', id));
  const after = (first: string) => ({ target: `@${first}`, when: { atMs: gapMs, after: first } });
  if (step.kind === 'full-disk' || step.kind === 'slow-disk') return [step, { ...task, ...after(id) } as FaultStep];
  return [
    { ...task, target: 'target' in step ? step.target : 'one', when: step.when },
    { ...step, ...after(task.id), forMs: Math.max(1, forMs - gapMs) },
  ] as FaultStep[];
}
