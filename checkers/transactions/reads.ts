/** What each read has seen, and the anomalies that need no order of versions. The same for lists and registers. */
import type { Anomalies, Witness } from './anomalies.ts';
import { Column, NONE } from './columns.ts';
import { type Link, WR } from './graph.ts';
import { FAIL, OK, type TransactionHistory } from './history.ts';
import type { Words } from './words.ts';

/** What the parts of a check share. */
export interface Analysis {
  readonly history: TransactionHistory;
  readonly words: Words;
  readonly anomalies: Anomalies;
}

export interface Reads {
  /** 1 for a transaction that ended `ok`, or whose outcome is unknown and whose write was read. */
  readonly isCommitted: Uint8Array;
  /** For each step: the last write of its transaction to its key before it, or NONE. */
  readonly ownWrite: Column;
  /** For each write: the next write of its transaction to its key, or NONE. */
  readonly nextWrite: Column;
  /** For each read: the version that others left, without the reader's own appends. NONE if the read does not show one. */
  readonly seen: Column;
  /** For each read: the committed write of another transaction that `seen` ends with, or NONE. */
  readonly source: Column;
  readonly counts: Readonly<Record<'committed' | 'reads' | 'writes', number>>;
}

export function examineReads(analysis: Analysis): Reads {
  const { steps, versions } = analysis.history;
  const reads = {
    ...examineWrites(analysis.history),
    seen: new Column(steps.key.length, NONE),
    source: new Column(steps.key.length, NONE),
  };
  /** For each step: the last read of its transaction of its key before it. */
  const ownRead = new Column(steps.key.length, NONE);
  /** For each version: a read of it whose transaction then wrote the key. */
  const updated = new Column(versions.parent.length, NONE);
  for (let step = 0; step < steps.key.length; step += 1) {
    const previous = steps.previous.get(step);
    if (previous !== NONE) ownRead.set(step, steps.element.get(previous) === NONE ? previous : ownRead.get(previous));
    if (steps.version.get(step) !== NONE) {
      findSource(analysis, reads, step);
      if (previous !== NONE) checkAgainstOwnSteps(analysis, step, reads.ownWrite.get(step), ownRead.get(step));
    } else if (previous !== NONE && steps.element.get(step) !== NONE && reads.ownWrite.get(step) === NONE) {
      checkUpdate(analysis, updated, step);
    }
  }
  checkValuesRead(analysis);
  checkFinalReads(analysis);
  return reads;
}

function examineWrites(history: TransactionHistory): Omit<Reads, 'seen' | 'source'> {
  const { steps, elements, transactions } = history;
  const isCommitted = new Uint8Array(history.size);
  const ownWrite = new Column(steps.key.length, NONE);
  const nextWrite = new Column(steps.key.length, NONE);
  const counts = { committed: 0, reads: 0, writes: 0 };
  for (const transaction of history.markedCommitted) isCommitted[transaction] = 1;
  for (let step = 0; step < steps.key.length; step += 1) {
    const previous = steps.previous.get(step);
    if (previous !== NONE) ownWrite.set(step, steps.element.get(previous) === NONE ? ownWrite.get(previous) : previous);
    if (steps.version.get(step) !== NONE) counts.reads += 1;
    const element = steps.element.get(step);
    if (element === NONE) continue;
    if (ownWrite.get(step) !== NONE) nextWrite.set(ownWrite.get(step), step);
    const transaction = steps.transaction.get(step);
    if (transactions.outcome.get(transaction) === FAIL) continue;
    counts.writes += 1;
    if (elements.version.get(element) !== NONE) isCommitted[transaction] = 1;
  }
  for (let transaction = 0; transaction < history.size; transaction += 1) {
    if (transactions.outcome.get(transaction) === OK) isCommitted[transaction] = 1;
    counts.committed += isCommitted[transaction] as number;
  }
  return { isCommitted, ownWrite, nextWrite, counts };
}

