import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { addSystemCommands } from '../../cli/commands/system/command.ts';
import { createProgram } from '../../cli/program.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const pages = [
  'README.md',
  ...['docs', 'docs/walkthroughs', 'docs/guides', 'docs/reference', 'docs/lessons'].flatMap((folder) =>
    readdirSync(join(root, folder)).flatMap((name) => (name.endsWith('.md') ? [`${folder}/${name}`] : [])),
  ),
];

describe.each(pages)('%s', (page) => {
  const text = readFileSync(join(root, page), 'utf8');

  it('contains only existing commands and options', () => {
    expect(commandsOf(text).flatMap(unknownIn)).toEqual([]);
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
