/** Asks Docker or Podman for an image, through the Engine API. Its paths have no version, so every release of an engine answers them. */
import { createWriteStream, existsSync, readFileSync } from 'node:fs';
import { get as getPlain, type IncomingMessage } from 'node:http';
import { get as getSecure, type RequestOptions } from 'node:https';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { badInput, isJsonObject, messageOf, orUndefined, parseJson } from '../core/index.ts';
import { isCacheError } from './cache.ts';
import { sha256Digest } from './manifests.ts';

const INSPECT_TIMEOUT_MS = 30_000;
const EXPORT_TIMEOUT_MS = 3_600_000;

export interface Engine {
  /** As in DOCKER_HOST. */
  readonly host: string;
  /** The folder with ca.pem, cert.pem and key.pem, if the engine uses TLS. */
  readonly certificates?: string | undefined;
}

/** The engine that the `docker` command would ask. If nothing names one, those whose usual sockets exist. */
export function enginesToAsk(): Engine[] {
  const { DOCKER_HOST: host, DOCKER_CONTEXT, DOCKER_TLS_VERIFY, DOCKER_CERT_PATH, DOCKER_CONFIG, XDG_RUNTIME_DIR } = process.env;
  const settings = DOCKER_CONFIG || join(homedir(), '.docker');
  if (host) return [{ host, certificates: DOCKER_TLS_VERIFY ? DOCKER_CERT_PATH || settings : undefined }];
  const context = DOCKER_CONTEXT || jsonAt(join(settings, 'config.json'), 'currentContext');
  if (context && context !== 'default') return [engineOfContext(context, settings)];
  const runtime = XDG_RUNTIME_DIR || '/run';
  const usual = ['/var/run/docker.sock', `${runtime}/docker.sock`, `${settings}/desktop/docker.sock`, `${runtime}/podman/podman.sock`];
  return usual.filter((path) => existsSync(path)).map((path) => ({ host: `unix://${path}` }));
}

function engineOfContext(name: string, settings: string): Engine {
  const id = sha256Digest(name).slice('sha256:'.length);
  const host = jsonAt(join(settings, 'contexts/meta', id, 'meta.json'), 'Endpoints', 'docker', 'Host');
  if (host === undefined) throw badInput('engine-unreachable', `expected the Docker context "${name}" in ${settings}, found none`);
  const certificates = join(settings, 'contexts/tls', id, 'docker');
  return { host, certificates: existsSync(certificates) ? certificates : undefined };
}

function jsonAt(file: string, ...keys: string[]): string | undefined {
  const whole = orUndefined(() => parseJson(readFileSync(file, 'utf8')));
  const value = keys.reduce((part, key) => (isJsonObject(part) ? part[key] : undefined), whole);
  return typeof value === 'string' ? value : undefined;
}

/** Undefined if the engine has no such image. Rejects with a plain error if it does not say. */
export async function idInEngine(engine: Engine, name: string): Promise<string | undefined> {
  const response = await ask(engine, `/images/${name}/json`, INSPECT_TIMEOUT_MS);
  const body = await json(response).catch(() => undefined);
  const id = isJsonObject(body) ? /^(?:sha256:)?([\da-f]{64})$/.exec(String(body['Id']))?.[1] : undefined;
  if (id === undefined && response.statusCode !== 404) throw new Error(`status ${response.statusCode}`);
  return id && `sha256:${id}`;
}

/** Writes what `docker save` would. */
export async function saveFromEngine(engine: Engine, id: string, file: string): Promise<void> {
  try {
    const response = await ask(engine, `/images/${id}/get`, EXPORT_TIMEOUT_MS);
    await pipeline(response, createWriteStream(file));
    if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
  } catch (error) {
    if (isCacheError(error)) throw error;
    throw badInput('image-fetch', `expected the engine at ${engine.host} to export the image, got ${messageOf(error)}`);
  }
}

function ask({ host, certificates }: Engine, path: string, timeoutMs: number): Promise<IncomingMessage> {
  return new Promise((settle, reject) => {
    const options: RequestOptions = { path, agent: false, signal: AbortSignal.timeout(timeoutMs) };
    const [, scheme = 'tcp', address = ''] = /^(?:(\w+):\/\/)?(.*)$/.exec(host) ?? [];
    if (scheme === 'unix') return void getPlain({ ...options, socketPath: address }, settle).on('error', reject);
    if (scheme !== 'tcp') throw new Error(`${scheme}:// is not supported; give ./image.tar after \`docker save -o image.tar NAME\``);
    const { hostname, port } = new URL(`tcp://${address}`);
    const place = { ...options, hostname: hostname.replace(/^\[|\]$/g, ''), port: port || (certificates === undefined ? 2375 : 2376) };
    if (certificates === undefined) return void getPlain(place, settle).on('error', reject);
    const [ca, cert, key] = ['ca', 'cert', 'key'].map((name) => orUndefined(() => readFileSync(join(certificates, `${name}.pem`))));
    getSecure({ ...place, ca, cert, key }, settle).on('error', reject);
  });
}
