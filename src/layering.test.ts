import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

/**
 * Which module may import which. Imports only go down, never in a circle, and other modules import nothing but a module's index.ts. A new line
 * here changes the architecture.
 */
const mayImport: Readonly<Record<string, readonly string[]>> = {
  'src/core': [],
  'src/outputs': ['src/core'],
  'src/network': ['src/runtime', 'src/core'],
  'src/cluster': ['src/network', 'src/runtime', 'src/core'],
  'src/cluster/disk-model': ['src/core'],
  'src/cluster/fuse': ['src/cluster/disk-model', 'src/cluster', 'src/core'],
  'src/cluster/local': ['src/cluster/fuse', 'src/cluster', 'src/network', 'src/runtime', 'src/core'],
  'src/cluster/attached': ['src/cluster/local', 'src/cluster', 'src/network', 'src/core'],
  'src/cluster/namespaces': ['src/cluster/local', 'src/images', 'src/network', 'src/core'],
  'src/cluster/simulated': ['src/cluster/disk-model', 'src/cluster', 'src/network', 'src/runtime', 'src/core'],
  'src/formats': ['src/core'],
  'src/suite': ['src/outputs', 'src/formats', 'src/core'],
  'src/compose': ['src/suite', 'src/core'],
  // What `import 'faultline/system'` gives a module of the user's: it may know nothing of the harness.
  'src/system': ['src/state-machine', 'src/runtime', 'src/core'],
  // Our scenarios get what those of a module get, and nothing else.
  'src/scenarios': ['src/system'],
  'src/agenda': ['src/scenarios', 'src/core'],
  'src/nemesis': ['src/agenda', 'src/scenarios', 'src/cluster', 'src/network', 'src/core'],
  'src/application': ['src/compose', 'src/images', 'src/suite', 'src/system', 'src/network', 'src/core'],
  'src/images': ['src/core'],
  'src/store': ['src/outputs', 'src/formats', 'src/core'],
  'src/secrets': ['src/cluster/local', 'src/core'],
  'src/findings': ['src/core'],
  'src/report': ['src/outputs', 'src/findings', 'src/core'],
  'src/serve': ['src/report', 'src/findings', 'src/store', 'src/formats', 'src/core'],
  'src/run': [
    'src/outputs',
    'src/secrets',
    'src/application',
    'src/images',
    'src/suite',
    'src/system',
    'src/agenda',
    'src/nemesis',
    'src/scenarios',
    'src/report',
    'src/findings',
    'src/store',
    'src/formats',
    'src/cluster',
    'src/cluster/attached',
    'src/cluster/local',
    'src/cluster/namespaces',
    'src/cluster/simulated',
    'src/registry',
    'src/core',
  ],
  'src/campaign': [
    'src/outputs',
    'src/run',
    'src/suite',
    'src/agenda',
    'src/nemesis',
    'src/report',
    'src/findings',
    'src/store',
    'src/formats',
    'src/core',
  ],
  'src/crash': [
    'src/campaign',
    'src/run',
    'src/suite',
    'src/report',
    'src/store',
    'src/formats',
    'src/cluster/disk-model',
    'src/cluster/fuse',
    'src/cluster/local',
    'src/cluster/namespaces',
    'src/core',
  ],
  'src/cli': [
    'src/outputs',
    'src/application',
    'src/campaign',
    'src/compose',
    'src/crash',
    'src/images',
    'src/cluster/fuse',
    'src/serve',
    'src/run',
    'src/suite',
    'src/system',
    'src/agenda',
    'src/nemesis',
    'src/report',
    'src/findings',
    'src/store',
    'src/formats',
    'src/cluster/local',
    'src/cluster/namespaces',
    'src/registry',
    'src/core',
  ],
  // What `import 'faultline'` gives a user's tests. It starts the program in `src/cli`, and imports nothing of it.
  'src/api': ['src/suite', 'src/report', 'src/registry', 'src/core'],
  'src/registry': ['src/system', 'src/core', 'nodes', 'workloads', 'checkers'],
  'src/runtime': ['src/core'],
  'src/state-machine': ['src/runtime', 'src/core'],
  // Each system of ours. It is described by what users have for theirs (`src/system`), and knows no other system.
  'nodes/*': ['src/state-machine', 'src/runtime'],
  'nodes/* (harness side)': ['nodes/*', 'src/state-machine', 'src/runtime', 'src/system', 'src/core'],
  // These two replicate their state with our Raft node.
  'nodes/two-phase-commit': ['nodes/raft', 'src/state-machine', 'src/runtime'],
  'nodes/sharded-raft': ['nodes/raft', 'src/state-machine', 'src/runtime'],
  'nodes/sharded-raft (harness side)': [
    'nodes/sharded-raft',
    'nodes/raft (harness side)',
    'src/state-machine',
    'src/runtime',
    'src/system',
    'src/core',
  ],
  // Its nodes are MariaDB servers.
  'nodes/galera (harness side)': ['nodes/mariadb (harness side)', 'src/system', 'src/core'],
  nodes: ['nodes/* (harness side)', 'src/core'],
  workloads: ['src/core'],
  checkers: ['checkers/*', 'src/core'],
  'checkers/*': ['src/core', 'checkers/recorded'],
};

