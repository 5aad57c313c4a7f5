/**
 * A node must work again by itself after a broken link: it answers, and catches up if it reports
 * its progress. If a restart came before it could show that, the fault is repeated.
 * A node that is never restarted afterwards shows it in the final checks.
 */
import { goal, type NodeId, pursuesGoals, type Script, type ServicePlan } from '../../core/index.ts';
import { specOf, underLoad } from '../combinators.ts';
import { nameOf, type RunView } from '../run-view.ts';
import { usualDurationMs } from './allowed-faults.ts';
import { ATTEMPTS_MAX, type GoalPlace, type GoalScenario, idOf } from './scenario.ts';

export const recovery: GoalScenario<GoalPlace & { readonly service: ServicePlan }> = {
  name: 'recovery',
  description:
    'If a node was restarted before it had recovered from a reset, pause or partition, that fault is repeated without the restart.',
  attemptsMax: (_, { required }) => (required ? ATTEMPTS_MAX : 0),

  places: (view) => view.services().map((service) => ({ id: idOf(service), service })),

  *run({ service }, view) {
    const hidden = hiddenRecovery(service, view);
    if (hidden !== undefined) yield* repeatFault(hidden.broken, view);
  },

  goal({ service }, view) {
    const hidden = hiddenRecovery(service, view);
    const proofs = service.nodes.flatMap((node) => {
      const fault = faultWithoutRestart(node, view);
      return fault === undefined ? [] : [`${node} after ${fault}`];
    });
    if (hidden === undefined && proofs.length === 0) return undefined;
    const text = {
      what: `${nameOf(service)} works again after a broken link, without a restart`,
      test: 'recovery',
      place: nameOf(service),
      lack: `${hidden?.node} had not shown that it works again after ${hidden?.broken} when ${hidden?.restarted} restarted it`,
      required: pursuesGoals(view.plan),
      advice: 'Leave time between a broken link and the next restart',
    };
    const behind = service.nodes.find((node) => view.activity.behind.has(node));
    if (hidden === undefined && behind !== undefined) {
      // Another fault would not help, and the check of convergence decides whether this is a violation.
      const lack = `${behind} had not caught up with the others after ${view.activity.awaitingRecovery.get(behind)}`;
      return goal({ ...text, lack, required: false, advice: 'Let `converged` compare the progress of the nodes' }, false);
    }
    return goal(text, hidden === undefined && proofs.join(', '));
  },
};

/** Injects an earlier fault again, on the same nodes. */
export function* repeatFault(id: string, view: RunView): Script {
  const step = view.decided().faults.find((each) => each.id === id);
  const start = view.activity.faultStarts.get(id);
  if (step === undefined || start === undefined) return;
  const spec = specOf(step);
  const forMs = step.forMs ?? usualDurationMs(view);
  if ('from' in spec || spec.target === undefined) yield* underLoad(spec, forMs);
  else yield* underLoad({ ...spec, target: start.targets }, forMs);
}

/** A node whose recovery a restart has hidden each time, with the last two such faults. */
function hiddenRecovery(service: ServicePlan, view: RunView): { node: NodeId; broken: string; restarted: string } | undefined {
  const { plan, activity } = view;
  for (const node of service.nodes) {
    const faults = activity.restartedBeforeRecovery.get(node);
    if (faults === undefined || faultWithoutRestart(node, view) !== undefined) continue;
    // Without probes, only a node that clients ask can show that it works.
    if (plan.system.services !== undefined || activity.hasAnswered(node)) return { node, ...faults };
  }
  return undefined;
}

function faultWithoutRestart(node: NodeId, { activity }: RunView): string | undefined {
  return activity.recovered.get(node) ?? activity.awaitingRecovery.get(node);
}
