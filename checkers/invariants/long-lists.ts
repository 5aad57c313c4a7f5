/**
 * An answer of a query may list the ids of all calls so far, so the answers of a run grow with the square of its length. The checker leaves
 * such lists in the recorded history, and reads one whenever it uses it.
 */
import { type History, type HistoryEvent, isClientEvent, type Json, type QueryAnswer } from '../../src/core/index.ts';
import { isAnswer } from './queries.ts';

const KEPT_ITEMS_MAX = 100;

/** An event that equals the given one, which `recorded` has at `position`, but holds no long list in memory. */
export function withoutLongLists(event: HistoryEvent, recorded: History, position: number): HistoryEvent {
  if (!isClientEvent(event) || !isAnswer(event.value) || !hasLongList(event.value)) return event;
  const answer = { ...event.value };
  const readAnswer = (): QueryAnswer => recorded.at(position)?.value as QueryAnswer;
  if (isLong(answer.rows)) Object.defineProperty(answer, 'rows', { get: () => readAnswer().rows });
  if (answer.unfiltered !== undefined && isLong(answer.unfiltered.ids))
    answer.unfiltered = Object.defineProperty({ ...answer.unfiltered }, 'ids', { get: () => readAnswer().unfiltered?.ids });
  return { ...event, value: answer };
}

function hasLongList({ rows, unfiltered }: QueryAnswer): boolean {
  return isLong(rows) || isLong(unfiltered?.ids);
}

function isLong(list: readonly Json[] | undefined): boolean {
  return Array.isArray(list) && list.length > KEPT_ITEMS_MAX;
}
