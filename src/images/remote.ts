/** Registries and engines. skopeo reads registries and the storage of Podman, with the user's credentials, mirrors and trust policy. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { badInput, brief, errorCode, type FaultlineError, messageOf } from '../core/index.ts';
import { inWorkFolder } from './cache.ts';
import { enginesToAsk, idInEngine, saveFromEngine } from './engine.ts';
import { chooseManifest, JSON_BYTES_MAX, locateManifestParts, type Parts, readJson, sha256Digest } from './manifests.ts';
import { fullName, noImage } from './references.ts';

const INSPECT_TIMEOUT_MS = 30_000;
const COPY_TIMEOUT_MS = 3_600_000;
const LOOPBACK = /^docker:\/\/(localhost|127(\.\d+){3}|\[::1\])(:\d+)?\//;
/** skopeo has one exit code for all failures, so its words tell them apart. */
const ABSENT =
  /manifest unknown|name unknown|not found|: 40[34]\b|denied|unauthorized|authentication required|does not resolve|no such image/i;
const UNREACHABLE = /pinging|dial tcp|timed out|timeout|connection reset|too ?many ?requests|status ?(code)?:? (429|5\d\d)/i;
const NAME = /^(([a-z0-9][\w.-]*|\[[\da-f:]+\])(:\d+)?\/)?[a-z0-9]+([._/-]+[a-z0-9]+)*(:\w[\w.-]*)?(@sha256:[\da-f]{64})?$/i;

/** Copies an image into a folder. An engine gives it as the output of `docker save`. */
type Copy = (work: string) => Promise<Parts | { readonly archive: string }>;

/** What a reference names at this moment. */
export interface Remote {
  /** Changes whenever the image does. */
  readonly version: string;
  /** The digest of the image for this platform, as far as it is known without a copy, and a way to copy the image into a folder. */
  choose(): Promise<{ digest: string; copy: Copy }>;
}

/** Throws an error with the code `registry-unreachable` if a registry gives no answer about the image. */
export async function findRemote(reference: string, progress: (line: string) => void): Promise<Remote> {
  const [, transport, name = reference] = /^(docker:\/\/|docker-daemon:|containers-storage:)(.*)$/.exec(reference) ?? [];
  if (transport !== 'containers-storage:' && !NAME.test(name)) {
    throw badInput('bad-image-name', 'expected a name like app:1.0, a path that begins with ./ or /, or a transport like oci:DIR:TAG');
  }
  if (transport === 'containers-storage:') {
    const version = sha256Digest(await inWorkFolder((work) => skopeo(['--tmpdir', work, 'inspect', '--raw'], reference)));
    return local(version, (work) => copy(reference, [], work));
  }
  const found = transport === 'docker://' ? undefined : await inEngines(name, transport !== undefined, progress);
  return found ?? inRegistry(fullName(name));
}

/** `isRequired`: no registry may stand in. Otherwise the user hears of each engine that was not asked, since it may have another image. */
async function inEngines(name: string, isRequired: boolean, progress: (line: string) => void): Promise<Remote | undefined> {
  const engines = enginesToAsk();
  const troubles: string[] = [];
  for (const engine of engines) {
    const id = await idInEngine(engine, name).catch((error: unknown) => void troubles.push(`${engine.host}: ${messageOf(error)}`));
    if (id === undefined) continue;
    return local(id, async (work) => {
      await saveFromEngine(engine, id, join(work, 'image.tar'));
      return { archive: join(work, 'image.tar') };
    });
  }
  if (!isRequired) {
    for (const trouble of troubles) progress(`the engine cannot be asked (${trouble}), so the registry's image is used`);
    return undefined;
  }
  if (troubles.length < engines.length)
    throw noImage(`expected ${name} in the engine at ${engines.map(({ host }) => host).join(' or ')}, found no such image`);
  throw badInput('engine-unreachable', `expected an engine, got ${troubles.join('; ') || 'none'}. Start it, or set DOCKER_HOST`);
}

