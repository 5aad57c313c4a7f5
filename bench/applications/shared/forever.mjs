import { setTimeout as delay } from 'node:timers/promises';

/** The main loop of a worker. A step that fails is logged, and the next one follows as usual. */
export async function forever(pauseMs, step) {
  for (;;) {
    try {
      await step();
    } catch (error) {
      console.log(`will try again: ${error.message}`);
    }
    await delay(pauseMs);
  }
}
