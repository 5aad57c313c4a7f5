import type { VNode } from 'preact';
import type { Run } from '../../../story/run.ts';

/** Stays at the top of a run's page. It has buttons instead of anchors, because the address holds the view of the timeline. */
export function Navigation({ run: { data, findings } }: { readonly run: Run }): VNode {
  const { goals = [], scenarios = [], results } = data.verdict;
  const sections = [
    { id: 'report', title: 'Outcome', exists: true },
    { id: 'findings', title: 'What happened', exists: findings.length > 0 },
    { id: 'run', title: 'Timeline', exists: true },
    { id: 'scenarios', title: 'Scenarios', exists: scenarios.length > 0 },
    { id: 'goals', title: 'What was tested', exists: goals.length > 0 },
    { id: 'faults', title: 'Faults', exists: true },
    { id: 'coverage', title: 'Coverage', exists: true },
    { id: 'checkers', title: 'Checkers and plan', exists: true },
    { id: 'figures-performance', title: 'Performance', exists: results['performance']?.data !== undefined },
    { id: 'logs', title: 'Logs', exists: Object.values(data.logTails).some((lines) => lines.length > 0) },
  ].filter(({ exists }) => exists);
  return (
    <nav class="sections" aria-label="Sections">
      {sections.map(({ id, title }) => (
        <button key={id} type="button" onClick={() => goTo(id)}>
          {title}
        </button>
      ))}
    </nav>
  );
}

/** The focus follows, so that the keyboard continues from there. */
function goTo(id: string): void {
  const element = document.getElementById(id);
  if (element === null) return;
  element.tabIndex = -1;
  element.focus({ preventScroll: true });
  element.scrollIntoView();
}
