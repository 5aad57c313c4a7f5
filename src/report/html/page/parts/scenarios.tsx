import type { RefObject, VNode } from 'preact';
import type { ScenarioFigures, ScenarioResult, Span } from '../../../../core/index.ts';
import type { Run } from '../../../story/run.ts';
import { describeUnseen, formatMs, formatSeconds, groupBy, nameScenarioState, plural, readable } from '../../../words/index.ts';
import type { View } from '../timeline/layout.ts';
import { toneOf } from './fault-summary.tsx';
import { showSpan } from './faults.tsx';
import { Panel } from './frame.tsx';
import { Prose } from './prose.tsx';

/** The results of a scenario with more places are folded, unless one has failed. */
const UNFOLDED_MAX = 2;
const TIMES_SHOWN_MAX = 4;

interface ScenariosProps {
  readonly run: Run;
  readonly setView: (view: View) => void;
  readonly timeline: RefObject<HTMLElement | null>;
}

/** A row for each scenario, with its result at each place. Those that failed, or had the first finding, come first. Earlier releases stored none. */
export function Scenarios({ run, setView, timeline }: ScenariosProps): VNode | null {
  const { scenarios = [] } = run.data.verdict;
  if (scenarios.length === 0) return null;
  const figures = run.data.verdict.figures?.scenarios ?? [];
  const groups = [...groupBy(scenarios, ({ scenario }) => scenario)];
  const leftOut = groups.filter(([, results]) => results.every(({ state }) => state === 'not-selected'));
  const rows = groups.filter((group) => !leftOut.includes(group));
  const named = run.findings[0]?.finding.scenarios ?? [];
  const hasFinding = ({ scenario, place }: ScenarioResult): boolean => named.some((each) => each.name === scenario && each.place === place);
  const isMarked = (results: readonly ScenarioResult[]): boolean => hasFailed(results) || results.some(hasFinding);
  rows.sort(([, a], [, b]) => Number(isMarked(b)) - Number(isMarked(a)));
  const advice = new Set(leftOut.flatMap(([, [first]]) => first?.advice ?? []));
  const jump = (span: Span): void => showSpan({ run, setView, timeline }, span);
  return (
    <Panel id="scenarios" title="Scenarios" isWide>
      {rows.length === 0 ? null : (
        <table class="scenarios">
          <tbody>
            {rows.map(([name, results]) => (
              <tr key={name}>
                <th scope="row">
                  {readable(name)}
                  <div class="reason">
                    <Prose text={results[0]?.description ?? ''} />
                  </div>
                </th>
                <td>
                  <Results results={results} hasFinding={hasFinding} jump={jump} />
                  <Figures figures={figures.filter(({ scenario }) => scenario === name)} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {leftOut.length === 0 ? null : (
        <p class="dim">
          Not selected: {readable(leftOut.map(([name]) => name).join(', '))}.{' '}
          {advice.size === 1 ? <Prose text={[...advice].join()} /> : null}
        </p>
      )}
    </Panel>
  );
}

/** The longest downtime and recovery at any place of one scenario. */
function Figures({ figures }: { readonly figures: readonly ScenarioFigures[] }): VNode | null {
  const longest = (name: string, key: 'downtimeMs' | 'recoveryMs'): string[] => {
    const values = figures.flatMap((each) => each[key] ?? []);
    if (values.length === 0) return [];
    const longestMs = Math.max(...values);
    const isLowerBound = figures.some((each) => each[key] === longestMs && each.cutShort?.includes(key) === true);
    return [`${name} ${isLowerBound ? 'at least ' : ''}${formatMs(longestMs)}`];
  };
  const texts = [...longest('downtime', 'downtimeMs'), ...longest('recovery', 'recoveryMs')];
  return texts.length === 0 ? null : <div class="reason figures">{texts.join(', ')}</div>;
}

function hasFailed(results: readonly ScenarioResult[]): boolean {
  return results.some(({ didNotRecover }) => didNotRecover === true);
}

interface ResultsProps {
  readonly results: readonly ScenarioResult[];
  readonly hasFinding: (result: ScenarioResult) => boolean;
  readonly jump: (span: Span) => void;
}

function Results({ results, hasFinding, jump }: ResultsProps): VNode {
  const list = (
    <ul>
      {results.map((result) => (
        <Result key={result.place} result={result} hasFinding={hasFinding} jump={jump} />
      ))}
    </ul>
  );
  if (results.length <= UNFOLDED_MAX) return list;
  const counts = [...groupBy(results, nameScenarioState)].map(([state, same]) => `${same.length} ${state}`);
  return (
    <details open={hasFailed(results) || results.some(hasFinding)}>
      <summary>
        {plural(results.length, 'place')}: {counts.join(', ')}
      </summary>
      {list}
    </details>
  );
}

function Result({ result, hasFinding, jump }: Omit<ResultsProps, 'results'> & { readonly result: ScenarioResult }): VNode {
  const { place, detail, advice, spans, didNotRecover, hasFailedWait, situation } = result;
  // The system fails in the last repetition.
  const shown = spans.slice(-TIMES_SHOWN_MAX);
  return (
    <li>
      <span class={`state ${hasFinding(result) ? 'invalid' : toneOf(result)}`}>{nameScenarioState(result)}</span>
      <div>
        {place === undefined ? null : <b>{readable(place)}: </b>}
        {hasFinding(result) ? 'it ran at the time of finding 1; ' : ''}
        {didNotRecover === true && hasFailedWait !== true ? 'the system did not recover; ' : ''}
        <Prose text={detail} />
        {situation?.isSeen === false ? (
          <div class="reason">
            <Prose text={describeUnseen(situation)} />
          </div>
        ) : null}
        {advice === undefined || detail.includes(advice) ? null : (
          <div class="reason">
            <Prose text={advice} />
          </div>
        )}
        <div class="times">
          {spans.length > shown.length ? <span class="dim">{plural(spans.length - shown.length, 'earlier time')}</span> : null}
          {shown.map((span) => (
            <button key={span.fromMs} type="button" class="link" onClick={() => jump(span)}>
              {formatSeconds(span.fromMs, 1)} to {formatSeconds(span.toMs, 1)}
            </button>
          ))}
        </div>
      </div>
    </li>
  );
}
