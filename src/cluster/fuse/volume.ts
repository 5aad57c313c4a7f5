/**
 * One node's file system on the disk model. The bytes of a file become durable by its own sync or with age. Changes of names become durable in order,
 * as in a journal: the sync of a file or directory commits those that concern it, and all earlier ones.
 *
 * That order hides a missing directory sync after a rename, because the next temporary file's sync commits the rename. So by default a rename
 * that replaces a file does not become durable by the sync of another file. `fileSystem` chooses a kinder or a stricter rule.
 *
 * The kernel has checked types and permissions before it asks for a change.
 */
import { constants } from 'node:fs';
import type { Ms, NodeId, System } from '../../core/index.ts';
import type { NodeLoss } from '../cluster.ts';
import {
  alwaysLosing,
  BLOCK_BYTES,
  type CutDraw,
  drawsOfCut,
  Ext4Journal,
  FileModel,
  NameJournal,
  REPLACED_BYTES_MAX,
  reorderingOf,
  Space,
} from '../disk-model/index.ts';
import { BackingFiles, type FileStore } from './backing-files.ts';
import { Inode, nowNs, type Owner, type Place, pathOf, refuse } from './inode.ts';

/** Real programs rely on a sector being written whole or not at all, as PostgreSQL does for its control file. */
export const SECTOR_BYTES = 512;
/** Probability that a power cut which keeps a part of a file's changes ends inside a write. */
const TORN_PROBABILITY = 0.5;
/** If undoing the unsynced changes needs more memory than this, the files that were changed first become durable. */
export const UNDO_BYTES_MAX: number = 32 * 1024 * 1024;
/** The memory for one change, without the bytes that it replaced. */
const CHANGE_BYTES = 256;
export const INODES_MAX = 100_000;
export const NAME_BYTES_MAX = 255;
const FILE_BYTES_MAX = 2 ** 40;
/** How many files, and how many changes of names, the result of a power cut lists. */
const LISTED_MAX = 20;

const zeros = Buffer.alloc(1024 * 1024);

export interface VolumeOptions extends Owner {
  readonly seed: number;
  readonly node: NodeId;
  /** The folder of the backing files, or another store. */
  readonly storage: string | FileStore;
  readonly fileSystem?: System['fileSystem'] | undefined;
  /** Of the root. */
  readonly mode: number;
  readonly now: () => Ms;
}

/** What a sync that is requested now will make durable. */
export interface SyncMark {
  readonly bytes: number;
  readonly names: number;
  readonly isDataOnly: boolean;
}

export interface Allocation {
  /** The range gets zeros. */
  readonly clears: boolean;
  /** The range becomes a hole. */
  readonly frees: boolean;
  /** A shorter file grows to the end of the range. */
  readonly extend: boolean;
}

interface NameChange {
  /** `rename a to b` */
  readonly description: string;
  readonly mark: number;
  /** Whether the sync of an unrelated file leaves it unsynced. */
  readonly needsOwnSync: boolean;
  readonly entries: readonly { readonly place: Place; readonly before: Inode | undefined; readonly after: Inode | undefined }[];
}

export class Volume {
  readonly root: Inode;
  readonly space: Space = new Space();
  readonly #options: VolumeOptions;
  readonly #backing: FileStore;
  /** By number. */
  readonly #inodes = new Map<number, Inode>();
  readonly #names: NameJournal<NameChange>;
  readonly #ext4: Ext4Journal<NameChange> | undefined;
  /** The files with unsynced changes, in the order of their first one, and the memory that each needs. */
  readonly #dirty = new Map<Inode, number>();
  /** The changes of names up to this one are durable, except those that need their own sync. */
  #syncedMark = 0;
  #undoBytes = 0;
  #lastNumber = 0;
  #cutCount = 0;

  constructor(options: VolumeOptions) {
    this.#options = options;
    this.#names = new NameJournal((change) => this.#letGo(change), options.now, options.fileSystem);
    const blank = { description: '', mark: 0, needsOwnSync: false, entries: [] };
    this.#ext4 = options.fileSystem === 'ext4' ? new Ext4Journal(this.#names, blank) : undefined;
    this.#backing = typeof options.storage === 'string' ? new BackingFiles(options.storage) : options.storage;
    this.root = this.#newInode(constants.S_IFDIR | (options.mode & 0o7777), options);
    this.root.links = 1;
  }

  get inodeCount(): number {
    return this.#inodes.size;
  }

