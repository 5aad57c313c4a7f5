/** The plan of the strategy `random`: that of the entry, with bounds in virtual time. */

import { defaultSimulation, type Plan, type Systems, timingOf } from '../../core/index.ts';
import { buildPlan, resolveSystemAndWorkload, withMajorityPhase } from '../../run/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import type { Kept } from './kept.ts';
import { boundsOf } from './phases.ts';

export function randomPlan(entry: SuiteEntry, seed: number, kept: Kept, systems: Systems): Plan {
  const plan = buildPlan(entry, seed, systems, 'simulated');
  const { config } = plan.system;
  const { system } = resolveSystemAndWorkload(entry, systems);
  const timing = timingOf(system, config);
  const phases = { ...plan.phases, ...boundsOf(timing, plan.load), ...kept.phases };
  return withMajorityPhase({ ...plan, phases, simulation: defaultSimulation }, system);
}
