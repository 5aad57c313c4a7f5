import { type SpawnSyncReturns, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { benchmarks } from './benchmarks.ts';
import { root } from './test-support/tiny-runs.ts';

function bench(...args: string[]): SpawnSyncReturns<string> {
  return spawnSync('npm', ['run', '--silent', 'bench', '--', ...args], { cwd: root, encoding: 'utf8' });
}

it('lists every benchmark with its file', () => {
  const { status, stdout } = bench();
  expect(status).toBe(0);
  for (const [name, { file }] of Object.entries(benchmarks)) {
    expect(stdout).toMatch(new RegExp(`^  ${name} .*bench/${file}`, 'm'));
    expect(existsSync(join(root, 'bench', file)), file).toBe(true);
  }
});

it('refuses an unknown name', () => {
  expect(bench('rafts')).toMatchObject({ status: 2, stderr: expect.stringContaining('got: rafts') });
});

it('passes options to the benchmark, and exits with its code', () => {
  expect(bench('checker', '--misspelt')).toMatchObject({ status: 1, stderr: expect.stringContaining('--misspelt') });
});
