/** The models, and the checkers that runs use. */
import { type Checker, type CheckerResult, defined } from '../../src/core/index.ts';
import { gCounter, pnCounter } from './counters.ts';
import { IndexedLog } from './indexed-log.ts';
import { kafka } from './kafka.ts';
import { checkLog, type Model, type Promises } from './model.ts';
import { HistoryError, OperationLog } from './operations.ts';
import { broadcast, setFull } from './set-full.ts';
import { atLeastOnceQueue, totalQueue } from './total-queue.ts';
import { uniqueIds } from './unique-ids.ts';
import { watch } from './watch.ts';

export const models: readonly Model[] = [setFull, broadcast, gCounter, pnCounter, uniqueIds, totalQueue, atLeastOnceQueue, kafka, watch];

export const eventualCheckers: readonly Checker[] = models.map((model) => {
  const { name, description, about, rules, words } = model;
  return {
    name,
    description,
    about,
    rules,
    ...defined({ words }),
    open({ plan, recorded }) {
      const log = model.isCheckedByKey && recorded !== undefined ? new IndexedLog(recorded) : new OperationLog();
      const promises = { ...plan.workload.queue, settleMs: plan.phases.settleMs };
      return { history: (event) => log.add(event), finish: () => checkRun(model, log, promises) };
    },
  };
});

/** A value that the model cannot interpret may be a mistake of the client, and so is no violation by the system. */
function checkRun(model: Model, log: OperationLog, promises: Promises): CheckerResult {
  try {
    return checkLog(model, log, promises);
  } catch (error) {
    if (!(error instanceof HistoryError)) throw error;
    const reason = `event ${log.indexAt(error.position)} breaks the rules of the workload: ${error.message}`;
    return { verdict: 'unknown', reason, findings: [] };
  }
}
