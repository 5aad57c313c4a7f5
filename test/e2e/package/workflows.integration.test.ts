import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { makeFolder, runCli } from '../support/cli.ts';
import { turnOnBaseline } from '../support/init.ts';
import { repository } from '../support/own-project.ts';

describe.skipIf(!hasProgram('actionlint'))('actionlint accepts', () => {
  it.each(readdirSync(join(repository, '.github/workflows')))('our own workflow %s', (name) => {
    expectValid(readFileSync(join(repository, '.github/workflows', name), 'utf8'));
  });

  it.each(['init', 'init --own --speaks http'])('the workflow of `%s`', async (command) => {
    const folder = makeFolder();
    onTestFinished(folder.remove);
    await runCli(folder.path, ...command.split(' '));
    expectValid(readFileSync(join(folder.path, '.github/workflows/faultline.yml'), 'utf8'));
  });

  it('the workflow of `init --own` with its steps for a baseline', async () => {
    const folder = makeFolder();
    onTestFinished(folder.remove);
    await runCli(folder.path, 'init', '--own', '--speaks', 'http');
    turnOnBaseline(folder.path);
    const workflow = readFileSync(join(folder.path, '.github/workflows/faultline.yml'), 'utf8');
    expect(workflow).toMatch(/^ +uses: actions\/cache@/m);
    expectValid(workflow);
  });

  const walkthroughs = readdirSync(join(repository, 'docs/walkthroughs')).map((name) => `walkthroughs/${name}`);
  it.each(['guides/ci.md', ...walkthroughs])('the workflows of %s', (page) => {
    const blocks = [...readFileSync(join(repository, 'docs', page), 'utf8').matchAll(/^```yaml.*\n([\s\S]*?)^```/gm)];
    const workflows = blocks.map(([, text = '']) => text).filter((text) => /^jobs:/m.test(text));
    expect(workflows).not.toEqual([]);
    for (const workflow of workflows) expectValid(workflow);
  });
});

it.each(['action.yml', 'docs/guides/ci.md', 'src/cli/commands/init/templates/workflow.yml'])('%s uploads nothing unmasked', (file) => {
  const text = readFileSync(join(repository, file), 'utf8');
  for (const folder of ['work', 'zeroed', 'unmasked']) expect(text).toMatch(new RegExp(`^ +!.*/\\*/\\*\\*/${folder}$`, 'm'));
});

function expectValid(workflow: string): void {
  const { status, stdout, stderr } = spawnSync('actionlint', ['-'], { input: workflow, encoding: 'utf8' });
  expect([status, stdout], stderr).toEqual([0, '']);
}
