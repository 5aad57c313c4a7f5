/** The pages and examples of the last release's manual keep their outcomes. The quick ones are in releases.manual.integration.test.ts. */
import { delimiter, dirname } from 'node:path';
import { describe, expect, it } from 'vitest';
import { debianPython, hasProgram } from '../../../nodes/test-support/programs.ts';
import { startCli } from '../support/cli.ts';
import { followPage } from './support/follow-page.ts';
import { at, built, lastRelease, pathsOf, readFixture, useRelease } from './support/releases.ts';

const pages = pathsOf(lastRelease, /^pages\/(?!histories)/);

// One test makes all runs of a page, so it gets more than the usual bound for a hang.
it.each(pages)('%s keeps its outcomes', { timeout: 1_800_000 }, (page) => followPage(page, { released: readFixture(lastRelease, page) }));

describe('the examples', () => {
  useRelease(lastRelease);

  const maelstrom = 'maelstrom test --world simulated --seed 1';
  const linKv = `${maelstrom} -w lin-kv --concurrency 2n --rate 30 --time-limit 20 --nemesis partition`;

  it.each([
    ['run init/http/faultline/suite.yaml --world simulated --seed 1', 0],
    ['run --system ./init/app/faultline/shop.yaml --world simulated --seed 1', 0],
    ['run examples/own-system/queue/suite.yaml', 0],
    [
      'sim --system ./examples/own-system/protocol/system.mjs --nemesis kill,power-cut,pause --seeds 1..200 --bug early-answers --jobs 1',
      1,
    ],
    [`${maelstrom} -w echo --bin examples/maelstrom/echo.mjs --node-count 1 --time-limit 3`, 0],
    [`${maelstrom} -w echo --bin examples/maelstrom/echo-wrong.mjs --node-count 1 --time-limit 3`, 1],
    [`${linKv} --bin examples/maelstrom/lin-kv.mjs`, 0],
    [`${linKv} --bin examples/maelstrom/lin-kv-wrong.mjs`, 1],
  ])('faultline %s', async (command, code) => {
    expect(await built(...command.split(' '))).toMatchObject({ code });
  });

  it.skipIf(!hasProgram('psql'))('the system with PostgreSQL runs, and its bug is found', async () => {
    const options = ['--nemesis', 'none', '--time-limit', '2s', '--rate', '0'];
    expect(await built('run', '--system', './examples/application/booking.yaml', ...options)).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('"no double booking" does not hold'),
    });
  });

  it.skipIf(!hasProgram('redis-server') || !hasProgram(debianPython, ['-c', 'import redis']))('the client program runs', async () => {
    const env = { PATH: dirname(debianPython) + delimiter + process.env['PATH'] };
    const args = ['run', '--system', './examples/program-client/redis/system.mjs', '--nemesis', 'none', '--time-limit', '2s'];
    expect(await startCli(at(), args, env).ended).toMatchObject({ code: 0 });
  });
});
