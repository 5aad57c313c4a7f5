/** The suite of `init` is a project's gate, so it must test what a default run tests. `bench detection` compares them on all bugs. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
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

it('keeps its limits in `sim`, with the option that its comment names', async () => {
  const suite = readFileSync(join(folder.path, 'store/faultline.yaml'), 'utf8');
  const option = /^#.*faultline sim.*`(--.+)`/m.exec(suite)?.[1]?.split(' ') ?? [];
  const result = await runCli(folder.path, 'sim', 'store/faultline.yaml', '--grep', 'faults', '--jobs', '1', ...option);
  expect(result).toMatchObject({ code: 0, stdout: expect.stringContaining('limits hold') });
});

it('finds a bug that needs a failover scenario', async () => {
  const result = await runFaults('--bug', 'log-not-compared');
  expect(result).toMatchObject({ code: 1, stdout: expect.stringContaining('Leader completeness violated') });
});
