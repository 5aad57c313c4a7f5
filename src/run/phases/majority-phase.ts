/** The phase in which some nodes stay down or partitioned, and the others must serve. */
import { all, type CorePlan, type Ms, type Task, whoServesWith } from '../../core/index.ts';
import { stopThreads } from '../clients/thread-tasks.ts';
import type { RunFaults } from '../goals/run-faults.ts';
import { checkMajorityAvailability, type MajorityResult } from './majority-check.ts';
import { explainMajority } from './recovery/divergence.ts';
import type { Run } from './run.ts';
import { majorityNodes } from './unavailable.ts';

/** Does nothing if the plan has no such phase, or if a node is stuck already. */
export function* majorityPhase(run: Run, faults: RunFaults): Task {
  const { plan, cluster, clock, evidence } = run;
  const { core: drawn, phases } = run.decisions.toPlan();
  if (drawn === undefined || phases.coreMs === 0 || faults.isStuck) return;
  const core = fitToMembers(drawn, run);
  if (core !== drawn) run.decisions.choseMajority(core);

  run.enter('core');
  const aloneSinceMs = yield* isolateMajority(run, faults);
  yield* run.awaitHealth();
  // A node that is not ready yet is started again after every fault has ended, and only that start counts.
  const members = majorityNodes(plan.system.nodes, core);
  if (faults.isStuck || members.some((node) => cluster.state(node) !== 'up' && cluster.lost(node) === undefined)) return;

  const result = yield* checkMajority(run, core, clock.now() - aloneSinceMs);
  if (result.state === 'stuck') run.unsent.majorityFailed(members);
  // If something else starts one of the absent nodes during the phase, the evidence says so, and the result does not count.
  evidence.majority ??= result;
  const counted = evidence.majority;
  const explained = yield* explainMajority(run, counted, core.cuts);
  if (evidence.majority === counted) evidence.majority = explained;
}

/** The majority was drawn before the nodes reported what they are. So it may do without a node that the others need. */
function fitToMembers(drawn: CorePlan, { plan, system, options }: Run): CorePlan {
  const { nodes, config } = plan.system;
  const serves = (core: CorePlan, whoServes = whoServesWith(system, config)): boolean =>
    whoServes({ nodes, up: majorityNodes(nodes, core), cuts: core.cuts }).length > 0;
  if (serves(drawn) || !serves(drawn, whoServesWith(options.system, config))) return drawn;

  let stops: CorePlan['stops'] = [];
  const how = drawn.stops[0]?.how ?? 'dead';
  for (const node of new Set([...drawn.stops.map((stop) => stop.node), ...nodes])) {
    const more = [...stops, { node, how }];
    if (more.length <= drawn.stops.length && serves({ stops: more, cuts: [] })) stops = more;
  }
  return { stops, cuts: [] };
}

/** Stops the load, heals its faults, and takes the other nodes away. Returns since when the majority has been alone. */
function* isolateMajority(run: Run, faults: RunFaults): Task<Ms> {
  let aloneSinceMs: Ms = 0;
  function* isolate(): Task {
    yield* faults.beginMajorityPhase();
    aloneSinceMs = run.clock.now();
  }
  yield* all([stopThreads(run.threads), isolate()]);
  return aloneSinceMs;
}

function* checkMajority(run: Run, core: CorePlan, aloneMs: Ms): Task<MajorityResult> {
  const { plan, cluster, system, workload, threads, convergenceWrites, watch } = run;
  const result = yield* checkMajorityAvailability({
    plan,
    cluster,
    system,
    workload,
    threads,
    convergenceWrites,
    core,
    aloneMs,
    key: run.recorder.newestKey,
    timeoutFactor: run.timeoutFactor(),
    elections: () => watch.elections,
    haveCrashed: (nodes) => watch.fatalCrashes.haveEndedAll(nodes),
  });
  const uncut = run.nemesis.reports().find(({ ofCore, state }) => ofCore === true && state === 'idle');
  if (uncut === undefined || result.state === 'stuck') return result;
  return { state: 'unavailable', why: `the majority was not alone: ${uncut.reason}` };
}
