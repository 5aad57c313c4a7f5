import { createHash } from 'node:crypto';
import { createReadStream, existsSync, readFileSync, statSync } from 'node:fs';
import { endianness } from 'node:os';
import * as z from 'zod';
import { badInput, brief, orUndefined, parseJson } from '../core/index.ts';
import { IMAGE_BYTES_MAX } from './layers.ts';
import { badImage, checkLimit, fullName, noImage } from './references.ts';

export const JSON_BYTES_MAX: number = 4 * 2 ** 20;
export const LAYER_COUNT_MAX = 256;
/** Indexes and manifests that are read in search of this platform. */
const MANIFEST_COUNT_MAX = 32;
const architectures: Record<string, string> = { x64: 'amd64', ia32: '386', ppc64: endianness() === 'LE' ? 'ppc64le' : 'ppc64' };
const ownPlatform = `linux/${architectures[process.arch] ?? process.arch}`;

/** Where the parts of an image are. A part with a digest has not been verified yet. */
export interface Parts {
  readonly digest: string;
  readonly config: Part;
  readonly layers: readonly Part[];
}
type Part = { readonly file: string; readonly digest?: string };
export type Manifest = { readonly digest: string; readonly config: string; readonly layers: readonly string[] };

const descriptor = z.object({
  digest: z.string().regex(/^sha256:[0-9a-f]{64}$/),
  size: z.number().optional(),
  platform: z.object({ os: z.string(), architecture: z.string(), variant: z.string().optional() }).nullish(),
  annotations: z.record(z.string(), z.string()).nullish(),
});
type Descriptor = z.infer<typeof descriptor>;
const descriptors = z.array(descriptor).nullish();
const indexOrManifest = z.object({ manifests: descriptors, config: descriptor.optional(), layers: descriptors });
const savedImages = z.array(
  z.object({ Config: z.string(), RepoTags: z.array(z.string()).nullish(), Layers: z.array(z.string()).nullish() }),
);

/** Finds an image in an OCI layout or in what `docker save` wrote. `locate` gives the path of a file of that folder. */
export async function readLayout(locate: (name: string) => string, tag: string): Promise<Parts> {
  const has = (name: string) => existsSync(locate(name));
  // Docker 25 writes an index without manifests for an image without a name.
  const listed = has('index.json') ? (parse(indexOrManifest, readJson(locate('index.json')), 'index.json').manifests ?? []) : [];
  if (listed.length > 0 && !tag.startsWith('@')) {
    const blob = (digest: string) => locate(`blobs/${digest.replace(':', '/')}`);
    const namesOf = ({ annotations }: Descriptor) =>
      ['io.containerd.image.name', 'org.opencontainers.image.ref.name'].flatMap((key) => annotations?.[key] ?? []);
    // Entries of one name that differ in their platforms are one image. Docker lists attestations without either.
    const idOf = (entry: Descriptor) => (entry.platform && namesOf(entry).length === 0 ? '' : entry.digest);
    const images = listed.filter(({ annotations }) => annotations?.['io.containerd.manifest.subject'] === undefined);
    return locateManifestParts(await chooseManifest(withTag(images, tag, namesOf, idOf), async (digest) => readJson(blob(digest))), blob);
  }
  if (!has('manifest.json')) {
    const found = has('Dockerfile') || has('Containerfile') ? 'a Dockerfile' : 'no image in index.json or manifest.json';
    throw noImage(`expected an OCI layout or the output of \`docker save\`, found ${found}`);
  }
  const saved = parse(savedImages, readJson(locate('manifest.json')), 'manifest.json');
  const namesOf = (image: (typeof saved)[number]) => [...(image.RepoTags ?? []), `@${saved.indexOf(image)}`];
  const [{ Config, Layers }] = withTag(saved, tag, namesOf, (image) => image.Config);
  checkLimit(Layers?.length ?? 0, LAYER_COUNT_MAX, 'layers');
  // The name of a config is its digest. The name of a layer may be another id, so only its diff_id verifies it.
  const digest = sha256Digest(readJson(locate(Config)));
  checkDigest(digest, `sha256:${/([0-9a-f]{64})(\.json)?$/.exec(Config)?.[1] ?? digest.slice(7)}`);
  return { digest, config: { file: locate(Config), digest }, layers: (Layers ?? []).map((name) => ({ file: locate(name) })) };
}

