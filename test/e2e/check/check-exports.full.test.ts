import { afterAll, expect, it } from 'vitest';
import { workloads } from '../../../workloads/index.ts';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());
const cli = (command: string) => runCli(folder.path, ...command.split(' '));

it.each<readonly [string, string, number]>([
  ...[...workloads.values()].flatMap(({ name, model }) => (typeof model === 'string' ? [[`--workload ${name}`, model, 0] as const] : [])),
  ['--system two-phase-commit --workload transfers', 'bank', 0],
  ['--system ricart-agrawala --workload single-lock', 'mutex', 0],
  ['--workload kv --bug stale-read', 'kv', 1],
  ['--workload txn --bug stale-read --seed 2', 'multi-register', 1],
])('the exports of a run with %s have its verdict', async (flags, model, code) => {
  expect((await cli(`run --explore swarm --world simulated --seed 1 ${flags}`)).code).toBe(code);
  for (const format of ['csv', 'jepsen-edn']) await cli(`report latest --export ${format} --output ${format}`);
  const checked = await cli(`check results/latest/history.jsonl csv jepsen-edn --model ${model} --reporter json`);
  expect(checked.code, checked.stderr).toBe(code);
  const { histories } = JSON.parse(checked.stdout) as { histories: Record<string, unknown>[] };
  const [own, ...exported] = histories.map(({ verdict, operations, partitions }) => ({ verdict, operations, partitions }));
  expect(exported).toEqual([own, own]);
  await cli('report latest --export csv --from 1s --output window');
  expect(await cli(`check window --model ${model}`)).toMatchObject({ code: 254, stderr: expect.stringContaining('time window') });
});
