/**
 * A pass and a control for an application and for a container. Each control stores every note twice, so it needs no luck with its fault.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { findProgram } from '../../../src/cluster/local/system-programs.ts';
import { buildImage, programLayer } from '../../../src/images/test-support/images.ts';
import { Project } from '../support/containers.ts';

const project = new Project();
afterAll(() => project.remove());

const passed = { outcome: 'pass', checkers: { invariants: { verdict: 'valid' } }, faults: [{ kind: 'kill', state: 'in-force' }] };
const doubled = { outcome: 'violation', leading: { checker: 'invariants', rule: 'effect-repeated' } };

async function run(system: object) {
  project.write('system.yaml', JSON.stringify({ name: 'notes', ...system }));
  const suite = {
    name: 'notes',
    system: './system.yaml',
    seeds: 1,
    concurrency: 2,
    rate: 20,
    timeLimit: '1s',
    attemptTimeout: '20s',
    operationTimeout: '20s',
    nemesis: { schedule: [{ kind: 'kill', target: 'notes-1', at: '300ms', for: '100ms' }] },
    limits: { minOk: 20, minOkDuringFaults: 0 },
  };
  const [verdict] = await project.run(project.write('suite.yaml', JSON.stringify(suite)));
  return verdict;
}

describe('an application whose action has two steps', () => {
  project.write(
    'notes.mjs',
    `import { appendFileSync, readFileSync } from 'node:fs';
    import { createServer } from 'node:http';
    const [port, folder, copies] = process.argv.slice(2);
    const file = folder + '/notes';
    appendFileSync(file, '');
    createServer(({ url }, response) => {
      const [, route, id] = url.split('/');
      if (route === 'drafts') return response.end(JSON.stringify({ draft: id }));
      if (route === 'publish') appendFileSync(file, (id + ' ').repeat(copies));
      response.end(JSON.stringify(readFileSync(file, 'utf8').split(' ').slice(0, -1)));
    }).listen(Number(port), '127.0.0.1');`,
  );
  const steps = [{ request: 'POST /drafts/{id}', capture: { draft: '$.draft' } }, { request: 'POST /publish/{draft}' }];
  const storing = (copies: number) => ({
    services: { notes: { command: `node notes.mjs {port} {data} ${copies}` } },
    actions: { note: { service: 'notes', steps } },
    invariants: { kept: { once: 'note', query: { service: 'notes', request: 'GET /notes' } } },
  });

  it('passes a kill', async () => expect(await run(storing(1))).toMatchObject(passed));

  it('is caught if it stores each note twice', async () => expect(await run(storing(2))).toMatchObject(doubled));
});

describe.skipIf(!hasProgram('busybox', ['true']))('a container of a Compose file', () => {
  beforeAll(async () => {
    const busybox = { path: 'bin/busybox', from: findProgram('busybox') ?? '' };
    const applets = ['sh', 'httpd', 'cat', 'touch'].map((name) => ({ path: `bin/${name}`, symlink: 'busybox' }));
    await buildImage(join(project.folder, 'images'), 'busybox', { layers: [programLayer(['busybox']), [busybox, ...applets]] });
    const notes = { image: 'oci:images:busybox', command: 'httpd -f -p 8080', expose: [8080], volumes: ['data:/data'] };
    project.write('compose.yaml', JSON.stringify({ services: { notes }, volumes: { data: {} } }));
  });
  const storing = (copies: number) => ({
    compose: 'compose.yaml',
    actions: { note: { service: 'notes', exec: ['sh', '-c', 'echo "$1" >> /data/notes;'.repeat(copies), 'sh', '{id}'] } },
    invariants: { kept: { once: 'note', query: { service: 'notes', exec: ['sh', '-c', 'touch /data/notes; cat /data/notes'] } } },
  });

  it('passes a kill', async () => expect(await run(storing(1))).toMatchObject(passed));

  it('is caught if it stores each note twice', async () => expect(await run(storing(2))).toMatchObject(doubled));
});
