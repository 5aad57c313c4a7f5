/** Which strategy draws the plan of a simulated run if `--explore` names none. */
import { hasGroup } from '../../agenda/index.ts';
import { baselineFileOf, drawPlan, type ExploreStrategy, type SeedStrategies, seedSharesOf } from '../../campaign/index.ts';
import { fixedNodesOf, hasDefault, orUndefined, type Systems } from '../../core/index.ts';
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
