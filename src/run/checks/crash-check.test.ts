import { expect, it } from 'vitest';
import type { FaultReport, HistoryEvent } from '../../core/index.ts';
import { checkCrashes } from './crash-check.ts';

const death = (boot: number) => ({ node: 'n1', boot, how: 'exit code 1', lastLines: ['Error: the log is damaged'] });
const died = (boot: number, ms: number): HistoryEvent => ({
  index: boot,
  time: ms * 1e6,
  process: 'nemesis',
  type: 'info',
  f: 'node-died',
  value: { node: 'n1', boot, how: 'exit code 1' },
});
const fault = (id: string, kind: FaultReport['kind'], beganAtMs: number, more: Partial<FaultReport> = {}): FaultReport => ({
  id,
  kind,
  beganAtMs,
  target: ['n1'],
  state: 'in-force',
  ...more,
});
const lossOf = (file: string) => ({ lostBytes: 15, torn: false, files: [{ file, lostBytes: 15, offset: 700, torn: false }] });

it('names the faults that changed the files of a node before it crashed, once for each kind of crash', () => {
  const faults = [
    fault('f1', 'failed-fsync', 1000),
    fault('f2', 'bit-rot', 1100, { target: ['n2'] }),
    fault('f3', 'full-disk', 1200, { state: 'idle' }),
    fault('f4', 'pause', 1300),
    fault('f5', 'power-cut', 2000, { target: ['n1', 'n2'], effect: { loss: { n1: lossOf('log'), n2: lossOf('other') } } }),
    fault('f6', 'power-cut', 4000),
  ];
  const { verdict, reason, findings } = checkCrashes([death(2), death(3)], faults, [died(2, 3000), died(3, 5000)]);
  expect([verdict, reason]).toEqual(['invalid', 'n1 exited with code 1: Error: the log is damaged.']);
  expect(findings.map(({ message }) => message)).toEqual([
    'Nothing in this run had stopped n1, which had been started 2 times. The last faults on its disk before the crash: ' +
      'failed-fsync at 1.00 s (f1), power-cut at 2.00 s (f5). n1 lost 15 bytes of log (from offset 700).',
    'Nothing in this run had stopped n1, which had been started 3 times.',
  ]);
});

it('says which of several power cuts removed the bytes', () => {
  const cuts = [fault('f1', 'power-cut', 1000, { effect: { loss: { n1: lossOf('log') } } }), fault('f2', 'power-cut', 2000)];
  expect(checkCrashes([death(3)], cuts, [died(3, 3000)]).findings[0]?.message).toContain('(f2). f1: n1 lost 15 bytes of log');
});

it('suspects a fault of the module, but no pause of the load', () => {
  const messageAfter = (kind: string) =>
    checkCrashes([death(1)], [fault('f1', kind as FaultReport['kind'], 100)], [died(1, 3000)]).findings[0]?.message;
  expect(messageAfter('compact')).toContain("perhaps compact, a fault of the system's module");
  expect(messageAfter('pause-load')).toBe('Nothing in this run had stopped n1.');
});

it('says nothing about a disk that no fault has affected', () => {
  const { findings } = checkCrashes([death(1)], [fault('f1', 'kill', 100)], [died(1, 3000)]);
  expect(findings.map(({ message }) => message)).toEqual(['Nothing in this run had stopped n1.']);
});

it('suspects only the faults of the module that have met the process that ended', () => {
  const own = (kind: string, beganAtMs: number, endedAtMs: number) => fault(kind, kind as FaultReport['kind'], beganAtMs, { endedAtMs });
  const kill = fault('f2', 'kill', 1000, { endedAtMs: 2900 });
  const messageWith = (...faults: FaultReport[]) =>
    checkCrashes([{ ...death(2), isStarting: true }], [kill, ...faults], [died(2, 3000)]).findings[0]?.message;
  expect(messageWith(own('backup', 100, 200), own('vacuum', 4000, 4100))).toBe(
    'n1 ended while it started again after f2 (kill). Nothing in this run had stopped that process.',
  );
  expect(messageWith(own('backup', 100, 2950))).toContain('but perhaps backup');
});

it('quotes the error from the whole output of the boot', () => {
  const explanation = { logged: 'cannot map the index', lastLines: ['cannot map the index', '[90 more lines]', 'bye'] };
  const { reason, findings } = checkCrashes([{ ...death(1), lastLines: ['bye'], explanation }], [], []);
  expect(reason).toBe('n1 exited with code 1 after it logged "cannot map the index".');
  expect(findings[0]?.evidence).toMatchObject(explanation);
});
