/** Repeats the faults that scenarios injected in an earlier run, on a system that may now be slower. */
import { awaitEnd, awaitWork, defined, type FaultStep, inject, type Schedule, sleep } from '../core/index.ts';
import { specOf } from '../scenarios/index.ts';
import { REST_MIN_MS } from './executor.ts';
import type { RunView } from './run-view.ts';

export const storedFaults: Schedule<{ readonly steps: readonly FaultStep[]; readonly view: RunView }> = {
  name: 'stored-faults',
  description:
    'A run of a stored `plan.json` begins with the same faults in the same order. Resets and faults that overlapped keep about the same distance, and each other fault waits until the nodes work again. On real processes, the scenarios of a module and of open goals may add more, and failovers are chosen anew.',

  *run({ steps, view }) {
    // These two times are those of the stored run.
    let previousMs = view.elapsedMs();
    let outagesEndMs = Number.NEGATIVE_INFINITY;
    let isInStorm = false;
    for (const step of steps) {
      const { id, kind, when, forMs, everyMs, inPairs } = step;
      const atMs = 'atMs' in when ? when.atMs : 0;
      const isBackground = forMs === undefined;
      const isOfStorm = kind === 'reset' || isBackground;
      if ((isOfStorm && isInStorm) || atMs < outagesEndMs + REST_MIN_MS) {
        yield* sleep(atMs - previousMs);
      } else {
        yield* sleep(atMs - view.elapsedMs());
        yield* awaitWork();
      }
      yield* inject(specOf(step), { id, isBackground, ...defined({ forMs, everyMs, inPairs }) });
      previousMs = atMs;
      isInStorm = isOfStorm;
      if (!isOfStorm) outagesEndMs = Math.max(outagesEndMs, atMs + forMs);
    }
    yield* awaitEnd();
  },
};
