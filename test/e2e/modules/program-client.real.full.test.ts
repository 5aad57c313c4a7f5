/** A client that is a program, with other workloads, worlds and commands, and the examples of docs/guides/program-client.md. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { canMountFuse } from '../../../src/cluster/fuse/index.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { type CliResult, latestRun, runBuilt, runCli, runCliWith, startCli } from '../support/cli.ts';
import { makeProject, repository } from '../support/own-project.ts';
import { writeProgramSystem } from './support/program-client.ts';

const folder = makeProject();
const project = folder.path;
afterAll(() => folder.remove());
cpSync(join(repository, 'docs/examples/program-client'), project, { recursive: true });

const readOfRun = (file: string): string => readFileSync(join(latestRun(project), file), 'utf8');

function expectCode({ code, stdout, stderr }: CliResult, expected: number): string {
  expect(code, stdout + stderr).toBe(expected);
  return stdout;
}

describe('other workloads', () => {
  // The program holds the data itself, so each operation is atomic.
  const atStart = `
    const { applyTransaction, transactionOf, valueAfter } = await import('faultline/system');
    const store = new Map();
    const lists = (key) => store.get(key) ?? store.set(key, []).get(key);
    const step = ([kind, key, value]) => [kind, key, kind === 'r' ? [...lists(key)] : (lists(key).push(value), value)];
    function carryOut(request) {
      const { f, key, value, readOnly } = request;
      if (run.workload === 'watch') {
        const changes = lists('changes');
        if (f === 'put') return { type: 'ok', value: changes.push([changes.length + 1, key, value]) };
        const isWatched = ([, changed]) => (value.key ?? changed) === changed && changed.startsWith(value.prefix ?? '');
        return { type: 'ok', value: { events: changes.slice(Math.max(0, value.from - 1)).filter(isWatched) } };
      }
      if (f === 'txn') return { type: 'ok', value: value.map(step) };
      if (f === 'enqueue') return { type: 'ok', value: lists(key).push(value) };
      if (f === 'dequeue') return { type: 'ok', value: lists(key).shift() ?? null };
      if (f === 'generate') return { type: 'ok', value: request.id };
      if (readOnly) return { type: 'ok', value: store.get(key) ?? null };
      const after = valueAfter(request, store.get(key) ?? null);
      if ('type' in after) return after;
      store.set(key, after.value);
      return { type: 'ok' };
    }`;
  const system = { atStart, atRequest: 'return request.abandon || answer(carryOut(request))', fields: 'operations: undefined' };

  it.each(['kv', 'set', 'queue', 'list-append', 'unique-ids'])('%s passes', async (workload) => {
    writeProgramSystem(project, workload, system, { workload, timeLimit: '2s' });
    expectCode(await runCli(project, 'run', `${workload}.yaml`), 0);
  });

  it('watch passes', async () => {
    writeProgramSystem(project, 'watch', { ...system, fields: "operations: ['put', 'watch']" }, { workload: 'watch', concurrency: 4 });
    expectCode(await runCli(project, 'run', 'watch.yaml'), 0);
  });

  it("a module's own passes", async () => {
    const operations = '{ generate: { weight: 1, keyless: true, answers: true } }';
    const fields = `operations: undefined, workloads: [{ name: 'ids', description: 'Ids.', checkers: ['unique-ids'], operations: ${operations} }]`;
    writeProgramSystem(project, 'ids', { ...system, fields }, { workload: 'ids' });
    expectCode(await runCli(project, 'run', 'ids.yaml'), 0);
  });
});

it('each of several jobs has a program of its own', async () => {
  writeProgramSystem(project, 'jobs', { atStart: "fs.appendFileSync('starts', process.pid + '\\n')" }, { seeds: '1..2' });
  expectCode(await runBuilt(project, 'run', 'jobs.yaml', '--jobs', '2'), 0);
  expect(readFileSync(join(project, 'starts'), 'utf8').trim().split('\n')).toHaveLength(2);
});

it('a violation can be shrunk', async () => {
  const schedule = [
    { kind: 'pause', target: 'n1', at: '0.5s', for: '0.2s' },
    { kind: 'kill', target: 'n1', at: '1.5s', for: '0.2s' },
  ];
  writeProgramSystem(project, 'shrunk', { server: { atOperation: 'store.clear()' } }, { nemesis: { schedule } });
  expectCode(await runCli(project, 'run', 'shrunk.yaml'), 1);
  expect(expectCode(await runBuilt(project, 'shrink', latestRun(project), '--budget', '60s'), 0)).toMatch(/0 faults|no fault/);
});

it('the program of a service is ready before the load', async () => {
  writeProgramSystem(project, 'service', { atStart: 'await new Promise((resolve) => setTimeout(resolve, 2500))' }, { nodes: undefined });
  const flat = readFileSync(join(project, 'service.mjs'), 'utf8').replace('export default defineSystem(', 'const flat = (');
  const services = '{ db: { launch, status, client }, other: { launch, status } }';
  const fields = `name: 'services', operations, services: ${services}`;
  const module = `${flat}\nconst { launch, status, client, operations } = flat;\nexport default defineSystem({ ${fields} });`;
  writeFileSync(join(project, 'service.mjs'), module);
  expectCode(await runCli(project, 'run', 'service.yaml'), 0);
  expect(readOfRun('history.jsonl')).not.toContain('timeout');
});

it.skipIf(canUseNamespaces() !== true)(
  'faults affect its links to a node with fixed ports, and a pass says what escapes them',
  async () => {
    const server = {
      atStart:
        "require('node:net').Server.prototype.listen = ((listen) => function (port) { listen.call(this, port); })(require('node:net').Server.prototype.listen)",
    };
    const schedule = [{ kind: 'drop', from: 'clients', to: 'n1', at: '1s', for: '2s' }];
    writeProgramSystem(
      project,
      'fixed',
      { server, fields: 'ports: { client: 7000, peer: 7000 }' },
      { nemesis: { schedule }, timeLimit: '5s', limits: { minOkDuringFaults: 0 } },
    );
    const output = expectCode(await runBuilt(project, 'run', 'fixed.yaml'), 0);
    expect(readOfRun('notes.jsonl')).toContain('timeout');
    expect(output).toMatch(/not tested .*nodes that the client program discovers/);
  },
);

// Debian installs its modules for its own Python.
const debian = { PATH: `/usr/bin:${process.env['PATH']}` };

describe.skipIf(!hasProgram('redis-server', ['--version']) || !hasProgram('/usr/bin/python3', ['-c', 'import redis']))(
  'the example in Python',
  () => {
    it('passes doctor', async () => {
      const output = expectCode(await runCliWith(debian, project, 'doctor', '--system', './redis/system.mjs'), 0);
      expect(output).toMatch(/^ok +the client program starts[\s\S]*^ok +a cas from null sets/m);
    });

    it.skipIf(canUseNamespaces() !== true || canMountFuse() !== true)('passes a search of crash points', async () => {
      const flags = ['--nemesis', 'kill', '--time-limit', '0.1s', '--budget', '10m', '--jobs', '1'];
      const output = expectCode(await startCli(project, ['crash', '--system', './redis/system.mjs', ...flags], debian).ended, 0);
      expect(output).toMatch(/passes after crashes at all \d+ points/);
    });

    it('passes under kills and pauses', async () => {
      const flags = ['--nemesis', 'kill,pause', '--time-limit', '15s', '--seed', '1'];
      expectCode(await runCliWith(debian, project, 'run', '--system', './redis/system.mjs', ...flags), 0);
    });
  },
);

const debianGoPath = '/usr/share/gocode';
const goSettings = ['GO111MODULE=off', `GOPATH=${debianGoPath}`];
const hasClientv3 = hasProgram('env', [...goSettings, 'go', 'list', 'go.etcd.io/etcd/clientv3']);

describe.skipIf(!hasClientv3 || !hasProgram('etcd', ['--version']))('the example in Go', () => {
  beforeAll(() => {
    // Debian 12 has only the client of etcd 3.4. It has the same functions, so a link gives it the path of the newer one.
    const goPath = join(project, 'gopath');
    mkdirSync(join(goPath, 'src/go.etcd.io/etcd/client'), { recursive: true });
    symlinkSync(join(debianGoPath, 'src/go.etcd.io/etcd/clientv3'), join(goPath, 'src/go.etcd.io/etcd/client/v3'));
    const env = { ...process.env, GO111MODULE: 'off', GOPATH: `${goPath}:${debianGoPath}` };
    execFileSync('go', ['build', '-o', 'client'], { cwd: join(project, 'etcd'), env });
  });

  async function runPartitioned(config: object): Promise<CliResult> {
    const schedule = [{ kind: 'partition', shape: 'isolate', target: 'leader', at: '2s', for: '8s' }];
    const suite = {
      name: 'etcd',
      workload: 'register',
      system: './etcd/system.mjs',
      config,
      nodes: 3,
      nemesis: { schedule },
      timeLimit: '12s',
      seeds: 1,
    };
    writeFileSync(join(project, 'etcd.yaml'), JSON.stringify(suite));
    return runCli(project, 'run', 'etcd.yaml');
  }

  it('passes while the leader is partitioned', async () => {
    expectCode(await runPartitioned({}), 0);
  });

  it('finds the stale reads of the setting serializableReads', async () => {
    expect(expectCode(await runPartitioned({ serializableReads: true }), 1)).toMatch(/stale read/i);
  });
});
