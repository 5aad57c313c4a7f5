import { describe, expect, it } from 'vitest';
import type { Attachment } from '../../core/index.ts';
import {
  AFTER_FAULT_MS,
  allowsPlannedStops,
  describePlannedStops,
  FaultWindow,
  LOG_LAG_MS,
  PlannedStops,
  type PlannedStopsOptions,
} from './planned-stops.ts';

const plain = { file: 'lab.yaml', pid: 'cat node.pid', logs: 'tail -f node.log' } as Attachment;
const declared: Attachment = { ...plain, plannedRestarts: true };
const stopPattern = /asked to stop/;

function manualClock() {
  let nowMs = 0;
  return {
    now: () => nowMs,
    advance(ms: number) {
      nowMs += ms;
    },
  };
}

/** A node whose first process has run for a while. */
function runningNode(options: Omit<PlannedStopsOptions, 'clock'>) {
  const clock = manualClock();
  const stops = new PlannedStops({ ...options, clock });
  const runFor = (ms: number): void => {
    clock.advance(ms);
    stops.seen();
  };
  const log = (...lines: string[]): void => {
    clock.advance(1);
    for (const line of lines) stops.addLine(line);
    clock.advance(1);
  };
  stops.found();
  runFor(10_000);
  return { stops, runFor, log, judge: (isDuringFaults: boolean) => stops.judge(stops.ended(isDuringFaults)) };
}

describe('the window of faults', () => {
  it('opens with the first fault, and closes 30 s after the last', () => {
    const clock = manualClock();
    const window = new FaultWindow(clock);
    const isOpen = (): boolean => window.wasOpenSince(clock.now());
    expect(isOpen()).toBe(false);
    window.begin('f1');
    window.begin('f2');
    window.end('f1');
    clock.advance(10 * AFTER_FAULT_MS);
    expect(isOpen()).toBe(true);
    window.end('f2');
    clock.advance(30_000);
    expect(isOpen()).toBe(true);
    clock.advance(1);
    expect([isOpen(), window.wasOpenSince(clock.now() - 1)]).toEqual([false, true]);
  });

  it('stays closed for a step that never began', () => {
    const window = new FaultWindow(manualClock());
    window.end('f1');
    expect(window.wasOpenSince(0)).toBe(false);
  });
});

describe('a silent end', () => {
  it.for<[string, Attachment, boolean, string]>([
    ['with the declaration, during faults', declared, true, 'declared'],
    ['with the declaration, outside of faults', declared, false, 'crash'],
    ['without it, during faults', plain, true, 'declarable'],
    ['without it, outside of faults', plain, false, 'crash'],
  ])('%s', ([, attachment, isDuringFaults, verdict]) => {
    expect(runningNode({ attachment, stopPattern }).judge(isDuringFaults)).toBe(verdict);
  });
});

describe('a crash in the log', () => {
  const reports: [string, string[]][] = [
    ['a declared pattern', ['invariant broken']],
    ['a panic of Go', ['panic: nil map', '', 'goroutine 1 [running]:', 'main.main()', '\t/main.go:4 +0x1']],
    ['an uncaught error of Node', ['Error: boom', '    at main (/node.js:1:1)', '', 'Node.js v20.1.0']],
    ['an uncaught error of Python', ['Traceback (most recent call last):', '  File "node.py", line 1, in <module>', 'KeyError: 1']],
  ];

  it.for(reports)('outweighs the declaration and a planned stop: %s', ([, lines]) => {
    const { log, judge } = runningNode({ attachment: declared, stopPattern, logPatterns: [/invariant broken/] });
    log('asked to stop', ...lines, 'the next process starts');
    expect(judge(true)).toBe('crash');
  });

  it('is quoted, although the next process has written many lines', () => {
    const { stops, log } = runningNode({ attachment: plain });
    log('error: slow request', 'SIGSEGV: segmentation violation', 'goroutine 0 [idle]:', 'runtime.futex()', '\tsys.s:559 +0x21');
    log(...Array(200).fill('the next process starts'));
    expect(stops.explainCrash(stops.ended(true))?.why).toBe('SIGSEGV: segmentation violation');
  });

  it('gets no advice to declare it', () => {
    const { log, judge } = runningNode({ attachment: plain });
    log('panic: nil map');
    expect(judge(true)).toBe('crash');
  });

  it('counts if it arrives after the end was seen', () => {
    const { stops, log, runFor } = runningNode({ attachment: declared });
    const end = stops.ended(true);
    expect(stops.awaitsLines(end)).toBe(true);
    stops.found();
    log('panic: nil map');
    runFor(2 * LOG_LAG_MS);
    expect([stops.awaitsLines(end), stops.judge(end)]).toEqual([false, 'crash']);
  });

  it('does not count if the process has outlived it', () => {
    const { log, runFor, judge } = runningNode({ attachment: declared });
    log('http: panic serving 10.0.0.1:80: nil map');
    runFor(2 * LOG_LAG_MS);
    expect(judge(true)).toBe('declared');
  });

  it('is not an error that the program or its manager has handled', () => {
    const { log, judge } = runningNode({ attachment: declared });
    log('FATAL:  terminating connection due to administrator command');
    log('Traceback (most recent call last):', '  File "ha.py", line 1, in run_cycle', 'etcd.EtcdException: request failed');
    expect(judge(true)).toBe('declared');
  });
});

