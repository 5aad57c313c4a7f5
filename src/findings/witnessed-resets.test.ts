import { expect, it } from 'vitest';
import type { CallStories, FaultReport } from '../core/index.ts';
import { withWitnessedResets } from './index.ts';

const faults = Object.entries({ r1: 'reset', r2: 'reset', r3: 'reset', f1: 'kill' }).map(([id, kind]) => ({ id, kind }) as FaultReport);
const call = 'pay (id 7) was acknowledged';
const all = `${call}, during a reset between a and b (r1, r2) and a reset with FIN between a and b (r3) and a kill of c (f1)`;

/** The message and the cited text, after the traffic of the call has shown that these faults broke its connections. */
function narrowed(text: string, ...brokenBy: string[]) {
  const operations = [{ invoke: 4, complete: 5, process: 0, outcome: 'ok', f: 'pay', isWrong: false, text }];
  const finding = { rule: 'r', message: `${text}. Twice.`, evidence: { type: 'operations', kind: 'r', conclusion: '', operations } };
  const events = brokenBy.map((fault) => ({ type: 'disconnect', fault }));
  const calls = { stories: [{ invoke: 4, events, messagesOmitted: 0 }] } as unknown as CallStories;
  const [changed] = withWitnessedResets({ c: { verdict: 'invalid', findings: [finding] } }, calls, faults)['c']?.findings ?? [];
  expect(changed?.evidence?.['operations']).toMatchObject([{ text: changed?.message.replace(/\. Twice\.$/, '') }]);
  return changed?.message;
}

it('keeps the reset that broke a connection of the call, and faults of other kinds', () => {
  expect(narrowed(all, 'r2')).toBe(`${call}, during a reset between a and b (r2) and a kill of c (f1). Twice.`);
  expect(narrowed(`${call}, during a reset between a and b (r1, r2), 9 ms before a kill of c (f1)`, 'r1')).toBe(
    `${call}, during a reset between a and b (r1), 9 ms before a kill of c (f1). Twice.`,
  );
});

it('keeps all if the traffic shows none, or one that the text lacks', () => {
  expect([narrowed(all), narrowed(all, 'r9'), narrowed(call, 'r1')]).toEqual([`${all}. Twice.`, `${all}. Twice.`, `${call}. Twice.`]);
});
