/**
 * Compiles the code that a release shows or tests against the types of two builds. Excerpts and JavaScript have errors on both, so only
 * an error at a place where the release has none is a difference.
 */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { type Recording, testFileOf } from './command.ts';
import { filesOf, pagesOf, type TextFile } from './manual.ts';
import { CompatError, repository } from './release.ts';
import { inTemporaryFolder } from './replay.ts';

export interface NewTypeError {
  readonly kind: 'type';
  /** The file, or the page with the line at which its block begins. */
  readonly example: string;
  readonly line: number;
  readonly message: string;
}

const importsPackage = /^import [^;]*from ['"](faultline|porcupine-wasm)['"/]/m;
const moduleName = /(?<!\.d)\.m?[jt]s$/;

/** The compiler checks no types while any file has an error of syntax. This file shows that it has checked them. */
const control: TextFile = { path: 'control.mts', text: "export const wrong: number = '';\n" };

/** The blocks of the manual, the files of the release, and the modules that its tests have written. */
export function typedExamplesOf(checkout: string, recording: Recording): TextFile[] {
  const all = [...pagesOf(checkout).flatMap(blocksOf), ...filesOf(checkout, moduleName), ...recordedModules(recording)];
  const byText = new Map(all.toReversed().map((file) => [file.text, file]));
  return [...byText.values()].filter(({ text }) => importsPackage.test(text));
}

function blocksOf({ path, text }: TextFile): TextFile[] {
  return [...text.matchAll(/^```([jt]s)\b.*\n([\s\S]*?)^```$/gm)].map((block) => {
    const line = text.slice(0, block.index).split('\n').length;
    return { path: `${path}.line-${line}.m${block[1]}`, text: block[2] ?? '' };
  });
}

function recordedModules({ commands, contentOf }: Recording): TextFile[] {
  return commands.flatMap(({ command }) =>
    command.inputs.flatMap((input) => {
      if (input.kind !== 'file' || !moduleName.test(input.path)) return [];
      const name = `${input.hash.slice(0, 8)}-${input.path.split('/').at(-1)}`;
      return [{ path: `${testFileOf(command)}.inputs/${name}`, text: contentOf(input.hash).toString() }];
    }),
  );
}

/** `release` and `next` are built checkouts. */
export async function compareTypes(examples: readonly TextFile[], release: string, next: string): Promise<NewTypeError[]> {
  let parsed = examples;
  let before = await typeErrors(parsed, release);
  if (!hasCheckedTypes(before)) {
    parsed = examples.filter(({ path }) => !before.some(({ example }) => example === path));
    before = await typeErrors(parsed, release);
  }
  const after = await typeErrors(parsed, next);
  if (!hasCheckedTypes(before) || !hasCheckedTypes(after)) throw new CompatError('The compiler did not check the types of the examples');
  return after.filter(({ example, line }) => !before.some((error) => error.example === example && error.line === line));
}

function hasCheckedTypes(errors: readonly NewTypeError[]): boolean {
  return errors.some(({ example }) => example === control.path);
}

function typeErrors(examples: readonly TextFile[], checkout: string): Promise<NewTypeError[]> {
  return inTemporaryFolder(async (project) => {
    const files = [...examples, control];
    for (const { path, text } of files) {
      mkdirSync(dirname(join(project, path)), { recursive: true });
      writeFileSync(join(project, path), text);
    }
    mkdirSync(join(project, 'node_modules'));
    symlinkSync(checkout, join(project, 'node_modules/faultline'));
    symlinkSync(join(checkout, 'checkers/porcupine-wasm'), join(project, 'node_modules/porcupine-wasm'));
    const compilerOptions = {
      module: 'nodenext',
      strict: true,
      noEmit: true,
      checkJs: true,
      skipLibCheck: true,
      types: ['node'],
      typeRoots: [join(repository, 'node_modules/@types')],
    };
    writeFileSync(join(project, 'package.json'), JSON.stringify({ type: 'module' }));
    writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: files.map(({ path }) => path) }));
    const { stdout } = await execa(join(repository, 'node_modules/.bin/tsc'), ['--pretty', 'false'], { cwd: project, reject: false });
    return [...stdout.matchAll(/^(\S.*)\((\d+),\d+\): error (.*)$/gm)].map(([, example = '', line, message = '']) => ({
      kind: 'type',
      example,
      line: Number(line),
      message,
    }));
  });
}
