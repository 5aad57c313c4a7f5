/** Bounds the growth of the whole process while a history is read and checked. Both are synchronous, so one limit applies at a time. */

export class OutOfMemory extends Error {}

/** Node itself grows by up to this much, so a lower limit cannot be measured. */
const measurableBytes = 64 * 2 ** 20;

/** The rest of a limit is for Node itself, and for the tables that double between two looks. */
const growthShare = 0.75;

let ceilingBytes = Number.POSITIVE_INFINITY;

/** Throws OutOfMemory if `act` calls `mustFitMemory` after the process has grown by most of `bytes`. */
export function withMemoryLimit<Result>(bytes: number | undefined, act: () => Result): Result {
  const outer = ceilingBytes;
  if (bytes !== undefined) ceilingBytes = process.memoryUsage.rss() + Math.max(bytes * growthShare, measurableBytes);
  try {
    return act();
  } finally {
    ceilingBytes = outer;
  }
}

/** At least 1, and infinite without a limit. */
export function freeMemoryBytes(): number {
  return ceilingBytes === Number.POSITIVE_INFINITY ? ceilingBytes : Math.max(1, ceilingBytes - process.memoryUsage.rss());
}

/** `neededBytes`: what is about to be allocated. */
export function mustFitMemory(neededBytes = 0): void {
  if (freeMemoryBytes() <= Math.max(1, neededBytes)) throw new OutOfMemory();
}
