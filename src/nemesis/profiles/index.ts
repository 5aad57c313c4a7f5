/**
 * A profile is the order of the scenarios in a run. Together they are the one script that chooses the
 * faults, beside the steps of the plan: first those of the time limit, and then those that extend the load.
 */
import { awaitEnd, type FaultStep, type Script, sleep, worldNamed } from '../../core/index.ts';
import { onlyWhile, whileAgreeing, withSchedule } from '../combinators.ts';
import { storedFaults } from '../replay.ts';
import type { ScenarioRunner } from '../runner.ts';
import { failoverRounds } from './failovers.ts';
import { LoadExtension } from './load-extension.ts';
import { oneScenario } from './one-scenario.ts';
import { pacedFaults } from './paced-faults.ts';
import { serviceRounds } from './service-rounds.ts';

/** `stored`: the faults that the run which stored this plan has injected. */
export function* chooseFaults(runner: ScenarioRunner, stored: readonly FaultStep[]): Script {
  const { view, run } = runner;
  const { aims, phases, world } = run.plan;
  if (aims === undefined) return yield* sleep(phases.safetyMs);
  if (aims.kind === 'sequence') return yield* onlyWhile(() => runner.hasRoom(), oneScenario(runner, aims.turns));

  const extension = new LoadExtension(runner);
  // Real nodes elect other leaders each time, so the stored targets would miss them.
  const isChosenAnew = view.hasFailovers && !worldNamed(world).deterministic;
  const left = yield* whileAgreeing(isChosenAnew ? [] : stored, allScenarios(runner, extension));
  if (left.length === 0) return;
  yield* extension.postponedBy(withSchedule(storedFaults, { steps: left, view: run }));
  yield* extension.run();
}

function* allScenarios(runner: ScenarioRunner, extension: LoadExtension): Script {
  const profile = profileOf(runner);
  if (profile !== undefined) {
    yield* onlyWhile(() => runner.hasRoom(), profile);
    yield* awaitEnd();
  }
  yield* extension.run();
}

/** Undefined if the faults within the time limit are steps of the plan. */
function profileOf(runner: ScenarioRunner): Script | undefined {
  const { plan, agenda, services } = runner.view;
  const [cluster] = services;
  if (agenda.profile === 'services') return withSchedule(serviceRounds, runner);
  const intervalMs = plan.aims?.kind === 'rounds' ? plan.aims.intervalMs : undefined;
  if (agenda.profile === 'paced') return withSchedule(pacedFaults, { runner, intervalMs: intervalMs ?? 0 });
  return agenda.profile === 'failovers' && cluster !== undefined ? failoverRounds(runner, cluster) : undefined;
}
