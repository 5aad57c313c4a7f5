import { expect, test } from 'vitest';
import type { ClientEvent, Finding, Json } from '../../src/core/index.ts';
import { checkHistory } from './index.ts';

/** `[process, f, value, outcome, answer?]`: each ends before the next begins, at node n(process + 1), on one key. */
type Row = readonly [process: number, f: string, value: Json, outcome: 'ok' | 'fail' | 'info', answer?: Json];

function findingOf(rows: readonly Row[], model = 'kv'): Finding | undefined {
  const events = rows.flatMap(([process, f, value, outcome, answer], i): ClientEvent[] => {
    const common = { process, f, key: 'x', node: `n${process + 1}` };
    return [
      { ...common, index: 2 * i, time: 2 * i * 1e6, type: 'invoke', value },
      { ...common, index: 2 * i + 1, time: (2 * i + 1) * 1e6, type: outcome, value: f === 'get' ? (answer ?? null) : value },
    ];
  });
  return checkHistory(events, model).findings[0];
}

/** The kind of anomaly, and the rows of the missed write, of the operation that wrote the value, and of the witness. */
function anomalyOf(rows: readonly Row[], model?: string): (string | number | null)[] {
  const anomaly = findingOf(rows, model)?.evidence?.['anomaly'] as unknown as Record<string, { invoke: number } | null> & { kind: string };
  const row = (name: string) => (anomaly[name] == null ? null : anomaly[name].invoke / 2);
  return [anomaly.kind, row('missed'), row('wrote'), row('witness')];
}

const put = (value: Json): Row => [0, 'put', value, 'ok'];
const get = (process: number, answer: Json): Row => [process, 'get', null, 'ok', answer];

test('a read of an older value is stale if the newer value is seen again', () => {
  expect(anomalyOf([put('a'), put('b'), get(1, 'a'), get(2, 'b')])).toEqual(['stale-read', 1, 0, 3]);
  expect(anomalyOf([put('a'), [0, 'append', 'b', 'ok'], get(1, 'a'), get(2, 'ab')])).toEqual(['stale-read', 1, 0, 3]);
});

test('another value that begins like the missed write does not show that the write has survived', () => {
  const append = (text: string): Row => [0, 'append', text, 'ok'];
  const start = [put('a'), append(' b')];
  expect(anomalyOf([...start, put('c1'), get(1, 'a b'), put('c12'), get(2, 'c12')])[0]).toBe('missed-write');
  expect(anomalyOf([...start, append(' c1'), get(1, 'a b'), append(' c12'), get(2, 'a b c12')])[0]).toBe('lost-write');
  expect(anomalyOf([...start, put('c1'), get(1, 'a b'), append('2'), get(2, 'c12')])[0]).toBe('stale-read');
  expect(anomalyOf([...start, [0, 'delete', null, 'ok'], get(1, 'a b'), get(2, 'a b')])[0]).toBe('missed-write');
  expect(anomalyOf([...start, [0, 'delete', null, 'ok'], get(1, 'a b'), get(2, null)])[0]).toBe('stale-read');
});

test('a write is lost if a later write is based on the older value, or every node has the older value again', () => {
  expect(anomalyOf([put('a'), put('b'), get(1, 'a'), [1, 'cas', ['a', 'c'], 'ok']])).toEqual(['lost-write', 1, 0, 3]);
  expect(anomalyOf([put('a'), put('b'), [1, 'cas', ['a', 'c'], 'ok']])).toEqual(['lost-write', 1, 0, 2]);
  expect(anomalyOf([put('a'), put('b'), get(1, 'a'), [2, 'append', ' d', 'ok'], get(1, 'a d')])).toEqual(['lost-write', 1, 0, 4]);
  expect(anomalyOf([put('a'), put('b'), get(1, 'a'), get(0, 'a')])).toEqual(['lost-write', 1, 0, 3]);
  expect(anomalyOf([put('a'), [0, 'delete', null, 'ok'], get(1, 'a'), get(0, 'a')])).toEqual(['lost-write', 1, 0, 3]);
});

