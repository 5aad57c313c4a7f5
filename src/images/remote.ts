/** Registries and engines. skopeo reads them, with the user's credentials, mirrors and trust policy. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { get } from 'node:http';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { badInput, brief, errorCode, type FaultlineError, isJsonObject, messageOf } from '../core/index.ts';
import { inWorkFolder } from './cache.ts';
import { chooseManifest, digestOf, JSON_BYTES_MAX, type Parts, partsOf, readJson } from './manifests.ts';
import { fullName, noImage } from './references.ts';

const INSPECT_TIMEOUT_MS = 30_000;
const COPY_TIMEOUT_MS = 3_600_000;
const LOOPBACK = /^docker:\/\/(localhost|127(\.\d+){3}|\[::1\])(:\d+)?\//;
/** skopeo has one exit code for all failures, so its words tell them apart. */
const ABSENT =
  /manifest unknown|name unknown|not found|: 40[34]\b|denied|unauthorized|authentication required|does not resolve|no such image/i;
const UNREACHABLE = /pinging|dial tcp|timed out|timeout|connection reset|too ?many ?requests|status ?(code)?:? (429|5\d\d)/i;
const NAME = /^(([a-z0-9][\w.-]*|\[[\da-f:]+\])(:\d+)?\/)?[a-z0-9]+([._/-]+[a-z0-9]+)*(:\w[\w.-]*)?(@sha256:[\da-f]{64})?$/i;

/** What a reference names at this moment. */
export interface Remote {
  /** Changes whenever the image does. */
  readonly version: string;
  /** The digest of the image for this platform, as far as it is known without a copy, and a way to copy the image into a folder. */
  choose(): Promise<{ digest: string; copy(work: string): Promise<Parts> }>;
}

/** Throws an error with the code `registry-unreachable` if a registry gives no answer about the image. */
export async function findRemote(reference: string, progress: (line: string) => void): Promise<Remote> {
  const [, transport, name = reference] = /^(docker:\/\/|docker-daemon:|containers-storage:)(.*)$/.exec(reference) ?? [];
  if (transport !== 'containers-storage:' && !NAME.test(name)) {
    throw badInput('bad-image-name', 'expected a name like app:1.0, a path that begins with ./ or /, or a transport like oci:DIR:TAG');
  }
  const socket = transport === undefined || transport === 'docker-daemon:' ? engineSocket() : undefined;
  if (socket !== undefined) {
    const id = await idInEngine(socket, name).catch((error: unknown) => {
      if (transport !== undefined) throw badInput('engine-unreachable', `expected an engine, got ${messageOf(error)}. Start it`);
      progress(`the engine cannot be asked (${messageOf(error)}), so the registry's image is used`);
    });
    if (id !== undefined) return local(`docker-daemon:${id}`, id, [`--src-daemon-host=unix://${socket}`]);
    if (transport !== undefined) throw noImage(`expected ${name} in the engine at ${socket}, found no such image`);
  }
  if (transport === undefined || transport === 'docker://') return inRegistry(fullName(name));
  const host = transport === 'docker-daemon:' ? process.env['DOCKER_HOST'] : undefined;
  const source = transport === 'docker-daemon:' && !name.startsWith('sha256:') ? `${transport}${fullName(name)}` : reference;
  const raw = await inWorkFolder((work) =>
    skopeo(['--tmpdir', work, 'inspect', '--raw', ...(host ? [`--daemon-host=${host}`] : [])], source),
  );
  return local(source, digestOf(raw), host ? [`--src-daemon-host=${host}`] : []);
}

function local(source: string, version: string, flags: string[]): Remote {
  return { version, choose: async () => ({ digest: version, copy: (work) => copy(source, flags, work) }) };
}

async function inRegistry(name: string): Promise<Remote> {
  const isLoopback = LOOPBACK.test(`docker://${name}`);
  const inspect = (source: string) => skopeo(['inspect', '--raw', ...(isLoopback ? ['--tls-verify=false'] : [])], source);
  // All later requests name a digest, so a tag that moves meanwhile cannot mix two images.
  const pinned = (digest: string) => `docker://${name.replace(/(@sha256)?:[^:/]+$/, '')}@${digest}`;
  const [, given] = name.split('@');
  const top = given === undefined ? await inspect(`docker://${name}`) : undefined;
  const version = given ?? digestOf(top ?? '');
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
  return partsOf(await chooseManifest([{ digest: digestOf(bytes) }], async () => bytes), (digest) => join(folder, digest.slice(7)));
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

/** The socket of Docker, rootless Docker, Docker Desktop or Podman. */
function engineSocket(): string | undefined {
  const { DOCKER_HOST: host, XDG_RUNTIME_DIR: runtime = '/run' } = process.env;
  const usual = [
    '/var/run/docker.sock',
    `${runtime}/docker.sock`,
    `${homedir()}/.docker/desktop/docker.sock`,
    `${runtime}/podman/podman.sock`,
  ];
  return (host ? [/^unix:\/\/(.*)/.exec(host)?.[1] ?? ''] : usual).find((path) => existsSync(path));
}

/** skopeo would export the whole image to tell this. */
function idInEngine(socketPath: string, name: string): Promise<string | undefined> {
  return new Promise((settle, reject) => {
    get({ socketPath, path: `/images/${name}/json`, agent: false, signal: AbortSignal.timeout(INSPECT_TIMEOUT_MS) }, async (response) => {
      const body = await json(response).catch(() => undefined);
      const id = isJsonObject(body) ? /^(?:sha256:)?([\da-f]{64})$/.exec(String(body['Id']))?.[1] : undefined;
      if (id !== undefined || response.statusCode === 404) settle(id && `sha256:${id}`);
      else reject(new Error(`status ${response.statusCode} from ${socketPath}`));
    }).on('error', reject);
  });
}
