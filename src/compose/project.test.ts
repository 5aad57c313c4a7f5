import { once } from 'node:events';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { FaultlineError } from '../core/index.ts';
import { type ComposeOptions, type ComposeService, readCompose } from './index.ts';
import { shop, shopEnv, shopEnvFiles, writeProject } from './test-support/files.ts';

/** A file whose fourth line is `lines`. */
const withService = (lines: string): string => `services:\n  a:\n    image: x\n    ${lines}\n`;

function serviceIn(text: string | Buffer): ComposeService | undefined {
  return readCompose(writeProject(text), { env: {} }).services['a'];
}

/** The error as `LINE:COLUMN CODE MESSAGE`. */
function refusal(text: string | Buffer, options: ComposeOptions = {}, others: Record<string, string> = {}): string {
  try {
    readCompose(writeProject(text, others), { env: {}, ...options });
  } catch (error) {
    if (!(error instanceof FaultlineError) || error.exitCode !== 254) throw error;
    return `${error.place?.line}:${error.place?.column} ${error.code} ${error.message}`;
  }
  return 'accepted';
}

describe('readCompose', () => {
  it('resolves every supported key', () => {
    const file = writeProject(shop, { ...shopEnvFiles, 'compose.override.yaml': 'services: { db: { image: other } }' });
    const folder = dirname(file);
    const none = { environment: {}, tcpPorts: [], dependsOn: {}, mounts: [] };
    expect(readCompose(file, { env: shopEnv })).toStrictEqual({
      name: 'myshop',
      written: shop,
      services: {
        db: {
          ...none,
          image: 'postgres:16',
          user: '70:70',
          stopSignal: 'SIGINT',
          hostname: 'primary',
          aliases: ['db', 'shop-db', 'primary', 'sql', 'database'],
          naming: { containers: ['shop-db'], networks: ['myshop_back', 'myshop_default'] },
          address: '10.5.0.2',
          tcpPorts: [5432, 9187, 7000, 7001, 7002],
          hasInit: true,
          healthCheck: { command: ['/bin/sh', '-c', 'pg_isready -U $USER'], withinMs: 66_000 },
          restart: 'always',
          mounts: [
            { type: 'volume', name: 'data', target: '/var/lib/data' },
            { type: 'bind', source: join(folder, 'init.sql'), target: '/init.sql', isReadOnly: true },
            { type: 'volume', target: '/scratch' },
            { type: 'tmpfs', target: '/cache' },
            { type: 'bind', source: '/home/ann/certs', target: '/certs', isReadOnly: true },
            { type: 'tmpfs', target: '/run' },
            { type: 'text', text: 's3cret', target: '/run/secrets/token', isReadOnly: true },
            { type: 'bind', source: join(folder, 'key.pem'), target: '/run/secrets/tls.key', isReadOnly: true },
            { type: 'text', text: 'level=debug', target: '/etc/settings', isReadOnly: true },
          ],
        },
        migrate: {
          ...none,
          image: 'myshop-migrate',
          buildContext: join(folder, 'app'),
          entrypoint: [],
          command: ['sh', '-c', 'migrate "$URL"', '--project', 'myshop'],
          aliases: ['migrate'],
          naming: { containers: ['myshop-migrate-1'], networks: ['myshop_default'] },
          dependsOn: { db: 'healthy' },
          healthCheck: false,
        },
        app: {
          ...none,
          image: 'myshop-app',
          hasInit: true,
          buildContext: folder,
          workingDir: '/srv',
          command: ['serve', 'a b'],
          environment: {
            URL: 'db:5432/debug',
            PORT: '5432',
            TOKEN: 's3cret',
            LEVEL: 'debug',
            VERSION: '1.1',
            MODE: '511',
            TIME: '22:22',
            FLAG: 'yes',
            ON_OFF: 'true',
          },
          aliases: ['app'],
          naming: { containers: ['myshop-app-1', 'myshop-app-2', 'myshop-app-3'], networks: ['myshop_default'] },
          dependsOn: { db: 'started', migrate: 'completed' },
          healthCheck: { withinMs: 6000 },
          restart: 'on-failure',
          replicas: 3,
        },
      },
    });
  });

  it('takes the name from COMPOSE_PROJECT_NAME, else from the file', () => {
    const file = writeProject(`name: My.App\n${withService('')}`);
    expect(readCompose(file, { env: {} }).name).toBe('myapp');
    expect(readCompose(file, { env: { COMPOSE_PROJECT_NAME: 'other' } }).name).toBe('other');
  });

  it('takes the profiles from the options, else from COMPOSE_PROFILES', () => {
    const file = writeProject(`${withService('')}  b: { image: x, profiles: [p] }\n  c: { image: x, profiles: [q] }`, {
      '.env': 'COMPOSE_PROFILES=o, p',
    });
    const names = (profiles: string[]): string[] => Object.keys(readCompose(file, { env: {}, profiles }).services);
    expect([names([]), names(['q']), names(['*'])].map(String)).toEqual(['a,b', 'a,c', 'a,b,c']);
  });

  it('leaves out services and the dependencies on them, without checking their keys', () => {
    const text = `${withService('links: [proxy]')}  proxy: { image: "\${UNSET?}", privileged: true, colour: red }`;
    expect(readCompose(writeProject(text), { env: {}, without: ['proxy'] }).services).toEqual({ a: serviceIn(withService('')) });
    expect(refusal(text, { without: ['proxi'] })).toContain('did you mean "proxy"?');
  });

  it('takes volumes with the same name for one', () => {
    const text = `${withService('volumes: [one:/1, two:/2]')}volumes: { one: { name: n }, two: { name: n } }`;
    expect(serviceIn(text)?.mounts).toMatchObject([{ name: 'one' }, { name: 'one' }]);
  });

  it('reads UTF-16, a byte order mark and CRLF', () => {
    const text = `\ufeff${withService('command:\n    - |\n      a\n      b').replaceAll('\n', '\r\n')}`;
    for (const encoding of ['utf8', 'utf16le'] as const) expect(serviceIn(Buffer.from(text, encoding))?.command).toEqual(['a\nb\n']);
  });

  it('adds no line end to a block at the end of a file that has none', () => {
    expect(serviceIn(withService('command:\n    - |\n      a').trimEnd())?.command).toEqual(['a']);
  });

  it('accepts refused keys whose values ask for nothing', () => {
    const lines = ['privileged: false', 'network_mode: bridge', 'sysctls: {}', 'devices: []', 'pid:', 'x-note: 1'];
    expect(refusal(withService(lines.join('\n    ')))).toBe('accepted');
  });
});

