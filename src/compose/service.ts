/** Resolves the keys of one service that do not depend on other services. */
import { existsSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { constants } from 'node:os';
import { type ContainerEnding, type ContainerNaming, defined, type Mount } from '../core/index.ts';
import { splitCommand } from './command.ts';
import type { Field } from './field.ts';
import { variableIn } from './merge.ts';
import { declared, parseMounts } from './mounts.ts';
import { readEnvFile } from './variables.ts';

const RANGE_PORTS_MAX = 1024;
const DOCKER_INTERVAL_MS = 30_000;
const DOCKER_RETRIES = 3;

export interface ComposeService extends ContainerEnding {
  /** For `build` without `image`, the name that Compose gives the image: PROJECT-SERVICE. */
  readonly image: string;
  /** An absolute path, or the URL of a remote context. Present if the service has `build`. */
  readonly buildContext?: string;
  /** An empty list clears the image's entrypoint. */
  readonly entrypoint?: readonly string[];
  /** An empty list clears the image's command. */
  readonly command?: readonly string[];
  /** With `env_file` merged. Variables without a value are left out. */
  readonly environment: Readonly<Record<string, string>>;
  readonly workingDir?: string;
  readonly user?: string;
  /** A name like SIGINT. */
  readonly stopSignal?: string;
  /** Whether an init is PID 1, in place of the program. */
  readonly hasInit?: true;
  readonly hostname?: string;
  /** The names by which others dial it: its own, `container_name`, `hostname`, network aliases, and aliases in the `links` of others. */
  readonly aliases: readonly string[];
  readonly naming: ContainerNaming;
  /** Its fixed IPv4 address. */
  readonly address?: string;
  /** In the container: those of `ports` in order, then those of `expose`. */
  readonly tcpPorts: readonly number[];
  /** From `depends_on` and `links`. */
  readonly dependsOn: Readonly<Record<string, 'started' | 'healthy' | 'completed'>>;
  /** False if disabled. Without `command`, the image's is meant. `withinMs` is `start_period` + `retries` * `interval`. */
  readonly healthCheck?: { readonly command?: readonly string[]; readonly withinMs: number; readonly timeoutMs?: number } | false;
  readonly restart?: 'always' | 'on-failure';
  /** At least 1. */
  readonly replicas?: number;
  readonly mounts: readonly Mount[];
}

export function parseService(name: string, service: Field, root: Field, project: string): Omit<ComposeService, 'dependsOn'> {
  const deploy = service.checked('service').at('deploy').checked('deploy');
  deploy.at('resources').checked('resources').at('reservations').checked('reservations');
  const text = (key: string): string | undefined => service.at(key).optionalText();
  const buildContext = parseBuildContext(service.at('build'));
  // A refused key such as `provider` may stand in place of the image.
  if ((buildContext ?? text('image')) === undefined && service.source.problems.length === 0)
    service.fail('expected "image" or "build", got neither');
  const { names: networks, aliases, address } = networksOf(service.at('networks'), root, project);
  const replicas = parseReplicaCount(service);
  if ((replicas ?? 1) > 1 && (address ?? text('container_name')) !== undefined)
    service.fail(`expected one replica with "container_name" or "ipv4_address", got ${replicas}`);
  const containers = Array.from({ length: replicas ?? 1 }, (_, i) => text('container_name') ?? `${project}-${name}-${i + 1}`);
  return {
    image: text('image') ?? `${project}-${name}`,
    environment: parseServiceEnvironment(service),
    aliases: [name, ...[service.at('container_name'), service.at('hostname'), ...aliases].flatMap(hostNameOf)],
    naming: { containers, networks },
    tcpPorts: [...new Set(['ports', 'expose'].flatMap((key) => service.at(key).items().flatMap(parseTcpPorts)))],
    mounts: parseMounts(service, root),
    ...defined({
      buildContext,
      entrypoint: parseCommandWords(service.at('entrypoint')),
      command: parseCommandWords(service.at('command')),
      workingDir: text('working_dir'),
      user: text('user'),
      stopSignal: signalOf(service.at('stop_signal')),
      hasInit: service.at('init').given?.flag() || undefined,
      hostname: text('hostname'),
      address,
      healthCheck: service.at('healthcheck').given && healthCheckOf(service.at('healthcheck').checked('healthcheck')),
      stopGraceMs: service.at('stop_grace_period').given && Math.round(durationMs(service.at('stop_grace_period'))),
      hasOpenInput: ['stdin_open', 'tty'].some((key) => service.at(key).given?.flag()) || undefined,
      ...restartOf(service),
      replicas,
    }),
  };
}

export function parseReplicaCount(service: Field): number | undefined {
  const [scale, replicas = scale] = [service.at('scale'), service.at('deploy').at('replicas')].map((field) => field.given?.count());
  return scale === undefined || scale === replicas ? replicas : service.at('scale').expected(`${replicas}, as in deploy.replicas`);
}

function parseBuildContext(build: Field): string | undefined {
  if (build.given === undefined) return undefined;
  const field = build.isMap ? build.at('context') : build;
  const context = (field.given?.text() ?? '.') || field.expected('a folder');
  return /:\/\/|^git@|^github\.com\//.test(context) ? context : build.hostPath(context);
}

function networksOf(networks: Field, root: Field, project: string): { names: string[]; aliases: Field[]; address: string | undefined } {
  const attached = networks.isMap ? networks.entries() : networks.items().map((item) => [item.text(), item] as const);
  const names: string[] = [];
  for (const [name, field] of attached.length > 0 ? attached : [['default', networks] as const]) {
    const network = (name === 'default' ? root.at('networks').at(name) : declared(field, root, 'networks', name)).checked('network');
    // The flag has no effect here, but Compose refuses a file in which it is empty.
    network.at('internal').given?.flag();
    names.push(networkNameOf(name, network, project));
  }
  const options = networks.isMap ? attached.map(([, field]) => field.checked('attachment')) : [];
  const [address, second] = options.map((field) => field.at('ipv4_address')).filter((field) => field.optionalText() !== undefined);
  if (address !== undefined && !isIPv4(address.text())) address.expected('an IPv4 address');
  second?.refuse('a second "ipv4_address"');
  return { names: names.sort(), aliases: options.flatMap((field) => field.at('aliases').items()), address: address?.text() };
}

function networkNameOf(key: string, network: Field, project: string): string {
  const external = network.at('external');
  const given = network.at('name').optionalText();
  if (given !== undefined) return given;
  if (external.isMap) return external.at('name').optionalText() ?? key;
  return external.given?.flag() ? key : `${project}_${key}`;
}

function hostNameOf(field: Field): string[] {
  const name = field.optionalText();
  return name === undefined
    ? []
    : /^[\w.-]+$/.test(name)
      ? [name]
      : field.expected('a name of letters, digits, dots, dashes and underscores');
}

function parseServiceEnvironment(service: Field): Record<string, string> {
  const { outerVariables: variables } = service.source;
  const field = service.at('environment');
  const pairs = field.isMap ? field.entries().map(([name, value]) => [name, value.given?.scalar()]) : field.items().map(variableIn);
  const own = new Map(pairs.map(([name = '', value]) => [name, value ?? variables.get(name)]));
  const all = new Map<string, string>();
  // A file that is listed twice is read once, at its first position.
  const files = new Map(
    service
      .at('env_file')
      .oneOrMore()
      .map((item) => [(item.isMap ? item.checked('envFile').at('path') : item).hostPath(), item]),
  );
  for (const [file, item] of files) {
    if (existsSync(file)) readEnvFile(file, all, (name) => variables.get(name) ?? own.get(name));
    else if (!item.isMap || item.at('required').given?.flag() !== false) item.fail(`expected the file ${file}, which does not exist`);
  }
  return Object.fromEntries([...new Map([...all, ...own])].flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])));
}

