import { drawPlan, type ExploreStrategy } from '../../../../src/campaign/index.ts';
import { subjectWithoutPlans } from '../../../../src/cli/options/subject.ts';
import { simulateRun } from '../../../../src/run/index.ts';

/** The default run of the reference Raft, with these planted bugs. */
export async function planDefaultRun(bug: string[], seed: number, strategy: ExploreStrategy = 'random') {
  const { entries, systems } = await subjectWithoutPlans(undefined, { bug }, 'simulated');
  const [expansion] = entries.map((entry) => drawPlan(entry, seed, strategy, {}, systems));
  if (expansion === undefined) throw new Error('expected an entry');
  return expansion;
}

export async function simulate(...args: Parameters<typeof planDefaultRun>) {
  return simulateRun({ expansion: await planDefaultRun(...args), reproduce: () => '' });
}
