import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { runCli } from '../../../test/e2e/support/cli.ts';
import { examples, expectExample, expectStep, makeGuideFolder, page, steps } from './test-support/guide.ts';
import { workloadNames } from './wire.ts';

const folder = makeGuideFolder();
afterAll(() => folder.remove());

describe('the guide', () => {
  it('shows the echo node as it is, and has commands', () => {
    expect(page).toContain(readFileSync(join(folder.path, 'maelstrom/echo.mjs'), 'utf8'));
    expect(steps.length).toBeGreaterThan(6);
  });

  // In the order of the page, because a step uses the results of the one before.
  it.each(steps.filter(({ isReal }) => !isReal))('shows what is printed by: $command', (step) => expectStep(folder.path, step));
});

describe('the examples', () => {
  it('cover every workload', () => {
    expect(examples.filter(({ outcome }) => outcome === 'pass').map(({ workload }) => workload)).toEqual(workloadNames);
  });

  it.each(examples.filter(({ isReal }) => !isReal))('$file is a $outcome', (example) => expectExample(folder.path, example));
});

it('accepts a finding with the entry that it prints', async () => {
  const command = 'maelstrom test -w echo --bin maelstrom/echo-wrong.mjs --rate 100 --time-limit 5 --seed 1 --world simulated'.split(' ');
  const failed = await runCli(folder.path, ...command);
  expect(failed.code).toBe(1);
  const [entry = ''] = /\{ checker: .* \}/.exec(failed.stdout) ?? [];
  const { code, stdout, stderr } = await runCli(folder.path, ...command, '--known', entry.replace('""', 'until Monday'));
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toContain('Reason: until Monday');
});
