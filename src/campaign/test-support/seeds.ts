import { defined, type FaultReport, type FaultState, type Outcome, type RunSummary } from '../../core/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import { type SeedResult, SeedRunner } from '../sim/seed-runner.ts';
import type { SeedPool, SeedPoolOptions } from '../workers/thread.ts';

/** A made-up result of a seed. */
export function seedOf(
  seed: number,
  outcome: Outcome,
  more: Partial<SeedResult> & Partial<Pick<RunSummary, 'faults' | 'vacuous'>> = {},
): SeedResult {
  const { faults = [], vacuous, ...rest } = more;
  const run: RunSummary = {
    seed,
    outcome,
    digest: `digest-${seed}`,
    checkers: { linearizability: { verdict: 'valid' } },
    ops: { ok: 1, fail: 0, info: 0 },
    faults,
    reproduce: '',
    ...defined({ vacuous }),
  };
  return { run, eventCount: 10, virtualMs: 1000, ...rest };
}

export function faultOf(kind: FaultReport['kind'], state: FaultState): FaultReport {
  return { id: `${kind}-${state}`, kind, target: ['n1'], state };
}

/** A small entry for real runs: fast, and with faults. */
export function smallEntry(bug?: string): SuiteEntry {
  const nodes = ['n1', 'n2', 'n3'];
  return {
    name: 'small',
    system: {
      name: 'raft',
      nodes,
      args: [],
      variants: bug === undefined ? {} : Object.fromEntries(nodes.map((node) => [node, bug])),
      config: {},
    },
    workload: { name: 'kv' },
    load: {},
    phases: {},
    nemesis: { kind: 'random', randomFaults: ['kill', 'partition-leader'], intervalMs: 1000, durationMs: 500 },
    limits: {},
    repeat: 1,
  };
}

/** Runs a campaign's jobs in this thread, several at once, later ones ending first: results must not depend on the speed of workers. */
export function openBackwardsPool({ subject, jobs }: SeedPoolOptions): SeedPool {
  const runner = new SeedRunner(subject);
  const waiting: (() => void)[] = [];
  let running: (() => void)[] = [];
  let count = 0;
  let limit = Number.MAX_SAFE_INTEGER;
  let countBefore = 0;
  const timer = setInterval(() => {
    // Jobs begin once no more are being added.
    if (running.length === 0 && count === countBefore) running = waiting.splice(0, jobs);
    countBefore = count;
    running.pop()?.();
  });
  return {
    run(job) {
      const position = count++;
      return new Promise((resolve) => waiting.push(() => resolve(position < limit ? runner.run(job) : undefined)));
    },
    limit(allowed) {
      limit = Math.min(limit, allowed);
    },
    close: async () => clearInterval(timer),
  };
}
