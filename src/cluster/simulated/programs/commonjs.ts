/** CommonJS in one simulated process. Every `require` passes the members of `Module` that it passes in Node, so hooks on them work. */
import { readFileSync } from 'node:fs';
import RealModule, { builtinModules, createRequire, isBuiltin } from 'node:module';
import { dirname, extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isTracingHook } from './command.ts';
import { type Compiled, compileText } from './compile.ts';
import { programFrames, refusing } from './refusals.ts';
import type { RunningProcess } from './running-process.ts';

export interface CommonJsModule {
  id: string;
  filename: string;
  path: string;
  paths: string[];
  parent: CommonJsModule | undefined;
  children: CommonJsModule[];
  exports: unknown;
  loaded: boolean;
  require(specifier: string): unknown;
  load(file: string): void;
  _compile(text: string, file: string): void;
}

interface ModuleClass {
  new (id?: string, parent?: CommonJsModule): CommonJsModule;
  prototype: CommonJsModule;
  _cache: Record<string, CommonJsModule>;
  _extensions: Record<string, (module: CommonJsModule, file: string) => void>;
  _load(specifier: string, parent?: CommonJsModule, isMain?: boolean): unknown;
  _resolveFilename(specifier: string, parent?: CommonJsModule, isMain?: boolean, options?: { paths?: string[] }): string;
}

/** What CommonJS needs of the loader of ES modules. */
export interface ModuleSources {
  /** The path of a file, or the name of a built-in or provided module. */
  resolve(specifier: string, from: string): string;
  compile(file: string): Compiled;
  /** A built-in or provided module. */
  named(name: string): unknown;
  requireEsModule(file: string): unknown;
  import(specifier: unknown, from: string): Promise<object>;
}

const { _nodeModulePaths: searchedFolders } = RealModule as unknown as { _nodeModulePaths(folder: string): string[] };

export class CommonJs {
  mainFile = '';
  readonly Module: ModuleClass;
  readonly #boot: RunningProcess;
  readonly #sources: ModuleSources;

  constructor(boot: RunningProcess, sources: ModuleSources) {
    this.#boot = boot;
    this.#sources = sources;
    this.Module = this.#createClass();
  }

  get main(): CommonJsModule | undefined {
    return this.Module._cache[this.mainFile];
  }

  /** The module `node:module`. */
  asBuiltin(): object {
    const { Module } = this;
    const own = {
      Module,
      builtinModules: [...builtinModules],
      isBuiltin,
      globalPaths: [],
      _nodeModulePaths: searchedFolders,
      createRequire: (from: string | URL) => this.createRequire(from),
      enableCompileCache: () => ({ status: 0 }),
      register: (specifier: string | URL) => {
        if (!isTracingHook(String(specifier))) this.#boot.refuse(`The loader hook ${specifier}`);
      },
      ...('registerHooks' in RealModule && {
        registerHooks: () => (isTracingHook(`/${programFrames()[0]}`) ? { deregister() {} } : this.#boot.refuse('module.registerHooks')),
      }),
      syncBuiltinESMExports() {},
      findSourceMap() {},
    };
    const all = Object.getOwnPropertyDescriptors(refusing(this.#boot, 'module', RealModule, own));
    for (const [key, member] of Object.entries(all)) if (!Object.hasOwn(Module, key)) Object.defineProperty(Module, key, member);
    return Module;
  }

  createRequire(from: string | URL, parent?: CommonJsModule): (specifier: string) => unknown {
    const { Module } = this;
    const file = String(from).startsWith('file:') ? fileURLToPath(from) : String(from);
    const module = parent ?? Object.assign(new Module(file), { filename: file });
    const resolve = (specifier: string, options?: { paths?: string[] }): string =>
      Module._resolveFilename(specifier, module, false, options);
    return Object.assign((specifier: string) => module.require(specifier), {
      resolve: Object.assign(resolve, { paths: (specifier: string) => createRequire(file).resolve.paths(specifier) }),
      cache: Module._cache,
      extensions: Module._extensions,
      main: this.main,
    });
  }

  #createClass(): ModuleClass {
    const { global } = this.#boot;
    const sources = this.#sources;
    const Module = function Module(this: CommonJsModule, id = '', parent?: CommonJsModule): void {
      Object.assign(this, { id, path: dirname(id), exports: new global.Object(), parent, filename: null, loaded: false, children: [] });
      parent?.children?.push(this);
    } as unknown as ModuleClass;
    const evaluate = (module: CommonJsModule, file: string, compiled: Compiled): void => this.#evaluate(module, file, compiled);
    function _compile(this: CommonJsModule, text: string, file: string): void {
      evaluate(this, file, compileText(file, text));
    }
    // A hook that changes the text of files replaces `_compile`.
    const loadFile = (module: CommonJsModule, file: string): void =>
      module._compile === _compile || !/\.c?js$/.test(file)
        ? evaluate(module, file, sources.compile(file))
        : module._compile(readFileSync(file, 'utf8'), file);
    Object.assign(Module.prototype, {
      _compile,
      require(this: CommonJsModule, specifier: string): unknown {
        return Module._load(specifier, this, false);
      },
      load(this: CommonJsModule, file: string): void {
        Object.assign(this, { filename: file, paths: searchedFolders(dirname(file)) });
        (Module._extensions[extname(file)] ?? Module._extensions['.js'])?.(this, file);
        this.loaded = true;
      },
    });
    const from = (parent: CommonJsModule | undefined): string => parent?.filename ?? join(this.#boot.cwd, 'index.js');
    return Object.assign(Module, {
      _cache: Object.create(null),
      _extensions: Object.assign(Object.create(null), { '.js': loadFile, '.json': loadFile, '.node': loadFile }),
      _resolveFilename: (specifier: string, parent?: CommonJsModule, _isMain?: boolean, options?: { paths?: string[] }): string =>
        options?.paths === undefined ? sources.resolve(specifier, from(parent)) : createRequire(from(parent)).resolve(specifier, options),
      _load: (specifier: string, parent?: CommonJsModule): unknown => this.load(Module._resolveFilename(specifier, parent, false), parent),
    });
  }

  /** `id`: a resolved path or name. */
  load(id: string, parent?: CommonJsModule): unknown {
    if (!id.startsWith('/')) return this.#sources.named(id);
    const cache = this.Module._cache;
    const known = cache[id];
    if (known !== undefined) return known.exports;
    const module = new this.Module(id, parent);
    if (id === this.mainFile) module.id = '.';
    cache[id] = module;
    try {
      module.load(id);
    } catch (error) {
      delete cache[id];
      throw error;
    }
    return module.exports;
  }

  #evaluate(module: CommonJsModule, file: string, compiled: Compiled): void {
    const { global } = this.#boot;
    if (compiled.format === 'json') module.exports = global.JSON.parse(compiled.text);
    else if (compiled.format === 'module') module.exports = this.#sources.requireEsModule(file);
    else {
      const hooks = { im: (specifier: unknown) => this.#sources.import(specifier, file) };
      const { exports } = module;
      module.filename ??= file;
      compiled.script.runInContext(global).call(exports, exports, this.createRequire(file, module), module, file, dirname(file), hooks);
    }
  }
}
