/** Finds the files that a system needs by their names in its description. Like a report, a bundle loads no module. */
import { existsSync, statSync } from 'node:fs';
import { dirname, isAbsolute, join, relative, resolve } from 'node:path';
import { isYamlPath, orUndefined } from '../../core/index.ts';
import { readInputText } from '../../suite/index.ts';

export interface ProjectFile {
  /** Absolute. */
  readonly path: string;
  /** Empty unless it is code or configuration. */
  readonly text: string;
}

const FILE_MIB_MAX = 1;
const configuration = /\.(?:env|json|toml|ini|conf|cfg|cnf|properties|sql|sh)$/;
/** Compose reads these files without their being named. */
const composeFiles = ['compose.yaml', 'compose.yml', 'docker-compose.yaml', 'docker-compose.yml', '.env'];

export function isCode(path: string): boolean {
  return /\.[cm]?[jt]s$/.test(path);
}

/** The files and folders that the description names, and those that these name in turn. */
export function filesNamedBy(description: ProjectFile): ProjectFile[] {
  const files = new Map([[description.path, description]]);
  // The loop also visits the files that it adds.
  for (const file of files.values()) {
    for (const path of pathsIn(file)) {
      if (!files.has(path)) files.set(path, { path, text: readProjectText(path) });
    }
  }
  return [...files.values()].slice(1);
}

/** The variables of this process that the files read, as `${NAME}` or `process.env.NAME`. */
export function variablesReadBy(files: readonly ProjectFile[]): string[] {
  const names = files.flatMap(({ text }) => [...text.matchAll(/(?<=\$\{?|\benv(?:\.|\[["']))[A-Z_][A-Z\d_]*/g)].map(([name]) => name));
  return [...new Set(names)].filter((name) => process.env[name] !== undefined);
}

export function isInProject(path: string): boolean {
  return relative('', path).split('/')[0] !== '..';
}

function pathsIn({ path, text }: ProjectFile): string[] {
  if (!isCode(path) && !isYamlPath(path)) return [];
  const folder = dirname(path);
  const withoutComments = text.replace(/^\s*(?:#|\/\/|\/?\*).*/gm, '').replaceAll(process.cwd(), relative(folder, '') || '.');
  // `oci:image` names the folder `./image`.
  const withFolders = withoutComments.replace(/\boci:(?!\/)/g, './');
  const words = [...new Set(withFolders.match(/[\p{L}\p{N}_.@+/-]+/gu))].filter((word) => !word.includes('node_modules/'));
  const names = isCode(path) ? words.flatMap(filesOfImport) : words;
  const paths = names.filter((word) => isPathIn(folder, word)).map((word) => resolve(folder, word));
  if (!/\bcompose["']?:/.test(withoutComments)) return paths;
  const ofCompose = [folder, ...paths, ...paths.map((each) => dirname(each))].flatMap((each) =>
    composeFiles.map((name) => join(each, name)),
  );
  return [...paths, ...ofCompose.filter((each) => existsSync(each))];
}

/** A relative import may leave out the extension or `index`, and TypeScript names a source by its output. */
function filesOfImport(word: string): string[] {
  if (!/^\.{1,2}\//.test(word)) return [word];
  const endings = ['.js', '.ts', '.json', '/index.js', '/index.ts'];
  return [word, word.replace(/(\.[cm]?)js$/, '$1ts'), ...endings.map((ending) => word + ending)];
}

/** A plain word is often the name of a folder by chance. */
function isPathIn(folder: string, word: string): boolean {
  if (isAbsolute(word) || /^[./]+$/.test(word)) return false;
  const stats = orUndefined(() => statSync(resolve(folder, word), { throwIfNoEntry: false }));
  return stats !== undefined && (stats.isFile() || (stats.isDirectory() && word.includes('/')));
}

function readProjectText(path: string): string {
  if (!isCode(path) && !isYamlPath(path) && !configuration.test(path)) return '';
  return orUndefined(() => readInputText(path, FILE_MIB_MAX)) ?? '';
}
