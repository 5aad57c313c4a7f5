import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { examples, expectExample, expectStep, makeGuideFolder, page, steps } from './test-guide.ts';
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
