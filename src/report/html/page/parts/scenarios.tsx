import type { RefObject, VNode } from 'preact';
import { describePlace, type ScenarioFigures, type ScenarioResult, type Span } from '../../../../core/index.ts';
import { hasFailed, type PlayedScenario, playedScenarios, type ScenarioOutcome } from '../../../result/index.ts';
import type { Run } from '../../../story/run.ts';
import {
  describeUnseen,
  formatDowntime,
  formatDuration,
  formatMs,
  formatSeconds,
  groupBy,
  nameScenarioState,
  plural,
  readable,
} from '../../../words/index.ts';
import type { View } from '../timeline/layout.ts';
import { toneOf } from './fault-summary.tsx';
import { showSpan } from './faults.tsx';
import { explainFaultIds } from './figures.ts';
import { Panel } from './frame.tsx';
import { Prose } from './prose.tsx';
import { TestRow } from './test-row.tsx';

/** Above findings, further scenarios are folded unless they have failed. */
const ABOVE_FINDINGS_MAX = 5;
const TIMES_SHOWN_MAX = 4;

const looks: Readonly<Record<ScenarioOutcome, { readonly tone: string; readonly sign: string }>> = {
  failed: { tone: 'invalid', sign: '✗' },
  passed: { tone: 'valid', sign: '✓' },
  'after-finding': { tone: 'dim', sign: '–' },
  'not-triggered': { tone: 'unknown', sign: '?' },
};

interface ScenariosProps {
  readonly run: Run;
  readonly setView: (view: View) => void;
  readonly timeline: RefObject<HTMLElement | null>;
}

/** A line for each scenario that ran, the failed ones first. The other scenarios are folded. */
export function Scenarios({ run, setView, timeline }: ScenariosProps): VNode | null {
  const { verdict } = run.data;
  const byName = groupBy(verdict.scenarios, ({ scenario }) => scenario);
  if (byName.size === 0) return null;
  const played = new Map(playedScenarios(verdict).map((each) => [each.name, each]));
  const resultsOf = (name: string): readonly ScenarioResult[] => byName.get(name) ?? [];
  const all = [...new Set([...played.keys(), ...byName.keys()])];
  const failed = all.filter((name) => played.get(name)?.outcome === 'failed' || resultsOf(name).some((each) => hasFailed(each, verdict)));
  const ran = [...new Set([...failed, ...played.keys()])];
  const shown = run.findings.length === 0 ? ran : ran.slice(0, Math.max(failed.length, ABOVE_FINDINGS_MAX));
  const folded = all.filter((name) => !shown.includes(name));
  const states = folded.map((name) => played.get(name)?.outcome.replace('-', ' ') ?? nameUnplayed(resultsOf(name)));
  const jump = (span: Span): void => showSpan({ run, setView, timeline }, span);
  const row = (name: string): VNode => (
    <Scenario key={name} run={run} name={name} played={played.get(name)} results={resultsOf(name)} jump={jump} />
  );
  return (
    <Panel id="scenarios" title="Scenarios">
      {shown.map(row)}
      {folded.length === 0 ? null : (
        <details class="more-tests">
          <summary>
            {plural(folded.length, shown.length === 0 ? 'scenario' : 'more scenario')}: {tally(states)}
          </summary>
          {folded.map(row)}
        </details>
      )}
    </Panel>
  );
}

/** A scenario without a time of its own is tested if the faults of others have met its goals. */
function nameUnplayed(results: readonly ScenarioResult[]): string {
  const untested = results.find(({ state }) => state !== 'tested');
  return untested === undefined ? 'covered by other faults' : nameScenarioState(untested);
}

/** `3 tested, 1 no time`. */
function tally(states: readonly string[]): string {
  return [...groupBy(states, (state) => state)].map(([state, same]) => `${same.length} ${state}`).join(', ');
}

interface ScenarioProps {
  readonly run: Run;
  readonly name: string;
  readonly played: PlayedScenario | undefined;
  readonly results: readonly ScenarioResult[];
  readonly jump: (span: Span) => void;
}

function Scenario({ run, name, played, results, jump }: ScenarioProps): VNode {
  const { verdict } = run.data;
  const outcome = results.some((each) => hasFailed(each, verdict)) ? 'failed' : played?.outcome;
  const stateOf = (result: ScenarioResult): string => (hasFailed(result, verdict) ? 'failed' : nameScenarioState(result));
  const places = results.length === 1 ? undefined : `${plural(results.length, 'place')}: ${tally(results.map(stateOf))}`;
  const state = outcome ?? nameUnplayed(results);
  return (
    <TestRow
      {...(outcome === undefined ? { tone: 'dim', sign: '–' } : looks[outcome])}
      outcome={state}
      name={readable(name)}
      time={played?.durationMs === undefined ? '' : formatDuration(played.durationMs)}
      figure={played?.downtime === undefined ? '' : `downtime ${formatDowntime(played.downtime)}`}
      remark={readable(played?.remark ?? places ?? (played === undefined ? state : ''))}
    >
      <p class="reason">
        <Prose text={results[0]?.description ?? ''} />
      </p>
      <ul>
        {results.map((result) => (
          <li key={result.place}>
            <span class={`state ${hasFailed(result, verdict) ? 'invalid' : toneOf(result)}`}>{stateOf(result)}</span>
            <Result run={run} result={result} jump={jump} />
          </li>
        ))}
      </ul>
      <Figures figures={(verdict.figures?.scenarios ?? []).filter(({ scenario }) => scenario === name)} />
    </TestRow>
  );
}

function Result({ run, result, jump }: Pick<ScenarioProps, 'run' | 'jump'> & { readonly result: ScenarioResult }): VNode {
  const { place, detail, advice, spans, didNotRecover, hasFailedWait, situation } = result;
  // The system fails in the last repetition.
  const shown = spans.slice(-TIMES_SHOWN_MAX);
  return (
    <div>
      {place === undefined ? null : <b>{readable(describePlace(place))}: </b>}
      {didNotRecover === true && hasFailedWait !== true ? 'the system did not recover; ' : ''}
      <Prose text={explainFaultIds(detail, run.data.verdict.faults)} />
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
