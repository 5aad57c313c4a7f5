/** The page of `faultline crash`: what was covered, and each finding with the file operations around its crash. */

import { render, type VNode } from 'preact';
import type { CrashFinding, RunSummary } from '../../../../core/index.ts';
import { describeCoverage, doubtsOf, factsOf, formatDuration, goalFacts, plural, readable } from '../../../words/index.ts';
import { Banner } from '../parts/frame.tsx';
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

function Search({ run: { outcome, headline = '', crash, reproduce, durationMs = 0 } }: { readonly run: RunSummary }): VNode {
  const { findings = [], notes = [], operations = 0 } = crash ?? {};
  const doubts =
    crash === undefined ? [] : [...doubtsOf(crash), ...goalFacts(crash, outcome).map(([label, text]) => `(${label}: ${text})`)];
  return (
    <>
      <header>
        <b>faultline</b>
        <span>crash</span>
      </header>
      <main>
        <Banner tone={outcome} word={outcome} headline={readable(headline)}>
          <p class="lede">
            The workload made {plural(operations, 'file operation')}. The search covered {crash && describeCoverage(crash)}, in{' '}
            {formatDuration(durationMs)}. {readable([...doubts, ...notes].join(' '))}
          </p>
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
  return (
    <details class="finding panel" open>
      <summary>
        <span class="flag">{number}</span>
        <h3>{isHeadline ? 'The evidence' : readable(finding.headline)}</h3>
      </summary>
      <dl class="crash">
        {factsOf(finding).map(([label, lines]) => (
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
