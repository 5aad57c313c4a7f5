/**
 * Builds the package into dist/, or only the WebAssembly into the folder named on the command line. AssemblyScript compiles the search, the
 * zone check and the column check. They are embedded as base64, so no file must be found at run time. The TypeScript compiler writes the
 * types, and esbuild bundles the code into few files, because a program that starts must read each of them. The same sources produce the
 * same bytes.
 */
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { build } from 'esbuild';

const here = dirname(fileURLToPath(import.meta.url));
const out = resolve(process.argv[2] ?? join(here, 'dist'));
const require = createRequire(import.meta.url);

// The compiler is a large WebAssembly module that runs for seconds: without this option, V8 spends more time on optimizing it than that saves.
setFlagsFromString('--liftoff-only');
const { default: asc } = await import('assemblyscript/asc');

rmSync(out, { recursive: true, force: true });
mkdirSync(out, { recursive: true });
await compileKernel('index', 'kernel');
await compileKernel('zones', 'zones');
await compileKernel('columns', 'columns');
if (out === join(here, 'dist')) {
  compileTypes();
  await bundle();
  copyPapaParse();
}

/** Runs the compiler in this process, because most of its time is spent on loading it. */
async function compileKernel(entry, name) {
  const wasm = join(out, `${name}.wasm`);
  const options = ['-O3', '--noAssert', '--runtime', 'stub', '--baseDir', here, '--outFile', relative(here, wasm)];
  const { error } = await asc.main([`assembly/${entry}.ts`, ...options], { stdout: process.stdout, stderr: process.stderr });
  if (error) process.exit(1);
  const bytes = readFileSync(wasm);
  writeFileSync(join(out, `${name}-bytes.js`), `export const ${name}Base64 = '${bytes.toString('base64')}';\n`);
  writeFileSync(join(out, `${name}-bytes.d.ts`), `export declare const ${name}Base64: string;\n`);
  rmSync(wasm);
}

function compileTypes() {
  // The exports of the compiler do not include its program, so the path is derived from its package.json.
  run(join(dirname(require.resolve('typescript/package.json')), 'bin', 'tsc'), ['-p', 'tsconfig.json', '--noCheck']);
}

async function bundle() {
  const entries = ['index', 'node', 'files/index', 'files/text', 'formats/json', 'reading/index', 'cli/main', 'async/worker'];
  await build({
    entryPoints: entries.map((entry) => join(here, 'src', `${entry}.ts`)),
    outdir: out,
    outbase: join(here, 'src'),
    bundle: true,
    splitting: true,
    chunkNames: 'shared-[hash]',
    format: 'esm',
    platform: 'neutral',
    external: ['node:*'],
    target: 'es2022',
    logLevel: 'warning',
  });
  chmodSync(join(out, 'cli', 'main.js'), 0o755);
}

/** The package is a folder of Faultline's packed file and has no dependencies, so it carries its CSV parser, which only a table loads. */
function copyPapaParse() {
  const read = (name) => readFileSync(require.resolve(`papaparse/${name}`), 'utf8');
  writeFileSync(join(out, 'papaparse.cjs'), `/*\n${read('LICENSE')}*/\n${read('papaparse.js')}`);
}

function run(script, args) {
  const { status, error } = spawnSync(process.execPath, [script, ...args], { cwd: here, stdio: 'inherit' });
  if (error !== undefined) throw error;
  if (status !== 0) process.exit(status ?? 1);
}
