/**
 * `--scenario` and a list in `nemesis.scenarios`. Each scenario becomes an entry, so that it is
 * selected, sharded, repeated and reported like any other.
 */
import { scenarioNamesOf, scenariosOfAll } from '../../agenda/index.ts';
import type { ExploreStrategy } from '../../campaign/index.ts';
import {
  badInput,
  fixedNodesOf,
  type Ms,
  planNameLengthMax,
  planNamePattern,
  type ResolvedSystem,
  type ScenarioSelection,
  type Systems,
} from '../../core/index.ts';
import { type Expansion, type Overrides, resolvePlan, systemOf, withOnlyScenario } from '../../run/index.ts';
import { describeUnknownScenario, type OpenKey, type Suite, type SuiteEntry, type SuitePlans } from '../../suite/index.ts';
import { takeName } from './entry-names.ts';
import type { SubjectFlags } from './options.ts';

type NamedEntries = Pick<Suite, 'name' | 'entries'> & { readonly plans?: SuitePlans | undefined };

/** Refuses the options that contradict `--scenario`. */
export function requireScenarioOptions(names: readonly string[], { plan }: SubjectFlags, { randomFaults }: Overrides): void {
  if (names.length === 0) throw noScenario();
  if (randomFaults?.length === 0) throw conflict('--nemesis none', 'a scenario injects faults');
  if (plan !== undefined) throw conflict('--plan', 'a directed plan has its own faults');
}

/** A swarm draws its own faults, unless the system fixes its nodes. */
export function requireScenarioStrategy(entries: readonly SuiteEntry[], systems: Systems, { explore }: SubjectFlags): void {
  if (explore !== 'swarm' && explore !== 'pct') return;
  const hasFixedNodes = ({ system }: SuiteEntry): boolean => fixedNodesOf(systemOf(systems, system)) !== undefined;
  if (entries.length === 0 || !entries.every(hasFixedNodes)) throw conflict(`--explore ${explore}`, 'this strategy draws its own faults');
}

function noScenario(): Error {
  return badInput('no-scenario', '--scenario: expected all, or names (faultline list scenarios), got none');
}

function conflict(option: string, why: string): Error {
  return badInput('scenario-conflict', `expected either --scenario or ${option}, got both: ${why}`);
}

/**
 * Applies `--scenario` to a suite, and prints what that leaves out. The campaign gets another name,
 * so that `--last-failed` and `merge` do not take it for a part of the suite's own runs.
 */
export function entriesForScenarios({ name, entries, plans }: NamedEntries, scenarios: readonly string[]): NamedEntries {
  const ordinary = entries.filter(({ expect }) => expect === undefined);
  if (ordinary.length === 0)
    throw badInput(
      'scenario-conflict',
      `--scenario: expected a suite with an entry that should pass, but ${name} has only stored plans or entries with \`expect\``,
    );
  const drawn = ordinary.filter(({ nemesis }) => nemesis.kind === 'random');
  const chosen = drawn.length > 0 ? drawn : ordinary;

  const leftOut = entries.filter((entry) => !chosen.includes(entry)).map((entry) => `the entry ${entry.name}`);
  if (plans !== undefined) leftOut.push('the stored plans');
  if (chosen.some(({ nemesis }) => nemesis.kind === 'schedule')) leftOut.push('the steps of `schedule`');
  if (chosen.some(({ gate }) => gate !== undefined)) leftOut.push('the limits and any baseline of `gate`, which are for other faults');
  if (leftOut.length > 0) process.stderr.write(`faultline: left out with --scenario: ${leftOut.join('; ')}\n`);
  return {
    name: takeName(name, new Set(), '-scenarios'),
    entries: chosen.map((entry) => ({ ...preparedForScenarios(entry), scenarios, sourceIndex: entries.indexOf(entry) })),
  };
}

function preparedForScenarios({ gate: _, ...entry }: SuiteEntry): SuiteEntry {
  const { nemesis, open = [] } = entry;
  const limits = { ...entry.limits, minOkDuringFaults: 0 };
  if (nemesis.kind === 'random') return { ...entry, limits, nemesis: { ...nemesis, hasScenarios: true } };
  return {
    ...entry,
    limits,
    // `withDefaultFaults` fills in what is open.
    nemesis: { kind: 'random', randomFaults: [], intervalMs: 0, durationMs: 0, hasScenarios: true },
    open: [...open, 'faults', 'interval', 'duration'],
  };
}

