import { expect, it } from 'vitest';
import { inject } from '../../core/index.ts';
import { ScriptedRun } from '../test-support/scripted-run.ts';
import { loadDuringFaults } from './load-during-faults.ts';

it.each([
  [10, 0],
  [25, 2],
  [50, 4],
  [51, 0],
])('if ten operations meet each pause and %i are wanted, repeats it %i times', (wantedCount, repeatCount) => {
  const counts = { okDuringFaults: 0, okInLoad: 0 };
  const react = () => {
    counts.okDuringFaults += 10;
    return undefined;
  };
  const run = new ScriptedRun({ faults: ['pause'], view: { counts }, react });
  run.play(inject({ kind: 'pause', target: 'one' }, { forMs: 300 }));
  expect(run.play(loadDuringFaults.run({ runner: run.runner, wantedCount }))).toEqual(Array(repeatCount).fill('pause n1 300'));
});
