import { realpathSync, statSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { moduleResolve } from 'import-meta-resolve';
import { addTo, getOrInsert, messageOf, orUndefined } from '../../../core/index.ts';
import type { NodeCommand } from './command.ts';
import { CommonJs } from './commonjs.ts';
import { type Compiled, type CompiledModule, compile, type Imported, isDeclaredModule, isTypeScript } from './compile.ts';
import { nodeError } from './refusals.ts';
import type { RunningProcess } from './running-process.ts';
import { compilerOf, type TypeScriptCompiler } from './typescript.ts';

/** A module as `import` sees it. One without `compiled` is CommonJS, JSON or built in: its exports are known only once it is evaluated. */
interface ModuleRecord {
  readonly id: string;
  readonly compiled: CompiledModule | undefined;
  dependencies: readonly ModuleRecord[];
  getters: Readonly<Record<string, () => unknown>>;
  setters: readonly ((value: unknown) => void)[];
  /** For each of its variables, the functions that refresh the copies of importers. */
  readonly watchers: Map<string, (() => void)[]>;
  state: 'new' | 'linked' | 'evaluating' | 'evaluated';
  body?: Generator | AsyncGenerator;
  pending?: Promise<unknown> | undefined;
  failure?: { readonly error: unknown };
  foreignExports?: unknown;
  namespace?: object;
}

/** Where an imported name gets its value. */
interface Origin {
  readonly record: ModuleRecord;
  readonly name: string;
}

const importConditions = new Set(['node', 'import', 'module-sync']);
const resolved = new Map<string, string>();

/** The modules of one process. Files are read from the real disk, and evaluated anew for each process. */
export class Loader {
  readonly #boot: RunningProcess;
  readonly commonJs: CommonJs;
  readonly #records = new Map<string, ModuleRecord>();
  #compiler: TypeScriptCompiler | undefined;

  constructor(boot: RunningProcess) {
    this.#boot = boot;
    this.commonJs = new CommonJs(boot, {
      resolve: (specifier, from) => this.#resolve(specifier, from, 'require'),
      compile: (file) => this.#compile(file),
      named: (name) => boot.options.provided?.[name] ?? this.builtinNamed(name),
      requireEsModule: (file) => this.#requireModule(file),
      import: (specifier, from) => this.#import(specifier, from),
    });
  }

  runMain({ script, preloads }: NodeCommand, loaded: (exports: unknown) => void): void {
    const from = join(this.#boot.cwd, 'index.js');
    const mainFile = this.#resolve(script, from, 'require');
    this.commonJs.mainFile = mainFile;
    const ids = [...preloads.map((name) => orUndefined(() => this.#resolve(name, from, 'require')) ?? this.#resolve(name, from, 'import'))];
    const records = [...ids, mainFile].map((id) => this.#recordOf(id));
    const next = (): void => {
      const record = records.shift() as ModuleRecord;
      const evaluated = (): void => (records.length > 0 ? next() : loaded(this.#namespaceOf(record)));
      this.#link(record);
      const pending = this.#evaluate(record);
      if (pending === undefined) evaluated();
      else pending.then(evaluated).catch((error) => this.#boot.uncaught(error, 'uncaughtException'));
    };
    // Node evaluates an ES module in a promise job, so its promise callbacks run before its ticks.
    if (records.at(-1)?.compiled === undefined) next();
    else void Promise.resolve().then(() => this.#boot.attempt(next));
  }

  builtinNamed(name: string): unknown {
    return isBuiltin(name) ? this.#boot.builtin(name.replace(/^node:/, '')) : undefined;
  }

  /** The path of a file, or the name of a built-in or provided module. */
  #resolve(specifier: string, from: string, how: 'require' | 'import'): string {
    const { provided, command } = this.#boot.options;
    if (isBuiltin(specifier) || provided?.[specifier] !== undefined) return specifier;
    if (/^(data|https?):/.test(specifier)) this.#boot.refuse(`An import of a ${specifier.split(':')[0]}: URL`);
    const mayHaveAlias = command.typeScript !== undefined && !/^[./]/.test(specifier) && !from.includes('/node_modules/');
    const aliases = mayHaveAlias ? this.#typeScript().pathsOf(specifier) : [];
    return getOrInsert(resolved, `${how} ${from} ${specifier} ${aliases}`, () => resolveFile(specifier, from, how, aliases));
  }

  #typeScript(): TypeScriptCompiler {
    try {
      this.#compiler ??= compilerOf(this.#boot.options.command.typeScript);
      return this.#compiler;
    } catch (error) {
      return this.#boot.refuse('TypeScript', `${messageOf(error)}.`);
    }
  }

  #compile(file: string): Compiled {
    const name = relative('', file);
    this.#boot.changes.watch();
    if (file.endsWith('.node')) throw this.#boot.lacks(`The native addon ${name}`, 'ERR_DLOPEN_FAILED');
    try {
      return compile(file, () => this.#typeScript());
    } catch (error) {
      return this.#boot.refuse(`The file ${name}`, `It could not be compiled: ${messageOf(error)}`);
    }
  }

  /** In Node, an import of CommonJS passes `Module._load`, and one of a built-in module does not. */
  #foreign(id: string): unknown {
    return id.startsWith('/') ? this.commonJs.Module._load(id) : this.commonJs.load(id);
  }

  #requireModule(id: string): unknown {
    const record = this.#recordOf(id);
    this.#link(record);
    if (this.#evaluate(record) !== undefined)
      throw nodeError(Error, 'ERR_REQUIRE_ASYNC_MODULE', `require() cannot be used on an ESM graph with top-level await: ${id}`);
    const namespace = this.#namespaceOf(record);
    if ('module.exports' in namespace) return namespace['module.exports'];
    return 'default' in namespace
      ? Object.create(null, { ...Object.getOwnPropertyDescriptors(namespace), __esModule: { value: true } })
      : namespace;
  }

  async #import(specifier: unknown, from: string): Promise<object> {
    await undefined;
    const record = this.#recordOf(this.#resolve(String(specifier), from, 'import'));
    this.#link(record);
    await this.#evaluate(record);
    return this.#namespaceOf(record);
  }

  /** Creates the records of a module and of all that it imports. */
  #recordOf(id: string): ModuleRecord {
    const known = this.#records.get(id);
    if (known !== undefined) return known;
    const file = id.startsWith('/') && !id.endsWith('.node') ? this.#compile(id) : undefined;
    const compiled = file?.format === 'module' ? file : undefined;
    const record: ModuleRecord = { id, compiled, dependencies: [], getters: {}, setters: [], watchers: new Map(), state: 'new' };
    this.#records.set(id, record);
    if (compiled === undefined) return record;
    try {
      const create = compiled.script.runInContext(this.#boot.global)(this.commonJs.createRequire(id), id, dirname(id));
      record.body = create(this.#hooksOf(record));
      void record.body?.next();
      record.dependencies = compiled.requests.map((specifier) => this.#recordOf(this.#resolve(specifier, id, 'import')));
    } catch (error) {
      this.#records.delete(id);
      throw error;
    }
    return record;
  }

  #hooksOf(record: ModuleRecord): object {
    const { id } = record;
    const resolveUrl = (specifier: string): string => {
      if (specifier.startsWith('.')) return new URL(specifier, pathToFileURL(id)).href;
      const found = this.#resolve(specifier, id, 'import');
      return found.startsWith('/') ? pathToFileURL(found).href : found;
    };
    return {
      meta: { url: pathToFileURL(id).href, filename: id, dirname: dirname(id), main: id === this.commonJs.mainFile, resolve: resolveUrl },
      im: (specifier: unknown) => this.#import(specifier, id),
      define: (getters: ModuleRecord['getters'], setters: ModuleRecord['setters']) => Object.assign(record, { getters, setters }),
      changed(names: readonly string[], value: unknown) {
        for (const name of names) for (const refresh of record.watchers.get(name) ?? []) refresh();
        return value;
      },
    };
  }

  /** Lets each imported variable follow its origin. */
  #link(record: ModuleRecord): void {
    if (record.state !== 'new') return;
    record.state = 'linked';
    for (const dependency of record.dependencies) this.#link(dependency);
    for (const [index, imported] of record.compiled?.imports.entries() ?? []) {
      const origin = this.#originOf(record, imported, new Set());
      if (origin === undefined) {
        const specifier = record.compiled?.requests[imported.request];
        throw new SyntaxError(`${record.id}: The requested module '${specifier}' does not provide an export named '${imported.name}'`);
      }
      // A variable that is not initialized yet throws. It is refreshed after its declaration.
      const refresh = (): void => orUndefined(() => record.setters[index]?.(this.#valueOf(origin, record)));
      const { compiled, watchers, state } = origin.record;
      addTo(watchers, origin.name, refresh);
      if (state === 'evaluated' || state === 'evaluating' || compiled?.hoisted.has(origin.name) || (compiled && origin.name === '*'))
        refresh();
    }
  }

  #originOf(importer: ModuleRecord, { request, name }: Imported, seen: Set<ModuleRecord>): Origin | undefined {
    return this.#exportOf(importer.dependencies[request] as ModuleRecord, name, seen);
  }

  #exportOf(record: ModuleRecord, name: string, seen: Set<ModuleRecord>): Origin | undefined {
    if (record.compiled === undefined || name === '*') return { record, name };
    const exported = record.compiled.exports.get(name);
    if (typeof exported === 'string') return { record, name: exported };
    if (exported !== undefined) return this.#originOf(record, exported, seen);
    if (name === 'default' || seen.has(record)) return undefined;
    seen.add(record);
    const origins = record.compiled.stars.flatMap((request) => this.#originOf(record, { request, name }, seen) ?? []);
    return origins.find((origin) => origin.record.compiled !== undefined) ?? origins[0];
  }

  #valueOf({ record, name }: Origin, importer?: ModuleRecord): unknown {
    if (name === '*') return this.#namespaceOf(record);
    if (record.compiled !== undefined) return record.getters[name]?.();
    const exports = Object(record.foreignExports);
    if (name !== 'default') return exports[name];
    const isTranspiled = importer !== undefined && isTypeScript(importer.id) && !isDeclaredModule(importer.id);
    return isTranspiled && exports.__esModule === true ? exports.default : record.foreignExports;
  }

  #namespaceOf(record: ModuleRecord): object {
    if (record.namespace !== undefined) return record.namespace;
    const namespace = Object.create(null, { [Symbol.toStringTag]: { value: 'Module' } });
    record.namespace = namespace;
    for (const name of [...new Set(listExportNames(record, new Set()))].sort()) {
      const origin = this.#exportOf(record, name, new Set());
      if (origin !== undefined) Object.defineProperty(namespace, name, { enumerable: true, get: () => this.#valueOf(origin) });
    }
    return namespace;
  }

  /** Returns a promise only if the module, or one that it imports, has a top-level await. */
  #evaluate(record: ModuleRecord): Promise<unknown> | undefined {
    if (record.failure !== undefined) throw record.failure.error;
    if (record.state !== 'linked') return record.pending;
    record.state = 'evaluating';
    const finish = (): undefined => {
      record.state = 'evaluated';
      record.pending = undefined;
      for (const refresh of [...record.watchers.values()].flat()) refresh();
    };
    const run = (): Promise<unknown> | undefined => {
      if (record.compiled === undefined) record.foreignExports = this.#foreign(record.id);
      else this.#boot.changes.watch();
      const result = record.body?.next();
      return record.compiled?.isAsync === true ? Promise.resolve(result).then(finish) : finish();
    };
    try {
      const awaited = record.dependencies.flatMap((dependency) => this.#evaluate(dependency) ?? []);
      record.pending = awaited.length === 0 ? run() : Promise.all(awaited).then(run);
    } catch (error) {
      record.failure = { error };
      throw error;
    }
    return record.pending;
  }
}

function listExportNames(record: ModuleRecord, seen: Set<ModuleRecord>): string[] {
  if (seen.has(record)) return [];
  seen.add(record);
  const { compiled, dependencies, foreignExports } = record;
  if (compiled === undefined) return ['default', ...Object.keys(Object(foreignExports))];
  return [...compiled.exports.keys(), ...compiled.stars.flatMap((request) => listExportNames(dependencies[request] as ModuleRecord, seen))];
}

/** `aliases`: the files that tsconfig.json gives for the specifier. */
function resolveFile(specifier: string, from: string, how: 'require' | 'import', aliases: readonly string[]): string {
  const aliased = sourceFileAmong(aliases);
  if (aliased !== undefined) return aliased;
  try {
    if (how === 'require') return createRequire(from).resolve(specifier);
    return fileURLToPath(moduleResolve(specifier, pathToFileURL(from), importConditions, false));
  } catch (error) {
    if (!isTypeScript(from) && !specifier.startsWith('/')) throw error;
    return sourceFileAmong(/^[./]/.test(specifier) ? [resolve(dirname(from), specifier)] : []) ?? createRequire(from).resolve(specifier);
  }
}

/** TypeScript may leave out the extension, or name the file that it would be compiled to. */
function sourceFileAmong(paths: readonly string[]): string | undefined {
  const endings = ['.ts', '.tsx', '.js', '.json', '/index.ts', '/index.tsx', '/index.js'];
  const candidates = paths.flatMap((path) => [
    path.replace(/js$/, 'ts'),
    path.replace(/jsx?$/, 'tsx'),
    path,
    ...endings.map((end) => path + end),
  ]);
  const found = candidates.find((each) => orUndefined(() => statSync(each).isFile()));
  return found && realpathSync(found);
}
