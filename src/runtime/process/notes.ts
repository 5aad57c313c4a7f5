import {
  closeSync,
  constants,
  existsSync,
  fdatasync,
  fstatSync,
  fsync,
  fsyncSync,
  linkSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  unlinkSync,
  write,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { FaultlineError } from '../../core/index.ts';
import { crc32 } from '../bytes.ts';

/**
 * A note describes the state of the disk, and is stored outside the data folder. A generation is a file's content from one creation or
 * replacement to the next; its number is never reused. Notes are read only after the node is dead, so they are written but not synced.
 */
export type Note =
  /** The generation is the content of this inode, so it can be identified under any name. */
  | { readonly kind: 'generation'; readonly file: string; readonly generation: number; readonly inode: string }
  /** The first `length` bytes of the generation are durable. */
  | { readonly kind: 'length'; readonly generation: number; readonly length: number }
  /** All durable names, and the generation that each refers to. The last such note counts. */
  | { readonly kind: 'names'; readonly names: readonly (readonly [file: string, generation: number])[] };

/** All notes of a node, combined. */
export interface Noted {
  /** By inode. The last note counts, because inodes are reused. */
  readonly generations: Map<string, { readonly file: string; readonly generation: number }>;
  readonly lengths: Map<number, number>;
  readonly names: Map<string, number>;
  lastGeneration: number;
}

export interface NoteWriter {
  write(note: Note): void;
  close(): void;
}

const NOTES_FILE = 'notes.jsonl';

/** Skips lines with a wrong checksum: the process died while it wrote them, so nothing relies on them. */
export function readNotes(notesFolder: string): Noted {
  const noted: Noted = { generations: new Map(), lengths: new Map(), names: new Map(), lastGeneration: 0 };
  for (const line of readText(join(notesFolder, NOTES_FILE)).split('\n')) {
    const note = parseLine(line);
    if (note !== undefined) take(noted, note);
  }
  return noted;
}

/** Whether the folder has notes. A disk creates the notes file when it is opened, before it holds any data. */
export function areNotesKept(notesFolder: string): boolean {
  return existsSync(join(notesFolder, NOTES_FILE));
}

/** Appends to the existing notes. */
export function openNotes(notesFolder: string, calls: FileCalls): NoteWriter {
  mkdirSync(notesFolder, { recursive: true });
  const path = join(notesFolder, NOTES_FILE);
  const torn = !/(^|\n)$/.test(readText(path));
  const fd = calls.open(path, constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT);
  if (torn) calls.note(fd, Buffer.from('\n'));
  return {
    write: (note) => calls.note(fd, Buffer.from(formatLine(note))),
    close: () => calls.close(fd),
  };
}

/** Atomically replaces all earlier notes. */
export function replaceNotes(notesFolder: string, notes: readonly Note[]): void {
  mkdirSync(notesFolder, { recursive: true });
  const path = join(notesFolder, NOTES_FILE);
  writeFileSync(`${path}.new`, notes.map(formatLine).join(''));
  renameSync(`${path}.new`, path);
}

/** Name of the hard link that keeps a generation while the file's name refers to a newer one. */
export function linkName(file: string, generation: number): string {
  return `kept-${generation}-${file}`;
}

export function parseLinkName(name: string): { readonly file: string; readonly generation: number } | undefined {
  const match = /^kept-(\d+)-(.+)$/.exec(name);
  return match === null ? undefined : { file: match[2] ?? '', generation: Number(match[1]) };
}

function take(noted: Noted, note: Note): void {
  switch (note.kind) {
    case 'generation':
      noted.generations.set(note.inode, { file: note.file, generation: note.generation });
      noted.lastGeneration = Math.max(noted.lastGeneration, note.generation);
      return;
    case 'length':
      noted.lengths.set(note.generation, Math.max(note.length, noted.lengths.get(note.generation) ?? 0));
      return;
    case 'names':
      noted.names.clear();
      for (const [file, generation] of note.names) noted.names.set(file, generation);
      return;
    default:
      return note satisfies never;
  }
}

function formatLine(note: Note): string {
  const text = JSON.stringify(note);
  return `{"crc":${crc32(text)},"note":${text}}\n`;
}

function parseLine(line: string): Note | undefined {
  const match = /^\{"crc":(\d+),"note":(.*)\}$/.exec(line);
  const text = match?.[2] ?? '';
  // A text with a correct checksum was written by `formatLine`.
  return match !== null && crc32(text) === Number(match[1]) ? (JSON.parse(text) as Note) : undefined;
}

function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw error;
  }
}

/** All calls with which the disk changes files. Tests stop a node at each of them. */
export interface FileCalls {
  open(path: string, flags: number): number;
  close(fd: number): void;
  link(from: string, to: string): void;
  rename(from: string, to: string): void;
  unlink(path: string): void;
  /** Returns the number of bytes written. */
  write(fd: number, bytes: Uint8Array): Promise<number>;
  syncData(fd: number): Promise<void>;
  syncFolder(fd: number): Promise<void>;
  /** Written before this returns. */
  note(fd: number, line: Uint8Array): void;
}

const writeAsync = promisify(write);
const fdatasyncAsync = promisify(fdatasync);
const fsyncAsync = promisify(fsync);

export const fileCalls: FileCalls = {
  open: (path, flags) => openSync(path, flags, 0o644),
  close: closeSync,
  link: linkSync,
  rename: renameSync,
  unlink: unlinkSync,
  write: async (fd, bytes) => (await writeAsync(fd, bytes)).bytesWritten,
  syncData: fdatasyncAsync,
  syncFolder: fsyncAsync,
  note(fd, line) {
    for (let offset = 0; offset < line.length; ) offset += writeSync(fd, line, offset);
  },
};

/** The inode identifies a file's content from its creation or replacement on, even after a rename. */
export function inodeOf(fd: number): { inode: string; size: number } {
  const { ino, size } = fstatSync(fd, { bigint: true });
  return { inode: String(ino), size: Number(size) };
}

const BOOT_FILE = '.boot';

/** Returns the next boot number, for a node that is started without one. The data folder stores the number before it is used. */
export function nextBootNumber(dataFolder: string): number {
  mkdirSync(dataFolder, { recursive: true });
  const path = join(dataFolder, BOOT_FILE);
  const boot = readCount(path) + 1;
  const fd = openSync(`${path}.new`, 'w');
  writeSync(fd, `${boot}\n`);
  fsyncSync(fd);
  closeSync(fd);
  renameSync(`${path}.new`, path);
  const folder = openSync(dataFolder, 'r');
  fsyncSync(folder);
  closeSync(folder);
  return boot;
}

function readCount(path: string): number {
  let text: string;
  try {
    text = readFileSync(path, 'utf8').trim();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0;
    throw error;
  }
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw new FaultlineError(
    'boot-count-damaged',
    `${path} must hold the number of boots, but holds '${text.slice(0, 40)}'. Give the number by --boot, or begin with a fresh data folder.`,
  );
}
