import { afterAll, describe, expect, it } from 'vitest';
import { type CheckerResult, defined, type HistoryEvent, type Plan } from '../../src/core/index.ts';
import { SpilledSequence } from '../../src/store/index.ts';
import { makeFolder } from '../../test/support/resources.ts';
import { eventualCheckers } from './checkers.ts';
import { simulatedHistory } from './test-support/stores.ts';

const IN_MEMORY_MAX = 8;
const seeds = [1, 2, 3];
const folder = makeFolder();
afterAll(() => folder.remove());

function check(name: string, history: readonly HistoryEvent[], recorded?: SpilledSequence<HistoryEvent>): CheckerResult {
  const checker = eventualCheckers.find((each) => each.name === name) ?? expect.fail();
  const plan = { workload: {}, phases: { settleMs: 1000 } } as Plan;
  const session = checker.open({ plan, model: undefined, traced: false, found: () => {}, ...defined({ recorded }) });
  for (const event of history) {
    recorded?.push(event);
    session.history(event);
  }
  return session.finish();
}

/** Returns the result, which must be the same whether the checker keeps the events or finds them in a file. */
function checkBothWays(name: string, history: readonly HistoryEvent[]): CheckerResult {
  const recorded = new SpilledSequence<HistoryEvent>(folder.path, IN_MEMORY_MAX);
  const result = check(name, history, recorded);
  expect(recorded.inMemory()).toBeUndefined();
  recorded.close();
  expect(result).toEqual(check(name, history));
  return result;
}

describe.each(['set-full', 'broadcast'])('a spilled history of %s has the result of one in memory', (name) => {
  it('if it is valid', () => {
    for (const seed of seeds) expect(checkBothWays(name, simulatedHistory(name, seed)).verdict).toBe('valid');
  });

  it.each(['drops', 'repeats', 'invents', 'applies failures', 'misses a node'])('if the store %s', (mistake) => {
    for (const seed of seeds) expect(checkBothWays(name, simulatedHistory(name, seed, mistake, 0)).verdict).toBe('invalid');
  });

  it('if it ends with open operations', () => {
    for (const seed of seeds) expect(checkBothWays(name, simulatedHistory(name, seed).slice(0, 300 + seed)).verdict).toBe('unknown');
  });

  it('if it has an unknown operation', () => {
    const history = simulatedHistory(name, 1).map((event) => (event.f === 'read' ? { ...event, f: 'scan' } : event));
    expect(checkBothWays(name, history).reason).toContain('got "scan"');
  });
});

it('a long answer is read from the file to explain a loss', () => {
  const messages = Array.from({ length: 300 }, (_, message) => message);
  const rows = [
    ...messages.flatMap((value) => [
      { process: 0, type: 'invoke', f: 'broadcast', value },
      { process: 0, type: 'ok', f: 'broadcast', value },
    ]),
    { process: 'nemesis', type: 'info', f: 'phase', value: { name: 'final-reads' } },
    { process: 0, type: 'invoke', f: 'read', value: null },
    { process: 0, type: 'ok', f: 'read', value: messages.filter((message) => message !== 150) },
    ...Array.from({ length: IN_MEMORY_MAX }, () => ({ process: 'nemesis', type: 'info', f: 'phase', value: { name: 'stop' } })),
  ];
  const history = rows.map((row, index) => ({ index, time: index * 1e6, node: 'n1', ...row }) as HistoryEvent);
  const { findings } = checkBothWays('broadcast', history);
  expect(findings).toMatchObject([{ rule: 'lost-element', message: expect.stringContaining('read of 299 elements, without 150') }]);
});
