/** The names that an entry of `known` may have, so that a misspelt one is refused. */
import {
  type Checker,
  crashAnomalies,
  fixedNodesOf,
  type ResolvedSystem,
  ruleOfCrashAnomaly,
  spellingsOfAnomaly,
} from '../../core/index.ts';
import { anomalyNames } from '../../findings/index.ts';
import { builtInChecks, checkersFor, customCheckers } from '../../run/index.ts';
import type { FindingNames } from '../../suite/index.ts';

type Reporter = Pick<Checker, 'name' | 'rules' | 'findingNames'>;

const crashPoints: Reporter = {
  name: 'crash-points',
  findingNames: { rules: crashAnomalies.map(ruleOfCrashAnomaly), anomalies: crashAnomalies },
};

/** Without a system, as for the commands of `crash`, nothing is known about invariants and services. */
export function findingNamesOf(systems: readonly ResolvedSystem[]): FindingNames {
  const shipped: Reporter[] = [...checkersFor().values(), ...builtInChecks.filter(({ findingNames }) => findingNames), crashPoints];
  const ofSystems: Reporter[] = systems.flatMap(customCheckers).filter((checker) => !shipped.includes(checker));
  const all = [...ofSystems, ...shipped];
  return (field, checkerName) => {
    const named = all.find(({ name }) => name === checkerName);
    // A module's checker need not declare what it reports.
    const isOpen = named !== undefined && (ofSystems.includes(named) || reporterRuleNames(named).length === 0);
    switch (field) {
      case 'checker':
        return all.map(({ name }) => name);
      case 'rule':
        return isOpen ? undefined : (named === undefined ? all : [named]).flatMap(reporterRuleNames);
      case 'anomaly':
        return isOpen ? undefined : [...anomalyNames, ...all.flatMap(anomaliesOf)].flatMap(spellingsOfAnomaly);
      case 'invariant':
        return isOpen || checkerName === 'assertions' || systems.length === 0 ? undefined : systems.flatMap(invariantNames);
      case 'service':
        return systems.length === 0 ? undefined : systems.flatMap(serviceNames);
      default:
        return field satisfies never;
    }
  };
}

function reporterRuleNames({ rules = {}, findingNames }: Reporter): string[] {
  return [...Object.keys(rules), ...(findingNames?.rules ?? [])];
}

function anomaliesOf({ rules = {}, findingNames }: Reporter): string[] {
  return [...Object.values(rules).flatMap(({ anomaly }) => anomaly ?? []), ...(findingNames?.anomalies ?? [])];
}

function invariantNames({ catalog: { workloads = [] } }: ResolvedSystem): string[] {
  return workloads.flatMap(({ invariants = [] }) => invariants.map(({ name }) => name));
}

function serviceNames(system: ResolvedSystem): string[] {
  return fixedNodesOf(system) === undefined ? [] : system.services.map(({ name }) => name);
}
