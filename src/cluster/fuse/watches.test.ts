import { afterEach, expect, it, vi } from 'vitest';
import type { FileOperation } from '../../core/index.ts';
import { type ArmedWatches, type Watch, type WatchEvent, WatchedDisk } from './watches.ts';

const rename: FileOperation = { call: 'rename', from: 'snap.tmp', file: 'snap' };
const write: FileOperation = { call: 'write', file: 'wal/7.log', offset: 0, size: 1 };

afterEach(() => {
  vi.useRealTimers();
});

async function diskWith(watch: Partial<Watch>, phase: 'starting' | 'up' = 'up') {
  const events: WatchEvent['event'][] = [];
  const armed: ArmedWatches = new Map([
    ['w', { watch: { nodes: ['n1'], call: 'rename', occurrence: 1, effect: 'hold', ...watch }, left: 1 }],
  ]);
  const disk = new WatchedDisk({
    node: 'n1',
    armed,
    holdMaxMs: undefined,
    report: ({ event }) => events.push(event),
    retryHeld() {},
    async dropCaches() {},
  });
  await disk.change(phase);
  return { disk, events };
}

it('holds all later operations too, unless the watch holds its own alone', async () => {
  const whole = await diskWith({});
  expect([whole.disk.meet(rename, 1n), whole.disk.meet(write, 2n)]).toEqual(['hold', 'hold']);
  const { disk } = await diskWith({ aloneForMs: 60_000 });
  expect([disk.meet(rename, 1n), disk.meet(write, 2n), disk.meet(rename, 3n), disk.meet(rename, 1n)]).toEqual([
    'hold',
    undefined,
    undefined,
    'hold',
  ]);
  disk.release('w');
  expect(disk.meet(rename, 1n)).toBeUndefined();
});

it('counts a held operation once', async () => {
  const { disk } = await diskWith({});
  disk.meet(rename, 1n);
  disk.meet(write, 2n);
  disk.release('w');
  disk.meet(rename, 1n);
  disk.meet(write, 2n);
  expect(disk.classes).toEqual([
    { call: 'rename', file: 'snap', count: 1 },
    { call: 'write', file: 'wal/*.log', count: 1 },
  ]);
});

it('lets an operation go on after its time', async () => {
  vi.useFakeTimers();
  const { disk, events } = await diskWith({ aloneForMs: 500 });
  disk.meet(rename, 1n);
  vi.advanceTimersByTime(500);
  expect([disk.meet(rename, 1n), events]).toEqual([undefined, ['reached', 'passed']]);
});

it('never carries out the held operation of a killed node', async () => {
  const { disk } = await diskWith({ aloneForMs: 60_000 });
  disk.meet(rename, 1n);
  await disk.change('killed');
  expect(disk.meet(rename, 1n)).toBe('EIO');
});

it('holds a node that starts only for one operation, and counts its start apart', async () => {
  const whole = await diskWith({}, 'starting');
  expect(whole.disk.meet(rename, 1n)).toBeUndefined();
  expect([whole.disk.classes, whole.disk.classesOfStarts]).toEqual([[], [{ call: 'rename', file: 'snap', count: 1 }]]);
  const { disk } = await diskWith({ aloneForMs: 60_000 }, 'starting');
  expect(disk.meet(rename, 1n)).toBe('hold');
  await disk.change('up');
  expect(disk.meet(rename, 1n)).toBe('hold');
  disk.release('w');
});
