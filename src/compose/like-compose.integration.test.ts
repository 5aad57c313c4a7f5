/** Compares `readCompose` with `docker-compose config`, which needs no daemon. FUZZ_ROUNDS multiplies the number of random texts. */
import { existsSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { hasProgram } from '../../nodes/test-programs.ts';
import { FaultlineError } from '../core/index.ts';
import { type ComposeOptions, readCompose } from './index.ts';
import { randomEnv, randomTexts, shop, shopEnv, shopEnvFiles, writeProject } from './test-files.ts';
import { comparable, composeConfig, referenceProject } from './test-reference.ts';

const rounds = Math.ceil(Number(process.env['FUZZ_ROUNDS'] ?? 1));
/** An absolute path, because the program runs without PATH. */
const program =
  (process.env['PATH'] ?? '')
    .split(delimiter)
    .map((folder) => join(folder, 'docker-compose'))
    .find(existsSync) ?? 'docker-compose';

function expectSame(file: string, options: ComposeOptions, reference = file): void {
  expect(comparable(readCompose(file, options))).toEqual(referenceProject(program, reference, options));
}

describe.skipIf(!hasProgram(program, ['version']))('readCompose and docker-compose config', () => {
  it.each([{}, { COMPOSE_PROFILES: 'tools', COMPOSE_PROJECT_NAME: 'other', TAG: '' }])('agree on every supported key, with %j', (env) => {
    expectSame(writeProject(shop, shopEnvFiles), { env: { ...shopEnv, ...env } });
  });

  it('agree on the output of config for a file with extends and include', () => {
    const text = 'include: [shop.yaml]\nservices: { worker: { extends: { file: shop.yaml, service: app }, command: work $$A } }';
    const file = writeProject(text, { ...shopEnvFiles, 'shop.yaml': shop });
    const output = composeConfig(program, file, { env: shopEnv });
    if (output instanceof Error) throw output;
    expectSame(writeProject(output), { env: shopEnv }, file);
  });

  it.each([
    'command:\n    - |\n      a',
    'command:\n    - >+\n      a\n      b\n       ',
    'command:\n    - |\n      a\n    ',
    'ports: [9999-10000, "::1:80:80", "[::1]::81", 1-5:82, 83/TCP, 0125]',
    'volumes: [/a:/x, "~b:/y:ro,rw", ..:/x]',
    'user: c\n    <<: [{ user: a, hostname: a }, { hostname: b }]',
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
