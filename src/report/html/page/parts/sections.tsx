import type { VNode } from 'preact';
import { type CheckerResult, describeImage, isSkipped, type Verdict } from '../../../../core/index.ts';
import type { Run } from '../../../story/run.ts';
import {
  checkerReason,
  countRules,
  describeDuration,
  describeLoad,
  explainOutcome,
  formatDuration,
  formatMs,
  formatNumber,
  onlyMeasures,
  plural,
  readable,
  spaced,
  titleOfChecker,
} from '../../../words/index.ts';
import { remainingFigures } from './figures.ts';
import { Panel } from './frame.tsx';
import { readLanes } from './lanes.tsx';
import { Prose } from './prose.tsx';
import { Facts, Tree } from './tree.tsx';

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

const signs: Readonly<Record<Verdict, string>> = { valid: '✓', invalid: '✗', unknown: '?' };
/** If there are more counts, they are folded. */
const COUNTS_SHOWN_MAX = 20;

/** Each checker's verdict, its reason, and how much it checked. */
export function Checkers({ run }: { readonly run: Run }): VNode {
  const { verdict } = run.data;
  const results = Object.entries(verdict.results).filter(([name, result]) => !onlyMeasures(name, result));
  const isPass = verdict.outcome === 'pass' && !isSkipped(verdict);
  return (
    <Panel
      id="checkers"
      title="Verdict by checker"
      isWide
      isFolded={isPass}
      summary={results.map(([name]) => readable(titleOfChecker(name))).join(', ')}
    >
      {isPass ? <p class="reason">{readable(explainOutcome(verdict).lede)}</p> : null}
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
                <Reason text={checkerReason(verdict, name)} />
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

/** The figures of these checkers are folded. Those of a workload or of a user's checker are shown. */
const ofEveryRun: readonly string[] = ['performance', 'statistics', 'liveness'];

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
        <Panel
          key={name}
          id={`figures-${name}`}
          title={name === 'performance' ? 'Performance and availability' : name}
          isWide
          isFolded={ofEveryRun.includes(name)}
        >
          <Tree value={remainingFigures(name, data ?? null)} />
        </Panel>
      ))}
    </>
  );
}

/** The load may end before its time limit or after it, and a skipped scenario may have none. */
function describeLoadTime({ data: { plan, phases } }: Run): string {
  const load = phases.find(({ name }) => name === 'safety');
  if (load === undefined) return '';
  return `, ${formatDuration(load.toMs - load.fromMs)} of it ${plan.faults.length === 0 ? 'under load' : 'under faults'}`;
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
    ['duration', `${describeDuration(verdict)}${describeLoadTime(run)}`],
    ['started', verdict.startedAt],
    ['build', verdict.build],
    ...(verdict.dir === undefined ? [] : [['folder', verdict.dir] as const]),
  ];
  return (
    <Panel id="what" title="What was run">
      <Facts rows={rows.map(([name, value]) => [name, readable(value)])} />
    </Panel>
  );
}

/** The last lines of the nodes' logs, folded: they matter if a node died or never started. */
export function LogTails({ run }: { readonly run: Run }): VNode | null {
  const tails = Object.entries(run.data.logTails).filter(([, lines]) => lines.length > 0);
  if (tails.length === 0) return null;
  return (
    <Panel id="logs" title="Last lines of the logs" isFolded={run.data.verdict.outcome === 'pass'}>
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
