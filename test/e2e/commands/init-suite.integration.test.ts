/** The suite of `init` is a project's gate, so it must test what a default run tests. `bench detection` compares them on all bugs. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { makeFolder, runCli } from '../support/test-cli.ts';

const folder = makeFolder();
beforeAll(() => runCli(folder.path, 'init', 'store', '--only', 'suite'));
afterAll(() => folder.remove());

const runFaults = (...args: string[]) =>
  runCli(folder.path, 'run', 'store/faultline.yaml', '--grep', 'faults', '--world', 'simulated', '--seed', '1', ...args);

it('passes with correct nodes, and gives no advice about a module that the project lacks', async () => {
  expect(await runFaults()).toMatchObject({ code: 0, stdout: expect.not.stringContaining('durable') });
});

it('finds a bug that needs a failover scenario', async () => {
  const result = await runFaults('--bug', 'log-not-compared');
  expect(result).toMatchObject({ code: 1, stdout: expect.stringContaining('Leader completeness violated') });
});
