import type { VNode } from 'preact';
import type { ScenarioRow } from '../../../campaign/page-data.ts';
import { formatCount, formatDuration, readable } from '../../../words/index.ts';
import { Panel } from '../parts/frame.tsx';
import { Prose } from '../parts/prose.tsx';
import { RunLink, State } from './state-sign.tsx';

/** A row for each scenario that has runs of its own. */
export function Scenarios({ rows }: { readonly rows: readonly ScenarioRow[] }): VNode | null {
  if (rows.length === 0) return null;
  return (
    <Panel id="scenarios" title="Scenarios" isWide>
      <table class="scenarios">
        <thead>
          <tr>
            <th scope="col">scenario</th>
            <th scope="col">outcome</th>
            <th scope="col" class="number">
              time
            </th>
            <th scope="col">result</th>
          </tr>
        </thead>
        <tbody>
          {rows.map(({ name, description, worst, sameCount, runCount }) => (
            <tr key={name}>
              <th scope="row">
                <RunLink row={worst} text={readable(name)} />
                <div class="reason">
                  <Prose text={description} />
                </div>
              </th>
              <td>
                <State state={worst.state} />
                {runCount === 1 ? null : <div class="dim">{`${formatCount(sameCount)} of ${formatCount(runCount)} runs`}</div>}
              </td>
              <td class="number">{worst.state === 'skipped' || worst.durationMs === undefined ? '' : formatDuration(worst.durationMs)}</td>
              <td>{readable(worst.headline)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </Panel>
  );
}
