/** The calls of an application that findings cite, read from its history. */
import {
  type CheckerResult,
  citedEvent,
  type History,
  type HistoryEvent,
  isClientEvent,
  isJsonObject,
  type Ms,
  type ThreadId,
} from '../../core/index.ts';
import { findingsInOrder } from '../../findings/index.ts';
import { CallIds } from './call-ids.ts';

const CALLS_PER_FINDING = 3;

export interface CitedCall {
  /** The history index of its invocation. */
  readonly invoke: number;
  readonly id: number;
  readonly client: ThreadId;
  readonly startMs: Ms;
  /** Infinite if it never ended. */
  readonly endMs: Ms;
}

/** Those of the leading finding come first. Each event of the history is at its `index`. */
export function citedCalls(results: Readonly<Record<string, CheckerResult>>, history: History, concurrency: number): CitedCall[] {
  const isCall = (index: number): boolean => invokedActionId(citedEvent(history, index)) !== undefined;
  const indexes = findingsInOrder(results).flatMap(({ finding }) => (finding.events ?? []).filter(isCall).slice(0, CALLS_PER_FINDING));
  return [...new Set(indexes)].flatMap((invoke) => {
    const invocation = citedEvent(history, invoke);
    const id = invokedActionId(invocation);
    if (id === undefined || invocation === undefined || !isClientEvent(invocation)) return [];
    const completion = history.find(({ index, process }) => index > invoke && process === invocation.process);
    const endMs = (completion?.time ?? Number.POSITIVE_INFINITY) / 1e6;
    return { invoke, id, client: `c${invocation.process % concurrency}`, startMs: invocation.time / 1e6, endMs };
  });
}

export function idsOfCalls(history: History): CallIds {
  const ids = new CallIds();
  for (const event of history) {
    const id = invokedActionId(event);
    if (id !== undefined) ids.add(id);
  }
  return ids;
}

/** Undefined unless the event is the invocation of an action. */
function invokedActionId(event: HistoryEvent | undefined): number | undefined {
  const id = event?.type === 'invoke' && isJsonObject(event.value) ? event.value['id'] : undefined;
  return typeof id === 'number' ? id : undefined;
}
