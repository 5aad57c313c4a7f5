import { describe, expect, it } from 'vitest';
import type { FaultStep, Finding, HistoryEvent } from '../../core/index.ts';
import { collectReport } from '../data/index.ts';
import { makeRun } from '../test-support/runs/index.ts';
import { openRun } from './run.ts';
import { storyOf } from './story.ts';

const base = makeRun({ operationCount: 10, outcome: 'pass' });

/** A write is done at 101 ms, the fault affects all nodes from 110 to 120 ms, and a read at 130 ms misses the write. */
function missedWriteAfter(kind: FaultStep['kind'], more: Partial<Finding> = {}): ReturnType<typeof storyOf> {
  const event = (index: number, ms: number, fields: object): HistoryEvent => ({ index, time: ms * 1e6, ...fields }) as HistoryEvent;
  const nemesis = { process: 'nemesis', type: 'info' };
  const put = { process: 0, f: 'put', key: 'k', value: 'new', node: 'n1' };
  const get = { process: 1, f: 'get', key: 'k', node: 'n1' };
  const step = { id: 'f', kind, target: 'all', when: { atMs: 0 } } as unknown as FaultStep;
  const data = collectReport({
    ...base,
    plan: { ...base.plan, faults: [step] },
    verdict: { ...base.verdict, faults: [] },
    history: [
      event(0, 0, { ...nemesis, f: 'phase', value: { name: 'safety' } }),
      event(1, 100, { ...put, type: 'invoke' }),
      event(2, 101, { ...put, type: 'ok' }),
      event(3, 110, { ...nemesis, f: 'fault-begin', value: { id: 'f', kind, target: base.plan.system.nodes } }),
      event(4, 120, { ...nemesis, f: 'fault-end', value: { id: 'f', state: 'in-force', effect: null } }),
      event(5, 130, { ...get, type: 'invoke', value: null }),
      event(6, 131, { ...get, type: 'ok', value: 'old' }),
      event(7, 1000, { ...nemesis, f: 'phase', value: { name: 'stop' } }),
    ],
    trace: [],
    monotonicStartMs: 0,
  });
  const evidence = {
    order: [],
    stuck: 5,
    anomaly: { kind: 'missed-write', missed: { invoke: 1, complete: 2 }, wrote: null, witness: null },
  };
  return storyOf(openRun(data), { rule: 'not-linearizable', message: 'Wrong.', events: [5, 6], evidence, ...more });
}

describe('an answer that misses a write', () => {
  it('is explained by a known cause that ended before the answer', () => {
    const story = missedWriteAfter('power-cut', { cause: { clause: 'after all 5 nodes lost power', faults: ['f'] } });
    expect(story?.sentences).toContain('All 5 nodes lost power, from 0.11 s to 0.12 s (f).');
  });

  it('is not explained by a pause that had ended', () => {
    expect(missedWriteAfter('pause')?.sentences.join(' ')).not.toContain('paused');
  });
});

it('a lost write is explained by the answer that misses it', () => {
  const event = (index: number, ms: number, fields: object): HistoryEvent => ({ index, time: ms * 1e6, ...fields }) as HistoryEvent;
  const call = (index: number, ms: number, fields: object): HistoryEvent[] => [
    event(index, ms, { type: 'invoke', key: 'k', ...fields, ...('f' in fields && fields.f === 'get' && { value: null }) }),
    event(index + 1, ms + 1, { type: 'ok', key: 'k', ...fields }),
  ];
  const data = collectReport({
    ...base,
    verdict: { ...base.verdict, faults: [] },
    history: [
      event(0, 0, { process: 'nemesis', type: 'info', f: 'phase', value: { name: 'safety' } }),
      ...call(1, 100, { process: 1, f: 'get', value: 'old', node: 'n2' }),
      ...call(3, 200, { process: 0, f: 'put', value: 'new', node: 'n1' }),
      ...call(5, 300, { process: 1, f: 'get', value: 'older', node: 'n2' }),
      ...call(7, 400, { process: 2, f: 'get', value: 'older', node: 'n1' }),
      event(9, 1000, { process: 'nemesis', type: 'info', f: 'phase', value: { name: 'stop' } }),
    ],
    trace: [],
    monotonicStartMs: 0,
  });
  const anomaly = { kind: 'lost-write', missed: { invoke: 3 }, wrote: null, witness: { invoke: 7 }, answer: { invoke: 5 } };
  const evidence = { order: [], stuck: 1, anomaly };
  const story = storyOf(openRun(data), { rule: 'not-linearizable', message: 'Wrong.', key: 'k', events: [1, 2], evidence });
  expect(story?.sentences.join(' ')).toContain('called at 0.300 s, 99 ms after that write was done');
  expect(story?.sentences).toContain(
    'It did not come back: client 2 read k at n1, called at 0.400 s, and saw "older" at 0.401 s. The write is gone.',
  );
  // A read that itself proves the loss did not change anything.
  const proof = { order: [], stuck: 1, anomaly: { ...anomaly, witness: { invoke: 5 } } };
  const shown = storyOf(openRun(data), { rule: 'not-linearizable', message: 'Wrong.', key: 'k', events: [1, 2], evidence: proof });
  expect(shown?.sentences).toContain('The acknowledged write is gone.');
  expect(shown?.sentences.join(' ')).not.toContain('succeeded');
});

