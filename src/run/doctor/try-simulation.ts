import { type Ms, messageOf, type RunVerdict, type Systems, type WorldName } from '../../core/index.ts';
import { explainOutcome } from '../../report/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import { runLocally } from '../local-run.ts';
import { expandEntry } from '../plan/expand.ts';
import { inNewTask } from '../plan/programs.ts';
import { simulateRun } from '../simulated-run.ts';
import { withTemporaryFolder } from '../temporary.ts';

const CALM_MS: Ms = 2000;

/**
 * Simulates one seed of the entry twice, and compares a run without faults with the same run on real processes. Returns why the system
 * cannot be simulated; undefined if it can.
 */
export async function trySimulation(entry: SuiteEntry, systems: Systems, realWorld: WorldName = 'local'): Promise<string | undefined> {
  const simulate = (which: SuiteEntry): Promise<RunVerdict | Error> =>
    inNewTask(undefined, () => {
      try {
        return simulateRun({ expansion: expandEntry(which, 1, systems, 'simulated'), reproduce: () => '', stopOnViolation: true }).verdict;
      } catch (error) {
        return new Error(messageOf(error));
      }
    });
  const first = await simulate(entry);
  if (first instanceof Error) return first.message;
  if (first.outcome === 'broken') return first.reason ?? 'its run was broken';
  if (Object(await simulate(entry)).digest !== first.digest) return 'Two runs of one seed differ: something depends on more than the seed.';
  const calm: SuiteEntry = { ...entry, nemesis: { kind: 'none' }, phases: { ...entry.phases, safetyMs: CALM_MS, coreMs: 0 } };
  // Code that shuts down runs only when a node is asked to stop. A system that does not promise to survive that may refuse the plan.
  const stopped = await simulate({ ...calm, nemesis: { kind: 'random', randomFaults: ['restart'], intervalMs: 500, durationMs: 100 } });
  if (!(stopped instanceof Error) && stopped.code === 'cannot-simulate') return stopped.reason;
  const simulated = await simulate(calm);
  if (simulated instanceof Error) return simulated.message;
  return describeWorldDifference(simulated, await runOnProcesses(calm, systems, realWorld));
}

function runOnProcesses(entry: SuiteEntry, systems: Systems, world: WorldName): Promise<RunVerdict> {
  const expansion = expandEntry(entry, 1, systems, world);
  return withTemporaryFolder('faultline-doctor-', (root) => runLocally({ ...expansion, root, reproduce: () => '', stopOnViolation: true }));
}

/** A real run that decided nothing, as on a busy machine, says nothing about the simulation. */
function describeWorldDifference(simulated: RunVerdict, real: RunVerdict): string | undefined {
  if (simulated.outcome === real.outcome || (real.outcome !== 'pass' && real.outcome !== 'violation')) return undefined;
  const describe = (verdict: RunVerdict): string =>
    verdict.outcome === 'pass'
      ? 'passes'
      : `is ${verdict.outcome === 'violation' ? 'a violation' : verdict.outcome}: ${explainOutcome(verdict).headline}`;
  return [
    `The same plan without faults ends differently in the two worlds, so take this as a difference of the simulator, and test with \`run\`.`,
    `On real processes it ${describe(real)}`,
    `In simulation it ${describe(simulated)}`,
  ].join('\n');
}
