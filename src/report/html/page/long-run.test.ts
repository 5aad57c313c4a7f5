import { describe, expect, it } from 'vitest';
import type { Finding, NodeObservation } from '../../../core/index.ts';
import { SPANS_MAX } from '../../data/faults.ts';
import { collectReport, ROLE_CHANGES_MAX } from '../../data/index.ts';
import { NEAR_OPERATIONS_MAX, OperationSample, SAMPLED_OPERATIONS_MAX } from '../../data/operation-sample.ts';
import { LISTED_FAULTS_MAX, notableFaults, summarizeFaults } from '../../story/fault-groups.ts';
import { openRun, roleAt, weightAt } from '../../story/run.ts';
import { makeLongRun } from '../../test-support/runs/index.ts';
import { decodePayload, encodePayload } from '../payload.ts';
import { describeMoment } from './finding/facts.ts';
import { focusOf } from './finding/focus.ts';
import { limitsReached } from './parts/figures.ts';

function findingAt(atMs: number, more: Partial<Finding> = {}): Finding {
  return { rule: 'wrong', message: 'It went wrong.', when: { fromMs: atMs, toMs: atMs }, ...more };
}

describe('a run with more operations than a page holds', () => {
  // Ten invocations and ten completions, long before the finding. Each second has 1,002 events.
  const cited = Array.from({ length: 20 }, (_, i) => 1002 * (i + 1) + 1 + i);
  const finding = findingAt(390_000, { events: cited.slice(0, 10), evidence: { nested: [{ invoke: cited.slice(10) }] } });
  const data = collectReport(makeLongRun({ seconds: 400, operationsPerSecond: 500, findings: [finding] }));
  const run = openRun(decodePayload(encodePayload(data)));
  const rows = [...run.columns.startMs.keys()];

  it('keeps a sample from the whole run and of every client, and says so', () => {
    const { count, omitted } = run.data.operations;
    expect(count + omitted).toBe(200_000);
    expect(count).toBeLessThan(SAMPLED_OPERATIONS_MAX + 3000);
    const estimate = (isCounted: (row: number) => boolean): number =>
      rows.filter(isCounted).reduce((sum, row) => sum + weightAt(run, run.startMs(row)), 0);
    expect(estimate((row) => run.lane(row) === 3) / 20_000).toBeCloseTo(1, 1);
    expect(estimate((row) => run.startMs(row) >= 380_000) / 10_000).toBeCloseTo(1, 1);
    expect(Object.fromEntries(limitsReached(run))['left out']).toContain('all near findings, and about 50 % of the others');
  });

  it('keeps every operation near a finding', () => {
    expect(rows.filter((row) => Math.abs(run.startMs(row) - 390_000) < 5000)).toHaveLength(5000);
  });

  it('keeps the operations that a finding cites by their invocation or their completion, in order', () => {
    expect(cited.filter((index) => run.rowOfEvent(index) === undefined)).toEqual([]);
    const { invokeIndex, completionIndex } = data.operations;
    expect(rows.filter((row) => row > 0 && (invokeIndex[row] ?? 0) <= (invokeIndex[row - 1] ?? 0))).toEqual([]);
    expect(rows.filter((row) => completionIndex[row] !== (invokeIndex[row] ?? 0) + 1)).toEqual([]);
  });

  it('has exact counts for each fault, and every time without service', () => {
    expect(new Set(data.faults.map(({ operations }) => JSON.stringify(operations)))).toEqual(new Set(['{"ok":0,"fail":250,"info":0}']));
    expect(data.service.unserved).toHaveLength(400);
    expect(data.service.unserved[7]).toEqual({ fromMs: 7000.2, toMs: 7501 });
  });

  it('opens at the moment of a finding that cites operations far apart', () => {
    const { view = { fromMs: 0, toMs: 0 }, momentMs = -1 } = focusOf(openRun(withEvents([cited[0] ?? 0, 390_000])), 0);
    expect(view.toMs - view.fromMs).toBeLessThan(10_000);
    expect([view.fromMs < momentMs, momentMs < view.toMs, momentMs > 380_000]).toEqual([true, true, true]);
  });

  function withEvents(events: readonly number[]) {
    return { ...data, verdict: { ...data.verdict, results: { own: { verdict: 'invalid', findings: [{ ...finding, events }] } } } } as const;
  }
});

it('a burst near a finding ends the time in which all operations are kept', () => {
  const { verdict } = makeLongRun({ seconds: 1000, operationsPerSecond: 1000, findings: [findingAt(10_000)] });
  const sample = new OperationSample(verdict);
  const kept = Array.from({ length: 2 * NEAR_OPERATIONS_MAX }, (_, i) => sample.keeps(i, 9000 + (i + 1) / 100));
  expect(kept.indexOf(false)).toBeGreaterThanOrEqual(NEAR_OPERATIONS_MAX);
  expect(sample.finish()).toEqual({ share: 0.1, complete: [{ fromMs: 5000, toMs: 9000 + NEAR_OPERATIONS_MAX / 100 }] });
});

describe('a run with more faults and roles than a page holds', () => {
  const seconds = SPANS_MAX + 100;
  const atMs = (seconds - 20) * 1000 + 700;
  const leftOutMs = (seconds - 50) * 1000 + 200;
  const observations = Array.from(
    { length: seconds },
    (_, second): NodeObservation => ({ node: 'n2', atMs: second * 1000, role: 'leader', leads: true, epoch: second }),
  );
  const finding = findingAt(atMs, { cause: { clause: 'after a pause', faults: [`f${SPANS_MAX + 1}`] } });
  const run = openRun(collectReport({ ...makeLongRun({ seconds, operationsPerSecond: 2, findings: [finding] }), observations }));

  it('keeps the causes of a late finding, and the faults near it', () => {
    const near = Array.from({ length: 10 }, (_, i) => `f${seconds - 24 + i}`);
    expect(notableFaults(run).nearFirst.faults.map(({ id }) => id)).toEqual([`f${SPANS_MAX + 1}`, ...near]);
    expect(run.data.faults).toHaveLength(SPANS_MAX + 11);
    expect(run.data.omitted.faultEvents).toBe(2 * 89);
  });

  it('still counts every fault of each scenario', () => {
    expect(summarizeFaults(run).map(({ title, faultCount, states }) => [title, faultCount, states.idle])).toEqual([
      ['first', seconds / 2, 0],
      ['second', seconds / 2, seconds / 10],
    ]);
  });

  it('keeps the roles near a late finding, and has none where they are left out', () => {
    const [, node] = run.data.nodes;
    if (node === undefined) return expect.fail();
    expect(node.roles.length).toBeLessThan(ROLE_CHANGES_MAX + 20);
    expect([roleAt(node, atMs)?.epoch, roleAt(node, leftOutMs)]).toEqual([seconds - 20, undefined]);
  });

  it('states no facts about a moment whose faults and roles are left out', () => {
    expect(describeMoment(run, leftOutMs, undefined)).toEqual([]);
    expect(describeMoment(run, atMs, undefined)).toEqual([
      expect.stringContaining('was n2'),
      expect.stringContaining('No fault was active'),
    ]);
  });
});

it('a list of faults is bounded, and counts the others', () => {
  const source = makeLongRun({ seconds: LISTED_FAULTS_MAX + 7, operationsPerSecond: 2 });
  const faults = source.verdict.faults.map((fault) => ({ ...fault, state: 'missing' as const }));
  const { failed } = notableFaults(openRun(collectReport({ ...source, verdict: { ...source.verdict, faults } })));
  expect([failed.faults.length, failed.omitted]).toEqual([LISTED_FAULTS_MAX, 7]);
});
