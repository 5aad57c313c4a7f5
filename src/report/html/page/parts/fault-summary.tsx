/** The faults of a long run as one row for each scenario. */
import type { VNode } from 'preact';
import type { ScenarioResult } from '../../../../core/index.ts';
import { type FaultSummary, summarizeFaults } from '../../../story/fault-groups.ts';
import type { Run } from '../../../story/run.ts';
import { formatCount, groupBy, nameScenarioState, plural } from '../../../words/index.ts';

const countNames = ['times', 'faults', 'took effect', 'no effect', 'failed'];

export function FaultSummaryTable({ run }: { readonly run: Run }): VNode {
  return (
    <table class="fault-summary">
      <thead>
        <tr>
          <th scope="col">scenario</th>
          <th scope="col">result</th>
          {countNames.map((name) => (
            <th key={name} scope="col" class="number">
              {name}
            </th>
          ))}
          <th scope="col">kinds of faults</th>
        </tr>
      </thead>
      <tbody>
        {summarizeFaults(run).map((summary) => (
          <Row key={summary.title} summary={summary} />
        ))}
      </tbody>
    </table>
  );
}

function Row({ summary }: { readonly summary: FaultSummary }): VNode {
  const { title, results, findingCount, faultCount, states, kinds } = summary;
  const times = results.reduce((sum, { spans }) => sum + spans.length, 0);
  return (
    <tr>
      <th scope="row">{title}</th>
      <td>
        {findingCount === 0 ? (
          <Results results={results} />
        ) : (
          <span class="state invalid">ran during {plural(findingCount, 'finding')}</span>
        )}
      </td>
      <td class="number">{times === 0 ? '' : formatCount(times)}</td>
      <td class="number">{formatCount(faultCount)}</td>
      <td class="number">{formatCount(states.active)}</td>
      <td class="number">{formatCount(states.idle + states.merged)}</td>
      <td class="number">{formatCount(states.missing)}</td>
      <td class="dim">{kinds}</td>
    </tr>
  );
}

/** A scenario with several places has a count for each result. */
function Results({ results }: { readonly results: readonly ScenarioResult[] }): VNode {
  return (
    <>
      {[...groupBy(results, nameScenarioState)].map(([name, [first, ...others]]) => (
        <div key={name} class={`state ${first === undefined ? '' : toneOf(first)}`}>
          {results.length === 1 ? name : `${name} at ${plural(others.length + 1, 'place')}`}
        </div>
      ))}
    </>
  );
}

/** The style in which a result is shown. */
export function toneOf({ state, didNotRecover }: ScenarioResult): string {
  if (didNotRecover === true) return 'invalid';
  if (state === 'tested') return 'valid';
  return state === 'not-triggered' || state === 'no-time' ? 'unknown' : 'dim';
}
