import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { LEAK } from '../../support/wait.ts';
import { processesOf, runCli } from '../support/cli.ts';
import { makeProject, repository } from '../support/own-project.ts';

const folder = makeProject();
const project = folder.path;
afterAll(() => folder.remove());

describe('a system with its own protocol', () => {
  it('is tested with its own client library, over a protocol that is not HTTP', async () => {
    const server = [
      "import { createServer } from 'node:net';",
      "import { createServer as createHttp } from 'node:http';",
      "import { createInterface } from 'node:readline';",
      "import { appendFileSync, existsSync, readFileSync } from 'node:fs';",
      'const [client, status, file] = process.argv.slice(2);',
      "const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\\n').slice(0, -1) : [];",
      "const store = new Map(lines.map((line) => line.split('=')));",
      'const answer = ([command, key, value]) => {',
      "  if (command === 'GET') return store.get(key) ?? 'null';",
      "  appendFileSync(file, key + '=' + value + '\\n');",
      '  store.set(key, value);',
      "  return 'OK';",
      '};',
      'const serve = (socket) => {',
      "  socket.on('error', () => {});",
      "  createInterface({ input: socket }).on('line', (line) => socket.write(answer(line.split(' ')) + '\\n')).on('error', () => {});",
      '};',
      "createServer(serve).listen(client, '127.0.0.1');",
      "createHttp((_, response) => response.end('{}')).listen(status, '127.0.0.1');",
    ];
    const module = [
      "import { once } from 'node:events';",
      "import { connect } from 'node:net';",
      "import { asyncClient, defineSystem, ok } from 'faultline/system';",
      'export default defineSystem({',
      "  name: 'lines',",
      '  launch: ({ ports, dataFolder }) => ({',
      "    file: 'node',",
      `    args: [${JSON.stringify(join(project, 'lines-server.mjs'))}, String(ports.client), String(ports.status), dataFolder + '/log'],`,
      '    listens: { ...ports, peer: ports.client },',
      '  }),',
      '  client: asyncClient({',
      '    async open(address) {',
      '      const socket = connect(address);',
      "      await once(socket, 'connect');",
      "      socket.on('error', () => {});",
      '      return socket;',
      '    },',
      '    async attempt(socket, { f, key, value }) {',
      "      socket.write(f === 'read' ? 'GET ' + key + '\\n' : 'SET ' + key + ' ' + JSON.stringify(value) + '\\n');",
      "      const closed = once(socket, 'close').then(() => Promise.reject(new Error('it closed')));",
      "      const [line] = await Promise.race([once(socket, 'data'), closed]);",
      "      return ok(f === 'read' ? JSON.parse(line) : null);",
      '    },',
      '    close: (socket) => socket.destroy(),',
      '  }),',
      '});',
    ];
    writeFileSync(join(project, 'lines-server.mjs'), server.join('\n'));
    writeFileSync(join(project, 'lines.mjs'), module.join('\n'));
    const lines = ['name: lines', 'system: ./lines.mjs', 'nodes: 1', 'workload: { name: register, mix: { read: 1, write: 1 } }'];
    const more = [
      'timeLimit: 2s',
      'concurrency: 4',
      'limits: { minOkDuringFaults: 0 }',
      'nemesis: { faults: [kill], interval: 600ms, duration: 200ms }',
    ];
    writeFileSync(join(project, 'lines.yaml'), [...lines, ...more].join('\n'));
    const { code, stdout } = await runCli(project, 'run', 'lines.yaml', '--seed', '1', '--reporter', 'json');
    const { runs } = JSON.parse(stdout) as { runs: { outcome: string; ops: { ok: number } }[] };
    expect([code, runs]).toMatchObject([0, [{ outcome: 'pass' }]]);
    expect(processesOf(project), LEAK).toEqual([]);
  });

  it('is shown with its own names for roles and epochs', async () => {
    // Raft without a trace, so that the harness only knows its status responses.
    const module = [
      `import { raft } from '${new URL('../../../dist/nodes/raft/system.js', import.meta.url).href}';`,
      'const { observe, traced, framed, notesDurable, ...rest } = raft;',
      "const readStatus = ({ role, term }) => ({ role: role === 'leader' ? 'captain' : 'sailor', leads: role === 'leader', epoch: term });",
      "export default { ...rest, name: 'fleet', checkers: [], variants: [], plans: {}, epochName: 'era', roles: ['captain', 'sailor'], readStatus };",
    ];
    writeFileSync(join(project, 'fleet.mjs'), module.join('\n'));
    const faults = ['--nemesis', 'kill-leader', '--nodes', '3', '--rate', '50', '--time-limit', '6s', '--seed', '1'];
    const { code, stdout, stderr } = await runCli(project, 'run', '--system', './fleet.mjs', ...faults, '--reporter', 'json');
    const { runs } = JSON.parse(stdout) as { runs: { dir: string; faults: object[] }[] };
    expect([code, stderr]).toEqual([0, expect.stringContaining('fleet')]);
    expect(runs[0]?.faults[0]).toMatchObject({ kind: 'kill', state: 'in-force', effect: { eraBefore: 1 } });
    const exported = await runCli(project, 'report', runs[0]?.dir ?? '', '--export', 'chrome-trace', '--output', '-');
    expect(exported.stdout).toMatch(/"captain, era \d+"/);
    expect(exported.stdout).toMatch(/"sailor, era \d+"/);
  });

  it('runs in simulation and on real processes if it uses Env', async () => {
    cpSync(join(repository, 'docs/examples/own-system/protocol/system.mjs'), join(project, 'one-writer.mjs'));
    const faults = ['--nemesis', 'kill,power-cut,pause', '--seeds', '1..60', '--jobs', '1'];
    const sim = (...more: string[]) => runCli(project, 'sim', '--system', './one-writer.mjs', ...faults, ...more, '--reporter', 'json');
    const right = await sim('--time-limit', '3');
    expect([right.code, (JSON.parse(right.stdout) as { runs: object[] }).runs.length]).toEqual([0, 60]);
    const wrong = await sim('--bug', 'early-answers');
    const { runs } = JSON.parse(wrong.stdout) as { runs: { outcome: string; dir: string; leading?: { kind?: string } }[] };
    const found = runs.find(({ outcome }) => outcome === 'violation');
    expect([wrong.code, found?.leading?.kind]).toEqual([1, 'lost-write']);
    expect(await runCli(project, 'replay', found?.dir ?? '')).toMatchObject({ code: 0 });
    const short = ['--nodes', '3', '--rate', '50', '--time-limit', '4s', '--seed', '1'];
    const real = await runCli(project, 'run', '--system', './one-writer.mjs', '--nemesis', 'kill,power-cut', ...short);
    expect([real.code, real.stdout]).toEqual([0, expect.stringContaining('under 2 faults\n')]);
  });

  it('can use its own roles as targets of faults', async () => {
    const suite = (target: string): string =>
      [
        'name: fleet',
        'system: ./fleet.mjs',
        'nodes: 3',
        'workload: kv',
        'timeLimit: 8s',
        'core: 0',
        'limits: { minOkDuringFaults: 5 }',
        'nemesis:',
        '  schedule:',
        `    - { kind: pause, target: ${target}, at: 1s, for: 1s }`,
        '    - { kind: partition, shape: isolate, target: sailor, at: 4s, for: 1s }',
      ].join('\n');
    writeFileSync(join(project, 'fleet.yaml'), suite('captain'));
    const { code, stdout } = await runCli(project, 'sim', 'fleet.yaml', '--seeds', '1', '--explore', 'random', '--reporter', 'json');
    const { runs } = JSON.parse(stdout) as { runs: { faults: { target: string[]; state: string }[] }[] };
    expect([code, runs[0]?.faults.map(({ state }) => state)]).toEqual([0, ['in-force', 'in-force']]);
    expect(runs[0]?.faults.map(({ target }) => target.length)).toEqual([1, 2]);
    writeFileSync(join(project, 'fleet.yaml'), suite('captian'));
    expect(await runCli(project, 'sim', 'fleet.yaml')).toMatchObject({
      code: 254,
      stderr: expect.stringMatching(/fleet\.yaml:10:\d+: .*captain, sailor.*got "captian"; did you mean "captain"/),
    });
  });
});
