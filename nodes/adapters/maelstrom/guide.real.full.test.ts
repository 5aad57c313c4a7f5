import { afterAll, describe, it } from 'vitest';
import { hasProgram } from '../../test-support/programs.ts';
import { examples, expectExample, expectStep, makeGuideFolder, steps } from './test-support/guide.ts';

const folder = makeGuideFolder();
afterAll(() => folder.remove());

it.each(steps.filter(({ isReal }) => isReal))('the guide shows what is printed by: $command', (step) => expectStep(folder.path, step));

describe.skipIf(!hasProgram('python3'))('the examples in Python', () => {
  it.each(examples.filter(({ isReal }) => isReal))('$file is a $outcome', (example) => expectExample(folder.path, example));
});
