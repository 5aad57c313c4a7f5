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

it('quotes no bracket', () => {
  expect(describeEnd('  seat: 4', '}')).toBe('n1 was ended by SIGSEGV');
});

it('does not call an earlier error the reason', () => {
  expect(describeFailedNode({ node: 'n1', what: 'exited with code 3', logged: 'no seat', lastLines: ['no seat', 'bye'] })).toBe(
    'n1 exited with code 3 after it logged "no seat"',
  );
});
