import type { VNode } from 'preact';
import type { Run } from '../../../story/run.ts';
import { goTo } from './frame.tsx';

/** Stays at the top of a run's page. It has buttons instead of anchors, because the address holds the view of the timeline. */
export function Navigation({ run: { data, findings } }: { readonly run: Run }): VNode {
  const { goals, scenarios, results } = data.verdict;
  const sections = [
    { id: 'report', title: 'Outcome', exists: true },
    { id: 'scenarios', title: 'Scenarios', exists: scenarios.length > 0 },
    { id: 'findings', title: 'What happened', exists: findings.length > 0 },
    { id: 'run', title: 'Timeline', exists: true },
    { id: 'load', title: 'Latency', exists: data.operations.count > 0 },
    { id: 'coverage', title: 'Coverage and plan', exists: true },
    { id: 'checkers', title: 'Checkers', exists: true },
    { id: 'goals', title: 'What was tested', exists: goals.length > 0 },
    { id: 'faults', title: 'Faults', exists: true },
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