/** Replaces each entry that has `scenarios` by one for each of them. */
export function splitByScenario(entries: readonly SuiteEntry[], systems: Systems, isBuiltIn: boolean): SuiteEntry[] {
  const taken = new Set(entries.filter(({ scenarios }) => scenarios === undefined).map(({ name }) => name));
  return entries.flatMap(({ scenarios, ...source }, index): SuiteEntry[] => {
    const entry = { sourceIndex: index, ...source };
    const { nemesis } = entry;
    if (scenarios === undefined || nemesis.kind !== 'random') return [entry];
    return selectScenarios(scenarios, entry, systemOf(systems, entry.system)).map((only) => ({
      ...withScenarioDefaults(entry),
      name: isBuiltIn && planNamePattern.test(only.name) ? takeName(only.name, taken) : takeName(entry.name, taken, `-${only.name}`),
      nemesis: { ...nemesis, hasScenarios: true, only },
    }));
  });
}

function selectScenarios(names: readonly string[], entry: Pick<SuiteEntry, 'system'>, system: ResolvedSystem): ScenarioSelection[] {
  for (const name of names) {
    const problem = describeUnknownScenario(name, scenarioNamesOf(system));
    if (problem !== undefined) throw badInput('unknown-scenario', `scenarios of ${system.name}: ${problem}`);
  }
  const all = scenariosOfAll(system, entry.system.nodes);
  const selected = new Set(names.flatMap((name) => (name === 'all' ? all : name)));
  if (selected.size === 0) throw badInput('empty-selection', `nothing to run: no scenario applies to ${system.name}`);
  return [...selected].map((name) => ({ name, isRequired: names.includes(name) }));
}

/** Many scenarios stop all service, so no operation has to succeed during them. A cell of a matrix has no room for several entries. */
function withScenarioDefaults({ place: _, ...entry }: SuiteEntry): SuiteEntry {
  const open = new Set<OpenKey>(entry.open).add('interval');
  if (entry.phases.safetyMs === undefined) open.add('timeLimit');
  const stated = open.has('minOkDuringFaults') ? undefined : entry.limits.minOkDuringFaults;
  return { ...entry, limits: { ...entry.limits, minOkDuringFaults: stated ?? 0 }, open: [...open] };
}

/** The options that repeat a run of this entry: `--scenario` names only its scenario. */
export function narrowedTo<Flags extends SubjectFlags>(entry: SuiteEntry, flags: Flags): Flags {
  const scenario = onlyScenarioOf(entry);
  return flags.scenario === undefined || scenario === undefined ? flags : { ...flags, scenario };
}

/** Whether the options of `narrowedTo` select only one of these entries. */
export function narrowsToOne(entries: readonly SuiteEntry[], { scenario }: SubjectFlags): boolean {
  if (scenario === undefined) return entries.length === 1;
  return entries.every(({ sourceIndex }) => sourceIndex === entries[0]?.sourceIndex);
}

/**
 * The options that, with `--scenario`, run a scenario of this entry on the same system, with the same load and checks. Undefined if
 * `--scenario` would leave the entry out or could not select it, or if its strategy has drawn the cluster.
 */
export function selectionForScenarios(
  entry: SuiteEntry,
  entries: readonly SuiteEntry[],
  { nemesis, plan }: SubjectFlags,
  strategy: ExploreStrategy,
): { readonly grep?: string } | undefined {
  if (strategy !== 'random' || plan !== undefined || entry.nemesis.kind !== 'random' || entry.expect !== undefined) return undefined;
  if (entries.length === 1) return {};
  const prefix = `${entry.name}-`;
  // Another system may not have the scenario, and a long name is shortened to make room for that of the scenario.
  const isInTheWay = ({ name, system }: SuiteEntry): boolean =>
    name.startsWith(prefix) || system.name !== entry.system.name || system.from !== entry.system.from;
  if (nemesis !== undefined || entries.some(isInTheWay) || prefix.length > planNameLengthMax / 2) return undefined;
  return { grep: `^${prefix.replaceAll('.', '\\.')}` };
}

/** A run for each scenario of `--scenario`, with the system, load and checks of a stored plan. */
export function splitPlanByScenario({ plan, system }: Expansion, names: readonly string[], systems: Systems, limitMs?: Ms): Expansion[] {
  const { aims, name } = plan;
  if (names.length === 0) throw noScenario();
  if (aims === undefined)
    throw badInput('plan-is-whole', '--scenario: expected the plan of a run that had scenarios, got one with fixed faults');
  const taken = new Set<string>();
  return selectScenarios(names, plan, system).map((only) => {
    const named = { ...plan, aims, name: takeName(name, taken, `-${only.name}`) };
    const alone = withOnlyScenario(named, only, system);
    return resolvePlan({ ...alone, phases: { ...alone.phases, safetyMs: limitMs ?? alone.phases.safetyMs } }, systems);
  });
}

export function onlyScenarioOf({ nemesis }: SuiteEntry): string | undefined {
  return nemesis.kind === 'random' ? nemesis.only?.name : undefined;
}
