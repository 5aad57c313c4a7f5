import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { copierProject } from './support/copier.ts';

const { path, system, suite, cli } = copierProject();
const latest = (file: string) => readFileSync(join(path, 'results/latest', file), 'utf8');

it('carries out a written schedule with each fault of the scenarios, and starts again a service that gives up', async () => {
  const schedule = [
    { kind: 'fragment', from: 'source', to: 'copier', at: '0s', for: '1s' },
    { kind: 'reset', between: ['source', 'copier'], loses: 'reply', keeps: 0.5, at: '1s', for: '500ms' },
    { kind: 'hold', from: 'copier', to: 'source', distinct: true, at: '2s', for: '300ms' },
    { kind: 'pause-load', target: 'source', at: '3s', for: '4s' },
    { kind: 'kill', target: 'source', at: '4s', for: '2s' },
    { kind: 'kill', target: 'copier', ignoresNeeds: true, at: '4100ms', for: '100ms' },
  ];
  const file = suite(system({ atStart: 'exit' }), { timeLimit: '8s', nemesis: { schedule } });
  const { code, stdout, stderr } = await cli('run', file, '--world', 'simulated', '--seed', '1');
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toContain('under 6 faults\n');
  expect(stdout).toMatch(/copier-1 exited with code 1, .* after f5 \(kill\) .* started again/);

  const [, paused, resumed] = latest('history.jsonl').split('"id":"f4"');
  expect(paused).not.toContain('"invoke"');
  expect(resumed?.split('"heal"')[0]).toContain('"invoke"');
});

describe('a service whose dependency stays away', () => {
  const away = (ms: number, ...more: object[]) => ({
    timeLimit: `${ms + 2000}ms`,
    nemesis: { schedule: [{ kind: 'kill', target: 'source', at: '1s', for: `${ms}ms` }, ...more] },
  });
  const startedMeanwhile = away(3000, { kind: 'kill', target: 'copier', ignoresNeeds: true, at: '1100ms', for: '100ms' });
  const exits = { awayMs: 2000, whenAway: 'exit' };
  const throws = { awayMs: 2000, whenAway: 'throw' };
  const excused = /copier-1 exited with code 1, .* took a dependency away .* started again, .* `logPatterns`/;
  it.each([
    ['may log the error, and exit', exits, {}, away(3000), 0, excused],
    ['may not die of it', throws, {}, away(3000), 1, /A node crashed.*uncaught error .* after f1 \(kill\).*`restart: on-failure`/s],
    [
      'is not blamed for an error that it has logged before',
      { ...throws, throwsText: true },
      {},
      away(3000),
      1,
      /exited with code 1: 'away'/,
    ],
    ['may die of it with `restart`', throws, { restart: 'on-failure' }, away(3000), 0, excused],
    ['may die of it in its start', { atStart: 'throw' }, {}, startedMeanwhile, 0, excused],
    ['may not stay stuck after such a start', { atStart: 'stop' }, {}, startedMeanwhile, 1, /had no effect/],
    ['may not exit at once', { ...exits, awayMs: 0 }, {}, away(3000), 1, /A node crashed/],
    ['may not exit with a line that is declared fatal', exits, { logPatterns: ['is away'] }, away(3000), 1, /reported a fatal error/],
    ['may back off', { backoff: 2 }, {}, away(55_000), 0, /PASS/],
    ['may not back off for good', { awayMs: 30_000, whenAway: 'stop' }, {}, away(55_000), 1, /had no effect/],
  ])('%s', async (_, quirks, fields, keys, code, output) => {
    const result = await cli('run', suite(system(quirks, fields), keys), '--world', 'simulated', '--seed', '1');
    expect(result.stdout + result.stderr).toMatch(output);
    expect(result.code, result.stdout).toBe(code);
  });
});

it.each(['local', 'simulated'])('refuses a blackhole in the world %s with the reason', async (world) => {
  const { code, stderr } = await cli('run', '--system', system({}), '--nemesis', 'blackhole', '--world', world);
  expect(stderr).toMatch(/drops packets.*--world namespaces/s);
  expect(code).toBe(254);
});

describe('silent connections', () => {
  const options = '--scenario silent-connections --world namespaces';

  it('are named with their command by a default pass, in the terminal, the summary and the verdict', async () => {
    const file = system({});
    const words = ['--system', file, '--rate', '5', '--world', 'simulated', '--seed', '1', '--reporter', 'text,markdown=summary.md'];
    const { code, stdout, stderr } = await cli('run', ...words);
    expect(code, stdout + stderr).toBe(0);
    for (const output of [stdout, readFileSync(join(path, 'summary.md'), 'utf8'), latest('verdict.json')]) {
      expect(output).toContain('the scenario silent-connections');
      expect(output).toContain(`npx faultline run --system ${file} --rate 5 --seed 1 ${options}`);
    }
  });

  it('name the world that they need', async () => {
    const { code, stdout } = await cli('run', '--system', system({}), '--scenario', 'silent-connections', '--world', 'simulated');
    expect(stdout).toContain(`try         Use ${options}`);
    expect(code).toBe(2);
  });
});

it.each(['blackhole', 'fragment', 'pause-load'])('refuses a module that has a fault named %s', async (kind) => {
  const faults = { [kind]: { description: 'lists the ids', begin: { method: 'GET', path: '/ids' } } };
  const described = { ...JSON.parse(readFileSync(join(path, system({})), 'utf8')), faults };
  const module = `import { defineSystem } from 'faultline/system';\nexport default defineSystem(${JSON.stringify(described)});`;
  writeFileSync(join(path, `${kind}.mjs`), module);
  const { code, stderr } = await cli('run', '--system', `./${kind}.mjs`, '--world', 'simulated');
  expect([code, stderr]).toEqual([254, expect.stringContaining(`fault "${kind}"`)]);
});
