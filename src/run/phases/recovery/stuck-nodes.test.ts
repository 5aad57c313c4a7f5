import { expect, it } from 'vitest';
import type { FaultReport } from '../../../core/index.ts';
import { simulatedPlan } from '../../test-support/simulated.ts';
import { StuckNodes } from './stuck-nodes.ts';

const partition: FaultReport = {
  id: 'f1',
  kind: 'partition',
  target: ['n2'],
  state: 'in-force',
  effect: {},
  beganAtMs: 1100,
  endedAtMs: 3000,
};

/** n1 applies an entry every 100 ms until `untilMs`. */
function findStuck(untilMs: number, appliedOfN2: (atMs: number) => number, faults: readonly FaultReport[] = [partition]) {
  const stuck = new StuckNodes(simulatedPlan.system);
  for (let atMs = 100; atMs <= 9000; atMs += 100) {
    stuck.observe({ node: 'n1', atMs, progress: { applied: Math.min(atMs, untilMs) / 100 } });
    stuck.observe({ node: 'n2', atMs, progress: { applied: appliedOfN2(atMs) } });
  }
  return stuck.first(['n1', 'n2'], faults);
}

const stopsAtTen = (atMs: number): number => Math.min(10, atMs / 100);

it('a node is stuck from its last progress until the others have clearly gone on', () => {
  const when = { fromMs: 1000, toMs: 1500 };
  expect(findStuck(9000, stopsAtTen)).toEqual({ node: 'n2', counter: 'applied', value: 10, when, ahead: { node: 'n1', value: 90 } });
});

it('a later restart that replays the same entries is no progress', () => {
  expect(findStuck(9000, (atMs) => stopsAtTen(atMs % 5000))?.when.fromMs).toBe(1000);
});

it('a node is not stuck if the others stopped when its fault ended', () => {
  expect(findStuck(3000, stopsAtTen)).toBeUndefined();
});

it('a node is not stuck while one fault after another holds it back', () => {
  const next = { ...partition, id: 'f2', beganAtMs: 2500, endedAtMs: 9000 };
  expect(findStuck(9000, stopsAtTen, [partition, next])).toBeUndefined();
});

it('neither a slow node nor a witness is stuck', () => {
  expect(findStuck(9000, (atMs) => Math.floor(atMs / 300))).toBeUndefined();
  expect(findStuck(9000, () => 0)).toBeUndefined();
});
