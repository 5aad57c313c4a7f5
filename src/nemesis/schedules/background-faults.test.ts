import { expect, it } from 'vitest';
import { damagedBy, unroll } from '../../core/index.ts';
import { fiveKills, wrappedKills } from '../test-support/requests.ts';
import { backgroundFaults } from './background-faults.ts';
import { inOrder, stepStartMs } from './steps.ts';

it('adds other kinds of fault to about half of the plans, and keeps the given ones', () => {
  const plans = wrappedKills(backgroundFaults).filter((steps) => steps.length > 5);
  expect(plans.length).toBeGreaterThan(30);
  expect(plans.length).toBeLessThan(70);
  for (const steps of plans) {
    const kills = steps.filter(({ kind }) => kind === 'kill');
    expect(kills.map(stepStartMs)).toEqual([2000, 4000, 6000, 8000, 10_000]);
    expect(steps).toEqual(inOrder(steps));
    expect(damagedBy(steps)).toEqual([]);
  }
});

it('adds nothing to a cluster that needs all its nodes', () => {
  const plans = wrappedKills(backgroundFaults, { nodes: ['n1', 'n2'] });
  for (const steps of plans) expect(steps).toEqual(unroll(fiveKills()));
});