function local(version: string, copy: Copy): Remote {
  return { version, choose: async () => ({ digest: version, copy }) };
}

async function inRegistry(name: string): Promise<Remote> {
  const isLoopback = LOOPBACK.test(`docker://${name}`);
  const inspect = (source: string) => skopeo(['inspect', '--raw', ...(isLoopback ? ['--tls-verify=false'] : [])], source);
  // All later requests name a digest, so a tag that moves meanwhile cannot mix two images.
  const pinned = (digest: string) => `docker://${name.replace(/(@sha256)?:[^:/]+$/, '')}@${digest}`;
  const [, given] = name.split('@');
  const top = given === undefined ? await inspect(`docker://${name}`) : undefined;
  const version = given ?? sha256Digest(top ?? '');
  const choose = async () => {
    const { digest } = await chooseManifest([{ digest: version }], async (next) => (next === version && top) || inspect(pinned(next)));
    return { digest, copy: (work: string) => copy(pinned(digest), isLoopback ? ['--src-tls-verify=false'] : [], work) };
  };
  return { version, choose };
}

/** The transport `dir:` keeps a manifest's bytes, where `oci:` would convert Docker's and so change the digest. */
async function copy(source: string, flags: string[], work: string): Promise<Parts> {
  const folder = join(work, 'copy');
  await skopeo(['--tmpdir', work, 'copy', '--quiet', '--retry-times=2', ...flags], source, `dir:${folder}`);
  const bytes = readJson(join(folder, 'manifest.json'));
  return locateManifestParts(await chooseManifest([{ digest: sha256Digest(bytes) }], async () => bytes), (digest) =>
    join(folder, digest.slice(7)),
  );
}

function skopeo(args: string[], source: string, ...target: string[]): Promise<Buffer> {
  const timeout = target.length === 0 && source.startsWith('docker://') ? INSPECT_TIMEOUT_MS : COPY_TIMEOUT_MS;
  const options = { encoding: 'buffer', maxBuffer: JSON_BYTES_MAX, timeout, killSignal: 'SIGKILL' } as const;
  return new Promise((settle, reject) => {
    // The kernel kills skopeo when this process ends, even by SIGKILL.
    execFile('setpriv', ['--pdeathsig=KILL', '--', 'skopeo', ...args, source, ...target], options, (error, stdout, stderr) => {
      if (error === null) return settle(stdout);
      const missing = errorCode(error) === 'ENOENT' ? 'setpriv' : error.code === 127 ? 'skopeo' : undefined;
      const output = error.killed ? `timed out after ${timeout} ms` : `${stderr}` || error.message;
      if (missing === undefined) return reject(failure(source, output));
      const advice = `Run \`apt install ${missing.replace('setpriv', 'util-linux')}\`, or give ./image.tar after \`docker save -o image.tar NAME\``;
      reject(badInput('no-skopeo', `expected the program ${missing} on PATH, found none. ${advice}`));
    });
  });
}

function failure(source: string, output: string): FaultlineError {
  const last = output.trim().split('\n').at(-1) ?? '';
  const whole = /msg="(.*)"/.exec(last)?.[1]?.replaceAll('\\"', '"') ?? last;
  // skopeo repeats the name of the image, whose words must not decide.
  const reason = whole.replace(/\S*\/\S*/g, '');
  const said = brief(whole.replace(/^Error parsing image name "[^"]*": /, ''), 500);
  if (ABSENT.test(reason))
    return noImage(`expected an image, got: ${said}. A private one needs \`skopeo login\`; a path begins with ./ or /`);
  if (UNREACHABLE.test(reason) && source.startsWith('docker://')) {
    return badInput('registry-unreachable', `expected an answer of the registry, got: ${said}. Check the network`);
  }
  return badInput('image-fetch', `expected skopeo to read the image, got: ${said}. Try \`skopeo inspect ${source}\``);
}
