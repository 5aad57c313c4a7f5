/** The load of every measurement: no faults, and the next operation as soon as the previous one is answered. */
export function benchEntry({ system = 'raft', nodes, concurrency, timeLimitMs }) {
  return {
    name: 'bench',
    description: 'No faults; as fast as answers come.',
    system: { name: system, nodes: Array.from({ length: nodes }, (_, i) => `n${i + 1}`), args: [], variants: {}, config: {} },
    workload: { name: 'kv' },
    load: { concurrency, ratePerSecond: 0 },
    phases: { safetyMs: timeLimitMs },
    nemesis: { kind: 'none' },
    limits: {},
    repeat: 1,
  };
}

/** The first seconds of a measurement are not counted, because Node is still compiling. */
export const WARM_UP_SECONDS = 2;

/** Counts the operations that end `ok` in the `seconds` after the warm-up. Event times are in nanoseconds. */
export function openWindow(seconds) {
  let from = Number.POSITIVE_INFINITY;
  let count = 0;
  return {
    begin(time) {
      from = time + WARM_UP_SECONDS * 1e9;
    },
    add({ time, type, process }) {
      if (process !== 'nemesis' && type === 'ok' && time >= from && time < from + seconds * 1e9) count += 1;
    },
    perSecond: () => count / seconds,
  };
}
