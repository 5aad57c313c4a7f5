import { operationErrors, type Plan, publicEnvOf, type ResolvedSystem } from '../../core/index.ts';
import type { Declarations } from '../../secrets/index.ts';
import { checkersFor, recordedEpochName } from '../plan/systems.ts';

/** What is no secret in a run, because its plan, its checkers or its module declare it. A stored run has no `system`. */
export function declarationsOf(plan: Plan, system?: ResolvedSystem): Declarations {
  const ofCheckers = [...checkersFor(system).values()].flatMap(({ name, rules = {}, findingNames, words = [] }) => [
    name,
    ...Object.keys(rules),
    ...(findingNames?.rules ?? []),
    ...words,
  ]);
  const ofClients = (system?.services ?? []).flatMap(({ clients }) => Object.keys(clients.errors ?? {}));
  return {
    plan,
    words: [...ofCheckers, ...Object.keys(operationErrors), ...ofClients, recordedEpochName(plan)],
    publicNames: system === undefined ? [] : publicEnvOf(system),
  };
}
