/**
 * Compiles each file of a program once, to a script that every boot evaluates in its own context. Node cannot do that with an ES module
 * unless it is started with a flag, so such a module becomes a generator function. Every line keeps its number.
 */
import { existsSync, readFileSync } from 'node:fs';
import type { SourceMap } from 'node:module';
import { basename, dirname, join } from 'node:path';
import { Script } from 'node:vm';
import { type AnyNode, type Identifier, type Literal, type Program, parse } from 'acorn';
import { getOrInsert } from '../../../core/index.ts';
import { programFiles } from './refusals.ts';
import type { TypeScriptCompiler } from './typescript.ts';

/** An export of another module: its index in `requests`, and its name. The name `*` stands for the namespace. */
export interface Imported {
  readonly request: number;
  readonly name: string;
}

export interface CompiledModule {
  readonly format: 'module';
  /** Gives a generator function. Up to its first `yield` it only calls `$fl.define(getters of exported variables, setters of imports)`. */
  readonly script: Script;
  readonly isAsync: boolean;
  readonly requests: readonly string[];
  readonly imports: readonly Imported[];
  /** For each exported name, the module's own variable, or what it exports of another module. */
  readonly exports: ReadonlyMap<string, string | Imported>;
  /** The requests of `export *`. */
  readonly stars: readonly number[];
  /** Variables that have their value before the module is evaluated. */
  readonly hoisted: ReadonlySet<string>;
}

export type Compiled =
  | CompiledModule
  | { readonly format: 'commonjs'; readonly script: Script }
  | { readonly format: 'json'; readonly text: string };

const compiled = new Map<TypeScriptCompiler | undefined, Map<string, Compiled>>();
const packageTypes = new Map<string, unknown>();

export function isTypeScript(file: string): boolean {
  return /\.([cm]?ts|tsx)$/.test(file);
}

/** Throws if the file cannot be read or parsed. */
export function compile(file: string, typeScript: () => TypeScriptCompiler): Compiled {
  const compiler = isTypeScript(file) ? typeScript() : undefined;
  const files = getOrInsert(compiled, compiler, () => new Map());
  return getOrInsert(files, file, (): Compiled => {
    const text = readFileSync(file, 'utf8').replace(/^\uFEFF/, '');
    if (file.endsWith('.json')) return { format: 'json', text };
    const { code = text, map } = compiler?.transpile(file, text, isDeclaredModule(file)) ?? {};
    return compileText(file, code, map);
  });
}

