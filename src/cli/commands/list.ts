import { Command } from 'commander';
import {
  type About,
  type AnyFault,
  badInput,
  type Checker,
  defined,
  describeFaults,
  didYouMean,
  faultKinds,
  type ResolvedSystem,
  runsPrograms,
  type Systems,
  type Variant,
  type Workload,
} from '../../core/index.ts';
import { scenarioGroups } from '../../nemesis/index.ts';
import { groupBy, quote, wrapText } from '../../report/index.ts';
import { builtInChecks, builtInSystems, checkerNames, checkersFor, defaultSystemName, openSystems, workloadsFor } from '../../run/index.ts';
import { listRuns } from '../../store/index.ts';
import { listShippedSuites } from '../../suite/index.ts';
import { standardOutput } from '../ending.ts';
import { addFormatOption, type BugFlags, resultsOption } from '../options/options.ts';
import { matching } from '../options/plan-runs.ts';
import { systemNamed } from '../options/system-option.ts';

type Line = Pick<CatalogueItem, 'name' | 'description'>;

interface ListFlags {
  readonly results: string;
  readonly system?: string;
  readonly reporter: 'text' | 'json';
}

/** Line width for continuous text. */
const TEXT_WIDTH = 100;

/** `faultline list`: shows what can be run and the recorded runs, or all details of one name. */
export function listCommand(): Command {
  return addFormatOption(new Command('list'))
    .argument('[what]', 'systems, bugs, workloads, faults, scenarios, checkers, suites, runs, or one name for its details; default: all')
    .option('--system <path>', 'also list the system of a module, like ./mine.mjs')
    .addOption(resultsOption())
    .action(async (what: string | undefined, { results, system, reporter }: ListFlags) => {
      const json = reporter === 'json';
      const systems = await systemsWith(system);
      const lists: Record<string, (known: Systems) => Line[]> = { ...catalogue, suites: listShippedSuites, runs: () => runLines(results) };
      // The planted bugs would fill most of the overview, so it has them only as JSON.
      const chosen = what === undefined ? Object.keys(lists).filter((name) => json || name !== 'bugs') : [what];
      const text = chosen.every((name) => lists[name] !== undefined)
        ? formatLists(Object.fromEntries(chosen.map((name) => [name, lists[name]?.(systems) ?? []])), json)
        : formatItems(requireListItems(chosen[0] ?? '', Object.keys(lists), systems), json);
      standardOutput.write(`${text}\n`);
    });
}

/** A planted bug, with the name of its system, or the path of the system's module. */
export interface SystemBug {
  readonly key: string;
  readonly system: ResolvedSystem;
  readonly bug: Variant;
}

/** `faultline bugs`: lists planted bugs by system, or shows the details of those that are named. */
export async function listBugs(names: readonly string[], flags: BugFlags): Promise<void> {
  const bugs = await selectBugs(names, flags);
  const json = flags.reporter === 'json';
  const text =
    names.length === 0
      ? formatLists(Object.fromEntries([...groupBy(bugs, ({ key }) => key)].map(([key, ofSystem]) => [key, ofSystem.map(bugItem)])), json)
      : formatItems(
          bugs.map((bug) => ({ list: 'bugs', item: bugItem(bug) })),
          json,
        );
  standardOutput.write(`${text}\n`);
}

/** The planted bugs of the given system, else of all built-in systems: all of them, or those that are named and match `--grep`. */
export async function selectBugs(names: readonly string[], { system, grep }: BugFlags): Promise<SystemBug[]> {
  const all = bugsOf(system === undefined ? builtInSystems : await onlySystem(system));
  const known = all.map(({ bug }) => bug.name);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw badInput('unknown-bug', `bugs: expected some of ${known.join(', ') || 'none'}, got "${unknown}"${didYouMean(unknown, known)}`);
  const named = all.filter(({ bug }) => names.length === 0 || names.includes(bug.name));
  const selected = matching(named, ({ bug }) => bug.name, defined({ grep }));
  if (selected.length > 0) return selected;
  throw badInput(
    'empty-selection',
    all.length === 0 ? `bugs: ${system} has none (\`variants\`)` : `--grep ${grep}: no bug has such a name`,
  );
}