function findSource(analysis: Analysis, reads: Reads, read: number): void {
  const { history } = analysis;
  const { steps, versions, elements } = history;
  const reader = steps.transaction.get(read);
  const returned = steps.version.get(read);
  let seen = returned;
  let write = NONE;
  for (; versions.parent.get(seen) !== NONE; seen = versions.parent.get(seen)) {
    write = elements.write.get(versions.element.get(seen));
    if (write === NONE || steps.transaction.get(write) !== reader) break;
    if (write > read) noteFutureRead(analysis, read, write);
    write = NONE;
  }
  const isOwn = seen !== returned || reads.ownWrite.get(read) !== NONE;
  if (isOwn && history.model === 'rw-register') return;
  const isInitial = versions.parent.get(seen) === NONE;
  if (!isInitial && (write === NONE || reads.isCommitted[steps.transaction.get(write)] === 0)) return;
  reads.seen.set(read, seen);
  reads.source.set(read, write);
  if (!isInitial && seen === returned && reads.nextWrite.get(write) !== NONE)
    noteIntermediateRead(analysis, read, write, reads.nextWrite.get(write));
}

export function noteFutureRead({ anomalies, words }: Analysis, read: number, write: number): void {
  anomalies.note('future-read', () => ({
    steps: [read, write],
    conclusion: `${words.clause(read)}, and only later ${words.did(write)}.`,
  }));
}

function noteIntermediateRead({ anomalies, words, history }: Analysis, read: number, write: number, next: number): void {
  anomalies.note('g1b', () => ({
    steps: [next],
    links: [readFrom(history, write, read)],
    conclusion: `${words.owner(read)} saw a state in the middle of ${words.owner(write)}, which then ${words.did(next)}.`,
  }));
}

/** `ownWrite` and `ownRead` are the last ones of the transaction on this key before the read. */
function checkAgainstOwnSteps(analysis: Analysis, read: number, ownWrite: number, ownRead: number): void {
  const { steps, versions, model } = analysis.history;
  const version = steps.version.get(read);
  if (ownWrite !== NONE && versions.element.get(version) !== steps.element.get(ownWrite))
    return noteContradiction(analysis, 'missed-own-write', ownWrite, read);
  if (ownRead === NONE || (model === 'rw-register' && ownWrite !== NONE)) return;
  // Without the appends between the two reads, the second must equal the first.
  let before = version;
  for (let step = steps.previous.get(read); step !== ownRead && before !== NONE; step = steps.previous.get(step))
    before = versions.element.get(before) === steps.element.get(step) ? versions.parent.get(before) : NONE;
  if (before !== steps.version.get(ownRead)) noteContradiction(analysis, 'non-repeatable-read', ownRead, read);
}

function noteContradiction(
  { anomalies, words }: Analysis,
  rule: 'missed-own-write' | 'non-repeatable-read',
  earlier: number,
  read: number,
): void {
  const why = rule === 'missed-own-write' ? 'It must see its own write as the latest.' : 'Its own steps do not explain the difference.';
  anomalies.note(rule, () => ({ steps: [earlier, read], conclusion: `${words.clause(earlier)}, and then ${words.did(read)}. ${why}` }));
}

/** `write` is the first of its transaction to the key, so the steps before it on that key are reads. */
function checkUpdate(analysis: Analysis, updated: Column, write: number): void {
  const { steps } = analysis.history;
  for (let read = steps.previous.get(write); read !== NONE && steps.version.get(read) !== NONE; read = steps.previous.get(read)) {
    const other = updated.get(steps.version.get(read));
    if (other === NONE) updated.set(steps.version.get(read), read);
    else if (steps.transaction.get(other) !== steps.transaction.get(read)) noteLostUpdate(analysis, other, read);
  }
}

function noteLostUpdate({ history, words, anomalies }: Analysis, first: number, second: number): void {
  const { steps } = history;
  const writeAfter = (read: number): number[] =>
    history
      .stepsOf(steps.transaction.get(read))
      .filter((step) => steps.key.get(step) === steps.key.get(read) && steps.element.get(step) !== NONE)
      .slice(0, 1);
  anomalies.note('lost-update', () => ({
    steps: [first, ...writeAfter(first), second, ...writeAfter(second)],
    conclusion: `${words.owner(first)} and ${words.owner(second)} both ${words.did(first)}, both wrote that key, and both committed. Neither saw the other's write.`,
  }));
}

