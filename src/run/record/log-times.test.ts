import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { makeFolder } from '../../../test/support/resources.ts';
import { makeRun } from '../../report/test-support/runs/index.ts';
import { openRun, runFiles } from '../../store/index.ts';
import { logTimesOf, storedLogLines } from './log-times.ts';

function storedRun(world: 'local' | 'simulated', log: string) {
  const { path: dir, remove } = makeFolder();
  onTestFinished(remove);
  mkdirSync(join(dir, runFiles.logs));
  writeFileSync(join(dir, runFiles.plan), '{}');
  writeFileSync(join(dir, runFiles.logs, 'n1.log'), log);
  return openRun(dir, () => ({ ...makeRun({ operationCount: 1, outcome: 'pass' }).plan, world }));
}

it('the lines of a real process keep their times, and have none in a run that did not store them', () => {
  const reader = storedRun('local', '[1.000 ms] one\n\ntwo\nthree\nwithout a time\n');
  expect([...storedLogLines(reader)]).toEqual([]);
  const times = [...logTimesOf(reader, (_, line) => [10, 10, 10, 25][line - 1])];
  expect(times).toHaveLength(2);
  writeFileSync(join(reader.dir, runFiles.logTimes), `${times.map((time) => JSON.stringify(time)).join('\n')}\n{"node":`);
  expect([...storedLogLines(reader)].map(({ atMs, text }) => `${atMs} ${text}`)).toEqual(['10 [1.000 ms] one', '10 two', '25 three']);
});

it('a simulated line begins with its time', () => {
  expect([...storedLogLines(storedRun('simulated', '[12.500 ms] one\n'))]).toEqual([{ node: 'n1', line: 1, atMs: 12.5, text: 'one' }]);
});
