import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { makeFolder } from './test-cli.ts';
import { starvationAmong } from './test-starvation.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const busy = { figures: { cpu: { others: 0.9, waiting: null } } };
const idle = { figures: { cpu: { others: 0.1, waiting: null } } };
const foundBy = (checker: string) => ({ results: { [checker]: { verdict: 'invalid', findings: [{ rule: 'any' }] } } });

function storedRun(verdict: object, history = ''): string {
  const dir = mkdtempSync(join(folder.path, 'run-'));
  writeFileSync(join(dir, 'verdict.json'), JSON.stringify({ results: {}, ...verdict }));
  writeFileSync(join(dir, 'history.jsonl'), history);
  return dir;
}

it('a run was starved if others took the CPU, or if the harness was late', () => {
  expect(starvationAmong([storedRun(idle), storedRun(busy)])).toBe('other programs used 90 % of the CPU');
  expect(starvationAmong([storedRun(idle, '{"process":"nemesis","f":"lag"}\n')])).toBe('the harness was late');
  expect(starvationAmong([storedRun(idle)])).toBeUndefined();
  expect(starvationAmong([])).toBeUndefined();
});

it('starvation excuses a late answer, but no wrong one that the suite does not expect', () => {
  expect(starvationAmong([storedRun({ ...busy, ...foundBy('liveness') })])).toBeDefined();
  expect(starvationAmong([storedRun(busy), storedRun({ ...busy, ...foundBy('linearizability') })])).toBeUndefined();
  expect(starvationAmong([storedRun(busy), storedRun({ ...busy, ...foundBy('linearizability'), expected: true })])).toBeDefined();
});