describe('a refusal', () => {
  it('lists each unsupported key at its place, also behind a merge, and says how to go on', () => {
    const text = `x-base: &base\n  privileged: true\n${withService('<<: [*base]\n    pid: host')}`;
    const [first, second] = refusal(text).split('\n');
    expect(first).toBe(
      '2:3 compose-unsupported services.a: "privileged" is not supported; remove it, or leave the service out with `compose: { file, without: [a] }` in the system file',
    );
    expect(second).toContain('compose.yaml:7:5: services.a: "pid" is not supported');
  });

  it.each([
    ['enviroment: {}', /^4:5 compose-unknown-key .*did you mean "environment"/],
    ['network_mode: host', /^4:5 compose-unsupported .*"network_mode"/],
    ['volumes: [/var/run/docker.sock:/s]', /^4:15 compose-unsupported .*bind mount of \/var\/run\/docker.sock/],
    ['volumes: [/sys/fs:/s]', /^4:15 compose-unsupported .*bind mount of \/sys\/fs/],
    ['volumes: [{ type: volume, target: /s, volume: { subpath: x } }]', /^4:53 compose-unsupported .*"subpath"/],
    ['volumes: [data:/s]\nvolumes: { data: { driver_opts: { o: bind } } }', /^5:20 compose-unsupported .*"driver_opts"/],
    ['volumes: [dta:/s]\nvolumes: { data: }', /^4:15 .*did you mean "data"/],
    ['volumes: [./a:b]', /^4:15 .*absolute path/],
    ['volumes: [/s]\n    tmpfs: /s', /^5:12 .*one mount at \/s/],
    ['secrets: [s]\nsecrets: { s: { external: true } }', /^5:17 compose-unsupported .*"external"/],
    ['secrets: [s]\nsecrets: { s: { environment: S } }', /^5:15 .*variable S/],
    ['configs: [{ source: c, mode: 0755 }]\nconfigs: { c: { content: x } }', /^4:34 .*executable "mode"/],
    ['networks: { default: { ipv4_address: 10.0.0.2 }, n: { ipv4_address: 10.1.0.2 } }\nnetworks: { n: }', /^4:73 .*second "ipv4_address"/],
    ['deploy: { resources: { reservations: { devices: [{}] } } }', /^4:44 compose-unsupported .*"devices"/],
    ['scale: 2\n    container_name: one', /^3:5 .*one replica/],
    ['environment: { DAY: 2001-01-01 }', /^4:25 .*in quotes/],
    ['environment: { SIZE: 1e6 }', /^4:26 .*in quotes/],
    ['command: [sleep, 1]', /^4:22 .*a text in quotes, got 1/],
    ['command: echo "a', /^4:14 .*closed quotes/],
    [`user: \${U:?set it}`, /^4:11 .*variable U: set it/],
    ['ports: [70000]', /^4:13 .*1 to 65535/],
    ['ports: [1-2000]', /^4:13 .*more than 1024 ports/],
    ['healthcheck: { test: [curl, x] }', /^4:26 .*CMD/],
    ['healthcheck: { interval: 5 }', /^4:30 .*a duration/],
    ['container_name: a b', /^4:21 .*a name of letters/],
    ['stop_signal: SIGFOO', /^4:18 .*a signal/],
    ['env_file: missing.env', /^4:15 .*does not exist/],
    ['depends_on: [b]', /^4:18 .*services, got "b"/],
    ['depends_on: [b]\n  b: { image: x, profiles: [p] }', /^4:18 .*profiles are not active/],
    ['depends_on: [b]\n  b: { image: x, links: [a] }', /^4:17 .*a -> b -> a/],
    ['user: !other x', /^4:11 compose-syntax/],
    ['user: a\u2028b', /^4:12 compose-syntax .*line separator/],
    ['user: "a\\\n\n      b"', /^4:11 compose-syntax .*after a backslash/],
    ['labels: &l [*l]', /^4:17 compose-circular-alias/],
    ['labels: &l { <<: *l }', /compose-syntax/],
  ])('names the place of %j', (lines, expected) => {
    expect(refusal(withService(lines))).toMatch(expected);
  });

  it.each([
    ['services:\n  a: { extends: b }', {}, /^2:17 .*expected a service of .*got "b"/],
    ['services:\n  a: { extends: b }\n  b: { extends: a }', {}, /expected no cycle, got a in .* -> b in .* -> a in/],
    ['include: [other.yaml]', {}, /^1:11 .*other\.yaml, which does not exist/],
    ['include: [oci://example.test/app]', {}, /^1:11 .*a file on this machine/],
    ['include: [other.yaml]', { 'other.yaml': 'include: [compose.yaml]' }, /expected no cycle/],
    ['include: [other.yaml]', { 'other.yaml': '\n\nservices: { a: { image: x, privileged: true } }' }, /^3:28 .*"privileged"/],
    [withService('extends: { file: b.yaml, service: b }'), { 'b.yaml': '\nservices: { b: { ports: [x] } }' }, /^2:26 .*a port like/],
  ])('refuses %j at the place in its own file', (text, others, expected) => {
    expect(refusal(text, {}, others)).toMatch(expected);
  });

  it('finds a socket by its type', async () => {
    const file = writeProject(withService('volumes: [./agent:/agent]'));
    const server = createServer().listen(join(dirname(file), 'agent'));
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    expect(() => readCompose(file, { env: {} })).toThrow(/bind mount of .*agent is not supported/);
  });

  it('covers files that cannot be read', () => {
    expect(() => readCompose('missing/compose.yaml', { env: {} })).toThrow('expected a readable file');
    expect(refusal('')).toContain('at least one active service');
    expect(refusal(Buffer.from(withService('user: é'), 'latin1'))).toMatch(/^4:11 .*UTF-8/);
    expect(refusal(withService(''), {}, { '.env': 'A=1\nB="open\n' })).toMatch(/^2:1 compose-env-file/);
    expect(refusal(withService(''), { env: { COMPOSE_ENV_FILES: 'x' } })).toContain('COMPOSE_ENV_FILES');
  });

  it('covers merges that would grow without bound', () => {
    const levels = Array.from({ length: 40 }, (_, i) => `x-${i + 1}: &a${i + 1} { <<: [*a${i}, *a${i}] }\n`);
    expect(refusal(`x-0: &a0 { a: 1 }\n${levels.join('')}${withService('')}`)).toContain('compose-syntax');
  });
});
