import { expect, it } from 'vitest';
import type { FaultReport, Finding, HistoryEvent } from '../core/index.ts';
import { raftSmokePlan as plan } from '../run/test-support/plan.ts';
import { adviceFor, withCircumstances } from './index.ts';

const usual = { cause: 'Too early.', fix: 'Commit first.' };
/** n1 acknowledges a write at 100 ms, and lacks it at 200 ms. */
const lost: Finding = { rule: 'effect-missing', message: '', events: [0, 1], about: { anomaly: 'lost write', advice: usual } };
const history = [100, 200].map(
  (ms, index): HistoryEvent => ({ index, time: ms * 1e6, process: 0, type: 'ok', f: 'call', value: null, node: 'n1' }),
);

function cut(id: string, node: string, beganAtMs: number, hasZeros = true): FaultReport {
  const files = [{ file: 'wal', lostBytes: 9, offset: 4096, hasZeros }];
  return { id, kind: 'power-cut', target: [node], state: 'in-force', beganAtMs, effect: { loss: { [node]: { files } } } };
}

function explained(finding: Finding, faults: readonly FaultReport[]): Finding {
  const results = withCircumstances({ checker: { verdict: 'invalid', findings: [finding] } }, { plan, faults, history });
  return results['checker']?.findings[0] as Finding;
}

it('the advice for a lost write says where power cuts left zeros, also before the write', () => {
  const cuts = [cut('f1', 'n1', 10), cut('f2', 'n1', 120)];
  const finding = explained(lost, cuts);
  expect(adviceFor(finding)?.cause).toMatch(/^Too early\. Or recovery misreads the zeros/);
  expect(adviceFor(finding)?.cause).toContain(': in wal on n1 (f2, lost from offset 4096); in wal on n1 (f1, lost from offset 4096).');
  expect(adviceFor(finding)?.fix).toContain('checksum');
  expect(explained(finding, cuts)).toEqual(finding);
});

it.each([
  ['left no zeros', cut('f1', 'n1', 120, false)],
  ['was on another node', cut('f1', 'n2', 120)],
  ['came after the loss', cut('f1', 'n1', 300)],
])('the advice ignores a power cut that %s', (_, fault) => {
  expect(adviceFor(explained(lost, [fault]))).toEqual(usual);
});

it('zeros do not explain a duplicate, or a write that a partition lost', () => {
  const faults: FaultReport[] = [cut('f1', 'n1', 120), { id: 'f2', kind: 'partition', target: [], state: 'in-force' }];
  expect(adviceFor(explained({ ...lost, about: { anomaly: 'duplicate write', advice: usual } }, faults))).toEqual(usual);
  expect(adviceFor(explained({ ...lost, cause: { clause: '', faults: ['f2'] } }, faults))).toEqual(usual);
});
