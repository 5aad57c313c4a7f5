/** The commands that `npm run bench -- detection` measures. A user would type each of them, and none selects a directed plan. */
import { join } from 'node:path';
import { type Build, faultline, refuse } from './builds.ts';
import { interrupted } from './interrupts.mjs';

export const rowNames = ['default', 'init', 'all'] as const;
export type RowName = (typeof rowNames)[number];

export interface Command {
  readonly row: RowName;
  readonly build: Build;
  /** The arguments of `run`, without the world, the seed and the bug. */
  readonly args: readonly string[];
  /** The arguments of further commands, each for the case that the one before it stopped too early. */
  readonly continuations?: readonly (readonly string[])[];
}

/** The other build gets only the default run. `init` writes its suite into `project`. */
export async function prepareCommands(
  rows: readonly RowName[],
  builds: readonly Build[],
  world: string,
  project: string,
): Promise<Command[]> {
  const commands: Command[] = [];
  for (const build of builds) {
    if (rows.includes('default')) commands.push({ row: 'default', build, args: await defaultRunArgs(build, world) });
    if (build.name === 'other') continue;
    if (rows.includes('init')) {
      await requireOutput(build, ['init', project, '--only', 'suite']);
      commands.push({ row: 'init', build, args: [join(project, 'faultline.yaml'), '--grep', 'faults'] });
    }
    if (rows.includes('all')) commands.push(allScenarios(build));
  }
  return commands;
}

/** `--bail` only saves time: the row counts what `--scenario all` finds without it. */
function allScenarios(build: Build): Command {
  const all = ['--scenario', 'all'];
  const untraced = [...all, '--checkers', 'linearizability'];
  return { row: 'all', build, args: [...all, '--bail'], continuations: [[...untraced, '--bail'], untraced] };
}

/** On real processes, `--bug` runs the bug's directed plan unless a suite is named. */
async function defaultRunArgs(build: Build, world: string): Promise<string[]> {
  const isCurrent = build.name === 'this' || (await requireOutput(build, ['run', '--help'])).includes('--scenario');
  if (isCurrent) return world === 'simulated' ? [] : ['smoke'];
  // A build without `--scenario` simulates a swarm by default, and knows no suite by its name.
  return world === 'simulated' ? ['--explore', 'random'] : [join(build.checkout, 'workloads/suites/smoke.yaml')];
}

/** The planted bugs of `raft`. */
export async function listBugs(build: Build): Promise<string[]> {
  const stdout = await requireOutput(build, ['bugs', '--system', 'raft', '--reporter', 'json']);
  const { raft }: { raft: { name: string }[] } = JSON.parse(stdout);
  return raft.map(({ name }) => name);
}

/** The standard output of a command. Ends the benchmark if the command fails. */
async function requireOutput(build: Build, args: readonly string[]): Promise<string> {
  const { exitCode, stdout, all } = await faultline(build, args);
  if (interrupted()) process.exit(130);
  if (exitCode !== 0) refuse(`${build.program} ${args.join(' ')} failed:\n${all}`);
  return stdout;
}
