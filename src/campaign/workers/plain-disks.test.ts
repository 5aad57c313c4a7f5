import { expect, it } from 'vitest';
import type { Plan, RunVerdict } from '../../core/index.ts';
import { whyPlainDisks } from './plain-disks.ts';

const aims = { watchesFiles: true, kind: 'sequence', turns: [{ name: 'file-points' }], askedBy: 'search', drawnFrom: ['file-points'] };
const scenarios = [
  {
    spans: [
      { fromMs: 4000, toMs: 12_000 },
      { fromMs: 12_000, toMs: 20_000 },
    ],
  },
];
const hold = { kind: 'slow-disk', beganAtMs: 1000, effect: { heldOperation: 'fsync log on n2' } };

function whyAfter(fault: object) {
  const finding = { rule: 'no-convergence', message: 'n2 does not answer', node: 'n2', when: { fromMs: 5000, toMs: 9000 } };
  const verdict = { outcome: 'violation', results: { liveness: { verdict: 'invalid', findings: [finding] } }, faults: [fault], scenarios };
  return whyPlainDisks(verdict as unknown as RunVerdict, { checkers: [], aims } as unknown as Plan);
}

it.each([
  ['a held operation', hold],
  ['the start of an attempt with a held operation', { ...hold, beganAtMs: 10_000 }],
  ['a power cut', { kind: 'power-cut', beganAtMs: 1000 }],
])('keeps a hang after %s', (_, fault) => {
  expect(whyAfter(fault)).toBeUndefined();
});

it.each([
  ['before the first attempt with a held operation', { ...hold, beganAtMs: 13_000 }],
  ['before the first power cut', { kind: 'power-cut', beganAtMs: 10_000 }],
  ['after a hold that has met no operation', { ...hold, effect: {} }],
  ['after a partition', { kind: 'partition', beganAtMs: 1000 }],
])('repeats a hang %s on plain disks', (_, fault) => {
  expect(whyAfter(fault)).toContain('failed before any power cut');
});
