/** The overview at the top of each page. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { capitalize, type OverviewRow, readable } from '../../../words/index.ts';
import { Prose } from './prose.tsx';

export function OverviewList({ rows }: { readonly rows: readonly OverviewRow[] }): VNode | null {
  if (rows.length === 0) return null;
  return (
    <dl class="overview">
      {rows.map((row) => (
        <div key={row.label}>
          <dt>{capitalize(row.label)}</dt>
          <dd>{row.label === 'to accept' ? <Entries lines={row.lines} /> : <Lines {...row} />}</dd>
        </div>
      ))}
    </dl>
  );
}

/** The short form of a row, and on request all of it. */
function Lines({ label, lines, briefly = lines }: OverviewRow): VNode {
  const [isFull, setFull] = useState(false);
  return (
    <>
      {(isFull ? lines : briefly).map((line) => (
        <div key={line}>{isAdvice(label) ? <Prose text={line} /> : readable(line)}</div>
      ))}
      {briefly.join() === lines.join() ? null : (
        <button type="button" aria-expanded={isFull} onClick={() => setFull(!isFull)}>
          {isFull ? 'briefly' : 'in full'}
        </button>
      )}
    </>
  );
}

function isAdvice(label: string): boolean {
  return label === 'try' || label === 'not tested';
}

function Entries({ lines }: Pick<OverviewRow, 'lines'>): VNode {
  return (
    <details>
      <summary>Run the command with a reason, or add the entries to the suite yourself</summary>
      <pre>{lines.map((line) => readable(line)).join('\n')}</pre>
    </details>
  );
}
