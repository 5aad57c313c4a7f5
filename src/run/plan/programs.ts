/** Connects runs to the simulator of ordinary Node programs. It is large, so it is loaded only with a module that may need it. */
import { setFlagsFromString } from 'node:v8';
import { getOrInsert, type Plan, type ResolvedSystem, runsPrograms, stdioOf } from '../../core/index.ts';
import * as systemExports from '../../system/index.ts';

type Simulator = typeof import('../../cluster/simulated/programs/index.ts');

let loaded: Simulator | undefined;
const reasons = new Map<ResolvedSystem, Map<string, string | undefined>>();

export async function loadProgramSimulator(): Promise<void> {
  loaded ??= await import('../../cluster/simulated/programs/index.ts');
}

/**
 * Call this before starting a worker thread that simulates. V8's background compiler keeps the context of each boot alive, so the heap would
 * grow with every seed of a program. The flag counts only for threads that start later.
 */
export function prepareWorkers(): void {
  if (loaded !== undefined) setFlagsFromString('--no-concurrent-recompilation');
}

export function programSimulator(): Simulator {
  if (loaded === undefined) throw new Error('the simulator of programs is used before a module was loaded');
  return loaded;
}

/** Why the programs of this plan cannot be simulated, as far as that is known before they start. */
export function whyNoProgramSimulation(system: ResolvedSystem, plan: Plan): string | undefined {
  const { from, config } = plan.system;
  if ((from === undefined && stdioOf(system) === undefined) || loaded === undefined) return 'it runs as real processes only';
  const known = getOrInsert(reasons, system, () => new Map());
  const key = JSON.stringify(config);
  if (!known.has(key)) known.set(key, loaded.whyNotSimulated(system, plan));
  return known.get(key) !== undefined ? `it runs as real processes only, because ${known.get(key)}` : undefined;
}

/** What the module imports in a simulation. Its definition was checked when it was first loaded. */
export const providedModules: Readonly<Record<string, object>> = {
  'faultline/system': { ...systemExports, defineSystem: (definition: unknown) => definition },
};

/**
 * Calls a function that simulates runs of this system. A simulation of programs runs promise jobs, which V8 allows only outside of another
 * one. So code that has awaited something must simulate through this function.
 */
export function inNewTask<Result>(system: ResolvedSystem | undefined, simulate: () => Result): Promise<Result> {
  return new Promise((resolve, reject) => {
    const run = (): void => {
      try {
        resolve(simulate());
      } catch (error) {
        reject(error);
      }
    };
    if (system === undefined || runsPrograms(system)) setImmediate(run);
    else run();
  });
}
