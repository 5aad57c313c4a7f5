/** A value that the system gives may stand in a script as long as it cannot be read as code. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { Project } from '../support/containers.ts';

const project = new Project();
afterAll(() => project.remove());

function run(name: string, ticket: string) {
  project.write('idle.cjs', "require('node:net').createServer().listen(Number(process.argv[2]), '127.0.0.1')");
  project.write(name, '');
  const steps = [
    { command: ['echo', `{"ticket": ${ticket}}`], capture: { ticket: '$.ticket' } },
    { command: ['sh', '-c', `echo {ticket} >> ${name}`] },
  ];
  const system = {
    name,
    services: { desk: { command: 'node idle.cjs {port}' } },
    actions: { draw: { service: 'desk', steps } },
    invariants: { noted: { once: 'draw', query: { service: 'desk', command: ['cat', name] } } },
  };
  project.write('system.yaml', JSON.stringify(system));
  const suite = { name, system: './system.yaml', seeds: 1, rate: 10, timeLimit: '500ms', attemptTimeout: '20s', operationTimeout: '20s' };
  return project.faultline('run', project.write('suite.yaml', JSON.stringify({ ...suite, limits: { minOk: 2 } })));
}

it('passes a captured number to a script', async () => {
  expect(await run('numbers', '{id}')).toMatchObject({ exitCode: 0 });
});

it('never passes a captured text that the script would run', async () => {
  const result = await run('texts', '"{id}; touch ran"');
  expect(result).toMatchObject({ exitCode: 254, all: expect.stringContaining('{ticket} as an argument, not in a script') });
  expect(existsSync(join(project.folder, 'ran'))).toBe(false);
});
