import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'vitest';
import { repository } from '../support/own-project.ts';
import { followPage } from './support/follow-page.ts';

const courses = ['docs/walkthroughs', 'docs/lessons'].flatMap((folder) =>
  readdirSync(join(repository, folder)).flatMap((name) => (name.endsWith('.md') && name !== 'README.md' ? [`${folder}/${name}`] : [])),
);
const guides = ['simulation', 'histories', 'assertions', 'gates', 'reports'].map((name) => `docs/guides/${name}.md`);

// One test makes all runs of a page, so it gets more than the usual bound for a hang.
it.each(['docs/troubleshooting.md', ...courses, ...guides])('%s shows what its commands print', { timeout: 1_800_000 }, (name) =>
  followPage(name, { isCourse: courses.includes(name) }),
);
