/**
 * Lets code use a capability without asking first. A plan has no fault that its world lacks, but the function of a module's fault may
 * ask for anything. Its call then fails with the cluster's reason.
 */
import { type Done, FaultlineError } from '../core/index.ts';
import type { Clocks, Disks, Processes } from './capabilities.ts';
import type { Cluster } from './cluster.ts';

export function processesOf({ processes, clock }: Pick<Cluster, 'processes' | 'clock'>): Processes {
  if (typeof processes !== 'string') return processes;
  const refuse = (_node: unknown, done: Done): void => failSoon(clock, processes, done);
  return { kill: refuse, stop: refuse, pause: refuse, resume: refuse };
}

export function disksOf({ disks, clock }: Pick<Cluster, 'disks' | 'clock'>): Disks {
  if (typeof disks !== 'string') return disks;
  const refuse = (_nodes: unknown, done: Done): void => failSoon(clock, disks, done);
  return {
    powerCut: refuse,
    wipe: refuse,
    rebuild: refuse,
    setRule: (node, _fault, _rule, done) => refuse(node, done),
    effect: () => ({ calls: 0, damaged: [] }),
  };
}

export function clocksOrFailing({ clocks, clock }: Pick<Cluster, 'clocks' | 'clock'>): Clocks {
  if (typeof clocks !== 'string') return clocks;
  return { skew: (_node, _rule, done) => failSoon(clock, clocks, done) };
}

function failSoon(clock: Cluster['clock'], reason: string, done: Done): void {
  clock.timer(0, () => done(new FaultlineError('platform-unsupported', `This cluster cannot do that: ${reason}.`)));
}
