import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { explainLog } from '../../core/index.ts';
import { readCrash, readLastLines } from './log-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'faultline-last-lines-'));
afterAll(() => rmSync(folder, { recursive: true }));
const frames = (line: (i: number) => string): string[] => Array.from({ length: 60 }, (_, i) => line(i));
const javaFrames = frames((i) => `\tat shop.Layer${i}.call(Layer.java:${i})`);

it.each([
  [
    'Python',
    ['Traceback (most recent call last):', ...frames((i) => `  File "orm.py", line ${i}, in f${i}`), 'RuntimeError: no table accounts'],
    'RuntimeError: no table accounts',
  ],
  [
    'Java',
    [
      ...['Exception in thread "main" shop.StartException: cannot start', ...javaFrames],
      ...[1, 2, 3].flatMap((depth) => [`Caused by: shop.BeanException: bean ${depth}`, ...javaFrames]),
      ...['Caused by: java.sql.SQLException: no table accounts', ...javaFrames],
    ],
    'java.sql.SQLException: no table accounts',
  ],
])('keeps the line with the error of a long traceback of %s', (name, lines, error) => {
  const file = join(folder, name);
  writeFileSync(file, `starting\n${lines.join('\n')}\n`);
  const { why, lastLines } = explainLog(readLastLines(file, 0));
  expect(why).toContain(error);
  expect(lastLines.at(-1)).toContain(error);
});

it('finds the error of a crash far above the end, and only in the part of its boot', () => {
  const file = join(folder, 'boots');
  const stacks = Array.from({ length: 5000 }, (_, i) => `goroutine ${i} [select]:\nmain.wait()\n\t/srv/main.go:${i}\n`).join('\n');
  const first = `panic: token s3cr3t is spent\n${stacks}`;
  writeFileSync(file, first);
  expect(readCrash(file, 0, { filter: (line) => line.replace('s3cr3t', '***') }).why).toBe('panic: token *** is spent');
  writeFileSync(file, `${first}serving\n`);
  expect(readCrash(file, first.length)).toEqual({ lastLines: ['serving'] });
});
