/**
 * The two tiers of tests: `npm run test:integration` runs the projects named `integration*`, and `npm test` runs the others. A file belongs to
 * the first project that includes it, and the last project includes every file. So each test runs once, and a new file needs no entry here
 * unless it needs more than Node or is slow. The one exception is `random`, of which `npm test` also runs a sample.
 */
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Random tests of the checker. FUZZ_ROUNDS multiplies their size. */
const random = [
  'checkers/porcupine-wasm/src/{fuzz,texts,twin,files/forms,formats/attack}.test.ts',
  'checkers/porcupine-wasm/src/tier1/{collections,fuzz,set-removes}.test.ts',
];

/** Integration tests that start real clusters. */
const integrationClusters = [
  // Third-party systems.
  'nodes/etcd/links.test.ts',
  'src/cli/{applications,containers,images,jobs,own-raft,upgrade,watch}.integration.test.ts',
  'src/cli/fuse-disk.integration.test.ts',
  'src/cli/{default-runs,doctor,postgres,sql,systems}.test.ts',
  // Root, strace, Python or a C compiler.
  'src/cli/{exhaustion,hard-faults,module-hooks,namespaces}.test.ts',
  'src/cluster/local/{disk-faults,disk-image,node-clocks,process-tree}.test.ts',
  // Installs, and the commands of the documentation.
  'src/cli/{ci-recipes,installed,own-protocol,own-queue,own-system,releases}.test.ts',
  // Many runs.
  'src/api/real-runs.test.ts',
  'src/cli/node-words.integration.test.ts',
  'src/cli/{environment,false-trace,leaving,node-output,outcomes,serve-live,sim,tls}.test.ts',
  'src/cluster/local/{local-cluster,readiness}.test.ts',
];

/** The other integration tests. */
const integration = [
  '**/*.integration.test.ts',
  '**/browser*.test.ts',
  // Builds, and the commands of the documentation.
  'checkers/porcupine-wasm/src/{build,readme}.test.ts',
  'src/cli/{lessons,prepare}.test.ts',
  // Large inputs.
  'checkers/linearizability/check-long-history.test.ts',
  'checkers/porcupine-wasm/src/{cli/long-file,files/unclear,long-histories,minimize/sizes}.test.ts',
  'checkers/porcupine-wasm/src/columns/{columns,from-events,jsonl-columns,one-key}.test.ts',
  'src/cli/{check-long-file,input-limits}.test.ts',
  // Long searches and many runs.
  ...random,
  'checkers/porcupine-wasm/src/{hard,minimize/minimize,stream,tier1/containers}.test.ts',
  'checkers/{linearizability/lost-write,raft-safety/random-runs}.test.ts',
  'nodes/{bully,failure-detector,logical-clocks,pbft,primary-backup,ricart-agrawala,two-phase-commit}/node.test.ts',
  'nodes/raft/{bugs,faults,leases,migration}.test.ts',
  'src/campaign/explore/{draw-faults,draw-plan,draw-sequences,simulated}.test.ts',
  'src/campaign/{bug-search,shrink/shrink-run,sim/sim-campaign}.test.ts',
  'src/cli/{bugs,campaign-page,campaigns,check-exports,ending,export,headline,job-log,selection,shrink}.test.ts',
  'src/nemesis/drawn-run.test.ts',
  'src/report/export/chrome-trace.test.ts',
  'src/run/{directed-plans,headline-truth,message-fates,one-headline,simulated-run,workloads}.test.ts',
];

/** The tests of `npm test` that start real clusters. */
const clusters = ['src/cli/{bad-input,run}.test.ts', 'src/cluster/local/**/*.test.ts'];

/** Real clusters run when the rest is through, four files at a time: they mostly wait, and many at once would only starve each other. */
const afterTheRest = { maxWorkers: 4, sequence: { groupOrder: 1 } };

const projects = [
  // Benchmarks use every core, and would starve the real clusters of other tests.
  { name: 'integration-benchmarks', include: ['bench/tiny.integration.test.ts'], sequence: { groupOrder: 2 } },
  { name: 'integration-real', include: integrationClusters, ...afterTheRest },
  { name: 'integration', include: integration },
  { name: 'real', include: clusters, ...afterTheRest },
  { name: 'unit', include: ['{src,nodes,workloads,checkers,bench}/**/*.test.ts'] },
].map((project, index, all): TestProjectInlineConfiguration => {
  const taken = all.slice(0, index).flatMap(({ include }) => include);
  return { extends: true, test: { ...project, exclude: taken } };
});

/** They begin first, so that none of them goes on alone at the end. */
const longest = [
  'src/cli/applications.integration',
  'src/cli/crash.integration',
  'src/cli/images.integration',
  'src/cli/containers.integration',
  'src/cli/default-runs',
  'src/cli/postgres',
  'src/cli/releases',
  'src/cli/installed',
  'src/cli/ci-recipes',
  'src/cli/own-protocol',
  'src/cli/own-queue',
  'src/cli/selection',
  'src/cli/campaigns',
  'src/cli/campaign-page',
  'src/serve/browser',
  'porcupine-wasm/src/cli/long-file',
  'src/cli/ending',
  'src/cli/export',
  'porcupine-wasm/src/fuzz',
  'src/cli/own-system',
  'src/cli/sim',
  'src/cli/run',
];

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rankOf = ({ moduleId }: TestSpecification): number => {
      const rank = longest.findIndex((name) => moduleId.endsWith(`${name}.test.ts`));
      return rank < 0 ? longest.length : rank;
    };
    return (await super.sort(files)).sort((a, b) => rankOf(a) - rankOf(b));
  }
}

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
    sequence: { sequencer: LongestFirst },
    // A worker keeps the modules that it has loaded: loading them anew for each file costs a minute. So no test may leave anything changed in one.
    isolate: false,
    exclude: ['**/node_modules/**', '**/dist/**'],
    projects: [...projects, { extends: true, test: { name: 'sample', include: random, env: { FUZZ_ROUNDS: '0.1' } } }],
  },
});
