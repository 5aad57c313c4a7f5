/**
 * The name of a test file says when it runs:
 *
 *     NAME.test.ts               `npm test`, in the gate: quick, and needs only Node
 *     NAME.integration.test.ts   `npm run test:integration`, in the gate: needs more than Node, or some seconds
 *     NAME.full.test.ts          `npm run test:full`: slow, or depends on luck
 *     NAME.random.test.ts        a tenth of its rounds in `npm test`, and all in `npm run test:full`
 *
 * A file that starts real clusters has `.real` after its NAME.
 */
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

// Node reads these certificates at every start, which takes twice as long as the rest of the start. Only the test of the
// package managers leaves the machine, and it passes them on.
process.env['FAULTLINE_TEST_CA_CERTS'] ??= process.env['NODE_EXTRA_CA_CERTS'] ?? '';
delete process.env['NODE_EXTRA_CA_CERTS'];

const cores = availableParallelism();

const named = (suffix: string): string[] => [`{src,nodes,workloads,checkers,test,scripts,bench,.ci}/**/*${suffix}.test.ts`];

/** Real clusters run when the rest is through, because a fuzzer would starve them. A file has one cluster at a time, which often waits. */
const realClusters = { sequence: { groupOrder: 1 }, maxWorkers: cores + 1 };

/** The clusters of the full tier wait for most of their long runs, so two of them share a core. */
const longClusters = { sequence: { groupOrder: 2 }, maxWorkers: 2 * cores };

/** A file belongs to the first project that includes it. */
const projects = [
  { name: 'full-real', include: named('.real.full'), ...longClusters },
  { name: 'full', include: [...named('.full'), ...named('.random')] },
  { name: 'integration-real', include: named('.real.integration'), ...realClusters },
  { name: 'integration', include: named('.integration') },
  { name: 'unit-real', include: named('.real'), ...realClusters },
  { name: 'unit', include: named('') },
].map((project, index, all): TestProjectInlineConfiguration => {
  const taken = all.slice(0, index).flatMap(({ include }) => include);
  return { extends: true, test: { ...project, exclude: taken } };
});

/** A fuzzer demands a share of invalid inputs, which so few rounds may miss by chance. Only the whole file gets a fresh seed. */
const sample = { name: 'unit-sample', include: named('.random'), env: { FUZZ_ROUNDS: '0.1', FUZZ_SEED: '1' } };

/**
 * Long files begin first, so that none goes on alone at the end. Vitest knows their durations only from an earlier run, and otherwise goes
 * by their size, which says little about a file that starts programs. A project stays together, because a worker serves only one.
 */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const ranked = (await super.sort(files)).map((file) => ({ file, rank: rankOf(file.moduleId) }));
    ranked.sort((a, b) => a.file.project.name.localeCompare(b.file.project.name) || a.rank - b.rank);
    return ranked.map(({ file }) => file);
  }
}

/** First the files that start each adapter, then those that need third-party programs, then those that run whole commands, then the rest. */
function rankOf(path: string): number {
  if (path.includes('/test/e2e/adapters/')) return -1;
  if (/support\/(programs|browser)\.ts'/.test(readFileSync(path, 'utf8'))) return 0;
  return /\/(test\/e2e|nodes\/adapters|bench)\//.test(path) ? 1 : 2;
}

export default defineConfig({
  oxc: { jsx: { importSource: 'preact' } },
  test: {
    // These bounds only end a hang, and nothing timed is asserted: a machine that does other work may take many times as long as an idle one.
    testTimeout: 600_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 120_000 } },
    // The additional worker uses the core on which another waits for a process, a socket or the disk.
    maxWorkers: cores + 1,
    sequence: { sequencer: LongestFirst },
    // Transformed modules are kept on disk. Transforming all of them takes 20 s of CPU.
    experimental: { fsModuleCache: true },
    // A worker keeps the modules that it has loaded: loading them anew for each file costs a minute. So no test may leave anything changed in one.
    isolate: false,
    setupFiles: ['test/support/setup.ts'],
    exclude: ['**/node_modules/**', '**/dist/**'],
    projects: [...projects, { extends: true, test: sample }],
  },
});
