/** The dynamic faults of a plan that a test writes by hand. */
import {
  type Agenda,
  type AgendaItem,
  type DynamicFaultsPlan,
  type FaultChoice,
  type Ms,
  onlyCoverage,
  type ScenarioGroup,
  type ScenarioSelection,
  turnOf,
} from '../../core/index.ts';
import { registry, repeatedStalls } from '../../scenarios/index.ts';

export interface WrittenAims extends Partial<FaultChoice> {
  /** Beside that for coverage. The run has all of their scenarios, but `repeated-stalls` only with `stallsMs`. */
  readonly groups?: readonly ScenarioGroup[];
  readonly checksRecovery?: boolean;
  readonly stallsMs?: Ms;
  readonly intervalMs?: Ms;
  readonly only?: ScenarioSelection;
  readonly endsAtEvidence?: true;
}

export function aimsOf(written: WrittenAims, hasServices = false): DynamicFaultsPlan {
  const { groups = [], checksRecovery = false, stallsMs, only, ...fields } = written;
  const ofGroups = registry.filter(({ group, scenario }) => groups.includes(group) && scenario !== repeatedStalls);
  const items = ofGroups.map(({ scenario }): AgendaItem => ({ scenario: scenario.name, state: 'selected' }));
  if (stallsMs !== undefined) items.push({ scenario: repeatedStalls.name, state: 'selected', extraMs: stallsMs });
  const profile = profileOf(written, hasServices);
  const agenda: Agenda = { ...onlyCoverage, profile, groups: [...groups, 'coverage'], checksRecovery, items };
  const choice = { agenda, randomFaults: [], durationMs: 1000, overtimeMs: 0, added: [], ...fields };
  return only === undefined ? { kind: 'rounds', ...choice } : { ...turnOf(only), ...choice };
}

function profileOf({ only, intervalMs, groups }: WrittenAims, hasServices: boolean): Agenda['profile'] {
  if (only !== undefined) return 'alone';
  if (hasServices) return intervalMs === undefined ? 'services' : 'paced';
  return groups?.includes('failover') === true ? 'failovers' : 'drawn';
}
