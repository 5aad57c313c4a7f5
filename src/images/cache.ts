/**
 * The cache has a folder `sha256-HEX` for each image, a folder `layer-HEX` with the files of each layer, of which images have hard links, a
 * file in `names` for everything that once resolved to an image, and a folder in `work` for each fetch in progress. All of them appear and
 * disappear by renaming, so processes need no locks.
 */
import * as fs from 'node:fs';
import { homedir, hostname } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { badInput, type FaultlineError, messageOf, orUndefined } from '../core/index.ts';
import type { Image } from './image.ts';
import type { LayerStore } from './layers.ts';
import { sha256Digest } from './manifests.ts';

/** After this time, a work folder counts as abandoned even if its process cannot be looked up. */
const WORK_AGE_MAX_MS = 24 * 3_600_000;

export type Unpacked = Omit<Image, 'reference'>;

export function cachedImage(digest: string): Unpacked | undefined {
  const folder = folderOf(digest);
  const stored = orUndefined(() => JSON.parse(fs.readFileSync(join(folder, 'image.json'), 'utf8')) as Unpacked);
  return stored !== undefined && fs.existsSync(join(folder, 'root')) ? { ...stored, root: join(folder, 'root') } : undefined;
}

/** Moves `folder`, which holds the tree as `root`, into the cache. If another process was faster, its copy stays. */
export function storeImage(folder: string, image: Omit<Unpacked, 'root'>): Unpacked {
  const target = folderOf(image.digest);
  fs.writeFileSync(join(folder, 'image.json'), JSON.stringify(image));
  const isDamaged = fs.existsSync(target) && cachedImage(image.digest) === undefined;
  if (isDamaged) fs.renameSync(target, `${folder}-damaged`);
  try {
    fs.renameSync(folder, target);
  } catch (error) {
    if (cachedImage(image.digest) === undefined) throw error;
  }
  return { ...image, root: join(target, 'root') };
}

export const sharedLayers: LayerStore = {
  folderOf: (diffId) => join(cacheFolder(), `layer-${sha256Digest(diffId).slice(7)}`),
  store(diffId, folder) {
    const target = sharedLayers.folderOf(diffId);
    try {
      fs.renameSync(folder, target);
      return target;
    } catch {
      // Another process was faster, or the stored layer is damaged.
      return folder;
    }
  },
};

/** The image that `name` last resolved to. */
export function recall(name: string): Unpacked | undefined {
  return orUndefined(() => cachedImage(fs.readFileSync(fileOfName(name), 'utf8')));
}

export async function remember(name: string, image: Unpacked): Promise<Unpacked> {
  if (recall(name)?.digest === image.digest) return image;
  return inWorkFolder(async (work) => {
    fs.writeFileSync(join(work, 'name'), image.digest);
    fs.renameSync(join(work, 'name'), fileOfName(name));
    return image;
  });
}

export async function inWorkFolder<T>(act: (work: string) => Promise<T>): Promise<T> {
  const work = makeWorkFolder();
  try {
    return await act(work);
  } catch (error) {
    throw isCacheError(error) ? cacheError(error) : error;
  } finally {
    orUndefined(() => removeTree(work));
  }
}

export function isCacheError(error: unknown): boolean {
  return /no space left on device|quota exceeded|read-only file system/.test(messageOf(error));
}

/** Removes the work folders of processes that have ended. */
export function sweep(): void {
  for (const name of namesIn(join(cacheFolder(), 'work'))) {
    const path = join(cacheFolder(), 'work', name);
    const [space, pid] = name.split('-');
    const hasEnded = space === pidSpace() && orUndefined(() => process.kill(Number(pid), 0)) === undefined;
    orUndefined(() => (hasEnded || Date.now() - fs.statSync(path).mtimeMs > WORK_AGE_MAX_MS) && removeTree(path));
  }
}

/** Empties the cache, except for fetches in progress. Returns how many images it held, and the bytes of their files. */
export function cleanImages(): { readonly count: number; readonly bytes: number } {
  if (!fs.existsSync(cacheFolder())) return { count: 0, bytes: 0 };
  // Only a writable folder can be moved.
  for (const name of ['', ...namesIn(cacheFolder())]) orUndefined(() => fs.chmodSync(join(cacheFolder(), name), 0o700));
  sweep();
  const work = makeWorkFolder();
  const images = namesIn(cacheFolder()).filter((name) => name.startsWith('sha256-'));
  // An interrupted removal must not leave half an image under its digest.
  const layers = namesIn(cacheFolder()).filter((name) => name.startsWith('layer-'));
  for (const name of [...images, ...layers]) fs.renameSync(join(cacheFolder(), name), join(work, name));
  const bytes = removeTree(work);
  removeTree(join(cacheFolder(), 'names'));
  for (const folder of ['work', '']) orUndefined(() => fs.rmdirSync(join(cacheFolder(), folder)));
  return { count: images.length, bytes };
}

function makeWorkFolder(): string {
  try {
    for (const name of ['names', 'work']) fs.mkdirSync(join(cacheFolder(), name), { recursive: true, mode: 0o700 });
    // Images have set-user-id programs, which no other user may reach.
    fs.chmodSync(cacheFolder(), 0o700);
    return fs.mkdtempSync(join(cacheFolder(), 'work', `${pidSpace()}-${process.pid}-`));
  } catch (error) {
    throw cacheError(error);
  }
}

function cacheError(error: unknown): FaultlineError {
  const advice = 'Set XDG_CACHE_HOME to a writable folder with enough space';
  return badInput('image-cache', `expected to write images to ${cacheFolder()}, got ${messageOf(error)}. ${advice}`);
}

/** Returns the bytes of the removed files. A file with several names counts when the last one goes. */
function removeTree(path: string): number {
  const stats = fs.lstatSync(path);
  if (!stats.isDirectory()) {
    fs.unlinkSync(path);
    return stats.isFile() && stats.nlink === 1 ? stats.size : 0;
  }
  fs.chmodSync(path, 0o700);
  const bytes = namesIn(path).reduce((sum, name) => sum + removeTree(join(path, name)), 0);
  fs.rmdirSync(path);
  return bytes;
}

function cacheFolder(): string {
  const given = process.env['XDG_CACHE_HOME'] ?? '';
  return join(isAbsolute(given) ? given : join(homedir(), '.cache'), 'faultline', 'images');
}

const folderOf = (digest: string) => join(cacheFolder(), digest.replace(':', '-'));
const fileOfName = (name: string) => join(cacheFolder(), 'names', sha256Digest(`${process.arch} ${name}`).slice(7));
const namesIn = (folder: string) => orUndefined(() => fs.readdirSync(folder)) ?? [];
/** Hosts and containers may share a cache, but a pid has a meaning in only one of them. */
const pidSpace = () => sha256Digest(`${hostname()} ${orUndefined(() => fs.readlinkSync('/proc/self/ns/pid'))}`).slice(7, 15);
