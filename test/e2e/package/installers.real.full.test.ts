/**
 * Each package manager installs Faultline into an empty project, which then runs the first commands of the README.
 * These tests download the package managers and Faultline's dependencies from the registry that npm uses.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { execa, execaSync } from 'execa';
import { afterAll, expect, it } from 'vitest';
import { makeFolder } from '../support/cli.ts';
import { pack, repository, shortenOwnSuite } from '../support/own-project.ts';

interface Installer {
  readonly name: string;
  readonly install: readonly string[];
  /** The words before a program of the project, in place of `npx`. */
  readonly exec: readonly string[];
  readonly node: readonly string[];
}

const folder = makeFolder();
afterAll(() => folder.remove());

const packedFile = join(folder.path, pack(folder.path).filename);
const registry = execaSync('npm', ['config', 'get', 'registry']).stdout;

// With `--no`, npx never downloads a program that the project lacks.
const npx = ['npx', '--no', '--'];
const pnpm = ['npx', '--yes', 'pnpm@10.34.11'];
const yarn1 = ['npx', '--yes', 'yarn@1.22.22'];
const yarn4 = ['npx', '--yes', '--package=@yarnpkg/cli-dist@4.19.0', 'yarn'];

const installers: readonly Installer[] = [
  { name: 'npm', install: ['npm', 'install', '-D', packedFile], exec: npx, node: ['node'] },
  {
    // Git has only what is committed.
    name: 'npm from a git URL',
    install: ['npm', 'install', '-D', '--allow-git=root', `git+${pathToFileURL(repository)}#${headCommit()}`],
    exec: npx,
    node: ['node'],
  },
  {
    name: 'pnpm',
    install: [...pnpm, 'add', '-D', '--store-dir', join(folder.path, 'pnpm-store'), packedFile],
    exec: [...pnpm, 'exec'],
    node: ['node'],
  },
  { name: 'Yarn 1', install: [...yarn1, 'add', '-D', '--registry', registry, packedFile], exec: [...yarn1, 'run'], node: ['node'] },
  { name: "Yarn 4 with Plug'n'Play", install: [...yarn4, 'add', '-D', packedFile], exec: [...yarn4, 'run'], node: [...yarn4, 'node'] },
];

const env = {
  PATH: process.env['PATH'],
  HOME: process.env['HOME'],
  NO_COLOR: '1',
  NODE_EXTRA_CA_CERTS: process.env['FAULTLINE_TEST_CA_CERTS'],
  npm_config_registry: registry,
  // Yarn would otherwise install an earlier packed file of the same version from its cache.
  YARN_CACHE_FOLDER: join(folder.path, 'yarn-cache'),
  YARN_GLOBAL_FOLDER: join(folder.path, 'yarn-global'),
  YARN_NPM_REGISTRY_SERVER: registry,
  YARN_ENABLE_TELEMETRY: '0',
};

/** `checkAsync` works without threads if it cannot find their program, so this counts them. */
const checkInWorkers = `
  import { checkAsync } from 'faultline/porcupine-wasm';
  let workers = 0;
  process.on('worker', () => (workers += 1));
  const put = (value) => ['invoke', 'ok'].map((type) => ({ process: 0, type, f: 'put', key: 'k' + (value % 2), value }));
  const history = Array.from({ length: 1000 }, (_, index) => put(index)).flat();
  const { verdict } = await checkAsync('kv', history, { workers: 2 });
  console.log(verdict, 'in', workers, 'workers');`;

it.for(installers)('$name installs a package that runs the first commands of the README', async (installer, { onTestFinished }) => {
  const project = makeFolder();
  onTestFinished(project.remove);
  const enter = async ([program = '', ...args]: readonly string[], expectedCode = 0): Promise<string> => {
    const { exitCode, all } = await execa(program, args, { cwd: project.path, env, extendEnv: false, all: true, reject: false });
    expect(exitCode, `${program} ${args.join(' ')}\n${all}`).toBe(expectedCode);
    return all;
  };
  const faultline = (command: string, expectedCode = 0): Promise<string> =>
    enter([...installer.exec, 'faultline', ...command.split(' ')], expectedCode);

  writeFileSync(join(project.path, 'package.json'), '{ "private": true }');
  await enter(installer.install);

  expect(await faultline('run --bug ack-before-fsync --seed 3 --stop-on-violation', 1)).toContain('before it was on disk');
  await faultline('init --own');
  await faultline('doctor --system ./faultline/system.mjs');
  shortenOwnSuite(join(project.path, 'faultline/suite.yaml'));
  await faultline('run faultline/suite.yaml --stop-on-violation');
  expect(await faultline('report results/latest')).toContain('report.html');

  // The checker loads its CSV parser and the program of its threads from files of their own.
  writeFileSync(join(project.path, 'history.csv'), 'process,type,f,value\n0,invoke,write,1\n0,ok,write,1\n1,invoke,read,\n1,ok,read,2\n');
  expect(await faultline('check history.csv --model register', 1)).toMatch(/^invalid/m);
  writeFileSync(join(project.path, 'workers.mjs'), checkInWorkers);
  expect(await enter([...installer.node, 'workers.mjs'])).toContain('valid in 2 workers');
});

function headCommit(): string {
  return execaSync('git', ['rev-parse', 'HEAD'], { cwd: repository }).stdout;
}
