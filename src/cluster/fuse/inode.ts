import { constants } from 'node:fs';
import type { FileModel } from '../disk-model/index.ts';

const { S_IFMT, S_IFDIR, S_IFLNK } = constants;

const noXattrs: ReadonlyMap<string, Uint8Array> = new Map();

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** A request fails with this `errno` code. Any other exception is a failure of the disk itself, and ends its process. */
export class Refusal {
  readonly code:
    | 'EEXIST'
    | 'EFBIG'
    | 'EINVAL'
    | 'EIO'
    | 'ENAMETOOLONG'
    | 'ENODATA'
    | 'ENOENT'
    | 'ENOSPC'
    | 'ENOSYS'
    | 'ENOTEMPTY'
    | 'ENOTSUP'
    | 'ERANGE'
    | 'ESTALE';
  /** Set if a plain disk would carry out the request: what was asked. */
  readonly lack: string | undefined;

  constructor(code: Refusal['code'], lack?: string) {
    this.code = code;
    this.lack = lack;
  }
}

export function refuse(code: Refusal['code'], lack?: string): never {
  throw new Refusal(code, lack);
}

/** A file of any type. Names are strings with one character for each byte (latin1), because they need not be UTF-8. */
export class Inode {
  readonly number: number;
  readonly file: FileModel;
  /** Of a directory. */
  readonly entries: Map<string, Inode> = new Map();
  subdirectoryCount = 0;
  /** Of a symbolic link. */
  target = '';
  /** The type and the permissions. */
  mode: number;
  uid: number;
  gid: number;
  accessedNs: bigint;
  modifiedNs: bigint;
  /** The last modification time that a program has chosen. Unlike the time of a write, it is data. */
  setTimeNs: bigint | undefined;
  changedNs: bigint;
  /** The extended attributes. */
  xattrs: ReadonlyMap<string, Uint8Array> = noXattrs;
  /** Number of its names. */
  links = 0;
  /** Number of reasons to keep it without a name: the kernel knows it, or a power cut may bring a name back. */
  holds = 0;
  /** Its latest name. The root has none. */
  place: Place | undefined;
  /** The number of the latest change of names that concerns this inode. */
  nameMark = 0;
  /** That of its creation. */
  bornMark = 0;
  /** The length before a failed sync dropped writes. The file seems to keep it until the node starts again. */
  cachedLength = 0;
  /** Set after a failed sync. Each handle up to `lastHandle` was open then, and gets the error once. */
  syncError: { readonly lastHandle: number; readonly told: Set<number> } | undefined;

  constructor(number: number, file: FileModel, mode: number, { uid, gid }: Owner, nowNs: bigint) {
    this.number = number;
    this.file = file;
    this.mode = mode;
    this.uid = uid;
    this.gid = gid;
    this.accessedNs = nowNs;
    this.modifiedNs = this.accessedNs;
    this.changedNs = this.accessedNs;
  }

  get type(): number {
    return this.mode & S_IFMT;
  }

  get isDirectory(): boolean {
    return this.type === S_IFDIR;
  }

  get size(): number {
    if (this.isDirectory) return 4096;
    return this.type === S_IFLNK ? this.target.length : Math.max(this.file.length, this.cachedLength);
  }

  /** As `stat` shows it. */
  get linkCount(): number {
    return this.isDirectory && this.links > 0 ? 2 + this.subdirectoryCount : this.links;
  }

  modified(nowNs: bigint): void {
    this.modifiedNs = nowNs;
    this.changedNs = this.modifiedNs;
  }
}

export type Attributes = Partial<Pick<Inode, 'mode' | 'uid' | 'gid' | 'accessedNs' | 'modifiedNs' | 'xattrs'>>;

export interface Place {
  readonly directory: Inode;
  readonly name: string;
}

/** For people: the path from the root of the disk. */
export function pathFromRoot(place: Place | undefined): string {
  const names: string[] = [];
  for (let at = place; at !== undefined; at = at.directory.place) names.unshift(at.name);
  return Buffer.from(names.join('/'), 'latin1').toString();
}
