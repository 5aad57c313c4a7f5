import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { explainCrash } from './crash-error.ts';
import { linesWithError, USEFUL_LINES_MAX } from './failed-node.ts';

const repeat = (count: number, line: (i: number) => string): string[] => Array.from({ length: count }, (_, i) => line(i));
const requests = repeat(200, (i) => `GET /seats/${i} 200`);

describe("a runtime's report at the end of the log", () => {
  it.each([
    [
      'a long message and many properties',
      'throw Object.assign(new RangeError("seat\\n1\\n2\\n3\\n4"), Array(99).fill({}))',
      'RangeError: seat',
    ],
    ['a name of its own', 'throw new (class extends Error { get name() { return "Overbooked" } })("row 4")', 'Overbooked: row 4'],
    ['no error', 'throw { seat: 4, text: "x".repeat(80) }', `{ seat: 4, text: '${'x'.repeat(80)}' }`],
    ['a text', 'console.error(new Error("handled")); throw "sold out"', 'sold out'],
  ])('is the reason if Node has thrown a value with %s', (_, script, why) => {
    const { stderr } = spawnSync(process.execPath, ['-e', script], { encoding: 'utf8', env: {} });
    expect(explainCrash([...requests, ...stderr.split('\n')]).why).toBe(why);
  });

  it.each(['panic: seat 4 is sold twice', 'fatal error: concurrent map writes', 'SIGABRT: abort'])('is the reason in Go: %s', (first) => {
    const stacks = repeat(900, (i) => `goroutine ${i} [select]:\npanic({0x1, 0x2})\n\t/srv/main.go:${i} +0x1d\n`);
    const log = [...requests, first, 'PC=0x45f140 m=0', ...stacks, ...repeat(21, (i) => `r${i}    0x0`)].join('\n');
    const { why, lastLines } = explainCrash(log.split('\n'));
    expect([why, lastLines[0]]).toEqual([first, first]);
  });
});

describe('an error that other output follows', () => {
  const bugReport = [...repeat(300, (i) => `register ${i}`), 'END', '  Is there an error in your RAM?', '  Thank you.'];
  const flags = repeat(40, (i) => `--flag${i}  fail if the value is invalid`);

  it.each([
    [
      'a panic of Rust',
      ["thread 'raft' panicked at src/log.rs:9:5:", 'gap at 7', ...requests],
      "thread 'raft' panicked at src/log.rs:9:5: gap at 7",
    ],
    ['a panic of a child in Go', ['panic: no seat', 'goroutine 1 [running]:', '\t/a.go:1', ...requests], 'panic: no seat'],
    ['an exception of Java', ['Exception in thread "main" Full', '\tat A.b(A.java:1)', ...requests], 'Exception in thread "main" Full'],
    ['a traceback', ['Traceback (most recent call last):', '  File "a.py", line 1', 'KeyError: 4', ...requests], 'KeyError: 4'],
    ['an assertion of C', ["db: db.c:9: put: Assertion `n > 0' failed.", ...bugReport], "db: db.c:9: put: Assertion `n > 0' failed."],
    [
      'a fatal line',
      ['WARNING a fatal setting', 'cannot resolve a name', 'seats crashed by signal 11', ...bugReport],
      'seats crashed by signal 11',
    ],
    [
      'the first error',
      ['error: ECONNREFUSED', 'info: 0 failed', 'cannot map the index', 'bad state', ...requests],
      'cannot map the index',
    ],
    ['a complaint before the usage', ['starting', 'no flag -x', 'Usage of seats:', ...flags], 'no flag -x'],
    ['a complaint after the usage', ['usage: seats', 'seats: error: no -x', ...flags], 'seats: error: no -x'],
  ])('is quoted, but not as the reason: %s', (_, log, logged) => {
    const explained = explainCrash(log);
    expect(explained).toEqual({ logged, lastLines: expect.any(Array) });
    expect(explained.lastLines.length).toBeLessThanOrEqual(USEFUL_LINES_MAX);
    expect(logged).toContain(explained.lastLines[0]);
    expect(explained.lastLines.at(-1)).toBe(log.at(-1));
  });

  it('is the line that the system declares, or the error below that heading', () => {
    const logPatterns = [/^E42 /g, /^== REPORT ==/];
    expect(explainCrash(['fatal: noise', 'E42 seat 4', ...bugReport], { logPatterns }).logged).toBe('E42 seat 4');
    const { logged, lastLines } = explainCrash(['== REPORT ==', 'crashed in sell()', ...bugReport], { logPatterns });
    expect([logged, lastLines[0], lastLines[8]]).toEqual(['crashed in sell()', '== REPORT ==', '[294 more lines]']);
  });

  it('gives way to an error in the last lines', () => {
    expect(explainCrash(['cannot reach n2', ...requests, 'cannot open the log'])).not.toHaveProperty('logged');
  });
});

it('names no error if the log has none', () => {
  expect(explainCrash(requests)).toEqual({ lastLines: requests.slice(-USEFUL_LINES_MAX) });
});

it('keeps the error in a shorter excerpt', () => {
  const explained = explainCrash(['Traceback (most recent call last):', ...repeat(9, (i) => `  frame ${i}`), 'KeyError: 4']);
  expect(linesWithError(explained, 3)).toEqual(['  frame 7', '  frame 8', 'KeyError: 4']);
  expect(linesWithError({ lastLines: ['a', 'b', 'c', 'cannot bind'] }, 2)).toEqual(['c', 'cannot bind']);
});
