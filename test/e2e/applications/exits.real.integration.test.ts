/** On real processes, only the log tells an uncaught error from a deliberate exit. */
import { afterAll, describe, expect, it } from 'vitest';
import { debianPython, hasProgram } from '../../../nodes/test-support/programs.ts';
import { Project } from '../support/containers.ts';

const project = new Project();
afterAll(() => project.remove());

project.write(
  'store.cjs',
  `const { appendFileSync, readFileSync } = require('node:fs');
  const [port, folder] = process.argv.slice(2);
  appendFileSync(folder + '/ids', '');
  require('node:http').createServer(({ method, url }, response) => {
    if (method === 'POST') appendFileSync(folder + '/ids', url.slice(1) + ' ');
    response.end(JSON.stringify(readFileSync(folder + '/ids', 'utf8').split(' ').slice(0, -1)));
  }).listen(Number(port), '127.0.0.1');`,
);

/** The watcher ends once the store has refused it for 1.5 s. */
const watcher = `import sys, time, traceback, urllib.request
def watch():
    answered = time.time()
    while True:
        try:
            urllib.request.urlopen(sys.argv[1]).read()
            answered = time.time()
        except OSError:
            if time.time() - answered > 1.5: raise
        time.sleep(0.05)
`;

async function run(ending: string) {
  project.write('watcher.py', `${watcher}${ending}\n`);
  const system = {
    name: 'watched',
    services: {
      store: { command: 'node store.cjs {port} {data}' },
      watcher: { command: [debianPython, 'watcher.py', '{store.url}'], needs: ['store'] },
    },
    actions: { add: { service: 'store', request: 'POST /{id}' } },
    invariants: { kept: { once: 'add', query: { service: 'store', request: 'GET /' } } },
  };
  project.write('system.yaml', JSON.stringify(system));
  const nemesis = { schedule: [{ kind: 'kill', target: 'store', at: '500ms', for: '3s' }] };
  const suite = {
    name: 'watched',
    system: './system.yaml',
    seeds: 1,
    rate: 20,
    timeLimit: '4s',
    nemesis,
    limits: { minOkDuringFaults: 0 },
  };
  const [verdict] = await project.run(project.write('suite.yaml', JSON.stringify(suite)));
  return verdict;
}

describe.skipIf(!hasProgram(debianPython))('a worker whose store stays away', () => {
  it.each([
    ['in a function', 'def main():\n try: watch()\n except OSError:\n  traceback.print_exc()\n  sys.exit(1)\nmain()'],
    ['at the top level', 'try: watch()\nexcept OSError:\n traceback.print_exc()\n sys.exit(1)'],
  ])('passes if it logs the error %s, and exits', async (_, ending) => {
    const verdict = await run(ending);
    expect(verdict).toMatchObject({ outcome: 'pass', note: expect.stringContaining('watcher-1 exited with code 1') });
  });

  it('has crashed if nothing catches the error', async () => {
    expect(await run('watch()')).toMatchObject({ outcome: 'violation', leading: { rule: 'node-died' } });
  });

  it('is not judged if the log allows both readings', async () => {
    const verdict = await run('Fatal = OSError\ntry: watch()\nexcept Fatal:\n traceback.print_exc()\n sys.exit(1)');
    const reason = expect.stringMatching(/`restart: on-failure`.*`logPatterns`/);
    expect(verdict).toMatchObject({ outcome: 'inconclusive', checkers: { crashes: { verdict: 'unknown', reason } } });
  });
});
