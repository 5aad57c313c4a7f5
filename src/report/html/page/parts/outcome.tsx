import type { VNode } from 'preact';
import { type Finding, isSkipped, openGoals } from '../../../../core/index.ts';
import {
  adviceFor,
  describeClientLoss,
  describeViolation,
  describeWhen,
  nameScenarios,
  outlineFindings,
  transactionsOf,
} from '../../../../findings/index.ts';
import type { Run } from '../../../story/run.ts';
import {
  describeFailedScenarios,
  describeFigures,
  describeLimit,
  describeLoadFigures,
  describeUnchecked,
  explainOutcome,
  failedNodeLines,
  formatCount,
  levelLines,
  nextStepCommands,
  outcomeByGate,
  overviewOfRun,
  overviewRows,
  plural,
  readable,
  renewCommands,
  summaryLines,
} from '../../../words/index.ts';
import { describeBlame } from '../finding/blame.ts';
import { cachedFindingKinds } from '../finding/kinds.ts';
import { Banner, Chips, goTo } from './frame.tsx';
import { OverviewList } from './overview.tsx';
import { Prose } from './prose.tsx';
import { Commands } from './tree.tsx';

/** The top of the page: the outcome, its main figures, and the command to repeat the run. */
export function Outcome({ run }: { readonly run: Run }): VNode {
  const { verdict } = run.data;
  const { headline, lede } = explainOutcome(verdict);
  const [first] = run.findings;
  const isPass = verdict.outcome === 'pass' && !isSkipped(verdict);
  const results = Object.values(verdict.results);
  const isViolation = verdict.outcome === 'violation' && first !== undefined;
  // The card of a crash has its log.
  const log = isViolation ? [] : failedNodeLines(verdict);
  const isExpected = verdict.outcome === 'violation' && verdict.expected === true;
  const state = isSkipped(verdict) ? 'skipped' : verdict.outcome;
  const word = isExpected ? 'violation, expected by the suite' : state;
  const own = { tone: isExpected ? 'expected' : state, word, headline: readable(headline) } as const;
  const advice = verdict.outcome === 'inconclusive' ? [...new Set(openGoals(verdict.goals).map((goal) => goal.advice))] : [];
  // The findings that fail the run follow in full.
  const rows = [
    { label: 'levels', lines: isPass || isViolation ? results.flatMap(levelLines) : [] },
    { label: 'summary', lines: isPass || isViolation ? results.flatMap(summaryLines) : [] },
    { label: 'load', lines: [describeLoadFigures(verdict)] },
    ...overviewRows(overviewOfRun(verdict), () => true).filter(({ label }) => label !== 'expected'),
    { label: 'not checked', lines: isPass ? describeUnchecked(verdict.results) : [] },
    { label: 'note', lines: isPass ? (verdict.note?.split('\n') ?? []) : [] },
    { label: isViolation ? 'recovery' : 'scenario', lines: describeFailedScenarios(verdict) },
    { label: 'gate', lines: (verdict.missedLimits ?? []).map(describeLimit) },
    { label: 'try', lines: advice },
  ];
  const banner = outcomeByGate(verdict) ?? own;
  const chips = chipsOf(run);
  return (
    <Banner {...banner}>
      {isViolation ? <Headlines run={run} heading={banner.headline} /> : null}
      {isViolation ? <Answers run={run} finding={first.finding} /> : null}
      {isViolation || isPass ? null : <p class="lede">{readable(lede, { lines: true })}</p>}
      {log.length === 0 ? null : <pre class="log">{log.map((line) => readable(line, { lines: true })).join('\n')}</pre>}
      {isExpected ? <p class="note">The suite expects this violation, so the run counts as a pass.</p> : null}
      <OverviewList rows={rows.filter(({ lines }) => lines.length > 0)} />
      <Note verdict={verdict} />
      {chips.length === 0 ? null : <Chips label="Figures" items={chips} />}
      <Commands commands={[...nextStepCommands(verdict), ...renewCommands(verdict.missedLimits)]} />
    </Banner>
  );
}

