/**
 * The disk model under real programs. A process of its own serves one FUSE file system for each node, so that it sees every write and sync,
 * and can undo what a power cut would lose. The caller must have a mount namespace of its own, and the capability to mount in it.
 */
export { applyCall, type VolumeCall } from './calls.ts';
export { type DiskEvent, type DiskSettings, SERVER_NAME } from './commands.ts';
export { DiskServer } from './disk-server.ts';
export type { Inode } from './inode.ts';
export { canMountFuse, MOUNT_SOURCE } from './mount.ts';
export { RECORDED_BYTES_MAX, RECORDED_OPERATIONS_MAX, type RecordedCall } from './recording.ts';
export { SECTOR_BYTES, Volume } from './volume.ts';
export type { NodeChange, Watch } from './watches.ts';
export { XATTR_PREFIX } from './xattrs.ts';