test('several nodes that are behind at the same time are no lost write', () => {
  // Happened in a run whose nodes answer reads from their own state: two followers had not received the write yet.
  expect(anomalyOf([put('a'), put('b'), get(1, 'a'), get(2, 'a')])).toEqual(['missed-write', 1, 0, null]);
  expect(anomalyOf([put('a'), put('b'), get(1, 'a'), get(2, 'a'), get(0, 'b')])).toEqual(['stale-read', 1, 0, 4]);
});

test('a missed write is neither stale nor lost if no later operation decides it', () => {
  expect(anomalyOf([put('a'), put('b'), get(1, 'a')])).toEqual(['missed-write', 1, 0, null]);
  // The same node may still be behind.
  expect(anomalyOf([put('a'), put('b'), get(1, 'a'), get(1, 'a')])).toEqual(['missed-write', 1, 0, null]);
  // The next write hides the value of the key.
  expect(anomalyOf([put('a'), put('b'), get(1, 'a'), put('c'), get(2, 'c')])).toEqual(['missed-write', 1, 0, null]);
  // The older value was written again, so it may be newer than the missed write.
  expect(anomalyOf([put('a'), put('b'), get(1, 'a'), [3, 'put', 'a', 'info'], get(2, 'a')])[0]).toBe('missed-write');
  // The newer value was written again, so a read of it does not prove that the missed write was seen.
  expect(anomalyOf([put('a'), put('b'), get(1, 'a'), [3, 'cas', ['a', 'b'], 'info'], get(2, 'b')])[0]).toBe('missed-write');
});

test('a text without the last append misses it, whatever the order of its other parts', () => {
  const rows: Row[] = [put('a'), [0, 'append', ' b', 'ok'], [0, 'append', ' c', 'ok'], [0, 'append', ' d', 'ok'], get(1, 'a c b')];
  expect(anomalyOf(rows)).toEqual(['missed-write', 3, null, null]);
});

test('values that no write explains are classified by where they come from', () => {
  expect(anomalyOf([put('a'), get(1, 'z')])[0]).toBe('out-of-nowhere');
  expect(anomalyOf([put('a'), get(1, 'z'), put('z')])[0]).toBe('from-the-future');
  expect(anomalyOf([put('a'), [2, 'put', 'z', 'fail'], get(1, 'z')])).toEqual(['failed-write-seen', null, 1, null]);
});

test('a text is classified by the texts that it can consist of', () => {
  const rows: Row[] = [put('a'), [0, 'append', ' b', 'ok']];
  expect(anomalyOf([...rows, get(1, 'a b z')])[0]).toBe('out-of-nowhere');
  expect(anomalyOf([...rows, get(1, 'a b z'), [0, 'append', ' z', 'ok']])[0]).toBe('from-the-future');
  const failed = [...rows, [2, 'append', ' z', 'fail'] as Row, [2, 'append', ' y', 'fail'] as Row];
  expect(anomalyOf([...failed, get(1, 'a b y')])).toEqual(['failed-write-seen', null, 3, null]);
  expect(findingOf([...failed, get(1, 'a b y')])?.message).toContain(
    '" y" was only written by process 2\'s append of " y" at n3 (0.006 s to 0.007 s), which was told that it failed.',
  );
  // Another write of the same text, or several together, may have produced it.
  expect(anomalyOf([...failed, [3, 'append', ' y', 'info'], put('c'), get(1, 'a b y')])[0]).toBe('missed-write');
  expect(anomalyOf([...rows, [2, 'put', 'a b', 'fail'], put('c'), get(1, 'a b')])[0]).toBe('missed-write');
});

test('an older value came back if it was seen, replaced and seen again, and its client may have sent it twice', () => {
  const unanswered: Row = [3, 'put', 'a', 'info'];
  expect(anomalyOf([unanswered, get(1, 'a'), put('b'), get(2, 'a')])).toEqual(['value-returned', 2, 0, 1]);
  expect(anomalyOf([unanswered, get(1, 'a'), [0, 'cas', ['a', 'b'], 'ok'], [1, 'cas', ['a', 'c'], 'ok']])[0]).toBe('value-returned');
  // The client of an acknowledged write does not send it again.
  expect(anomalyOf([put('a'), get(1, 'a'), put('b'), get(2, 'a')])[0]).toBe('missed-write');
  // What nobody has seen may take effect later.
  expect(findingOf([unanswered, put('b'), get(2, 'a')])).toBeUndefined();
});

