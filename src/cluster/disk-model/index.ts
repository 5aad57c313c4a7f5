/**
 * The disk model: what a power cut keeps of files and names, and what the rules of disk faults do to a call. The simulation applies it to
 * bytes in memory, and the FUSE disk to the files of real programs.
 */
export { BLOCK_BYTES, Blocks, needsBlock, pagesOf, Space } from './blocks.ts';
export { alwaysLosing, type CutDraw, drawsOfCut, type FileCut, keepingAll } from './cut-draws.ts';
export { type DiskError, DiskRules, type DiskTally } from './disk-rules.ts';
export { Ext4Journal } from './ext4-journal.ts';
export { type Device, type FileBytes, FileModel, type Loss, type Range, REPLACED_BYTES_MAX } from './file-model.ts';
export { NameJournal } from './name-journal.ts';
