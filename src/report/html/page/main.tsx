import { render } from 'preact';
import { openRun } from '../../story/run.ts';
import { decodePayload } from '../payload.ts';
import { App } from './app.tsx';
import { startPage } from './start-page.ts';
import './style.css';

void startPage({
  decode: decodePayload,
  show: (data, root) => {
    document.title = `${data.verdict.outcome}: ${data.plan.name}, seed ${data.plan.seed} (Faultline)`;
    render(<App run={openRun(data)} />, root);
    window.addEventListener('beforeprint', unfold);
  },
  command: 'faultline report <run folder>',
});

/** Opens all findings and faults before printing, because nothing can be unfolded on paper. */
function unfold(): void {
  for (const details of document.querySelectorAll<HTMLDetailsElement>('details.finding, details.findings, details.fault-group'))
    details.open = true;
}
