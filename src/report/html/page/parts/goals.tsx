import type { VNode } from 'preact';
import { describeUntested, type Goal, isLinkPlace } from '../../../../core/index.ts';
import { readable } from '../../../words/index.ts';
import { Panel } from './frame.tsx';

interface GoalsProps {
  readonly goals: readonly Goal[] | undefined;
  readonly extent?: string | undefined;
}

/** The services and links against what they were tested with, and below them the goals of the whole run. Earlier releases stored none. */
export function Goals({ goals = [], extent }: GoalsProps): VNode | null {
  if (goals.length === 0) return null;
  const placed = goals.flatMap((goal) => (goal.place === undefined ? [] : { ...goal, place: goal.place }));
  const places = [...new Set(placed.map(({ place }) => place))].sort((a, b) => Number(isLinkPlace(a)) - Number(isLinkPlace(b)));
  const tests = [...new Set(places.flatMap((place) => placed.flatMap((goal) => (goal.place === place ? goal.test : []))))];
  const untested = describeUntested(goals);
  const ofRun = goals.filter(({ place }) => place === undefined);
  return (
    <Panel id="goals" title="What was tested" isWide>
      {extent === undefined ? null : <p>Tested with {extent}.</p>}
      {untested === undefined ? null : <p>Not tested: {readable(untested)}.</p>}
      <table class="goals">
        <thead>
          <tr>
            <th scope="col">service or link</th>
            {tests.map((test) => (
              <th key={test} scope="col">
                {readable(test)}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {places.map((place) => (
            <tr key={place}>
              <th scope="row">{readable(place)}</th>
              {tests.map((test) => (
                <Cell key={test} goal={placed.find((goal) => goal.place === place && goal.test === test)} />
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {ofRun.length === 0 ? null : (
        <ul class="goals">
          {ofRun.map((goal) => (
            <li key={goal.what}>
              <Sign goal={goal} /> {readable(goal.what)} <span class="dim">{readable(detailOf(goal))}</span>
            </li>
          ))}
        </ul>
      )}
    </Panel>
  );
}

function Cell({ goal }: { readonly goal: Goal | undefined }): VNode {
  if (goal === undefined) return <td />;
  const isRuledOut = goal.evidence === undefined && !goal.required;
  return (
    <td title={readable(`${goal.what}: ${detailOf(goal)}`)}>
      <Sign goal={goal} />
      <div class="reason">{readable(isRuledOut ? goal.advice : detailOf(goal))}</div>
    </td>
  );
}

function Sign({ goal: { evidence, required } }: { readonly goal: Goal }): VNode {
  if (evidence !== undefined) return <span class="state valid">met</span>;
  return required ? <span class="state unknown">open</span> : <span class="state dim">not tested</span>;
}

function detailOf({ evidence, lack, advice }: Goal): string {
  return evidence ?? (lack === undefined || lack.includes(advice) ? (lack ?? advice) : `${lack}. ${advice}`);
}
