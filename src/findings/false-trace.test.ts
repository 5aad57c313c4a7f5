import { expect, it } from 'vitest';
import type { Finding } from '../core/index.ts';
import { leadingFinding } from './rank.ts';

function traced(rule: string, rank: number, atMs: number): Finding {
  const trace = [{ node: 'n1', boot: 1, seq: 1, at: atMs }];
  return { rule, message: rule, about: { title: rule, why: rule, rank }, trace, when: { fromMs: atMs, toMs: atMs } };
}

it.each<[string, Finding]>([
  ['is dated later', traced('false-send', 0, 20)],
  ['has no date', { rule: 'false-send', message: 'false-send', about: { title: 'false-send', why: 'false-send', rank: 0 } }],
])('a false trace leads before a rule that rests on it, even if it %s', (_, falsehood) => {
  const results = {
    'raft-safety': { verdict: 'invalid', findings: [traced('commit-legality', 3, 10)] },
    trace: { verdict: 'invalid', findings: [falsehood] },
  } as const;
  expect(leadingFinding(results)?.finding.rule).toBe('false-send');
});
