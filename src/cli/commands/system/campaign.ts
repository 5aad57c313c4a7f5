/** `faultline SYSTEM test`: runs what the system's own options describe, as a campaign of one entry. */
import { randomInt } from 'node:crypto';
import { dirname } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { gatedEntries, hashCampaignDefinition } from '../../../campaign/index.ts';
import {
  badInput,
  type ConsistencyLevel,
  exitCodes,
  type FigureLimit,
  isOutcome,
  parseConsistency,
  type RunSummary,
  type Systems,
  type TestCommand,
  type TestContext,
  type TestPlan,
  type WorldName,
} from '../../../core/index.ts';
import { strongestLevels } from '../../../registry/index.ts';
import { quote, readable } from '../../../report/index.ts';
import { expandEntry, maskedRun, openSystems, type SystemRef, systemOf } from '../../../run/index.ts';
import { openRun, pointLatest } from '../../../store/index.ts';
import { maxRepeat, parsePlan, type SuiteEntry } from '../../../suite/index.ts';
import { enterWorld } from '../../enter-world.ts';
import { collect, environmentOption, knownOption, resultsOption, wholeNumber, worldOption } from '../../options/options.ts';
import { type PlannedCampaign, readEnvironment } from '../../options/plan-runs.ts';
import { knownOf, withKnown } from '../../options/subject.ts';
import { campaignReporters, outputForPeople, parseReporters, reporterOption } from '../../output/reporters.ts';
import { runPlanned } from '../run/campaign.ts';
import { serveCommand } from '../serve.ts';

/** Random seeds are short, so that they are easy to type. */
const DRAWN_SEED_MAX = 1_000_000;
const SEED_MAX = Number.MAX_SAFE_INTEGER - maxRepeat;

interface Subject {
  /** The system as the user named it. */
  readonly word: string;
  readonly ref: SystemRef;
  readonly systems: Systems;
  readonly test: TestCommand;
}

interface TestFlags {
  readonly seed?: number;
  readonly testCount: number;
  readonly world?: WorldName;
  readonly max: string[];
  readonly min: string[];
  readonly env: string[];
  readonly known?: string[];
  readonly reporter: string[];
  readonly results: string;
  readonly open?: boolean;
}

export function addTestCommand(parent: Command, subject: Subject): void {
  const { description, options, results = 'results' } = subject.test;
  const command = parent
    .command('test')
    .description(description)
    .argument('[args...]', 'arguments of the program; put -- before its options');
  const own = Object.entries(options).map(([flags, { description: what, default: preset, repeatable }]) => {
    const option = new Option(flags, what).hideHelp(what === undefined);
    if (preset !== undefined) option.default(preset, preset);
    return repeatable === true
      ? option.argParser((value, before?: string) => (before === undefined ? value : `${before},${value}`))
      : option;
  });
  for (const option of own) command.addOption(option);
  // A module may have taken the name for an option of its own.
  const takesKnown = own.every((option) => option.name() !== knownOption.name());
  if (takesKnown) command.addOption(knownOption);
  command
    .option('--test-count <n>', 'number of runs, with consecutive seeds; stops after one that does not pass', wholeNumber(1, maxRepeat), 1)
    .option('--seed <n>', 'random seed of the first run; default: a new one', wholeNumber(0, SEED_MAX))
    .addOption(worldOption('run real processes (local, the default, or namespaces) or, for a Node program, a deterministic simulation'))
    .addOption(limitOption('--max', 'above'))
    .addOption(limitOption('--min', 'below'))
    .addOption(environmentOption())
    .addOption(reporterOption())
    .addOption(resultsOption().default(results))
    .option('--open', 'open the report in a browser')
    .action(async (args: string[], given: TestFlags) => {
      const flags = takesKnown ? given : { ...given, known: [] };
      process.exitCode = await runTest(subject, { args, flags, ...ownOptions(command, own) });
    });
  parent.addCommand(serveCommand(results).copyInheritedSettings(parent).description(`show the runs in ${results} in a browser`));
}

const figureLimit = /^([A-Za-z][\w.-]*)=(-?(?:\d+\.?\d*|\.\d+))$/;

function limitOption(flag: string, side: string): Option {
  return new Option(`${flag} <figure=number>`, `fail if a figure of a run is ${side} this number; repeatable`)
    .argParser((text, all: string[]) => {
      if (figureLimit.test(text)) return collect(text, all);
      throw new InvalidArgumentError('Expected the name of a figure, as a run prints it, then = and a number without a unit.');
    })
    .default([], 'none');
}

interface Invocation extends Pick<TestContext, 'options' | 'args'> {
  readonly flags: TestFlags;
  /** The system's own options that the user gave, as arguments. */
  readonly given: readonly string[];
}

function ownOptions(command: Command, own: readonly Option[]): Pick<Invocation, 'options' | 'given'> {
  const options: Record<string, string> = {};
  const given: string[] = [];
  for (const option of own) {
    const isGiven = command.getOptionValueSource(option.attributeName()) === 'cli';
    if (!isGiven && option.defaultValue === undefined) continue;
    const value = option.required ? String(command.getOptionValue(option.attributeName())) : 'true';
    options[option.name()] = value;
    if (isGiven) given.push(`--${option.name()}`, ...(option.required ? [value] : []));
  }
  return { options, given };
}

