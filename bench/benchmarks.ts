/** The benchmarks of `npm run bench`, by name. The comment at the top of each file has its options. */

export interface Benchmark {
  readonly runner: 'node' | 'tsx' | 'zx';
  /** Relative to this folder. */
  readonly file: string;
  readonly measures: string;
  /** `NODE_OPTIONS` of the benchmark and the processes that it starts. */
  readonly nodeOptions?: string;
}

/** A simulation makes many short-lived objects. */
const LARGE_YOUNG_HEAP = '--max-semi-space-size=32';

export const benchmarks: Readonly<Record<string, Benchmark>> = {
  applications: { runner: 'tsx', file: 'applications.ts', measures: 'the planted bugs found in applications, and false alarms' },
  attach: { runner: 'tsx', file: 'attach.ts', measures: 'runs on attached clusters, and how soon hosts undo their faults' },
  calls: { runner: 'tsx', file: 'calls.ts', measures: "the cost of recording an application's calls" },
  checker: { runner: 'node', file: 'checker.mjs', measures: 'the time and memory of the checkers' },
  comparisons: { runner: 'zx', file: 'comparisons.mjs', measures: 'the algorithms of the lessons beside Raft' },
  coverage: {
    runner: 'zx',
    file: 'coverage.mjs',
    measures: 'the branches of the Raft node that the default seeds never take',
    nodeOptions: LARGE_YOUNG_HEAP,
  },
  crash: { runner: 'zx', file: 'crash.mjs', measures: 'the cost of `faultline crash`' },
  detection: {
    runner: 'tsx',
    file: 'detection.ts',
    measures: 'the planted bugs of Raft that a default run, the suite of init and all scenarios find',
  },
  detectors: { runner: 'zx', file: 'detectors.mjs', measures: 'failure detectors with several settings' },
  diagnosis: { runner: 'tsx', file: 'diagnosis.ts', measures: 'the stories, scenarios and shrunk plans of the planted bugs of Raft' },
  disk: { runner: 'zx', file: 'disk.mjs', measures: 'the verdicts on databases that run on the FUSE disk' },
  gate: { runner: 'zx', file: 'gate.mjs', measures: 'how often the gate has the wrong outcome' },
  harness: { runner: 'zx', file: 'main.mjs', measures: 'the cost of the harness, and the speed of its Raft node' },
  images: { runner: 'zx', file: 'images.mjs', measures: 'the time to start nodes from a cached image' },
  jobs: { runner: 'zx', file: 'jobs.mjs', measures: 'the runs an hour with --jobs' },
  levels: { runner: 'zx', file: 'levels.mjs', measures: 'the planted bugs that raft-safety finds at each level' },
  'long-runs': { runner: 'tsx', file: 'long-runs.ts', measures: 'how CPU time, disk and memory grow with the length of a run' },
  merge: { runner: 'zx', file: 'merge.mjs', measures: 'the time and memory of `faultline merge`' },
  pbft: { runner: 'zx', file: 'pbft.mjs', measures: 'the throughput of PBFT and of Raft' },
  raft: { runner: 'zx', file: 'raft.mjs', measures: 'what the clients of a Raft cluster wait for' },
  released: { runner: 'tsx', file: 'released.ts', measures: 'the published bugs of released databases that are found' },
  report: { runner: 'zx', file: 'report.mjs', measures: 'the time and size of a report' },
  reported: { runner: 'tsx', file: 'reported.ts', measures: 'the reported bugs of npm packages that are found' },
  router: { runner: 'node', file: 'router.mjs', measures: 'the router of Maelstrom messages' },
  scenarios: { runner: 'tsx', file: 'scenarios.ts', measures: 'the wall time of --scenario all on real processes' },
  search: { runner: 'tsx', file: 'search.ts', measures: 'the CPU time until `sim` finds each planted bug of Raft' },
  sharding: { runner: 'zx', file: 'sharding.mjs', measures: 'the sharded Raft store', nodeOptions: LARGE_YOUNG_HEAP },
  shrink: { runner: 'tsx', file: 'shrink.ts', measures: 'the time of `shrink` on real processes, and how often its plans fail' },
  sim: { runner: 'zx', file: 'sim.mjs', measures: 'the speed of the simulation on one core', nodeOptions: LARGE_YOUNG_HEAP },
  steps: { runner: 'tsx', file: 'steps.ts', measures: 'the request rate of an action with several steps' },
};
