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

/** V8 lets the heap grow to four times its live size before it collects. Most of a long run's memory would then be garbage. */
export function limitHeapGrowth(): void {
  setFlagsFromString('--heap-growing-percent=50');
}
