/**
 * Decides once which scenarios a run has. `chooseAgenda` is the only planner, and the plan stores its result. Profiles, goals, advice and
 * shrinking only read it, through `agendaOf`.
 */
export { adviceFor, describeReasons, SILENT_OPTIONS } from './advice.ts';
export { type AgendaRequest, type AgendaSubject, chooseAgenda, fullRunMs, narrowAgenda } from './choose.ts';
export { FAILOVER_NODES_MIN, registrationOf, scenarioNamed, scenarioNamesOf, scenariosOfAll } from './names.ts';
export { agendaOf } from './of-plan.ts';
