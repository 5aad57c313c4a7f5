/** The packed file in a project that installed nothing else: its files, links and types. */
import { spawnSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join, normalize } from 'node:path';
import { build } from 'esbuild';
import { afterAll, describe, expect, it } from 'vitest';
import { makeFolder } from '../support/cli.ts';
import { makeInstalledProject, repository } from '../support/own-project.ts';

const folder = makeInstalledProject();
const project = folder.path;
afterAll(() => folder.remove());

const readText = (path: string): string => readFileSync(join(repository, path), 'utf8');
const declared: readonly string[] = Object.keys(JSON.parse(readText('package.json')).dependencies);

describe('the packed file', () => {
  const { filename, files } = folder.packed;
  const paths = files.map(({ path }) => path);

  it('has the file name that the README uses', () => {
    expect(readText('README.md')).toContain(`npm i -D ./${filename}`);
  });

  it('contains the program, the checker, the suites and all guides, but no tests or sources', () => {
    const guides = readdirSync(join(repository, 'docs'), { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.md'));
    expect(paths).toEqual(
      expect.arrayContaining([
        'dist/src/cli/main.js',
        'dist/src/cluster/local/node-clocks.c',
        'dist/nodes/adapters/pysyncobj/server.py',
        'dist/nodes/adapters/ovsdb/relay-main.js',
        'dist/src/cli/commands/init/templates/Dockerfile.dockerignore',
        'dist/nodes/raft/main.js',
        'checkers/porcupine-wasm/dist/node.js',
        'checkers/porcupine-wasm/dist/async/worker.js',
        '.devcontainer/Dockerfile',
        'docs/examples/crash/counter.py',
        'findings/mosquitto.sh',
        'workloads/suites/smoke.yaml',
        'workloads/suites/schema.json',
        ...guides.map((name) => `docs/${name}`),
      ]),
    );
    // No other files, and no tests or sources in dist.
    const shipped =
      /^((checkers\/porcupine-wasm\/)?package\.json|LICENSE|[^/]+\.md|docs\/[^/]+\.(md|png|schema\.json)|(bench|nodes|nodes\/sharded-raft|checkers\/porcupine-wasm)\/[^/]+\.md|(docs\/(examples|walkthroughs|guides|reference|lessons)|\.devcontainer|findings|workloads\/suites|dist|checkers\/porcupine-wasm\/dist)\/.+)$/;
    expect(paths.filter((path) => !shipped.test(path))).toEqual([]);
    expect(paths.filter((path) => /\.map$|\.test\.|\/test-|(?<!\.d)\.ts$/.test(path))).toEqual([]);
  });

  it('names only dependencies that come from the registry', () => {
    const manifest = JSON.parse(readFileSync(join(project, 'node_modules/faultline/package.json'), 'utf8'));
    const fields = Object.keys(manifest).filter((field) => /dependencies$/i.test(field));
    expect(fields).toEqual(['dependencies', 'devDependencies']);
    // The lock file has a checksum for each package of the registry, and none for a workspace.
    const { packages } = JSON.parse(readText('package-lock.json'));
    const names = fields.flatMap((field) => Object.keys(manifest[field]));
    expect(names.filter((name) => packages[`node_modules/${name}`]?.integrity === undefined)).toEqual([]);
  });

  const code = paths.filter((path) => /^dist\/.*\.(js|d\.ts)$/.test(path));

  it('imports exactly the packages that it declares', () => {
    const specifiers = code.flatMap(importsOf).filter((specifier) => !specifier.startsWith('.') && !isBuiltin(specifier));
    const packages = new Set(specifiers.map((specifier) => /^(@[^/]+\/)?[^/]+/.exec(specifier)?.[0]));
    expect([...packages].sort()).toEqual(declared.toSorted());
  });

  it('contains every file that its code imports or names by path, and no module that only tests import', () => {
    const imported = code.flatMap((file) =>
      importsOf(file)
        .filter((specifier) => specifier.startsWith('.'))
        .map((specifier) => join(dirname(file), file.endsWith('.d.ts') ? specifier.replace(/\.\w+$/, '.d.ts') : specifier)),
    );
    const named = code.flatMap((file) => capturesOf(/packageUrl\("(\w[^"]+)"\)/g, file));
    expect(named).toContain('dist/src/cluster/local/guard-main.js');
    expect([...imported, ...named].filter((path) => !paths.includes(path))).toEqual([]);
    expect(paths.filter((path) => path.startsWith('dist/src/run/'))).toEqual([]);
  });

  it('bundles no package that it declares', () => {
    const bundled = capturesOf(/^(\S+) \d\S* \(.+\)$/gm, 'dist/licences.txt');
    expect(bundled).toContain('preact');
    expect(bundled.filter((name) => declared.includes(name))).toEqual([]);
    expect(declared).toEqual(expect.arrayContaining(['@nats-io/transport-node', 'ioredis', 'mongodb', 'mysql2', 'pg', 'yaml']));
  });

  it('contains every file and heading that its pages link to', () => {
    const pages = paths.filter((path) => path.endsWith('.md'));
    const links = pages.flatMap((page) => linksOf(page).map((to) => ({ page, to })));
    expect(links.length).toBeGreaterThan(50);
    const broken = links.filter(({ page, to }) => {
      const [path = '', heading] = to.split('#');
      const target = path === '' ? page : normalize(join(dirname(page), path)).replace(/\/$/, '');
      if (!paths.some((each) => each === target || each.startsWith(`${target}/`))) return true;
      return heading !== undefined && !headingsOf(target).includes(heading);
    });
    expect(broken).toEqual([]);
  });
});

function importsOf(file: string): string[] {
  return capturesOf(/(?:^(?:import|export|\}) (?:.*from )?|\bimport\()['"]([\w@./:-]+)['"]/gm, file);
}

function capturesOf(pattern: RegExp, path: string): string[] {
  return [...readText(path).matchAll(pattern)].map(([, capture = '']) => capture);
}

function linksOf(page: string): string[] {
  const text = readText(page).replace(/```[\s\S]*?```/g, '');
  return [...text.matchAll(/\]\(([^)\s]+)\)/g)].map(([, to = '']) => to).filter((to) => !/^[a-z]+:/.test(to));
}

/** The anchors of the headings, as on GitHub. */
function headingsOf(page: string): string[] {
  const headings = readText(page).matchAll(/^#+ (.+)$/gm);
  return [...headings].map(([, title = '']) =>
    title
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

it('checks a history without loading a driver or a parser of another format', ({ onTestFinished }) => {
  const bare = makeFolder();
  onTestFinished(bare.remove);
  for (const name of ['faultline', 'commander', 'picocolors'])
    cpSync(join(project, 'node_modules', name), join(bare.path, 'node_modules', name), { recursive: true, dereference: true });
  const events = ['write', 'read'].flatMap((f) => ['invoke', 'ok'].map((type) => JSON.stringify({ process: 0, type, f, value: 1 })));
  writeFileSync(join(bare.path, 'history.jsonl'), events.join('\n'));
  const args = ['node_modules/faultline/dist/src/cli/main.js', 'check', 'history.jsonl', '--model', 'register'];
  const { status, stderr } = spawnSync(process.execPath, args, { cwd: bare.path, encoding: 'utf8' });
  expect(status, stderr).toBe(0);
});

describe('a project that installed only faultline', () => {
  it('can bundle the checker library for a browser', async () => {
    const stdin = { contents: "export { check } from 'faultline/porcupine-wasm';", resolveDir: project };
    const { metafile } = await build({ stdin, bundle: true, format: 'esm', platform: 'browser', write: false, metafile: true });
    expect(Object.values(metafile.outputs)).toMatchObject([{ exports: ['check'], imports: [] }]);
  });

  it('can check transactions, with types', () => {
    const lines = [
      "import { checkTransactions, type TransactionEvent } from 'faultline/transactions';",
      "const events: TransactionEvent[] = [{ process: 0, type: 'invoke', value: [['r', 'x', null]] }, { process: 0, type: 'ok', value: [['r', 'x', [1]]] }];",
      "console.log(checkTransactions(events, { model: 'list-append' }).findings[0]?.evidence.kind);",
    ];
    expect(compile('isolation.mts', lines)).toEqual([0, '']);
    const { stdout, stderr } = spawnSync(process.execPath, ['isolation.mjs'], { cwd: project, encoding: 'utf8' });
    expect([stdout, stderr]).toEqual(['unwritten-value\n', '']);
  });

  it('can use the checker library, also in workers, with types', () => {
    const lines = [
      "import { check, checkAsync, kv, type HistoryEvent } from 'faultline/porcupine-wasm';",
      "import { defineSystem } from 'faultline/system';",
      'const history: HistoryEvent[] = Array.from({ length: 1000 }, (_, i) => [',
      "  { process: 0, type: 'invoke' as const, f: 'put', key: 'k' + (i % 2), value: i },",
      "  { process: 0, type: 'ok' as const, f: 'put', key: 'k' + (i % 2), value: i },",
      ']).flat();',
      "const stale: HistoryEvent[] = [{ process: 1, type: 'invoke', f: 'get', key: 'k0' }, { process: 1, type: 'ok', f: 'get', key: 'k0', value: 0 }];",
      "const verdicts = [check(kv, history).verdict, (await checkAsync('kv', [...history, ...stale], { workers: 2 })).verdict];",
      'console.log(verdicts.join(), typeof defineSystem);',
      '// @ts-expect-error the model is missing',
      'const wrong = () => check(history);',
    ];
    expect(compile('mine.mts', lines)).toEqual([0, '']);
    const { stdout, stderr } = spawnSync(process.execPath, ['mine.mjs'], { cwd: project, encoding: 'utf8' });
    expect([stdout, stderr]).toEqual(['valid,invalid function\n', '']);
  });

  it('can import `faultline` in tests, with types, and require it in CommonJS', () => {
    const event = "{ process: 0, type: 'invoke', f: 'read', key: 'x' }";
    const lines = [
      "import { check, run, type RunOptions } from 'faultline';",
      "const options: RunOptions = { system: './store.mjs', nemesis: ['partition', 'kill'], timeLimit: '5s' };",
      'export const problem = async (): Promise<string | undefined> => (await run(options)).problem;',
      `export const checked = check([${event}], { model: 'register' });`,
      '// @ts-expect-error a misspelt option',
      "export const wrong = () => run({ nemeses: ['kill'] });",
    ];
    expect(compile('tests.mts', lines)).toEqual([0, '']);
    writeFileSync(
      join(project, 'tests.cjs'),
      `require('faultline').check([${event}], { model: 'register' }).then(({ outcome }) => console.log(outcome));`,
    );
    const { stdout, stderr } = spawnSync(process.execPath, ['tests.cjs'], { cwd: project, encoding: 'utf8' });
    expect([stdout, stderr]).toEqual(['inconclusive\n', '']);
  });

  it("can search the services of a scenario's view for a plain service, and still has their experimental fields", () => {
    const lines = [
      "import { defineScenario, type ScenarioService } from 'faultline/system';",
      "const plain: ScenarioService = { name: 'db', nodes: ['n1'] };",
      "export const scenario = defineScenario({ name: 'search', uses: [], *run(service, { view, cluster }) {",
      '  const { services } = view;',
      '  const found: number[] = [services.indexOf(service), services.lastIndexOf(plain), services.slice(1).indexOf(service)];',
      '  let replicated = services.filter(({ failoverMs }) => failoverMs !== undefined);',
      '  if (!replicated.includes(service)) replicated = [...services];',
      '  let chosen = services;',
      '  chosen = view.clusters;',
      '  let other = service;',
      '  other = plain;',
      '  const { oneOf } = yield* cluster(other);',
      '  const targets: string[] = [oneOf(chosen).target(), oneOf(replicated).id, ...[...new Set(services)].map(({ id }) => id)];',
      '  // @ts-expect-error a name is no service',
      "  return [found, targets, services.includes('db')];",
      '} });',
    ];
    expect(compile('scenario.mts', lines)).toEqual([0, '']);
  });

  function compile(name: string, lines: readonly string[]): readonly [status: number | null, output: string] {
    writeFileSync(join(project, name), lines.join('\n'));
    const options = { module: 'nodenext', target: 'es2022', strict: true, types: [] };
    writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions: options, include: [name] }));
    const { status, stdout } = spawnSync(join(repository, 'node_modules/.bin/tsc'), ['-p', project], { encoding: 'utf8' });
    return [status, stdout];
  }
});
