/** Judges `always` and `eventually`, whose queries list the rows that break a rule. */
import type { InvariantPlan } from '../../src/core/index.ts';
import type { ApplicationRecord } from './application-record.ts';
import type { Explainer } from './explain.ts';
import { doubtAboutUnseenRows, IF_WHOLE } from './partial-lists.ts';
import { isExhausted, type Judged, lastQueries, type Query } from './queries.ts';
import { findStandstill } from './suspects.ts';

export function judgeRows(invariant: InvariantPlan, queries: readonly Query[], record: ApplicationRecord, explainer: Explainer): Judged {
  const isAlways = invariant.kind === 'always';
  const judged = isAlways ? queries.filter(({ asked }) => asked?.control !== 'before-load') : lastQueries(queries);
  const withRows = judged.filter(({ answer }) => answer.count > 0);
  if (withRows.length === 0) return { findings: [], doubt: undefined, ...doubtAboutUnseenRows(invariant, queries, record) };

  const grown = queriesWithNewRows(queries);
  const withNewRows = withRows.filter((query) => grown.has(query));
  const [first] = withNewRows;
  if (first === undefined)
    return undecided('listed rows before any call was sent: let its query list only rows that break the rule, or remove the old data');
  if (isAlways) return { findings: [explainer.rows(invariant, first.answer, first.completion)], doubt: undefined };

  const left = `still had ${first.answer.count} rows`;
  const proof = withNewRows.find((query) => isExhausted(invariant, query));
  if (proof === undefined) return undecided(`${left} when the time for final reads was over: raise \`within\``);
  const slowness = record.doubtAboutLatency(invariant);
  if (slowness !== undefined) return undecided(`${left}, whose work may only be late: raise \`within\`. ${slowness}`);
  const standstill = findStandstill(invariant, record);
  const { nextPage } = proof.answer;
  if (nextPage !== undefined && standstill === undefined && invariant.isWhole !== true)
    return undecided(`${left} on one page (${nextPage}), which may hide progress: let its query list or count all rows. ${IF_WHOLE}`);
  return { findings: [explainer.rows(invariant, proof.answer, proof.completion, standstill)], doubt: undefined };
}

function undecided(doubt: string): Judged {
  return { findings: [], doubt };
}

/** Rows that were there before the load are not the work of this run. An answer has new ones if it is longer than an earlier one. */
function queriesWithNewRows(queries: readonly Query[]): Set<Query> {
  const grown = new Set<Query>();
  let oldCount = 0;
  for (const query of queries) {
    const { count } = query.answer;
    if (query.asked?.control === 'before-load') oldCount = Math.max(oldCount, count);
    else if (count > oldCount) grown.add(query);
    else oldCount = count;
  }
  return grown;
}