test('an append came back if it was seen before the text in front of it was written', () => {
  const append: Row = [3, 'append', ' x', 'info'];
  expect(anomalyOf([put('a'), append, get(1, 'a x'), put('b'), get(2, 'b x')])).toEqual(['value-returned', null, 1, 2]);
  expect(findingOf([put('a'), append, get(1, 'a'), put('b'), get(2, 'b x')])).toBeUndefined();
  // The append that follows was answered before the newer write, so it was not sent again: the whole text is old.
  const old: Row[] = [[3, 'put', 'a', 'info'], get(1, 'a'), [0, 'append', ' x', 'ok'], put('b'), get(2, 'a x')];
  expect(anomalyOf(old).slice(0, 2)).toEqual(['missed-write', 3]);
});

test('a text that lacks an append between others is not out of date', () => {
  const rows: Row[] = [put('a'), [0, 'append', ' b', 'ok'], [0, 'append', ' c', 'ok'], get(1, 'a c'), get(2, 'a b c')];
  expect(anomalyOf(rows)).toEqual(['missed-write', 1, null, null]);
  expect(anomalyOf([...rows.slice(0, 3), get(1, 'a b'), get(2, 'a b c')])[0]).toBe('stale-read');
});

test('an append was applied twice if its text is in the answer more often than it was appended', () => {
  expect(anomalyOf([put('a'), [0, 'append', ' c1.1', 'ok'], get(1, 'a c1.1 c1.1')])).toEqual(['applied-twice', null, 1, null]);
  // A text that was appended twice may be there twice; and ` c1.1` does not count as a part of ` c1.12`.
  expect(anomalyOf([put('a'), [0, 'append', ' b', 'ok'], [0, 'append', ' b', 'ok'], get(1, 'a b b c')])[0]).toBe('out-of-nowhere');
  expect(anomalyOf([put('a'), [0, 'append', ' c1.1', 'ok'], [0, 'append', ' c1.12', 'ok'], get(1, 'a c1.12')])[0]).not.toBe(
    'applied-twice',
  );
});

test('operations of other models are not treated as reads and writes of a key', () => {
  const rows: Row[] = [
    [0, 'add', 1, 'ok'],
    [1, 'read', null, 'ok', 0],
  ];
  const finding = findingOf(rows, 'counter');
  expect(finding?.evidence?.['anomaly']).toMatchObject({ kind: 'unexplained' });
});

test('the finding lists the open operations, with the reason why they do not explain the answer', () => {
  const finding = findingOf([put('a'), [3, 'put', 'b', 'info'], put('c'), get(1, 'a')]);
  expect(finding?.evidence?.['whyNot']).toEqual([{ invoke: 2, next: 'no-help', state: 'b' }]);
});

/** Reads of the key on every node, as at the end of a run. */
const finalReads = (answer: Json): Row[] => [get(0, answer), get(1, answer), get(2, answer)];

test('a write that a failover lost is reported, although replicas were behind before', () => {
  // n1 acknowledges before it replicates. n2 is behind for a while, then takes over without c and d.
  const rows = [put('a'), put('b'), get(1, 'a'), get(1, 'b'), put('c'), put('d'), get(0, 'd'), get(1, 'b'), get(2, 'b')];
  expect(anomalyOf([...rows, ...finalReads('b')])).toEqual(['lost-write', 5, 1, 11]);
  // The answer that the finding is about is the first after the loss, and the stale read before it is left out.
  const finding = findingOf([...rows, ...finalReads('b')]);
  expect(finding?.evidence?.['operation']).toMatchObject({ invoke: 14, output: 'b' });
  expect(finding?.message).toContain(
    'An acknowledged write is lost: no answer after this one shows process 0\'s put of "d" at n1 (0.010 s to 0.011 s), and process 2\'s get at n3 (0.022 s to 0.023 s) saw "b" instead. ',
  );
  expect(finding?.message).toContain('Earlier reads of the key are left out here; some of them cannot be explained either.');
  // Without an answer from every node, another node may still have the write.
  expect(anomalyOf([...rows, get(1, 'b')])[0]).toBe('stale-read');
  expect(anomalyOf([put('a'), put('d'), get(0, 'd'), get(1, 'a'), get(2, 'a')])[0]).toBe('missed-write');
});

