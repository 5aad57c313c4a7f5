import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { canMountFuse } from '../../../src/cluster/fuse/index.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';

const { path, remove } = makeFolder();
afterAll(remove);
cpSync(new URL('./fixtures/zero-log.mjs', import.meta.url), join(path, 'log.mjs'));
const system = {
  name: 'log',
  services: { store: { command: 'node log.mjs {port} {data}' } },
  actions: { add: { service: 'store', request: 'POST /{id}' } },
  invariants: { stored: { once: 'add', query: { service: 'store', request: 'GET /' } } },
};
const schedule = [1, 3, 5, 7, 9, 11].map((second) => ({ kind: 'power-cut', target: 'store', at: `${second}s`, for: '100ms' }));
const suite = { name: 'cuts', system: './log.yaml', rate: 300, timeLimit: '13s', nemesis: { schedule } };
writeFileSync(join(path, 'log.yaml'), JSON.stringify(system));
writeFileSync(join(path, 'suite.yaml'), JSON.stringify(suite));
const run = (...options: string[]) => runBuilt(path, 'run', 'suite.yaml', '--world', 'namespaces', '--seed', '1', ...options);

describe.skipIf(canMountFuse() !== true && process.env['FAULTLINE_REQUIRE_PROGRAMS'] !== '1')('a store that misreads zeros', () => {
  it('is told where they were, and gets a copy of the file', async () => {
    const { stdout, stderr } = await run();
    expect(stdout, stderr).toMatch(/Lost write.*misreads the zeros.*kept as/s);
    const [, offset, copy = ''] = /offset (\d+), kept as ([^)]+)/.exec(stdout) ?? [];
    expect(readFileSync(join(path, 'results/latest', copy), 'utf8').slice(Number(offset))).toMatch(/^\0+$/);
  });

  it('gets no copy if the file could hold a secret', async () => {
    const { stdout, stderr } = await run('--env', 'API_TOKEN=hunter-22');
    expect(stdout, stderr).toContain('misreads the zeros');
    expect(existsSync(join(path, 'results/latest/zeroed'))).toBe(false);
  });
});