  /** The memory that is used to undo unsynced changes. */
  get undoBytes(): number {
    return this.#undoBytes;
  }

  /** The order of the changes of names, and how many of them are durable. */
  get names(): Pick<NameJournal<unknown>, 'mark' | 'durableMark' | 'keepAtMost'> {
    return this.#names;
  }

  /** Whether the change of names with this number is durable although an earlier one is not. */
  isSyncedEarly(mark: number): boolean {
    return mark <= this.#syncedMark && this.#names.pending[mark - this.#names.durableMark - 1]?.needsOwnSync === false;
  }

  /** Inodes are numbered in the order of their creation, from 1 for the root. */
  inode(number: number): Inode {
    return this.#inodes.get(number) ?? refuse('ESTALE');
  }

  find({ directory, name }: Place): Inode | undefined {
    if (name.length > NAME_BYTES_MAX) refuse('ENAMETOOLONG');
    return directory.entries.get(name);
  }

  create(place: Place, mode: number, owner: Owner): Inode {
    if (this.find(place) !== undefined) refuse('EEXIST');
    const inode = this.createUnnamed(mode, owner);
    this.#changeNames(`create ${pathOf(place)}`, [place, inode]);
    return inode;
  }

  /** The caller holds the file, or gives it a name. */
  createUnnamed(mode: number, owner: Owner): Inode {
    if (this.#inodes.size >= INODES_MAX) refuse('ENOSPC');
    return this.#newInode(mode, owner);
  }

  link(place: Place, inode: Inode): void {
    if (this.find(place) !== undefined) refuse('EEXIST');
    this.#changeNames(`link ${pathOf(place)}`, [place, inode]);
  }

  remove(place: Place): void {
    const inode = this.find(place) ?? refuse('ENOENT');
    if (inode.entries.size > 0) refuse('ENOTEMPTY');
    this.#changeNames(`remove ${pathOf(place)}`, [place, undefined]);
  }

  rename(from: Place, to: Place): void {
    const inode = this.find(from) ?? refuse('ENOENT');
    if ((this.find(to)?.entries.size ?? 0) > 0) refuse('ENOTEMPTY');
    this.#changeNames(`rename ${pathOf(from)} to ${pathOf(to)}`, [from, undefined], [to, inode]);
  }

  exchange(one: Place, other: Place): void {
    const first = this.find(one) ?? refuse('ENOENT');
    const second = this.find(other) ?? refuse('ENOENT');
    this.#changeNames(`exchange ${pathOf(one)} and ${pathOf(other)}`, [one, second], [other, first]);
  }

  read(inode: Inode, offset: number, size: number): Uint8Array {
    const bytes = inode.file.content(offset, offset + size);
    const expected = Math.min(size, inode.size - offset);
    return bytes.length >= expected ? bytes : Buffer.concat([bytes], expected);
  }

  /** `isDirect`: with `O_DIRECT`. */
  write(inode: Inode, offset: number, bytes: Uint8Array, isDirect = false): void {
    if (offset + bytes.length > FILE_BYTES_MAX) refuse('EFBIG');
    if (this.#ext4 === undefined) inode.file.write(offset, bytes);
    else this.#ext4.write(inode.file, offset, bytes.length, () => inode.file.write(offset, bytes));
    if (isDirect) this.#ext4?.flush(inode.file);
    this.#changed(inode);
  }

  resize(inode: Inode, length: number): void {
    if (length > FILE_BYTES_MAX) refuse('EFBIG');
    const { file } = inode;
    this.#changeBlocks(inode, [], () => (file.length - length > REPLACED_BYTES_MAX ? file.truncate(length) : file.resize(length)));
    inode.cachedLength = 0;
  }

  /** `fallocate`: gives a range space on the disk, or takes it away. */
  allocate(inode: Inode, from: number, to: number, { clears, frees, extend }: Allocation): void {
    if (!frees && to > FILE_BYTES_MAX) refuse('EFBIG');
    const { file } = inode;
    this.#changeBlocks(inode, clears ? [from, to] : [], () => {
      const end = clears ? Math.min(to, file.length) : from;
      for (let at = from; at < end; at += zeros.length) {
        const part = zeros.subarray(0, end - at);
        if (!part.equals(file.content(at, at + part.length))) file.write(at, part);
      }
      // As on ext4, a hole that reaches beyond the end of the file ends with the file's last block.
      if (clears) file.free(from, frees && to > file.length ? Math.ceil(file.length / BLOCK_BYTES) * BLOCK_BYTES : to);
      if (extend && to > inode.size) file.resize(to);
      if (!frees) file.occupy(from, to, false);
    });
  }

