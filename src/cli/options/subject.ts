import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { scenarioNamesOf } from '../../agenda/index.ts';
import type { Fixed } from '../../campaign/index.ts';
import {
  type Attachment,
  badInput,
  defaultWorkloadOf,
  defined,
  findSystem,
  fixedNodesOf,
  type KnownFinding,
  liesIn,
  type Ms,
  maxNodesOf,
  messageOf,
  type Plan,
  planNameLengthMax,
  type ResolvedSystem,
  randomFaults,
  type Systems,
  targetsOf,
  type WorldName,
  worldFor,
  worldNamed,
} from '../../core/index.ts';
import { describeUnmet, faultUnavailable, type UnmetNeed, unmetNeed } from '../../nemesis/index.ts';
import { quote } from '../../report/index.ts';
import {
  attachedSystems,
  builtInSystems,
  checkersFor,
  customCheckers,
  defaultSystemName,
  directedEntry,
  faultSupport,
  impossibleFaults,
  needsSeparateAddresses,
  notAttached,
  type OpenedSystems,
  type Overrides,
  openSystems,
  overrideEntry,
  type SystemRef,
  systemOf,
  workloadsFor,
} from '../../run/index.ts';
import {
  type FaultProblem,
  findSuite,
  type KnownModule,
  type KnownNames,
  loadSuite,
  localPlan,
  misspeltSettings,
  moduleFrom,
  modulesOfSuite,
  parseDuration,
  parsePlan,
  planFaultError,
  readInputFile,
  readKnownFindings,
  type SuiteEntry,
  type SuitePlans,
  suiteFaultError,
  suiteWorldError,
  systemsOfSuite,
  warnOnce,
} from '../../suite/index.ts';
import { attachmentOf, surveyedAttachmentOf } from './attach.ts';
import { defaultSuite, withCheckableWorkload, withDefaultFaults, withOpenDefaults, withSuitableFaults } from './default-suite.ts';
import { findingNamesOf } from './finding-names.ts';
import { type SubjectFlags, subjectOptions } from './options.ts';
import { entriesForScenarios, requireScenarioOptions, requireScenarioStrategy, splitByScenario } from './scenario-entries.ts';
import { systemNamed } from './system-option.ts';

export interface Subject {
  /** The suite's name, or that of the requested plan or bug. */
  readonly name: string;
  /** The suite's file, if one was given. */
  readonly file?: string;
  readonly entries: readonly SuiteEntry[];
  readonly plans?: SuitePlans | undefined;
  /** Contains the systems of the entries. */
  readonly systems: Systems;
}

/** Like `subjectWithPlans`, for the commands that run no stored plans. */
export async function subjectWithoutPlans(suite: string | undefined, flags: SubjectFlags, chosen: WorldName | undefined): Promise<Subject> {
  const { plans, ...subject } = await subjectWithPlans(suite, flags, chosen);
  if (plans === undefined) return subject;
  if (subject.entries.length === 0)
    throw badInput('only-plans', `expected a suite with entries, got ${suite}, which has only plans; \`faultline run\` runs those`);
  process.stderr.write(`faultline: the plans of ${suite} are left out; \`faultline run\` runs them\n`);
  return subject;
}

/**
 * What to run, changed by the options. `--bug` selects its directed plan only on real processes, if nothing else chooses the faults.
 * `chosen`: the world of the command, if it has one. The entries then name none.
 */
