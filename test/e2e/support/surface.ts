/** The public names of a built checkout. The last release keeps them as `surface.json`, and the test of releases fails when one disappears. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { parse } from 'yaml';

/** Names by where they are used: `faultline run` has `--seed`, `suite.gate` has `p99`. */
export type Surface = Readonly<Record<string, readonly string[]>>;

type Group = readonly [where: string, names: readonly string[]];

/** `program` must have all its commands loaded. */
export function surfaceOf(root: string, program: Command): Surface {
  const read = (file: string) => readFileSync(join(root, file), 'utf8');
  const node = (...args: string[]) => execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8' });
  const modules = Object.keys(JSON.parse(read('package.json')).exports).filter((path) => !path.endsWith('.json'));
  const lists: Record<string, { name: string }[]> = JSON.parse(node('dist/src/cli/main.js', 'list', '--json', '--results', 'none'));
  const { inputs, outputs } = parse(read('action.yml'));
  const schema: Schema = JSON.parse(read('workloads/suites/schema.json'));
  const groups: Group[] = [
    ...['porcupine-wasm', ...modules.map((path) => join('faultline', path))].map(
      (name): Group => [
        `import ${name}`,
        JSON.parse(node('--input-type=module', '-e', `console.log(JSON.stringify(Object.keys(await import('${name}'))))`)),
      ],
    ),
    ...flagsOf(program, 'faultline'),
    ...['dist/nodes/raft/main.js', 'checkers/porcupine-wasm/dist/cli/main.js'].map(
      (file): Group => [file, node(file, '--help').match(/--[a-z-]+/g) ?? []],
    ),
    ...Object.entries(lists).map(([list, items]): Group => [`list ${list}`, items.map(({ name }) => name)]),
    ['action inputs', Object.keys(inputs)],
    ['action outputs', Object.keys(outputs)],
    ...keysOf(schema, 'suite', schema.definitions ?? {}),
  ];
  const surface: Record<string, string[]> = {};
  for (const [where, names] of groups) if (names.length > 0) surface[where] = [...new Set([...(surface[where] ?? []), ...names])];
  return surface;
}

function flagsOf({ options, commands }: Command, where: string): Group[] {
  return [
    [where, [...commands.map((command) => command.name()), ...options.flatMap(({ short, long }) => [short ?? [], long ?? []].flat())]],
    ...options.map(({ long, argChoices = [] }): Group => [`${where} ${long}`, argChoices]),
    ...commands.flatMap((command) => flagsOf(command, `${where} ${command.name()}`)),
  ];
}

type Schemas = Readonly<Record<string, Schema>>;

interface Schema extends Partial<Record<'anyOf' | 'oneOf' | 'allOf' | 'items', Schema | Schema[]>> {
  readonly $ref?: string;
  readonly const?: string;
  readonly enum?: readonly string[];
  readonly properties?: Schemas;
  readonly definitions?: Schemas;
}

function keysOf(schema: Schema, path: string, definitions: Schemas): Group[] {
  const { $ref, properties = {}, anyOf = [], oneOf = [], allOf = [], items = [] } = schema;
  if ($ref !== undefined) {
    // Each definition is followed once on a path, because JSON values are recursive.
    const { [$ref.replace(/.*\//, '')]: definition = {}, ...others } = definitions;
    return keysOf(definition, path, others);
  }
  const kind = properties['kind']?.const;
  // The keys below these three are those of the top level.
  const parent = path.replace(/\.(defaults|entries|matrix)$/, '');
  return [
    [kind === undefined ? path : `${path} ${kind}`, [...Object.keys(properties), ...(schema.enum ?? [])]],
    ...Object.entries(properties).flatMap(([key, value]) => keysOf(value, `${parent}.${key}`, definitions)),
    ...[anyOf, oneOf, allOf, items].flat().flatMap((each) => keysOf(each, path, definitions)),
  ];
}
