/**
 * The agenda of a run, from its plan. A plan need not list every scenario: one with fixed steps lists none, and a stored one lacks those
 * that the registry has gained since. The pass of its run still has to name them.
 */
import { type Agenda, type AgendaItem, defined, type LeftOutReason, onlyCoverage, type Plan, possibleFaults } from '../core/index.ts';
import type { Registration } from '../scenarios/index.ts';
import { narrowAgenda } from './choose.ts';
import { listItems, type Subject } from './subject.ts';

interface PlannedSubject extends Subject {
  readonly plan: Plan;
}

export function agendaOf(planned: PlannedSubject): Agenda {
  const { plan, clusters } = planned;
  const { aims } = plan;
  if (aims?.kind === 'sequence') return narrowAgenda(aims.agenda, aims.turns);

  const agenda = aims?.agenda ?? onlyCoverage;
  // The plan has its failovers, whatever the module says by now.
  const subject = agenda.groups.includes('failover') && clusters.length === 0 ? { ...planned, clusters: [''] } : planned;
  const listed = ({ scenario }: Registration): AgendaItem | undefined => agenda.items.find((item) => item.scenario === scenario.name);
  const items = listItems(
    subject,
    (registration) => {
      const item = listed(registration);
      if (item === undefined) return reasonsAgainstUnlisted(registration, plan);
      return item.state === 'left-out' ? item.reasons : [];
    },
    (registration) => {
      const item = listed(registration);
      return item?.state === 'selected' ? defined({ faults: item.faults, lacks: item.lacks, extraMs: item.extraMs }) : {};
    },
  );
  return { ...agenda, items };
}

/** Any fault can meet the goals of the scenarios for coverage, so every run has those. */
function reasonsAgainstUnlisted({ scenario, group, isOnRequest }: Registration, plan: Plan): LeftOutReason[] {
  if (isOnRequest !== true) return group === 'coverage' ? [] : [whyLeftOut(plan)];
  if (plan.aims === undefined) return ['on-request', whyLeftOut(plan)];
  return scenario.uses.every((kind) => mayAdd(plan, kind)) ? [] : ['on-request'];
}

function mayAdd(plan: Plan, kind: string): boolean {
  return possibleFaults({ ...plan, faults: [] }).some((fault) => fault.kind === kind);
}

function whyLeftOut({ aims, faults, faultsDrawn, swarmKinds }: Plan): LeftOutReason {
  if (swarmKinds !== undefined) return 'swarm';
  if (aims !== undefined) return 'older-plan';
  return faults.length === 0 || faultsDrawn === true ? 'no-faults' : 'schedule';
}