async function runTest(subject: Subject, invocation: Invocation): Promise<number> {
  const { flags } = invocation;
  const { test } = subject;
  const reporters = parseReporters(flags.reporter, campaignReporters);
  const environment = readEnvironment(flags.env);
  await enterWorld(flags.world);
  // Loads the simulator of programs if the system may need it.
  await openSystems([], [subject.ref.name]);
  const planned = planTest(subject, invocation, Object.keys(environment));
  await enterWorld(...planned.runs.map(({ expansion }) => expansion.plan.world));
  const exitCode = await runPlanned(planned, { ...flags, bail: 1 }, reporters, environment, (run) => addFiles(test, run));
  const outcome = Object.entries(exitCodes).find(([, code]) => code === exitCode)?.[0];
  const lastLine = isOutcome(outcome) ? test.lastLines?.[outcome] : undefined;
  if (lastLine !== undefined) outputForPeople(reporters).write(`\n${lastLine}\n`);
  return exitCode;
}

function planTest(subject: Subject, invocation: Invocation, env: readonly string[]): PlannedCampaign {
  const { ref, systems, test } = subject;
  const { options, args, flags } = invocation;
  const { world = 'local', seed: firstSeed = randomInt(1, DRAWN_SEED_MAX) } = flags;
  const warned = new Set<string>();
  const warn = (message: string): void => {
    if (!warned.has(message)) process.stderr.write(`faultline: warning: ${readable(message)}\n`);
    warned.add(message);
  };
  const known = knownOf(flags, [systemOf(systems, ref)]);
  const entryWith = (seed: number): SuiteEntry =>
    withKnown(planToSuiteEntry(test.plan({ options, args, seed, warn, strongestLevel }), ref, flags, env), known);
  const first = entryWith(firstSeed);
  const seeds = Array.from({ length: flags.testCount }, (_, i) => firstSeed + i);
  const definition = hashCampaignDefinition([first], { kind: 'run', world });
  return {
    suite: first.name,
    runs: seeds.map((seed) => ({
      expansion: expandEntry(entryWith(seed), seed, systems, world),
      reproduce: () => formatRepeatCommand(subject, invocation, seed, env),
    })),
    gated: gatedEntries([first], {
      planned: () => ({ all: seeds.length, here: seeds.length }),
      world,
      measures: () => false,
      renewCommand: '',
      planHashOf: () => undefined,
    }),
    newBaselines: [],
    world,
    definition,
    selection: definition,
  };
}

function strongestLevel(names: readonly string[], option: string): ConsistencyLevel {
  const levels = strongestLevels([...new Set(names.map((name) => parseConsistency(name, option)))]);
  const [only] = levels;
  if (only !== undefined && levels.length === 1) return only;
  const got = only === undefined ? 'none' : levels.join(' and ');
  const advice = 'run with one of them, and check the run against another with `faultline check RUN --consistency LEVEL`';
  throw badInput('several-levels', `${option}: expected a level that implies all the others, got ${got}; ${advice}`);
}

function planToSuiteEntry(plan: TestPlan, ref: SystemRef, flags: TestFlags, env: readonly string[]): SuiteEntry {
  const { name, nodes, args = [], config = {}, workload, load = {}, phases = {}, limits = {}, faults } = plan;
  const figures = figureLimits(flags);
  return {
    name,
    system: { ...ref, nodes, args, variants: {}, config, ...(env.length === 0 ? {} : { env }) },
    workload,
    load,
    phases,
    nemesis: { kind: 'schedule', steps: faults },
    limits,
    repeat: 1,
    ...(figures.size === 0 ? {} : { gate: { figures: Object.fromEntries(figures) } }),
  };
}

function figureLimits(flags: TestFlags): Map<string, FigureLimit> {
  const limits = new Map<string, FigureLimit>();
  for (const end of ['min', 'max'] as const)
    for (const text of flags[end]) {
      const [name = '', value] = text.split('=');
      limits.set(name, { ...limits.get(name), [end]: Number(value) });
    }
  return limits;
}

/** The command that repeats one run. Variables are given by name, because their values are not stored. */
function formatRepeatCommand({ word }: Subject, { given, args, flags }: Invocation, seed: number, env: readonly string[]): string {
  const each = (option: string, values: readonly string[]): string[] => values.flatMap((value) => [option, value]);
  const words = [
    word,
    'test',
    ...given,
    ...each('--world', flags.world === undefined ? [] : [flags.world]),
    ...each('--max', flags.max),
    ...each('--min', flags.min),
    ...each('--env', env),
    ...each('--known', flags.known ?? []),
    ...each('--seed', [String(seed)]),
    ...(args.length === 0 ? [] : ['--', ...args]),
  ];
  return `npx faultline ${words.map(quote).join(' ')}`;
}

/** Also points `latest` in the folder of the plan at the run. */
function addFiles(test: TestCommand, { dir }: RunSummary): void {
  if (dir === undefined) return;
  const reader = maskedRun(openRun(dir, parsePlan));
  const verdict = reader.verdict();
  if (verdict !== undefined) test.recorded?.({ dir: reader.dir, plan: reader.plan, verdict, history: () => reader.history() });
  pointLatest(dirname(reader.dir), reader.dir);
}