it('a failed write that was seen comes first, then the answer with its value', () => {
  const event = (index: number, ms: number, fields: object): HistoryEvent => ({ index, time: ms * 1e6, ...fields }) as HistoryEvent;
  const put = { process: 0, f: 'put', key: 'k', value: 'new', node: 'n1' };
  const get = { process: 1, f: 'get', key: 'k', node: 'n2' };
  const history = [
    event(0, 0, { process: 'nemesis', type: 'info', f: 'phase', value: { name: 'safety' } }),
    event(1, 100, { ...put, type: 'invoke' }),
    event(2, 101, { ...put, type: 'fail', error: 'no-leader' }),
    event(3, 200, { ...get, type: 'invoke', value: null }),
    event(4, 201, { ...get, type: 'ok', value: 'new' }),
  ];
  const data = collectReport({ ...base, verdict: { ...base.verdict, faults: [] }, history, trace: [], monotonicStartMs: 0 });
  const anomaly = { kind: 'failed-write-seen', missed: null, wrote: { invoke: 1, f: 'put', input: 'new', node: 'n1' }, witness: null };
  const evidence = { order: [], stuck: 3, anomaly };
  const story = storyOf(openRun(data), { rule: 'not-linearizable', message: 'Wrong.', key: 'k', events: [1, 3], evidence });
  expect(story?.sentences.slice(0, 2)).toEqual([
    'Client 0 wrote "new" to k at n1 at 0.100 s, and was told that it failed.',
    'Client 1 read k at n2 at 0.200 s and saw "new" at 0.201 s. Only a call that was reported as failed wrote that value.',
  ]);
});

it('a lost write without a known cause names no fault', () => {
  const evidence = { order: [], stuck: 5, anomaly: { kind: 'lost-write', missed: { invoke: 1 }, wrote: null, witness: { invoke: 5 } } };
  const told = missedWriteAfter('power-cut', { evidence })?.sentences.join(' ');
  expect(told).toContain('The acknowledged write is gone.');
  expect(told).not.toMatch(/power|\(f\)/);
});

it('the write and the answer are told with the leaders of their moments', () => {
  const leader = (node: string, epoch: number, committed: number) => ({ node, role: 'leader', leads: true, epoch, committed });
  const states = [
    { moment: 'write', atMs: 101, node: 'n1', nodes: [leader('n1', 3, 50)] },
    { moment: 'answer', atMs: 131, node: 'n2', nodes: [leader('n2', 4, 48)] },
  ] as const;
  const [write, answer] = missedWriteAfter('pause', { states })?.sentences ?? [];
  expect(write).toMatch(/acknowledged at 0\.101 s\. At that moment n1 was the leader of \w+ 3 with commit index 50\.$/);
  expect(answer).toMatch(/At that moment n2 was the leader of \w+ 4 with commit index 48\.$/);
});

it('a state from before the acknowledgement is told as that of the call', () => {
  const states = [{ moment: 'write', atMs: 100, node: 'n1', nodes: [{ node: 'n1', role: 'leader', leads: true }] }] as const;
  expect(missedWriteAfter('kill', { states })?.sentences[0]).toMatch(/At the call n1 was the leader\.$/);
});

it('does not deny a fault between a failed write and the answer that shows it', () => {
  const evidence = { order: [], stuck: 5, anomaly: { kind: 'failed-write-seen', missed: null, wrote: { invoke: 1 }, witness: null } };
  const told = missedWriteAfter('pause', { evidence })?.sentences.join(' ');
  expect(told).toContain('reported as failed');
  expect(told).not.toContain('No fault');
});

it.each([
  ['before the write was called', 90, true],
  ['while the write was open', 150, false],
])('says that no fault was active only if that holds for the whole call: the last one ended %s', (_, endedMs, isSaid) => {
  const nemesis = { process: 'nemesis', type: 'info' };
  const put = { process: 0, f: 'put', key: 'k', value: 'new', node: 'n1' };
  const get = { process: 1, f: 'get', key: 'k', value: null, node: 'n2' };
  const history = [
    { ms: 0, ...nemesis, f: 'phase', value: { name: 'safety' } },
    { ms: 50, ...nemesis, f: 'fault-begin', value: { id: 'f', kind: 'pause', target: ['n1'] } },
    { ms: endedMs, ...nemesis, f: 'fault-end', value: { id: 'f', state: 'in-force', effect: null } },
    { ms: 100, ...put, type: 'invoke' },
    { ms: 200, ...put, type: 'ok' },
    { ms: 300, ...get, type: 'invoke' },
    { ms: 301, ...get, type: 'ok' },
  ]
    .sort((a, b) => a.ms - b.ms)
    .map(({ ms, ...fields }, index) => ({ index, time: ms * 1e6, ...fields }) as HistoryEvent);
  const plan = { ...base.plan, faults: [{ id: 'f', kind: 'pause', target: ['n1'], when: { atMs: 50 } } as const] };
  const data = collectReport({ ...base, plan, verdict: { ...base.verdict, faults: [] }, history, trace: [], monotonicStartMs: 0 });
  const missed = { invoke: history.findIndex(({ f }) => f === 'put') };
  const evidence = { order: [], stuck: 5, anomaly: { kind: 'missed-write', missed, wrote: null, witness: null } };
  const story = storyOf(openRun(data), { rule: 'not-linearizable', message: 'Wrong.', events: [5, 6], evidence });
  expect(story?.sentences.includes('No fault was active in that time.')).toBe(isSaid);
});
