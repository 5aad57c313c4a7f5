import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { addSystemCommands } from '../../../src/cli/commands/system/command.ts';
import { createProgram } from '../../../src/cli/program.ts';
import { packedFile } from '../../../src/run/index.ts';
import { stepsOf } from './support/pages.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const pages = [
  'README.md',
  'CHANGELOG.md',
  'bench/README.md',
  'findings/README.md',
  'nodes/README.md',
  'nodes/sharded-raft/README.md',
  'workloads/suites/README.md',
  'checkers/porcupine-wasm/README.md',
  ...['docs', 'docs/walkthroughs', 'docs/guides', 'docs/reference', 'docs/lessons'].flatMap((folder) =>
    readdirSync(join(root, folder)).flatMap((name) => (name.endsWith('.md') ? [`${folder}/${name}`] : [])),
  ),
];

describe.each(pages)('%s', (page) => {
  const text = readFileSync(join(root, page), 'utf8');

  it('contains only existing commands and options', () => {
    expect(commandsOf(text).flatMap(unknownIn)).toEqual([]);
  });

  it('has no command line with a remark that a shell would take for arguments', () => {
    expect(linesWithBareRemarks(text)).toEqual([]);
  });

  it('names no packed file of another version', () => {
    expect((text.match(/faultline-[\d.]+\.tgz/g) ?? []).filter((name) => name !== packedFile() && page !== 'CHANGELOG.md')).toEqual([]);
  });

  it('links only to existing files and headings', () => {
    expect(
      [...text.matchAll(/\]\((?!https?:)([^)\s]+)\)/g)].flatMap(([, target = '']) => (isValidLink(page, target) ? [] : [target])),
    ).toEqual([]);
  });
});

it('the check finds commands, and detects unknown ones', () => {
  expect(pages.flatMap((page) => commandsOf(readFileSync(join(root, page), 'utf8'))).length).toBeGreaterThan(30);
  expect(unknownIn('npx faultline run --bugs stale-read')).toEqual(['run --bugs']);
  expect(unknownIn('npx faultline walk')).toEqual(['walk']);
});

it('the check tells a bare remark from a comment', () => {
  const lines = ['    npm ci   install', 'npx faultline run  passes', '    npm ci   # install  it', '    npx faultline run'];
  expect(linesWithBareRemarks(lines.join('\n'))).toEqual(lines.slice(0, 2));
});

it('the index lists every walkthrough, guide and reference page', () => {
  const index = readFileSync(join(root, 'docs/README.md'), 'utf8');
  const listed = pages.filter((page) => /^docs\/(walkthroughs|guides|reference)\//.test(page));
  expect(listed.filter((page) => !index.includes(`(${page.slice('docs/'.length)})`))).toEqual([]);
});

it('the page on containers has the flags of the dev container', () => {
  const { runArgs } = JSON.parse(readFileSync(join(root, '.devcontainer/devcontainer.json'), 'utf8')) as { runArgs: string[] };
  expect(readFileSync(join(root, 'docs/guides/container.md'), 'utf8')).toContain(`docker run --rm -it ${runArgs.join(' ')} -v`);
});

it('the page on client programs shows the examples as they are', () => {
  const files = stepsOf(readFileSync(join(root, 'docs/guides/program-client.md'), 'utf8')).filter((step) => step.kind !== 'command');
  expect(files).toHaveLength(1);
  for (const { path, text } of files) expect(text).toBe(readFileSync(join(root, 'docs/examples/program-client', path), 'utf8'));
});

/** A remark is what follows a command after two or more blanks. */
function linesWithBareRemarks(text: string): string[] {
  return (
    text.match(/^(?: {4}|\$ )?(?:npx|npm|faultline|node|cp|cd|curl|sudo|docker|podman|[A-Z_]+=\S+) [^#\n]*[^#\s] {2,}[^#\s].*$/gm) ?? []
  );
}

/** All commands with their options. */
const program = await createProgram((await createProgram([])).commands.map((command) => command.name()));
await addSystemCommands(program, '');

/** Commands on separate lines and within sentences. Text after two blanks explains a command, and is left out. */
function commandsOf(text: string): string[] {
  const own = [...text.matchAll(/^(?: {4}|\$ )?(npx faultline \S.*)$/gm)].map(([, line = '']) => line.split(/ {2,}/)[0] ?? '');
  const inside = [...text.matchAll(/`(npx faultline [^`]+)`/g)].map(([, command = '']) => command);
  return [...own, ...inside];
}

function unknownIn(line: string): string[] {
  const [, , name = '', ...words] = line.split(' ');
  // The path of a module stands before its own commands.
  if (name.startsWith('-') || name.startsWith('./')) return [];
  const command = program.commands.find((each) => each.name() === name);
  if (command === undefined) return [name];
  const known = new Set([
    '--help',
    ...[command, ...command.commands].flatMap(({ options }) => options.flatMap(({ long, short }) => [long, short])),
  ]);
  return words.flatMap((word) => (word.startsWith('--') && !known.has(word.split('=')[0] ?? '') ? [`${name} ${word}`] : []));
}

function isValidLink(page: string, target: string): boolean {
  const [path = '', heading] = target.split('#');
  const file = path === '' ? join(root, page) : join(root, dirname(page), path);
  if (!existsSync(file)) return false;
  return heading === undefined || headingsOf(readFileSync(file, 'utf8')).includes(heading);
}

/** The anchors of the headings: in lower case, with dashes instead of blanks. */
function headingsOf(text: string): string[] {
  return [...text.matchAll(/^#+ (.+)$/gm)].map(([, title = '']) =>
    title
      .toLowerCase()
      .replace(/[^\p{Letter}\p{Number} -]/gu, '')
      .replaceAll(' ', '-'),
  );
}
