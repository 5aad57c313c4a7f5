/** A user's own system, in a project with the installed package and the files that `init --own` creates. */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LEAK } from '../../support/wait.ts';
import { processesOf, runBuilt, runCli } from '../support/cli.ts';
import { turnOnBaseline, turnOnStatus } from '../support/init.ts';
import { makeProject, repository } from '../support/own-project.ts';

const folder = makeProject();
const project = folder.path;
afterAll(() => folder.remove());

const cli = (...args: string[]) => runCli(project, ...args);
/** In a process of its own: a module that was loaded once stays loaded. */
const builtCli = (...args: string[]) => runBuilt(project, ...args);
const suite = 'faultline/suite.yaml';

beforeAll(async () => {
  const { code, stdout } = await cli('init', '--own');
  expect([code, stdout]).toEqual([0, expect.stringContaining('npx faultline run faultline/suite.yaml')]);
  expect(stdout).not.toContain('is not installed');
});

describe('faultline init --own', () => {
  it('creates a suite, a system and a server, and never replaces existing files', async () => {
    expect(readdirSync(join(project, 'faultline')).sort()).toEqual(['.gitignore', 'server.mjs', 'suite.yaml', 'system.mjs']);
    const text = readFileSync(join(project, suite), 'utf8');
    expect(text).toContain('# yaml-language-server: $schema=../node_modules/faultline/workloads/suites/schema.json\n');
    expect(text).toMatch(/^name: faultline-test-\w+$/m);
    const workflow = readFileSync(join(project, '.github', 'workflows', 'faultline.yml'), 'utf8');
    const commands = [...workflow.matchAll(/^ +run: (.*)$/gm)].map(([, command]) => command);
    expect(commands).toEqual([
      '|',
      'npm ci',
      'npm run build --if-present # or apt-get install, go build, a download',
      'npx faultline run faultline/suite.yaml --reporter text,github,junit=results/junit.xml',
      'npx faultline run faultline/suite.yaml --scenario all --jobs auto --reporter text,github,junit=results/junit-scenarios.xml',
      'npx faultline run faultline/suite.yaml --budget 10m --explore random --reporter text,github,junit=results/junit-search.xml',
    ]);
    expect(workflow).toMatch(/path: \|\n +results\n +!results\/latest\n/);
    expect(await cli('init', '--own')).toMatchObject({ code: 254, stderr: expect.stringContaining('nothing was written') });
    expect(await cli('init', '--own', '--force')).toMatchObject({ code: 254, stderr: expect.stringContaining('replaces nothing') });
    expect(await cli('init', '--only', 'system')).toMatchObject({ code: 254 });
  });
});

describe('the types of faultline/system', () => {
  it('accept valid modules in JavaScript and TypeScript, and reject unknown fields', async () => {
    await cli('init', 'elected', '--own', '--only', 'system');
    turnOnStatus(join(project, 'elected'));
    const lines = [
      "import { defineSystem, error, httpClient, ok, sameStatus, type ClientContext, type System } from 'faultline/system';",
      'const client = httpClient({',
      "  request: ({ f, key = '', value }) => (f === 'read' ? { method: 'GET', path: '/' + key } : { method: 'PUT', path: '/' + key, body: value }),",
      "  result: (_operation, { status, body }) => (status === 200 ? ok(body) : error('internal')),",
      '});',
      "const launch: System['launch'] = ({ ports, node }) => ({ file: 'mine', args: [node], listens: ports });",
      "const mine: System = defineSystem({ name: 'mine', launch, client, converged: sameStatus('index') });",
      'export default mine;',
      'export const made = (context: ClientContext) => mine.client(context);',
      '// @ts-expect-error a misspelt field',
      "defineSystem({ name: 'mine', launch, client, convergd: () => true });",
      '// @ts-expect-error no such code',
      "error('nonsense');",
    ];
    writeFileSync(join(project, 'mine.ts'), lines.join('\n'));
    const options = {
      module: 'nodenext',
      strict: true,
      noEmit: true,
      allowJs: true,
      types: ['node'],
      typeRoots: [join(repository, 'node_modules/@types')],
    };
    writeFileSync(
      join(project, 'tsconfig.json'),
      JSON.stringify({ compilerOptions: options, include: ['mine.ts', 'faultline/system.mjs', 'elected/faultline/system.mjs'] }),
    );
    const { status, stdout } = spawnSync(join(repository, 'node_modules/.bin/tsc'), ['-p', project], { encoding: 'utf8' });
    expect([status, stdout]).toEqual([0, '']);
  });
});

