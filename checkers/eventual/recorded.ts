/** The models of this folder as checkers of operations that were recorded elsewhere. */
import { badInput, defined, type Finding, type JsonObject, type Verdict } from '../../src/core/index.ts';
import {
  type Checked,
  type HistoryChecker,
  type HistoryOptions,
  type ReadingLog,
  RefusedEvent,
  type Session,
  sessionChecker,
} from '../recorded/index.ts';
import { models } from './checkers.ts';
import { checkLog, type Model } from './model.ts';
import { HistoryError, OperationLog } from './operations.ts';

export const eventualModels: readonly string[] = models.map(({ name }) => name);

interface Result {
  readonly verdict: Verdict;
  /** Absent if the verdict is `valid`. */
  readonly reason?: string;
  readonly operations: number;
  /** One for each broken rule, the worst first. */
  readonly findings: readonly Finding[];
  /** Counts and latencies, which depend on the model. `summary` has them as sentences. */
  readonly data: JsonObject;
}

export type CheckedOperations = Checked<Result>;

export function eventualChecker(name: string, options: HistoryOptions): HistoryChecker<CheckedOperations> {
  const model = models.find((each) => each.name === name);
  if (model === undefined) throw badInput('unknown-model', `expected a model out of ${eventualModels.join(', ')}, got '${name}'`);
  const { detectsPairs, uses = ['nil'], keysInValues, vocabulary } = model;
  return sessionChecker(
    {
      name,
      uses,
      vocabulary,
      reading: { isBuiltIn: true, mayLackInvocations: true, ...(detectsPairs ? {} : { independent: false }), ...defined({ keysInValues }) },
      init: model.init ?? [],
      open: (reading) => openSession(model, options, reading),
    },
    options,
  );
}

function openSession(
  model: Model,
  { unansweredDequeue, emptyErrors, skipFields = [] }: HistoryOptions,
  reading: ReadingLog,
): Session<Result> {
  const log = new OperationLog();
  for (const name of skipFields) log.skippedFields.add(name);
  const refusalOf = (error: unknown): unknown =>
    error instanceof HistoryError ? new RefusedEvent(error, log.lineAt(error.position), log.indexAt(error.position)) : error;
  return {
    add(event, line) {
      try {
        log.add(event, line);
      } catch (error) {
        throw refusalOf(error);
      }
    },
    finish(limits) {
      try {
        const { verdict, reason, findings, data } = checkLog(model, log, defined({ unansweredDequeue, emptyErrors }), limits);
        for (const [name, at] of log.ignoredFields) reading.addField(name, undefined, undefined, log.lineAt(at) ?? at + 1);
        return { verdict, ...defined({ reason }), operations: log.count, findings, data };
      } catch (error) {
        throw refusalOf(error);
      }
    },
  };
}
