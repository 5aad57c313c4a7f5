/** Stored plans in a campaign of `run`. Each becomes an entry with one seed, so that it is selected, sharded and gated like any other. */

import { basename, dirname, parse, resolve } from 'node:path';
import { movePlan } from '../../campaign/index.ts';
import {
  badInput,
  defined,
  findSystem,
  type GateLimits,
  type KnownFinding,
  type Plan,
  planNamePattern,
  type Systems,
  worldNamed,
} from '../../core/index.ts';
import { buildId, builtInSystems, type Expansion, resolvePlan } from '../../run/index.ts';
import { findPlanFiles, type Problem, portablePlan, type SuiteEntry, type SuitePlans } from '../../suite/index.ts';
import { enterWorld } from '../enter-world.ts';
import { reportLeftOut } from '../output/run-view.ts';
import { attachmentOf } from './attach.ts';
import { takeName } from './entry-names.ts';
import type { RunFlags } from './options.ts';
import { knownOf, readPlan, type Subject, splitList, subjectArguments } from './subject.ts';

export interface StoredEntry extends SuiteEntry {
  /** The same in every checkout, because it is part of the campaign's definition. */
  readonly storedPlan: Plan;
  expand(): Expansion;
}

export function isStored(entry: SuiteEntry): entry is StoredEntry {
  return 'storedPlan' in entry;
}

/** The plans of a command line, as a suite without entries. One folder gives it its name. */
export function subjectOfPlans(paths: readonly string[]): Subject {
  const problems: Problem[] = [];
  const files = findPlanFiles(paths, '', problems);
  if (problems.length > 0) throw badInput('no-plans', problems.map(({ message }) => message).join('\n  '));
  const [only, another] = paths;
  const folder = only !== undefined && another === undefined ? basename(resolve(only)) : '';
  return { name: planNamePattern.test(folder) ? folder : 'plans', entries: [], plans: { files }, systems: builtInSystems };
}

/** Reads all plans before the first run, so that a wrong file costs no time. */
export async function storedEntries(subject: Subject, flags: RunFlags): Promise<StoredEntry[]> {
  const { name: suite, entries, plans } = subject;
  if (plans === undefined) return [];
  const files = new Map(plans.files.map((file) => [resolve(file), file]));
  const read = [];
  for (const file of files.values())
    read.push({ file, ...(await readPlan(file, flags.world, dirname(subject.file ?? ''), attachmentOf(flags))) });
  await enterWorld(...read.map(({ plan }) => flags.world ?? plan.world));
  const ignored = optionsThatChangePlans(flags);
  if (ignored.length > 0) process.stderr.write(`faultline: the suite's plans run unchanged, without ${ignored.join(', ')}\n`);

  const tested = [
    ...read.map(({ plan, systems }) => findSystem(systems, plan.system)),
    ...entries.map(({ system }) => findSystem(subject.systems, system)),
  ];
  const ofSuite = subject.file === undefined || plans.known?.length === 0 ? [] : [subject.file];
  const sources = [...ofSuite, ...(flags.known ?? [])];
  const known = subject.file === undefined && sources.length === 0 ? undefined : knownOf({ known: sources }, tested);

  const taken = new Set(entries.map(({ name }) => name));
  return read.map(({ file, plan, systems }) => {
    // Shrunk plans of one system all have the same name, so their runs are named after their files.
    const name = takeName(`${suite}-${parse(file).name}`, taken);
    // The variables may be meant for other runs of the campaign.
    const env = worldNamed(flags.world ?? plan.world).realProcesses ? flags.env : [];
    return storedPlanEntry(expandStored(withCurrentKnown({ ...plan, name }, known), systems, { ...flags, env }), plans);
  });
}

/** A suite or `--known` replaces the entries of a stored plan, which may accept a bug that has been fixed since. */
export function withCurrentKnown(plan: Plan, known: readonly KnownFinding[] | undefined): Plan {
  if (known === undefined) return plan;
  const { known: _, ...rest } = plan;
  return known.length === 0 ? rest : { ...rest, known };
}

/** The given options that a stored plan cannot follow. */
export function optionsThatChangePlans(flags: RunFlags): string[] {
  const options = subjectArguments(flags).flatMap(([option]) => (option === '--checkers' || option === '--known' ? [] : option));
  return [...new Set(options), ...(flags.seed === undefined ? [] : ['--seed'])];
}

/** The plan in the world, and with the checkers and variables, of the options. */
export function expandStored(stored: Plan, systems: Systems, flags: RunFlags): Expansion {
  const { plan, left, reasons } = movePlan(stored, flags.world ?? stored.world, systems);
  reportLeftOut(left, reasons);
  const checkers = flags.checkers === undefined ? plan.checkers : splitList(flags.checkers);
  const env = [...new Set([...(plan.system.env ?? []), ...flags.env.map((text) => text.split('=')[0] ?? '')])];
  const system = env.length === 0 ? plan.system : { ...plan.system, env };
  // The run belongs to this build, whichever build made the plan: a replay compares with this build.
  return resolvePlan({ ...plan, build: buildId(), checkers, system }, systems);
}

function storedPlanEntry(expansion: Expansion, { files: _, gate, ...ofSuite }: SuitePlans): StoredEntry {
  const storedPlan = portablePlan(expansion.plan);
  const { name, system, workload, load, phases, limits, seed } = storedPlan;
  return {
    ...ofSuite,
    ...defined({ gate: limitsFor(storedPlan, gate) }),
    name,
    system,
    workload,
    load,
    phases,
    limits,
    nemesis: { kind: 'schedule', steps: storedPlan.faults },
    seeds: [seed],
    repeat: 1,
    storedPlan,
    expand: () => expansion,
  };
}

/** A baseline and coverage concern all runs of an entry. A shrunk plan has too little load for any limit. */
function limitsFor({ isShrunk }: Plan, gate: GateLimits = {}): GateLimits | undefined {
  const { baseline: _baseline, coverage: _coverage, ...ofEachRun } = gate;
  return isShrunk === true || Object.keys(ofEachRun).length === 0 ? undefined : ofEachRun;
}
