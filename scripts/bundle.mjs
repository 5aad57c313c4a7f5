/**
 * Last step of the build: bundles the output of `tsc` in dist, so that a command starts half a second faster. Node then loads a few files
 * instead of 900.
 *
 * The bundles are the files that Node starts (the program, its workers, the guard, the nodes of the built-in systems) and the files that
 * users import. Each bundle replaces the file of the same name. Code that several bundles need is in dist/chunks. All other files in dist
 * stay as `tsc` wrote them: tests and benchmarks import them, and `npm pack` leaves them out.
 */
import { createHash } from 'node:crypto';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build } from 'rolldown';
import { shipOnly } from './shipped-files.ts';

const dist = join(dirname(fileURLToPath(import.meta.url)), '../dist');
const manifest = JSON.parse(readFileSync(join(dist, '../package.json'), 'utf8'));
// Users audit and update the packages in `dependencies`, so the installed copies must be the ones that run.
const isDependency = (specifier) => Object.keys(manifest.dependencies).some((name) => `${specifier}/`.startsWith(`${name}/`));
const systemList = join(dist, 'nodes/index.js');
const { systems, defaultSystemName } = await import(pathToFileURL(systemList).href);
const systemFolders = Object.fromEntries(
  [...systems.keys()].map((name) => [name, existsSync(join(dist, '../nodes', name)) ? `nodes/${name}` : `nodes/adapters/${name}`]),
);
const entries = [
  'src/cli/main',
  'src/campaign/workers/process-main',
  'src/campaign/workers/thread-main',
  'src/cluster/local/guard-main',
  'src/cluster/fuse/server-main',
  'src/crash/system-main',
  'nodes/adapters/ovsdb/relay-main',
  // The nodes of a system run its `main.js`, or load its `system.js` if it has no `main.js`.
  ...Object.values(systemFolders)
    .flatMap((folder) => [`${folder}/main`, `${folder}/system`])
    .filter((entry) => existsSync(join(dist, `${entry}.js`))),
  'src/api/index',
  'src/system/index',
  'src/system/node-main',
  'checkers/transactions/library',
];

rmSync(join(dist, 'chunks'), { recursive: true, force: true });
const { output } = await build({
  input: Object.fromEntries(entries.map((entry) => [entry, join(dist, `${entry}.js`)])),
  platform: 'node',
  external: isDependency,
  // A package that is not installed would be left out of the bundles with a warning, and be missed only where Faultline is installed.
  onLog: (level, log, handle) => handle(log.code === 'UNRESOLVED_IMPORT' ? 'error' : level, log),
  // Imports have no side effects in this codebase. So if a bundle uses no export of a module, the module is left out.
  treeshake: { moduleSideEffects: false },
  output: {
    dir: dist,
    format: 'esm',
    entryFileNames: '[name].js',
    chunkFileNames: 'chunks/[name]-[hash].js',
    comments: { legal: true, annotation: false, jsdoc: false },
    banner: "const distUrl = import.meta.url.slice(0, import.meta.url.lastIndexOf('/dist/') + 6);",
  },
  plugins: [
    {
      name: 'checker-by-path',
      // The checker is packed in its own folder, where it finds its worker and its CSV parser. No user has it under its name.
      resolveId: (specifier) =>
        specifier.startsWith('porcupine-wasm') ? { id: fileURLToPath(import.meta.resolve(specifier)), external: 'relative' } : undefined,
    },
    {
      name: 'lazy-systems',
      // The list imports every system. In the bundles it has only their names, and loads a system when a command uses it.
      load: (path) =>
        path !== systemList
          ? undefined
          : `import { bundledSystems } from '../src/registry/lazy-systems.js';
             export const defaultSystemName = ${JSON.stringify(defaultSystemName)};
             export const systems = await bundledSystems(${JSON.stringify(systemFolders)});`,
    },
    {
      name: 'dist-url',
      // Modules use `import.meta.url` to find files beside them. In a bundle it would be the path of the bundle, so it is replaced by the
      // module's original path in dist. The banner above defines `distUrl`.
      load: (path) => {
        if (!path.startsWith(dist)) return undefined;
        const originalUrl = `new URL(${JSON.stringify(relative(dist, path))}, distUrl).href`;
        return readFileSync(path, 'utf8').replaceAll('import.meta.url', originalUrl);
      },
    },
  ],
});

