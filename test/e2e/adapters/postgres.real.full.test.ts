/** Stock PostgreSQL passes, each of its controls is caught, and an interrupted run leaves nothing. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { defaultConfig, findPostgresProgram } from '../../../nodes/adapters/postgres/server.ts';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { localCapabilities } from '../../../src/cluster/local/index.ts';
import type { CampaignSummary } from '../../../src/core/index.ts';
import { LEAK, untilGone } from '../../support/wait.ts';
import { makeFolder, runBuilt, startCli, until } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const canCutPower = localCapabilities().separateDisks?.() === true;

function isInstalled(): boolean {
  try {
    return hasProgram(findPostgresProgram(defaultConfig, 'postgres'));
  } catch {
    return hasProgram('postgres');
  }
}

async function run(...args: string[]) {
  const seed = args.includes('--seed') ? [] : ['--seed', '1'];
  const { stdout } = await runBuilt(folder.path, 'run', '--system', 'postgres', '--reporter', 'json', ...seed, ...args);
  return (JSON.parse(stdout) as CampaignSummary).runs[0];
}

const read = (file: string): string => {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
};

describe.skipIf(!isInstalled())('PostgreSQL', () => {
  it('passes kills, pauses, partitions, failovers, and as root power cuts', async () => {
    // This seed draws the failover first. After a kill of the primary, it could find no primary in time.
    const result = await run('--time-limit', '20s', '--seed', '9');
    expect(result?.outcome, result?.explanation).toBe('pass');
    expect(result?.systemVersion).toMatch(/^postgres \(PostgreSQL\) \d+/);
    const activeKinds = new Set(result?.faults.flatMap(({ kind, state }) => (state === 'in-force' ? [kind] : [])));
    expect([...activeKinds]).toEqual(expect.arrayContaining(['kill', 'pause', 'failover', ...(canCutPower ? ['power-cut'] : [])]));
  });

  it('passes if a standby has missed WAL that is older than the copy which becomes the primary', async () => {
    const schedule = [
      { kind: 'partition', shape: 'isolate', target: ['n3'], at: '0s' },
      { kind: 'failover', target: ['n1'], at: '1s', for: '100ms' },
      {
        kind: 'failover',
        target: ['n2'],
        on: { event: 'log', match: { node: 'n1', line: 'started streaming WAL' }, within: '25s' },
        for: '100ms',
      },
    ];
    const suite = {
      name: 'lagging',
      system: 'postgres',
      workload: 'register',
      nodes: 3,
      limits: { minOkDuringFaults: 0 },
      timeLimit: '25s',
      nemesis: { schedule },
    };
    writeFileSync(join(folder.path, 'lagging.yaml'), JSON.stringify(suite));
    const result = await run('lagging.yaml');
    expect(result?.outcome, result?.explanation).toBe('pass');
    const rebuilt = result?.faults.map(({ effect }) => JSON.stringify(effect).match(/rebuild n\d/g));
    expect(rebuilt).toEqual([null, ['rebuild n1'], ['rebuild n2', 'rebuild n3']]);
  });

  it.each(['kv', 'set'])('serves the workload %s as a single server', async (workload) => {
    const result = await run('--workload', workload, '--nodes', '1', '--nemesis', 'none', '--time-limit', '2s');
    expect(result?.outcome, result?.explanation).toBe('pass');
  });

  it.for([
    ['asynchronous-commit', /lost|old value/],
    // A missed write counts as a stale read only if the history shows that it was not lost, which depends on timing.
    ['standby-reads', /^Stale read: .* old value|^Stale read or lost write: .* from n[23] missed an acknowledged write/],
    ['fsync-off', /lost/],
  ] as const)('is caught with the plan %s', async ([plan, headline], { skip }) => {
    skip(plan === 'fsync-off' && !canCutPower, 'power cuts need root');
    expect(await run('--plan', plan)).toMatchObject({
      outcome: 'violation',
      checkers: { linearizability: { verdict: 'invalid' } },
      headline: expect.stringMatching(headline),
    });
  });

  it('is accepted by doctor, although its standbys refuse clients', async () => {
    const { code, stdout } = await runBuilt(folder.path, 'doctor', '--system', 'postgres', '--nodes', '2');
    expect(code, stdout).toBe(0);
    expect(stdout).toMatch(/^ok +pause affects the nodes: none answers meanwhile$/m);
    expect(stdout).toMatch(/^ok +failover affects the nodes$/m);
  });

  it.each(['SIGINT', 'SIGKILL'] as const)('leaves no process, mount or shared memory after %s during a failover', async (signal) => {
    const results = join(folder.path, signal);
    const nemesis = canCutPower ? 'failover,power-cut' : 'failover';
    const args = ['--system', 'postgres', '--nemesis', nemesis, '--time-limit', '10m', '--seed', '1', '--results', results];
    const { child, ended } = startCli(folder.path, ['run', ...args]);
    const file = (name: string) =>
      (existsSync(join(results, 'postgres')) ? readdirSync(join(results, 'postgres')) : [])
        .map((dir) => read(join(results, 'postgres', dir, name)))
        .join('');
    const logs = () => ['n1', 'n2', 'n3'].map((node) => file(`logs/${node}.log`)).join('');
    await until('a promotion', () => logs().includes('received promote request'));
    // Each line of PostgreSQL's log has the pid of its process.
    const pids = [...new Set([...logs().matchAll(/ \[(\d+)\] /g)].map(([, pid]) => pid))];
    const work = pids.flatMap((pid) => /\0-D\0(.*?)\/n\d\/data\//.exec(read(`/proc/${pid}/cmdline`))?.[1] ?? [])[0] ?? '';
    const segments = () =>
      read('/proc/sysvipc/shm')
        .split('\n')
        .filter((line) => pids.includes(line.trim().split(/\s+/)[4]));
    expect([existsSync(work), segments().length > 0]).toEqual([true, true]);
    child.kill(signal);
    await ended;
    await untilGone('the work folder', () => !existsSync(work));
    expect(segments(), LEAK).toEqual([]);
    expect(read('/proc/self/mountinfo'), LEAK).not.toContain(work.replaceAll(' ', '\\040'));
    expect(
      pids.filter((pid) => read(`/proc/${pid}/cmdline`).includes('postgres')),
      LEAK,
    ).toEqual([]);
  });
});
