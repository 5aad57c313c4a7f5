/** Settings of V8 for the whole process. */
import { setFlagsFromString } from 'node:v8';

let isInliningLimited = false;

/**
 * A simulation spreads its time over hundreds of functions, and optimizing them took almost a third of a short command's CPU time.
 * With less inlining than the default of 920 bytes, they compile sooner and run as fast.
 */
export function limitInlining(): void {
  if (!isInliningLimited) setFlagsFromString('--max-inlined-bytecode-size-cumulative=150');
  isInliningLimited = true;
}

/**
 * Until the returned function is called, V8 optimizes only the hottest functions. A search that ends within seconds would not earn back the
 * optimization of the others. Only the V8 of Node 20 has this flag, and another one would print an error.
 */
export function deferOptimization(): () => void {
  if (!process.versions.v8.startsWith('11.3.')) return () => {};
  setFlagsFromString('--ticks-before-optimization=30');
  return () => setFlagsFromString('--ticks-before-optimization=3');
}

/** V8 lets the heap grow to four times its live size before it collects. Most of a long run's memory would then be garbage. */
export function limitHeapGrowth(): void {
  setFlagsFromString('--heap-growing-percent=50');
}
