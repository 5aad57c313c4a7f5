/** The reports of a service that crashes. They must contain the error, because a CI runner deletes all other files. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { CampaignSummary } from '../../../src/core/index.ts';
import { readJunit } from '../../../src/report/test-support/junit-schema.ts';
import { type CliResult, startCli } from '../support/cli.ts';
import { makeProject } from '../support/own-project.ts';

const folder = makeProject();
const project = folder.path;
afterAll(() => folder.remove());

/** One register on disk. Its variant `no-module` imports a missing module. Otherwise it crashes once, at its twentieth write. */
const server = `
import { createServer } from 'node:http';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
const [port, folder, variant] = process.argv.slice(2);
if (variant === 'no-module') await import('./store.mjs');
const [file, crashed] = [folder + '/value', folder + '/crashed'];
let value = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : null;
let writes = 0;
function count() {
  writes += 1;
  if (writes < 20 || existsSync(crashed)) return;
  writeFileSync(crashed, '');
  throw new TypeError('the twentieth write is too much');
}
createServer(async (request, response) => {
  let body = '';
  for await (const chunk of request) body += chunk;
  if (request.method === 'PUT') {
    ({ value } = JSON.parse(body));
    writeFileSync(file, JSON.stringify(value));
    count();
  }
  response.end(JSON.stringify({ value }));
}).listen(port, '127.0.0.1');
`;
const module = `
import { fileURLToPath } from 'node:url';
import { defineSystem, error, httpClient, ok } from 'faultline/system';
export default defineSystem({
  name: 'shop',
  launch: ({ ports, dataFolder, variant = '' }) => ({
    file: 'node',
    args: [fileURLToPath(new URL('./server.mjs', import.meta.url)), String(ports.client), dataFolder, variant],
    listens: { client: ports.client, peer: ports.client },
  }),
  status: '/',
  client: httpClient({
    request: ({ f, value }) => (f === 'read' ? { method: 'GET', path: '/' } : { method: 'PUT', path: '/', body: { value } }),
    result: (_, { status, body }) => (status === 200 ? ok(body.value) : error('internal')),
  }),
  variants: [{ name: 'no-module', description: 'It imports a module that is not there.' }],
});
`;

beforeAll(() => {
  writeFileSync(join(project, 'server.mjs'), server);
  writeFileSync(join(project, 'shop.mjs'), module);
});

interface Reports extends CliResult {
  readonly summary: CampaignSummary;
  readonly junit: string;
  readonly markdown: string;
  readonly annotations: readonly string[];
}

async function run(name: string, entry: string): Promise<Reports> {
  const at = (file: string): string => join(project, `${name}.${file}`);
  const load = 'workload: { name: register, keys: 1, mix: { read: 1, write: 1 } }, nemesis: none, timeLimit: 1s, limits: { minOk: 100 }';
  writeFileSync(at('yaml'), `name: ${name}\ndefaults: { system: ./shop.mjs, nodes: 1, ${load} }\nentries:\n  - { ${entry} }\n`);
  writeFileSync(at('md'), '');
  const reporters = `text,github,json=${name}.json,junit=${name}.xml`;
  const result = await startCli(project, ['run', `${name}.yaml`, '--seed', '1', '--reporter', reporters], { GITHUB_STEP_SUMMARY: at('md') })
    .ended;
  const [summary = '', junit = '', markdown = ''] = ['json', 'xml', 'md'].map((file) => readFileSync(at(file), 'utf8'));
  const annotations = result.stdout.split('\n').filter((line) => line.startsWith('::'));
  return { ...result, summary: JSON.parse(summary) as CampaignSummary, junit, markdown, annotations };
}

describe('a service that exits at its start', () => {
  it('is reported as not started in every report, and its expected violation is unmeasured', async () => {
    const { code, stdout, summary, junit, markdown, annotations } = await run('start', 'name: control, bug: no-module, expect: violation');
    expect([code, summary.outcome, summary.error?.code]).toEqual([255, 'broken', 'node-not-ready']);
    expect(summary.gate).toMatchObject([{ state: 'met' }, { limit: 'expected-violation', state: 'unmeasured' }]);

    const headline = /Your service did not start: n1 exited with code 1: Error \[ERR_MODULE_NOT_FOUND\]: Cannot find module '.*store\.mjs'/;
    const [error] = readJunit(junit).filter(({ name }) => name === 'seed 1');
    expect(stdout).toMatch(new RegExp(`^BROKEN {2}start-control seed 1: ${headline.source}`, 'm'));
    expect(stdout).toMatch(/^BROKEN {2}Your service did not start, so there is no result$/m);
    expect(error).toMatchObject({ kind: 'error', message: expect.stringMatching(headline) });
    expect(markdown.replace(/&#(\d+);/g, (_, character) => String.fromCharCode(Number(character)))).toMatch(headline);
    expect(annotations[0]).toMatch(headline);
    for (const text of [stdout, junit, markdown]) {
      expect(text).toContain("code: 'ERR_MODULE_NOT_FOUND'");
      expect(text).not.toMatch(/harness (?:itself )?failed/i);
    }
  });
});

describe('a node that crashes during a run', () => {
  it('is a finding with the error and its location in every report', async () => {
    const { code, stdout, summary, junit, markdown, annotations } = await run('crash', 'name: load');
    expect([code, summary.outcome]).toEqual([1, 'violation']);
    expect(summary.runs[0]?.leading).toEqual({
      checker: 'crashes',
      rule: 'node-died',
      title: 'a node crashed',
      when: { fromMs: expect.any(Number), toMs: expect.any(Number) },
    });

    const headline = 'A node crashed: n1 exited with code 1: TypeError: the twentieth write is too much';
    const location = /at count \(.*server\.mjs:13:9\)/;
    expect(stdout).toMatch(new RegExp(`^VIOLATION {2}.*${headline}$`, 'm'));
    expect(readJunit(junit)).toMatchObject([{ kind: 'failure', message: headline }]);
    expect(annotations[0]).toContain(headline);
    for (const text of [stdout, junit, markdown, annotations[0]]) expect(text).toMatch(location);
  });
});
