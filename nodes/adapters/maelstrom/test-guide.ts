/** The commands and examples of docs/guides/maelstrom.md. Those on real processes and the simulated ones are tested in a file each. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { makeFolder, patternOf, runBuilt, runCli } from '../../../test/e2e/support/test-cli.ts';

export const page: string = readFileSync(new URL('../../../docs/guides/maelstrom.md', import.meta.url), 'utf8');

export const steps = [...page.matchAll(/```console\n\$ npx faultline (.+)\n([^`]+)```/g)].map(([, command = '', shown = '']) => ({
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
  cpSync(new URL('../../../docs/examples/maelstrom', import.meta.url), join(folder.path, 'maelstrom'), { recursive: true });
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
