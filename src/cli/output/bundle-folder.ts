/** Puts the bundle of `report --export bundle` in its place. */
import { existsSync, mkdirSync, readdirSync, renameSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { badInput, orUndefined } from '../../core/index.ts';
import { readable } from '../../report/index.ts';
import { withTemporary, writeBundle } from '../../run/index.ts';
import { temporaryBeside } from '../../store/index.ts';
import { standardOutput } from '../ending.ts';
import { orUnwritable } from './write-file.ts';

/** The folder appears only when it is complete. An earlier bundle is never replaced, because its text may have been edited. */
export async function exportBundle(runs: readonly string[], output: string | undefined): Promise<void> {
  const [dir, another] = runs;
  if (dir === undefined || another !== undefined) throw badInput('one-output', `report: expected one run for a bundle, got ${runs.length}`);
  if (output === '-') throw badInput('output-not-folder', 'report: --output: expected a folder for a bundle, got standard output');
  const target = resolve(output ?? join(dir, 'bundle'));
  if (existsSync(target) && orUndefined(() => readdirSync(target).length) !== 0)
    throw badInput(
      'output-exists',
      `report: expected a new or empty folder for the bundle, got ${target}; remove it, or name another with --output`,
    );

  const say = (text: string): void => void process.stderr.write(`faultline: ${readable(text)}\n`);
  const unfinished = temporaryBeside(target);
  await withTemporary(unfinished, () => {
    orUnwritable('export-unwritable', target, () => mkdirSync(unfinished, { recursive: true }));
    const missingFiles = writeBundle(dir, unfinished, say);
    orUnwritable('export-unwritable', target, () => renameSync(unfinished, target));
    if (missingFiles.length > 0) say(`the receiver must supply ${missingFiles.join(', ')}`);
  });
  say('secrets are recognized by their names, so read the bundle before you send it');
  standardOutput.write(`${target}\n`);
}
