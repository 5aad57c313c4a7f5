/** The part of a run's view that follows from its plan and its system, before any node has started. */
import { capitalize, defined, type Plan, type ResolvedSystem, type Workload } from '../../core/index.ts';
import { type FaultSupport, type PlannedView, type RunView, unmetByRandomFault } from '../../nemesis/index.ts';
import { faultSupport } from '../plan/expand.ts';
import { cutsPower } from '../plan/power-cuts.ts';
import { durabilityOf, servicesThatFailOver } from '../plan/scenarios.ts';

export interface PlannedViewOptions {
  readonly plan: Plan;
  readonly system: ResolvedSystem;
  readonly workload: Workload;
  /** See `LocalRunOptions`. */
  readonly adviceOnPowerCuts?: string | undefined;
}

export function createPlannedView(options: PlannedViewOptions): PlannedView {
  const { plan, system, workload } = options;
  const { nodes, services, config, args } = plan.system;
  const support = faultSupport(system, plan.world, config);
  return {
    plan,
    system,
    clusters: servicesThatFailOver({ system, config, args, nodes, services, workload, support }),
    isDurable: durabilityOf(system, plan),
    losesMessages: support.messages,
    whyNoFileWatches: () => whyNoFileWatches(options, support),
    ...defined({ whyImpossible: explainerOfWorld(options, support) }),
  };
}

function whyNoFileWatches({ plan, adviceOnPowerCuts: onPlainDisks }: PlannedViewOptions, support: FaultSupport): string | undefined {
  if (plan.aims?.watchesFiles === true) return undefined;
  if (support.isSimulated) return 'Use real processes, because only their FUSE disks can hold a file operation';
  const files = support.files();
  if (files !== true) return `It needs FUSE disks: ${files}`;
  return onPlainDisks === undefined ? undefined : 'It needs FUSE disks, on which this run has failed';
}

/** Undefined if the scenarios' own advice holds. */
function explainerOfWorld(options: PlannedViewOptions, support: FaultSupport): RunView['whyImpossible'] {
  if (options.system.attachment !== undefined) return (fault) => whyImpossible(fault, support);
  const advice = adviceOnPowerCuts(options);
  return advice === undefined ? undefined : (fault) => (cutsPower(fault) ? advice : undefined);
}

/** What a durable system lacks for power cuts. Undefined if it can have them. */
export function adviceOnPowerCuts({ plan, system, adviceOnPowerCuts: given }: PlannedViewOptions): string | undefined {
  if (system.attachment !== undefined || durabilityOf(system, plan) !== true) return undefined;
  const { durable, tolerates } = faultSupport(system, plan.world, plan.system.config);
  if (!tolerates('power-cut')) return undefined;
  return durable === true ? given : `Power cuts are left out, because ${durable}`;
}

function whyImpossible(fault: string, support: FaultSupport): string | undefined {
  const possible = support.randomFaults.has(fault) ? (unmetByRandomFault(fault, support)?.why ?? true) : support.can(fault);
  return possible === true ? undefined : capitalize(possible);
}
