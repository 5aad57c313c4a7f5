import { appendFileSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { HistoryEvent, TraceItem } from '../../core/index.ts';
import type { ListedRun } from '../runs/run-index.ts';
import { LineSplitter, LiveRun } from './live-run.ts';
import { buildLiveView, LiveTally } from './live-view.ts';

const root = realpathSync(mkdtempSync(join(tmpdir(), 'faultline-live-')));
afterAll(() => rmSync(root, { recursive: true }));

let count = 0;

/** The folder of a run, a `LiveRun` that follows it, and everything that its watcher received. */
function follow(planText: string, isRunning = true) {
  count += 1;
  const dir = join(root, 'plan', `run-${count}`);
  mkdirSync(join(dir, 'trace'), { recursive: true });
  writeFileSync(join(dir, 'plan.json'), planText);
  const received: { history: HistoryEvent[]; trace: TraceItem[]; plan?: string } = { history: [], trace: [] };
  const run = { dir, plan: 'plan', name: `run-${count}` } as ListedRun;
  const live = new LiveRun({
    root,
    run,
    isRunning: () => isRunning,
    watch(plan, found) {
      received.plan = plan;
      found('raft-safety', { rule: 'election-safety', message: 'n1 and n2 both led' });
      return {
        checkers: ['raft-safety'],
        epochName: 'term',
        history: (event) => received.history.push(event),
        trace: (item) => received.trace.push(item),
      };
    },
  });
  return { dir, live, received };
}

describe('LiveRun', () => {
  it('reads every event of files that are longer than one read', async () => {
    const { dir, live, received } = follow('{}');
    const events = Array.from({ length: 20_000 }, (_, index) => ({ ...invoke(index), value: `ü${'x'.repeat(index % 90)}` }));
    writeFileSync(join(dir, 'history.jsonl'), lines(events));
    const trace = events.map((_, i) => ({ node: 'n1', boot: 1, seq: i + 1, at: i, event: 'apply', note: 'y'.repeat(i % 90) }));
    writeFileSync(join(dir, 'trace', 'n1.jsonl'), lines(trace));
    await live.poll();
    expect(received.history).toEqual(events);
    expect(received.trace).toEqual(trace.map((event) => ({ kind: 'event', event })));
    live.close();
  });

  it('shows a majority phase only if the plan has one, and names the live checkers', () => {
    const seen = (plan: object) => {
      const { live } = follow(JSON.stringify(plan));
      const view = buildLiveView(live.state);
      live.close();
      return view;
    };
    const core = { stops: [{ node: 'n3', how: 'dead' }], cuts: [] };
    for (const plan of [{}, { core, phases: { coreMs: 0 } }, { core: 5, phases: {} }]) expect(seen(plan).phases).not.toContain('core');
    expect(seen({ core, phases: { coreMs: 4000 } }).phases.slice(1, 4)).toEqual(['safety', 'core', 'heal']);
    expect(seen({}).texts['judging']).toBe('Live findings come from raft-safety; the other checkers report when the run ends.');
    const { live } = follow('no plan');
    expect(buildLiveView(live.state).texts['judging']).toBe('All checkers report their findings when the run ends.');
    live.close();
  });

  it('shows the leader with the highest epoch, and only if nodes report their roles', async () => {
    const { dir, live } = follow('{}');
    const leader = async (...observations: readonly object[]) => {
      appendFileSync(join(dir, 'observations.jsonl'), lines(observations));
      await live.poll();
      return buildLiveView(live.state).texts['leader'];
    };
    expect(await leader()).toBeUndefined();
    expect(await leader({ node: 'n1', atMs: 1, role: 'backup', epoch: 0 })).toBe('none');
    expect(await leader({ node: 'n2', atMs: 2, role: 'captain', leads: true, epoch: 3 })).toBe('n2, term 3');
    expect(await leader({ node: 'n1', atMs: 3, role: 'captain', leads: true, epoch: 2 }, { node: 'n1' })).toBe('n2, term 3');
    live.close();
  });

  it('waits for incomplete lines and missing files', async () => {
    const { dir, live, received } = follow('{}');
    await live.poll();
    expect(live.state).toMatchObject({ phase: 'starting', ops: { ok: 0 }, findingCount: 1 });
    const text = lines([invoke(0)]);
    writeFileSync(join(dir, 'history.jsonl'), text.slice(0, 20));
    await live.poll();
    expect(received.history).toEqual([]);
    appendFileSync(join(dir, 'history.jsonl'), text.slice(20));
    await live.poll();
    expect(received.history).toEqual([invoke(0)]);
    expect(live.state.openCount).toBe(1);
    live.close();
  });

  it('reads all events before it reports the end of a run', async () => {
    const { dir, live } = follow('{"phases":{"safetyMs":5000}}', false);
    writeFileSync(join(dir, 'history.jsonl'), lines([invoke(0), { ...invoke(1), process: 0, type: 'ok' }]));
    await live.poll();
    expect(live.state).toMatchObject({ ops: { ok: 1 }, openCount: 0, timeLimitMs: 5000, ended: { standing: 'unfinished' } });
    expect(buildLiveView(live.state).texts['elapsed']).toMatch(/^ran for /);
  });

  it('opens no watcher if the plan is not JSON', () => {
    const { live, received } = follow('{"format":');
    expect([received.plan, live.state.findingCount]).toEqual([undefined, 0]);
    live.close();
  });
});

describe('LiveTally', () => {
  it('shows a rate of 0 when the system stops answering', () => {
    const tally = new LiveTally();
    for (let i = 0; i < 50; i += 1) {
      tally.event({ ...invoke(2 * i), time: i * 1e8 }, 1000);
      tally.event({ ...invoke(2 * i), time: i * 1e8, type: 'ok' }, 1000);
    }
    expect(tally.state(1000, undefined)).toMatchObject({ okPerSecond: 10, elapsedMs: 4900 });
    expect(tally.state(4000, undefined)).toMatchObject({ okPerSecond: 0, elapsedMs: 7900 });
  });

  it('limits the number and the length of findings, faults and rates', () => {
    const tally = new LiveTally();
    for (let second = 0; second < 1000; second += 1) tally.event({ ...invoke(second), type: 'ok', time: second * 1e9 }, 0);
    for (let i = 0; i < 100; i += 1) {
      tally.found('raft-safety', { rule: 'x', message: 'y'.repeat(1e5) });
      tally.event(nemesis('fault-begin', { id: `f${i}`, kind: 'kill', target: ['z'.repeat(1e5)] }), 0);
    }
    const state = tally.state(0, undefined);
    expect(state).toMatchObject({ findingCount: 100, findings: { length: 20 }, faults: { length: 30 }, rates: { length: 120 } });
    expect(JSON.stringify(state).length).toBeLessThan(50_000);
  });

  it('accepts events with invalid fields', () => {
    const tally = new LiveTally();
    const odd = [{}, { process: {} }, { process: 1, type: [] }, { process: 'nemesis' }, { process: 'nemesis', f: 'phase', value: 5 }];
    const faults = [{ id: 5 }, { id: 'f', target: { a: 1 } }, { id: 'g', target: [null, 3] }].map((value) => nemesis('fault-begin', value));
    for (const event of [...odd, ...faults, { process: 1, type: 'ok', time: 'soon' }]) tally.event(event as never, 0);
    expect(tally.state(0, undefined)).toMatchObject({ unreadableCount: 3, faults: [{ id: 'f' }, { id: 'g' }], ops: { ok: 1 } });
  });
});

describe('LineSplitter', () => {
  it('skips and counts lines that are too long', () => {
    const splitter = new LineSplitter();
    const long = new Uint8Array(5 * 1024 * 1024).fill(0x78);
    const cut = [Buffer.from('a\nb'), long, long, Buffer.from('\nc\n')].flatMap((bytes) => [...splitter.feed(bytes)]);
    expect([cut, splitter.skipped]).toEqual([['a', 'c'], 1]);
  });
});

function invoke(index: number) {
  return { index, time: index * 10, process: index, type: 'invoke', f: 'get', key: 'k', value: null };
}

function nemesis(f: string, value: object) {
  return { index: 0, time: 0, process: 'nemesis', type: 'info', f, value } as never;
}

function lines(values: readonly object[]): string {
  return values.map((value) => `${JSON.stringify(value)}\n`).join('');
}
