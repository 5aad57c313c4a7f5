/** The file that gets the entries: which one it is, and how it is replaced. */
import {
  accessSync,
  chmodSync,
  chownSync,
  constants,
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { decodeText, encodingOf } from 'porcupine-wasm/internal/text';
import { badInput, FaultlineError, type KnownFinding, messageOf, orUndefined } from '../../../core/index.ts';
import { isInlineEntry, knownFilesOf, type StoredCommand } from '../../../report/index.ts';
import { temporaryBeside } from '../../../store/index.ts';
import { addKnownEntries, isShippedSuite, listShippedSuites, parseKnownList, readInputFile } from '../../../suite/index.ts';
import { suiteOf } from './stored-run.ts';

const FILE_MIB_MAX = 1;
/** As many as Linux follows. */
const LINKS_MAX = 40;

/** `given`: the value of `--known`. `stored`: a path among the results. Throws bad input if no file of the user's is meant. */
export function chooseKnownFile(given: string | undefined, command: StoredCommand, stored?: string): string {
  if (given !== undefined) {
    if (given === '' || isInlineEntry(given)) throw badInput('bad-known-file', `--known: expected the name of a file, got "${given}"`);
    if (isShipped(given))
      throw badInput('bad-known-file', '--known: expected a file of your own, got one among the suites of Faultline', { file: given });
    return given;
  }
  const suite = suiteOf(command);
  const files = suite === undefined || isShippedName(suite) || isShipped(suite) ? knownFilesOf(command) : [suite];
  const [file, another] = files.filter((each) => !isShipped(each));
  if (file === undefined) throw noFile('expected a suite of your own for the entries, got a run without one');
  if (another !== undefined) throw noFile(`expected one file for the entries, got a run with ${files.join(' and ')}`);
  if (!existsSync(file)) throw noFile(`expected to be in the folder in which the run was started, got one without its ${file}`);
  const nearest = stored === undefined ? undefined : findAbove(resolve(stored), file);
  if (nearest !== undefined && !isSameFile(nearest, file))
    throw noFile(`expected to be in the folder in which the run was started, got results that belong to ${relative('', nearest)}`);
  return file;
}

/** Two projects may name their suites alike. Results are mostly below the folder of theirs. */
function findAbove(path: string, file: string): string | undefined {
  const folder = dirname(path);
  if (folder === path) return undefined;
  return existsSync(resolve(folder, file)) ? resolve(folder, file) : findAbove(folder, file);
}

function noFile(problem: string): Error {
  return badInput('no-known-file', `${problem}; give --known FILE to choose a file, like --known known.yaml`);
}

function isShippedName(suite: string): boolean {
  return !existsSync(suite) && listShippedSuites().some(({ name }) => name === suite);
}

function isShipped(file: string): boolean {
  return orUndefined(() => isShippedSuite(followLinks(file))) === true;
}

export function isSameFile(a: string, b: string): boolean {
  return followLinks(a) === followLinks(b);
}

/** Unlike `realpath`, this also follows a link to a file that does not exist yet. */
function followLinks(file: string): string {
  let path = resolve(file);
  for (let count = 0; count < LINKS_MAX && orUndefined(() => lstatSync(path).isSymbolicLink()) === true; count += 1)
    path = resolve(realpathSync(dirname(path)), readlinkSync(path));
  return orUndefined(() => realpathSync(path)) ?? path;
}

/** The entries at the top of the file. A missing file has none. */
export function readKnownFile(file: string): readonly KnownFinding[] {
  return orUnchanged(file, () => {
    const stats = statSync(file, { throwIfNoEntry: false });
    if (stats?.isFile() === false) throw new Error('it is no regular file');
    return stats === undefined ? [] : parseKnownList(readInputFile(file, FILE_MIB_MAX), file);
  });
}

/** Replaces the file atomically. Its encoding, mode and owner stay, and so do symbolic links to it. */
export function addToKnownFile(file: string, entries: readonly KnownFinding[]): void {
  orUnchanged(file, () => {
    const path = followLinks(file);
    const old = statSync(path, { throwIfNoEntry: false });
    // A rename would replace a read-only file too.
    if (old !== undefined) accessSync(path, constants.W_OK);
    const bytes = editText(old === undefined ? Buffer.alloc(0) : readFileSync(path), (text) => addKnownEntries(text, entries, file));
    if (bytes.length > FILE_MIB_MAX * 1024 * 1024) throw new Error(`it would be larger than the limit of ${FILE_MIB_MAX} MiB`);
    mkdirSync(dirname(path), { recursive: true });
    const temporary = temporaryBeside(path);
    try {
      writeFileSync(temporary, bytes, { flush: true, mode: old?.mode ?? 0o666 });
      if (old !== undefined) {
        // Only root can give a file away.
        orUndefined(() => chownSync(temporary, old.uid, old.gid));
        chmodSync(temporary, old.mode);
      }
      renameSync(temporary, path);
    } finally {
      rmSync(temporary, { force: true });
    }
  });
}

/** Keeps the encoding and the byte order mark. */
function editText(bytes: Buffer, edit: (text: string) => string): Buffer {
  const encoding = encodingOf(bytes);
  const edited = edit([...decodeText([bytes])].join(''));
  if (encoding === 'utf-8') return Buffer.from(bytes.toString('utf8', 0, 3) === '\ufeff' ? `\ufeff${edited}` : edited);
  const encoded = Buffer.from(`\ufeff${edited}`, 'utf16le');
  return encoding === 'utf-16be' ? encoded.swap16() : encoded;
}

function orUnchanged<Value>(file: string, act: () => Value): Value {
  try {
    return act();
  } catch (error) {
    if (error instanceof FaultlineError) throw error;
    throw badInput('known-not-editable', `expected a file that can take the entries, got: ${messageOf(error)}. It is unchanged`, { file });
  }
}
