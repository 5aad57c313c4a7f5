/** Plans the runs of a command without running them. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Plan } from '../../core/index.ts';
import type { RunFlags } from '../options/options.ts';
import { type PlannedCampaign, planCampaign } from '../options/plan-runs.ts';

export function planSimulated(flags: Partial<RunFlags>, ...paths: string[]): Promise<PlannedCampaign> {
  return planCampaign(paths, { bug: [], env: [], reporter: [], results: 'results', world: 'simulated', ...flags }, {});
}

export async function plansOf(flags: Partial<RunFlags>, ...paths: string[]): Promise<Plan[]> {
  const { runs } = await planSimulated(flags, ...paths);
  return runs.map(({ expansion }) => expansion.plan);
}

/** Writes the suite `s` for Raft, and returns its path. The first entry is on line 4. */
export function writeEntries(folder: string, ...entries: string[]): string {
  const file = join(folder, 's.yaml');
  const lines = ['name: s', 'defaults: { system: raft, workload: kv }', 'entries:', ...entries.map((entry) => `  - { ${entry} }`)];
  writeFileSync(file, lines.join('\n'));
  return file;
}
