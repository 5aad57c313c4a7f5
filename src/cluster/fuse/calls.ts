/** The changes of a volume as plain data. A mounted disk carries them out, and a record of them gives the same volume again without FUSE. */
import { constants } from 'node:fs';
import type { FileOperation, Ms } from '../../core/index.ts';
import { needsBlock, type Range } from '../disk-model/index.ts';
import { type Attributes, type Inode, type Owner, type Place, pathFromRoot } from './inode.ts';
import type { Allocation, Volume } from './volume.ts';

/** A name in the directory with this number. */
export interface Name {
  readonly directory: number;
  readonly name: string;
}

/** `inode` is a number of `Volume.inode`. */
export type VolumeCall =
  /** Without `at`, the file has no name yet. `target`: of a symbolic link. */
  | { readonly type: 'create'; readonly at?: Name; readonly mode: number; readonly owner: Owner; readonly target?: string }
  | { readonly type: 'link'; readonly at: Name; readonly inode: number }
  | { readonly type: 'remove'; readonly at: Name }
  | { readonly type: 'rename' | 'exchange'; readonly from: Name; readonly at: Name }
  /** `isMapped`: the kernel writes a page of a mapping back. */
  | {
      readonly type: 'write';
      readonly inode: number;
      readonly offset: number;
      readonly bytes: Uint8Array;
      readonly isDirect?: boolean;
      readonly isMapped?: boolean;
    }
  | { readonly type: 'truncate'; readonly inode: number; readonly length: number }
  | { readonly type: 'fallocate'; readonly inode: number; readonly from: number; readonly to: number; readonly how: Allocation }
  | { readonly type: 'attributes'; readonly inode: number; readonly attributes: Attributes }
  /** `range`: of the write with `O_SYNC` or `O_DSYNC` that has asked for this. */
  | { readonly type: 'fsync' | 'fdatasync'; readonly inode: number; readonly range?: Range | undefined }
  /** `sync` and `syncfs` name the root. */
  | { readonly type: 'sync' | 'syncfs' | 'failed-sync' | 'close'; readonly inode: number };

/** Returns the inode that the call has created or changed; for a removal or a rename, the directory. `atMs`: since 1970. */
export function applyCall(volume: Volume, call: VolumeCall, atMs: Ms): Inode {
  volume.wallNs = BigInt(atMs) * 1_000_000n;
  if (call.type === 'create') {
    const { at, mode, owner, target = '' } = call;
    const created = at === undefined ? volume.createUnnamed(mode, owner) : volume.create(resolvePlace(volume, at), mode, owner);
    created.target = target;
    if (needsBlock(mode, target)) created.file.occupy(0, 1);
    return created;
  }
  const inode = volume.inode('inode' in call ? call.inode : call.at.directory);
  switch (call.type) {
    case 'link':
      volume.link(resolvePlace(volume, call.at), inode);
      break;
    case 'remove':
      volume.remove(resolvePlace(volume, call.at));
      break;
    case 'rename':
    case 'exchange':
      volume[call.type](resolvePlace(volume, call.from), resolvePlace(volume, call.at));
      break;
    case 'write':
      volume.write(inode, call.offset, call.bytes, call.isDirect);
      break;
    case 'truncate':
      volume.resize(inode, call.length);
      break;
    case 'fallocate':
      volume.allocate(inode, call.from, call.to, call.how);
      break;
    case 'attributes':
      volume.setAttributes(inode, call.attributes);
      break;
    case 'fsync':
    case 'fdatasync':
      volume.sync(inode, volume.mark(inode, call.type === 'fdatasync', call.range));
      break;
    case 'sync':
    case 'syncfs':
      volume.syncAll();
      break;
    case 'failed-sync':
      volume.dropWrites(inode);
      break;
    case 'close':
      volume.close(inode);
      break;
    default:
      call satisfies never;
  }
  return inode;
}

/** The call as people name it, before it is carried out. Undefined if it is no point at which a program is crashed. */
export function classifyVolumeCall(volume: Volume, call: VolumeCall): FileOperation | undefined {
  const named = (at: Name): string => pathFromRoot(resolvePlace(volume, at));
  if (call.type === 'create')
    return call.at && { call: (call.mode & constants.S_IFMT) === constants.S_IFDIR ? 'mkdir' : 'create', file: named(call.at) };
  if ('from' in call && 'at' in call) return { call: 'rename', from: named(call.from), file: named(call.at) };
  if ('at' in call) return { call: call.type, file: named(call.at) };
  const inode = volume.inode(call.inode);
  const path = inode.place === undefined ? '(unnamed file)' : `${pathFromRoot(inode.place)}${inode.links === 0 ? ' (deleted)' : ''}`;
  const file = inode === volume.root ? '.' : path;
  switch (call.type) {
    case 'write':
      return { call: 'write', file, offset: call.offset, size: call.bytes.length };
    case 'truncate':
      return { call: 'truncate', file, size: call.length };
    case 'fallocate':
      return { call: 'fallocate', file, offset: call.from, size: call.to - call.from };
    case 'attributes':
      if (call.attributes.xattrs !== undefined) return { call: 'setxattr', file };
      if (call.attributes.modifiedNs !== undefined) return { call: 'utimes', file };
      return (call.attributes.mode ?? inode.mode) === inode.mode ? undefined : { call: 'chmod', file };
    case 'fsync':
    case 'fdatasync':
    case 'sync':
    case 'syncfs':
      return { call: call.type, file };
    default:
      return undefined;
  }
}

function resolvePlace(volume: Volume, { directory, name }: Name): Place {
  return { directory: volume.inode(directory), name };
}
