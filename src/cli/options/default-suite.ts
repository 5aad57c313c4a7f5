/** What a system gets if the user names no suite, or no faults. */
import { existsSync } from 'node:fs';
import { possibleRandomFaults } from '../../campaign/index.ts';
import {
  declaresWhoServes,
  defined,
  findSystem,
  fixedNodesOf,
  isForScenarios,
  type ResolvedSystem,
  type Systems,
  type WorldName,
  worldFor,
  worldNamed,
} from '../../core/index.ts';
import { checkerNames, faultSupport, type SystemRef, workloadsFor } from '../../run/index.ts';
import { type OpenKey, type SuiteEntry, shippedSuite } from '../../suite/index.ts';
import type { SubjectFlags } from './options.ts';

/** A built-in system may have a suite of its name, with times that fit it. */
export function defaultSuite(system: SystemRef, systems: Systems): string {
  const found = findSystem(systems, system);
  if (found !== undefined && fixedNodesOf(found) !== undefined) return shippedSuite('services');
  if (system.from !== undefined) return shippedSuite('own');
  if (existsSync(shippedSuite(system.name))) return shippedSuite(system.name);
  // The smoke suite demands service during its faults, which not every built-in system promises.
  return found !== undefined && declaresWhoServes(found) ? shippedSuite('smoke') : shippedSuite('own');
}

/** The user has not chosen the values of a built-in suite, so its scenarios may need more clients, time and kinds of fault. */
export function withOpenDefaults(entry: SuiteEntry, flags: SubjectFlags): SuiteEntry {
  if (entry.nemesis.kind !== 'random') return entry;
  const open = [...(entry.open ?? [])];
  open.push(flags.nemesis === undefined ? 'faults' : 'pace');
  if (entry.nemesis.hasScenarios === true)
    open.push(...(['concurrency', 'rate', 'timeLimit'] as const).filter((key) => flags[key] === undefined));
  return { ...entry, open };
}

/** An entry without `faults` gets those of its system's built-in entry, with their pace, time limit and limits. What it states holds. */
export function withDefaultFaults(entry: SuiteEntry, flags: SubjectFlags, loadBuiltIn: () => SuiteEntry | undefined): SuiteEntry {
  const { nemesis, open: before = [] } = entry;
  if (nemesis.kind !== 'random' || !before.includes('faults')) return entry;
  const builtIn = loadBuiltIn();
  if (builtIn?.nemesis.kind !== 'random') throw new Error('a built-in suite has no random faults');
  const open: OpenKey[] = before.filter((key) => key !== 'faults' || flags.nemesis === undefined);
  if ((entry.phases.safetyMs ?? flags.timeLimit) === undefined) open.push('timeLimit');
  if (entry.limits.minOkDuringFaults === undefined) open.push('minOkDuringFaults');
  const { randomFaults, intervalMs, durationMs } = builtIn.nemesis;
  return {
    ...entry,
    nemesis: {
      ...nemesis,
      randomFaults,
      ...(open.includes('interval') && { intervalMs }),
      ...(open.includes('duration') && { durationMs }),
    },
    phases: { ...defined({ safetyMs: builtIn.phases.safetyMs }), ...entry.phases },
    limits: { ...builtIn.limits, ...entry.limits },
    open,
  };
}

/** Leaves out the default faults that are impossible here or with so few nodes, and those that the system does not promise to survive. */
export function withSuitableFaults(entry: SuiteEntry, systems: Systems, world: WorldName): SuiteEntry {
  const system = findSystem(systems, entry.system);
  if (entry.nemesis.kind !== 'random' || entry.open?.includes('faults') !== true || system === undefined) return entry;
  const support = faultSupport(system, worldFor(system, world), { ...system.config, ...entry.system.config });
  const { defaultFaults } = system.catalog;
  const possible = possibleRandomFaults(defaultFaults, support).filter(([, { minNodes }]) => minNodes <= entry.system.nodes.length);
  const suitable = new Set(possible.map(([name]) => name).filter((name) => !isForScenarios(support.faults[name])));
  // In namespaces, a reset would send all connections of a cluster through proxies.
  if (defaultFaults === undefined && worldNamed(worldFor(system, world)).privateNamespaces && fixedNodesOf(system) === undefined)
    suitable.delete('reset');
  const usual = (defaultFaults ?? entry.nemesis.randomFaults).filter((name) => suitable.has(name));
  const randomFaults = [...new Set([...usual, ...faultsOfAttachment(system, entry.system.nodes.length)])];
  return { ...entry, nemesis: { ...entry.nemesis, randomFaults } };
}

/** Naming a fault in the attach file selects it. One that serves a scenario is left to that. */
function faultsOfAttachment({ attachment, catalog: { faults = {} } }: ResolvedSystem, nodeCount: number): string[] {
  const named = attachment === undefined ? [] : [...Object.keys(attachment.faults), ...attachment.moduleFaults];
  return named.filter((name) => Object.hasOwn(faults, name) && !isForScenarios(faults[name]) && (faults[name]?.minNodes ?? 1) <= nodeCount);
}

/**
 * For an entry whose workload the user has not chosen. `linearizability` needs a model, so if the chosen checkers have it and the
 * workload has none, the system's first workload that has all of these checkers runs instead.
 */
export function withCheckableWorkload(entry: SuiteEntry, systems: Systems): SuiteEntry {
  const { checkers = [] } = entry;
  const system = findSystem(systems, entry.system);
  if (system === undefined || !checkers.includes('linearizability')) return entry;
  const known = workloadsFor(system);
  if (known.get(entry.workload.name)?.model !== undefined) return entry;
  const { workloads = [], otherWorkloads = [], checkers: ofSystem } = system.catalog;
  const fitting = [...workloads, ...otherWorkloads.flatMap((name) => known.get(name) ?? [])].find((workload) => {
    const usual = checkerNames([...workload.checkers, ...ofSystem]);
    return workload.model !== undefined && checkers.every((name) => usual.includes(name));
  });
  return fitting === undefined ? entry : { ...entry, workload: { name: fitting.name } };
}
