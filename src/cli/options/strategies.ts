/** Which strategy draws the plan of a simulated run if `--explore` names none. */
import { hasGroup } from '../../agenda/index.ts';
import { baselineFileOf, drawPlan, type ExploreStrategy, readBaseline, type SeedStrategies, seedSharesOf } from '../../campaign/index.ts';
import { fixedNodesOf, hasDefault, orUndefined, type Systems, type WorldName, worldNamed } from '../../core/index.ts';
import { systemOf } from '../../run/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import type { SubjectFlags } from './options.ts';
import { onlyScenarioOf } from './scenario-entries.ts';

/** The strategy of `run`. A directed plan and an entry with scenarios run as they do on real processes. */
export function strategyOf(entry: SuiteEntry, { explore, plan }: SubjectFlags): ExploreStrategy {
  const runsScenarios = hasScenarios(entry) && hasDefault(entry, 'scenarios-in-simulation');
  return explore ?? (plan !== undefined || runsScenarios ? 'random' : 'swarm');
}

interface SimSearch {
  readonly systems: Systems;
  readonly isBuiltIn: boolean;
  /** Of all shards. */
  readonly firstSeed: number;
}

/**
 * The strategies of `sim`: the swarm, with a share of the seeds for the scenarios. A suite that asks for
 * them also gets the first seed, which may be the only one. A baseline needs the plans that `run` has measured.
 */
export function simStrategiesOf(entry: SuiteEntry, flags: SubjectFlags, { systems, isBuiltIn, firstSeed }: SimSearch): SeedStrategies {
  const hasOneStrategy = (flags.explore ?? onlyScenarioOf(entry) ?? baselineFileOf(entry)) !== undefined;
  if (hasOneStrategy || !hasScenarios(entry)) return { usual: strategyOf(entry, flags) };
  // A swarm may draw the nodes that the entry lacks for its faults. Any other error comes again with the first seed.
  const plain = orUndefined(() => drawPlan(entry, firstSeed, 'random', {}, systems));
  if (plain === undefined) return { usual: 'swarm' };
  // A system with services has no cluster to draw, so `deep` only gives some of its seeds more stalls.
  if (fixedNodesOf(plain.system) !== undefined) return { usual: 'random', ofScenarios: 'deep' };
  const hasFailovers = hasGroup(plain.plan, 'failover');
  if (hasFailovers && seedSharesOf(entry, plain.system, 'simulated') === 'single-scenarios') {
    const strategies = { usual: 'swarm', ofScenarios: 'deep', hasSingleScenarios: true } as const;
    return isBuiltIn ? strategies : { ...strategies, plainSeed: firstSeed };
  }
  if (isBuiltIn) return { usual: 'swarm', ofScenarios: hasFailovers ? 'deep' : 'swarm' };
  return { usual: 'swarm', ofScenarios: hasFailovers ? 'deep' : 'random', plainSeed: firstSeed };
}

export function hasScenarios({ nemesis }: SuiteEntry): boolean {
  return nemesis.kind === 'random' && nemesis.hasScenarios === true;
}

/** An entry whose baseline has no `planVersion` keeps the faults that were measured: it gets edition 0. A file that cannot be read is left to the gate. */
export function markOldBaselines(
  entries: readonly SuiteEntry[],
  systems: Systems,
  { explore }: SubjectFlags,
  world: WorldName,
): SuiteEntry[] {
  const files = new Set(entries.map(baselineFileOf));
  const baselines = new Map([...files].map((file) => [file, file === undefined ? undefined : orUndefined(() => readBaseline(file, ''))]));
  return entries.map((entry) => {
    const figures = baselines.get(baselineFileOf(entry))?.[entry.name];
    if (figures === undefined || figures.planVersion !== undefined) return entry;
    const isSwarm = explore === undefined && !worldNamed(entry.world ?? world).realProcesses;
    const isCluster = fixedNodesOf(systemOf(systems, entry.system)) === undefined;
    if (isSwarm && isCluster && hasScenarios(entry))
      process.stderr.write(
        `faultline: ${entry.name}: its baseline was measured with --explore swarm, which has no failover scenarios, so these runs use that too. \`run --world simulated --update-baseline\` measures it with the scenarios\n`,
      );
    if (entry.edition !== undefined)
      process.stderr.write(
        `faultline: ${entry.name}: its baseline is older than edition ${entry.edition}, so it keeps the faults and the load that were measured. \`run --update-baseline\` lifts that\n`,
      );
    return { ...entry, edition: 0 };
  });
}
