/** The overview at the top of each page. */
import type { VNode } from 'preact';
import { capitalize, type OverviewRow, readable } from '../../../words/index.ts';
import { Prose } from './prose.tsx';

export function OverviewList({ rows }: { readonly rows: readonly OverviewRow[] }): VNode | null {
  if (rows.length === 0) return null;
  return (
    <dl class="overview">
      {rows.map(({ label, lines }) => (
        <div key={label}>
          <dt>{capitalize(label)}</dt>
          <dd>
            {label === 'to accept' ? (
              <Entries lines={lines} />
            ) : (
              lines.map((line) => <div key={line}>{isAdvice(label) ? <Prose text={line} /> : readable(line)}</div>)
            )}
          </dd>
        </div>
      ))}
    </dl>
  );
}

function isAdvice(label: string): boolean {
  return label === 'try' || label === 'not tested';
}

function Entries({ lines }: Pick<OverviewRow, 'lines'>): VNode {
  return (
    <details>
      <summary>Give a reason, and add the entry to the suite or to the file of --known</summary>
      <pre>{['known:', ...lines.map((line) => `  - ${readable(line)}`)].join('\n')}</pre>
    </details>
  );
}
