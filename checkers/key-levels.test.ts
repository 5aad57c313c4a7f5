/** Sequential and causal consistency, as `faultline check` decides them. keys/oracle.random.test.ts compares many more histories. */
import { describe, expect, it } from 'vitest';
import { checkRecords, type HistoryFileOptions } from './recorded-histories.ts';

/** `0 write x 1`, `1 read x -`, `2 cas x [1,2] info`, `3 read x 1 final`: one operation after the other. */
function history(...operations: string[]): object[] {
  return operations.flatMap((text) => {
    const [process, f, key, word = '-', mark] = text.split(' ');
    const value = word === '-' ? null : JSON.parse(word);
    const call = { process: Number(process), f, key, ...(mark === 'final' && { final: true }) };
    const type = mark === 'info' || mark === 'fail' ? mark : 'ok';
    return [
      { ...call, type: 'invoke', value: f === 'read' || f === 'get' ? null : value },
      { ...call, type, value },
    ];
  });
}

function judge(events: object[], consistency: string, options: HistoryFileOptions & { model?: string } = {}): string {
  const { model = 'cas-register', ...others } = options;
  const { verdict, findings } = checkRecords(events, model, { consistency, ...others });
  return verdict === 'invalid' ? findings.map(({ rule }) => rule).join() : verdict;
}

