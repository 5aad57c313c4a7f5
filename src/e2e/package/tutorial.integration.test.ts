import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { patternOf, runCli } from '../support/test-cli.ts';
import { makeProject } from '../support/test-own-project.ts';

const page = readFileSync(new URL('../../../docs/walkthroughs/tutorial.md', import.meta.url), 'utf8');
const steps = [...page.matchAll(/```console\n\$ npx faultline (.+)\n([^`]+)```/g)].map(([, command = '', shown = '']) => ({
  command,
  shown,
}));
const folder = makeProject();
writeFileSync(join(folder.path, 'first.yaml'), /```yaml\n([^`]+)```/.exec(page)?.[1] ?? '');
afterAll(() => folder.remove());

it('every command of the tutorial is shown with its output', () => {
  expect(steps.length).toBe(page.split('npx faultline').length - 1);
  expect(steps.length).toBeGreaterThan(4);
});

// In the order of the page, because a step uses the results of the one before.
it.each(steps)('the tutorial shows what is printed by: $command', async ({ command, shown }) => {
  const { stdout } = await runCli(folder.path, ...command.split(' '));
  expect(stdout.trimStart()).toMatch(patternOf(shown));
});