function parseTcpPorts(item: Field): number[] {
  const port = item.isMap ? item.checked('port').at('target') : item;
  const isPublished = item.path.at(-2) === 'ports';
  if (!isPublished && port.scalar().includes(':')) port.expected('a port of the container only');
  const form = /^(?:(?:(?:\[[\da-f:.]+\]|[\da-f:.]*):)?(?:\d+(?:-\d+)?)?:)?(\d+)(?:-(\d+))?(?:\/(tcp|udp|sctp)?)?$/i;
  const [, first, last = first, suffix] = port.match(form, 'a port like 80, 8080:80 or 9000-9005/udp');
  const count = Number(last) - Number(first) + 1;
  if (count < 1 || Number(first) < 1 || Number(last) > 65_535) port.expected('ports from 1 to 65535');
  if (((item.isMap ? item.at('protocol').optionalText() : suffix) ?? 'tcp').toLowerCase() !== 'tcp') return [];
  if (count > RANGE_PORTS_MAX) port.refuse(`a range of more than ${RANGE_PORTS_MAX} ports`);
  const ports = Array.from({ length: count }, (_, i) => Number(first) + i);
  // Compose sorts a published range as texts.
  return isPublished ? ports.sort() : ports;
}

function parseCommandWords(field: Field): string[] | undefined {
  if (typeof field.value !== 'string') return field.given?.items().map((item) => item.text());
  const text = field.text();
  return field.attempt(() => splitCommand(text));
}