describe('a run of an own system', () => {
  let correctRun: string;

  it('passes for the correct server, finds the planted bug, and writes the first baseline', async () => {
    turnOnBaseline(project);
    const { code, stdout, stderr } = await cli(
      'run',
      suite,
      '--seed',
      '1',
      '--time-limit',
      '3s',
      '--stop-on-violation',
      '--update-baseline',
      '--reporter',
      'json',
    );
    expect(stderr).toMatch(/^Wrote the baseline faultline\/baseline\.json: faultline-test-\w+-faults from 1 run\./m);
    const { runs } = JSON.parse(stdout) as { runs: { plan: string; outcome: string; dir: string; expected?: true }[] };
    expect([code, runs.map(({ outcome, expected }) => [outcome, expected])]).toEqual([
      0,
      [
        ['pass', undefined],
        ['violation', true],
      ],
    ]);
    correctRun = runs[0]?.dir ?? '';
    const plan = JSON.parse(readFileSync(join(correctRun, 'plan.json'), 'utf8')) as { system: object };
    expect(plan.system).toMatchObject({ name: 'example', from: './faultline/system.mjs', traced: false });
    expect(processesOf(project), LEAK).toEqual([]);
  });

  it('can be checked, reported and merged without its module, but not repeated', async () => {
    const module = join(project, 'faultline', 'system.mjs');
    renameSync(module, `${module}.away`);
    try {
      expect(await builtCli('check', correctRun, '--verbose')).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('✓ linearizability  valid'),
      });
      expect(await builtCli('report', correctRun)).toMatchObject({ code: 0 });
      expect(await builtCli('report', correctRun, '--export', 'jepsen-edn')).toMatchObject({ code: 0 });
      expect(await builtCli('merge', 'results')).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('1 that found the expected bug, 1 pass'),
      });
      const again = await builtCli('run', join(correctRun, 'plan.json'));
      expect(again.code).toBe(254);
      expect(again.stderr).toMatch(
        /plan\.json:\d+:\d+: system\.from: expected a module that describes a system, but there is no \.\/faultline\/system\.mjs/,
      );
      expect(await builtCli('replay', correctRun, '--world', 'local')).toMatchObject({
        code: 254,
        stderr: expect.stringContaining('there is no ./faultline/system.mjs'),
      });
      expect(await builtCli('run', suite)).toMatchObject({
        code: 254,
        stderr: expect.stringMatching(/suite\.yaml:\d+:11: defaults\.system: .*there is no/),
      });
    } finally {
      renameSync(`${module}.away`, module);
    }
  });

  it('is broken if its module throws, and leaves no process, even if the server ignores SIGTERM', async () => {
    cpSync(join(project, 'faultline', 'server.mjs'), join(project, 'stubborn.mjs'));
    writeFileSync(
      join(project, 'stubborn.mjs'),
      `process.on('SIGTERM', () => {});\n${readFileSync(join(project, 'stubborn.mjs'), 'utf8')}`,
    );
    writeFileSync(
      join(project, 'broken.mjs'),
      `import system from './faultline/system.mjs';
      const launch = (context) => {
        const { args: [, ...args], ...command } = system.launch(context);
        return { ...command, args: [new URL('./stubborn.mjs', import.meta.url).pathname.replaceAll('%20', ' '), ...args] };
      };
      const client = (context) => ({ ...system.client(context), attempt: () => undefined.nothing, abandon: () => {}, close: () => {} });
      export default { ...system, name: 'broken', launch, client };`,
    );
    writeFileSync(
      join(project, 'unheard.mjs'),
      `import system from './broken.mjs';
      const attempt = () => void setImmediate(() => { throw new Error('nobody hears this'); });
      export default { ...system, name: 'unheard', client: (context) => ({ ...system.client(context), attempt }) };`,
    );
    const both = 'matrix: { system: [./broken.mjs, ./unheard.mjs] }';
    const lines = ['name: broken', both, 'workload: register', 'nodes: 2', 'timeLimit: 1s', 'stopTimeout: 300ms', ''];
    writeFileSync(join(project, 'broken.yaml'), lines.join('\n'));
    const { code, stdout } = await builtCli('run', 'broken.yaml', '--reporter', 'json');
    const { runs } = JSON.parse(stdout) as { runs: { outcome: string; plan: string }[] };
    expect(code).toBe(255);
    expect(runs).toMatchObject([
      { outcome: 'broken', plan: 'broken-broken' },
      { outcome: 'broken', plan: 'broken-unheard' },
    ]);
    expect(stdout).toMatch(/\.\/broken\.mjs: client\.attempt threw: TypeError: .*broken\.mjs:\d+:\d+/);
    expect(stdout).toMatch(
      /module made a mistake: while the client of \.\/unheard\.mjs was running, .*nobody hears this.*unheard\.mjs:\d+:\d+/,
    );
    expect(processesOf(project), LEAK).toEqual([]);
  });
});