  /** The file's permissions, owner or times were changed. */
  touch(inode: Inode): void {
    inode.changedNs = nowNs();
    this.#ext4?.touch(inode.file);
  }

  /** The last descriptor of one `open` was closed. */
  close(inode: Inode): void {
    this.#ext4?.close(inode.file);
    if (inode.place === undefined) inode.file.unlinked();
  }

  /** `isDataOnly`: for `fdatasync`. */
  mark(inode: Inode, isDataOnly = false): SyncMark {
    const commits = this.#ext4 !== undefined && (inode.isDirectory || this.#ext4.commits(inode.file, isDataOnly));
    return { bytes: inode.file.mark, names: commits ? this.#names.mark : inode.nameMark, isDataOnly };
  }

  sync(inode: Inode, mark: SyncMark): void {
    inode.file.synced(mark.bytes);
    this.#ext4?.synced(inode.file, mark.isDataOnly);
    this.#account(inode);
    if (inode.isDirectory) return this.#names.commit(mark.names);
    if (this.#options.fileSystem === 'posix') return;
    const unsynced = this.#names.pending.filter(({ needsOwnSync }) => needsOwnSync);
    const own = unsynced.findLast((change) => change.mark <= mark.names && change.entries.some(({ after }) => after === inode));
    this.#syncedMark = Math.max(this.#syncedMark, mark.names);
    this.#names.commit(own?.mark ?? Math.min(mark.names, (unsynced[0]?.mark ?? Number.POSITIVE_INFINITY) - 1));
  }

  syncAll(): void {
    for (const inode of this.#dirty.keys()) this.#writeBack(inode);
    this.#names.commit(this.#names.mark);
  }

  /** The file's unsynced writes never reach the disk, whatever is synced later. What is appended next leaves zeros in their place. */
  dropWrites(inode: Inode): void {
    inode.cachedLength = inode.isDirectory ? 0 : inode.size;
    inode.file.dropWrites();
    this.#account(inode);
  }

  /** Keeps what was durable, plus a part of the rest that the seed chooses, or `draw`. */
  cutPower(draw?: CutDraw): NodeLoss {
    this.#cutCount += 1;
    const late = (this.#ext4 ?? this.#names).takeLost(draw ?? this.#drawsOf('/'));
    const isSynced = ({ mark, needsOwnSync }: NameChange): boolean => mark <= this.#syncedMark && !needsOwnSync;
    const renamed = late.flatMap(({ entries }) => entries.flatMap(({ after }) => after ?? []));
    const affected = new Set([...this.#dirty.keys(), ...renamed]);
    const before = [...affected].map((inode) => ({ inode, file: pathOf(inode.place), wasNamed: inode.links > 0 }));
    for (const { entries } of late.toReversed()) for (const entry of entries.toReversed()) setEntry(entry.place, entry.before);
    for (const { entries } of late.filter(isSynced)) for (const { place, after } of entries) setEntry(place, after);
    const files = before.flatMap(({ inode, file, wasNamed }) => {
      const { length } = inode.file;
      if (inode.links === 0) return wasNamed && length > 0 ? [{ file, lostBytes: length, offset: 0, torn: false }] : [];
      const { offset, ...loss } = inode.file.loseUnsynced(draw ?? this.#drawsOf(file), TORN_PROBABILITY);
      return offset === undefined ? [] : [{ file, offset, ...loss, ...(wasNamed ? {} : { isBack: true as const }) }];
    });
    this.syncAll();
    for (const change of late) this.#letGo(change);
    for (const inode of this.#inodes.values()) this.#freeIfUnused(inode);
    return describeLoss(
      files,
      late.filter((change) => !isSynced(change)),
    );
  }

  hold(inode: Inode): void {
    inode.holds += 1;
  }

  release(inode: Inode): void {
    inode.holds -= 1;
    this.#freeIfUnused(inode);
  }

  /** A run on real processes has few power cuts. If its first one lost nothing, it would often be no more than a kill. */
  #drawsOf(name: string): CutDraw {
    const draw = drawsOfCut(this.#options.seed, this.#options.node, this.#cutCount, name);
    return this.#cutCount === 1 ? alwaysLosing(draw) : draw;
  }

  #newInode(mode: number, owner: Owner): Inode {
    this.#lastNumber += 1;
    const file = new FileModel(this.#backing.bytesOf(this.#lastNumber), SECTOR_BYTES, {
      space: this.space,
      reorders: reorderingOf(this.#options.fileSystem),
      now: this.#options.now,
    });
    const inode = new Inode(this.#lastNumber, file, mode, owner);
    this.#inodes.set(inode.number, inode);
    return inode;
  }

  /** Gives each place its new inode, or removes its name. A power cut undoes all of these changes or none. */
  #changeNames(description: string, ...changes: readonly (readonly [Place, Inode | undefined])[]): void {
    for (const [place, inode] of changes) {
      const before = this.find(place);
      if (before !== undefined) this.#ext4?.touch(before.file);
      if (inode !== undefined) this.#ext4?.name(inode.file, before !== undefined && changes[0]?.[1] === undefined);
    }
    const mark = this.#names.mark + 1;
    const entries = changes.map(([place, inode]) => {
      const before = setEntry(place, inode);
      if (before !== undefined) this.hold(before);
      place.directory.modified();
      for (const concerned of [place.directory, before, inode]) {
        if (concerned === undefined) continue;
        concerned.changedNs = nowNs();
        if (concerned !== before) concerned.nameMark = mark;
      }
      return { place, before, after: inode };
    });
    for (const { before } of entries) if (before?.links === 0) before.file.unlinked();
    const replacesFile = entries.length === 2 && entries.every(({ before }) => before?.type === constants.S_IFREG);
    this.#names.add({ description, mark, entries, needsOwnSync: replacesFile && this.#options.fileSystem !== 'ext4' });
  }

  #letGo({ entries }: NameChange): void {
    for (const { before } of entries) if (before !== undefined) this.release(before);
  }

  #freeIfUnused(inode: Inode): void {
    if (inode.links > 0 || inode.holds > 0 || !this.#inodes.delete(inode.number)) return;
    this.#writeBack(inode);
    this.#backing.remove(inode.number);
  }

  #changeBlocks(inode: Inode, cleared: readonly number[], change: () => void): void {
    if (this.#ext4 === undefined) change();
    else this.#ext4.resize(inode.file, change, cleared);
    this.#changed(inode);
  }

  #changed(inode: Inode): void {
    inode.modified();
    this.#account(inode);
    for (const oldest of this.#dirty.keys()) {
      if (this.#undoBytes <= UNDO_BYTES_MAX) return;
      this.#writeBack(oldest);
    }
  }

  #writeBack(inode: Inode): void {
    inode.file.synced(inode.file.mark);
    this.#account(inode);
  }

  #account(inode: Inode): void {
    const bytes = inode.file.replacedBytes + inode.file.unsyncedCount * CHANGE_BYTES;
    this.#undoBytes += bytes - (this.#dirty.get(inode) ?? 0);
    if (bytes === 0) this.#dirty.delete(inode);
    else this.#dirty.set(inode, bytes);
  }
}

/** Returns what the place had before. */
function setEntry(place: Place, inode: Inode | undefined): Inode | undefined {
  const { directory, name } = place;
  const before = directory.entries.get(name);
  if (before !== undefined) {
    directory.entries.delete(name);
    before.links -= 1;
    if (before.isDirectory) directory.subdirectoryCount -= 1;
  }
  if (inode !== undefined) {
    directory.entries.set(name, inode);
    inode.links += 1;
    inode.place = place;
    if (inode.isDirectory) directory.subdirectoryCount += 1;
  }
  return before;
}

function describeLoss(files: NonNullable<NodeLoss['files']>, lostNames: readonly NameChange[]): NodeLoss {
  return {
    lostBytes: files.reduce((sum, { lostBytes }) => sum + lostBytes, 0),
    torn: files.some(({ torn }) => torn),
    ...(files.length === 0 ? {} : { files: files.toSorted((a, b) => b.lostBytes - a.lostBytes).slice(0, LISTED_MAX) }),
    ...(files.length <= LISTED_MAX ? {} : { filesOmitted: files.length - LISTED_MAX }),
    ...(lostNames.length === 0 ? {} : { undone: lostNames.slice(0, LISTED_MAX).map(({ description }) => description) }),
    ...(lostNames.length <= LISTED_MAX ? {} : { undoneOmitted: lostNames.length - LISTED_MAX }),
  };
}
