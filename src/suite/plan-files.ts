/** Finds the stored plans that a command line or a suite names, as files or as folders. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { messageOf, orUndefined } from '../core/index.ts';
import { isPlanFile } from './input-file.ts';
import type { Problem } from './problems.ts';

/** Whether a path on the command line stands for plans, and not for a suite. */
export function namesPlans(path: string): boolean {
  return isPlanFile(path) || isFolder(path);
}

/** The plans at these paths, which are relative to `folder`. A path without plans is added to `problems`, because running nothing must not pass. */
export function findPlanFiles(paths: readonly string[], folder: string, problems: Problem[]): string[] {
  return paths.flatMap((given, i) => {
    const path = isAbsolute(given) ? given : join(folder, given);
    const refuse = (why: string): string[] => {
      problems.push({
        code: 'no-plans',
        path: ['plans', i],
        message: `expected a plan (.json) or a folder of plans, got "${given}", ${why}`,
      });
      return [];
    };
    if (!existsSync(path)) return refuse('which does not exist');
    if (!namesPlans(path)) return refuse('which is neither');
    try {
      const files = plansAt(path);
      return files.length > 0 ? files : refuse('which has none');
    } catch (error) {
      return refuse(`which cannot be read: ${messageOf(error)}`);
    }
  });
}

/** The folder of a run or of a bundle has one plan beside other JSON files. */
function plansAt(path: string): string[] {
  if (!isFolder(path)) return isPlanFile(path) ? [path] : [];
  const names = readdirSync(path).filter((name) => !name.startsWith('.'));
  if (names.includes('plan.json') && ['history.jsonl', 'notes.jsonl'].some((name) => names.includes(name)))
    return [join(path, 'plan.json')];
  return names.sort().flatMap((name) => plansAt(join(path, name)));
}

function isFolder(path: string): boolean {
  return orUndefined(() => statSync(path).isDirectory()) === true;
}
