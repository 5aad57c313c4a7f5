import type { VNode } from 'preact';
import { type CheckerResult, describeImage, type Finding, isSkipped, openGoals, type Verdict } from '../../../../core/index.ts';
import { adviceFor, describeClientLoss, describeWhen, nameScenarios, transactionsOf } from '../../../../findings/index.ts';
import type { Run } from '../../../story/run.ts';
import {
  checkerReason,
  countRules,
  describeDuration,
  describeFailedScenarios,
  describeFigures,
  describeLimit,
  describeLoad,
  describeOps,
  explainOutcome,
  failedNodeLines,
  formatCount,
  formatDuration,
  formatMs,
  formatNumber,
  levelLines,
  nextStepCommands,
  onlyMeasures,
  outcomeByGate,
  overviewOfRun,
  overviewRows,
  plural,
  readable,
  spaced,
  summaryLines,
  titleOfChecker,
} from '../../../words/index.ts';
import { describeBlame } from '../finding/blame.ts';
import { describeFaultCount, describeKeyCount, messagesAffected, remainingFigures, ruleFigures } from './figures.ts';
import { Banner, Chips, Panel } from './frame.tsx';
import { readLanes } from './lanes.tsx';
import { OverviewList } from './overview.tsx';
import { Prose } from './prose.tsx';
import { Commands, Tree } from './tree.tsx';

export function Header({ run: { data }, openHelp }: { readonly run: Run; readonly openHelp: () => void }): VNode {
  const { plan, verdict } = data;
  return (
    <header>
      <b>faultline</b>
      <span>
        {readable(plan.name)} / {readable(plan.system.name)} / {plural(plan.system.nodes.length, 'node')} /{' '}
        {plural(plan.load.concurrency, 'client')} / {plural(verdict.ops.ok + verdict.ops.fail + verdict.ops.info, 'operation')}
      </span>
      <span>seed {plan.seed}</span>
      <span>{describeDuration(verdict)}</span>
      <span class="right">{readable(verdict.startedAt.replace('T', ' ').replace(/\.\d+Z$/, ' UTC'))}</span>
      <button type="button" class="keys-button" onClick={openHelp}>
        keys <kbd>?</kbd>
      </button>
    </header>
  );
}

/** The top of the page: the outcome, the coverage, and the command to repeat the run. */
export function Outcome({ run }: { readonly run: Run }): VNode {
  const { verdict } = run.data;
  const { headline, lede } = explainOutcome(verdict);
  const [first] = run.findings;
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
    ...overviewRows(overviewOfRun(verdict), () => true).filter(({ label }) => label !== 'expected'),
    { label: isViolation ? 'recovery' : 'scenario', lines: describeFailedScenarios(verdict) },
    { label: 'gate', lines: (verdict.missedLimits ?? []).map(describeLimit) },
    { label: 'try', lines: advice },
  ];
  return (
    <Banner {...(outcomeByGate(verdict) ?? own)}>
      {isViolation ? <Answers run={run} finding={first.finding} /> : <p class="lede">{readable(lede, { lines: true })}</p>}
      {log.length === 0 ? null : <pre class="log">{log.map((line) => readable(line, { lines: true })).join('\n')}</pre>}
      {isExpected ? <p class="note">The suite expects this violation, so the run counts as a pass.</p> : null}
      <OverviewList rows={rows.filter(({ lines }) => lines.length > 0)} />
      <Note verdict={verdict} />
      <Chips label="Coverage" items={coverage(run)} />
      <Commands commands={nextStepCommands(verdict)} />
    </Banner>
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
  const levels = Object.values(verdict.results).flatMap(levelLines);
  const summary = Object.values(verdict.results).flatMap(summaryLines);
  const loss = describeClientLoss(verdict);
  const advice = adviceFor(finding);
  const rows = [
    // The finding's own panel ends with its conclusion.
    ['What clients lost', loss === transactionsOf(finding)?.conclusion ? undefined : loss],
    ['Which node did it', describeBlame(run, finding)],
    ['Levels', levels.length === 0 ? undefined : levels.join(' ')],
    ['Summary', summary.length === 0 ? undefined : summary.join(' ')],
    ['Planted bug', planted.length === 0 ? undefined : planted.join('; ')],
    ['Usual cause', advice?.cause],
    ['Usual fix', advice?.fix],
  ] as const;
  return (
    <dl class="answers">
      <Circumstances finding={finding} />
      {rows.map(([question, answer]) =>
        answer === undefined ? null : (
          <div key={question}>
            <dt>{question}</dt>
            <dd>{ownTexts.includes(question) ? <Prose text={answer} /> : readable(answer)}</dd>
          </div>
        ),
      )}
    </dl>
  );
}

