/** Many bugs need a snapshot at some moment that no scenario aims at. So the nodes take snapshots for as long as a scenario lasts. */
import { askClients, type FaultSpec, inject, type Ms, type Script } from '../core/index.ts';
import { isRepeatable } from './repeated-fault.ts';
import type { RunView } from './run-view.ts';
import type { ScenarioCase } from './scenario-case.ts';

/** About every ten writes of a default run. */
const SNAPSHOT_EVERY_MS: Ms = 150;

/** To be called when an attempt has begun. The runner's heal ends the snapshots. */
export function* snapshotsThroughout(own: ScenarioCase, { system, clients }: RunView): Script {
  if (clients === undefined || system.attachment !== undefined || !hasSnapshots(own)) return;
  const faults = Object.entries(system.catalog.faults ?? {});
  const [kind] = faults.find(([name, fault]) => fault.purpose === 'snapshot' && isRepeatable(fault) && own.view.allows(name)) ?? [];
  if (kind === undefined) return;
  yield* inject({ kind, target: 'all' } as FaultSpec, { everyMs: SNAPSHOT_EVERY_MS });
  // These calls are repeated after the recovery, when a node may know them only from a snapshot.
  yield* askClients('withhold-replies');
}

function hasSnapshots({ registration, attempts }: ScenarioCase): boolean {
  if (registration?.group !== 'failover' && registration?.group !== 'database') return false;
  const { snapshots = 'even' } = registration;
  const isEven = (attempts.length - 1) % 2 === 0;
  return snapshots === 'always' || snapshots === (isEven ? 'even' : 'odd');
}
