/** Which of the scenarios for databases a plan gets, and the faults that these need. */
import { type AimsPlan, isForScenarios, type NodeId, type ResolvedSystem, type ScenarioSelection } from '../../core/index.ts';
import { type FaultSupport, unmetByRandomFault } from '../../nemesis/index.ts';
import { interruptedCompaction, laggingVoter, snapshotRestart, systemFaults, unsyncedAck } from '../../scenarios/index.ts';

export interface DatabaseRequest {
  readonly system: ResolvedSystem;
  readonly nodes: readonly NodeId[];
  readonly support: FaultSupport;
  /** The kinds of the chosen faults. */
  readonly namedKinds: readonly string[];
  /** Whether the user has named no faults. */
  readonly hasDefaultFaults: boolean;
  readonly hasFailovers: boolean;
  readonly isDurable: boolean;
  readonly only: ScenarioSelection | undefined;
}

/** Within `tolerates`, `durable` and `defaultFaults`. Of the system's own faults, a user who names the faults gets only those. */
export function faultsOfDatabaseScenarios(extent: AimsPlan['databaseScenarios'], request: DatabaseRequest): string[] {
  const { system, nodes, support, namedKinds, hasDefaultFaults, hasFailovers, isDurable, only } = request;
  const { defaultFaults } = system.catalog;
  const has = ({ name }: { readonly name: string }): boolean => (only === undefined ? extent === 'all' : only.name === name);
  const isPossible = (name: string): boolean => {
    const fault = support.randomFaults.get(name);
    if (fault === undefined || fault.minNodes > nodes.length || unmetByRandomFault(name, support) !== undefined) return false;
    const { kind } = fault.draw(1, name, nodes, false);
    return support.tolerates(kind) && (defaultFaults === undefined || defaultFaults.includes(name) || namedKinds.includes(kind));
  };

  const wanted: string[] = [];
  for (const [name, fault] of hasDefaultFaults ? Object.entries(support.faults) : []) {
    const isInterrupted = fault.purpose === 'compaction' && has(interruptedCompaction);
    if (isForScenarios(fault) || isInterrupted || (has(systemFaults) && fault.liarsMax === undefined)) wanted.push(name);
  }
  // A partition loses single messages, but only holds the data of a stream.
  const hasSnapshots = hasFailovers && Object.values(support.faults).some(({ purpose }) => purpose === 'snapshot');
  if (hasSnapshots && !support.messages) wanted.push('reset');
  const hasUnsyncedAck = has(unsyncedAck) || (only === undefined && !hasFailovers);
  const mayCutPower = isDurable && namedKinds.includes('kill') && isPossible('power-cut-all');
  const slowsSyncs = [interruptedCompaction, laggingVoter, snapshotRestart].some(has);
  if (slowsSyncs || (hasUnsyncedAck && mayCutPower)) wanted.push('slow-disk');
  if (mayCutPower && (has(interruptedCompaction) || hasUnsyncedAck)) wanted.push('power-cut-all');
  // A pause of the load breaks nothing, so even `defaultFaults` does not rule it out.
  const pausesLoad = hasUnsyncedAck && mayCutPower && !Object.hasOwn(support.faults, 'pause-load');
  return [...wanted.filter(isPossible), ...(pausesLoad ? ['pause-load'] : [])];
}
