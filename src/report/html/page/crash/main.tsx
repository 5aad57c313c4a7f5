/** The page of `faultline crash`: what was covered, and each finding with the file operations around its crash. */

import { render, type VNode } from 'preact';
import type { CrashFinding, RunSummary, RunVerdict } from '../../../../core/index.ts';
import {
  adviceOnGoals,
  crashFindingFacts,
  describeCoverage,
  doubtsOf,
  formatDuration,
  overviewOfRun,
  overviewRows,
  plural,
  readable,
} from '../../../words/index.ts';
import { Banner } from '../parts/frame.tsx';
import { OverviewList } from '../parts/overview.tsx';
import { startPage } from '../start-page.ts';
import '../style.css';
import './style.css';

void startPage<RunSummary & { readonly format: 1 }>({
  decode: (bytes) => JSON.parse(new TextDecoder().decode(bytes)) as RunSummary & { readonly format: 1 },
  show(run, root) {
    document.title = `${readable(run.plan ?? '')}: ${run.outcome} (Faultline)`;
    render(<Search run={run} />, root);
    performance.mark('faultline-drawn');
  },
  command: 'faultline crash',
});

function Search({ run }: { readonly run: RunSummary & Partial<Pick<RunVerdict, 'build' | 'startedAt'>> }): VNode {
  const { outcome, headline = '', crash, reproduce, durationMs = 0, build = '', startedAt = '' } = run;
  const points = crash?.failingPoints?.map(([from, to]) => (from === to ? from : `${from} to ${to}`)) ?? [];
  const failing = points.length === 0 ? [] : [{ label: 'seen to fail', lines: [`after operation ${points.join(', ')}`] }];
  const { findings = [], notes = [], operations = 0 } = crash ?? {};
  const doubts = crash === undefined ? [] : [...doubtsOf(crash), ...adviceOnGoals(crash, outcome).map((text) => `(try: ${text})`)];
  return (
    <>
      <header>
        <b>faultline</b>
        <span>crash</span>
        <span>{readable(build)}</span>
        <span class="right">{readable(startedAt.replace('T', ' ').replace(/\.\d+Z$/, ' UTC'))}</span>
      </header>
      <main>
        <Banner tone={outcome} word={outcome} headline={readable(headline)}>
          <p class="lede">
            The workload made {plural(operations, 'file operation')}. The search covered {crash && describeCoverage(crash)}, in{' '}
            {formatDuration(durationMs)}. {readable([...doubts, ...notes].join(' '))}
          </p>
          <OverviewList rows={[...failing, ...overviewRows({ ...run, untested: overviewOfRun(run).untested }, () => true)]} />
          <p class="command">
            <code>{readable(reproduce)}</code>
          </p>
        </Banner>
        {findings.length === 0 ? null : <h2>What happened</h2>}
        {findings.map((finding, i) => (
          <FindingPanel key={finding.folder} finding={finding} number={i + 1} isHeadline={finding.headline === headline} />
        ))}
      </main>
    </>
  );
}

function FindingPanel({ finding, number, isHeadline }: Readonly<{ finding: CrashFinding; number: number; isHeadline: boolean }>): VNode {
  const { files, knownReason } = finding;
  const facts = crashFindingFacts(finding);
  if (knownReason !== undefined) facts.unshift(['known', [knownReason]]);
  if (files !== undefined) facts.push(['files left', files.length === 0 ? ['none'] : files]);
  return (
    <details class="finding panel" open>
      <summary>
        <span class="flag">{number}</span>
        <h3>{isHeadline ? 'The evidence' : readable(finding.headline)}</h3>
      </summary>
      <dl class="crash">
        {facts.map(([label, lines]) => (
          <div key={label}>
            <dt>{label}</dt>
            <dd class="mono">
              {lines.map((line, i) => (
                <p key={i} class={label === 'operations' && /(?:---|lost\)|\(fails\))$/.test(line) ? 'invalid' : ''}>
                  {readable(line, { lines: true })}
                </p>
              ))}
            </dd>
          </div>
        ))}
      </dl>
      {finding.report === undefined ? null : <a href={`finding-${number}/run/report.html`}>The history before and after the crash</a>}
    </details>
  );
}
