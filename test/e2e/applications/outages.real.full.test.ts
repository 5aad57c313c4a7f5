import { expect, it } from 'vitest';
import { reportMissing } from '../../../nodes/test-support/programs.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { runBuilt } from '../support/cli.ts';
import { copierProject } from './support/copier.ts';

const { path, system, suite } = copierProject();
const cli = (...words: string[]) => runBuilt(path, ...words);
const possible = canUseNamespaces();
if (possible !== true) reportMissing(`the world namespaces (${possible})`);

const blackhole = { timeLimit: '3s', nemesis: { schedule: [{ kind: 'blackhole', between: ['copier', 'source'], at: '1s', for: '1s' }] } };

it.runIf(possible === true)('finds a subscriber that never notices a silent connection', async () => {
  const { code, stdout, stderr } = await cli('run', suite(system({ subscribes: true }), blackhole), '--world', 'namespaces');
  expect(code, stdout + stderr).toBe(1);
  expect(stdout).toMatch(/during a blackhole between/);
});

it.runIf(possible === true)('passes a subscriber that relies on TCP keepalive alone', async () => {
  const file = system({ subscribes: true, keepAlive: true });
  const { code, stdout, stderr } = await cli('run', '--system', file, '--nemesis', 'blackhole', '--world', 'namespaces', '--rate', '20');
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).not.toMatch(/not tested.*blackholes/);
});

it('starts a process again that exits without its dependency', async () => {
  const file = system({ atStart: 'exit', awayMs: 4000, whenAway: 'exit' });
  const { code, stdout, stderr } = await cli('run', '--system', file, '--rate', '20', '--seed', '1');
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toMatch(/copier-1 exited .* started again/);
  expect(stdout).toMatch(/outages of 30 s, also while idle, use --time-limit 2m/);
});

it('finds a reader that takes each chunk for whole lines', async () => {
  const schedule = [{ kind: 'fragment', from: 'source', to: 'copier', at: '0s', for: '6s' }];
  const { code, stdout } = await cli('run', suite(system({ trustsChunks: true }), { timeLimit: '7s', nemesis: { schedule } }));
  expect(code, stdout).toBe(1);
  expect(stdout).toMatch(/during a split of messages/);
});