function bugsOf(systems: Systems): SystemBug[] {
  return [...systems].flatMap(([key, system]) => system.catalog.variants.map((bug) => ({ key, system, bug })));
}

async function onlySystem(text: string): Promise<Systems> {
  const { name, from } = await systemNamed(text);
  const key = from ?? name;
  const { systems } = await openSystems(from === undefined ? [] : [from]);
  return new Map([...systems].filter(([each]) => each === key));
}

function runLines(results: string): Line[] {
  return listRuns(results).map(({ dir, outcome }) => ({ name: dir, description: outcome ?? 'no verdict' }));
}

/** The built-in systems, and that of the module if a path is given. */
async function systemsWith(path: string | undefined): Promise<Systems> {
  const { from } = path === undefined ? {} : await systemNamed(path);
  return from === undefined ? builtInSystems : (await openSystems([from])).systems;
}

function requireListItems(name: string, lists: readonly string[], systems: Systems): ReturnType<typeof lookUp> {
  const items = lookUp(name, systems);
  if (items.length > 0) return items;
  throw badInput(
    'unknown-list',
    `list: expected ${lists.join(', ')}, or one name for its details, got "${name}"; \`faultline bugs\` lists planted bugs`,
  );
}

function formatLists(lists: Readonly<Record<string, readonly Line[]>>, json: boolean): string {
  if (json) return JSON.stringify(lists, ['name', 'description', ...Object.keys(lists)], 2);
  return Object.entries(lists)
    .map(([title, items]) => {
      const width = Math.max(0, ...items.map(({ name }) => name.length));
      const lines = items.map(({ name, description }) => `  ${name.padEnd(width)}  ${description}`);
      return [title, ...(lines.length === 0 ? ['  none'] : lines)].join('\n');
    })
    .join('\n\n');
}

function formatItems(items: ReturnType<typeof lookUp>, json: boolean): string {
  if (json)
    return JSON.stringify(
      items.map(({ list, item }) => ({ list, ...item, more: Object.fromEntries(item.more) })),
      null,
      2,
    );
  return items
    .map(({ list, item: { name, description, more } }) => {
      const width = Math.max(...more.map(([heading]) => heading.length));
      const rest = more.map(([heading, text]) => wrapText(`  ${heading.padEnd(width)}  ${text}`, TEXT_WIDTH, width + 4));
      return [`${name} (${list})`, wrapText(`  ${description}`, TEXT_WIDTH, 2), '', ...rest].join('\n');
    })
    .join('\n\n');
}

/** Something that has a name in suites or verdicts, with all its documentation. */
interface CatalogueItem {
  readonly name: string;
  /** One sentence. */
  readonly description: string;
  /** The other details, by heading. */
  readonly more: readonly Section[];
  /** Names from `more` and from verdicts. Looking one up finds this item. */
  readonly rules?: readonly string[];
}

type Section = readonly [heading: string, text: string];

/** All items by list, in the order in which they are shown. */
export const catalogue: Readonly<Record<string, (systems?: Systems) => CatalogueItem[]>> = {
  systems: (systems = builtInSystems) => [...systems].map(([key, system]) => systemItem(key, system)),
  bugs: (systems = builtInSystems) => bugsOf(systems).map(bugItem),
  workloads: (systems = builtInSystems) => eachOnce(systems, workloadsFor).map(workloadItem),
  faults: (systems = builtInSystems) =>
    listFaultKinds(systems).flatMap(([, { drawn, family }]) =>
      Object.entries(drawn).map(([name, { description }]) => ({ name, description, more: sectionsOf(family.about) })),
    ),
  scenarios: (systems = builtInSystems) => [
    ...scenarioGroups.flatMap(({ title, label = '', scenarios }) =>
      scenarios.map(({ name, description }): CatalogueItem => ({ name, description: `${label}${description}`, more: [['Group', title]] })),
    ),
    ...[...systems.values()].flatMap(scenarioItems),
  ],
  checkers: (systems = builtInSystems) => [
    ...eachOnce(systems, checkersFor).map(checkerItem),
    ...builtInChecks.map(({ about, ...item }) => ({ ...item, more: sectionsOf(about) })),
  ],
};

/** Faultline's kinds of faults, then those of each system. Two systems may use the same name. */
export function listFaultKinds(systems: Systems): [kind: string, description: AnyFault][] {
  return [...Object.entries(faultKinds), ...[...systems.values()].flatMap(({ catalog }) => describeFaults(catalog.faults))];
}