/** Every element of every version must come from a transaction that may have committed. */
function checkValuesRead({ history, words, anomalies }: Analysis): void {
  const { versions, elements, transactions } = history;
  const unwritten = (read: number, element: number) => (): Witness => ({
    steps: [read],
    conclusion: `${words.clause(read)}, but no transaction wrote ${words.element(element)} to ${words.key(read)}.`,
  });
  const aborted = (read: number, write: number) => (): Witness => ({
    links: [readFrom(history, write, read)],
    conclusion: `${words.owner(write)} failed, so nobody may see its writes.`,
  });
  for (let version = 0; version < versions.parent.length; version += 1) {
    const element = versions.element.get(version);
    if (element === NONE) continue;
    const writer = history.writerOf(element);
    if (writer === NONE) anomalies.note('unwritten-value', unwritten(versions.read.get(version), element));
    else if (transactions.outcome.get(writer) === FAIL)
      anomalies.note('g1a', aborted(versions.read.get(version), elements.write.get(element)));
  }
}

/**
 * A lost write forms no cycle at levels that allow stale reads. But final reads come after all faults have ended and the nodes
 * agree, so a write that even the longest of them lacks is lost.
 */
function checkFinalReads({ history, words, anomalies }: Analysis): void {
  const { steps, versions, transactions, finalReadsFrom, markedFinal } = history;
  if (finalReadsFrom === NONE && markedFinal.size === 0) return;
  /** The position before which a write must have committed for this read to show it; NONE unless the read is final. */
  const dueAt = (read: number): number => {
    const reader = steps.transaction.get(read);
    const invocation = transactions.invocation.get(reader);
    if (markedFinal.has(reader)) return invocation;
    return invocation >= finalReadsFrom ? finalReadsFrom : NONE;
  };
  const lengthOf = (read: number): number => (read === NONE ? NONE : versions.length.get(steps.version.get(read)));
  const longest = new Column(history.roots.length, NONE);
  for (let step = 0; step < steps.key.length; step += 1) {
    if (steps.version.get(step) === NONE || dueAt(step) === NONE) continue;
    const known = longest.get(steps.key.get(step));
    const lead = lengthOf(step) - lengthOf(known) || dueAt(step) - dueAt(known);
    if (lead > 0) longest.set(steps.key.get(step), step);
  }
  const isKept = new Uint8Array(history.elements.write.length);
  for (let key = 0; key < longest.length; key += 1)
    if (longest.get(key) !== NONE) for (const element of history.elementsOf(steps.version.get(longest.get(key)))) isKept[element] = 1;
  const lost: number[] = [];
  for (let step = 0; step < steps.key.length; step += 1) {
    const read = longest.get(steps.key.get(step));
    if (steps.element.get(step) === NONE || read === NONE || isKept[steps.element.get(step)] === 1) continue;
    const writer = steps.transaction.get(step);
    const isAcknowledged = transactions.outcome.get(writer) === OK && transactions.completion.get(writer) < dueAt(read);
    if (isAcknowledged && (history.model === 'list-append' || lengthOf(read) === 0)) lost.push(step);
  }
  const [write] = lost;
  if (write === undefined) return;
  const read = longest.get(steps.key.get(write));
  const total = lost.length === 1 ? '' : ` In all, ${lost.length} committed writes are missing.`;
  anomalies.note('acknowledged-write-lost', () => ({
    steps: [write, read],
    conclusion: `${words.clause(write)} and committed, but in the final reads ${words.clause(read)}, without it.${total}`,
  }));
}

export function readFrom({ steps }: TransactionHistory, write: number, read: number): Link {
  return { kind: WR, from: steps.transaction.get(write), to: steps.transaction.get(read), fromStep: write, toStep: read };
}

/** The last write of a transaction to each key. */
export function lastWritesOf({ steps, transactions }: TransactionHistory, reads: Reads, writer: number): number[] {
  const writes: number[] = [];
  for (let step = transactions.firstStep.get(writer); step < transactions.endStep.get(writer); step += 1)
    if (steps.element.get(step) !== NONE && reads.nextWrite.get(step) === NONE) writes.push(step);
  return writes;
}
