import { expect, it } from 'vitest';
import { explore } from '../test-support/entry.ts';

it('advises more seeds only for the faults that a seed can draw', () => {
  const [verdict] = explore({ system: 'raft', seeds: 1, randomFaults: ['kill'] });
  const adviceFor = (test: string) => verdict?.goals?.find((goal) => goal.test === test)?.advice;
  expect(adviceFor('kills')).toBe('Run more seeds');
  expect(adviceFor('pauses')).toBe('Add pause to the faults');
});