/** The items of Faultline and of these systems, without duplicates. */
function eachOnce<T>(systems: Systems, known: (system: ResolvedSystem) => ReadonlyMap<string, T>): T[] {
  return [...new Set([...systems.values()].flatMap((system) => [...known(system).values()]))];
}

/** All items with this name, from every list. */
export function lookUp(name: string, systems?: Systems): { readonly list: string; readonly item: CatalogueItem }[] {
  return Object.entries(catalogue).flatMap(([list, items]) =>
    items(systems)
      .filter((item) => item.name === name || item.rules?.includes(name) === true)
      .map((item) => ({ list, item })),
  );
}

/** Leaves out sections that a module does not define. */
export function sectionsOf({ property, broken, proof, cannotSee, from }: Partial<About> & { readonly proof?: string } = {}): Section[] {
  const sections = Object.entries({ Property: property, Broken: broken, Proof: proof, 'Cannot see': cannotSee, From: from });
  return sections.flatMap(([heading, text]): Section[] => (text === undefined || text === '' ? [] : [[heading, text]]));
}

/** A system from a module is shown with the module's path. */
function systemItem(key: string, { name, description, config, catalog: { checkers: own, plans } }: ResolvedSystem): CatalogueItem {
  return {
    name,
    description,
    more: [
      ['Settings', JSON.stringify(config)],
      ['Checked by', [...checkerNames(own), "the workload's checkers"].join(', ')],
      ['Plans', Object.keys(plans).join(', ') || 'none'],
      ...(key === name ? [] : [['Module', key] as const]),
    ],
  };
}

function scenarioItems({ name: system, catalog: { scenarios = [] } }: ResolvedSystem): CatalogueItem[] {
  return scenarios.map(({ name, description = `A scenario of ${system}.`, uses }) => ({
    name,
    description,
    more: [
      ['System', system],
      ['Uses', uses.join(', ')],
    ],
  }));
}

/** What a bug breaks, and what must happen for it to show. */
function aboutBug({ breaks, needs }: Variant): Section[] {
  return [
    ...(breaks === undefined ? [] : [['Breaks', breaks] as const]),
    ...(needs === undefined ? [] : [['Needs', `${needs[0]?.toUpperCase()}${needs.slice(1)}.`] as const]),
  ];
}

/** A report on GitHub in the source of a bug, `owner/repository#123`. Pages link to it, and lists name only the project. */
export const upstreamReport: RegExp = /([\w.-]+\/[\w.-]+)#(\d+)/g;

function bugItem({ key, system, bug }: SystemBug): CatalogueItem {
  const { name, description, source, foundBy } = bug;
  const plan = system.catalog.plans[name];
  // Drawn plans find more than the plan of a suite.
  const command = plan === undefined && !runsPrograms(system) ? 'sim' : 'run';
  return {
    name,
    description: [description, ...(source === '' ? [] : [`(${source.replace(upstreamReport, '$1')})`])].join(' '),
    more: [
      ...aboutBug(bug),
      ...(foundBy.length === 0 ? [] : [['Seen by', foundBy.join(', ')] as const]),
      ...(plan === undefined ? [] : [['Its plan', plan.description] as const]),
      ['Try', `npx faultline ${command}${key === defaultSystemName ? '' : ` --system ${quote(key)}`} --bug ${name}`],
    ],
  };
}

function workloadItem({ name, description, about, model, checkers, operations }: Workload): CatalogueItem {
  const mix = Object.entries(operations).map(([f, { weight }]) => `${f} ${weight}`);
  return {
    name,
    description,
    more: [
      ...sectionsOf(about),
      ['Operations', mix.join(', ')],
      ['Model', modelName(model)],
      ['Checked by', checkerNames(checkers).join(', ')],
    ],
  };
}

export function modelName(model: Workload['model']): string {
  return typeof model === 'object' ? model.name : (model ?? 'none');
}

function checkerItem({ name, description, about, rules = {} }: Checker): CatalogueItem {
  return {
    name,
    description,
    more: [...sectionsOf(about), ...Object.entries(rules).map(([rule, { holds }]) => [rule, holds] as const)],
    rules: Object.keys(rules),
  };
}
