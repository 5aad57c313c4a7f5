/** The command behind `npm start` and `npm run`. */
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { parse } from 'shell-quote';
import { messageOf } from '../../../core/index.ts';

type Variables = Readonly<Record<string, string | undefined>>;

export interface Invocation {
  readonly words: readonly string[];
  readonly env: Variables;
  readonly folder: string;
}

interface Manifest {
  readonly name?: string;
  readonly version?: string;
  readonly scripts?: Readonly<Record<string, string>>;
}

const quiet = /^(-s|-q|--silent|--quiet|--no-[\w-]+|--loglevel=.*|--foreground-scripts|--if-present)$/;

export function isNpm(program: string): boolean {
  return basename(program) === 'npm';
}

/** The words of a simple command. Undefined if it needs a shell: for a pipe, a list, a pattern, or the output of another command. */
export function splitSimpleCommand(line: string, env: Variables = {}): string[] | undefined {
  if (/`|\$\(|\$\{\w+[^\w}]/.test(line)) return undefined;
  const words = parse(line, (name) => env[name] ?? '');
  return words.every((word) => typeof word === 'string') ? words : undefined;
}

/** What npm would start, or why the simulation cannot. */
export function resolvePackageScript({ words, env, folder }: Invocation): Invocation | string {
  const rest = words.slice(1);
  const plain: string[] = [];
  let prefix: string | undefined;
  let hasHooks = true;
  for (let word = rest.shift(); word !== undefined && word !== '--'; word = rest.shift()) {
    const [isPrefix, attached] = /^(?:--prefix|-C)(?:=(.*))?$/.exec(word) ?? [];
    if (isPrefix !== undefined) prefix = resolve(folder, attached ?? rest.shift() ?? '');
    else if (word === '--ignore-scripts') hasHooks = false;
    else if (!word.startsWith('-')) plain.push(word);
    else if (!quiet.test(word)) return `its \`launch\` gives npm the option ${word}`;
  }
  if (/^run(-script)?$/.test(plain[0] ?? '')) plain.shift();
  else if (plain[0] !== 'start') return `its \`launch\` starts npm ${plain[0] ?? ''}, and only npm start and npm run are followed`;
  const [name = '', ...args] = plain;
  const root = prefix ?? packageFolderOf(folder);
  const file = join(root, 'package.json');
  let manifest: Manifest;
  try {
    manifest = JSON.parse(readFileSync(file, 'utf8').replace(/^\uFEFF/, ''));
  } catch (error) {
    return `its \`launch\` starts npm, but ${file} cannot be read: ${messageOf(error)}`;
  }
  const { scripts = {} } = manifest;
  const line = scripts[name] ?? (name === 'start' && existsSync(join(root, 'server.js')) ? 'node server.js' : undefined);
  if (line === undefined) return `${file} has no script "${name}"`;
  if (hasHooks && `pre${name}` in scripts)
    return `npm would first run the script "pre${name}" of ${file}. Run that yourself, and give npm --ignore-scripts`;
  const own: Record<string, string | undefined> = {
    ...env,
    INIT_CWD: folder,
    npm_lifecycle_event: name,
    npm_lifecycle_script: line,
    npm_package_json: file,
    ...Object.fromEntries(
      (['name', 'version'] as const).flatMap((key) => (key in manifest ? [[`npm_package_${key}`, manifest[key]]] : [])),
    ),
  };
  const command = splitSimpleCommand(line, own);
  if (command === undefined) return `the script "${name}" of ${file} is more than one command: ${line}`;
  while (/^(\w+=|(exec|env|cross-env)$)/.test(command[0] ?? '')) {
    const [, variable, value] = /^(\w+)=(.*)$/s.exec(command.shift() ?? '') ?? [];
    if (variable !== undefined) own[variable] = value;
  }
  return { words: [...command, ...args, ...rest], env: own, folder: root };
}

function packageFolderOf(start: string): string {
  for (let folder = start; ; folder = dirname(folder)) {
    if (existsSync(join(folder, 'package.json'))) return folder;
    if (dirname(folder) === folder) return start;
  }
}
