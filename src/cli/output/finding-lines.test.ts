import { expect, it } from 'vitest';
import type { RunPosition } from '../../campaign/index.ts';
import { simulatedPlan } from '../../run/test-support/simulated.ts';
import { FindingLines, type FindingLinesOptions } from './finding-lines.ts';

const run: RunPosition = { plan: { ...simulatedPlan, name: 'kv', seed: 7 }, number: 1, count: 1 };
const twoLeaders = { rule: 'election-safety', title: 'two leaders in term 3', message: '' };
const lostEntry = { rule: 'leader-completeness', title: 'a leader lacks an entry', message: '' };

function open(options: Partial<FindingLinesOptions> = {}) {
  const printed: string[] = [];
  const plain = { needsName: () => false, isListed: () => false, controls: new Set<string>(), advisesStop: false };
  return { printed, lines: new FindingLines((line) => printed.push(line), { ...plain, ...options }) };
}

it('prints the first finding of each rule, and the advice to stop once', () => {
  const { printed, lines } = open({ advisesStop: true });
  for (const finding of [twoLeaders, twoLeaders, lostEntry]) lines.found(run, 'raft-safety', finding);
  lines.close(run, true);
  expect(printed).toEqual([
    'found by raft-safety: Two leaders in term 3',
    'the run goes on; --stop-on-violation ends a run at its first finding',
    'found by raft-safety: A leader lacks an entry',
  ]);
});

it('interrupts a list of scenarios with one line for a run', () => {
  const { printed, lines } = open({ advisesStop: true, needsName: () => true, isListed: () => true });
  for (const finding of [twoLeaders, lostEntry]) lines.found(run, 'raft-safety', finding);
  expect(printed).toEqual(['kv seed 7: found by raft-safety: Two leaders in term 3']);
});

it('says that a control expects its violation', () => {
  const { printed, lines } = open({ controls: new Set(['kv']) });
  lines.found(run, 'raft-safety', twoLeaders);
  expect(printed).toEqual(['found by raft-safety, in a run that expects a violation: Two leaders in term 3']);
});

it('takes back a finding that the verdict does not count, and prints it anew if the run starts again', () => {
  const { printed, lines } = open();
  lines.close(run, false);
  lines.found(run, 'raft-safety', twoLeaders);
  lines.close(run, false);
  lines.found(run, 'raft-safety', twoLeaders);
  expect(printed).toEqual([
    'found by raft-safety: Two leaders in term 3',
    'what was found above does not count as a violation',
    'found by raft-safety: Two leaders in term 3',
  ]);
});
