import type { VNode } from 'preact';
import type { ScenarioRow } from '../../../campaign/page-data.ts';
import { formatCount, formatDuration, readable, runStates } from '../../../words/index.ts';
import { Panel } from '../parts/frame.tsx';
import { Prose } from '../parts/prose.tsx';
import { TestRow } from '../parts/test-row.tsx';
import { RunLink, signOf, stateName } from './state-sign.tsx';

/** A line for each scenario that has runs of its own, the worst first. */
export function Scenarios({ rows }: { readonly rows: readonly ScenarioRow[] }): VNode {
  const worstFirst = [...rows].sort((a, b) => runStates.indexOf(a.worst.state) - runStates.indexOf(b.worst.state));
  return (
    <Panel id="scenarios" title="Scenarios">
      {worstFirst.map(({ name, description, worst, sameCount, runCount }) => (
        <TestRow
          key={name}
          tone={`standing ${worst.state}`}
          sign={signOf(worst.state)}
          outcome={stateName(worst.state)}
          name={<RunLink row={worst} text={readable(name)} />}
          time={worst.state === 'skipped' || worst.durationMs === undefined ? '' : formatDuration(worst.durationMs)}
          figure={`${stateName(worst.state)}${runCount === 1 ? '' : ` in ${formatCount(sameCount)} of ${formatCount(runCount)} runs`}`}
          remark={readable(worst.headline)}
        >
          <p class="reason">
            <Prose text={description} />
          </p>
        </TestRow>
      ))}
    </Panel>
  );
}
