import { readFileSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { parseEnv } from 'node:util';
import { type LaunchCommand, orUndefined, type Plan, type ResolvedService, type ResolvedSystem } from '../../../core/index.ts';
import { launchOf } from './layout.ts';
import { type Invocation, isNpm, resolvePackageScript, splitSimpleCommand } from './package-scripts.ts';

/** A launch command that starts a Node script. */
export interface NodeCommand {
  /** An absolute path. */
  readonly script: string;
  readonly args: readonly string[];
  /** The modules of `--require` and `--import`. */
  readonly preloads: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The working folder. Default: that of the harness. */
  readonly folder?: string;
  readonly typeScript?: TypeScriptRunner | undefined;
}

/** Reads a file as the node sees it; undefined if there is none. */
type ReadFile = (path: string) => string | undefined;

/** Options of Node, tsx and ts-node that change nothing that a simulated program can see. */
const harmless =
  /^(-T$|--(no-|trace-|disable-warning|enable-source-maps|max-(old|semi)-space-size|stack-|experimental-(strip-types|transform-types|detect-module|require-module)|unhandled-rejections=(strict|throw)$|dns-result-order=|title=|(transpile-only|transpileOnly|files|esm)$))/;
const withValue = /^(-r|--require|--import|--loader|--experimental-loader|--env-file(?:-if-exists)?|--tsconfig|--project|-P)(?:=(.*))?$/;
const typeScriptRunners = /(?:^|\/)(tsx|ts-node)(?:-esm)?(?:\/|$)/;
const baseEnv = { PATH: '/usr/local/bin:/usr/bin:/bin', HOME: '/home/node', TZ: 'UTC' };
const SCRIPT_DEPTH_MAX = 8;

const readReal: ReadFile = (path) => orUndefined(() => readFileSync(path, 'utf8'));

/** The program that loads TypeScript in a command. Without one, Node itself removes the types and reads no tsconfig.json. */
export interface TypeScriptRunner {
  readonly name: 'tsx' | 'ts-node';
  /** The folder in which the command starts. */
  readonly folder: string;
  readonly script: string;
  /** The tsconfig.json that the command names. */
  readonly project?: string | undefined;
}

/** Loader hooks cannot be simulated. These only add spans to imported modules, so a program does the same without them. */
export function isTracingHook(specifier: string): boolean {
  return /(^|\/)(import-in-the-middle|@opentelemetry\/instrumentation|@sentry\/[\w-]+)\//.test(specifier);
}

/** The script that the command runs, or the reason why it cannot be simulated. */
export function nodeCommandOf(
  { file, args, env = {}, sidecars = {}, cwd = process.cwd() }: LaunchCommand,
  read: ReadFile = readReal,
): NodeCommand | string {
  if (Object.keys(sidecars).length > 0) return 'its nodes have sidecars';
  let invocation: Invocation | string = { words: [file, ...args], env, folder: cwd };
  for (let depth = 0; typeof invocation !== 'string' && isNpm(invocation.words[0] ?? ''); depth += 1)
    invocation =
      depth < SCRIPT_DEPTH_MAX ? resolvePackageScript(invocation) : 'its `launch` runs scripts of package.json that run each other';
  return typeof invocation === 'string' ? invocation : parseNodeCommand(invocation, read);
}

function parseNodeCommand({ words: given, env, folder }: Invocation, read: ReadFile): NodeCommand | string {
  const words = [...(/\.[cm]?[jt]s$/.test(given[0] ?? '') ? ['node'] : []), ...given];
  if (basename(words[0] ?? '') === 'npx' && typeScriptRunners.test(words[1] ?? '')) words.shift();
  const program = words.shift() ?? '';
  if (program !== process.execPath && !/^(node|nodejs|tsx|ts-node(-esm)?)$/.test(basename(program)))
    return `its \`launch\` starts ${program}, which is not Node`;
  let runner = typeScriptRunners.exec(basename(program))?.[1];
  if (/node_modules\/(\.bin\/)?(tsx|ts-node)(\/|$)/.test(words[0] ?? '')) runner = typeScriptRunners.exec(words.shift() ?? '')?.[1];
  words.unshift(...(splitSimpleCommand(env['NODE_OPTIONS'] ?? '') ?? []));
  const preloads: string[] = [];
  const ofFiles: Record<string, string> = {};
  let project: string | undefined;
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    if (!word.startsWith('-')) {
      const script = resolve(folder, word);
      const all: NodeCommand['env'] = { ...baseEnv, ...ofFiles, ...env };
      project ??= all[runner === 'tsx' ? 'TSX_TSCONFIG_PATH' : 'TS_NODE_PROJECT'];
      const typeScript = runner === undefined ? undefined : { name: runner as TypeScriptRunner['name'], folder, script, project };
      return { script, args: words, preloads, env: all, folder, typeScript };
    }
    if (word === '--' || harmless.test(word)) continue;
    const [, option, attached] = withValue.exec(word) ?? [];
    if (option === undefined) return `its \`launch\` gives Node the option ${word}`;
    const value = attached ?? words.shift() ?? '';
    if (option.startsWith('--env-file')) {
      const text = read(resolve(folder, value));
      if (text === undefined && option === '--env-file') return `its \`launch\` gives --env-file the file ${value}, which does not exist`;
      Object.assign(ofFiles, parseEnv(text ?? ''));
      if ('NODE_OPTIONS' in ofFiles) return `its file ${value} sets NODE_OPTIONS`;
    } else if (/^(--tsconfig|--project|-P)$/.test(option)) project = value;
    else if (typeScriptRunners.test(value)) runner = typeScriptRunners.exec(value)?.[1];
    else if (option.endsWith('loader') && isTracingHook(value)) continue;
    else if (option.endsWith('loader')) return `its \`launch\` gives Node the option ${word}`;
    // The loader follows `paths` by itself.
    else if (!value.startsWith('tsconfig-paths/')) preloads.push(value);
  }
  return 'its `launch` gives Node no script';
}

/** No folder can be made below this file, so a `launch` that writes files fails here without an effect. */
const NOWHERE = '/dev/null';

/** Why the system cannot be simulated, as far as its description shows. */
export function whyNotSimulated({ services }: ResolvedSystem, plan: Plan): string | undefined {
  for (const service of services) {
    const why = whyServiceIsNot(service, plan);
    if (why !== undefined) return services.length === 1 ? why : `of the service ${service.name}: ${why}`;
  }
  return undefined;
}

function whyServiceIsNot({ probes, observation, nodes: how, layout }: ResolvedService, plan: Plan): string | undefined {
  const { args, config } = plan.system;
  const { nodes = plan.system.nodes } = layout;
  const command = (['status', 'ready'] as const).find((name) => typeof probes[name] === 'object' && 'file' in probes[name]);
  if (command !== undefined) return `its \`${command}\` is a command`;
  if (observation.traced && how.stdio === undefined) return 'its nodes write a trace to a file';
  const launch = launchOf(plan, layout, nodes[0] ?? '', { boot: 1, state: {}, args, config }, NOWHERE);
  // A file of variables may be written by `setUp`.
  const found = orUndefined(() => nodeCommandOf(how.launch(launch), () => ''));
  return typeof found === 'string' ? found : undefined;
}