/** A link to each finding that stands by itself, with its time and scenario. Runs of earlier releases have no dates. */
function Headlines({ run, heading }: { readonly run: Run; readonly heading: string }): VNode {
  const outlines = outlineFindings(run.data.verdict.results);
  const numbers = cachedFindingKinds(run).flatMap(({ part, number }) => (part === 'first' ? number : []));
  return (
    <ul class="headlines" aria-label="Findings">
      {outlines.map((outline, i) => {
        const headline = readable(describeViolation(outline));
        const scenarios = nameScenarios(outline.first.finding);
        const circumstances = [describeWhen(outline.first.finding) ?? [], scenarios === undefined ? [] : `in ${scenarios}`].flat();
        return (
          <li key={i}>
            <span class="flag">{numbers[i]}</span>{' '}
            <a href={`#finding=${numbers[i]}`} onClick={() => goTo(`finding-${numbers[i]}`)}>
              {outlines.length === 1 && headline === heading ? 'Show the finding' : headline}
            </a>{' '}
            <span class="circumstances">{circumstances.join(', ')}</span>
          </li>
        );
      })}
    </ul>
  );
}

/** What a reader asks first about a violation. What went wrong is the headline, and a question without an answer is left out. */
function Answers({ run, finding }: { readonly run: Run; readonly finding: Finding }): VNode {
  const { plan, verdict, bugs } = run.data;
  const { nodes, variants } = plan.system;
  const planted = [...new Set(Object.values(variants))].map((name) => {
    const at = nodes.filter((node) => variants[node] === name);
    const what = bugs[name] === undefined ? '' : `: ${bugs[name]}`;
    return `${name}, in ${at.length === nodes.length ? 'every node' : at.join(' ')}${what}`;
  });
  const loss = describeClientLoss(verdict);
  const advice = adviceFor(finding);
  const hasOthers = cachedFindingKinds(run).some(({ outline }) => outline > 0);
  const rows = [
    // The finding's own panel ends with its conclusion.
    ['What clients lost', loss === transactionsOf(finding)?.conclusion ? undefined : loss],
    ['Which node did it', describeBlame(run, finding)],
    ['Planted bug', planted.length === 0 ? undefined : planted.join('; ')],
    ['Usual cause', advice?.cause],
    ['Usual fix', advice?.fix],
  ] as const;
  return (
    <dl class="answers">
      {rows.map(([question, answer]) =>
        answer === undefined ? null : (
          <div key={question}>
            <dt>{question}</dt>
            <dd>
              {hasOthers && !ofWholeRun.includes(question) ? <span class="dim">Finding 1: </span> : null}
              {ownTexts.includes(question) ? <Prose text={answer} /> : readable(answer)}
            </dd>
          </div>
        ),
      )}
    </dl>
  );
}

const ofWholeRun: readonly string[] = ['What clients lost', 'Planted bug'];
/** Other answers quote the values of clients, in which a backtick means nothing. */
const ownTexts: readonly string[] = ['Planted bug', 'Usual cause', 'Usual fix'];

/** The note of a run; for a shrunk run this is its story, line by line. A pass has its note as a row. */
function Note({ verdict: { note, outcome } }: { readonly verdict: Run['data']['verdict'] }): VNode | null {
  if (note === undefined || outcome === 'pass') return null;
  return <p class="note">{readable(note, { lines: true })}</p>;
}

/** The checkers' own figures, and what limits the page. The section on coverage has the other counts. */
function chipsOf({ data: { verdict, operations, lags } }: Run): string[] {
  return [
    ...describeFigures(verdict.results),
    operations.omitted === 0 ? '' : `${formatCount(operations.omitted)} operations are not drawn`,
    lags.length === 0 ? '' : `Faultline stalled ${lags.length === 1 ? 'once' : plural(lags.length, 'time')}`,
  ].filter((chip) => chip !== '');
}
