/** Follows a page that teaches, as a reader does. After a change of output, `FAULTLINE_WRITE_OUTPUT=1` writes the new one into them. */
import { execSync, spawnSync } from 'node:child_process';
import { cpSync, readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { outsideOfCi, runCli } from '../../support/cli.ts';
import { makeInstalledProject, makeProject, repository } from '../../support/own-project.ts';
import { type CommandStep, excerpt, save, stepsOf, withoutNumbers } from './pages.ts';

const exitCodes: Readonly<Record<string, number>> = { PASS: 0, VIOLATION: 1, INCONCLUSIVE: 2, BROKEN: 255, invalid: 1 };
const isWriting = process.env['FAULTLINE_WRITE_OUTPUT'] === '1';

/**
 * A course must show both a pass and a violation. `isPacked`: a shell runs each command as written, in an install of the packed file.
 * `released`: the page's text in a release. Its commands must keep their outcomes and exit codes, but may print other sentences.
 */
export async function followPage(name: string, { isCourse = false, isPacked = false, released = '' } = {}): Promise<void> {
  const page = released || readFileSync(join(repository, name), 'utf8');
  const steps = stepsOf(page);
  const verdicts = steps.flatMap((step) => (step.kind === 'command' && step.shown !== undefined ? [verdictOf(step.shown.text)] : []));
  expect(verdicts).not.toEqual([]);
  if (isCourse) expect(verdicts).toEqual(expect.arrayContaining(['PASS', 'VIOLATION']));

  const project = isPacked ? makeInstalledProject() : makeProject();
  onTestFinished(project.remove);
  let folder = join(project.path, 'reader');
  cpSync(join(repository, 'docs/lessons'), join(folder, 'docs/lessons'), { recursive: true });
  symlinkSync('../node_modules', join(folder, 'node_modules'));
  let written = page;
  for (const step of steps) {
    if (step.kind !== 'command') {
      // A process compiles each path only once, so a changed program needs a new one.
      if (step.kind === 'change') folder = moved(folder);
      save(folder, step);
    } else if (step.shown === undefined) {
      // Without an install, npx would ask the registry for the command.
      if (isPacked || !step.command.startsWith('npx faultline')) execSync(step.command, { cwd: folder });
      else expect(await runCli(folder, ...argumentsOf(step))).toMatchObject({ code: 0 });
    } else {
      const { text, offset, isReal } = step.shown;
      const { code, stdout, stderr } = isPacked ? runInShell(folder, step) : await runCli(folder, ...argumentsOf(step));
      const verdict = verdictOf(text);
      expect([verdictOf(stdout), code], `${step.command}\n${stdout}${stderr}`).toEqual([verdict, exitCodes[verdict] ?? 0]);
      if (released !== '') continue;
      const printed = excerpt(stdout, text);
      const stablePart = isReal ? headlineOf : withoutNumbers;
      if ((isReal && !isPacked) || stablePart(printed) === stablePart(text)) continue;
      if (!isWriting) expect(printed, `${step.command}: FAULTLINE_WRITE_OUTPUT=1 updates the page`).toBe(text);
      written = written.slice(0, offset - page.length) + printed + page.slice(offset + text.length);
      writeFileSync(join(repository, name), written);
    }
  }
}

function runInShell(cwd: string, { command }: CommandStep): { code: number | null; stdout: string; stderr: string } {
  const { status, stdout, stderr } = spawnSync(command, { cwd, shell: true, encoding: 'utf8', env: { ...process.env, ...outsideOfCi } });
  return { code: status, stdout, stderr };
}

function moved(folder: string): string {
  renameSync(folder, `${folder}_`);
  return `${folder}_`;
}

/** The last outcome, because a campaign prints its own after those of its runs. Without any, the first word. */
function verdictOf(text: string): string {
  return text.match(/^(?:PASS|VIOLATION|INCONCLUSIVE|BROKEN)/gm)?.at(-1) ?? /[A-Za-z]+/.exec(text)?.[0] ?? '';
}

/** Of a run on real processes, only the last headline repeats, and not the counts at its end. */
function headlineOf(text: string): string {
  const headline = text.match(/^(?:PASS|VIOLATION|INCONCLUSIVE|BROKEN).*/gm)?.at(-1) ?? '';
  return withoutNumbers(headline.replace(/(?<=does not hold).*/, ''));
}

/** No result may depend on the load of the machine. So `shrink` gets ample time, and a run on real processes is simulated. */
function argumentsOf({ command, shown }: CommandStep): string[] {
  const words = command.split(' ').slice('npx faultline'.split(' ').length);
  if (words[0] === 'shrink') return [...words, '--budget', '20m'];
  return shown?.isReal === true ? [...words, '--world', 'simulated'] : words;
}