function signalOf(field: Field): string | undefined {
  const text = field.optionalText()?.toUpperCase();
  if (text === undefined) return undefined;
  const signal = Object.entries(constants.signals).find(([name, number]) => [name, name.slice(3), String(number)].includes(text));
  return signal?.[0] ?? field.expected('a signal like SIGINT');
}

function healthCheckOf(check: Field): ComposeService['healthCheck'] {
  const test = check.at('test');
  const [kind, ...words] = typeof test.value === 'string' ? ['CMD-SHELL', test.text()] : test.items().map((item) => item.text());
  if (kind === 'NONE' || check.at('disable').given?.flag()) return false;
  if (kind !== undefined && (words.length === 0 || !/^CMD(?:-SHELL)?$/.test(kind)))
    test.expected('NONE, or CMD or CMD-SHELL and a command');
  // Docker takes 0 for its default.
  const retries = check.at('retries').given?.count() || DOCKER_RETRIES;
  const withinMs = durationMs(check.at('start_period')) + retries * (durationMs(check.at('interval')) || DOCKER_INTERVAL_MS);
  const timeoutMs = Math.round(durationMs(check.at('timeout')));
  return {
    ...(timeoutMs > 0 && { timeoutMs }),
    ...(kind !== undefined && { command: kind === 'CMD' ? words : ['/bin/sh', '-c', ...words] }),
    withinMs: Math.round(withinMs),
  };
}

const unitsMs: Readonly<Record<string, number>> = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1e3, m: 6e4, h: 36e5, d: 864e5, w: 6048e5 };

function durationMs(field: Field): number {
  const [text = ''] = field.given?.match(/^(?:0|(?:(?:\d+(?:\.\d*)?|\.\d+)(?:[nuµm]?s|[mhdw]))+)$/, 'a duration like 1m30s') ?? [];
  return [...text.matchAll(/([\d.]+)([^\d.]+)/g)].reduce((sum, [, count, unit = '']) => sum + Number(count) * (unitsMs[unit] ?? 0), 0);
}

function restartOf(service: Field): Pick<ComposeService, 'restart' | 'restartsMax'> {
  const policy = service.at('deploy').at('restart_policy').given?.checked('restartPolicy');
  const field = policy?.at('condition') ?? service.at('restart');
  const form = /^(?:(always|unless-stopped|any)|(on-failure)(?::(\d+))?|no|none|)$/;
  const [, always, onFailure, count = 0] = field.given?.match(form, 'no, always, unless-stopped or on-failure') ?? [];
  if (!onFailure) return always ? { restart: 'always' } : {};
  // Docker takes 0 for no limit.
  const restartsMax = policy?.at('max_attempts').given?.count() ?? Number(count);
  return { restart: 'on-failure', ...(restartsMax > 0 && { restartsMax }) };
}
