/** Before plans had an agenda, these fields implied it. Modules and scripts may read them, so every plan still has them. */
import { type Agenda, defined, type EarlierAgendaFields, hasAllScenarios, selectedItem } from '../core/index.ts';
import { repeatedStalls } from '../scenarios/index.ts';

export function earlierFieldsOf(agenda: Agenda): EarlierAgendaFields {
  const { groups, checksRecovery } = agenda;
  return {
    ...(groups.includes('database') && { databaseScenarios: hasAllScenarios(agenda) ? 'all' : 'default' }),
    ...(groups.includes('failover') && { hasFailovers: true }),
    ...defined({ stallsMs: selectedItem(agenda, repeatedStalls.name)?.extraMs }),
    ...(checksRecovery && { isChecked: true }),
  };
}
