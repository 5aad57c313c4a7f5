import { modelName } from '../../src/cli/commands/list.ts';
import { type Workload, workloadDefaults } from '../../src/core/index.ts';
import { checkerNames, workloadsFor } from '../../src/run/index.ts';
import { aboutText, code, limitsAndSources, page, table } from './markdown.ts';

export function workloadsPage(): string {
  const workloads = [...workloadsFor().values()];
  return page(
    'Workloads',
    'A workload defines the operations of the clients and the checkers of a run. Select one in a suite (`workload: kv`, or `workload: { name: kv, keys: 5, operationsPerRotation: 60, mix: { get: 50, put: 50 } }`) or with `--workload`. Many workloads use `keys` keys at a time, and change to new ones after `operationsPerRotation` operations, so that the history of a key stays short. With `shared` in that column, all clients use [the same short-lived keys](../guides/databases.md#keys), unless the suite sets `operationsPerRotation`. `npx faultline list kv` says more about `kv`.',
    'The table has the defaults, with `keys` for the workloads that change their keys in this way. Operations without a share depend on the state of the client. The workloads from `transfers` on belong to single systems. By default, a run also has the checkers of its system, `statistics` and `performance`.',
    table(['workload', 'operations', 'checkers', 'model', '`keys`', '`operationsPerRotation`', '`settle`'], workloads.map(workloadRow)),
    ...workloads.flatMap(({ name, about }) => [`## ${name}`, aboutText(about, ['Property', ...limitsAndSources])]),
  );
}

function workloadRow(workload: Workload): string[] {
  const { name, model, settleMs = 0 } = workload;
  const { mix, keyCount, operationsPerRotation } = workloadDefaults(workload);
  const rotation = workload.changesPerKey === undefined ? String(operationsPerRotation) : 'shared';
  const total = Object.values(mix).reduce((sum, weight) => sum + weight, 0);
  const share = (weight: number): string => (workload.next === undefined ? ` ${Math.round((100 * weight) / total)}%` : '');
  const operations = Object.entries(mix).map(([f, weight]) => `${code(f)}${share(weight)}`);
  const own = checkerNames(workload.checkers).filter((checker) => !['statistics', 'performance'].includes(checker));
  return [
    `[${code(name)}](#${name})`,
    operations.join(', '),
    own.map(code).join(', '),
    model === undefined ? '' : code(modelName(model)),
    ...(rotatesKeys(workload) ? [String(keyCount), rotation] : ['', '']),
    settleMs === 0 ? '' : `${settleMs / 1000}s`,
  ];
}

/** Other workloads choose their keys themselves, or have none. */
function rotatesKeys({ key, operations }: Workload): boolean {
  return key === undefined && Object.values(operations).some(({ keyless, keys }) => keyless !== true || keys !== undefined);
}
