import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expandEntry, runLocally } from '../dist/src/run/index.js';
import { onInterrupt, removeAtExit, removeFolder } from './interrupts.mjs';
import { benchEntry, openWindow, WARM_UP_SECONDS } from './load.mjs';

const results = fileURLToPath(new URL('../results', import.meta.url));

/** It ends during the warm-up, so that only the cost of being able to partition is measured. */
const partition = { id: 'f1', kind: 'partition', shape: 'isolate', target: 'follower', when: { atMs: 0 }, forMs: 100 };

/** Operations per second with the complete harness (proxies, recorder, live checkers), like `faultline run --rate 0`. */
export async function measureHarness({ system, nodes, seconds, concurrency, world = 'local' }) {
  const root = mkdtempSync(join(results, '.bench-'));
  removeAtExit(root);
  let removeListener = () => {};
  try {
    const entry = benchEntry({ system, nodes, concurrency, timeLimitMs: (seconds + WARM_UP_SECONDS) * 1000 });
    const verdict = await runLocally({
      ...expandEntry(
        { ...entry, limits: { minOkDuringFaults: 0, maxIdleFaults: 1 }, nemesis: { kind: 'schedule', steps: [partition] } },
        1,
        undefined,
        world,
      ),
      root,
      reproduce: () => 'npm run bench -- harness',
      stopOnViolation: false,
      control(control) {
        removeListener = onInterrupt(() => control.interrupt('interrupted'));
      },
    });
    return { perSecond: okPerSecond(verdict.dir, seconds), outcome: verdict.outcome };
  } finally {
    removeListener();
    removeFolder(root);
  }
}

export function okPerSecond(dir, seconds) {
  const window = openWindow(seconds);
  for (const line of readFileSync(join(dir, 'history.jsonl'), 'utf8').split('\n')) {
    if (line === '') continue;
    const event = JSON.parse(line);
    if (event.f === 'phase' && event.value.name === 'safety') window.begin(event.time);
    window.add(event);
  }
  return window.perSecond();
}
