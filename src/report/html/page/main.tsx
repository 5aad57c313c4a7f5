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
  },
  command: 'faultline report <run folder>',
});
