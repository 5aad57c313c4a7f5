/** Compose projects for tests: a way to write them, one that uses every supported key, and random texts. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import fc from 'fast-check';
import { onTestFinished } from 'vitest';

/** Writes the files into a folder named `My Shop`, which is removed after the test. Returns the path of compose.yaml. */
export function writeProject(compose: string | Buffer, others: Readonly<Record<string, string | Buffer>> = {}): string {
  const parent = mkdtempSync(join(tmpdir(), 'faultline-compose-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const folder = join(parent, 'My Shop');
  mkdirSync(folder);
  for (const [name, text] of Object.entries({ 'compose.yaml': compose, ...others })) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  return join(folder, 'compose.yaml');
}

export const shopEnv: Readonly<Record<string, string>> = { TAG: '16', TOKEN: 's3cret', HOME: '/home/ann' };

export const shopEnvFiles: Readonly<Record<string, string>> = {
  '.env': 'TAG=15\nLEVEL=debug # a comment\n',
  'app.env': 'export URL="db:$PORT/$LEVEL"\nPORT=1\nDROPPED=1\nTOKEN\n',
};

export const shop: string = `version: "3.9"
x-base: &base
  restart: unless-stopped
  init: true
  logging: { driver: none }
services:
  db:
    <<: *base
    image: postgres:\${TAG:-14}
    container_name: shop-db
    hostname: primary
    user: "70:70"
    stop_signal: int
    ports: [5432:5432, "127.0.0.1:53:53/udp", { target: 9187, published: "1" }]
    expose: [5432, 7000-7002]
    networks:
      back: { aliases: [sql], ipv4_address: 10.5.0.2 }
      default:
    healthcheck: { test: pg_isready -U $$USER, interval: 1.5s, retries: 4, start_period: 1m }
    volumes:
      - data:/var/lib/data/
      - ./init.sql:/init.sql:ro,z
      - /scratch
      - { type: tmpfs, target: /cache }
      - { type: bind, source: ~/certs, target: /certs, read_only: true }
    tmpfs: /run:size=1m
    secrets: [token, { source: key, target: tls.key }]
    configs: [{ source: settings, target: /etc/settings }]
  migrate:
    build: { context: ./app, target: tools }
    entrypoint: ""
    command: sh -c 'migrate "$$URL"' --project $COMPOSE_PROJECT_NAME
    depends_on:
      db: { condition: service_healthy }
      debug: { condition: service_started, required: false }
    healthcheck: { disable: true }
    restart: no
  app:
    <<: [*base]
    build: .
    working_dir: /srv
    command: [serve, "a b"]
    env_file: [app.env, { path: missing.env, required: false }]
    environment: { PORT: 5432, DROPPED: , LEVEL: , VERSION: 1.10, MODE: 0777, TIME: 22:22, FLAG: yes, ON_OFF: True }
    links: ["db:database"]
    depends_on:
      migrate: { condition: service_completed_successfully }
      spare: { condition: service_started }
    healthcheck: { interval: 2s }
    deploy: { replicas: 3, restart_policy: { condition: on-failure }, resources: { limits: { memory: 1g } } }
  spare: { image: spare, scale: 0 }
  debug: { image: debug, profiles: [tools], depends_on: [db], environment: [A=b=c, EMPTY=, TAG, UNSET] }
networks: { back: { ipam: { config: [{ subnet: 10.5.0.0/24 }] } } }
volumes: { data: }
secrets: { token: { environment: TOKEN }, key: { file: ./key.pem } }
configs: { settings: { content: "level=$LEVEL" } }
`;

const joined = (parts: readonly string[], maxLength: number): fc.Arbitrary<string> =>
  fc.array(fc.constantFrom(...parts), { maxLength, size: 'max' }).map((chosen) => chosen.join(''));

/** The variables that the random texts refer to. U is unset. */
export const randomEnv: Readonly<Record<string, string>> = { A: 'a $B', E: '' };

/** Texts made of the pieces that have a meaning in each syntax. Many are invalid. */
export const randomTexts: Readonly<Record<'template' | 'command' | 'envFile' | 'scalar', fc.Arbitrary<string>>> = {
  template: fc.letrec<{ text: string }>((tie) => ({
    text: fc
      .array(
        fc.oneof(
          { maxDepth: 2 },
          joined([...'$}{} x-:\n', '$$', '$A', '$U', '{}', '{x}', `\${A}`], 2),
          fc
            .tuple(fc.constantFrom(...'AEU'), fc.constantFrom('-', ':-', '+', ':+', '?', ':?'), tie('text'))
            .map(([name, operator, word]) => `\${${name}${operator}${word}}`),
        ),
        { maxLength: 3 },
      )
      .map((parts) => parts.join('')),
  })).text,
  command: joined([...'   ab2nt\'\'""\\\\\n\t`();&|<>#é', '$$', '$$(', '""'], 10),
  envFile: fc
    .array(
      fc.tuple(
        fc.constantFrom('K=', 'L = ', 'export K=', 'A=', 'M: ', 'A', 'K', '# ', ' k.1-é=', 'export=', 'export ', ''),
        fc.constantFrom('', '', '"', "'"),
        joined([...'  x#=\t\n\\\\"\'n0$é\u00a0', '$K', '$A', `\${U:-u}`, '\\0101', '\\01'], 5),
        fc.constantFrom('\n', '\n', '\r\n', ' # c\n', ''),
      ),
      { maxLength: 3 },
    )
    .map((lines) => lines.map(([name, quote, value, end]) => name + quote + value + quote + end).join('')),
  scalar: joined([...'00011789..--+_exob:', '000', '0x', 'F', 'E', '2001-01-01', '99999999', 'true', 'no', 'null', '~', '.inf'], 5),
};