/** Other answers quote the values of clients, in which a backtick means nothing. */
const ownTexts: readonly string[] = ['Planted bug', 'Usual cause', 'Usual fix'];

/** Runs of earlier releases have no dates. */
function Circumstances({ finding }: { readonly finding: Finding }): VNode | null {
  const when = describeWhen(finding);
  if (when === undefined) return null;
  const { scenarios = [] } = finding;
  return (
    <>
      <div>
        <dt>When</dt>
        <dd>{when}</dd>
      </div>
      {scenarios.map((scenario, i) => (
        <div key={scenario.name}>
          <dt>{i === 0 ? 'Scenario' : 'or'}</dt>
          <dd>
            <b>{nameScenarios({ scenarios: [scenario] })}</b>
            {scenario.description === undefined ? null : <Prose text={`: ${scenario.description}`} />}
          </dd>
        </div>
      ))}
    </>
  );
}

/** The note of a run; for a shrunk run this is its story, line by line. For a pass the note is already part of the verdict's sentences. */
function Note({ verdict: { note, outcome } }: { readonly verdict: Run['data']['verdict'] }): VNode | null {
  if (note === undefined || outcome === 'pass') return null;
  return <p class="note">{readable(note, { lines: true })}</p>;
}

function coverage(run: Run): string[] {
  const { verdict, elections, operations, lags } = run.data;
  const affected = messagesAffected(run);
  const rules = ruleFigures(run);
  return [
    describeOps(verdict.ops),
    describeFaultCount(verdict),
    elections === 0 ? '' : plural(elections, 'election'),
    affected === 0 ? '' : `${plural(affected, 'message')} cut, delayed, doubled or held`,
    rules.count === 0 || run.data.plan.workload.invariants !== undefined
      ? ''
      : `${rules.exercised} of ${plural(rules.count, 'safety rule')} checked`,
    describeKeyCount(run),
    ...describeFigures(verdict.results),
    operations.omitted === 0 ? '' : `${formatCount(operations.omitted)} operations are not drawn`,
    lags.length === 0 ? '' : `Faultline stalled ${lags.length === 1 ? 'once' : plural(lags.length, 'time')}`,
  ].filter((chip) => chip !== '');
}

const signs: Readonly<Record<Verdict, string>> = { valid: '✓', invalid: '✗', unknown: '?' };
/** If there are more counts, they are folded. */
const COUNTS_SHOWN_MAX = 20;

