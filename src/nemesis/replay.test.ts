import { expect, it } from 'vitest';
import type { FaultStep } from '../core/index.ts';
import { storedFaults } from './replay.ts';
import { ScriptedRun } from './test-support/scripted-run.ts';

const stored: FaultStep[] = [
  { id: 'f7', kind: 'kill', target: ['n1'], when: { atMs: 1000 }, forMs: 100 },
  { id: 'f8', kind: 'pause', target: ['n2'], when: { atMs: 2000 }, forMs: 1000 },
  { id: 'f9', kind: 'pause', target: ['n3'], when: { atMs: 2900 }, forMs: 1000 },
  { id: 'r1', kind: 'reset', from: 'nodes', to: 'nodes', when: { atMs: 5000 }, forMs: 20 },
  { id: 'r2', kind: 'reset', from: 'nodes', to: 'nodes', when: { atMs: 5070 }, forMs: 20 },
];

it('waits for a restart that now takes longer, and keeps the distance of faults that belong together', () => {
  const run = new ScriptedRun({ faults: [], react: ({ kind }) => (kind === 'kill' ? { endedAtMs: 10_000 } : undefined) });
  run.play(storedFaults.run({ steps: stored, view: run.view }));
  expect(run.steps).toMatchObject(stored.map(({ when: _, ...step }) => step));
  expect(run.startsMs).toEqual([1200, 10_200, 11_100, 12_300, 12_370]);
});