describe.each(['sequential', 'causal'])('%s', (level) => {
  it.each([
    ['valid', ['0 write x 1', '0 write x 2', '1 read x 1', '1 read x 2']],
    ['read-your-writes', ['0 write x 1', '0 read x -']],
    ['monotonic-reads', ['0 write x 1', '0 write x 2', '1 read x 2', '1 read x 1']],
    ['monotonic-reads', ['0 write x 1', '1 write x 2', '2 read x 1', '2 read x 2', '2 read x 1']],
    ['monotonic-writes', ['0 write x 1', '0 write y 1', '1 read y 1', '1 read x -']],
    ['writes-follow-reads', ['0 write x 1', '1 read x 1', '1 write y 1', '2 read y 1', '2 read x -']],
    ['cycle', ['0 write x 1', '1 write x 2', '2 read x 1', '2 read x 2', '3 read x 2', '3 read x 1']],
    ['unwritten-value', ['0 write x 1 fail', '1 read x 1']],
    ['acknowledged-write-lost', ['0 write x 1', '0 write x 2', '1 read x 1 final']],
    ['final-reads-differ', ['0 write x 1', '1 read x 1 final', '2 read x - final']],
    ['final-reads-differ', ['0 write x 1', '1 write x 2', '2 read x 1 final', '3 read x 2 final']],
    // An unknown outcome may take effect after later operations of its process, and between two final reads.
    ['valid', ['0 write x 1 info', '0 read x -', '0 read x 1']],
    ['valid', ['0 write x 1 info', '1 read x - final', '2 read x 1 final']],
    ['unwritten-value', ['0 cas x [5,1] info', '1 read x 1']],
    // The last read fits only the second write of 1.
    ['valid', ['0 write x 1', '0 write x 2', '0 write x 1', '1 read x 2', '1 read x 1']],
  ])('is %s: %j', (expected, operations) => {
    expect(judge(history(...operations), level)).toBe(expected);
  });

  it('names a missed write of the same client beside an earlier cycle', () => {
    const cycle = ['0 write x 1', '1 write x 2', '2 read x 1', '2 read x 2', '3 read x 2', '3 read x 1'];
    const missed = ['4 write y 1', '5 read y 1', '5 write y 2', '5 write z 1', '5 read y 1'];
    const later = ['6 write u 1', '6 write u 2', '7 read u 2', '7 read u 1'];
    expect(
      judge(history(...cycle, ...missed, ...later), level)
        .split(',')
        .slice(0, 2),
    ).toEqual(['read-your-writes', 'monotonic-reads']);
  });

  const phase = (name: string, more = {}) => ({ process: 'nemesis', type: 'info', f: 'phase', value: { name, ...more } });

  it.each([
    ['final-reads-differ', '0 write x 1 info', false],
    ['final-reads-differ', '0 write x 1', false],
    ['unknown', '0 write x 1 info', undefined],
    ['unknown', '0 write x 1', undefined],
    ['valid', '0 write x 1', true],
  ])('is %s if final reads differ about %s, and the run ends with mayLag: %s', (expected, write, mayLag) => {
    const finalReads = history('1 read x -', '2 read x 1');
    expect(judge([...history(write), phase('final-reads'), ...finalReads, phase('stop', { mayLag })], level)).toBe(expected);
  });

  it.each([
    ['acknowledged-write-lost', ['1 read x -', '2 read x -']],
    ['read-your-writes', ['0 read x -', '2 read x 1']],
    ['unknown', ['1 read x -', '2 read x 1', '2 write x 2', '1 read x 2', '2 read x 2']],
  ])('is %s after the final reads %j of a run that has not waited', (expected, reads) => {
    expect(judge([...history('0 write x 1'), phase('final-reads'), ...history(...reads), phase('stop')], level)).toBe(expected);
  });

  it('keeps a final read that a later write has made good', () => {
    const afterLoad = history('1 read x -', '2 write x 2', '1 read x 2');
    expect(judge([...history('0 write x 1'), phase('final-reads'), ...afterLoad], level)).toBe('acknowledged-write-lost');
  });

  it.each([
    ['valid', '1 read x 1'],
    ['final-reads-differ', '1 read x -'],
  ])('is %s if a run repeats a stale final read as %s', (expected, repeat) => {
    const finalReads = history('0 read x 1', '1 read y -', '1 read x -', '0 read x 1', repeat);
    const stop = phase('stop', { mayLag: false });
    expect(judge([...history('0 write x 1'), phase('final-reads'), ...finalReads, stop], level)).toBe(expected);
  });

  it('tries each source of a repeated value', () => {
    const operations = ['0 write x 1', '0 write x 1', '0 write x 2', '1 read x 2', '1 read x 1'];
    const [finding] = checkRecords(history(...operations), 'register', { consistency: level }).findings;
    expect(finding?.message).toMatch(/^monotonic reads: .* This supposes that #8 saw #\d's write of 1\. Its other possible source leads/);
  });

  it('follows appends and deletes', () => {
    const writes = ['0 append x "a"', '0 append x "b"', '0 delete x', '0 append x "c"'];
    expect(judge(history(...writes, '1 get x "ab"', '1 get x -', '1 get x "c"'), level, { model: 'kv' })).toBe('valid');
    expect(judge(history(...writes, '1 get x "c"', '1 get x "ab"'), level, { model: 'kv' })).not.toMatch(/valid|unknown/);
  });

  it('starts from the given value', () => {
    expect(judge(history('0 write x 1', '1 read x 0', '1 read x 1'), level, { init: 0 })).toBe('valid');
    expect(judge(history('0 write x 1', '0 read x 0'), level, { init: 0 })).toBe('read-your-writes');
  });

  it('does not pass a store whose readers never find a write', () => {
    const operations = Array.from({ length: 30 }, (_, i) => [`0 write x ${i}`, '1 read x -']).flat();
    expect(judge(history(...operations), level)).toBe('unknown');
  });

  it('minimizes to a history that is invalid by itself', () => {
    const events = history('3 write z 1', '0 write x 1', '0 write y 1', '3 read z 1', '1 read y 1', '1 read x -');
    const { minimum } = checkRecords(events, 'register', { consistency: level, minimize: true });
    expect([minimum?.complete, minimum?.operations.length]).toEqual([true, 4]);
    expect(judge([...(minimum?.events ?? [])], level)).toBe('monotonic-writes');
  });
});

it.each([[['0 write x 1', '1 write y 1', '0 read y -', '1 read x -']], [['0 cas x [null,1]', '1 cas x [null,2]', '2 read x 1']]])(
  'only sequential forbids %j',
  (operations) => {
    expect([judge(history(...operations), 'sequential'), judge(history(...operations), 'causal')]).toEqual(['cycle', 'valid']);
  },
);

it('takes linearizable for the default', () => {
  expect(judge(history('0 write x 1', '1 read x -'), 'linearizable')).toBe('not-linearizable');
});

it('names repeated values as the reason if the budget ends', () => {
  const events = history('0 write x 1', '0 write x 1', '0 write x 2', '1 read x 2', '1 read x 1');
  expect(checkRecords(events, 'register', { consistency: 'causal', budgetMs: 0 })).toMatchObject({
    verdict: 'unknown',
    reason: expect.stringContaining('some answers fit several writes'),
  });
});

it.each([
  ['queue', 'sequential', 'causal and sequential need the model register, cas-register or kv'],
  ['register', 'serializable', 'a level of transactions list-append'],
  ['rw-register', 'sequential', 'for transactions, use strong-session-serializable'],
])('refuses the model %s with %s', (model, consistency, message) => {
  expect(() => checkRecords([], model, { consistency })).toThrow(message);
});

it('gives the place of an operation that the model lacks', () => {
  expect(() => judge(history('0 write x 1', '0 cas x 5'), 'sequential')).toThrow(/^event 2: .*\[expected, new\]/);
});
