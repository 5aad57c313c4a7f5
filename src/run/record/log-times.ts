/** The times of the lines in the nodes' logs. A real process writes its log without them, so its run stores them in a file of their own. */
import { addTo, type CallLogLine, firstIndex, type NodeId, worldNamed } from '../../core/index.ts';
import type { LogTime, RunReader } from '../../store/index.ts';
import { type LogTimes, timedLogLines } from '../calls/nearby-logs.ts';

/** One entry for each series of lines with the same time. */
export function* logTimesOf(reader: RunReader, timeOf: LogTimes): Generator<LogTime> {
  let last: LogTime | undefined;
  for (const { node, line, atMs } of timedLogLines(reader.logs(), timeOf)) {
    if (last?.node === node && last.atMs === atMs) {
      last = { ...last, toLine: line };
      continue;
    }
    if (last !== undefined) yield last;
    last = { node, fromLine: line, toLine: line, atMs };
  }
  if (last !== undefined) yield last;
}

/** The lines of a stored run that have a time. Earlier releases stored no times for real processes. */
export function storedLogLines(reader: RunReader): Iterable<CallLogLine> {
  if (!worldNamed(reader.plan.world).realProcesses) return timedLogLines(reader.logs(), undefined);
  const byNode = new Map<NodeId, LogTime[]>();
  for (const time of reader.logTimes()) addTo(byNode, time.node, time);
  const logs = reader.logs().filter(({ node }) => byNode.has(node));
  return timedLogLines(logs, (node, line) => {
    const times = byNode.get(node) ?? [];
    const time = times[firstIndex(times.length, (i) => (times[i]?.toLine ?? 0) >= line)];
    return time !== undefined && time.fromLine <= line ? time.atMs : undefined;
  });
}
