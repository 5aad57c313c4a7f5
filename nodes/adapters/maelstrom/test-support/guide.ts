/** The commands and examples of docs/guides/maelstrom.md. Those on real processes and the simulated ones are tested in a file each. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { makeFolder, patternOf, runBuilt, runCli } from '../../../../test/e2e/support/cli.ts';

export const page: string = readFileSync(new URL('../../../../docs/guides/maelstrom.md', import.meta.url), 'utf8');

const stepsOfPage = [...page.matchAll(/```console\n\$ npx faultline (.+)\n([^`]+)```/g)].map(([, command = '', shown = '']) => ({
  command,
  shown,
}));

/** Runs of the examples that the page does not show. The first has the limits of the Gossip Glomers challenge 3d. */
const furtherSteps = [
  {
    command:
      'maelstrom test -w broadcast --bin maelstrom/broadcast.mjs --node-count 25 --time-limit 20 --rate 100 --latency 100 --max serverMessagesPerOp=30 --max stableLatencyMedianMs=400 --max stableLatencyMaxMs=600 --world simulated --seed 1',
    shown: 'PASS  ...\n...\nEverything looks good!\n',
  },
  {
    command:
      'maelstrom test -w lin-kv --bin maelstrom/lin-kv.mjs --concurrency 2n --rate 30 --time-limit 60 --nemesis partition,partition-one-way,pause,drop,duplicate,reorder --world simulated --seed 1',
    shown: 'PASS  Linearizable under ...\n...\nEverything looks good!\n',
  },
  {
    command:
      'maelstrom test -w lin-kv --bin maelstrom/lin-kv.mjs --node-count 3 --rate 30 --time-limit 20 --nemesis power-cut-all --world simulated --seed 1',
    shown: 'VIOLATION  Stale read or lost write: ... missed an acknowledged write, after all 3 nodes lost power\n...\nAnalysis invalid!\n',
  },
];

export const steps = [...stepsOfPage, ...furtherSteps].map(({ command, shown }) => ({
  command,
  shown,
  isReal: command.startsWith('maelstrom test') && !command.includes('--world simulated'),
}));

/** Only programs for Node can be simulated. */
export const examples = [...page.matchAll(/^\| `(\S+)` \| \[(\S+)\]\S+ \| \[(\S+)\]\S+ \| `(.+)` \|$/gm)]
  .flatMap(([, workload = '', correct = '', wrong = '', options = '']) => [
    { workload, options, file: correct, outcome: 'pass' },
    { workload, options, file: wrong, outcome: 'violation' },
  ])
  .map((example) => ({ ...example, isReal: example.file.endsWith('.py') }));

/** A folder with the files that the page names. */
export function makeGuideFolder(): ReturnType<typeof makeFolder> {
  const folder = makeFolder();
  cpSync(new URL('../../../../docs/examples/maelstrom', import.meta.url), join(folder.path, 'maelstrom'), { recursive: true });
  writeFileSync(join(folder.path, 'gossip.yaml'), /```yaml\n([^`]+)```/.exec(page)?.[1] ?? '');
  return folder;
}

export async function expectStep(cwd: string, { command, shown }: (typeof steps)[number]): Promise<void> {
  const { code, stdout, stderr } = await run(cwd, command);
  expect(stdout.trimStart(), stderr).toMatch(patternOf(shown));
  expect(code).toBe(shown.includes('VIOLATION') ? 1 : 0);
}

export async function expectExample(cwd: string, { workload, options, file, outcome, isReal }: (typeof examples)[number]): Promise<void> {
  const command = `maelstrom test -w ${workload} --bin maelstrom/${file} ${options} --rate 100 --time-limit 5 --seed 1 --reporter json`;
  const { stdout, stderr } = await run(cwd, isReal ? command : `${command} --world simulated`);
  const [summary] = JSON.parse(stdout).runs;
  expect(summary.outcome, stderr).toBe(outcome);
  // The first checker is that of the workload.
  expect(Object.values(summary.checkers)[0]).toMatchObject({ verdict: outcome === 'pass' ? 'valid' : 'invalid' });
}

/** Real processes need the built program. */
function run(cwd: string, command: string) {
  return (command.includes('--world simulated') ? runCli : runBuilt)(cwd, ...command.split(' '));
}
