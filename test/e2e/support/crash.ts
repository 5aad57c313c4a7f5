import type { CrashFinding } from '../../../src/api/index.ts';
import { runBuilt } from './cli.ts';

/** Runs `faultline crash` with a budget that is never reached. `rules` has the rule and the kind of crash of each finding. */
export async function search(cwd: string, ...args: string[]) {
  const { code, stdout, stderr } = await runBuilt(cwd, 'crash', '--budget', '9m', '--reporter', 'json', ...args);
  const { runs, error } = JSON.parse(stdout);
  const result = runs[0]?.crash;
  return { code, stderr, error, run: runs[0], ...result, rules: result?.findings.map(({ rule, kind }: CrashFinding) => `${rule} ${kind}`) };
}
