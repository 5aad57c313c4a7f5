import { it } from 'vitest';
import { followPage } from './support/follow-page.ts';

// One test makes all runs of the page, and shrinks one on real processes, so it gets more than the usual bound for a hang.
it('docs/guides/after-a-finding.md works in an install of the packed file', { timeout: 1_800_000 }, () =>
  followPage('docs/guides/after-a-finding.md', { isCourse: true, isPacked: true }),
);
