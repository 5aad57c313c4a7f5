/**
 * The phases of a run. They run in the same way in every world: without promises, and with no timer except the cluster's clock. A run that
 * ends early is cancelled by `run-phases.ts`, so no phase looks out for that.
 */
import { all, fromCallback, type JsonObject, type Task } from '../../core/index.ts';
import { stopThreads } from '../clients/thread-tasks.ts';
import { refuseLeftoverData } from './leftover-data.ts';
import type { LoadPhase } from './load-phase.ts';
import { majorityPhase } from './majority-phase.ts';
import { awaitConvergence, convergenceBound } from './recovery/convergence.ts';
import { finalChecks } from './recovery/final-checks.ts';
import type { Run } from './run.ts';
import { startNodes } from './start-nodes.ts';
import { answersIn } from './statuses.ts';

export function* wholeRun(run: Run, load: LoadPhase): Task {
  const measured = yield* setUp(run);
  yield* load.run(measured);
  if (!load.isCutShort) yield* majorityPhase(run, load.faults);
  yield* heal(run, load);
  if (run.interrupted !== undefined) return;
  yield* finalChecks(run);
  yield* hold(run);
}

/** Returns what the load has measured before any fault. */
function* setUp(run: Run): Task<JsonObject> {
  const { plan, cluster, options, watch, steps } = run;
  const { clientProgram } = options;
  yield* startNodes(cluster, plan.system, (node) => run.startOptions(node));
  if (clientProgram !== undefined) yield* fromCallback((ready) => clientProgram.whenReady(ready));
  watch.pollStatuses();
  // The load should not begin during an election. If there is no leader in time, the run goes on.
  const asked = () => watch.fitNodes();
  const { state, bodies = new Map() } = yield* awaitConvergence({ cluster, system: run.system, asked, bound: convergenceBound(plan) });
  run.evidence.togetherAtStart = state !== 'apart';
  run.members.learn(run.system, answersIn(bodies));
  run.nemesis.replicas.noteNonVoters(run.members.nonVoters);
  yield* refuseLeftoverData({ ...options, rules: run.kind.load }, watch.fitNodes());
  yield* steps.topology.awaitWorkers?.() ?? [];
  return steps.load.beforeLoad === undefined ? {} : yield* steps.load.beforeLoad();
}

/** Stops the load, ends every fault, and restarts the nodes. */
function* heal(run: Run, { faults }: LoadPhase): Task {
  run.enter('heal');
  if (run.interrupted === undefined) run.watch.late.heal(run.clock.now());
  yield* all([stopThreads(run.threads), faults.healAll()]);
}

function* hold(run: Run): Task {
  run.isHeld = true;
  yield* run.watch.awaitExits();
  // A user who holds the cluster wants to see it as the faults have left it, so this comes before a control restarts anything.
  yield* fromCallback((released) => run.options.hold(released));
  yield* run.steps.load.afterFinalReads?.() ?? [];
}