export function compileText(file: string, text: string, map?: SourceMap): Compiled {
  programFiles.set(file, map);
  const source = text.replace(/^#!/, '//');
  if (isDeclaredModule(file)) return compileModule(file, source);
  try {
    return compileCommonJs(file, source);
  } catch (error) {
    if (file.endsWith('.cjs')) throw error;
    return compileModule(file, source);
  }
}

export function isDeclaredModule(file: string): boolean {
  return /\.m[jt]s$/.test(file) || (!/\.c[jt]s$/.test(file) && packageTypeOf(dirname(file)) === 'module');
}

function packageTypeOf(folder: string): unknown {
  return getOrInsert(packageTypes, folder, () => {
    const manifest = join(folder, 'package.json');
    if (existsSync(manifest)) return JSON.parse(readFileSync(manifest, 'utf8').replace(/^\uFEFF/, '')).type ?? 'none';
    return dirname(folder) === folder || basename(folder) === 'node_modules' ? 'none' : packageTypeOf(dirname(folder));
  });
}

function compileCommonJs(file: string, source: string): Compiled {
  const edits = new Edits(source);
  if (/\bimport\s*\(/.test(source)) {
    const tree = parse(source, { ecmaVersion: 'latest', allowReturnOutsideFunction: true });
    walk(tree, (node) => editImportExpression(node, edits));
  }
  return { format: 'commonjs', script: compileScript(file, 'function (exports, require, module, __filename, __dirname, $fl) {', edits) };
}

function compileScript(filename: string, head: string, edits: Edits): Script {
  // The head shares the first line, because a debugger counts lines without the offset of a script.
  return new Script(`(${head}${edits.apply()}\n})`, { filename, columnOffset: -head.length - 1 });
}

function compileModule(file: string, source: string): CompiledModule {
  const tree = parse(source, { ecmaVersion: 'latest', sourceType: 'module' });
  const edits = new Edits(source);
  const { requests, imports, exports, stars } = readDeclarations(tree, edits);
  for (const [name, local] of exports) if (typeof local === 'string') exports.set(name, imports.get(local) ?? local);
  const locals = new Set([...exports.values()].filter((local) => typeof local === 'string'));
  const exportedOf = (names: string[]): string[] => names.filter((name) => locals.has(name));
  const hoisted = new Set<string>();
  for (const statement of tree.body) {
    const declaration = 'declaration' in statement ? statement.declaration : statement;
    const names = exportedOf(declaredBy(declaration));
    if (declaration?.type === 'FunctionDeclaration') for (const name of names) hoisted.add(name);
    else if (names.length > 0) edits.insert(statement.end, `;$fl.changed(${JSON.stringify(names)});`);
  }
  let isAsync = false;
  walk(tree, (node, isInFunction) => {
    editImportExpression(node, edits);
    if (node.type === 'MetaProperty' && node.meta.name === 'import') edits.replace(node.start, node.end, '$fl.meta');
    if (!isInFunction && (node.type === 'AwaitExpression' || (node.type === 'ForOfStatement' && node.await))) isAsync = true;
    // Importers hold copies of exported variables. If this name is another variable of an inner scope, they are only refreshed in vain.
    const target = node.type === 'AssignmentExpression' ? node.left : node.type === 'UpdateExpression' ? node.argument : undefined;
    const names = exportedOf(declaredBy(target));
    if (names.length === 0) return;
    edits.insert(node.start, `$fl.changed(${JSON.stringify(names)},(`);
    edits.insert(node.end, '))', 'first');
  });
  const variables = imports.size === 0 ? '' : `let ${[...imports.keys()].join()};`;
  const getters = [...locals].map((local) => `[${JSON.stringify(local)}]:()=>${local}`);
  const setters = [...imports.keys()].map((local) => `$flValue=>{${local}=$flValue}`);
  // TypeScript is often written with `import` and run as CommonJS.
  const outer = isTypeScript(file) && !isDeclaredModule(file) ? 'require, __filename, __dirname' : '';
  const head = `(${outer}) => ${isAsync ? 'async ' : ''}function* ($fl) {'use strict';${variables}$fl.define({${getters}},[${setters}]);yield;`;
  return {
    format: 'module',
    script: compileScript(file, head, edits),
    isAsync,
    requests,
    imports: [...imports.values()],
    exports,
    stars,
    hoisted,
  };
}

/** Reads the import and export declarations, and removes them from the source. */
function readDeclarations(tree: Program, edits: Edits) {
  const requests: string[] = [];
  const imports = new Map<string, Imported>();
  const exports = new Map<string, string | Imported>();
  const stars: number[] = [];
  const requestOf = ({ value }: Literal): number => requests.push(String(value)) - 1;
  for (const node of tree.body) {
    if (node.type === 'ImportDeclaration') {
      const request = requestOf(node.source);
      for (const each of node.specifiers) {
        const name =
          each.type === 'ImportSpecifier' ? specifierName(each.imported) : each.type === 'ImportDefaultSpecifier' ? 'default' : '*';
        imports.set(each.local.name, { request, name });
      }
      edits.replace(node.start, node.end, ';');
    } else if (node.type === 'ExportAllDeclaration') {
      const request = requestOf(node.source);
      if (node.exported) exports.set(specifierName(node.exported), { request, name: '*' });
      else stars.push(request);
      edits.replace(node.start, node.end, ';');
    } else if (node.type === 'ExportNamedDeclaration') {
      const request = node.source ? requestOf(node.source) : undefined;
      for (const { local, exported } of node.specifiers)
        exports.set(specifierName(exported), request === undefined ? specifierName(local) : { request, name: specifierName(local) });
      for (const name of declaredBy(node.declaration)) exports.set(name, name);
      edits.replace(node.start, node.declaration?.start ?? node.end, ';');
    } else if (node.type === 'ExportDefaultDeclaration') {
      const [name] = node.declaration.type.endsWith('Declaration') ? declaredBy(node.declaration as AnyNode) : [];
      exports.set('default', name ?? '$flDefault');
      edits.replace(node.start, edits.endOf('default', node.start), name === undefined ? ';var $flDefault=' : ';');
      if (name === undefined) edits.insert(node.end, ';$fl.changed(["$flDefault"]);');
    }
  }
  return { requests, imports, exports, stars };
}

function specifierName(node: Identifier | Literal): string {
  return node.type === 'Identifier' ? node.name : String(node.value);
}

/** The variables that a declaration or a pattern names. */
function declaredBy(node: { readonly type: string } | null | undefined): string[] {
  const known = node as AnyNode | null | undefined;
  switch (known?.type) {
    case 'Identifier':
      return [known.name];
    case 'VariableDeclaration':
      return known.declarations.flatMap(({ id }) => declaredBy(id));
    case 'FunctionDeclaration':
    case 'ClassDeclaration':
      return declaredBy(known.id);
    case 'ObjectPattern':
      return known.properties.flatMap((each) => declaredBy(each.type === 'Property' ? each.value : each));
    case 'ArrayPattern':
      return known.elements.flatMap(declaredBy);
    case 'RestElement':
      return declaredBy(known.argument);
    case 'AssignmentPattern':
      return declaredBy(known.left);
    default:
      return [];
  }
}

function editImportExpression(node: AnyNode, edits: Edits): void {
  if (node.type === 'ImportExpression') edits.replace(node.start, node.start + 'import'.length, '$fl.im');
}

function walk(node: AnyNode, visit: (node: AnyNode, isInFunction: boolean) => void, isInFunction = false): void {
  visit(node, isInFunction);
  const isInside = isInFunction || node.type.includes('Function');
  for (const value of Object.values(node))
    for (const child of Array.isArray(value) ? value : [value]) if (typeof child?.type === 'string') walk(child, visit, isInside);
}

/** Changes to a source text that keep its lines, and its columns where they can. */
class Edits {
  readonly #source: string;
  readonly #edits: { readonly start: number; readonly end: number; readonly text: string }[] = [];

  constructor(source: string) {
    this.#source = source;
  }

  endOf(word: string, from: number): number {
    return this.#source.indexOf(word, from) + word.length;
  }

  replace(start: number, end: number, text: string): void {
    const blank = this.#source.slice(start, end).replace(/[^\n]/g, ' ');
    this.#edits.push({ start, end, text: text + blank.replace(new RegExp(`^ {0,${text.length}}`), '') });
  }

  /** `first`: before other text that is inserted at this position. */
  insert(at: number, text: string, order?: 'first'): void {
    const edit = { start: at, end: at, text };
    if (order === 'first') this.#edits.unshift(edit);
    else this.#edits.push(edit);
  }

  apply(): string {
    let result = '';
    let at = 0;
    for (const { start, end, text } of this.#edits.sort((a, b) => a.start - b.start || a.end - b.end)) {
      result += this.#source.slice(at, start) + text;
      at = end;
    }
    return result + this.#source.slice(at);
  }
}
