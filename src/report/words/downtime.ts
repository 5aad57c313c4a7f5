/** What every output says about the time without service. */
import { type Downtime, describePlace, formatCount, isSkipped, type RunFigures, type RunSummary } from '../../core/index.ts';
import { formatMs } from './outcome.ts';

/** A shorter wait is the latency of a system that has served during the fault. */
const EXCUSED_SHOWN_MIN_MS = 50;

/** For lists of runs. That of a skipped scenario or of a planted bug says nothing about the system. */
export function downtimeOfRun(run: RunSummary): Downtime | undefined {
  return isSkipped(run) || run.expected === true ? undefined : (run.figures?.downtime ?? undefined);
}

/** `412 ms in deposed-leader`, `at least 2.1 s around f3 (kill)`. */
export function describeDowntime(downtime: Downtime): string {
  return `${formatDowntime(downtime)}${describeOccasion(downtime)}`;
}

export function formatDowntime({ ms, isCutShort }: Pick<Downtime, 'ms' | 'isCutShort'>): string {
  return `${isCutShort === true ? 'at least ' : ''}${formatMs(ms)}`;
}

/** What ran at the time of the downtime, with a space before it. Empty if nothing did. An outage can outlast its fault. */
export function describeOccasion({ scenario, place, fault }: Downtime): string {
  if (scenario !== undefined) return ` in ${scenario}${place === undefined ? '' : ` at ${describePlace(place)}`}`;
  return fault === undefined ? '' : ` around ${fault.id} (${fault.kind})`;
}

/** The times without service that do not count. Undefined if there are none. */
export function describeExcused({ excused: { withoutMajorityMs = 0, withoutServiceMs = 0, knownMs = 0 } }: Downtime): string | undefined {
  const parts = [
    [withoutMajorityMs, 'while faults left no majority'],
    [withoutServiceMs, 'while faults took a service away'],
    [knownMs, 'during a known hang or crash'],
  ] as const;
  const texts = parts.flatMap(([excusedMs, why]) => (excusedMs < EXCUSED_SHOWN_MIN_MS ? [] : [`up to ${formatMs(excusedMs)} ${why}`]));
  return texts.length === 0 ? undefined : `not counted: ${texts.join(', and ')}`;
}

/** Undefined if every operation was sent. */
export function describeUnsent({ unsentCount = 0 }: Pick<RunFigures, 'unsentCount'>): string | undefined {
  if (unsentCount === 0) return undefined;
  const operations = unsentCount === 1 ? '1 operation' : `${formatCount(unsentCount)} operations`;
  return `${operations} that the rate asked for could not be sent, because clients were waiting`;
}
