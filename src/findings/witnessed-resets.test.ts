import { expect, it } from 'vitest';
import { type CallStories, type CitedFault, describeFaultsDuring, type FaultReport } from '../core/index.ts';
import { withWitnessedResets } from './index.ts';

const resets = ['r1', 'r2', 'r3', 'r4', 'r5'].map((id) => ({ id, kind: 'reset', text: 'a reset between a and b' }));
const close = { id: 'r6', kind: 'reset', text: 'a reset with FIN between a and b' };
const kill = { id: 'f1', kind: 'kill', text: 'a kill of c' };
const all = [...resets, close, kill];
const faults = all as unknown as FaultReport[];
const call = 'pay (id 7) was acknowledged';
const later = ', 9 ms before a kill of c (f2)';

/** The message and the cited text, after the traffic of the call has shown that these faults broke its connections. */
function narrowed(during: CitedFault[], ...brokenBy: string[]) {
  const text = call + describeFaultsDuring(during) + later;
  const operations = [{ invoke: 4, complete: 5, process: 0, outcome: 'ok', f: 'pay', isWrong: false, text, faults: { during, later: [] } }];
  const finding = { rule: 'r', message: `${text}. Twice.`, evidence: { type: 'operations', kind: 'r', conclusion: '', operations } };
  const events = brokenBy.map((fault) => ({ type: 'disconnect', fault }));
  const calls = { stories: [{ invoke: 4, events, messagesOmitted: 0 }] } as unknown as CallStories;
  const [changed] = withWitnessedResets({ c: { verdict: 'invalid', findings: [finding] } }, calls, faults)['c']?.findings ?? [];
  expect(changed?.evidence?.['operations']).toMatchObject([{ text: changed?.message.replace(/\. Twice\.$/, '') }]);
  return changed?.message;
}

it('keeps the reset that broke a connection of the call, and faults of other kinds', () => {
  expect(narrowed(all, 'r2')).toBe(`${call}, during a reset between a and b (r2) and a kill of c (f1)${later}. Twice.`);
});

it('names that reset also if the list had no room for it', () => {
  expect(narrowed(resets, 'r5')).toBe(`${call}, during a reset between a and b (r5)${later}. Twice.`);
});

it('keeps all if the traffic shows none, or one that the finding lacks', () => {
  const whole = `${call}, during a reset between a and b (r1, r2, r3, r4 and 1 more)${later}. Twice.`;
  expect([narrowed(resets), narrowed(resets, 'r9'), narrowed([], 'r1')]).toEqual([whole, whole, `${call}${later}. Twice.`]);
});
