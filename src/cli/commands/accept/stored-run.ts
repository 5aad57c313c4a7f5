/** What a stored command has run, which takes a look at the files that it names. */
import { join, relative } from 'node:path';
import type { RunSummary } from '../../../core/index.ts';
import { parseCommand, pathOf, type StoredCommand } from '../../../report/index.ts';
import { runFiles } from '../../../store/index.ts';
import { namesPlans } from '../../../suite/index.ts';

/** `replay` takes no `--known`, so its place is taken by a run of the stored plan. */
export function commandOfRun({ reproduce, dir }: RunSummary): StoredCommand {
  const command = parseCommand(reproduce);
  return command[0] === 'replay' && dir !== undefined ? ['run', relative('', join(dir, runFiles.plan))] : command;
}

/** The suite as the command names it. Undefined if it runs the built-in suite, stored plans, or no suite at all. */
export function suiteOf(command: StoredCommand): string | undefined {
  const path = pathOf(command);
  return path === undefined || namesPlans(path) ? undefined : path;
}
