/** Tries whether a node and its data come back after a kill. */
import { processesOf } from '../../cluster/index.ts';
import { isTolerated, type Json, stdioOf } from '../../core/index.ts';
import { formatDuration } from '../../report/index.ts';
import type { Answer, Trial } from './trial.ts';
import { describeFailure } from './try-faults.ts';
import { changeOfOtherKey, reportRead, type Written } from './try-operations.ts';

export async function comeBack(trial: Trial, written: Written | undefined): Promise<void> {
  const [node = ''] = trial.nodes;
  const what = `${node} comes back after a kill`;
  const from = performance.now();
  const failed =
    (await trial.call((done) => processesOf(trial.cluster).kill(node, done))) ??
    (await trial.call((done) => trial.cluster.start(node, trial.options(), done)));
  if (failed !== undefined) trial.stop(what, describeFailure(failed));
  trial.report({ what: `${what} (${formatDuration(performance.now() - from)})`, works: true });
  if (written !== undefined) await findData(trial, written);
}

async function findData(trial: Trial, written: Written): Promise<void> {
  const allowedLoss = describeAllowedLoss(trial);
  const isWritten = (value: Json): boolean => JSON.stringify(value) === JSON.stringify(written.value);
  const { last, early } = await readUntil(trial, written, (value) => allowedLoss !== undefined || isWritten(value));
  const value = reportRead(trial, written.read, last, 'a client reads again');
  const what = 'the data has survived the kill';
  if (isWritten(value)) {
    trial.report({ what, works: true });
    if (early !== undefined) reportEarlyRead(trial, written, early);
    return;
  }
  if (allowedLoss !== undefined) return trial.report({ what: allowedLoss, works: true });
  const waited = formatDuration(trial.expansion.plan.phases.convergenceMs);
  const advice = [
    `Before the kill it was ${trial.show(written.value)}, now it is ${trial.show(value)}: a run with kills will report that as a violation.`,
    `If the program needs more than ${waited} to replay its log, raise \`convergence\` in a suite.`,
    "If it keeps its data only in memory, add this to the module: tolerates: (kind) => !['kill', 'restart', 'power-cut'].includes(kind).",
  ];
  trial.report({ what, works: false, advice: advice.join('\n') });
}

/** What to say if the data is lost; undefined if the system promises to keep it. */
function describeAllowedLoss(trial: Trial): string | undefined {
  const { system } = trial.expansion;
  if (!isTolerated(system, 'kill', trial.options().config)) return 'the data has not survived the kill, as `tolerates` says';
  if (stdioOf(system) !== undefined && system.catalog.defaultFaults?.some((name) => name.startsWith('kill')) === false)
    return 'the data has not survived the kill, so test it only with other faults';
  return undefined;
}

interface Reads {
  /** The last answer, or why there was none. */
  last: Answer | string;
  /** The first value that was not the expected one. */
  early?: Json;
}

/** Reads again for as long as nodes may take to converge, because a node may be ready before it has replayed its log. */
async function readUntil(trial: Trial, { read }: Written, isExpected: (value: Json) => boolean): Promise<Reads> {
  const reads: Reads = { last: '' };
  let hasWritten = false;
  const readAgain = async (): Promise<boolean> => {
    reads.last = await trial.performWithNewClient(read);
    if (typeof reads.last === 'string') return false;
    if (isExpected(reads.last.value)) return true;
    if (reads.early === undefined) reads.early = reads.last.value;
    // Some stores apply their log only when they commit the next entry.
    const change = hasWritten ? undefined : changeOfOtherKey(trial, read.key);
    if (change !== undefined) hasWritten = typeof (await trial.performWithNewClient(change)) !== 'string';
    return false;
  };
  await trial.until(readAgain, trial.expansion.plan.phases.convergenceMs);
  return reads;
}

/** Only linearizability certainly forbids a stale read. */
function reportEarlyRead(trial: Trial, written: Written, early: Json): void {
  const what = 'a read after the restart was stale';
  const seen = `It returned ${trial.show(early)}. Reads before the kill and later returned ${trial.show(written.value)}.`;
  if (!trial.expansion.plan.checkers.includes('linearizability')) return trial.report({ what, works: true, advice: seen });
  const remedy = 'The program must refuse or delay reads until it has recovered its data.';
  trial.report({ what, works: true, isFinding: true, advice: `${seen} ${remedy}` });
}