test('a loss begins after the last answer with the write, not at a stale read before it', () => {
  const finding = findingOf([put('a'), put('b'), get(2, 'a'), get(1, 'b'), ...finalReads('a')]);
  expect(finding?.evidence).toMatchObject({ operation: { invoke: 8 }, anomaly: { kind: 'lost-write', missed: { invoke: 2 } } });
  expect(finding?.message).toContain('Earlier reads of the key are left out here');
});

test('replicas that are behind and catch up cause stale reads, and no lost write', () => {
  const rows = [put('a'), put('b'), get(1, 'a'), get(2, 'a'), get(0, 'b'), get(2, 'a'), put('c'), get(1, 'b'), get(2, 'a')];
  expect(anomalyOf([...rows, ...finalReads('c')])).toEqual(['stale-read', 1, 0, 4]);
  expect(findingOf([...rows, ...finalReads('c')])?.message).toContain(
    "The newer value still existed: process 0's get at n1 (0.008 s to 0.009 s) saw it afterwards.",
  );
});

test('two separate halves of a cluster have lost no write while both values are seen', () => {
  const halves: Row[] = [
    put('a'),
    [0, 'cas', ['a', 'b'], 'ok'],
    [1, 'cas', ['a', 'c'], 'ok'],
    get(0, 'b'),
    get(1, 'c'),
    get(0, 'b'),
    get(1, 'c'),
  ];
  expect(anomalyOf(halves)[0]).toBe('missed-write');
  // After they are joined, one of the two writes is lost.
  for (const kept of ['b', 'c']) expect(anomalyOf([...halves, ...finalReads(kept)])).toEqual(['lost-write', 1, 0, 2]);
  const puts = [put('a'), put('b'), [1, 'put', 'c', 'ok'] as Row, get(0, 'b'), get(1, 'c'), get(0, 'b'), get(1, 'c')];
  expect(anomalyOf(puts)[0]).toBe('stale-read');
  expect(anomalyOf([...puts, ...finalReads('c')])[0]).toBe('stale-read');
  expect(anomalyOf([...puts, ...finalReads('b')]).slice(0, 2)).toEqual(['lost-write', 2]);
});

test('a write that was lost and then overwritten is found only if a later write is based on the older value', () => {
  const lost = [put('a'), put('b'), get(0, 'b'), get(1, 'a'), get(0, 'a'), get(2, 'a')];
  expect(anomalyOf([...lost, put('c'), ...finalReads('c')])[0]).toBe('missed-write');
  expect(anomalyOf([...lost, [1, 'cas', ['a', 'c'], 'ok'], put('d'), ...finalReads('d')])).toEqual(['lost-write', 1, 0, 6]);
  expect(anomalyOf([...lost, [1, 'append', ' x', 'ok'], get(2, 'a x'), put('d'), ...finalReads('d')])).toEqual(['lost-write', 1, 0, 7]);
});

test('if two compare-and-swaps succeeded on the same value, one of them is lost', () => {
  const both = (seen: Json): ClientEvent[] => {
    const event = (index: number, process: number, type: ClientEvent['type'], f: string, value: Json): ClientEvent => ({
      index,
      time: index,
      process,
      type,
      f,
      value,
      key: 'x',
      node: `n${process}`,
    });
    const calls = [event(0, 1, 'invoke', 'cas', [null, 'b']), event(1, 2, 'invoke', 'cas', [null, 'c'])];
    const answers = [event(2, 1, 'ok', 'cas', [null, 'b']), event(3, 2, 'ok', 'cas', [null, 'c'])];
    return [...calls, ...answers, event(4, 2, 'invoke', 'get', null), event(5, 2, 'ok', 'get', seen)];
  };
  const missedIn = (seen: Json): unknown => checkHistory(both(seen), 'kv').findings[0]?.evidence?.['anomaly'];
  for (const kept of ['b', 'c'])
    expect(missedIn(kept)).toMatchObject({ kind: 'lost-write', missed: { input: [null, 'b'] }, witness: { input: [null, 'c'] } });
});
