import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { formsToWrite, secretNames, tokens, waysToWrite } from '../../../src/secrets/test-support/plants.ts';
import { latestRun, runCli } from '../support/cli.ts';
import { contentOf, makeProject, ordinary, planted, run, serverOf, upload } from '../support/leaky-shop.ts';

const secret = tokens.map((token) => token.replace('zq7', 'zq7plant'));
const plantings = fc.record({
  lines: fc.tuple(
    ...waysToWrite.map((write) => fc.tuple(secretNames, secret).map(([name, value]) => write(name, value))),
    ...formsToWrite.map((write) => secret.map(write)),
  ),
  password: secret,
});

const reporters = 'text,github,json=results/r.json,junit=results/r.xml,markdown=results/r.md,html=results/r.html';

it.each(['local', 'simulated'])('no output or uploaded file of a run in the world %s has a planted secret', async (world) => {
  const check = async ({ lines, password }: { lines: string[]; password: string }): Promise<void> => {
    const cwd = makeProject(serverOf(lines, password, 10));
    const ran = await runCli(cwd, ...run, '--world', world, '--time-limit', '1s', '--reporter', reporters);
    expect(ran).toMatchObject({ code: 1, stdout: expect.stringContaining('cannot connect to postgres://app:REDACTED@db/shop') });
    expect(`${ran.stdout}${ran.stderr}`.match(planted)).toBeNull();
    expect(contentOf(await upload(cwd)).match(planted)).toBeNull();
    expect(readFileSync(join(latestRun(cwd), 'logs/api-1.log'), 'utf8')).toContain(ordinary);
  };
  await fc.assert(fc.asyncProperty(fc.noBias(plantings), check), { numRuns: 1, endOnFailure: true });
});
