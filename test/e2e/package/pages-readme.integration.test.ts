/** The gate follows the README, and `pages.full.test.ts` the other pages. */
import { it } from 'vitest';
import { followPage } from './support/follow-page.ts';

it('README.md shows what its commands print', () => followPage('README.md'));
