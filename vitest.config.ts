/**
 * The name of a test file says when it runs:
 *
 *     NAME.test.ts                     `npm test`
 *     NAME.real.test.ts                `npm test`; starts real clusters
 *     NAME.integration.test.ts         `npm run test:integration`: needs more than Node, or is slow
 *     NAME.real.integration.test.ts    `npm run test:integration`; starts real clusters
 *     NAME.random.test.ts              a tenth of its rounds in `npm test`, and all in `npm run test:integration`
 */
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';

const named = (suffix: string): string[] => [`{src,nodes,workloads,checkers,bench}/**/*${suffix}.test.ts`];

/** Real clusters run when the rest is through, four files at a time: they mostly wait, and many at once would only starve each other. */
const afterTheRest = { maxWorkers: 4, sequence: { groupOrder: 1 } };

/** A file belongs to the first project that includes it. */
const projects = [
  // Benchmarks use every core, and would starve the real clusters of other tests.
  { name: 'integration-benchmarks', include: ['bench/*.integration.test.ts'], sequence: { groupOrder: 2 } },
  { name: 'integration-real', include: named('.real.integration'), ...afterTheRest },
  { name: 'integration', include: [...named('.integration'), ...named('.random')] },
  { name: 'real', include: named('.real'), ...afterTheRest },
  { name: 'unit', include: named('') },
].map((project, index, all): TestProjectInlineConfiguration => {
  const taken = all.slice(0, index).flatMap(({ include }) => include);
  return { extends: true, test: { ...project, exclude: taken } };
});

export default defineConfig({
  test: {
    // These bounds only end a hang, and nothing timed is asserted: a machine that does other work may take many times as long as an idle one.
    testTimeout: 600_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 120_000 } },
    // Vitest leaves one core free, which on a machine of two cores is half of the machine.
    maxWorkers: '100%',
    // Transformed modules are kept on disk. Transforming all of them takes 20 s of CPU.
    experimental: { fsModuleCache: true },
    // A worker keeps the modules that it has loaded: loading them anew for each file costs a minute. So no test may leave anything changed in one.
    isolate: false,
    exclude: ['**/node_modules/**', '**/dist/**'],
    projects: [...projects, { extends: true, test: { name: 'sample', include: named('.random'), env: { FUZZ_ROUNDS: '0.1' } } }],
  },
});
