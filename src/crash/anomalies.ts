/** The names of causes, and the words for what a crash has lost. */
import { type crashAnomalies, describeOperation } from '../core/index.ts';
import { formatCount } from '../report/index.ts';
import type { CrashRecord, Loss } from './record.ts';
import type { UnsyncedSteps } from './smallest-loss.ts';

/** Each cause, and what usually fixes it. */
export const fixes: Readonly<Record<Anomaly, string>> = {
  'file rewritten in place': 'Write a new file, fsync it, rename it over the old one, and fsync the directory.',
  'interrupted write': 'Give each record a length and a checksum, and let the recovery drop an incomplete last one.',
  'non-atomic creation':
    'Create the file under another name and rename it when it is complete, or let the recovery accept an incomplete one.',
  'non-atomic update': 'Let one rename or one record of a log complete the change, or let the recovery finish or undo it.',
  'early acknowledgement': 'Acknowledge a step only after its write and its fsync have returned.',
  'missing msync': 'Call msync with MS_SYNC on the mapping before the step is acknowledged.',
  'missing fsync': 'Call fsync on the file before the step is acknowledged, and before a rename or another file refers to its bytes.',
  'missing directory sync': 'Call fsync on the directory after a file in it is created, renamed or removed.',
  'torn write': 'Give each record a checksum, and overwrite no data whose only copy is there.',
  'zeros after append': 'Let the recovery treat zeros at the end of the file like an incomplete record. A checksum shows both.',
  'reordered writes': 'Call fsync between the two writes, or let a checksum in the later one cover the earlier one.',
  'unhandled I/O error': 'Check the result of each write and sync, and stop after a failed sync: a repeated one succeeds without the data.',
};

export type Anomaly = (typeof crashAnomalies)[number];

/** The check fails at this point because of a line that the workload has just printed. */
export function nameEarlyLine(record: CrashRecord, point: number, isPowerCut: boolean): Anomaly {
  return isPowerCut && record.hasWriteBackFrom(point) ? 'missing msync' : 'early acknowledgement';
}

/** The operation with this index begins a range of failing points. */
export function nameRange(record: CrashRecord, index: number): Anomaly {
  const { operations } = record;
  if (record.stepOf(index)?.isInPlace === true) return 'file rewritten in place';
  if (operations[index + 1]?.isRest === true) return 'interrupted write';
  const createsFile = (at: number): boolean =>
    ['create', 'mkdir'].includes(operations[at]?.call ?? '') && operations[at]?.file === operations[index]?.file;
  return [index, index - 1, index - 2].some(createsFile) ? 'non-atomic creation' : 'non-atomic update';
}

export function nameLoss(record: CrashRecord, loss: Loss, unsynced: UnsyncedSteps): Anomaly {
  if (['chmod', 'utimes', 'setxattr'].includes(record.operations[loss.index]?.call ?? '')) return 'missing fsync';
  if (!isPartial(loss)) return unsynced.inodeOf(loss) === undefined ? 'missing directory sync' : 'missing fsync';
  if (unsynced.isInPlace(loss)) return 'file rewritten in place';
  if ((loss.page ?? loss.kept) !== undefined) return 'reordered writes';
  return loss.hasZeros ? 'zeros after append' : 'torn write';
}

/** Whether the file is left as it never was between two calls. */
export function isPartial({ tornBytes, hasZeros, kept, page }: Loss): boolean {
  return (tornBytes ?? hasZeros ?? kept ?? page) !== undefined;
}

/** Continues "a power cut that". */
export function describeLoss(record: CrashRecord, loss: Loss, unsynced: UnsyncedSteps): string {
  const { index, tornBytes, hasZeros, kept, page, morePages } = loss;
  const more = morePages === undefined ? '' : ` and ${formatCount(morePages.length)} more`;
  if (page !== undefined) return `loses the page at ${page}${more} of ${record.operations[index]?.file} and keeps a later one`;
  if (kept !== undefined) return `loses ${quote(record, index)} and keeps ${quote(record, kept)}`;
  if (tornBytes !== undefined) return `keeps only ${tornBytes} bytes of ${quote(record, index)}${hasZeros ? ' and then zeros' : ''}`;
  if (hasZeros) return `keeps the new length without the bytes of ${quote(record, index)}`;
  const isName = unsynced.inodeOf(loss) === undefined;
  const laterCount = unsynced.callsAfter(loss).length;
  const later = ` and ${formatCount(laterCount)} later ${laterCount === 1 ? 'change' : 'changes'} of ${isName ? 'names' : 'that file'}`;
  return `${isName ? 'undoes' : 'loses'} ${quote(record, index)}${laterCount > 0 ? later : ''}`;
}

export function quote(record: CrashRecord, index: number): string {
  const operation = record.operations[index];
  return operation === undefined ? 'the end' : `"${describeOperation(operation)}"`;
}
