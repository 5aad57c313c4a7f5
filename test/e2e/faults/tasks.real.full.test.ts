/** The scenarios `file-points` and `overlapping-tasks`, on one small store with planted bugs, as an ordinary user. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { reportMissing } from '../../../nodes/test-support/programs.ts';
import { canUsePrivateMounts } from '../../../src/cluster/local/private-mounts.ts';
import { momentOfInjection, type RunVerdict } from '../../../src/core/index.ts';
import { playedScenarios } from '../../../src/report/index.ts';
import { isOrdinaryUser, Project } from '../support/containers.ts';
import { writeTaskStore } from '../support/task-store.ts';

const possible = isOrdinaryUser ? canUsePrivateMounts() : 'no ordinary user can read this checkout';
if (possible !== true) reportMissing(`FUSE disks of an ordinary user (${possible})`);

let project: Project;
beforeEach(() => {
  project = new Project();
});
afterEach(() => project.remove());

async function run(bug: Parameters<typeof writeTaskStore>[1], args: string[], suite: object = {}) {
  const [verdict] = await project.run(writeTaskStore(project.folder, bug, suite), ...args);
  if (verdict === undefined) throw new Error('no run');
  return verdict;
}

const rulesOf = ({ results }: RunVerdict): string[] => Object.values(results).flatMap(({ findings }) => findings.map(({ rule }) => rule));
const heldOf = ({ faults }: RunVerdict): string[] => faults.flatMap(({ effect }) => Object(effect).heldOperation ?? []);

describe.skipIf(possible !== true)('file-points', () => {
  const points = ['--scenario', 'file-points', '--stop-on-violation'];

  it('reaches every point of a correct store, and ends when none is left', async () => {
    const verdict = await run('none', [...points, '--time-limit', '5m']);
    expect(verdict.outcome).toBe('pass');
    // Whether a write of the load falls into the compaction is chance, so only the task's own operations are certain.
    const own = ['create log.tmp', 'write log.tmp', 'fsync log.tmp', 'rename log.tmp to log', 'fsync .'];
    expect(heldOf(verdict).map((held) => held.replace(/,.*| on n1/, ''))).toEqual(expect.arrayContaining(own));
    expect(verdict.scenarios?.find(({ place }) => place === 'compaction')?.points?.reached).toBeGreaterThanOrEqual(own.length);
    expect(verdict.faults.map(({ kind }) => kind)).toContain('power-cut');
    expect(playedScenarios(verdict)[0]?.remark).toMatch(/^\d+ of \d+ points reached$/);
    expect(verdict.faults.at(-1)?.endedAtMs).toBeLessThan(240_000);
  });

  it.each([
    ['removes-log-first', 'compaction'],
    ['rewrites-log-at-start', 'a start'],
  ] as const)('finds %s, and so does its stored plan', async (bug, place) => {
    const verdict = await run(bug, points);
    expect(verdict.outcome).toBe('violation');
    expect(verdict.faults.some(({ kind, effect }) => kind === 'kill' && momentOfInjection(effect)?.startsWith('before'))).toBe(true);
    expect(verdict.scenarios?.find((result) => result.place === place)?.points?.reached).toBeGreaterThan(0);
    const { all, exitCode } = await project.faultline('run', 'results/latest/plan.json', '--stop-on-violation');
    expect(exitCode).toBe(1);
    // The story of a start tells the kill that began it.
    if (place === 'compaction') expect(all).toMatch(/(was killed|lost power).*\(f\d+, before /);
  });

  it('judges a node that hangs after a task, before the crash at the next point repairs it', async () => {
    const verdict = await run('hangs-once', [...points, '--time-limit', '30s']);
    expect(verdict.outcome).toBe('violation');
    expect(rulesOf(verdict)).toContain('no-convergence');
  });

  it('lets a compaction meet a snapshot first, without a further task that could repair the node', async () => {
    const module = project.write(
      'compacting.mjs',
      `import { raft } from '${new URL('../../../dist/nodes/raft/system.js', import.meta.url).href}';
      const { snapshot, 'log-compaction': dropLog, 'member-replacement': replacement } = raft.faults;
      const faults = { cleanup: { ...snapshot, purpose: 'compaction' }, 'drop-log': dropLog, replacement };
      export default { ...raft, name: 'compacting', faults };`,
    );
    const [verdict] = await project.run('--system', module, '--nodes', '3', '--scenario', 'file-points', '--time-limit', '90s');
    expect(verdict?.outcome).toBe('pass');
    const { points, spans = [] } = verdict?.scenarios?.find(({ place }) => place === 'the installation of a snapshot') ?? {};
    expect(points?.tried[0]).toMatch(/^hold at .* during a compaction$/);
    // The first attempt only notes the points.
    const { fromMs = 0, toMs = 0 } = spans[1] ?? {};
    const faults = verdict?.faults.filter(({ beganAtMs = -1 }) => fromMs <= beganAtMs && beganAtMs < toMs) ?? [];
    const [compaction] = faults;
    const [hold, ...later] = faults.slice(faults.findIndex(({ kind }) => kind === 'slow-disk'));
    expect([compaction?.kind, hold?.kind]).toEqual(['cleanup', 'slow-disk']);
    expect(compaction?.target).toEqual(hold?.target);
    expect(later.map(({ kind }) => kind)).toEqual(['kill']);
    expect(later[0]?.target).not.toEqual(hold?.target);
  });

  it('has the installation of a snapshot before a trace has shown one', async () => {
    const module = project.write(
      'dropping.mjs',
      `import { raft } from '${new URL('../../../dist/nodes/raft/system.js', import.meta.url).href}';
      export default { ...raft, name: 'dropping', faults: { 'drop-log': raft.faults['log-compaction'] } };`,
    );
    const [verdict] = await project.run('--system', module, '--nodes', '3', '--scenario', 'file-points', '--time-limit', '1s');
    expect(verdict?.scenarios?.map(({ place }) => place)).toContain('the installation of a snapshot');
  });

  it('does not blame a store that hangs only on the disks which a search has chosen for it', async () => {
    const suite = writeTaskStore(project.folder, 'hangs-on-fuse');
    const { all, exitCode } = await project.faultline('run', suite, '--explore', 'deep', '--seed', '2');
    expect(exitCode, all).toBe(0);
    expect(all).toContain('a first try on FUSE disks failed before any power cut');
  });

  it('goes on in a search after a crash that has ended its run, without the faults that were tried', async () => {
    const suite = writeTaskStore(project.folder, 'needs-whole-copy', { timeLimit: '10s' });
    const verdicts = await project.run(suite, '--budget', '5m', '--bail', '2', '--nodes', '1');
    const [first, second] = verdicts.filter(({ outcome }) => outcome === 'violation');
    const triedIn = (verdict?: RunVerdict): string[] =>
      verdict?.scenarios?.find(({ place }) => place === 'compaction')?.points?.tried.slice() ?? [];
    expect(second?.seed).toBe((first?.seed ?? 0) + 600_000);
    expect(triedIn(second).length).toBeGreaterThan(0);
    expect(triedIn(second).filter((trial) => triedIn(first).includes(trial))).toEqual([]);
    expect(second?.reproduce).toContain('plan.json');
  });

  it('says why a store that is not durable cannot have it', async () => {
    const { all, exitCode } = await project.faultline('run', writeTaskStore(project.folder, 'not-durable'), ...points);
    expect(exitCode).toBe(2);
    expect(all).toContain('does not declare that it keeps its writes');
  });
});

describe.skipIf(possible !== true)('a slow disk with `call`', () => {
  it('holds one operation, while other threads write and sync', async () => {
    const schedule = [
      { kind: 'slow-disk', target: 'n1', call: 'fsync', file: 'backup', latency: '1m', at: '500ms', for: '4s' },
      { kind: 'backup', target: 'n1', at: '1s', for: '10ms' },
    ];
    const verdict = await run('none', [], { nemesis: { schedule }, timeLimit: '6s' });
    expect(verdict.outcome).toBe('pass');
    const [hold, backup] = verdict.faults;
    expect(heldOf(verdict)).toEqual(['fsync backup on n1']);
    expect(backup?.endedAtMs).toBeGreaterThanOrEqual(hold?.endedAtMs ?? Infinity);
    expect(Object(backup?.effect).answers.n1.writesMeanwhile).toBeGreaterThan(0);
  });
});

describe('overlapping-tasks', () => {
  const overlaps = ['--scenario', 'overlapping-tasks', '--time-limit', '4s'];

  it('passes a store that refuses a second request', async () => {
    const verdict = await run('none', overlaps);
    expect(verdict.outcome).toBe('pass');
    const requests = verdict.faults.map(({ effect }) => Object(effect).requests);
    expect(requests.some((each) => each?.overlapped > 0 && each.failed > 0)).toBe(true);
  });

  it('finds a crash, and its plan is shrunk to that task', async () => {
    expect(rulesOf(await run('crashes-in-overlap', overlaps))).toEqual(['node-died']);
    const { all, exitCode } = await project.faultline('shrink', 'results/latest');
    expect(exitCode, all).toBe(0);
    expect(all).toContain('overlapping-tasks');
  });

  it('goes on after a known crash', async () => {
    const known = [{ checker: 'crashes', rule: 'node-died', reason: 'two backups' }];
    const verdict = await run('crashes-in-overlap', ['--scenario', 'overlapping-tasks', '--time-limit', '15s'], { known });
    expect(verdict.outcome).toBe('pass');
    expect(rulesOf(verdict).length).toBeGreaterThan(1);
  });

  it('finds a request that is never answered', async () => {
    const verdict = await run('drops-in-overlap', overlaps);
    expect(verdict.outcome).toBe('violation');
    expect(rulesOf(verdict)).toEqual(['task-unanswered']);
  });

  it('does not blame a task for an answer that comes late', async () => {
    expect((await run('answers-late', overlaps)).outcome).toBe('pass');
  });
});
