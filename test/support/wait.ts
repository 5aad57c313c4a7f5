/**
 * Tests wait for conditions. The bound of a wait only ends a hang: a machine that does other work may take a hundred times as long as an idle
 * one, and no test may fail for that. Vitest's own bound, one second, is too short.
 */
export const deadline = { timeout: 120_000, interval: 10 };

/** Waits for a condition. The error says what was awaited. */
export async function until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  const endsAt = Date.now() + deadline.timeout;
  while (!(await condition())) {
    if (Date.now() > endsAt) throw new Error(`waited ${deadline.timeout} ms for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

/** The message of each expectation that a run has left nothing behind. The full tier does not repeat a file that fails with it. */
export const LEAK = 'something was left behind';

/** Waits until what a run has started or made is gone. */
export function untilGone(what: string, isGone: () => boolean): Promise<void> {
  return until(`the end of ${what}: ${LEAK}`, isGone);
}
