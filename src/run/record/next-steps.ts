/** The commands with which every output ends a violation: its scenario alone, and `shrink`. A pass has one for silent connections. */

import { join, relative } from 'node:path';
import { SILENT_OPTIONS } from '../../agenda/index.ts';
import { defined, type Finding, type Goal, type NextSteps, type Plan, type RunSummary, worldNamed } from '../../core/index.ts';
import { SILENT_GOAL_ID } from '../../nemesis/index.ts';
import { quote } from '../../report/index.ts';
import { causesFailovers, registry } from '../../scenarios/index.ts';
import { runFiles } from '../../store/index.ts';

interface Violation {
  readonly plan: Plan;
  readonly first: Finding | undefined;
  readonly dir: string | undefined;
  /** A command that tests the same system in the same way if `--scenario` is added. Default: one that runs the stored plan. */
  readonly scenarioBase: string | undefined;
}

const SCENARIO_OPTION = ' --scenario ';
/** Elections are partly chance, so a few repetitions often miss the bug. This is the longest time that a scenario gets by default. */
const LIMIT_OF_FAILOVERS = ' --time-limit 40s';

/** Undefined if there is no next step. */
export function nextStepsOf(violation: Violation): NextSteps | undefined {
  const { plan, first } = violation;
  const dir = violation.dir === undefined ? undefined : fromHere(violation.dir);
  const variables = formatEnvFlags(plan);
  const base = violation.scenarioBase ?? (dir && `${runPlanIn(dir)}${variables}`);
  const names = plan.aims?.kind !== 'sequence' ? (first?.scenarios ?? []).map(({ name }) => name) : [];
  const hasFailover = registry.some((each) => causesFailovers(each) && names.includes(each.scenario.name));
  const limit = hasFailover && base?.includes(' --time-limit ') === false ? LIMIT_OF_FAILOVERS : '';
  const scenario = names.length > 0 ? base?.concat(SCENARIO_OPTION, quote(names.join(',')), limit) : undefined;
  const canShrink = plan.isShrunk !== true && worldNamed(plan.world).startsNodes;
  const shrink = dir === undefined || !canShrink ? undefined : `${shrinkOf(dir)}${variables}`;
  return (scenario ?? shrink) === undefined ? undefined : defined({ scenario, shrink, dir });
}

/**
 * The goals, with the whole command for silent connections in place of its options. Without a
 * `scenarioBase`, as in `sim`, the command names the system's file.
 */
export function withSilentCommand(goals: readonly Goal[], plan: Plan, scenarioBase: string | undefined): Goal[] {
  const { from, name } = plan.system;
  const ofSystem = `npx faultline run --system ${quote(from ?? name)}${formatEnvFlags(plan)}`;
  const base = scenarioBase?.replace(/ --world \w+/, '') ?? ofSystem;
  // A run that is checked again has the command already.
  const lacksCommand = ({ id, advice }: Goal): boolean => id === SILENT_GOAL_ID && !advice.includes('npx faultline');
  return goals.map((goal) => (lacksCommand(goal) ? { ...goal, advice: `On Linux: ${base} ${SILENT_OPTIONS}` } : goal));
}

/** The run, with commands for the folder that it is in now. Results are often copied from the machine that made them. */
export function withCurrentNextSteps<Run extends Pick<RunSummary, 'dir' | 'nextSteps'>>(run: Run): Run {
  const before = run.nextSteps?.dir;
  if (run.dir === undefined || before === undefined) return run;
  return { ...run, nextSteps: movedTo(fromHere(run.dir), { ...run.nextSteps, dir: before }) };
}

/** The `scenarioBase` of a stored run. Undefined if it had none, or one that names its folder. */
export function storedScenarioBase({ scenario, dir = '' }: NextSteps = {}): string | undefined {
  if (scenario === undefined || scenario.startsWith(runPlanIn(dir))) return undefined;
  return scenario.slice(0, scenario.lastIndexOf(SCENARIO_OPTION));
}

function movedTo(dir: string, steps: NextSteps & { readonly dir: string }): NextSteps {
  return defined({
    scenario: steps.scenario?.replace(runPlanIn(steps.dir), () => runPlanIn(dir)),
    shrink: steps.shrink?.replace(shrinkOf(steps.dir), () => shrinkOf(dir)),
    dir,
  });
}

function formatEnvFlags({ system }: Plan): string {
  return (system.env ?? []).map((name) => ` --env ${quote(name)}`).join('');
}

function runPlanIn(dir: string): string {
  return `npx faultline run ${quote(join(dir, runFiles.plan))}`;
}

function shrinkOf(dir: string): string {
  return `npx faultline shrink ${quote(dir)}`;
}

function fromHere(dir: string): string {
  return relative('', dir) || '.';
}
