/** The goal of each service that it takes writes again after the faults. */
import type { Goal, Plan } from '../../core/index.ts';
import { kindOf } from '../kinds/index.ts';
import { describeProbe } from '../phases/recovery/write-findings.ts';
import type { Probed } from '../phases/recovery/write-probes.ts';
import { goal } from './goal.ts';
import { lastingServicesOf, serviceLabel } from './places.ts';

export function writeGoals(probed: readonly Probed[], plan: Plan): Goal[] {
  const { load } = kindOf(plan);
  return lastingServicesOf(plan).flatMap((service) => {
    const own = probed.filter(({ node }) => service.nodes.includes(node));
    if (own.length === 0) return [];
    const isTaken = (kind: string): boolean => own.some(({ f, state }) => f === kind && state === 'acknowledged');
    const taken = [...new Set(own.map(({ f }) => f))].filter(isTaken);
    const isShown = (kind: string): boolean => (load.probes.owesEachKind ? isTaken(kind) : taken.length > 0);
    const lacking = own.find(({ f, state }) => state === 'failed' || !isShown(f));
    const text = {
      id: `writes-after-faults/${service.name || 'cluster'}`,
      what: `${serviceLabel(service)} takes writes again after the faults`,
      test: 'writes after the faults',
      place: serviceLabel(service),
      lack: lacking === undefined ? '' : `after the faults, ${describeProbe(lacking, plan, load.failedWrites)}`,
      ...load.weighWriteGoal(own),
      advice: 'Let the workload or the actions stay possible until the end of the run',
    };
    return [goal(text, lacking === undefined && `${taken.join(', ')} succeeded`)];
  });
}
