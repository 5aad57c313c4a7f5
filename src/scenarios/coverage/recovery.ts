/**
 * A node must work again by itself after a broken link: it answers, and catches up if it reports
 * its progress. If a restart came before it could show that, the fault is repeated.
 * A node that is never restarted afterwards shows it in the final checks.
 */
import type { FullScenario, FullScenarioView, NodeId, ServiceView } from '../../system/index.ts';
import { ATTEMPTS_MAX } from '../evidence.ts';
import { drawKindAt, repetitionOf } from '../faults.ts';

export const recovery: FullScenario<{ readonly name: string; readonly service: ServiceView }> = {
  name: 'recovery',
  description:
    'If a node was restarted before it had recovered from a reset, pause or partition, that fault is repeated without the restart.',
  uses: [],
  usesAnyFault: true,
  places: (view) => view.services.map((service) => ({ name: service.id, service })),

  *run({ service }, { view, underLoad }) {
    if (view.isAlone) {
      const kinds = ['partition', 'pause'].filter((kind) => view.chosenFaults.some((fault) => fault.kind === kind));
      for (const kind of kinds) yield* underLoad(drawKindAt(service, kind, view), view.usualDurationMs);
      return;
    }
    const hidden = hiddenRecovery(service, view);
    const fault = view.faults().find(({ step }) => step.id === hidden?.broken);
    if (fault !== undefined) yield* underLoad(repetitionOf(fault), fault.step.forMs ?? view.usualDurationMs);
  },

  goal({ service }, view) {
    const hidden = hiddenRecovery(service, view);
    const proofs = service.nodes.flatMap((node) => {
      const fault = faultWithoutRestart(node, view);
      if (fault === undefined) return [];
      return `${node} after ${fault.startsWith('core-') ? 'the majority phase' : fault}`;
    });
    if (hidden === undefined && proofs.length === 0) return undefined;
    const text = {
      what: `${service.name} works again after a broken link, without a restart`,
      test: 'recovery',
      place: service.name,
      lack: `${hidden?.node} had not shown that it works again after ${hidden?.broken} when ${hidden?.restarted} restarted it`,
      required: view.pursuesGoals,
      advice: 'Leave time between a broken link and the next restart',
    };
    const behind = service.nodes.find((node) => view.activity.behind.has(node));
    if (hidden === undefined && behind !== undefined) {
      // Another fault would not help, and the check of convergence decides whether this is a violation.
      const lack = `${behind} had not caught up with the others after ${view.activity.awaitingRecovery.get(behind)}`;
      return { ...text, lack, required: false, advice: 'Let `converged` compare the progress of the nodes', evidence: false };
    }
    return { ...text, attemptsMax: view.pursuesGoals ? ATTEMPTS_MAX : 0, evidence: hidden === undefined && proofs.join(', ') };
  },
};

/** A node whose recovery a restart has hidden each time, with the last two such faults. */
function hiddenRecovery(service: ServiceView, view: FullScenarioView): { node: NodeId; broken: string; restarted: string } | undefined {
  const { plan, activity } = view;
  for (const node of service.nodes) {
    const faults = activity.restartedBeforeRecovery.get(node);
    if (faults === undefined || faultWithoutRestart(node, view) !== undefined) continue;
    // Without probes, only a node that clients ask can show that it works.
    if (plan.system.services !== undefined || activity.hasAnswered(node)) return { node, ...faults };
  }
  return undefined;
}

function faultWithoutRestart(node: NodeId, { activity }: FullScenarioView): string | undefined {
  return activity.recovered.get(node) ?? activity.awaitingRecovery.get(node);
}