export async function subjectWithPlans(given: string | undefined, flags: SubjectFlags, chosen: WorldName | undefined): Promise<Subject> {
  const world = chosen ?? 'local';
  const suite = given === undefined ? undefined : findSuite(given);
  const scenarios = flags.scenario === undefined ? undefined : splitList(flags.scenario);
  const { system, opened } = await openSubject(suite, flags);
  const { systems } = opened;
  const overrides = overridesOf(flags, system);
  if (scenarios !== undefined) requireScenarioOptions(scenarios, flags, overrides);
  if (flags.edition === 1) warnOnce('--edition 1 selects nothing: every run has the same defaults. Remove the option');
  const named = namedEntries(suite, flags, world, system, opened);
  const { name, entries, plans } = scenarios === undefined ? named : entriesForScenarios(named, scenarios);
  const known =
    entries.length === 0
      ? []
      : knownOf(
          flags,
          entries.map((entry) => findSystem(systems, system ?? entry.system)),
        );
  const changed = entries.map((written) => {
    const entry = chosen === undefined ? written : withoutWorld(written);
    const found = findSystem(systems, system ?? entry.system);
    const maxNodes = found === undefined ? Number.POSITIVE_INFINITY : maxNodesOf(found);
    const isChosen = suite !== undefined && entry.open?.includes('nodes') !== true;
    const fewer = isChosen || opened.attachment !== undefined || entry.system.nodes.length <= maxNodes ? {} : { nodeCount: maxNodes };
    const isShipped = suite !== given;
    const isBuiltIn =
      suite === undefined || (isShipped && (scenarios !== undefined || suite === defaultSuite(system ?? entry.system, systems)));
    const completed = isBuiltIn
      ? withOpenDefaults(entry, flags)
      : withDefaultFaults(entry, flags, () => defaultEntry(system ?? entry.system, opened));
    const overridden = overrideEntry(withKnown(completed, known), { ...fewer, ...overrides }, systems);
    // A directed plan has chosen its workload. That of a suite gives way to the default of another system.
    const isDefault = (isBuiltIn && entry.nemesis.kind === 'random') || overridden.workload !== entry.workload;
    const checkable = flags.workload === undefined && isDefault ? withCheckableWorkload(overridden, systems) : overridden;
    return withSuitableFaults(checkable, systems, entry.world ?? world);
  });
  if (scenarios !== undefined) requireScenarioStrategy(changed, systems, flags);
  if (suite !== undefined) requirePossibleWorlds(suite, changed, opened);
  const warnings = changed.flatMap(({ system }) => misspeltSettings(system.config, findSystem(systems, system)?.config ?? {}));
  for (const warning of new Set(warnings)) warnOnce(`${suite ?? name}: ${warning}`);
  requireRealUpgrade(flags, world);
  const used = changed.map(({ system: { name, from } }) => from ?? name);
  requireRandomFaults(overrides.randomFaults ?? [], knownNames(opened, used), used);
  return { name, ...defined({ file: suite, plans }), entries: splitByScenario(changed, systems, suite === undefined), systems };
}

function withoutWorld({ world: _, ...entry }: SuiteEntry): SuiteEntry {
  return entry;
}

/** Refuses an entry that names a world in which its system cannot run. */
function requirePossibleWorlds(suite: string, entries: readonly SuiteEntry[], opened: OpenedSystems): void {
  for (const [i, { world, system: ref, sourceIndex = i }] of entries.entries()) {
    const system = findSystem(opened.systems, ref);
    if (world === undefined || system === undefined || worldFor(system, world) === world) continue;
    const error = needsSeparateAddresses(system, world);
    throw suiteWorldError(suite, knownNames(opened), sourceIndex, error.message) ?? error;
  }
}

export function requireRealUpgrade({ upgradeTo }: SubjectFlags, world: WorldName): void {
  if (upgradeTo !== undefined && !worldNamed(world).realProcesses)
    throw badInput('upgrade-simulated', '--upgrade-to: expected real processes, because the simulation runs no binaries');
}

/** The only entry of the suite that the system gets if none is given. */
function defaultEntry(system: SystemRef, opened: OpenedSystems): SuiteEntry | undefined {
  const file = defaultSuite(system, opened.systems);
  return loadSuite(file, knownNames(opened, systemsOfSuite(file))).entries[0];
}

/** The entries of `--known`, checked against the systems that are tested. */
export function knownOf({ known = [] }: Pick<SubjectFlags, 'known'>, tested: readonly (ResolvedSystem | undefined)[]): KnownFinding[] {
  const found = new Set(tested.flatMap((system) => system ?? []));
  return known.flatMap((source) => readKnownFindings(source, findingNamesOf([...found])));
}

/** A control must show its violation, so it accepts nothing. */
export function withKnown(entry: SuiteEntry, known: readonly KnownFinding[]): SuiteEntry {
  if (known.length === 0 || entry.expect !== undefined) return entry;
  return { ...entry, known: [...(entry.known ?? []), ...known] };
}

/**
 * The world of a campaign: the one that everything in it names. Otherwise that of the entries that name none: the chosen one, or else
 * `local`, unless one of their systems needs more.
 */
export function chooseCampaignWorld({ entries, plans, systems }: Omit<Subject, 'name'>, chosen: WorldName | undefined): WorldName {
  const named = entries[0]?.world;
  if (named !== undefined && plans === undefined && entries.every(({ world }) => world === named)) return named;
  const wanted = chosen ?? 'local';
  const demanding = entries
    .filter(({ world }) => world === undefined)
    .flatMap((entry) => findSystem(systems, entry.system) ?? [])
    .find((system) => worldFor(system, wanted) !== wanted);
  if (demanding === undefined) return wanted;
  if (chosen !== undefined) throw needsSeparateAddresses(demanding, chosen);
  return worldFor(demanding, wanted);
}