/** Each checker's verdict, its reason, and how much it checked. */
export function Checkers({ run }: { readonly run: Run }): VNode {
  const results = Object.entries(run.data.verdict.results).filter(([name, result]) => !onlyMeasures(name, result));
  return (
    <Panel id="checkers" title="Verdict by checker" isWide>
      {results.length === 0 ? <p class="none">No checker has a result.</p> : null}
      <table>
        <tbody>
          {results.map(([name, result]) => (
            <tr key={name}>
              <th scope="row" class="checker">
                <span class={`sign ${result.verdict}`} aria-hidden="true">
                  {signs[result.verdict]}
                </span>
                {readable(titleOfChecker(name))}
              </th>
              <td>
                <span class={`verdict ${result.verdict}`}>{result.verdict}</span>
                {result.findings.length === 0 ? null : <span class="dim"> {formatFindingCount(run, name, result.findings.length)}</span>}
                <Reason text={checkerReason(run.data.verdict, name)} />
                <Counts {...result} />
                <RulesNotEvaluated result={result} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </Panel>
  );
}

function formatFindingCount({ data }: Run, checker: string, count: number): string {
  const omitted = data.findingsOmitted[checker] ?? 0;
  return omitted === 0 ? plural(count, 'finding') : `${plural(count, 'finding')} shown, ${plural(omitted, 'more is', 'more are')} left out`;
}

function Reason({ text }: { readonly text: string | undefined }): VNode | null {
  return text === undefined ? null : (
    <div class="reason">
      <Prose text={text} />
    </div>
  );
}

function RulesNotEvaluated({ result }: { readonly result: CheckerResult }): VNode | null {
  const others = Object.entries(result.notEvaluated ?? {});
  if (others.length === 0) return null;
  return (
    <details>
      <summary>{countRules(result)} evaluated; what the others need</summary>
      <ul>
        {others.map(([rule, needs]) => (
          <li key={rule}>
            {readable(spaced(rule))}: {readable(String(needs))}
          </li>
        ))}
      </ul>
    </details>
  );
}

function Counts({ counts = {}, rules }: Pick<CheckerResult, 'counts' | 'rules'>): VNode | null {
  const entries = Object.entries(counts);
  if (entries.length === 0) return null;
  const items = entries.map(([name, count]) => (
    <li key={name}>
      {name === 'info' ? 'unknown' : readable(spaced(name))} <b>{formatNumber(count)}</b>
      {rules?.[name] === undefined ? null : ' checks'}
    </li>
  ));
  if (entries.length <= COUNTS_SHOWN_MAX) return <ul class="counts">{items}</ul>;
  const evaluated = entries.filter(([, count]) => count > 0).length;
  return (
    <details>
      <summary>
        {evaluated} of {plural(entries.length, 'count')} above zero
      </summary>
      <ul class="counts">{items}</ul>
    </details>
  );
}

export function Performance({ run }: { readonly run: Run }): VNode | null {
  const figures = Object.entries(run.data.verdict.results).filter(
    // Results of rules and of `linearizability`, and lanes, are shown elsewhere.
    ([name, { data, rules }]) =>
      data !== undefined && data !== null && rules === undefined && name !== 'linearizability' && readLanes(data) === undefined,
  );
  if (figures.length === 0) return null;
  figures.sort(([a], [b]) => Number(b === 'performance') - Number(a === 'performance'));
  return (
    <>
      {figures.map(([name, { data }]) => (
        <Panel key={name} id={`figures-${name}`} title={name === 'performance' ? 'Performance and availability' : name} isWide>
          <Tree value={remainingFigures(name, data ?? null)} />
        </Panel>
      ))}
    </>
  );
}

/** The plan in a few lines, so that the page can be understood without its suite. */
export function WhatWasRun({ run }: { readonly run: Run }): VNode {
  const { plan, verdict } = run.data;
  const { load, system, workload } = plan;
  const rows: (readonly [string, string])[] = [
    ['suite', plan.name],
    ['system', `${system.name} on ${plural(system.nodes.length, 'node')} (${system.nodes.join(' ')}), ${plan.world}`],
    ...(verdict.systemVersion === undefined ? [] : [['version', verdict.systemVersion] as const]),
    ...(verdict.images === undefined ? [] : [['images', verdict.images.map(describeImage).join('; ')] as const]),
    ...(system.args.length === 0 ? [] : [['node arguments', system.args.join(' ')] as const]),
    ['workload', `${workload.name}, ${plural(workload.keyCount, 'key')} at a time`],
    ...(workload.consistency === undefined ? [] : [['promised level', workload.consistency] as const]),
    ['planned load', `${plural(load.concurrency, 'client')}, ${describeLoad(load)}`],
    ['time-outs', `${formatMs(load.attemptTimeoutMs)} an attempt, ${formatMs(load.operationTimeoutMs)} an operation`],
    ['seed', String(plan.seed)],
    [
      'duration',
      `${describeDuration(verdict)}, ${formatDuration(plan.phases.safetyMs)} of it ${plan.faults.length === 0 ? 'under load' : 'under faults'}`,
    ],
    ['started', verdict.startedAt],
    ['build', verdict.build],
    ...(verdict.dir === undefined ? [] : [['folder', verdict.dir] as const]),
  ];
  return (
    <Panel id="what" title="What was run">
      <dl>
        {rows.map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{readable(value)}</dd>
          </div>
        ))}
      </dl>
    </Panel>
  );
}

/** The last lines of the nodes' logs, folded: they matter if a node died or never started. */
export function LogTails({ run }: { readonly run: Run }): VNode | null {
  const tails = Object.entries(run.data.logTails).filter(([, lines]) => lines.length > 0);
  if (tails.length === 0) return null;
  return (
    <Panel id="logs" title="Last lines of the logs">
      <p class="log-files">
        Whole logs, in the run's folder:
        {tails.map(([node]) => (
          <a key={node} href={`logs/${encodeURIComponent(readable(node))}.log`}>
            {readable(node)}.log
          </a>
        ))}
      </p>
      {tails.map(([node, lines]) => (
        <details key={node}>
          <summary>
            {readable(node)}{' '}
            <span class="dim">
              {run.data.cutLogs.includes(node)
                ? `the last ${plural(lines.length, 'line')}: logs/${readable(node)}.log has more`
                : plural(lines.length, 'line')}
            </span>
          </summary>
          <pre class="log">{lines.map((line) => readable(line, { lines: true })).join('\n')}</pre>
        </details>
      ))}
    </Panel>
  );
}
