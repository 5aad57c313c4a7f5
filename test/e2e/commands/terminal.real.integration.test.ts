/** A violation on real processes, as a person sees it in a terminal of 100 by 40. */
import { execFile, spawnSync } from 'node:child_process';
import { stripVTControlCharacters } from 'node:util';
import { afterAll, expect, it } from 'vitest';
import { quote } from '../../../src/report/index.ts';
import { makeFolder } from '../../support/resources.ts';
import { main, outsideOfCi } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

/** util-linux's `script` gives a command a pseudo-terminal. */
const hasScript = spawnSync('script', ['--version']).status === 0;

function inTerminal(args: string): Promise<string> {
  const command = `stty cols 100 rows 40; ${quote(process.execPath)} ${quote(main)} ${args}`;
  const options = { cwd: folder.path, env: { ...process.env, ...outsideOfCi, TERM: 'xterm' }, maxBuffer: 2 ** 26 };
  return new Promise((resolve) => execFile('script', ['-qc', command, '/dev/null'], options, (_, stdout) => resolve(stdout)));
}

/** What stays on the screen: the progress line is erased by what follows it. */
function linesOf(output: string): string[] {
  return output.split('\r\n').map((line) => stripVTControlCharacters(line.split('\r\u001b[2K').at(-1) ?? ''));
}

it.skipIf(!hasScript)('prints one finding of each rule meanwhile, and fits the violation on the screen', async () => {
  // Each read of such a leader breaks a rule, whatever the faults do.
  const output = await inTerminal('run --bug stale-read --nodes 3 --scenario deposed-leader --time-limit 2s --seed 1');
  expect(stripVTControlCharacters(output)).toMatch(/load [\d.]+ s/);
  const lines = linesOf(output.trimEnd());
  const found = lines.filter((line) => line.startsWith('found by raft-safety') && line.includes('read'));
  expect(found).toHaveLength(1);
  expect(lines.filter((line) => line.includes('--stop-on-violation'))).toHaveLength(1);

  const screen = lines.slice(lines.findLastIndex((line) => line.startsWith('VIOLATION')));
  expect(screen.reduce((rows, line) => rows + Math.max(1, Math.ceil(line.length / 100)), 0)).toBeLessThan(40);
  expect(screen.filter((line) => line.length > 100 && !/npx faultline|\{ checker/.test(line))).toEqual([]);
  expect(screen.at(-1)).toMatch(/^ {2}shrink +npx faultline shrink results\//);
});
