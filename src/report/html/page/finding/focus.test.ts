import { expect, it } from 'vitest';
import { type Finding, isJsonObject } from '../../../../core/index.ts';
import { collectReport } from '../../../data/index.ts';
import { openRun } from '../../../story/run.ts';
import { storyOf } from '../../../story/story.ts';
import { makeRun } from '../../../test-support/runs/index.ts';
import { focusOf } from './focus.ts';

const source = makeRun({ operationCount: 2000, outcome: 'violation' });

function runWith(findings: readonly Finding[]) {
  const results = { linearizability: { verdict: 'invalid', findings } } as const;
  return openRun(collectReport({ ...source, verdict: { ...source.verdict, results } }));
}

it('the view of a missed write ends at its first miss, although a final read proves it', () => {
  const [found] = source.verdict.results['linearizability']?.findings ?? [];
  const anomaly = found?.evidence?.['anomaly'];
  const finalRead = [...source.history].findLast(({ type }) => type === 'invoke');
  if (found === undefined || finalRead === undefined || !isJsonObject(anomaly)) return expect.fail();
  const run = runWith([{ ...found, evidence: { ...found.evidence, anomaly: { ...anomaly, witness: { invoke: finalRead.index } } } }]);
  const parts = [...(storyOf(run, run.findings[0]?.finding ?? found)?.parts ?? [])];
  const { view = { fromMs: 0, toMs: 0 } } = focusOf(run, 0);
  const outside = parts.filter(([row]) => run.startMs(row) < view.fromMs || run.endMs(row) > view.toMs);
  expect(outside.map(([row]) => row)).toEqual([run.rowOfEvent(finalRead.index)]);
});

it('a finding that cites nothing is shown for its whole time, from its beginning', () => {
  const run = runWith([{ rule: 'no-recovery', message: 'Stuck.', when: { fromMs: 4000, toMs: 6000 } }]);
  expect(focusOf(run, 0)).toEqual({ view: { fromMs: 3700, toMs: 6300 }, momentMs: 4000 });
});
