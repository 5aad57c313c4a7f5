import { expect, it } from 'vitest';
import { describeFailedNode } from './crash.ts';

const describeEnd = (...lastLines: string[]) => describeFailedNode({ node: 'n1', what: 'was ended by SIGSEGV', lastLines });

it('quotes the line that looks like an error, and not the hint after it', () => {
  expect(describeEnd('ready', 'cannot map the index', 'see the manual')).toBe(
    'n1 was ended by SIGSEGV; its log ends with "cannot map the index"',
  );
});

it('quotes nothing from the indented end of a longer report', () => {
  expect(describeEnd('END OF REPORT', '  Please send it to us.', '  A memory error? Test your RAM.', '  Thanks.')).toBe(
    'n1 was ended by SIGSEGV',
  );
});