describe('a line of a planned stop', () => {
  const node = () => runningNode({ attachment: plain, stopPattern });

  it('excuses its process, however long that takes to end', () => {
    const { log, runFor, judge } = node();
    log('asked to stop');
    runFor(60_000);
    expect(judge(false)).toBe('logged');
  });

  it('may arrive when the next process runs, which it does not excuse', () => {
    const { stops, log, runFor, judge } = node();
    const end = stops.ended(false);
    stops.found();
    log('asked to stop', 'asked to stop again');
    expect(stops.judge(end)).toBe('logged');
    runFor(100);
    expect(judge(false)).toBe('crash');
  });

  it.for([
    [[], 'crash'],
    [['asked to stop'], 'logged'],
  ] as const)('of each process counts if two end at once: %j', ([ofSecond, verdict]) => {
    const { stops, log } = node();
    log('asked to stop', 'asked to stop again');
    const first = stops.ended(false);
    stops.found();
    log(...ofSecond);
    const second = stops.ended(false);
    expect([stops.judge(first), stops.judge(second)]).toEqual(['logged', verdict]);
  });

  it.for([
    [100, 'logged'],
    [2 * LOG_LAG_MS, 'crash'],
  ] as const)('may be of the next process, if it arrives before the verdict and that runs for %i ms', ([ms, verdict]) => {
    const { stops, log, runFor, judge } = node();
    log('asked to stop');
    const first = stops.ended(false);
    log('asked to stop');
    stops.found();
    expect(stops.judge(first)).toBe('logged');
    runFor(ms);
    expect(judge(false)).toBe(verdict);
  });

  it('does not count for the process after one that a fault has stopped gracefully', () => {
    const { stops, log, runFor, judge } = node();
    log('asked to stop');
    stops.endedByFault();
    stops.found();
    log('asked to stop');
    runFor(LOG_LAG_MS);
    expect(judge(true)).toBe('declarable');
    stops.found();
    log('asked to stop');
    expect(judge(true)).toBe('logged');
  });
});

it('waits for no lines that cannot change the verdict', () => {
  const awaits = (options: Omit<PlannedStopsOptions, 'clock'>, isDuringFaults: boolean): boolean => {
    const { stops } = runningNode(options);
    return stops.awaitsLines(stops.ended(isDuringFaults));
  };
  const { logs: _logs, ...withoutLogs } = declared;
  expect(awaits({ attachment: plain }, true)).toBe(false);
  expect(awaits({ attachment: declared }, false)).toBe(false);
  expect(awaits({ attachment: withoutLogs, stopPattern }, true)).toBe(false);
  expect(awaits({ attachment: plain, stopPattern }, false)).toBe(true);
});

it('allows planned stops with the declaration, or with logs and a pattern', () => {
  const { logs: _logs, ...withoutLogs } = plain;
  expect([allowsPlannedStops(declared, undefined), allowsPlannedStops(plain, stopPattern)]).toEqual([true, true]);
  expect([allowsPlannedStops(plain, undefined), allowsPlannedStops(withoutLogs, stopPattern)]).toEqual([false, false]);
});

it('says how often which nodes were restarted', () => {
  const never = { logged: 0, declared: 0 };
  const remark = (counts: object) => describePlannedStops(new Map(Object.entries(counts)), declared);
  expect(remark({ n1: never })).toBeUndefined();
  expect(remark({ n1: { logged: 1, declared: 0 }, n2: never })).toMatch(/restarted n1 once, which .* the log shows/);
  expect(remark({ n1: { logged: 1, declared: 2 }, n3: { logged: 1, declared: 0 } })).toMatch(
    /n1 3 times, n3 once, .*lab\.yaml has `planned/,
  );
});
