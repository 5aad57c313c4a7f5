/** The pages of docs/reference, which are generated from the code. `npm run docs` writes them, and a test compares them. */

import { attachFilePage } from './attach-file.ts';
import { boundsPage } from './bounds.ts';
import { bugsPage } from './bugs.ts';
import { checkersPage } from './checkers.ts';
import { commandsPage } from './commands.ts';
import { faultsPage } from './faults.ts';
import { modulePage } from './module.ts';
import { scenariosPage } from './scenarios.ts';
import { suitePage } from './suite.ts';
import { systemFilePage } from './system-file.ts';
import { systemsPage } from './systems.ts';
import { workloadsPage } from './workloads.ts';

/** Keyed by the name of the file. */
export const referencePages: Readonly<Record<string, () => string>> = {
  'commands.md': commandsPage,
  'module.md': modulePage,
  'bounds.md': boundsPage,
  'bugs.md': bugsPage,
  'checkers.md': checkersPage,
  'scenarios.md': scenariosPage,
  'faults.md': faultsPage,
  'suite.md': suitePage,
  'workloads.md': workloadsPage,
  'system-file.md': systemFilePage,
  'attach-file.md': attachFilePage,
  'systems.md': systemsPage,
};
