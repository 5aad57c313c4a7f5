import { describe, expect, it } from 'vitest';
import { explainLog, type FaultReport, type HistoryEvent } from '../../core/index.ts';
import { LogCheck } from './log-check.ts';

function checked(log: string, { patterns = [] as RegExp[], faults = [] as FaultReport[], stopMs = 1e6, lastLines = [] as string[] } = {}) {
  const check = new LogCheck(() => patterns);
  for (const [i, line] of log.split('\n').entries()) check.logLine('n2', line, 1000 * (i + 1));
  const history: HistoryEvent[] = [{ index: 0, time: stopMs * 1e6, process: 'nemesis', type: 'info', f: 'phase', value: { name: 'stop' } }];
  return check.conclude({ faults, history, failed: [{ node: 'n2', lastLines }], dir: undefined });
}

type Report = readonly [language: string, quoted: string, log: string];

const ofSanitizers: readonly Report[] = [
  [
    'AddressSanitizer',
    '==71==ERROR: AddressSanitizer: heap-use-after-free on address 0x602',
    `%\n${'READ of size 4\n    #0 0x55 in main\n'.repeat(20)}==71==ABORTING`,
  ],
  ['ThreadSanitizer', 'WARNING: ThreadSanitizer: data race (pid=71)', '%\n  Write of size 4 at 0x7b by thread T1:'],
  ['UBSan', 'log.c:7:12: runtime error: signed integer overflow', '%'],
];

const reports: readonly Report[] = [
  ['Go', 'panic: assignment to entry in nil map', '%\n\ngoroutine 7 [running]:\nmain.apply()\n\t/src/main.go:12 +0x1d'],
  ['Go, fatal', 'fatal error: concurrent map writes', '%\n\ngoroutine 9 [running]:'],
  [
    'Rust',
    "thread 'main' panicked at src/log.rs:9:5: index out of bounds",
    "thread 'main' panicked at src/log.rs:9:5:\nindex out of bounds",
  ],
  ['C', "server: log.c:41: append: Assertion `n > 0' failed.", '%\nAborted (core dumped)'],
  ['C++', "terminate called after throwing an instance of 'std::out_of_range'", '%\n  what():  vector'],
  ['Java', 'Exception in thread "main" java.lang.IllegalStateException: gap', '%\n\tat Log.append(Log.java:9)'],
  ['Java, logged', 'java.lang.NullPointerException: no leader', '%\n\tat Log.append(Log.java:9)'],
  ['Erlang', '=CRASH REPORT==== 1-Jan-2026::10:00:00.1 ===', '%\n    initial call: queue:init/1'],
  ['Python', "KeyError: 'term'", 'Traceback (most recent call last):\n  File "node.py", line 3, in <module>\n    state["term"]\n%'],
  [
    'Ruby',
    "node.rb:4:in `apply': undefined method `size' for nil:NilClass (NoMethodError)",
    "%\n\n  log.size\n     ^^^^^\n\tfrom node.rb:9:in `<main>'",
  ],
  ['Node', 'TypeError: log is not iterable', '%\n    at apply (/app/node.js:3:9)\n\nNode.js v20.19.0'],
  ['Node, uncaught', 'Error: read ECONNRESET', '%\n    at TCP.onStreamRead (net.js:3:9)\n\nNode.js v20.19.0'],
];

