/** The goals for which only the cluster or the core phase has the evidence. */
import type { LocalCluster } from '../../cluster/local/index.ts';
import { declaresWhoServes, type Goal, type Link, type Plan, type ResolvedSystem } from '../../core/index.ts';
import type { CoreResult } from '../phases/core-phase.ts';
import { canSpareNode } from '../plan/draw-core.ts';
import { goal } from './goal.ts';
import { lastingServicesOf, nameOf } from './places.ts';

/** A system that promises to serve without some of its nodes must do so once. */
export function coreGoals(plan: Plan, system: ResolvedSystem, result: CoreResult | undefined): Goal[] {
  if (!declaresWhoServes(system) || !canSpareNode(plan, system) || result?.state === 'unavailable') return [];
  const away = plan.phases.coreMs === 0 ? [] : (plan.core?.stops ?? []).map(({ node }) => node);
  const place = lastingServicesOf(plan).map(nameOf).join(', ');
  const text = {
    what: `a majority of ${place} serves alone`,
    test: 'service by a majority',
    place,
    lack: away.length === 0 ? 'no node stayed away in a core phase' : 'the core phase was left out, because a node had not recovered',
    required: away.length > 0 && (plan.aims?.overtimeMs ?? 0) > 0,
    advice: away.length === 0 ? 'Give the suite a `core` phase, or run more seeds' : 'Raise `convergence` or `readyTimeout`',
  };
  const hasServed = away.length > 0 && (result?.state === 'served' || result?.state === 'slow');
  return [goal(text, hasServed && `without ${away.join(', ')}`)];
}

/** These goals exist only while they are open. `bypass`: a connection between services that passes no proxy. */
export function processGoals(cluster: LocalCluster, bypass: Link | undefined): Goal[] {
  const looping = cluster.workerInCrashLoop();
  const ofLoop = {
    what: 'each worker keeps running',
    test: 'workers',
    lack: `${looping} failed again and again, and \`restart\` never kept it running. See logs/${looping}.log`,
    advice: 'Let the worker start',
  };
  const addresses = 'Give it addresses from placeholders like {NAME.url}, and let nodes announce {address}, not {host}:{port}';
  const ofBypass = {
    what: 'faults reach every connection between nodes',
    test: 'direct connections',
    lack: `${bypass?.from} has dialled ${bypass?.to} directly, so network faults miss that connection. ${addresses}`,
    advice: addresses,
  };
  const ofFolders = [...cluster.unstruckFolders()].map(([node, folders]) => ({
    what: `a power cut strikes all that ${node} writes`,
    test: `power cuts of what ${node} wrote to ${folders.join(', ')}`,
    lack: 'it is not on its disk',
    required: false,
    advice: 'Name the folders in `data`',
  }));
  return [...(looping === undefined ? [] : [ofLoop]), ...(bypass === undefined ? [] : [ofBypass]), ...ofFolders].map((text) =>
    goal(text, false),
  );
}