function withTag<T>(images: T[], tag: string, namesOf: (image: T) => string[], idOf: (image: T) => string): [T, ...T[]] {
  const hasTag = (image: T) => namesOf(image).some((name) => name === tag || fullName(name) === fullName(tag));
  const [first, ...others] = tag === '' ? images : images.filter(hasTag);
  const names = brief([...new Set(images.flatMap(namesOf))].join(', '), 300) || 'no names';
  if (first === undefined) throw noImage(`expected an image named ${tag}, found ${names}`);
  const isSame = (image: T) => idOf(image) === idOf(first) || (namesOf(first).length > 0 && `${namesOf(image)}` === `${namesOf(first)}`);
  if (!others.every(isSame)) throw badInput('ambiguous-image', `expected one image, found several: ${names}. Add :NAME to the reference`);
  return [first, ...others];
}

/** Descends through indexes to the manifest for Linux and this CPU. Of several variants of the CPU, the oldest is taken. */
export async function chooseManifest(start: readonly { digest: string }[], load: (digest: string) => Promise<Buffer>): Promise<Manifest> {
  const others = new Set<string>();
  const usable = (entries: readonly Descriptor[]) => {
    const platformOf = ({ platform }: Descriptor) => (platform ? `${platform.os}/${platform.architecture}` : ownPlatform);
    const rankOf = ({ platform }: Descriptor) => (platform ? (platform.variant ?? '') : 'z');
    for (const entry of entries) if (![ownPlatform, 'unknown/unknown'].includes(platformOf(entry))) others.add(platformOf(entry));
    return entries.filter((entry) => platformOf(entry) === ownPlatform).sort((a, b) => rankOf(a).localeCompare(rankOf(b)));
  };
  let ahead = usable(start);
  for (let count = 1; ahead[0] !== undefined; count++) {
    checkLimit(count, MANIFEST_COUNT_MAX, 'nested indexes');
    const { digest } = ahead[0];
    const bytes = await load(digest);
    checkDigest(sha256Digest(bytes), digest);
    const { manifests, config, layers } = parse(indexOrManifest, bytes, 'manifest');
    if (config !== undefined) {
      checkLimit(layers?.length ?? 0, LAYER_COUNT_MAX, 'layers');
      const layerBytes = (layers ?? []).reduce((sum, { size = 0 }) => sum + size, 0);
      checkLimit(layerBytes, IMAGE_BYTES_MAX, 'bytes in an image');
      return { digest, config: config.digest, layers: (layers ?? []).map((layer) => layer.digest) };
    }
    if (!manifests) throw badImage('expected an index or a manifest of schema version 2, found neither');
    ahead = [...usable(manifests), ...ahead.slice(1)];
  }
  return refusePlatform([...others].join(', ') || 'none');
}

export function locateManifestParts({ digest, config, layers }: Manifest, fileOf: (digest: string) => string): Parts {
  const partOf = (blob: string) => ({ file: fileOf(blob), digest: blob });
  return { digest, config: partOf(config), layers: layers.map(partOf) };
}

export function checkPlatform(platform: string): void {
  if (platform !== ownPlatform) refusePlatform(platform);
}

function refusePlatform(found: string): never {
  throw badInput('image-platform', `expected an image for ${ownPlatform}, found ${found}. Build or pull it with --platform ${ownPlatform}`);
}

export async function verify({ file, digest }: Part): Promise<void> {
  checkLimit(requiredFileBytes(file), IMAGE_BYTES_MAX, 'bytes in an image');
  if (digest === undefined) return;
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(file, { highWaterMark: 2 ** 20 })) hash.update(chunk);
  checkDigest(`sha256:${hash.digest('hex')}`, digest);
}

export function sha256Digest(bytes: Uint8Array | string): string {
  return `sha256:${createHash('sha256').update(bytes).digest('hex')}`;
}

function checkDigest(found: string, expected: string): void {
  if (found !== expected) throw badImage(`expected a blob with the digest ${expected}, found ${found}`);
}

export function readJson(file: string): Buffer {
  checkLimit(requiredFileBytes(file), JSON_BYTES_MAX, 'bytes of JSON');
  return readFileSync(file);
}

function requiredFileBytes(file: string): number {
  const stats = orUndefined(() => statSync(file));
  if (!stats?.isFile()) throw badImage(`expected the file ${file.split('/').slice(-2).join('/')} in the image, found none`);
  return stats.size;
}

export function parse<T>(schema: z.ZodType<T>, bytes: Buffer, what: string): T {
  const json = parseJson(bytes.toString());
  const { data, error } = schema.safeParse(json);
  if (error === undefined) return data;
  const problem = json === undefined ? 'no JSON' : `at "${error.issues[0]?.path.join('.')}": ${error.issues[0]?.message}`;
  throw badImage(`expected a valid ${what}, found ${problem}`);
}
