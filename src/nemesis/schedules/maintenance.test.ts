import fc from 'fast-check';
import { expect, it } from 'vitest';
import { etcd } from '../../../nodes/adapters/etcd/system.ts';
import { type FaultStep, fromSteps, unroll } from '../../core/index.ts';
import { resolved } from '../../system/test-support/resolve.ts';
import { checkSchedule } from '../check-schedule.ts';
import { supportOf } from '../fault-needs.ts';
import { drawSchedule } from '../test-support/requests.ts';
import { maintenance } from './maintenance.ts';

const nodes = ['n1', 'n2', 'n3'];
const support = supportOf(resolved(etcd), { can: () => true, separateDisks: () => true });

function draw(seed: number, randomFaults: string[], isSimulated = false) {
  const request = { seed, nodes, randomFaults, intervalMs: 2000, durationMs: 1000, timeLimitMs: 120_000, support };
  const plain = drawSchedule(request);
  const wrapping = { ...request, script: fromSteps(plain), support: { ...support, isSimulated } };
  return { plain, aimed: unroll(maintenance.run(wrapping)) };
}

it('puts a task on the node of some faults, which end as they were drawn', () => {
  fc.assert(
    fc.property(fc.nat(), (seed) => {
      const { plain, aimed } = draw(seed, ['compaction', 'kill-leader', 'full-disk', 'partition', 'kill-minority', 'bit-rot']);
      checkSchedule(aimed, nodes);
      const stepOf = (id: string | undefined) => aimed.find((step) => step.id === id) as FaultStep;
      const startOf = ({ when }: FaultStep): number => ('atMs' in when ? when.atMs : 0) + (when.after ? startOf(stepOf(when.after)) : 0);
      const endOf = (step: FaultStep) => startOf(step) + (step.forMs ?? 0);
      for (const step of plain) {
        const task = stepOf(`${step.id}-task`);
        expect(endOf(stepOf(step.id))).toBe(endOf(step));
        if (task === undefined) expect(stepOf(step.id)).toEqual(step);
        else if (step.kind === 'full-disk') expect(task).toMatchObject({ target: `@${step.id}`, when: { after: step.id } });
        else expect([task, stepOf(step.id)]).toMatchObject([{ target: 'leader' }, { kind: 'kill', target: `@${task.id}` }]);
        if (task !== undefined) expect([task.kind, endOf(task) <= endOf(step)]).toEqual(['compaction', true]);
      }
      expect(aimed.length).toBeGreaterThan(plain.length);
    }),
    { numRuns: 30 },
  );
});

it('adds no task that was not asked for, and none in the simulation', () => {
  for (const { plain, aimed } of [draw(1, ['kill', 'full-disk']), draw(1, ['kill', 'compaction'], true)]) expect(aimed).toEqual(plain);
});
