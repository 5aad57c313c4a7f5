/** Without `--verbose`, a result uses none of the words that only the source explains. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { makeFolder, runCli } from '../support/cli.ts';

const INTERNAL_WORD = /\b(?:goals?|statistics|strategy|level \d|merged|places?)\b|[a-z] > [a-z]/gi;
/** An id either stands in parentheses after its story, or has its kind in them. */
const BARE_FAULT_ID = /(?<!\((?:f\d+, )*)\bf\d+\b(?! \()/g;

const folder = makeFolder();
afterAll(() => folder.remove());
const gated = { name: 'gated', defaults: { system: 'raft', workload: 'kv' }, gate: { p99: '1ms', minOk: 10 } };
writeFileSync(join(folder.path, 'gated.yaml'), JSON.stringify(gated));

it.each([
  ['run --world simulated --seed 1', 0],
  ['run --world simulated --seeds 1..2 --scenario deposed-leader', 0],
  ['run gated.yaml --world simulated --seed 1 --time-limit 5s', 1],
  ['run --world simulated --seed 2 --bug follower-commits-too-much --stop-on-violation', 1],
  ['run --world simulated --seed 2 --bug refusal-counted-as-match --stop-on-violation', 1],
  ['run --world simulated --seeds 1..2 --bug stale-read --scenario deposed-leader', 1],
  ['sim --seeds 1..3', 0],
  ['sim --seeds 1..20 --bug stale-read', 1],
])('%s', async (command, expectedCode) => {
  const { code, stdout, stderr } = await runCli(folder.path, ...command.split(' '));
  expect(code, stderr).toBe(expectedCode);
  expect(`${stderr}${stdout}`.match(INTERNAL_WORD)).toBeNull();
  expect(`${stderr}${stdout}`.match(BARE_FAULT_ID), stdout).toBeNull();
});
