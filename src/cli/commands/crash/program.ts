/** What `faultline crash` tests: the user's commands, or a short plan of a system with its own maintenance. */
import { possibleRandomFaults } from '../../../campaign/index.ts';
import {
  badInput,
  type CrashKind,
  crashKinds,
  didYouMean,
  type FaultStep,
  fixedNodesOf,
  isTolerated,
  liesIn,
  type Ms,
  nodesWithJobs,
  serviceOf,
} from '../../../core/index.ts';
import { diskOf, type SearchOptions } from '../../../crash/index.ts';
import {
  atPromisedLevel,
  buildPlan,
  checkerNames,
  faultSupport,
  nodeNames,
  resolvePlan,
  resolveSystemAndWorkload,
} from '../../../run/index.ts';
import type { CrashFlags } from '../../options/options.ts';
import { chooseCampaignWorld, splitList, subjectArguments, subjectWithoutPlans } from '../../options/subject.ts';

/** The load is small, because more operations would mostly add points that are alike. */
const load = { concurrency: 2, ratePerSecond: 20 };
const LOAD_MS: Ms = 1500;
const MAINTENANCE_MS: Ms = 800;
/** These checkers measure the load, and do not judge the recovery. */
const measuring = ['statistics', 'performance'];

export type CrashProgram = Pick<SearchOptions, 'program' | 'kinds' | 'untolerated' | 'fileSystem'> & { readonly name: string };

export async function crashProgramOf({ nemesis, ...flags }: CrashFlags): Promise<CrashProgram> {
  const { run, check, setUp } = flags;
  const kinds = nemesis === undefined ? undefined : parseCrashKinds(nemesis);
  const fileSystem = flags.fileSystem === 'default' ? undefined : flags.fileSystem;
  if (flags.system !== undefined && (run ?? check ?? setUp) === undefined) return systemProgram(flags, kinds, fileSystem);
  if (run === undefined || check === undefined || flags.system !== undefined)
    throw badInput('nothing-to-crash', "expected either --run 'COMMAND {dir}' with --check 'COMMAND {dir}', or --system NAME");
  const [unused] = subjectArguments(flags)[0] ?? (flags.seed === undefined ? [] : ['--seed']);
  if (unused !== undefined) throw badInput('option-of-system', `${unused} applies only to --system`);
  for (const [option, command] of Object.entries({ '--run': run, '--check': check, '--set-up': setUp }))
    if (command?.includes('{dir}') === false)
      throw badInput('no-data-folder', `${option}: expected {dir} in the command, which stands for the data folder, got "${command}"`);
  return { name: 'crash', program: { run, check, ...(setUp && { setUp }) }, kinds: kinds ?? ['kill', 'power-cut'], fileSystem };
}

function parseCrashKinds(text: string): CrashKind[] {
  const names = splitList(text);
  const unknown = names.length === 0 ? text : names.find((name) => !crashKinds.some((kind) => kind === name));
  if (unknown === undefined) return crashKinds.filter((kind) => names.includes(kind));
  const expected = `--nemesis: expected some of ${crashKinds.join(', ')}; got "${unknown}"`;
  throw badInput('unknown-fault', `${expected}${didYouMean(unknown, crashKinds)}`);
}

async function systemProgram(
  flags: CrashFlags,
  kinds: CrashKind[] | undefined,
  fileSystem: CrashProgram['fileSystem'],
): Promise<CrashProgram> {
  const suite = await subjectWithoutPlans(undefined, { ...flags, nemesis: 'none' }, 'local');
  const { systems } = suite;
  const [base] = suite.entries;
  if (base === undefined) throw badInput('nothing-to-crash', `--system: ${flags.system} has no workload`);
  const { system, workload } = resolveSystemAndWorkload(base, systems);
  const world = chooseCampaignWorld(suite, undefined);
  const nodes = fixedNodesOf(system) ?? nodeNames(flags.nodes ?? 1);
  const config = { ...system.config, ...base.system.config };
  const { faults = {} } = system.catalog;
  const own = Object.keys(faults).filter((name) => !liesIn(faults).includes(name));
  const support = faultSupport(system, world, config);
  const possible = possibleRandomFaults(own, support);
  const seed = flags.seed ?? 1;
  const loadMs = flags.timeLimit === undefined ? LOAD_MS : (base.phases.safetyMs ?? LOAD_MS);
  // Each fault comes once, after the load has written something, and the load goes on meanwhile.
  const steps = possible
    .filter(([name, { minNodes }]) => own.includes(name) && minNodes <= nodes.length)
    .map(([, fault], i): FaultStep => {
      const id = `f${i + 1}`;
      return { ...fault.draw(seed, id, nodes, support.leader), id, when: { atMs: loadMs + i * MAINTENANCE_MS }, forMs: MAINTENANCE_MS / 4 };
    });
  const variants = Object.fromEntries(Object.entries(base.system.variants).filter(([node]) => nodes.includes(node)));
  const name = `crash-${system.name}`.slice(0, 100).replace(/[^\w.-]/g, '-');
  const entry: typeof base = {
    ...base,
    name,
    system: { ...base.system, nodes, variants },
    load: { ...base.load, concurrency: flags.concurrency ?? load.concurrency, ratePerSecond: flags.rate ?? load.ratePerSecond },
    phases: { ...base.phases, safetyMs: loadMs + steps.length * MAINTENANCE_MS, coreMs: 0, finalReadsMs: 0 },
    nemesis: { kind: 'schedule', steps },
    // The checkers of a protocol would miss the traces from before the crash.
    checkers: atPromisedLevel(checkerNames(workload.checkers), workload, system, config).filter((checker) => !measuring.includes(checker)),
  };
  const { plan } = resolvePlan(buildPlan(entry, seed, systems, world), systems);
  const ofServices = nodesWithJobs(plan.system).map((node) => [diskOf(node), serviceOf(system, node).nodes.fileSystem]);
  const survivesPowerCuts = isTolerated(system, 'power-cut', config);
  return {
    name,
    program: { plan },
    kinds: kinds ?? (survivesPowerCuts ? ['kill', 'power-cut'] : ['kill']),
    untolerated: survivesPowerCuts ? [] : ['power-cut'],
    fileSystem: flags.fileSystem === undefined ? Object.fromEntries(ofServices) : fileSystem,
  };
}
