import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { makeFolder, runCliWith } from '../support/cli.ts';
import { writeSuite } from '../support/suites.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

// A job that measured its own baseline would compare nothing, and pass.
it('a missing baseline is refused in CI, and measured elsewhere', async () => {
  const suite = writeSuite(folder.path, 'gated', ['{ name: kv, seeds: 1, gate: { baseline: baseline.json } }']);
  const runWith = async (CI: string) => {
    const { code } = await runCliWith({ CI }, folder.path, 'run', suite, '--world', 'simulated');
    return { code, isMeasured: existsSync(join(folder.path, 'baseline.json')) };
  };
  expect(await runWith('true')).toEqual({ code: 254, isMeasured: false });
  expect(await runWith('')).toEqual({ code: 0, isMeasured: true });
});
