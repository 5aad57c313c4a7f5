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
import type { NodeLoss } from '../capabilities.ts';
import {
  alwaysLosing,
  BLOCK_BYTES,
  type CutDraw,
  drawsOfCut,
  Ext4Journal,
  FileModel,
  NameJournal,
  type Range,
  REPLACED_BYTES_MAX,
  Space,
} from '../disk-model/index.ts';
import { BackingFiles, type FileStore } from './backing-files.ts';
import { type Attributes, Inode, type Owner, type Place, pathFromRoot, refuse } from './inode.ts';

/** Real programs rely on a sector being written whole or not at all, as PostgreSQL does for its control file. */
export const SECTOR_BYTES = 512;
/** Probability that a power cut which keeps a part of a file's changes ends inside a write. */
const TORN_PROBABILITY = 0.5;
/** If undoing the unsynced changes needs more memory than this, the files that were changed first become durable. */
export const UNDO_BYTES_MAX: number = 32 * 1024 * 1024;
const liveLimits = { fileBytes: REPLACED_BYTES_MAX, diskBytes: UNDO_BYTES_MAX, nameCount: undefined };
/** A record has limits of its own, so only the truncation of a huge sparse file reaches these. */
const replayLimits = { fileBytes: 2 ** 29, diskBytes: 2 ** 30, nameCount: Number.POSITIVE_INFINITY };
/** The memory for one change, without the bytes that it replaced. */
const CHANGE_BYTES = 256;
export const INODES_MAX = 100_000;
export const NAME_BYTES_MAX = 255;
const FILE_BYTES_MAX = 2 ** 40;
const TOO_LONG = 'making a file longer than 1 TiB';
/** How many files, and how many changes of names, the result of a power cut lists. */
const LISTED_MAX = 20;

const zeros = Buffer.alloc(1024 * 1024);

export interface VolumeOptions extends Owner {
  readonly seed: number;
  readonly node: NodeId;
  /** The folder of the backing files, or another store. */
  readonly storage: string | FileStore;
  readonly fileSystem?: System['fileSystem'] | undefined;
  /** Set if the volume repeats a record. A power cut can then undo any amount of changes, and those of attributes. */
  readonly isReplay?: true;
  /** Of the root. */
  readonly mode: number;
  readonly now: () => Ms;
}

/** What a sync that is requested now will make durable. */
export interface SyncMark {
  readonly bytes: number;
  readonly names: number;
  readonly range: Range | undefined;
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
  /** Given instead of entries: what the inode with this number had before. */
  readonly attributes?: Pick<Inode, 'number'> & Attributes;
}

const blank: NameChange = { description: '', mark: 0, needsOwnSync: false, entries: [] };

export class Volume {
  readonly root: Inode;
  readonly space: Space = new Space();
  /** The time that changes give to files, since 1970. */
  wallNs: bigint = BigInt(Date.now()) * 1_000_000n;
  readonly #options: VolumeOptions;
  readonly #limits: typeof liveLimits | typeof replayLimits;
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
    this.#limits = options.isReplay ? replayLimits : liveLimits;
    this.#names = new NameJournal((change) => this.#letGo(change), options.now, options.fileSystem, this.#limits.nameCount);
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

