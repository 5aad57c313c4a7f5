/** One simulated run of each of our protocols. Their searches over many seeds are in the full tier. */
import { expect, it } from 'vitest';
import { explore } from '../src/campaign/test-support/entry.ts';

it.each(['bully', 'failure-detector', 'logical-clocks', 'pbft', 'primary-backup', 'ricart-agrawala', 'two-phase-commit'])(
  '%s passes a simulated run with faults',
  (system) => {
    expect(explore({ system, seeds: 1, nodeCount: 4 })).toMatchObject([{ outcome: 'pass' }]);
  },
);