/** The system that the option names; and all systems that the option or the suite names, loaded. */
async function openSubject(
  suite: string | undefined,
  flags: SubjectFlags,
): Promise<{ readonly system: SystemRef | undefined; readonly opened: OpenedSystems }> {
  const system = flags.system === undefined ? undefined : await systemNamed(flags.system);
  const ofOption = system?.from === undefined ? [] : [system.from];
  const names = [...(system === undefined ? [] : [system.name]), ...(suite === undefined ? [] : systemsOfSuite(suite))];
  const opened = await openSystems([...ofOption, ...(suite === undefined ? [] : modulesOfSuite(suite))], names);
  return { system, opened: withAttachment(opened, await surveyedAttachmentOf(flags)) };
}

function withAttachment(opened: OpenedSystems, attachment: Attachment | undefined): OpenedSystems {
  return attachment === undefined ? opened : { ...opened, attachment, systems: attachedSystems(opened.systems, attachment) };
}

/** What the user has fixed, with options or in a suite; it is never drawn. All settings of the built-in suite may be drawn. */
export function fixedBy(suite: string | undefined, flags: SubjectFlags): Fixed {
  const { workload, randomFaults: faults, nodeCount, concurrency, ratePerSecond, timeLimitMs } = overridesOf(flags, undefined);
  return {
    ...(suite === undefined ? {} : { keepSuite: true }),
    ...defined({ workload, randomFaults: faults, nodeCount, concurrency, ratePerSecond, timeLimitMs }),
  };
}

/** The arguments for the same runs: the suite or the plans, the options that decide what runs, and `more`. Options for the output are left out. */
export function sameArguments(
  suite: string | readonly string[] | undefined,
  flags: SubjectFlags,
  more: readonly (readonly [string, string | number | undefined])[],
): string {
  const options = [...subjectArguments(flags), ['--attach', flags.attach], ...more].flatMap(([name, value]) =>
    value === undefined ? [] : [String(value).startsWith('-') ? `${name}=${quote(String(value))}` : `${name} ${quote(String(value))}`],
  );
  return [...[suite ?? []].flat().map((path) => quote(path)), ...options].join(' ');
}

/** The given options that decide what runs, with their values. */
export function subjectArguments(flags: SubjectFlags): (readonly [string, string | number])[] {
  return subjectFields.flatMap(([option, field]) => [flags[field] ?? []].flat().map((value) => [option, value] as const));
}

const subjectFields = subjectOptions.map((option) => [`${option.long}`, option.attributeName() as keyof SubjectFlags] as const);

/** Parses an option's duration. Zero is bad usage. */
export function parsePositiveDuration(text: string, option: string): Ms {
  const ms = parseDuration(text, option);
  if (ms > 0) return ms;
  throw badInput('bad-duration', `${option}: expected a duration above 0, like 30s; got "${text}"`);
}