  get unsyncedFiles(): Inode[] {
    return [...this.#dirty.keys()];
  }

  /** The order of the changes of names. */
  get names(): Pick<NameJournal<unknown>, 'mark' | 'keepAtMost' | 'lose'> {
    return this.#names;
  }

  /** Whether the change of names with this number is durable. */
  isDurable(mark: number): boolean {
    const names = this.#names;
    return names.isDurable(mark) || (mark <= this.#syncedMark && names.at(mark)?.needsOwnSync === false);
  }

  /** Gives this new volume the state of another one. Its store must have the same bytes already. */
  copyFrom(other: Volume): void {
    const copies = new Map<Inode | undefined, Inode>();
    for (const inode of other.#inodes.values()) {
      this.#lastNumber = inode.number - 1;
      const copy = inode === other.root ? this.root : this.#newInode(inode.mode, inode);
      copies.set(inode, Object.assign(copy, inode, { file: copy.file, entries: copy.entries }));
      copy.file.copyFrom(inode.file);
    }
    const copyOf = <Each extends Inode | undefined>(inode: Each): Each | Inode => copies.get(inode) ?? inode;
    const placeOf = ({ directory, name }: Place): Place => ({ directory: copyOf(directory), name });
    for (const [inode, copy] of copies) {
      copy.place &&= placeOf(copy.place);
      for (const [name, entry] of inode?.entries ?? []) copy.entries.set(name, copyOf(entry));
    }
    this.#names.copyFrom(other.#names, (change) => {
      const entries = change.entries.map(({ place, before, after }) => ({
        place: placeOf(place),
        before: copyOf(before),
        after: copyOf(after),
      }));
      return change === blank ? blank : { ...change, entries };
    });
    if (other.#ext4 !== undefined)
      this.#ext4?.copyFrom(other.#ext4, new Map([...other.#inodes.values()].map((inode) => [inode.file, copyOf(inode).file])));
    for (const [inode, bytes] of other.#dirty) this.#dirty.set(copyOf(inode), bytes);
    this.#syncedMark = other.#syncedMark;
    this.#undoBytes = other.#undoBytes;
    this.#lastNumber = other.#lastNumber;
  }

  has(number: number): boolean {
    return this.#inodes.has(number);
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
    this.#changeNames(`create ${pathFromRoot(place)}`, [place, inode]);
    inode.bornMark = inode.nameMark;
    return inode;
  }

  /** The caller holds the file, or gives it a name. */
  createUnnamed(mode: number, owner: Owner): Inode {
    if (this.#inodes.size >= INODES_MAX) refuse('ENOSPC', `creating more than ${INODES_MAX} files`);
    return this.#newInode(mode, owner);
  }

  link(place: Place, inode: Inode): void {
    if (this.find(place) !== undefined) refuse('EEXIST');
    this.#changeNames(`link ${pathFromRoot(place)}`, [place, inode]);
  }

  remove(place: Place): void {
    const inode = this.find(place) ?? refuse('ENOENT');
    if (inode.entries.size > 0) refuse('ENOTEMPTY');
    this.#changeNames(`remove ${pathFromRoot(place)}`, [place, undefined]);
  }

  rename(from: Place, to: Place): void {
    const inode = this.find(from) ?? refuse('ENOENT');
    if ((this.find(to)?.entries.size ?? 0) > 0) refuse('ENOTEMPTY');
    // On btrfs, the sync of the new directory stores the new name, and leaves the old one.
    if (this.#options.fileSystem === 'posix' && from.directory !== to.directory && !inode.isDirectory)
      this.#changeNames(`link ${pathFromRoot(to)}`, [from, inode], [to, inode]);
    this.#changeNames(`rename ${pathFromRoot(from)} to ${pathFromRoot(to)}`, [from, undefined], [to, inode]);
  }

  exchange(one: Place, other: Place): void {
    const first = this.find(one) ?? refuse('ENOENT');
    const second = this.find(other) ?? refuse('ENOENT');
    this.#changeNames(`exchange ${pathFromRoot(one)} and ${pathFromRoot(other)}`, [one, second], [other, first]);
  }

  read(inode: Inode, offset: number, size: number): Uint8Array {
    const bytes = inode.file.content(offset, offset + size);
    const expected = Math.min(size, inode.size - offset);
    return bytes.length >= expected ? bytes : Buffer.concat([bytes], expected);
  }

  /** `isDirect`: with `O_DIRECT`. */
  write(inode: Inode, offset: number, bytes: Uint8Array, isDirect = false): void {
    if (offset + bytes.length > FILE_BYTES_MAX) refuse('EFBIG', TOO_LONG);
    if (this.#ext4 === undefined) inode.file.write(offset, bytes);
    else this.#ext4.write(inode.file, () => inode.file.write(offset, bytes), isDirect ? [offset, offset + bytes.length] : undefined);
    this.#changed(inode);
  }

  resize(inode: Inode, length: number): void {
    if (length > FILE_BYTES_MAX) refuse('EFBIG', TOO_LONG);
    const { file } = inode;
    this.#changeBlocks(inode, () => (file.length - length > this.#limits.fileBytes ? file.truncate(length) : file.resize(length)));
    inode.cachedLength = 0;
  }

  /** `fallocate`: gives a range space on the disk, or takes it away. */
  allocate(inode: Inode, from: number, to: number, { clears, frees, extend }: Allocation): void {
    if (!frees && to > FILE_BYTES_MAX) refuse('EFBIG', TOO_LONG);
    const { file } = inode;
    this.#changeBlocks(inode, () => {
      const end = clears ? Math.min(to, file.length) : from;
      for (let at = from, size = 0; at < end; at += size) {
        // Whole blocks are given up. A part of a block is overwritten in the cache, like by any write.
        const isWhole = at % BLOCK_BYTES === 0 && at + BLOCK_BYTES <= to;
        size = Math.min(end, isWhole ? Math.min(at + zeros.length, to - (to % BLOCK_BYTES)) : at - (at % BLOCK_BYTES) + BLOCK_BYTES) - at;
        const part = zeros.subarray(0, size);
        if (!part.equals(file.content(at, at + size))) file.write(at, part, isWhole ? (frees ? 'punch' : 'clear') : 'write');
      }
      // As on ext4, a hole that reaches beyond the end of the file ends with the file's last block.
      if (clears) file.free(from, frees && to > file.length ? Math.ceil(file.length / BLOCK_BYTES) * BLOCK_BYTES : to);
      if (extend && to > inode.size) file.resize(to);
      file.mayEndAt(to);
      if (!frees) file.occupy(from, to, false);
    });
  }

  /** Permissions, extended attributes and set times are in the journal of names. For `posix`, they count as a name in the file itself. */
  setAttributes(inode: Inode, attributes: Attributes): void {
    const { number, mode, xattrs, modifiedNs, setTimeNs } = inode;
    const time = attributes.modifiedNs === undefined ? undefined : { modifiedNs, setTimeNs };
    inode.setTimeNs = attributes.modifiedNs ?? setTimeNs;
    Object.assign(inode, attributes);
    if (this.#options.isReplay && (inode.mode !== mode || inode.xattrs !== xattrs || time !== undefined)) {
      inode.nameMark = this.#names.mark + 1;
      const change = { ...blank, mark: inode.nameMark, attributes: { number, mode, xattrs, ...time } };
      this.#names.add(change, [{ directory: inode, name: '', before: undefined, after: inode }]);
    }
    inode.changedNs = this.wallNs;
    this.#ext4?.touch(inode.file);
  }

  /** The last descriptor of one `open` was closed. */
  close(inode: Inode): void {
    this.#ext4?.close(inode.file);
    if (inode.place === undefined) inode.file.unlinked();
  }

  /** `isDataOnly`: for `fdatasync`, which needs no later name of the file. `range`: of a write with `O_SYNC` or `O_DSYNC`. */
  mark(inode: Inode, isDataOnly = false, range?: Range): SyncMark {
    const own = isDataOnly && !inode.isDirectory ? inode.bornMark : inode.nameMark;
    const ofExt4 = this.#ext4 && (inode.isDirectory ? this.#names.mark : this.#ext4.markOfSync(inode.file, isDataOnly, range));
    return { bytes: inode.file.mark, names: Math.max(own, ofExt4 ?? 0), range };
  }

  sync(inode: Inode, mark: SyncMark): void {
    inode.file.synced(mark.bytes, mark.range);
    this.#ext4?.synced();
    this.#account(inode);
    if (inode.isDirectory || this.#options.fileSystem === 'posix') return this.#names.commitDirectory(inode.number, mark.names);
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
    const before = [...affected].map((inode) => ({ inode, file: pathFromRoot(inode.place), wasNamed: inode.links > 0 }));
    for (const { entries } of late.toReversed())
      for (const { place, before, after } of entries.toReversed()) if (this.find(place) === after) setEntry(place, before);
    for (const { entries } of late.filter(isSynced)) for (const { place, after } of entries) setEntry(place, after);
    const undone = late.filter((change) => !isSynced(change));
    for (const { attributes } of undone.toReversed())
      if (attributes !== undefined && this.has(attributes.number)) Object.assign(this.inode(attributes.number), attributes);
    for (const inode of renamed) if (inode.links === 0) empty(inode);
    const files = before.flatMap(({ inode, file, wasNamed }) => {
      const { length } = inode.file;
      if (inode.links === 0) return wasNamed && length > 0 ? [{ file, lostBytes: length, offset: 0, torn: false }] : [];
      const { offset, ...loss } = inode.file.loseUnsynced(draw ?? this.#drawsOf(file), TORN_PROBABILITY);
      return offset === undefined ? [] : [{ file, offset, ...loss, ...(wasNamed ? {} : { isBack: true as const }) }];
    });
    this.syncAll();
    for (const change of late) this.#letGo(change);
    for (const inode of this.#inodes.values()) this.#freeIfUnused(inode);
    return describeLoss(files, undone);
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
      reorders: true,
      replacedBytesMax: this.#limits.fileBytes,
      keepsCutBytes: this.#options.fileSystem === 'posix',
      now: this.#options.now,
    });
    const inode = new Inode(this.#lastNumber, file, mode, owner, this.wallNs);
    this.#inodes.set(inode.number, inode);
    return inode;
  }

  /** Gives each place its new inode, or removes its name. A power cut undoes all of these changes or none. */
  #changeNames(description: string, ...changes: readonly (readonly [Place, Inode | undefined])[]): void {
    const [[, first] = [], [target, moved] = []] = changes;
    if (first === undefined && target && moved && this.find(target) !== undefined) this.#ext4?.flush(moved.file);
    const mark = this.#names.mark + 1;
    const entries = changes.map(([place, inode]) => {
      const before = setEntry(place, inode);
      if (before !== undefined) this.hold(before);
      place.directory.modified(this.wallNs);
      for (const concerned of [place.directory, before, inode]) {
        if (concerned === undefined) continue;
        concerned.changedNs = this.wallNs;
        if (concerned !== before) concerned.nameMark = mark;
      }
      return { place, before, after: inode };
    });
    for (const { before } of entries) if (before?.links === 0) before.file.unlinked();
    const replacesFile = entries.length === 2 && entries.every(({ before }) => before?.type === constants.S_IFREG);
    const change = { description, mark, entries, needsOwnSync: replacesFile && this.#options.fileSystem !== 'ext4' };
    this.#names.add(
      change,
      entries.map(({ place, before, after }) => ({ ...place, before, after })),
    );
    for (const { before, after } of entries) for (const inode of [before, after]) if (inode !== undefined) this.#ext4?.touch(inode.file);
  }

  #letGo({ entries }: NameChange): void {
    for (const { before } of entries) if (before !== undefined) this.release(before);
  }

  #freeIfUnused(inode: Inode): void {
    if (inode.links > 0 || inode.holds > 0 || !this.#inodes.delete(inode.number)) return;
    this.#writeBack(inode);
    this.#backing.remove(inode.number);
  }

  #changeBlocks(inode: Inode, change: () => void): void {
    if (this.#ext4 === undefined) change();
    else this.#ext4.resize(inode.file, change);
    this.#changed(inode);
  }

  #changed(inode: Inode): void {
    inode.modified(this.wallNs);
    this.#account(inode);
    for (const oldest of this.#dirty.keys()) {
      if (this.#undoBytes <= this.#limits.diskBytes) return;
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

/** A directory has lost its name in a power cut, and takes the names in it along. */
function empty(directory: Inode): void {
  for (const [name, inode] of directory.entries) {
    setEntry({ directory, name }, undefined);
    if (inode.links === 0) empty(inode);
  }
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
