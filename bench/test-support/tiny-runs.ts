/** Every benchmark runs at a tiny size, so that none breaks unnoticed. What they measure is not asserted, only that they print figures. */
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { expect } from 'vitest';
import { benchmarks } from '../benchmarks.ts';

export const root: string = fileURLToPath(new URL('../..', import.meta.url));

interface TinyRun {
  /** `{dir}` stands for a temporary folder. */
  readonly args: readonly string[];
  /** A line near the end of the output. */
  readonly prints: RegExp;
  /** The exit code tells whether a planted bug was found, for which so small a run is not always enough. */
  readonly mayMissBug?: true;
}

export const runsWithClusters: Readonly<Record<string, TinyRun>> = {
  harness: { args: ['--seconds=1', '--nodes=3', '--concurrency=2', '--starts=1', '--pairs=0'], prints: /\d+ fsync\/s/ },
  raft: { args: ['--times=1', '--seconds=1', '--megabytes=1'], prints: /\d+ MB\/s.*restart of all nodes/ },
  sim: {
    args: ['--seeds=1', '--seconds=2', '--memory=1', '--plans=1', '--pairs=1', `--against=${root}`],
    prints: /of the CPU.*times as many.*1 seeds: heap \d+ MiB/s,
  },
  disk: {
    args: ['--cuts=1', '--seeds=1', '--only=sqlite,retried-fsync'],
    prints: /sqlite: survived [012] power cuts.*retried-fsync: a violation in [01] of 1 seeds/s,
    mayMissBug: true,
  },
  crash: { args: ['--steps=10', '--rounds=1'], prints: /of a check that starts Node.*[\d.]+ times as long/s },
  images: { args: ['--rounds=1', '--images=2', '--only=busybox'], prints: /busybox, command: \d+ ms with an image/ },
  jobs: {
    args: ['--system=raft', '--budget=100ms', '--options=--nodes 1 --nemesis none --time-limit 1s'],
    prints: /--jobs auto: \d+ runs an hour.*[\d.]+ times as many/s,
  },
  applications: {
    args: ['--only=write-behind', '--seeds=1', '--variants=twin'],
    prints: /\| write-behind \| twin \| this \| 0 \| 1 \| 0 \| 0 \| 0 \|/,
  },
  // Debian has this release, so nothing is installed.
  released: {
    args: ['--only=etcd-watch-delete', '--budget=none'],
    prints: /\| etcd-watch-delete \| known beforehand \| this \| (?!broken)\w+ \|.*[01] of 1 found by a default run/s,
    mayMissBug: true,
  },
  attach: {
    args: ['--runs=1', '--only=stale-reads', '--time-limit=2s'],
    prints: /caught in [01] of 1/,
    mayMissBug: true,
  },
  scenarios: { args: ['--grep=full-speed'], prints: /\| full-speed \| [\d.]+ \|.*\| all \| [\d.]+ \|/s },
  shrink: {
    args: ['--only=stale-read', '--repeat=1'],
    prints: /\| stale-read \| this \| \d+ s \| \d+ s \| [\d.]+ \| [01] of 1 \|.*[\d.]+ times as long/s,
    mayMissBug: true,
  },
  steps: { args: ['--time-limit=500ms', '--rounds=1'], prints: /median ratio \d+\.\d\d/ },
  calls: { args: ['--seconds=0.5', '--rounds=1'], prints: /median ratio \d+\.\d\d.*5 s: recording holds -?[\d.]+ MB/s },
  gate: {
    args: ['--right=0', '--slow=0', '--wrong=1', '--seeds=1', '--repeat=1'],
    prints: /with a bug: [01] of 1 gates right/,
    mayMissBug: true,
  },
  pbft: { args: ['--rounds=1', '--seconds=2', '--clients=2'], prints: /An operation of PBFT: [\d.]+ ms/ },
  router: {
    args: ['--seconds=1', '--pairs=1', '--nodes=3', '--time-limit=1'],
    prints: /ratio [\d.]+\n3 nodes, \d+ messages: median delivery [\d.]+ ms.*the replay is identical/s,
  },
  soak: { args: ['--seeds=1', '--runs=2', '--results={dir}/soak'], prints: /^2 runs: /m },
};