export function splitList(text: string): string[] {
  return text
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

function namedEntries(
  suite: string | undefined,
  flags: SubjectFlags,
  world: WorldName,
  system: SystemRef = { name: defaultSystemName },
  opened: OpenedSystems,
): Pick<Subject, 'name' | 'entries' | 'plans'> {
  const { systems } = opened;
  const [bug] = flags.bug.map((text) => text.split('@')[0] ?? '');
  if (flags.plan !== undefined) {
    if (suite !== undefined) throw badInput('plan-and-suite', '--plan is the name of a directed plan; use either --plan or a suite');
    if (bug !== undefined && worldNamed(world).realProcesses)
      throw badInput('plan-and-bug', '--plan runs a directed plan without its bug; use only --bug NAME to run it with the bug');
    const name = `plan-${flags.plan}`;
    return { name, entries: [directedEntry(system, flags.plan, name, systems)] };
  }
  const directed = worldNamed(world).realProcesses && (suite ?? flags.nemesis ?? flags.scenario) === undefined;
  if (directed && bug !== undefined && findSystem(systems, system)?.catalog.plans[bug] !== undefined)
    return { name: `bug-${bug}`, entries: [directedEntry(system, bug, `bug-${bug}`, systems)] };
  const file = suite ?? defaultSuite(system, systems);
  const {
    name,
    entries,
    plans,
    warnings = [],
  } = loadSuite(file, knownNames(opened, [...systemsOfSuite(file), system.from ?? system.name]));
  for (const warning of warnings) warnOnce(warning);
  if (bug === undefined) return { name, entries, plans };
  // With several entries, their names stay part of the new names, to identify their results.
  const named = (entry: SuiteEntry): string =>
    entries.length === 1 ? `bug-${bug}` : `bug-${bug}-${entry.name}`.slice(0, planNameLengthMax);
  return { name: `bug-${bug}`, entries: entries.map((entry) => ({ ...entry, name: named(entry) })), plans };
}

function overridesOf(flags: SubjectFlags, system: SystemRef | undefined): Overrides {
  const { workload, consistency, isolation, nodes, concurrency, rate } = flags;
  return {
    bugs: flags.bug,
    nodeArgs: flags.nodeArg ?? [],
    // Nodes may run in another working folder.
    ...defined({ system, workload, binary: flags.binary?.includes('/') === true ? resolve(flags.binary) : flags.binary }),
    ...defined({ consistency, isolation }),
    ...(flags.nemesis === undefined ? {} : { randomFaults: flags.nemesis === 'none' ? [] : splitList(flags.nemesis) }),
    ...defined({ nodeCount: nodes, concurrency, ratePerSecond: rate }),
    ...(flags.timeLimit === undefined ? {} : { timeLimitMs: parsePositiveDuration(flags.timeLimit, '--time-limit') }),
    ...(flags.checkers === undefined ? {} : { checkers: splitList(flags.checkers) }),
  };
}

function requireRandomFaults(names: readonly string[], { faultKinds: known, scenarios }: KnownNames, systems: readonly string[]): void {
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  if (systems.some((system) => scenarios?.(system)?.includes(unknown)))
    throw badInput('unknown-fault', `--nemesis: expected a fault, got the scenario "${unknown}"; use --scenario ${quote(unknown)}`);
  throw badInput('unknown-fault', `--nemesis: expected none, or some of ${known.join(', ')}; got "${unknown}"`);
}

const noModules: OpenedSystems = { systems: builtInSystems, failures: new Map() };

/** Everything that a suite or a plan can name with the systems in `used`, by name or path. Default: all, which loads them all. */
export function knownNames(
  { systems, failures, attachment }: OpenedSystems = noModules,
  used: Iterable<string> = systems.keys(),
): KnownNames {
  const modules = new Map<string, KnownModule>();
  for (const from of systems.keys()) {
    if (builtInSystems.has(from)) continue;
    const system = systemOf(systems, { name: from });
    const nodes = fixedNodesOf(system);
    modules.set(from, {
      name: system.name,
      bugs: system.catalog.variants.map(({ name }) => name),
      roles: targetsOf(system),
      workloads: (system.catalog.workloads ?? []).map(({ name }) => name),
      checkers: customCheckers(system).map(({ name }) => name),
      ...(nodes && defined({ nodes, defaultWorkload: defaultWorkloadOf(system) })),
    });
  }
  for (const [from, { code, message }] of failures) modules.set(from, { code, message });
  const keys = [...new Set(used)];
  const workloads = keys.flatMap((key) => builtInSystems.get(key)?.catalog.workloads ?? []);
  const checkers = keys.flatMap((key) => builtInSystems.get(key)?.catalog.checkers ?? []);
  const faults = keys.map((key) => systems.get(key)?.catalog.faults ?? {});
  const systemFaults = [...new Set(faults.flatMap(Object.keys))];
  return {
    systems: [...builtInSystems.keys()],
    workloads: [...workloadsFor({ catalog: { workloads, checkers: [] } }).keys()],
    checkers: [...checkersFor({ catalog: { workloads, checkers } }).keys()],
    faultKinds: [...randomFaults.keys(), ...systemFaults],
    systemFaults,
    lies: faults.flatMap(liesIn),
    bugs: (name) => (systems.get(name)?.catalog.variants ?? []).map((variant) => variant.name),
    roles: (name) => systems.get(name)?.services.flatMap(({ layout }) => layout.targets) ?? [],
    scenarios: (name) => (systems.has(name) ? scenarioNamesOf(systemOf(systems, { name })) : undefined),
    modules,
    ...(attachment && { nodes: Object.keys(attachment.nodes) }),
    findingNames: findingNamesOf(keys.flatMap((key) => systems.get(key) ?? [])),
  };
}

/** A plan to run, and the systems that contain its own. */
interface RunnablePlan {
  readonly plan: Plan;
  readonly systems: Systems;
}

/**
 * Reads a plan to run. Unknown names and impossible faults are errors that contain their position. `world`: where the plan will run, if not
 * in its own world. `suiteFolder` stands for the plan's working folder if the system is found only from there.
 */
export async function readPlan(file: string, world?: WorldName, suiteFolder = '', attachment?: Attachment): Promise<RunnablePlan> {
  const storedText = readPlanText(file);
  const unchecked = parsePlan(storedText, file);
  requireSameWorld(unchecked, attachment, file);
  const { name, from: stored } = unchecked.system;
  const isBesideSuite = stored !== undefined && !existsSync(stored) && existsSync(resolve(suiteFolder, stored));
  const from = isBesideSuite ? moduleFrom(suiteFolder, stored) : stored;
  // Changing the text keeps the lines that an error names.
  const text = isBesideSuite ? storedText.replace(JSON.stringify(stored), () => JSON.stringify(from)) : storedText;
  const opened = withAttachment(await openSystems(from === undefined ? [] : [from], [name]), attachment);
  const plan = localPlan(parsePlan(text, file, knownNames(opened, [from ?? name])), resolve(isBesideSuite ? suiteFolder : ''));
  requirePossiblePlan(plan, text, file, opened.systems, world);
  return { plan, systems: opened.systems };
}

/** A plan never attaches by itself. And the faults and checkers of any other plan need nodes that Faultline starts. */
function requireSameWorld({ world }: Plan, attachment: Attachment | undefined, file: string): void {
  const { startsNodes } = worldNamed(world);
  if (!startsNodes && attachment === undefined) throw notAttached(file);
  if (startsNodes && attachment !== undefined)
    throw badInput('not-attachable', `--attach: expected the plan of an attached run, got one for the world ${world}`, { file });
}

/**
 * Refuses faults of these entries that can never take effect on the system, before anything starts. The error contains their position in
 * the suite. Otherwise such a fault would be `missing`, and the run would prove nothing. `nemesis`: the value of the option, which replaces
 * the suite's faults.
 */
export function requirePossibleFaults(
  { entries, systems, file }: Subject,
  selected: readonly SuiteEntry[],
  flags: Pick<SubjectFlags, 'nemesis' | 'attach'>,
  world: WorldName,
): void {
  const { nemesis } = flags;
  const names = new Set(selected.map(({ name }) => name));
  const found = entries.flatMap((entry, i) =>
    names.has(entry.name)
      ? impossibleFaults(entry, systems, entry.world ?? world).map((unmet) => ({
          ...problemOf(unmet, unmet.fault),
          entry: entry.sourceIndex ?? i,
          name: entry.name,
        }))
      : [],
  );
  const [first] = found;
  if (first === undefined) return;
  if (nemesis !== undefined) throw badInput(first.code, `--nemesis: ${first.message}`);
  const error =
    file === undefined
      ? undefined
      : suiteFaultError(file, knownNames({ systems, failures: new Map(), attachment: attachmentOf(flags) }), found);
  throw error ?? badInput(first.code, `${first.name}: fault ${first.fault + 1}: ${first.message}`);
}

/**
 * Like `requirePossibleFaults`, for a plan. Its text is parsed again to find the position. If a simulated plan runs in another world,
 * faults that are impossible there are left out instead.
 */
function requirePossiblePlan(plan: Plan, text: string, file: string, systems: Systems, world: WorldName | undefined): void {
  const system = findSystem(systems, plan.system);
  if (system === undefined) return;
  const ofFaults = world === undefined || worldNamed(world).realProcesses ? plan.world : world;
  const support = faultSupport(system, ofFaults, plan.system.config);
  const found = plan.faults.flatMap((step, fault) => {
    const unmet = unmetNeed(step, support);
    return unmet === undefined ? [] : [problemOf(unmet, fault)];
  });
  const error = planFaultError(text, file, found);
  if (error !== undefined) throw error;
}

function problemOf(unmet: UnmetNeed, fault: number): FaultProblem {
  return { code: faultUnavailable, message: describeUnmet(unmet), path: unmet.path, fault };
}

function readPlanText(file: string): string {
  try {
    return readInputFile(file);
  } catch (error) {
    throw badInput('unreadable', `expected a plan that can be read: ${messageOf(error)}`, { file });
  }
}
