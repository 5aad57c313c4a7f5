/** Runs the reference Raft with nodes that a test makes misbehave. */
import type { Host, Plan, SimulatedLaunch, System } from '../../core/index.ts';
import { flat, resolved } from '../../system/test-support/resolve.ts';
import { type Expansion, resolvePlan } from '../plan/expand.ts';
import { type SimulatedRun, type SimulatedRunOptions, simulateRun } from '../simulated-run.ts';

interface Changes extends Partial<Omit<SimulatedRunOptions, 'expansion'>> {
  /** Called for each boot of a node, before its start. */
  host(host: Host, launch: SimulatedLaunch): void;
  readonly fields?: Partial<System>;
}

export function runWithHosts(planned: Plan | Expansion, { host: change, fields, ...options }: Changes): SimulatedRun {
  const expansion = 'plan' in planned ? planned : resolvePlan(planned);
  const system = flat(expansion.system);
  const simulate = (launch: SimulatedLaunch): Host => {
    const host = system.simulate?.(launch);
    if (host === undefined) throw new Error('the system of this test can be simulated');
    change(host, launch);
    return host;
  };
  const changed = resolved({ ...system, ...fields, simulate });
  return simulateRun({ expansion: { ...expansion, system: changed }, reproduce: () => 'again', ...options });
}
