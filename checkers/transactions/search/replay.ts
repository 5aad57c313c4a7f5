/**
 * Checks the order that a search found against the history itself, with none of the search's data. A mistake in the search must not become
 * a pass.
 */
import { Column, NONE } from '../columns.ts';
import { OK } from '../history.ts';
import type { Observed } from './accesses.ts';
import type { Demands } from './precedence.ts';

/**
 * Whether the schedule runs every committed transaction once, in the order of time that is demanded, and explains each read. Below snapshot
 * isolation a read may return an older version, and only the search's own execution checks which.
 */
export function replays(observed: Observed, { visibility, order }: Demands, schedule: readonly number[]): boolean {
  const { history, reads } = observed;
  const { steps, transactions, versions } = history;
  const readsLatest = visibility === 'serial' || visibility === 'snapshot';
  const startedAt = new Column(history.size, NONE);
  const committedAt = new Column(history.size, NONE);
  /** For each key: the last write. For each element: the one that it followed. */
  const lastWrite = new Column(history.roots.length, NONE);
  const followed = new Column(history.elements.write.length, NONE);
  const elementOf = (write: number): number => (write === NONE ? NONE : steps.element.get(write));
  const commitOf = (write: number): number => committedAt.get(steps.transaction.get(write));
  for (let time = 0; time < schedule.length; time += 1) {
    const isStart = (schedule[time] as number) < 0;
    const transaction = isStart ? ~(schedule[time] as number) : (schedule[time] as number);
    const times = isStart ? startedAt : committedAt;
    if (times.get(transaction) !== NONE || reads.isCommitted[transaction] === 0) return false;
    times.set(transaction, time);
    const start = startedAt.get(transaction);
    if (start === NONE || (visibility !== 'snapshot' && time > start + 1)) return false;
    const openReads = isStart && readsLatest ? history.openReads.get(transaction) : undefined;
    if (openReads?.some(({ key, fits }) => !fits(elementOf(lastWrite.get(key)))) === true) return false;
    for (let step = transactions.firstStep.get(transaction); step < transactions.endStep.get(transaction); step += 1) {
      const last = lastWrite.get(steps.key.get(step));
      if (isStart && reads.seen.get(step) !== NONE) {
        const source = reads.source.get(step);
        if (readsLatest ? versions.element.get(reads.seen.get(step)) !== elementOf(last) : source !== NONE && commitOf(source) === NONE)
          return false;
      } else if (!isStart && steps.element.get(step) !== NONE) {
        if (last !== NONE && commitOf(last) > start && commitOf(last) !== time) return false;
        followed.set(steps.element.get(step), elementOf(last));
        lastWrite.set(steps.key.get(step), step);
      }
    }
  }
  if (schedule.length !== 2 * reads.counts.committed) return false;
  if (history.model === 'list-append')
    for (let version = 0; version < versions.parent.length; version += 1) {
      const parent = versions.parent.get(version);
      if (parent !== NONE && followed.get(versions.element.get(version)) !== versions.element.get(parent)) return false;
    }
  return order === 'data' || followsTime(observed, order === 'process', startedAt, committedAt);
}

function followsTime({ history, reads }: Observed, isPerClient: boolean, startedAt: Column, committedAt: Column): boolean {
  const { events, transactions } = history;
  const latestCommit = new Column(history.processes.length, NONE);
  for (let position = 0; position < events.transaction.length; position += 1) {
    const transaction = events.transaction.get(position);
    const group = isPerClient ? transactions.client.get(transaction) : 0;
    if (transactions.invocation.get(transaction) === position) {
      if (reads.isCommitted[transaction] === 1 && startedAt.get(transaction) < latestCommit.get(group)) return false;
    } else if (transactions.outcome.get(transaction) === OK)
      latestCommit.set(group, Math.max(latestCommit.get(group), committedAt.get(transaction)));
  }
  return true;
}