/** Files of a node's folder that stand between it and the harness, or make a process of it. */
const harnessSide = new Set(['system.ts', 'client.ts', 'commands.ts', 'faults.ts', 'plans.ts', 'workloads.ts', 'main.ts', 'status.ts']);

const root = fileURLToPath(new URL('../', import.meta.url));
const tops = ['src', 'nodes', 'workloads', 'checkers'];

interface Import {
  readonly file: string;
  readonly target: string;
}

describe('the layers of the architecture', () => {
  const files = tops.flatMap((top) => sources(top));
  const imports = files.flatMap(importsOf);

  it('finds imports', () => {
    expect(imports.length).toBeGreaterThan(50);
  });

  it('allows only the imports that this file lists', () => {
    const forbidden = imports.filter(({ file, target }) => {
      const from = moduleOf(file);
      const to = moduleOf(target);
      return from !== to && !isAllowed(from, to);
    });
    expect(forbidden.map(({ file, target }) => `${file} (${moduleOf(file)}) -> ${target} (${moduleOf(target)})`)).toEqual([]);
  });

  it('reaches nodes, workloads and checkers through one file of src', () => {
    const importers = imports.filter(({ file, target }) => file.startsWith('src/') && !target.startsWith('src/'));
    expect([...new Set(importers.map(({ file }) => file))]).toEqual(['src/registry/index.ts']);
  });

  it('gives nodes, workloads and checkers only the modules that a user has too', () => {
    const ofUsers = ['src/system', 'src/state-machine', 'src/runtime', 'src/core'];
    const forbidden = imports.filter(
      ({ file, target }) => !file.startsWith('src/') && target.startsWith('src/') && !ofUsers.includes(moduleOf(target)),
    );
    expect(forbidden.map(({ file, target }) => `${file} -> ${target}`)).toEqual([]);
  });

  it('gives our scenarios only `faultline/system`', () => {
    const own = files.filter((file) => moduleOf(file) === 'src/scenarios');
    const outside = own.flatMap(importsOf).filter(({ target }) => moduleOf(target) !== 'src/scenarios');
    expect([...new Set(outside.map(({ target }) => target))]).toEqual(['src/system/index.ts']);
    expect(own.filter((file) => /from '[^.]/.test(readFileSync(join(root, file), 'utf8')))).toEqual([]);
  });

  it('imports other modules only through their index.ts', () => {
    const forbidden = imports.filter(({ file, target }) => moduleOf(file) !== moduleOf(target) && !isEntry(file, target));
    expect(forbidden.map(({ file, target }) => `${file} -> ${target}`)).toEqual([]);
  });

  it('has no circular imports, not even of types', () => {
    expect(findCycle(tops.flatMap(allSources).flatMap(importsOf))).toBeUndefined();
  });

  it('has protocol code that uses only Env', () => {
    // The lint rule knows globals and modules; what is left are words.
    const reaching = files
      .filter((file) => /^(nodes\/[^ ]+|src\/state-machine)$/.test(moduleOf(file)) && !harnessSide.has(file.split('/').at(-1) ?? ''))
      .filter((file) => /\bMath\.random\b|\basync\b|\bawait\b|from 'node:/.test(withoutComments(readFileSync(join(root, file), 'utf8'))));
    expect(reaching).toEqual([]);
    expect(files.filter((file) => file.startsWith('nodes/raft/')).length).toBeGreaterThan(10);
  });

  describe('the kinds of run', () => {
    it.each(['cluster', 'application'])('reaches %s only through kindOf', (kind) => {
      const folder = `src/run/kinds/${kind}/`;
      const importers = imports.filter(({ file, target }) => target.startsWith(folder) && !file.startsWith(folder));
      expect([...new Set(importers.map(({ file }) => file))]).toEqual(['src/run/kinds/index.ts']);
    });

    it('asks in one place whether a run is of an application', () => {
      // A plan's `workload.invariants` and `system.services` are optional. A resolved system always has services, so it is never asked.
      const question =
        /\.invariants\b|[{,]\s*invariants\s*[,}=]|\bservices\s*(?:[!=]==?\s*(?:undefined|null)|\?\.)|\bplan\.system\.services\b/;
      const asking = files
        .filter((file) => /^src\/run\/(phases|goals|clients|record|kinds\/cluster|kinds\/index)\b/.test(file))
        .filter((file) => question.test(withoutComments(readFileSync(join(root, file), 'utf8'))));
      expect(asking).toEqual(['src/run/kinds/index.ts']);
    });
  });

  it('keeps porcupine-wasm free of Faultline', () => {
    const folder = 'checkers/porcupine-wasm';
    const leaving = allSources(folder)
      .flatMap(importsOf)
      .filter(({ target }) => !target.startsWith(folder));
    expect(leaving.map(({ file, target }) => `${file} -> ${target}`)).toEqual([]);
  });
});

describe('the files that only support tests', () => {
  it('are imported by no source file', () => {
    const forbidden = tops
      .flatMap(allSources)
      .flatMap(importsOf)
      .filter(({ target }) => isTestSupport(target));
    expect(forbidden.map(({ file, target }) => `${file} -> ${target}`)).toEqual([]);
  });

  it('are marked by their folder, and not by a name like test-*.ts', () => {
    const paths = [...tops, 'bench', 'scripts', 'test/e2e', 'test/runs', 'test/support'].flatMap(pathsIn);
    expect(paths.filter((path) => /\/test-[^/]*\.ts$/.test(path))).toEqual([]);
  });

  it('stand in one folder for each module, and in none at the top of src', () => {
    const folders = tops.flatMap(pathsIn).filter((path) => path.endsWith('/test-support'));
    const modules = folders.map((folder) => dirname(folder).replace('nodes/adapters/', 'nodes/'));
    const isModule = (folder: string): boolean => folder !== 'src' && moduleOf(`${folder}/index.ts`) === folder;
    expect(modules.length).toBeGreaterThan(20);
    // The package porcupine-wasm has its code in a folder `src` of its own.
    expect(modules.filter((folder) => !isModule(folder))).toEqual(['checkers/porcupine-wasm/src']);
  });
});

function isAllowed(from: string, to: string): boolean {
  const anyOfItsKind = (module: string) => module.replace(/^(nodes|checkers)\/[^/ ]+/, '$1/*');
  const known = mayImport[from];
  if (known !== undefined) return known.includes(to) || (!from.includes('/') && known.includes(anyOfItsKind(to)));
  const edges = mayImport[anyOfItsKind(from)] ?? [];
  const isOwn = from.split(' ')[0] === to.split(' ')[0];
  return edges.includes(to) || (isOwn && edges.includes(anyOfItsKind(to)));
}

/** Without the package porcupine-wasm and the report's page, which have no place in the layers. */
function sources(folder: string): string[] {
  return allSources(folder).filter((name) => !name.startsWith('checkers/porcupine-wasm/') && !name.startsWith('src/report/html/page/'));
}

function allSources(folder: string): string[] {
  return pathsIn(folder).filter((name) => /\.tsx?$/.test(name) && !/\.(test|d)\.tsx?$/.test(name) && !isTestSupport(name));
}

function isTestSupport(path: string): boolean {
  return path.includes('/test-support/') || path.startsWith('test/');
}

function pathsIn(folder: string): string[] {
  return readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .map((name) => join(folder, name))
    .filter((name) => !name.includes('node_modules') && !name.includes('/dist/'));
}

function withoutComments(text: string): string {
  return text.replace(/\/\*[\s\S]*?\*\//g, '').replace(/^\s*\/\/.*$/gm, '');
}

function importsOf(file: string): Import[] {
  const text = readFileSync(join(root, file), 'utf8');
  const found: Import[] = [];
  for (const match of text.matchAll(/^\s*(?:import|export)\s+[^'"]*?from\s+'([^']+)'|^\s*import\s+'([^']+)'|import\('([^']+)'\)/gm)) {
    const specifier = match[1] ?? match[2] ?? match[3] ?? '';
    if (specifier.startsWith('.')) found.push({ file, target: normalize(join(dirname(file), specifier)) });
  }
  return found;
}

function moduleOf(file: string): string {
  const parts = file.split('/');
  const [top = '', second = '', third = ''] = parts;
  if (parts.length === 2) return top;
  // Adapters of third-party programs have no protocol code: all their files are on the harness side.
  if (top === 'nodes' && second === 'adapters') return `nodes/${third} (harness side)`;
  if (top === 'nodes') return harnessSide.has(third) ? `nodes/${second} (harness side)` : `nodes/${second}`;
  if (top === 'src' && second === 'cluster' && parts.length > 3) return `src/cluster/${third}`;
  return `${top}/${second}`;
}

function isEntry(file: string, target: string): boolean {
  if (target.endsWith('/index.ts')) return true;
  const sameNode = moduleOf(file).split(' ')[0] === moduleOf(target).split(' ')[0];
  if (target.startsWith('nodes/') && sameNode) return true;
  // The index.ts of this module is what users import, so the harness has a second entry.
  if (file.startsWith('src/') && target === 'src/system/resolve.ts') return true;
  // The Cluster interface is the face of its folder; a world is below it and may import it directly.
  if (file.startsWith('src/cluster/') && ['src/cluster/cluster.ts', 'src/cluster/capabilities.ts'].includes(target)) return true;
  return /^nodes\/(adapters\/)?[^/]+\/system\.ts$/.test(target) || /^workloads\/[^/]+$/.test(target);
}

function findCycle(imports: readonly Import[]): string | undefined {
  const graph = new Map<string, string[]>();
  for (const { file, target } of imports) graph.set(file, [...(graph.get(file) ?? []), target]);
  const done = new Set<string>();
  const visit = (file: string, path: readonly string[]): string | undefined => {
    if (path.includes(file)) return [...path.slice(path.indexOf(file)), file].join(' -> ');
    if (done.has(file)) return undefined;
    for (const next of graph.get(file) ?? []) {
      const cycle = visit(next, [...path, file]);
      if (cycle !== undefined) return cycle;
    }
    done.add(file);
    return undefined;
  };
  for (const file of graph.keys()) {
    const cycle = visit(file, []);
    if (cycle !== undefined) return cycle;
  }
  return undefined;
}
