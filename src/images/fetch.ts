import { mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { badInput, errorCode, FaultlineError, messageOf, readable, toError } from '../core/index.ts';
import { cachedImage, inWorkFolder, isCacheError, recall, remember, sharedLayers, storeImage, sweep, type Unpacked } from './cache.ts';
import { type Image, readConfig } from './image.ts';
import { resolveInImage, Tree } from './layers.ts';
import { type Parts, readJson, readLayout, verify } from './manifests.ts';
import { badImage, fileOf, noImage } from './references.ts';
import { findRemote } from './remote.ts';

type Progress = (line: string) => void;

/**
 * The image that a reference names now, from the cache if possible. References are skopeo's, paths that begin with `.` or `/`, and Docker's
 * names. `progress` hears nothing about a cached image. With `isOffline`, no registry or engine is asked: a name means what it last meant.
 * Every error is bad input, and its message begins with the reference.
 */
export async function fetchImage(
  reference: string,
  options: { readonly progress?: (line: string) => void; readonly isOffline?: boolean } = {},
): Promise<Image> {
  const progress = (line: string) => options.progress?.(`${reference}: ${line}`);
  try {
    sweep();
    const file = fileOf(reference);
    if (file !== undefined) return { reference, ...(await fromFile(file.path, file.tag, progress)) };
    const image = options.isOffline ? recall(reference) : await fromRemote(reference, progress);
    if (image === undefined) throw badInput('image-not-cached', 'expected it in the cache, found none. Fetch it with a network first');
    return { reference, ...image };
  } catch (error) {
    throw badInput(error instanceof FaultlineError ? error.code : 'bad-image', readable(`image ${reference}: ${messageOf(error)}`));
  }
}

async function fromFile(path: string, tag: string, progress: Progress): Promise<Unpacked> {
  const stats = statSync(path, { bigint: true });
  if (stats.isDirectory()) return unpack(await readLayout((name) => join(path, name), tag), progress);
  if (!stats.isFile() || /(Docker|Container)file[^/]*$/.test(path))
    throw noImage('expected an archive, found a Dockerfile or a special file');
  // The time of the last change of status also tells a copy in place that kept size and mtime.
  const name = `archive ${stats.dev} ${stats.ino} ${stats.size} ${stats.mtimeNs} ${stats.ctimeNs} ${tag}`;
  const extract = async (work: string) => {
    progress(`reading ${megabytes(path)}`);
    return unpack(await readArchive(path, tag, work), progress);
  };
  return recall(name) ?? remember(name, await inWorkFolder(extract));
}

async function readArchive(path: string, tag: string, work: string): Promise<Parts> {
  const tree = new Tree(join(work, 'archive'), work);
  await apply(tree, path, 'the file');
  return readLayout((file) => join(tree.root, resolveInImage(tree.root, file)), tag);
}

async function fromRemote(reference: string, progress: Progress): Promise<Unpacked> {
  const remote = await findRemote(reference, progress).catch((error: unknown) => {
    const earlier = errorCode(error) === 'registry-unreachable' ? recall(reference) : undefined;
    if (earlier === undefined) throw error;
    progress(`the registry cannot be reached, so the image that was fetched before is used: ${earlier.digest}`);
    return earlier;
  });
  if ('root' in remote) return remote;
  const fetch = async () => {
    const { digest, copy } = await remote.choose();
    const pull = async (work: string) => {
      progress(`fetching ${digest}`);
      const copied = await copy(work);
      return unpack('archive' in copied ? await readArchive(copied.archive, '', work) : copied, progress);
    };
    return cachedImage(digest) ?? inWorkFolder(pull);
  };
  return remember(reference, recall(remote.version) ?? (await remember(remote.version, await fetch())));
}

async function unpack({ digest, config, layers }: Parts, progress: Progress): Promise<Unpacked> {
  const cached = cachedImage(digest);
  if (cached !== undefined) return cached;
  const configBytes = readJson(config.file);
  await verify(config);
  const { settings, diffIds } = readConfig(configBytes);
  if (diffIds.length !== layers.length) throw badImage(`expected ${diffIds.length} layers, as the config says, found ${layers.length}`);
  return inWorkFolder(async (work) => {
    mkdirSync(join(work, 'image'));
    const tree = new Tree(join(work, 'image', 'root'), work, sharedLayers);
    for (const [index, layer] of layers.entries()) {
      await verify(layer);
      progress(`unpacking layer ${index + 1} of ${layers.length}, ${megabytes(layer.file)}`);
      await apply(tree, layer.file, `layer ${index + 1}`, diffIds[index]);
    }
    tree.finish();
    const owned = [...settings.volumes, settings.workingDir ?? []].flat().map((path) => [path, tree.ownerOf(path)]);
    return storeImage(join(work, 'image'), { digest, ...settings, owners: Object.fromEntries(owned.filter(([, owner]) => owner)) });
  });
}

function apply(tree: Tree, file: string, what: string, diffId?: string): Promise<void> {
  return tree.apply(file, diffId).catch((error: unknown) => {
    if (error instanceof FaultlineError || isCacheError(error)) throw error;
    // Node 24 wraps an error of zlib in one without a message.
    const reason = messageOf(error) || messageOf(toError(error).cause);
    throw badImage(`expected ${what} to be a valid tar archive, plain, gzip or zstd, got: ${reason.replace(/\.$/, '')}`);
  });
}

function megabytes(file: string): string {
  return `${(statSync(file).size / 1e6).toFixed(1)} MB`;
}
