import { expect, it } from 'vitest';
import { raft } from '../../../nodes/raft/system.ts';
import type { Plan, System } from '../../core/index.ts';
import { simulateRun } from '../../run/simulated-run.ts';
import { resolved } from '../../system/test-support/resolve.ts';
import { testEntry } from '../test-support/entry.ts';
import { expectSound } from '../test-support/plan-rules.ts';
import { drawLocalPlan, drawPlan } from './draw-plan.ts';
import type { Fixed } from './kept.ts';

const seeds = Array.from({ length: 60 }, (_, i) => i + 1);
const plansWith = (fixed: Fixed): Plan[] => seeds.map((seed) => drawPlan(testEntry, seed, 'swarm', fixed).plan);
const hasSequences = ({ faults }: Plan): boolean => faults.some(({ resolveWithinMs }) => resolveWithinMs !== undefined);

function plansOf(changes: Partial<System>): Plan[] {
  const systems = new Map([['./mine.mjs', resolved({ ...raft, name: 'mine', ...changes })]]);
  const entry = { ...testEntry, system: { ...testEntry.system, name: 'mine', from: './mine.mjs' } };
  return seeds.map((seed) => drawPlan(entry, seed, 'swarm', {}, systems).plan);
}

it('about a third of the default plans consist of sequences', () => {
  const { length } = plansWith({}).filter(hasSequences);
  expect(length).toBeGreaterThan(10);
  expect(length).toBeLessThan(30);
});

it.each([1500, 30_000])('sequences fit into a phase of %i ms', (timeLimitMs) => {
  const plans = plansWith({ timeLimitMs }).filter(hasSequences).slice(0, 10);
  expect(plans.length).toBeGreaterThan(0);
  for (const plan of plans) expectSound(plan);
});

it('there are none if the user chose the faults, or if the plan must run on real processes', () => {
  expect(plansWith({ randomFaults: ['partition-leader', 'kill', 'hold', 'delay'] }).some(hasSequences)).toBe(false);
  expect(plansWith({ keepSuite: true }).some(hasSequences)).toBe(false);
  expect(plansWith({ isMovable: true }).some(hasSequences)).toBe(false);
  expect(seeds.some((seed) => hasSequences(drawLocalPlan(testEntry, seed).plan))).toBe(false);
});

it.each(['power-cut', 'pause', 'restart', 'slow-disk', 'hold', 'kill', 'partition', 'delay'])(
  'a system that does not tolerate %s never gets it',
  (refused) => {
    const kinds = plansOf({ tolerates: (kind) => kind !== refused }).flatMap(({ faults }) => faults.map(({ kind }) => kind));
    expect(kinds).not.toContain(refused);
  },
);

it('a system without faults of its own gets sequences too', () => {
  expect(plansOf({ faults: {} }).some(hasSequences)).toBe(true);
});

it('messages set off most of the faults that wait for them, before their time is over', () => {
  const expansions = seeds.map((seed) => drawPlan(testEntry, seed, 'swarm', { nodeCount: 3, timeLimitMs: 4000 }));
  const isEarly = expansions
    .filter(({ plan }) => hasSequences(plan))
    .slice(0, 5)
    .flatMap((expansion) => {
      const { faults } = simulateRun({ expansion, reproduce: () => '' }).verdict;
      const beganMs = (id: string | undefined): number => faults.find((fault) => fault.id === id)?.beganAtMs ?? Number.NaN;
      return expansion.plan.faults.flatMap(({ id, when }) =>
        'event' in when ? [beganMs(id) - beganMs(when.after) < (when.withinMs ?? 0) - 0.01] : [],
      );
    });
  expect(isEarly.filter(Boolean).length).toBeGreaterThan(isEarly.length / 2);
});
