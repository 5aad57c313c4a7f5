/** Tries whether a node and its data come back after a kill. */
import { isTolerated, stdioOf } from '../../core/index.ts';
import { formatDuration } from '../../report/index.ts';
import type { Trial } from './trial.ts';
import { describeFailure } from './try-faults.ts';
import { tryRead, type Written } from './try-operations.ts';

export async function comeBack(trial: Trial, written: Written | undefined): Promise<void> {
  const [node = ''] = trial.nodes;
  const what = `${node} comes back after a kill`;
  const from = performance.now();
  const failed =
    (await trial.call((done) => trial.cluster.kill(node, done))) ??
    (await trial.call((done) => trial.cluster.start(node, trial.options(), done)));
  if (failed !== undefined) trial.stop(what, describeFailure(failed));
  trial.report({ what: `${what} (${formatDuration(performance.now() - from)})`, works: true });
  if (written === undefined) return;
  const value = await tryRead(trial, written.read, 'a client reads again');
  const isLost = JSON.stringify(value) !== JSON.stringify(written.value);
  if (isLost && !isTolerated(trial.expansion.system, 'kill', trial.options().config))
    return trial.report({ what: 'the data has not survived the kill, as `tolerates` says', works: true });
  const { system } = trial.expansion;
  if (isLost && stdioOf(system) !== undefined && system.catalog.defaultFaults?.some((name) => name.startsWith('kill')) === false)
    return trial.report({ what: 'the data has not survived the kill, so test it only with other faults', works: true });
  const inMemory =
    "If it keeps its data only in memory, add this to the module: tolerates: (kind) => !['kill', 'restart', 'power-cut'].includes(kind)";
  const advice = `Before the kill it was ${JSON.stringify(written.value)}, now it is ${JSON.stringify(value)}: a run with kills will report that as a violation. ${inMemory}.`;
  trial.report({ what: 'the data has survived the kill', works: !isLost, ...(isLost ? { advice } : {}) });
}
