/** The names of causes, and the words for what a crash has lost. The rule of a finding is made of its name, so names must not change. */
import { describeOperation } from '../core/index.ts';
import { formatCount } from '../report/index.ts';
import type { CrashRecord, Loss } from './record.ts';
import type { UnsyncedSteps } from './smallest-loss.ts';

/** The check fails at this point because of a line that the workload has just printed. */
export function nameEarlyLine(record: CrashRecord, point: number, isPowerCut: boolean): string {
  const hasLaterWriteBack = record.operations.some((_, index) => index >= point && record.isMapped(index));
  return isPowerCut && hasLaterWriteBack ? 'missing msync' : 'early acknowledgement';
}

/** The operation with this index begins a range of failing points. */
export function nameRange(record: CrashRecord, index: number): string {
  const { operations } = record;
  if (record.stepOf(index)?.isInPlace === true) return 'file rewritten in place';
  if (operations[index + 1]?.isRest === true) return 'interrupted write';
  const createsFile = (at: number): boolean =>
    ['create', 'mkdir'].includes(operations[at]?.call ?? '') && operations[at]?.file === operations[index]?.file;
  return [index, index - 1, index - 2].some(createsFile) ? 'non-atomic creation' : 'non-atomic update';
}

export function nameLoss(record: CrashRecord, loss: Loss, unsynced: UnsyncedSteps): string {
  if (loss.page !== undefined) return 'reordered writes';
  if (loss.tornBytes !== undefined) return record.stepOf(loss.index)?.isInPlace === true ? 'file rewritten in place' : 'torn write';
  return unsynced.inodeOf(loss) === undefined ? 'missing directory sync' : 'missing fsync';
}

/** Continues "a power cut that". */
export function describeLoss(record: CrashRecord, loss: Loss, unsynced: UnsyncedSteps): string {
  const { index, tornBytes, page } = loss;
  if (page !== undefined) return `loses the page at ${page} of ${record.operations[index]?.file} and keeps a later one`;
  if (tornBytes !== undefined) return `keeps only ${tornBytes} bytes of ${quote(record, index)}`;
  const isName = unsynced.inodeOf(loss) === undefined;
  const laterCount = unsynced.callsAfter(loss).length;
  const later = ` and ${formatCount(laterCount)} later ${laterCount === 1 ? 'change' : 'changes'} of ${isName ? 'names' : 'that file'}`;
  return `${isName ? 'undoes' : 'loses'} ${quote(record, index)}${laterCount > 0 ? later : ''}`;
}

export function quote(record: CrashRecord, index: number): string {
  const operation = record.operations[index];
  return operation === undefined ? 'the end' : `"${describeOperation(operation)}"`;
}
