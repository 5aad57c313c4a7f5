/** Compares `readCompose` with `docker-compose config`, which needs no daemon. FUZZ_ROUNDS multiplies the number of random texts. */
import { existsSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { hasProgram } from '../../nodes/test-support/programs.ts';
import { FaultlineError } from '../core/index.ts';
import { type ComposeOptions, composeFilesAt, readCompose } from './index.ts';
import { randomEnv, randomTexts, shop, shopEnv, shopEnvFiles, writeProject } from './test-support/files.ts';
import { comparable, referenceProject } from './test-support/reference.ts';

const rounds = Math.ceil(Number(process.env['FUZZ_ROUNDS'] ?? 1));
/** An absolute path, because the program runs without PATH. */
const program =
  (process.env['PATH'] ?? '')
    .split(delimiter)
    .map((folder) => join(folder, 'docker-compose'))
    .find(existsSync) ?? 'docker-compose';

function expectSame(file: string, options: ComposeOptions): void {
  expect(comparable(readCompose(file, options))).toEqual(referenceProject(program, file, options));
}

describe.skipIf(!hasProgram(program, ['version']))('readCompose and docker-compose config', () => {
  it.each([{}, { COMPOSE_PROFILES: 'tools', COMPOSE_PROJECT_NAME: 'other', TAG: '' }])('agree on every supported key, with %j', (env) => {
    expectSame(writeProject(shop, shopEnvFiles), { env: { ...shopEnv, ...env } });
  });

  const worker = 'worker: { extends: { file: sub/shop.yaml, service: migrate }, command: work $$A, depends_on: !reset [] }';
  const base = `services:
  a:
    build: ./a
    command: [one, two]
    entrypoint: run
    environment: [A=1, B=$$2, C=3, TAG=old]
    env_file: one.env
    ports: ["80:80", "81:81"]
    expose: [90]
    volumes: [./x:/x, ./y:/y]
    tmpfs: /t1
    depends_on: [b]
    networks: [back]
    healthcheck: { test: [CMD, one], retries: 2 }
    user: ann
  b: { image: b, restart: always }
  c: { image: c }
networks: { back: }
`;
  const withOverride = (lines: string, name = 'compose.override.yaml') =>
    [base, { [name]: lines, 'one.env': 'E=1\nF=1', 'two.env': 'F=2' }] as const;
  const inA = (keys: string) => withOverride(`services:\n  a: { ${keys} }`);
  const inSub = Object.fromEntries(Object.entries({ ...shopEnvFiles, 'shop.yaml': shop }).map(([name, text]) => [`sub/${name}`, text]));

  it.each<readonly [string, string, Readonly<Record<string, string>>]>([
    ['replaced lists', ...inA('command: [three], entrypoint: null, healthcheck: { test: two, interval: 1s }, user: null')],
    ['appended lists', ...inA('ports: ["82:82", "80:80"], expose: [91], volumes: [./z:/x:ro, /w], tmpfs: [/t2], env_file: [two.env]')],
    ['two forms', ...inA('environment: { A: 4, TAG: , C: , D: $$5 }, build: { target: t }, networks: { default: { aliases: [n] } }')],
    ['dependencies', ...inA('depends_on: { c: { condition: service_healthy } }')],
    ['!reset', ...inA('ports: !reset [], environment: { A: !reset null }, healthcheck: !reset null, user: !reset null')],
    ['!override', ...inA('ports: !override ["83:83"], environment: !override { Z: 1 }, depends_on: !override [c]')],
    [
      'a removed service and a name',
      ...withOverride('name: other\nservices: { c: !reset null, d: { image: d } }', 'docker-compose.override.yml'),
    ],
    [
      'COMPOSE_FILE',
      base,
      {
        '.env': 'COMPOSE_FILE=compose.yaml:sub/more.yaml',
        'one.env': '',
        'compose.override.yaml': 'no',
        'sub/more.yaml': 'services: { c: { volumes: [./v:/v] } }',
      },
    ],
    [
      'extends in one file',
      base.replace('c: { image: c }', 'c: { extends: d, ports: [1] }\n  d: { extends: { service: a }, environment: { A: 2 } }'),
      { 'one.env': '' },
    ],
    ['extends from another folder', `services: { ${worker} }`, inSub],
    ['include', `include: [sub/shop.yaml]\nservices: { e: { image: "e$LEVEL", depends_on: [db] } }`, inSub],
    [
      'include with options',
      'include: [{ path: [sub/shop.yaml, more.yaml], project_directory: sub, env_file: other.env }]',
      { ...inSub, 'more.yaml': 'services: { db: { volumes: [./m:/m] } }', 'other.env': 'LEVEL=other' },
    ],
    [
      'an override of an included service',
      'include: [sub/shop.yaml]',
      { ...inSub, 'compose.override.yaml': 'services: { db: { volumes: [./m:/m] } }' },
    ],
  ])('agree on the files of a folder, with %s', (_, text, others) => {
    const file = writeProject(text, others);
    const options = { env: shopEnv };
    expect(composeFilesAt(file, shopEnv)).toEqual(composeFilesAt(dirname(file), shopEnv));
    expect(comparable(readCompose(composeFilesAt(file, shopEnv), options))).toEqual(referenceProject(program, dirname(file), options));
  });

  it.each([
    'command:\n    - |\n      a',
    'command:\n    - >+\n      a\n      b\n       ',
    'command:\n    - |\n      a\n    ',
    'ports: [9999-10000, "::1:80:80", "[::1]::81", 1-5:82, 83/TCP, 0125]',
    'volumes: [/a:/x, "~b:/y:ro,rw", ..:/x]',
    'user: c\n    <<: [{ user: a, hostname: a }, { hostname: b }]',
    'restart: on-failure:3\n    stop_grace_period: 1m30s\n    stdin_open: true',
    'deploy: { restart_policy: { condition: on-failure, max_attempts: 2 } }',
    'restart: always\n    deploy: { restart_policy: { delay: 1s } }',
  ])('agree on %j', (lines) => {
    expectSame(writeProject(`services:\n  a:\n    image: x\n    ${lines}`), { env: shopEnv });
  });

  it.each(['template', 'command', 'envFile', 'scalar'] as const)('agree on each random %s that is not refused', (kind) => {
    const file = writeProject('');
    const isAccepted = (service: string): boolean => {
      writeFileSync(file, `services:\n${service}`);
      try {
        return readCompose(file, { env: randomEnv }) !== undefined;
      } catch (error) {
        if (error instanceof FaultlineError) return false;
        throw error;
      }
    };
    for (let seed = 1; seed <= rounds; seed += 1) {
      const services = fc.sample(randomTexts[kind], { seed, numRuns: 150 }).map((text, i) => {
        if (kind === 'envFile') writeFileSync(join(dirname(file), `${i}.env`), text);
        const lines = {
          template: `environment: { V: ${JSON.stringify(text)} }`,
          command: `command: ${JSON.stringify(text)}`,
          envFile: `env_file: ${i}.env`,
          scalar: `environment:\n      V: ${text}`,
        };
        return `  s${i}:\n    image: x\n    ${lines[kind]}\n`;
      });
      const accepted = services.filter(isAccepted);
      expect(accepted.length).toBeGreaterThan(30);
      writeFileSync(file, `services:\n${accepted.join('')}`);
      expectSame(file, { env: randomEnv });
    }
  });
});