describe('errors in a log', () => {
  it.each(reports)('of %s are mentioned, and are no findings', (_, quoted, log) => {
    const { findings, remarks } = checked(`starting\n${log.replace('%', quoted)}\nstarting again`);
    expect(findings).toEqual([]);
    expect(remarks[0]).toContain(`n2 logged "${quoted}" at `);
    expect(remarks[0]).toContain('(logs/n2.log)');
  });

  it.each(ofSanitizers)('of %s are findings, also on a failed disk and in the last stop', (_, quoted, log) => {
    const faults: FaultReport[] = [{ id: 'f1', kind: 'bit-rot', target: ['n2'], state: 'in-force', beganAtMs: 0 }];
    const { findings } = checked(`starting\n${log.replace('%', quoted)}`, { faults, stopMs: 1500 });
    expect(findings).toMatchObject([{ rule: 'sanitizer-report', evidence: { why: quoted } }]);
  });

  it('are no findings if they only look like the report of a sanitizer', () => {
    const log = [
      '==71==WARNING: AddressSanitizer failed to allocate 0x1000 bytes',
      'rules.star:7:12: runtime error: division by zero',
      'WARNING: DATA RACE detection is off',
    ];
    expect(checked(log.join('\n')).findings).toEqual([]);
  });

  it.each([...reports, ...ofSanitizers])('of %s are the reason of a crash', (_, quoted, log) => {
    expect(explainLog(`starting\n${log.replace('%', quoted)}`.split('\n')).why).toBe(quoted);
  });

  it('are dated to their line, however long before it the history had an event', () => {
    const { findings } = checked('starting\nserving\nFATAL gap in the log', { patterns: [/FATAL/] });
    expect(findings.map(({ when }) => when)).toEqual([{ fromMs: 3000, toMs: 3000 }]);
  });

  it('are not mentioned if faults must cause them, or if they are only words', () => {
    const log = [
      'java.net.ConnectException: Connection refused\n\tat Peer.dial(Peer.java:3)',
      'Traceback (most recent call last):\n  File "a.py", line 1\nBrokenPipeError: [Errno 32] Broken pipe',
      'Error: connect ECONNREFUSED 127.0.0.1:1\n    at dial (/app/node.js:3:9)',
      "[Warning] Aborted connection 5 to db: 'x'\nERROR: could not serialize access\nno panic here",
    ];
    expect(checked(log.join('\n'))).toEqual({ findings: [], remarks: [] });
  });

  it('are counted if they differ only in numbers, and the fatal ones come first', () => {
    const handled = ['a', 'b', 'c'].map((name) => `RangeError: ${name}\n    at f (x.js:1:1)`);
    expect(checked([...handled, 'PANIC: page 17', 'PANIC: page 4'].join('\n')).remarks).toEqual([
      'n2 logged "PANIC: page 17" 2 times, first at 7.00 s (logs/n2.log)',
      expect.stringContaining('RangeError: a'),
      expect.stringContaining('RangeError: b'),
      'the logs have 1 more such errors',
    ]);
  });

  it('are not repeated if a crash quotes them', () => {
    expect(checked('PANIC: page 17', { patterns: [/PANIC/], lastLines: ['PANIC: page 17'] })).toEqual({ findings: [], remarks: [] });
  });
});

describe('a declared pattern', () => {
  const patterns = [/checksum mismatch/g];
  const fault = (kind: FaultReport['kind'], target: string, beganAtMs: number): FaultReport[] => [
    { id: 'f1', kind, target: [target], state: 'in-force', beganAtMs },
  ];

  it.each([
    ['without faults', []],
    ['after a power cut', fault('power-cut', 'n2', 500)],
    ['before the disk failed', fault('failed-fsync', 'n2', 5000)],
    ["after another node's disk failed", fault('full-disk', 'n1', 500)],
  ])('is a finding %s', (_, faults) => {
    expect(checked('ok\n\u001b[31mchecksum mismatch\u001b[0m', { patterns, faults }).findings).toMatchObject([
      { rule: 'log-pattern', evidence: { node: 'n2', why: 'checksum mismatch', what: 'logged at 2.00 s' } },
    ]);
  });

  it.each(['panic: runtime error: invalid memory address or nil pointer dereference', 'server process was terminated by signal 11'])(
    'is a finding after a failed disk call, but not after damage, if it says "%s"',
    (line) => {
      const countAfter = (kind: FaultReport['kind']) =>
        checked(line, { patterns: [/^panic|signal/], faults: fault(kind, 'n2', 500) }).findings.length;
      expect([countAfter('full-disk'), countAfter('failed-fsync'), countAfter('bit-rot')]).toEqual([1, 1, 0]);
    },
  );

  it('is a finding in the last stop if it reports the use of invalid memory', () => {
    expect(checked('ok\nwas terminated by signal 11', { patterns: [/signal/], stopMs: 1500 }).findings).toHaveLength(1);
  });

  it('is a finding although an excused line differs from it only in its signal', () => {
    const run = { patterns: [/signal/], faults: fault('full-disk', 'n2', 500) };
    expect(checked('ended by signal 6\nended by signal 11', run).findings).toMatchObject([{ evidence: { why: 'ended by signal 11' } }]);
  });

  it.each([
    ['after the failed-fsync (f1)', { faults: fault('failed-fsync', 'n2', 500) }],
    ['after the bit-rot (f1)', { faults: fault('bit-rot', 'n2', 500) }],
    ['while the nodes are stopped at the end', { stopMs: 1500 }],
  ])('is only mentioned %s', (excuse, run) => {
    expect(checked('ok\nchecksum mismatch', { patterns, ...run })).toEqual({ findings: [], remarks: [expect.stringContaining(excuse)] });
  });
});

it('notes when each node logged a line about a snapshot, which is no finding', () => {
  const check = new LogCheck(
    () => [],
    () => /restored/g,
  );
  check.logLine('n1', 'started', 100);
  check.logLine('n2', 'restored 7 keys', 200);
  check.logLine('n2', 'restored 9 keys', 300);
  expect([...check.snapshotLinesAtMs]).toEqual([['n2', [200, 300]]]);
  expect(check.conclude({ faults: [], history: [], failed: [], dir: undefined })).toEqual({ findings: [], remarks: [] });
});
