import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { save, stepsOf } from '../package/test-pages.ts';
import { patternOf } from '../support/test-cli.ts';
import { etcdProgram, hasLab, startLab } from '../support/test-lab.ts';
import { makeInstalledProject, repository } from '../support/test-own-project.ts';
import { startInLab } from './test-attached-lab.ts';

const exitCodes: Readonly<Record<string, number>> = { no: 255, ok: 0, PASS: 0, VIOLATION: 1 };

it.skipIf(!hasLab('ssh'))('the guide leads from a running cluster to a pass and a violation', { timeout: 900_000 }, async () => {
  const { path: cwd, remove } = makeInstalledProject();
  onTestFinished(remove);
  const lab = await startLab({ transport: 'ssh', program: etcdProgram });
  onTestFinished(() => lab.stop());
  for (const node of lab.nodes) await lab.on(node, 'rm /etc/faultline-target');
  // The lab's own client stands for the reader's ~/.ssh/config.
  const [client] = lab.execOf('n1');
  mkdirSync(join(cwd, 'bin'));
  writeFileSync(join(cwd, 'bin/ssh'), `#!/bin/sh\nPATH='${process.env['PATH']}' exec '${client}' "$@"\n`, { mode: 0o755 });
  const env = { PATH: `${join(cwd, 'bin')}:${process.env['PATH']}` };

  const verdicts: string[] = [];
  for (const step of stepsOf(readFileSync(join(repository, 'docs/guides/attach.md'), 'utf8'))) {
    if (step.kind !== 'command') {
      save(cwd, step);
      continue;
    }
    const { code, stdout, stderr } = await startInLab(lab, cwd, ['sh', '-c', step.command], env).ended;
    const verdict = step.shown?.text.match(/^\w+/m)?.[0];
    expect(code, `${step.command}\n${stdout}${stderr}`).toBe(exitCodes[verdict ?? 'ok']);
    if (step.shown === undefined || verdict === undefined) continue;
    expect(stdout.trimStart()).toMatch(patternOf(step.shown.text));
    verdicts.push(verdict);
  }
  expect(verdicts).toEqual(['no', 'ok', 'PASS', 'VIOLATION']);
});
