/** Runs `docker-compose config`, and translates its output to a `ComposeProject` without the code under test. */
import { spawnSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { constants } from 'node:os';
import { posix } from 'node:path';
import type { ComposeOptions, ComposeProject, ComposeService } from '../index.ts';

type Resolved = Omit<ComposeProject, 'written'>;

type ByName<T> = Record<string, T>;
type Grant = { source: string; target?: string };
type Definition = { name?: string; file?: string; environment?: string; content?: string };

interface Config {
  name: string;
  services: ByName<Service>;
  networks?: ByName<{ name: string }>;
  volumes?: ByName<Definition>;
  secrets?: ByName<Definition>;
  configs?: ByName<Definition>;
}

interface Service {
  image?: string;
  build?: { context?: string };
  entrypoint: string[] | null;
  command: string[] | null;
  environment?: ByName<string | null>;
  working_dir?: string;
  user?: string;
  init?: boolean;
  stdin_open?: boolean;
  tty?: boolean;
  stop_grace_period?: string;
  stop_signal?: string;
  hostname?: string;
  container_name?: string;
  networks?: ByName<{ aliases?: string[]; ipv4_address?: string } | null>;
  links?: string[];
  ports?: { target: number; protocol: string }[];
  expose?: string[];
  depends_on?: ByName<{ condition: string }>;
  healthcheck?: { test?: string[]; disable?: boolean; interval?: string; retries?: number; start_period?: string; timeout?: string };
  restart?: string;
  scale?: number;
  deploy?: { replicas?: number; restart_policy?: { condition?: string; max_attempts?: number } };
  volumes?: { type: string; source?: string; target: string; read_only?: boolean }[];
  tmpfs?: string[];
  secrets?: Grant[];
  configs?: Grant[];
}

/** The output of `docker-compose config`, or its complaint. The program sees only the variables in `options.env`. It runs in a folder without `-f`. */
function composeConfig(program: string, file: string, options: ComposeOptions, ...args: string[]): string | Error {
  const profiles = (options.profiles ?? []).flatMap((profile) => ['--profile', profile]);
  const isFolder = statSync(file).isDirectory();
  const settings = { env: options.env ?? {}, encoding: 'utf8', timeout: 60_000, maxBuffer: 2 ** 26 } as const;
  const { status, stdout, stderr, error } = spawnSync(program, [...(isFolder ? [] : ['-f', file]), ...profiles, 'config', ...args], {
    ...settings,
    ...(isFolder && { cwd: file }),
  });
  if (error !== undefined) throw error;
  return status === 0 ? stdout : new Error(stderr.trim());
}

/** What `readCompose` must return, or Compose's complaint. */
export function referenceProject(program: string, file: string, options: ComposeOptions): Resolved | Error {
  const output = composeConfig(program, file, options, '--format', 'json');
  if (output instanceof Error) return output;
  const config: Config = JSON.parse(output.replaceAll('$$', '$'));
  const running = Object.entries(config.services).filter(([, service]) => (service.deploy?.replicas ?? service.scale) !== 0);
  config.services = Object.fromEntries(running);
  // The output names the variable of a secret, but does not show its value.
  const variable = (name: string): string | undefined => {
    const lines = String(composeConfig(program, file, options, '--environment')).split('\n');
    return lines.find((line) => line.startsWith(`${name}=`))?.slice(name.length + 1);
  };
  const services = running.map(([name, service]) => [name, translate(name, service, config, variable)]);
  return JSON.parse(JSON.stringify({ name: config.name, services: Object.fromEntries(services) }));
}

/** The project with sorted aliases, since Compose's output does not keep the order of maps. */
export function comparable({ name, services }: ComposeProject): Resolved {
  const sorted = Object.entries(services).map(([key, service]) => [key, { ...service, aliases: [...service.aliases].sort() }]);
  return { name, services: Object.fromEntries(sorted) };
}

type Loose = { [Key in keyof Required<ComposeService>]: unknown };

function translate(name: string, service: Service, config: Config, variable: (name: string) => string | undefined): Loose {
  const networks = Object.values(service.networks ?? {});
  const links = Object.values(config.services).flatMap((other) => (other.links ?? []).map((link) => link.split(':')));
  const aliases = [name, service.container_name, service.hostname, ...networks.flatMap((network) => network?.aliases)];
  const policy = service.deploy?.restart_policy;
  const [restart = '', attempts = policy?.max_attempts] = (policy === undefined ? service.restart : policy.condition)?.split(':') ?? [];
  const signal = service.stop_signal?.toUpperCase();
  const published = (service.ports ?? []).filter(({ protocol }) => protocol.toLowerCase() === 'tcp').map(({ target }) => target);
  return {
    image: service.image ?? `${config.name}-${name}`,
    buildContext: service.build?.context?.replace(/^\/.*/, (path) => posix.resolve(path)),
    entrypoint: service.entrypoint ?? undefined,
    command: service.command ?? undefined,
    environment: Object.fromEntries(Object.entries(service.environment ?? {}).filter(([, value]) => value !== null)),
    workingDir: service.working_dir,
    user: service.user,
    hasInit: service.init || undefined,
    stopSignal: signal && (Object.entries(constants.signals).find(([, n]) => `${n}` === signal)?.[0] ?? signal.replace(/^(SIG)?/, 'SIG')),
    hostname: service.hostname,
    aliases: [...new Set([...aliases, ...links.map(([target, alias]) => target === name && alias)].filter(Boolean))].sort(),
    naming: naming(name, service, config),
    address: networks.find((network) => network?.ipv4_address)?.ipv4_address,
    tcpPorts: [...new Set([...published, ...(service.expose ?? []).flatMap(exposed)])],
    dependsOn: Object.fromEntries(
      Object.entries(service.depends_on ?? {}).flatMap(([key, { condition }]) =>
        key in config.services ? [[key, condition.split('_')[1]]] : [],
      ),
    ),
    healthCheck: service.healthcheck && healthCheck(service.healthcheck),
    restart: { always: 'always', any: 'always', 'unless-stopped': 'always', 'on-failure': 'on-failure' }[restart],
    restartsMax: (restart === 'on-failure' && Number(attempts)) || undefined,
    stopGraceMs: service.stop_grace_period && ms(service.stop_grace_period),
    hasOpenInput: service.stdin_open || service.tty || undefined,
    replicas: service.deploy?.replicas ?? service.scale,
    mounts: mounts(service, config, variable),
  };
}

function naming(name: string, service: Service, config: Config): unknown {
  const length = service.deploy?.replicas ?? service.scale ?? 1;
  const keys = Object.keys(service.networks ?? { default: null });
  return {
    containers: Array.from({ length }, (_, i) => service.container_name ?? `${config.name}-${name}-${i + 1}`),
    networks: keys.map((key) => config.networks?.[key]?.name ?? `${config.name}_${key}`).sort(),
  };
}

function exposed(text: string): number[] {
  const [range = '', protocol = 'tcp'] = text.split('/');
  const [first = 0, last = first] = range.split('-').map(Number);
  return protocol === 'tcp' ? Array.from({ length: last - first + 1 }, (_, i) => first + i) : [];
}

function healthCheck({ test = [], disable, interval, retries, start_period, timeout }: NonNullable<Service['healthcheck']>): unknown {
  if (disable || test[0] === 'NONE') return false;
  const command = test.length === 0 ? undefined : [...(test[0] === 'CMD' ? [] : ['/bin/sh', '-c']), ...test.slice(1)];
  const timeoutMs = Math.round(ms(timeout)) || undefined;
  return { command, timeoutMs, withinMs: Math.round(ms(start_period) + (retries || 3) * (ms(interval) || 30_000)) };
}

function ms(text = ''): number {
  const [, h = 0, m = 0, s = 0, milli = 0] = /^(?:(\d+)h)?(?:(\d+)m(?!s))?(?:([\d.]+)s)?(?:([\d.]+)ms)?$/.exec(text) ?? [];
  return ((Number(h) * 60 + Number(m)) * 60 + Number(s)) * 1000 + Number(milli);
}

function mounts(service: Service, config: Config, variable: (name: string) => string | undefined): { type: string }[] {
  const volumes = (service.volumes ?? []).map(({ type, source, target, read_only }) => ({
    type,
    target,
    isReadOnly: read_only || undefined,
    ...(type === 'bind' ? { source: posix.resolve(source ?? '') } : { name: source }),
  }));
  const tmpfs = (service.tmpfs ?? []).map((text) => ({
    type: 'tmpfs',
    target: posix.resolve(text.replace(/:.*/, '')),
    isReadOnly: /[:,]ro(,|$)/.test(text) || undefined,
  }));
  const grants = (['secrets', 'configs'] as const).flatMap((kind) =>
    (service[kind] ?? []).map(({ source, target = source }) => {
      const { file, environment, content } = config[kind]?.[source] ?? {};
      return {
        target: posix.resolve(kind === 'secrets' ? '/run/secrets' : '/', target),
        isReadOnly: true,
        ...(file ? { type: 'bind', source: file } : { type: 'text', text: environment ? variable(environment) : content }),
      };
    }),
  );
  return [...volumes, ...tmpfs, ...grants];
}
