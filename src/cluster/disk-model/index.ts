/**
 * The disk model: what a power cut keeps of files and names, and what the rules of disk faults do to a call. The simulation applies it to
 * bytes in memory, and the FUSE disk to the files of real programs.
 */
export { BLOCK_BYTES, Blocks, needsBlock, Space } from './blocks.ts';
export { type DiskError, DiskRules, type DiskTally } from './disk-rules.ts';
export { Ext4Journal } from './ext4-journal.ts';
export {
  alwaysLosing,
  type CutDraw,
  type Device,
  drawsOfCut,
  type FileBytes,
  FileModel,
  keepingAll,
  type Loss,
  REPLACED_BYTES_MAX,
  reorderingOf,
} from './file-model.ts';
export { NameJournal } from './name-journal.ts';
