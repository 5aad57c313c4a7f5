/** Runs the commands of docs/maelstrom.md, and its examples. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { makeFolder, patternOf, runBuilt, runCli } from '../../../src/e2e/support/test-cli.ts';
import { hasProgram } from '../../test-programs.ts';
import { workloadNames } from './wire.ts';

const page = readFileSync(new URL('../../../docs/maelstrom.md', import.meta.url), 'utf8');
const folder = makeFolder();
afterAll(() => folder.remove());
cpSync(new URL('../../../docs/maelstrom', import.meta.url), join(folder.path, 'maelstrom'), { recursive: true });
writeFileSync(join(folder.path, 'gossip.yaml'), /```yaml\n([^`]+)```/.exec(page)?.[1] ?? '');

/** Real processes need the built program. */
const run = (args: string[]) => (args.includes('simulated') ? runCli : runBuilt)(folder.path, ...args);

describe('the guide', () => {
  const steps = [...page.matchAll(/```console\n\$ npx faultline (.+)\n([^`]+)```/g)].map(([, command = '', shown = '']) => ({
    command,
    shown,
  }));

  it('shows the echo node as it is, and has commands', () => {
    expect(page).toContain(readFileSync(join(folder.path, 'maelstrom/echo.mjs'), 'utf8'));
    expect(steps.length).toBeGreaterThan(6);
  });

  // In the order of the page, because a step uses the results of the one before.
  it.each(steps)('shows what is printed by: $command', async ({ command, shown }) => {
    const { code, stdout, stderr } = await run(command.split(' '));
    expect(stdout.trimStart(), stderr).toMatch(patternOf(shown));
    expect(code).toBe(shown.includes('VIOLATION') ? 1 : 0);
  });
});

describe('the examples', () => {
  const rows = [...page.matchAll(/^\| `(\S+)` \| \[(\S+)\]\S+ \| \[(\S+)\]\S+ \| `(.+)` \|$/gm)];
  const examples = rows.flatMap(([, workload = '', correct = '', wrong = '', options = '']) => [
    { workload, options, file: correct, outcome: 'pass' },
    { workload, options, file: wrong, outcome: 'violation' },
  ]);
  const hasPython = hasProgram('python3');

  it('cover every workload', () => {
    expect(rows.map(([, workload]) => workload)).toEqual(workloadNames);
  });

  it.for(examples)('$file is a $outcome', async ({ workload, options, file, outcome }, { skip }) => {
    const isPython = file.endsWith('.py');
    if (isPython && !hasPython) skip();
    const line = `maelstrom test -w ${workload} --bin maelstrom/${file} ${options} --rate 100 --time-limit 5 --seed 1 --reporter json`;
    const { stdout, stderr } = await run([...line.split(' '), ...(isPython ? [] : ['--world', 'simulated'])]);
    const [summary] = JSON.parse(stdout).runs;
    expect(summary.outcome, stderr).toBe(outcome);
    // The first checker is that of the workload.
    expect(Object.values(summary.checkers)[0]).toMatchObject({ verdict: outcome === 'pass' ? 'valid' : 'invalid' });
  });
});
