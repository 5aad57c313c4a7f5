/** Compiles TypeScript as the command of a node would: with the compiler behind its `tsx` or `ts-node`, and with its tsconfig.json. */

import { createRequire, SourceMap } from 'node:module';
import { dirname, join, resolve } from 'node:path';
import { createFilesMatcher, createPathsMatcher, getTsconfig, parseTsconfig, type TsConfigResult } from 'get-tsconfig';
import { transform } from 'sucrase';
import { getOrInsert, orUndefined } from '../../../core/index.ts';
import type { TypeScriptRunner } from './command.ts';
import { outsideProcesses } from './scheduler.ts';

interface Transpiled {
  readonly code: string;
  /** Absent if every line has kept its number. */
  readonly map?: SourceMap;
}

export interface TypeScriptCompiler {
  transpile(file: string, text: string, isModule: boolean): Transpiled;
  /** The files that `paths` and `baseUrl` give for a specifier. */
  pathsOf(specifier: string): readonly string[];
}

interface Esbuild {
  transformSync(text: string, options: object): { code: string; map: string };
}

interface Tsc {
  convertCompilerOptionsFromJson(options: object, folder: string): { options: object };
  transpileModule(text: string, options: object): { outputText: string; sourceMapText: string };
}

const ofNode: TypeScriptCompiler = {
  transpile(_file, text) {
    // Sucrase would drop such a namespace silently.
    if (/^(export\s+)?namespace\s[^{]*\{(?:(?!^\})[\s\S])*?\bexport\s+(const|let|var|function|async|class|enum)\b/m.test(text))
      throw new SyntaxError('a TypeScript namespace that holds values needs tsx or ts-node in the command');
    return { code: transform(text, { transforms: ['typescript'], disableESTransforms: true }).code };
  },
  pathsOf: () => [],
};

const compilers = new Map<string, TypeScriptCompiler>();

/** The same object for equal runners. Throws if the tsconfig.json cannot be read. */
export function compilerOf(runner: TypeScriptRunner | undefined): TypeScriptCompiler {
  if (runner === undefined) return ofNode;
  return getOrInsert(compilers, JSON.stringify(runner), () => {
    const project = projectOf(runner);
    const pathsOf = (project && createPathsMatcher(project)) ?? ofNode.pathsOf;
    const library = outsideProcesses(() => libraryOf(runner));
    if (library !== undefined) return { pathsOf, transpile: (runner.name === 'tsx' ? likeTsx : likeTsNode)(library as never, project) };
    if (project === undefined) return ofNode;
    throw new Error(`${runner.name} is not installed in the project, and without it ${project.path} has no effect`);
  });
}

function projectOf({ name, folder, script, project }: TypeScriptRunner): TsConfigResult | undefined {
  if (project === undefined) return getTsconfig(name === 'tsx' ? folder : dirname(script)) ?? undefined;
  const path = resolve(folder, project);
  return { path, config: parseTsconfig(path) };
}

function libraryOf({ name, folder, script }: TypeScriptRunner): unknown {
  const find = (specifier: string, from: string): string | undefined => orUndefined(() => createRequire(from).resolve(specifier));
  const starts = [join(folder, 'index.js'), script];
  const runners = starts.flatMap((from) => find(`${name}/package.json`, from) ?? []);
  const [file] =
    name === 'tsx'
      ? runners.flatMap((from) => find('esbuild', from) ?? [])
      : [...starts, ...runners].flatMap((from) => find('typescript', from) ?? []);
  if (file === undefined) return undefined;
  // Otherwise esbuild starts a thread, whose messages would arrive in the steps of simulated processes.
  const { env } = process;
  process.env = { ...env, ESBUILD_WORKER_THREADS: '0' };
  try {
    return createRequire(file)(file);
  } finally {
    process.env = env;
  }
}

function likeTsx(esbuild: Esbuild, project: TsConfigResult | undefined): TypeScriptCompiler['transpile'] {
  const configOf = project && createFilesMatcher(project);
  return (file, text) => {
    const options = {
      sourcefile: file,
      loader: 'default',
      target: `node${process.versions.node}`,
      keepNames: true,
      logLevel: 'silent',
      sourcemap: true,
      sourcesContent: false,
      tsconfigRaw: configOf?.(file),
    };
    const { code, map } = outsideProcesses(() => esbuild.transformSync(text, options));
    return mapped(code, map);
  };
}

function likeTsNode(tsc: Tsc, project: TsConfigResult | undefined): TypeScriptCompiler['transpile'] {
  const { config = {}, path = '/' } = project ?? {};
  const given = {
    target: 'es2020',
    esModuleInterop: project === undefined,
    ...config.compilerOptions,
    ...Object(config)['ts-node']?.compilerOptions,
  };
  return (fileName, text, isModule) => {
    const output = { module: isModule ? 'esnext' : 'commonjs', moduleResolution: undefined, sourceMap: true, inlineSourceMap: false };
    const implied = /^node/i.test(given.module ?? '')
      ? { esModuleInterop: given.esModuleInterop || config.compilerOptions?.esModuleInterop !== false }
      : {};
    const { options } = tsc.convertCompilerOptionsFromJson({ ...given, ...implied, ...output }, dirname(path));
    const { outputText, sourceMapText } = outsideProcesses(() => tsc.transpileModule(text, { fileName, compilerOptions: options }));
    return mapped(outputText.replace(/\n\/\/# sourceMappingURL=.*\s*$/, '\n'), sourceMapText);
  };
}

/** The comment is for debuggers. */
function mapped(code: string, map: string): Transpiled {
  const comment = `//# sourceMappingURL=data:application/json;base64,${Buffer.from(map).toString('base64')}`;
  return { code: `${code}\n${comment}`, map: new SourceMap(JSON.parse(map)) };
}