describe('an own system that can be simulated', () => {
  const built = new URL('../../../dist/nodes/raft/system.js', import.meta.url).href;
  const quick = ['--nodes', '3', '--time-limit', '2s', '--nemesis', 'kill'];

  beforeAll(() => {
    writeFileSync(join(project, 'virtual.mjs'), `import { raft } from '${built}';\nexport default { ...raft, name: 'virtual' };`);
  });

  it('runs many seeds in workers, and a single seed that can be replayed', async () => {
    const sim = await cli('sim', '--system', './virtual.mjs', '--seeds', '1..4', '--jobs', '2', '--time-limit', '4s');
    expect(sim.code, sim.stderr).toBe(0);
    expect(sim.stdout).toContain('4 seeds');
    const one = await cli(
      'run',
      '--system',
      './virtual.mjs',
      '--explore',
      'swarm',
      '--world',
      'simulated',
      '--workload',
      'kv',
      '--seed',
      '1',
      ...quick,
    );
    expect(one.code).toBe(0);
    const again = await cli('replay', 'latest');
    expect(again).toMatchObject({ code: 0, stdout: expect.stringContaining('its imports are unchanged') });
  });

  it('is required for `sim`', async () => {
    const other = `import own from './faultline/system.mjs';\nexport default { ...own, launch: () => ({ file: 'python3', args: [] }) };`;
    writeFileSync(join(project, 'python.mjs'), other);
    expect(await cli('sim', '--system', './python.mjs', '--seeds', '1')).toMatchObject({
      code: 254,
      stderr: expect.stringContaining('expected a system that can be simulated, got "example"'),
    });
  });
});

describe('--system', () => {
  it('accepts a path only if it begins with ./ or ../', async () => {
    const listed = await cli('list', 'systems', '--system', './faultline/system.mjs');
    expect(listed).toMatchObject({ code: 0, stdout: expect.stringMatching(/^ {2}example +A store with one primary/m) });
    expect(await cli('list', '--system', './faultline/system.mjs', 'local-reads')).toMatchObject({
      stdout: expect.stringContaining('npx faultline run --system ./faultline/system.mjs --bug local-reads'),
    });
    for (const [name, message] of [
      ['faultline/system.mjs', 'expected a path to begin with ./ or ../'],
      ['exmaple', 'or the path of a module'],
      ['./nothing.mjs', '--system: expected a module that describes a system, but there is no ./nothing.mjs'],
    ] as const)
      expect(await cli('run', '--system', name)).toMatchObject({ code: 254, stderr: expect.stringContaining(message) });
    expect(existsSync(join(project, 'results', 'own'))).toBe(true);
  });
});
