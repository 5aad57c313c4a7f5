import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { save, stepsOf } from '../package/support/pages.ts';
import { patternOf } from '../support/cli.ts';
import { makeInstalledProject, repository } from '../support/own-project.ts';
import { hasEngineLab, startEngineLab } from './support/engine-lab.ts';

const exitCodes: Readonly<Record<string, number>> = { no: 255, ok: 0, PASS: 0, VIOLATION: 1 };

it.skipIf(!hasEngineLab())('the guide leads from a running cluster to a pass and a violation', { timeout: 900_000 }, async () => {
  const { path: cwd, remove } = makeInstalledProject();
  onTestFinished(remove);
  const lab = await startEngineLab(cwd);
  onTestFinished(() => lab.stop());
  await lab.deployEtcd(() => ({ labels: {} }));

  const verdicts: string[] = [];
  for (const step of stepsOf(readFileSync(join(repository, 'docs/guides/attach.md'), 'utf8'))) {
    if (step.kind !== 'command') {
      save(cwd, step);
      continue;
    }
    const { code, stdout, stderr } = await lab.run(step.command);
    const verdict = step.shown?.text.match(/^\w+/m)?.[0];
    expect(code, `${step.command}\n${stdout}${stderr}`).toBe(exitCodes[verdict ?? 'ok']);
    if (step.shown === undefined || verdict === undefined) continue;
    expect(stdout.trimStart()).toMatch(patternOf(step.shown.text));
    verdicts.push(verdict);
  }
  expect(verdicts).toEqual(['no', 'ok', 'PASS', 'VIOLATION']);
});
