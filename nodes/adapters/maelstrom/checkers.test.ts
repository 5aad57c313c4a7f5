import { expect, it } from 'vitest';
import type { Checker, HistoryEvent } from '../../../src/core/index.ts';
import { raftSmokePlan } from '../../../src/run/test-support/plan.ts';
import { availability, echoChecker } from './checkers.ts';

/** One echo succeeds. The next times out after 5 s, of which the harness stood still for `lagMs`. */
function verdictOf(checker: Checker, lagMs: number) {
  const plan = { ...raftSmokePlan, faults: [], system: { ...raftSmokePlan.system, config: { minOkFraction: 1 } } };
  const session = checker.open({ plan, model: undefined, traced: false, found: () => {} });
  const echo = { process: 0, f: 'echo', value: 'a', node: 'n1' };
  const events = [
    { ...echo, type: 'invoke', time: 0 },
    { ...echo, type: 'ok', time: 1e6 },
    { ...echo, type: 'invoke', time: 1000e6 },
    { ...echo, type: 'info', time: 6000e6, error: 'timeout' },
    { process: 'nemesis', type: 'info', f: 'lag', time: 6000e6, value: { fromMs: 6000 - lagMs, toMs: 6000 } },
  ];
  for (const [index, event] of events.entries()) session.history({ ...event, index } as HistoryEvent);
  return session.finish().verdict;
}

it.each([echoChecker, availability])('$name blames a node for a timeout only if the harness was running', (checker) => {
  expect([verdictOf(checker, 300), verdictOf(checker, 4000)]).toEqual(['invalid', 'unknown']);
});
