/** Which disks the faults of a plan need, and what remains of the plan on plain disks. */
import { chooseDiskMethod, type DiskMethod } from '../../cluster/local/index.ts';
import {
  type AgendaItem,
  type FaultStep,
  type Plan,
  possibleFaults,
  type ResolvedSystem,
  randomFaults,
  worldNamed,
} from '../../core/index.ts';

interface PlannedSystem {
  readonly plan: Plan;
  readonly system: ResolvedSystem;
}

export function diskMethodOf({ plan, system }: PlannedSystem): DiskMethod {
  const kinds = possibleFaults(plan).map(({ kind }) => kind);
  return chooseDiskMethod(worldNamed(plan.world), system, kinds, plan);
}

/** Whether the run has FUSE disks in a world without namespaces. Only a process with private mounts can carry it out. */
export function needsPrivateMounts(planned: PlannedSystem): boolean {
  const { realProcesses, startsNodes, privateNamespaces } = worldNamed(planned.plan.world);
  return realProcesses && startsNodes && !privateNamespaces && diskMethodOf(planned) === 'fuse';
}

/** Whether the plan's own faults include a power cut. Those that the planner has added for scenarios do not count. */
export function namesPowerCuts({ faults, aims }: Plan): boolean {
  return faults.some(({ kind }) => kind === 'power-cut') || (aims?.randomFaults.some(cutsPower) ?? false);
}

/** A step that cuts the power becomes a kill, because other steps may refer to it. */
export function withoutPowerCuts({ faults, aims, ...plan }: Plan): Plan {
  const steps = faults.map((step): FaultStep => (step.kind === 'power-cut' ? { ...step, kind: 'kill' } : step));
  if (aims === undefined) return { ...plan, faults: steps };
  const { randomFaults: chosen, scenarioFaults = [], agenda, watchesFiles: _watchesFiles, ...rest } = aims;
  const ofScenarios = scenarioFaults.filter((name) => !cutsPower(name));
  return {
    ...plan,
    faults: steps,
    aims: {
      ...rest,
      randomFaults: chosen.filter((name) => !cutsPower(name)),
      ...(ofScenarios.length > 0 && { scenarioFaults: ofScenarios }),
      agenda: { ...agenda, items: agenda.items.map(itemWithoutPowerCuts) },
    },
  };
}

function itemWithoutPowerCuts(item: AgendaItem): AgendaItem {
  if (item.state !== 'selected' || item.faults === undefined) return item;
  return { ...item, faults: item.faults.filter((name) => !cutsPower(name)) };
}

/** `fault`: a kind, or the name of a random fault. */
export function cutsPower(fault: string): boolean {
  return randomFaults.get(fault)?.draw(1, fault, ['n1', 'n2', 'n3'], false).kind === 'power-cut';
}