export const otherRuns: Readonly<Record<string, TinyRun>> = {
  levels: { args: ['--only=stale-read', '--controls=1'], prints: /\| 1 bugs \|.*\n.*1 seeds without a bug/ },
  detection: {
    args: ['--only=stale-read', '--seeds=1', '--jobs=2'],
    prints: /(\| 1 \| this \| (default|init|all) (\| 1 of 1 \| [\d.]+ s ){2}\| 0 \| 0 \| passed \|\n){3}/,
  },
  search: {
    args: ['--only=stale-read', '--ranges=1', `--against=${root}`, `--misses-against=${root}`],
    prints: /\| all \| 1 of 1 \| [\d.]+ \| 1 \| [\d.]+ \|.*: none/s,
  },
  diagnosis: { args: ['--only=log-not-compared', '--seed=2', '--to-the-end=1'], prints: /\| trace \| 1 \| \d \| 0 \| 1 \| 1 \| 1 \| 1 \|/ },
  // A run would install packages from the registry.
  reported: { args: ['--list'], prints: /\| pg-end \| pg \| 8\.9\.0 \|/ },
  coverage: { args: ['--seeds=2'], prints: /snapshots\.ts:\d+ .*2 seeds: \d+ blocks/s },
  report: { args: ['--operations=1000', '--only-build'], prints: /1,000 operations: [\d.]+ MB/ },
  'long-runs': {
    args: ['--minutes=0.05,0.1', '--workloads=list-append', '--plans=1', '--pairs=1', `--against=${root}`],
    prints: /\| 0\.1 \|.*opens in \d+ ms.*list-append, simulated:.*\| 0\.1 \|.*a bug from 5 s.*[\d.]+ times as many/s,
    mayMissBug: true,
  },
  merge: { args: ['--shards=2', '--runs=100', '--samples=2'], prints: /[\d.]+ times as long\n.*200/s },
  detectors: {
    args: ['--seeds=1', '--minutes=0.25', '--svg={dir}/detectors.svg'],
    prints: /swim .* notices a crash in \d+ ms/,
  },
  sharding: { args: ['--keys=500', '--groups=3', '--seeds=1'], prints: /\| 2 to 3 \| \d+ \|.*seeds 1 to 1: /s },
  comparisons: { args: ['--seeds=1', '--svg={dir}/waiting.svg'], prints: /dead for 8 s: participants wait for [\d.]+ s/ },
  checker: {
    args: ['--scale=0.01', '--only=3a,3b,4a,7-5r,8-no,9-queue2k,files,transactions,registers,levels,eventual,edn-bank,start'],
    prints: /\| 6b \| importing/,
  },
  size: { args: [], prints: /^all +\d+ files +\d+ lines/m },
  same: { args: [root, '--quick'], prints: /^no differences$/m },
  mutations: { args: ['--check'], prints: /\d+ mutations apply/ },
};

export async function expectFigures(folder: string, name: string, { args, prints, mayMissBug }: TinyRun): Promise<void> {
  const script = name in benchmarks ? ['bench', '--', name] : [name, '--'];
  const command = ['run', '--silent', ...script, ...args.map((arg) => arg.replace('{dir}', folder))];
  const { all, exitCode } = await execa('npm', command, { cwd: root, env: { TMPDIR: folder }, all: true, reject: false });
  expect(all).toMatch(prints);
  // The benchmark `coverage` quotes source code after each file and line.
  const figures = all.replace(/^([\w-]+\.ts:\d+) {2}.*$/gm, '$1');
  expect(figures).not.toMatch(/\bNaN\b|\bundefined\b|wrong verdict/);
  if (mayMissBug !== true) expect(exitCode, all).toBe(0);
}
