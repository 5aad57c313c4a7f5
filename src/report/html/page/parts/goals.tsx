import type { VNode } from 'preact';
import { describePlace, describeUntested, type FaultReport, type Goal, isLinkPlace } from '../../../../core/index.ts';
import { plural, readable, titleOfGoal } from '../../../words/index.ts';
import { explainFaultIds } from './figures.ts';
import { Panel } from './frame.tsx';
import { Prose } from './prose.tsx';

interface GoalsProps {
  readonly goals: readonly Goal[] | undefined;
  readonly extent?: string | undefined;
  readonly faults?: readonly FaultReport[];
}

/** What each service and link was tested with, and below that the goals of the whole run. */
export function Goals({ goals: stored = [], extent, faults = [] }: GoalsProps): VNode | null {
  if (stored.length === 0) return null;
  const goals = stored.map((goal) => (goal.evidence === undefined ? goal : { ...goal, evidence: explainFaultIds(goal.evidence, faults) }));
  const metCount = goals.filter(({ evidence }) => evidence !== undefined).length;
  const placed = goals.flatMap((goal) => (goal.place === undefined ? [] : { ...goal, place: goal.place }));
  const places = [...new Set(placed.map(({ place }) => place))].sort((a, b) => Number(isLinkPlace(a)) - Number(isLinkPlace(b)));
  const untested = describeUntested(goals);
  const ofRun = goals.filter(({ place }) => place === undefined);
  return (
    <Panel id="goals" title="What was tested" isWide isFolded summary={`${metCount} of ${plural(goals.length, 'goal')} met`}>
      {extent === undefined ? null : <p>Tested with {extent}.</p>}
      {untested === undefined ? null : (
        <p>
          Not tested: <Prose text={untested} />.
        </p>
      )}
      <table class="goals">
        <tbody>
          {places.map((place) => (
            <tr key={place}>
              <th scope="row">{readable(describePlace(place))}</th>
              <td>
                <ul>{placed.map((goal) => (goal.place === place ? <PlacedGoal key={goal.id ?? goal.what} goal={goal} /> : null))}</ul>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {ofRun.length === 0 ? null : (
        <table class="goals of-run">
          <thead>
            <tr>
              <th scope="col">goal</th>
              <th scope="col">state</th>
              <th scope="col">details</th>
            </tr>
          </thead>
          <tbody>
            {ofRun.map((goal) => (
              <tr key={goal.what}>
                <td>
                  <Prose text={titleOfGoal(goal)} />
                </td>
                <td>
                  <Sign goal={goal} />
                </td>
                <td class="dim">
                  <Prose text={goalDetail(goal)} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </Panel>
  );
}

function PlacedGoal({ goal }: { readonly goal: Goal }): VNode {
  const isRuledOut = goal.evidence === undefined && !goal.required;
  return (
    <li title={readable(`${goal.what}: ${goalDetail(goal)}`)}>
      {readable(goal.test)}: <Sign goal={goal} />
      <div class="reason">
        <Prose text={isRuledOut ? goal.advice : goalDetail(goal)} />
      </div>
    </li>
  );
}

/** A goal that is met says that something was tried, and not that the system passed. So it is not green. */
function Sign({ goal: { evidence, required, place } }: { readonly goal: Goal }): VNode {
  if (evidence !== undefined) return <span class="state">{place === undefined ? 'met' : 'tested'}</span>;
  return required ? <span class="state unknown">open</span> : <span class="state dim">not tested</span>;
}

function goalDetail({ evidence, lack, advice }: Goal): string {
  return evidence ?? (lack === undefined || lack.includes(advice) ? (lack ?? advice) : `${lack}. ${advice}`);
}
