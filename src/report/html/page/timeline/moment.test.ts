import { describe, expect, it } from 'vitest';
import type { HistoryEvent, NodeObservation } from '../../../../core/index.ts';
import { collectReport, type NodeLines } from '../../../data/index.ts';
import { openRun } from '../../../story/run.ts';
import { makeRun } from '../../../test-support/runs/index.ts';
import { describeCondition, describeProgress, linesUntil, momentAfter } from './moment.ts';

const base = makeRun({ operationCount: 10, outcome: 'pass' });
const nemesis = { process: 'nemesis', type: 'info' } as const;

/** n1 is down from 500 to 600 ms. */
function runWith(observations: readonly Omit<NodeObservation, 'node'>[]) {
  const kill = { id: 'f1', kind: 'kill', target: ['n1'] } as const;
  const history: HistoryEvent[] = [
    { ...nemesis, index: 0, time: 500e6, f: 'fault-begin', value: kill },
    { ...nemesis, index: 1, time: 600e6, f: 'fault-end', value: { id: 'f1', state: 'in-force', effect: null } },
    { ...nemesis, index: 2, time: 9000e6, f: 'phase', value: { name: 'stop' } },
  ];
  const plan = { ...base.plan, faults: [{ ...kill, when: { atMs: 500 } }] };
  const verdict = { ...base.verdict, faults: [] };
  const ofNode = observations.map((each) => ({ node: 'n1', ...each }));
  const run = openRun(collectReport({ ...base, plan, verdict, history, trace: [], observations: ofNode }));
  const [node] = run.data.nodes;
  if (node === undefined) throw new Error('the run has no node');
  return { run, at: (atMs: number) => [describeCondition(run, node, atMs), describeProgress(run, node, 'committed', atMs)] };
}

const leader = { role: 'leader', leads: true, epoch: 3 };
const polled = { askedAtMs: 0 };

describe('a node at a moment', () => {
  it('has the exact values of its trace', () => {
    const { at } = runWith([
      { atMs: 100, ...leader },
      { atMs: 200, progress: { committed: 7 } },
      { atMs: 300, progress: { committed: 8 } },
    ]);
    expect(at(50)).toEqual(['no role reported yet', '']);
    expect(at(299)).toEqual(['leader in term 3', '7']);
    expect(at(300)).toEqual(['leader in term 3', '8']);
  });

  it('has the age of a polled status', () => {
    const { at } = runWith([100, 200].map((atMs) => ({ atMs, ...leader, polled, progress: { committed: 7 } })));
    expect(at(240)).toEqual(['leader in term 3 (polled 40 ms earlier)', '7 (40 ms earlier)']);
  });

  it('does not keep the commit index of a process that was killed', () => {
    const { at } = runWith([{ atMs: 400, ...leader, polled, progress: { committed: 7 } }]);
    expect(at(550)).toEqual(['down', '']);
    expect(at(650)).toEqual(['leader in term 3 (polled 250 ms earlier, before its restart)', '']);
  });

  it('has the age of a commit index if the page keeps only some', () => {
    const { at } = runWith(Array.from({ length: 8000 }, (_, i) => ({ atMs: 1000 + i, ...leader, progress: { committed: 1000 + i } })));
    for (const atMs of [2001, 5003, 8777]) {
      const [, value, ageMs] = /^(\d+) \((\d+) ms earlier\)$/.exec(at(atMs)[1] ?? '') ?? [];
      expect(Number(value) + Number(ageMs)).toBe(atMs);
    }
  });
});

describe('the lines up to a moment', () => {
  const line = (number: number) => ({ number, atMs: number * 10, text: '' });
  const lines: NodeLines = { node: 'n1', source: 'log', lines: [1, 2, 6, 7].map(line), count: 9 };

  it('say where lines are missing', () => {
    expect(linesUntil(lines, 5, 9)).toEqual([]);
    expect(linesUntil(lines, 10, 9)).toEqual([line(1)]);
    expect(linesUntil(lines, 45, 9)).toEqual([line(1), line(2), { omitted: 3 }]);
    expect(linesUntil(lines, 60, 2)).toEqual([{ omitted: 3 }, line(6)]);
    expect(linesUntil(lines, 99, 2)).toEqual([line(7), { omitted: 2 }]);
  });
});

it('a step leads to the next change of a role or a fault, or to a named moment', () => {
  const { run } = runWith([{ atMs: 100, ...leader }]);
  expect([0, 100, 300, 500, 600].map((atMs) => momentAfter(run, [300], atMs, 1))).toEqual([100, 300, 500, 600, undefined]);
  expect([100, 550].map((atMs) => momentAfter(run, [300], atMs, -1))).toEqual([undefined, 500]);
});
