import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { reportMissing } from '../../../nodes/test-support/programs.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { runBuilt } from '../support/cli.ts';
import { copierProject } from './support/copier.ts';

const { path, system, suite } = copierProject();
const cli = (...words: string[]) => runBuilt(path, ...words);
const possible = canUseNamespaces();
if (possible !== true) reportMissing(`the world namespaces (${possible})`);

/** The subscriber would fail a truncated reply. And the command must work although these faults have no blackhole. */
const onlyKills = { nemesis: { faults: ['kill'], scenarios: true } };

/** The arguments of the command that a simulated pass prints for silent connections. */
async function printedArguments(...words: string[]): Promise<string[]> {
  const { code, stdout, stderr } = await cli('run', ...words, '--world', 'simulated');
  expect(code, stdout + stderr).toBe(0);
  return /silent-connections\. On Linux: npx faultline (.*)/.exec(stdout)?.[1]?.split(' ') ?? [];
}

describe.runIf(possible === true)('the command that a pass prints for silent connections', () => {
  it('finds a service without a timeout', async () => {
    const file = suite(system({ subscribes: true }), onlyKills);
    const { code, stdout, stderr } = await cli(...(await printedArguments(file, '--seed', '1')));
    expect(code, stdout + stderr).toBe(1);
    expect(stdout).toMatch(/during a blackhole/);
  });

  it('passes a service with a timeout, from a suite and from its plan', async () => {
    const file = suite(system({ subscribes: true, timeoutMs: 1000 }), onlyKills);
    const ofSuite = await printedArguments(file, '--seed', '1');
    const ofPlan = await printedArguments('results/latest/plan.json');
    for (const words of [ofPlan, ofSuite]) {
      const { code, stdout, stderr } = await cli(...words);
      expect(code, stdout + stderr).toBe(0);
      const { faults } = JSON.parse(readFileSync(join(path, 'results/latest/verdict.json'), 'utf8'));
      expect(faults).toContainEqual(expect.objectContaining({ kind: 'blackhole', state: 'in-force' }));
    }
  });
});
