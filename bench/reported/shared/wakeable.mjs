/** The loop of a worker that waits for notifications. */
import { forever } from '../../applications/shared/forever.mjs';

/** Returns a function that asks for `work` to run. Work that fails is repeated until it succeeds. */
export function wakeable(work) {
  let wakeCount = 0;
  let handledCount = 0;
  void forever(50, async () => {
    const seenCount = wakeCount;
    if (seenCount === handledCount) return;
    await work();
    handledCount = seenCount;
  });
  return () => {
    wakeCount += 1;
  };
}
