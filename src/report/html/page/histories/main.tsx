/** The page of `faultline check FILE`: for each history its verdict, its findings, and pictures of their operations. */

import { render, type VNode } from 'preact';
import type { Finding, Verdict } from '../../../../core/index.ts';
import { describeFinding, transactionsOf } from '../../../../findings/index.ts';
import { type OperationRows, openHistory } from '../../../story/run.ts';
import { capitalize, formatNumber, levelLines, readable, spaced, summaryLines } from '../../../words/index.ts';
import type { CheckedHistories } from '../../histories.ts';
import { Banner } from '../parts/frame.tsx';
import { startPage } from '../start-page.ts';
import '../style.css';
import { Transactions } from '../finding/views/transactions.tsx';
import { FindingPicture, HistoryPicture } from './pictures.tsx';

type History = CheckedHistories['histories'][number];

const outcomes: Readonly<Record<Verdict, string>> = { valid: 'pass', invalid: 'violation', unknown: 'inconclusive' };

void startPage<CheckedHistories>({
  decode: (bytes) => JSON.parse(new TextDecoder().decode(bytes)) as CheckedHistories,
  show({ histories }, root) {
    const files = histories.map(({ file }) => readable(file)).join(', ');
    document.title = `${files} (Faultline)`;
    render(
      <>
        <header>
          <b>faultline</b>
          <span>check</span>
        </header>
        <main>
          {histories.map((history, i) => (
            <CheckedHistory key={i} history={history} />
          ))}
        </main>
      </>,
      root,
    );
    performance.mark('faultline-drawn');
  },
  command: 'faultline check FILE --reporter html',
});

function CheckedHistory({ history: { file, model, result, reading = [], drawn } }: { readonly history: History }): VNode {
  const { verdict, reason, findings, counts = {} } = result;
  const [first] = findings;
  const rows = drawn === undefined || drawn.leadingCount === 0 ? undefined : openHistory(drawn);
  const headline = first === undefined ? (reason ?? (verdict === 'valid' ? 'no violation was found' : verdict)) : describeFinding(first);
  return (
    <article class="history">
      <Banner tone={outcomes[verdict]} word={verdict} headline={readable(capitalize(headline))}>
        <p class="lede">
          <code>{readable(file)}</code>, as {readable(model)}. {[...levelLines(result), ...summaryLines(result)].join(' ')}
        </p>
        {reading.map((line) => (
          <p class="lede" key={line}>
            {readable(capitalize(line))}.
          </p>
        ))}
        <ul class="chips" aria-label="Counts">
          {Object.entries(counts)
            .filter(([, count]) => count > 0)
            .map(([name, count]) => (
              <li key={name}>
                {readable(spaced(name))} {formatNumber(count)}
              </li>
            ))}
        </ul>
      </Banner>
      {findings.length === 0 ? null : <h2>What happened</h2>}
      {findings.map((finding, i) => (
        <FindingPanel key={i} finding={finding} number={i + 1} rows={rows} />
      ))}
      {drawn === undefined || rows === undefined ? null : (
        <HistoryPicture rows={rows} findings={findings} leadingCount={drawn.leadingCount} totalCount={counts['operations'] ?? 0} />
      )}
    </article>
  );
}

interface FindingPanelProps {
  readonly finding: Finding;
  readonly number: number;
  readonly rows: OperationRows | undefined;
}

function FindingPanel({ finding, number, rows }: FindingPanelProps): VNode {
  const evidence = transactionsOf(finding);
  return (
    <details class="finding panel" open>
      <summary>
        <span class="flag">{number}</span>
        <h3>{readable(describeFinding(finding))}</h3>
      </summary>
      <p class="message">{readable(evidence === undefined ? finding.message : (finding.about?.why ?? ''), { lines: true })}</p>
      {evidence === undefined ? null : <Transactions evidence={evidence} />}
      {rows === undefined ? null : <FindingPicture rows={rows} finding={finding} />}
    </details>
  );
}