// These libraries are loaded on first use, by code that cannot wait for an import. So each is a bundle that shares no chunk with the others.
const requiredLibraries = ['execa', 'string-width'];
for (const name of requiredLibraries) {
  const library = await build({
    input: fileURLToPath(import.meta.resolve(name)),
    platform: 'node',
    external: isDependency,
    output: {
      file: join(dist, `${name}.cjs`),
      format: 'cjs',
      exports: 'named',
      comments: { legal: true, annotation: false, jsdoc: false },
    },
  });
  output.push(...library.output);
}

// Files that `tsc` does not copy: programs in other languages, and the templates of `faultline init`.
const copied = [
  'nodes/adapters/galera/supervisor.bash',
  'nodes/adapters/pysyncobj/server.py',
  'src/cli/commands/init/templates',
  'src/cluster/attached/host/agent.sh',
  'src/cluster/attached/host/container.sh',
  'src/cluster/local/call-filter.pl',
  'src/cluster/local/node-clocks.c',
  'src/cluster/local/try-mount.sh',
  'src/cluster/namespaces/system-calls.pl',
  'src/crash/sandbox-report.sh',
  'src/crash/sandbox-set-up.sh',
  'src/crash/system-calls.pl',
];
for (const path of copied) cpSync(join(dist, '..', path), join(dist, path), { recursive: true });

// The bundles contain code of npm packages, whose licences must be distributed with it: dist/licences.txt.
const packages = new Set(
  output.flatMap(({ moduleIds = [] }) => moduleIds.flatMap((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(id)?.[0] ?? [])),
);
const licences = [...packages].sort().map((folder) => {
  const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const read = (pattern) => {
    const file = readdirSync(folder).find((each) => pattern.test(each));
    return file === undefined ? undefined : readFileSync(join(folder, file), 'utf8');
  };
  // Some packages have their licence at the end of their README.
  const text = read(/^licen[cs]e/i) ?? /^#+ *licen[cs]e\s*$([\s\S]*copyright[\s\S]*)/im.exec(read(/^readme/i) ?? '')?.[1];
  if (text === undefined) throw new Error(`${name} has no licence text, so it must not be bundled`);
  return `${name} ${version} (${license})\n\n${text.trim()}\n`;
});
writeFileSync(join(dist, 'licences.txt'), licences.join('\n---\n\n'));

// The build's id, which every run stores: a hash of all JavaScript, Perl and shell files in dist.
const hash = createHash('sha256');
for (const file of readdirSync(dist, { recursive: true, encoding: 'utf8' }).sort())
  if (/\.(?:js|pl|sh|bash)$/.test(file)) hash.update(file).update(readFileSync(join(dist, file)));
writeFileSync(join(dist, 'code-hash.txt'), hash.digest('hex').slice(0, 12));

shipOnly(dist, {
  runtime: [
    ...entries.map((entry) => `${entry}.js`),
    ...copied,
    ...readdirSync(join(dist, 'src/report/html')).flatMap((name) => (name.endsWith('.html') ? [`src/report/html/${name}`] : [])),
    'src/serve/page.js',
    'src/serve/page.css',
    // The simulator loads this file in place of a module if a YAML file describes the system.
    'src/core/time.js',
    'chunks',
    ...requiredLibraries.map((name) => `${name}.cjs`),
    'licences.txt',
    'code-hash.txt',
  ],
  types: Object.values(manifest.exports).flatMap(({ types }) => (types?.startsWith('./dist/') ? [relative('dist', types)] : [])),
});
