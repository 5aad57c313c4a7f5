import { getOrInsert, operationErrors, orUndefined, type Plan, publicEnvOf, type ResolvedSystem } from '../../core/index.ts';
import { type Declarations, type NodeEnvironment, Secrets, secretsInDescription } from '../../secrets/index.ts';
import { readInputFile } from '../../suite/index.ts';
import { isCode } from '../bundle/project-files.ts';
import { checkersFor, recordedEpochName } from '../plan/systems.ts';

/** The masker of a run. `environment`: the secrets that it is given. A stored run has no `system`. */
export function secretsOf(plan: Plan, system?: ResolvedSystem, environment: NodeEnvironment = {}): Secrets {
  const { from } = plan.system;
  return new Secrets(environment, { ...declarationsOf(plan, system), written: from === undefined ? [] : secretsWrittenIn(from) });
}

/** A campaign has thousands of runs of one description. */
const writtenByText = new Map<string, readonly string[]>();

/** The description of a stored run may be on another machine. */
function secretsWrittenIn(path: string): readonly string[] {
  const text = orUndefined(() => readInputFile(path)) ?? '';
  return getOrInsert(writtenByText, text, () => secretsInDescription({ path, text, isCode: isCode(path) }));
}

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
