import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import type { HistoryEvent, Plan, RunVerdict } from '../../core/index.ts';
import { directedEntry, expandEntry, overrideEntry, resolvePlan } from '../../run/plan/expand.ts';
import { simulateRun } from '../../run/simulated-run.ts';
import { parsePlan } from '../../suite/index.ts';
import type { PlanSize } from './search.ts';
import type { ShrinkProgress, ShrinkResult, ShrinkRunOptions, ShrunkRun } from './shrink-result.ts';
import { shrinkRun } from './shrink-run.ts';

const root = mkdtempSync(join(tmpdir(), 'faultline shrink '));
afterAll(() => rmSync(root, { recursive: true, force: true }));

/** The directed plan of a bug, in the simulated world. */
function simulated(bug: string, seed: number, config: Plan['system']['config'] = {}): Plan {
  const { plan } = expandEntry(overrideEntry(directedEntry('raft', bug, `bug-${bug}`), { bugs: [bug], nodeArgs: [] }), seed);
  return { ...plan, world: 'simulated', system: { ...plan.system, args: [], config: { ...plan.system.config, ...config } } };
}

function shrink(plan: Plan, options: Partial<ShrinkRunOptions> = {}): Promise<ShrinkResult> {
  // No time passes, so the result does not depend on the speed of the machine.
  return shrinkRun({ plan, root, budgetMs: 1, now: () => 0, interrupted: () => false, ...options });
}

function shrunkOf(result: ShrinkResult): ShrunkRun {
  if ('notReproduced' in result) throw new Error(result.notReproduced);
  return result.shrunk;
}

interface Shrunk extends ShrunkRun {
  /** Sizes that were reported as progress. */
  readonly sizes: readonly PlanSize[];
}

const shrunk = new Map<string, Promise<Shrunk>>();

/** The directed plan of a bug, shrunk once for all tests, because that takes seconds. */
function shrunkPlan(bug: string, config: Plan['system']['config'] = {}): Promise<Shrunk> {
  const name = `${bug} ${JSON.stringify(config)}`;
  const known = shrunk.get(name);
  if (known !== undefined) return known;
  const sizes: PlanSize[] = [];
  const progress = ({ size }: ShrinkProgress) => void sizes.push(size);
  const made = shrink(simulated(bug, 1, config), { progress }).then((result) => ({ ...shrunkOf(result), sizes }));
  shrunk.set(name, made);
  return made;
}

function simulate(plan: Plan): RunVerdict {
  return simulateRun({ expansion: resolvePlan(plan), reproduce: () => '' }).verdict;
}

function readPlan(dir: string): Plan {
  const file = join(dir, 'plan.json');
  return parsePlan(readFileSync(file, 'utf8'), file);
}

describe('a failing simulated run', () => {
  it.each([
    { bug: 'ack-before-fsync', checker: 'linearizability', config: {} },
    { bug: 'commit-previous-term', checker: 'raft-safety', config: { maxBatchEntries: 1 } },
  ])('of $bug shrinks to a few operations and faults', async ({ bug, checker, config }) => {
    const { before, after, dir, digest, end, story, sizes } = await shrunkPlan(bug, config);
    expect(end).toBe('minimal');
    // All sizes are counted in the same way.
    expect(sizes.every(({ operations, faults }) => operations <= before.operations && faults <= before.faults)).toBe(true);
    expect(sizes.at(-1)).toEqual(after);
    expect(before.operations).toBeGreaterThan(500);
    expect(after.operations).toBeLessThanOrEqual(8);
    expect(after.faults).toBeLessThanOrEqual(6);
    expect(after.nodes).toBeLessThanOrEqual(3);
    expect(story).toContain(`${after.faults} fault`);
    expect(readdirSync(dir)).toEqual(expect.arrayContaining(['plan.json', 'history.jsonl', 'trace', 'verdict.json', 'report.html']));
    const verdict = JSON.parse(readFileSync(join(dir, 'verdict.json'), 'utf8')) as RunVerdict;
    expect(verdict).toMatchObject({
      outcome: 'violation',
      digest,
      note: expect.stringMatching(
        `\nShrunk from ${before.nodes} nodes, ${before.operations} operations, ${before.faults} faults.$`,
      ) as string,
      plan: `bug-${bug}-shrunk`,
      checkers: { [checker]: { verdict: 'invalid' } },
    });
    const events = readFileSync(join(dir, 'history.jsonl'), 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as HistoryEvent);
    expect(events.filter(({ type }) => type === 'invoke')).toHaveLength(after.operations);
    const plan = readPlan(dir);
    expect(Array.from({ length: 10 }, () => simulate(plan).digest)).toEqual(Array.from({ length: 10 }, () => digest));
  });

  it('does not change, and keeps its name, if it is minimal already', async () => {
    const once = await shrunkPlan('ack-before-fsync');
    const twice = shrunkOf(await shrink(readPlan(once.dir)));
    expect(twice.after).toEqual(once.after);
    expect(twice.digest).toBe(once.digest);
    expect(readPlan(twice.dir).name).toBe('bug-ack-before-fsync-shrunk');
  });

  it('is shrunk for the recorded class of failure, or reported as not reproduced', async () => {
    const plan = readPlan((await shrunkPlan('ack-before-fsync')).dir);
    const recorded = simulate(plan);
    const byTrace = { ...recorded, results: { 'raft-safety': recorded.results['raft-safety'] ?? { verdict: 'unknown', findings: [] } } };
    expect(shrunkOf(await shrink(plan, { recorded: byTrace })).story).toContain(
      ': n1 committed an entry that was not on its own disk yet.',
    );
    const finding = { rule: 'never-seen', message: 'Nobody has seen this.' };
    const result = await shrink(plan, { recorded: { ...recorded, results: { statistics: { verdict: 'invalid', findings: [finding] } } } });
    expect(result).toEqual({
      notReproduced: expect.stringContaining('expected never-seen by statistics, got not-linearizable by linearizability'),
    });
  });

  it('is kept without changes if the search is interrupted at once', async () => {
    const plan = readPlan((await shrunkPlan('ack-before-fsync')).dir);
    // The search begins when it first reads the time of its budget.
    const now = vi.fn(() => 0);
    const { before, after, end, trials, dir } = shrunkOf(await shrink(plan, { now, interrupted: () => now.mock.calls.length > 0 }));
    expect({ end, trials }).toEqual({ end: 'interrupted', trials: 0 });
    expect(after).toEqual(before);
    expect(existsSync(join(dir, 'report.html'))).toBe(true);
  });
});

describe('shrinkRun refuses', () => {
  it('a run with real processes whose environment is not given', async () => {
    const plan = simulated('stale-read', 1);
    const real: Plan = { ...plan, world: 'local', system: { ...plan.system, env: ['PASSWORD'] } };
    await expect(shrink(real)).rejects.toMatchObject({ code: 'env-missing', exitCode: 254 });
  });

  it('a run without a violation', async () => {
    const plan = simulated('stale-read', 1);
    const correct = { ...plan, system: { ...plan.system, variants: {} } };
    await expect(shrink(correct)).rejects.toMatchObject({ code: 'no-violation', exitCode: 254 });
    await expect(shrink(plan, { recorded: simulate(correct) })).rejects.toMatchObject({ code: 'no-violation', exitCode: 254 });
  });
});
