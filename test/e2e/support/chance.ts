import type { TestContext } from 'vitest';

const TRIES_MAX = 5;

/**
 * Repeats a control that needs a coincidence with the seeds from 1 on, until a run finds the bug, and returns the last run. The number of
 * tries goes into the JUnit file, where it shows a control that has become weaker.
 */
export async function tryUntilFound<Run>(
  annotate: TestContext['annotate'],
  run: (seed: string) => Promise<Run>,
  isFound: (run: Run) => boolean,
): Promise<Run> {
  for (let seed = 1; ; seed += 1) {
    const result = await run(String(seed));
    if (isFound(result) || seed === TRIES_MAX) {
      await annotate(`used ${seed} of ${TRIES_MAX} tries`);
      return result;
    }
  }
}
