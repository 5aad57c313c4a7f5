import { expect, it } from 'vitest';
import type { Plan, RunVerdict } from '../../core/index.ts';
import { whyPlainDisks } from './plain-disks.ts';

const pointsAlone = { watchesFiles: true, only: { name: 'file-points', isRequired: false }, drawnFrom: ['file-points'] };

function whyAfter(faults: object[], aims: object) {
  const finding = { rule: 'no-convergence', message: 'n2 does not answer', node: 'n2', when: { fromMs: 5000, toMs: 9000 } };
  const verdict = { outcome: 'violation', results: { liveness: { verdict: 'invalid', findings: [finding] } }, faults };
  return whyPlainDisks(verdict as unknown as RunVerdict, { checkers: [], aims } as unknown as Plan);
}

it('keeps a hang after any fault of a run whose only scenario needs FUSE disks', () => {
  expect(whyAfter([{ kind: 'partition', beganAtMs: 1000 }], pointsAlone)).toBeUndefined();
});

it.each([
  ['before the first fault', [{ kind: 'partition', beganAtMs: 10_000 }], pointsAlone],
  ['in a run that has other scenarios too', [{ kind: 'partition', beganAtMs: 1000 }], { watchesFiles: true }],
  ['in a run of another scenario', [{ kind: 'partition', beganAtMs: 1000 }], { only: { name: 'lagging-voter', isRequired: false } }],
])('repeats a hang %s on plain disks', (_, faults, aims) => {
  expect(whyAfter(faults, aims)).toContain('failed before any power cut');
});
