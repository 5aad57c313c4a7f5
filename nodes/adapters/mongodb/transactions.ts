/**
 * The operations of `list-append`, `rw-register` and `bank` as transactions with the read concern `snapshot`. Errors mean what the drivers'
 * specification of transactions says: once the commit has been sent, only the label `TransientTransactionError` shows that it has failed.
 */
import type { ClientSession, Collection, Document, MongoClient } from 'mongodb';
import type { CommonError, Json, Transaction, TransactionStep } from '../../../src/core/index.ts';
import { type AttemptResult, error, ok } from '../../../src/system/index.ts';
import { collectionName, databaseName, isOutage } from './driver.ts';

type Entry = Document & { readonly _id: string };

const operators = { w: '$set', append: '$push', add: '$inc' } as const;

/** A transaction that only reads commits too: its snapshot is promised only after a commit with the write concern `majority`. */
export async function runTransaction(driver: MongoClient, { steps, answer }: Transaction): Promise<AttemptResult> {
  const entries = driver.db(databaseName).collection<Entry>(collectionName);
  const session = driver.startSession();
  const results: Json[] = [];
  let stage: Stage = 'steps';
  try {
    session.startTransaction({ readConcern: { level: 'snapshot' } });
    for (const step of steps) results.push(await runStep(step, entries, session));
    stage = 'commit';
    await session.commitTransaction();
    return ok(answer(results));
  } catch (cause) {
    const meaning = meaningOf(cause, stage);
    if (meaning === undefined) throw cause;
    return error(meaning);
  } finally {
    // This aborts a transaction that is still open. After an outage it waits for a primary, which must not delay a definite error.
    session.endSession().catch(() => {});
  }
}

async function runStep([f, _id, value]: TransactionStep, entries: Collection<Entry>, session: ClientSession): Promise<Json> {
  if (f === 'r') return (await entries.findOne({ _id }, { session }))?.['value'] ?? null;
  await entries.updateOne({ _id }, { [operators[f]]: { value } }, { upsert: true, session });
  return null;
}

type Stage = 'steps' | 'commit';

/** Undefined if neither a conflict nor a fault explains the error. */
export function meaningOf(cause: unknown, stage: Stage): CommonError | undefined {
  const { errorLabels = [] } = Object(cause);
  if (errorLabels.includes('UnknownTransactionCommitResult')) return 'leadership-lost';
  // The driver sends a commit twice, and an outage at the second try says nothing about the first, whatever its label.
  if (isOutage(cause)) return stage === 'commit' ? 'leadership-lost' : 'no-leader';
  return errorLabels.includes('TransientTransactionError') ? 'rolled-back' : undefined;
}
