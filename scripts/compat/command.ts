/** A command that a release's tests have run, in a form that can run again in another folder and on another build. */

/** The built programs, relative to a checkout. */
export const programs = {
  faultline: 'dist/src/cli/main.js',
  'porcupine-wasm': 'checkers/porcupine-wasm/dist/cli/main.js',
} as const;

export type ProgramName = keyof typeof programs;

/** Each text in it, and in its files, has placeholders instead of the `Places` of the recording. */
export interface Command {
  /** The test, as `FILE > NAME`, or the page of the manual. */
  readonly source: string;
  readonly program: ProgramName;
  readonly args: readonly string[];
  readonly cwd: string;
  /** The variables that the test has added or changed. */
  readonly env: Readonly<Record<string, string>>;
  readonly inputs: readonly Input[];
  /** Present if a test that runs as root has chosen another user. */
  readonly user?: { readonly uid: number; readonly gid: number };
}

/** `path` is relative to the temporary folder. A file's content is stored under its `hash`, because many commands share it. */
export type Input =
  | { readonly kind: 'folder'; readonly path: string }
  | { readonly kind: 'link'; readonly path: string; readonly target: string }
  | { readonly kind: 'file'; readonly path: string; readonly hash: string; readonly mode: number };

export interface Result {
  /** `none` if the command did not end in time, or a signal ended it. */
  readonly exitCode: number | 'none';
  /** The fields of the JSON that the command has printed or written, like `verdict.json: faults[].kind`. */
  readonly fields: readonly string[];
}

export interface RecordedCommand {
  readonly command: Command;
  /** The result on the release. */
  readonly result: Result;
  readonly durationMs: number;
}

export interface Recording {
  /** The newest edition of the release. */
  readonly edition: number;
  readonly commands: readonly RecordedCommand[];
  contentOf(hash: string): Buffer;
}

/** What differs between two machines, or between two runs of a command. */
export interface Places {
  /** The temporary folder, in which the tests make theirs. */
  readonly tmp: string;
  /** The release's files, like its examples and the fixtures of its tests. */
  readonly tree: string;
  /** The value of PATH. */
  readonly path: string;
  /** The `node` program. */
  readonly node: string;
}

const placeNames = ['tmp', 'tree', 'path', 'node'] as const;

/** `package` is the checkout of the build under test, to which the `node_modules` of a test's project link. */
export function placeholder(name: keyof Places | 'package'): string {
  return `@compat-${name}@`;
}

export function withPlaceholders(text: string, places: Places): string {
  return placeNames.reduce((changed, name) => changed.replaceAll(places[name], placeholder(name)), text);
}

export function withPlaces(text: string, places: Places): string {
  return placeNames.reduce((changed, name) => changed.replaceAll(placeholder(name), () => places[name]), text);
}

export function testFileOf({ source }: Command): string {
  return source.replace(/ > .*/s, '');
}

/** The command as a user would type it in its folder. */
export function commandLine({ program, args, cwd }: Command): string {
  const words = args.map((arg) => arg.replaceAll(`${cwd}/`, '').replaceAll(`${placeholder('tree')}/`, ''));
  return [program, ...words.map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : JSON.stringify(word)))].join(' ');
}
