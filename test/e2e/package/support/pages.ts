/**
 * Reads a page of the manual as the steps that its reader takes. The first line of a fenced block says what the block is:
 *
 *     js title="api.mjs"      a file to save, in any language
 *     diff title="api.mjs"    one change to that file
 *     sh                      a command
 *     text                    directly after a command: what it prints. A last line `...` stands for further paragraphs
 *     text real               the same for real processes, whose output differs from run to run
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export interface FileStep {
  readonly kind: 'file' | 'change';
  readonly path: string;
  readonly text: string;
}

export interface CommandStep {
  readonly kind: 'command';
  readonly command: string;
  /** `offset` is where the text begins in the page. */
  readonly shown?: { readonly text: string; readonly offset: number; readonly isReal: boolean };
}

export function stepsOf(page: string): (FileStep | CommandStep)[] {
  const blocks = [...page.matchAll(/^```(.+)\n([\s\S]*?)^```$/gm)];
  return blocks.flatMap((block, i): (FileStep | CommandStep)[] => {
    const [whole, info = '', text = ''] = block;
    const path = / title="(.+)"/.exec(info)?.[1];
    if (path !== undefined) return [{ kind: info.startsWith('diff') ? 'change' : 'file', path, text }];
    if (info !== 'sh') return [];
    const step = { kind: 'command', command: text.trim() } as const;
    const next = blocks[i + 1];
    if (next?.[1]?.startsWith('text') !== true || page.slice(block.index + whole.length, next.index).trim() !== '') return [step];
    return [{ ...step, shown: { text: next[2] ?? '', offset: page.indexOf('\n', next.index) + 1, isReal: next[1] === 'text real' } }];
  });
}

/** Throws unless a change fits exactly one place of its file. */
export function save(folder: string, { kind, path, text }: FileStep): void {
  const file = join(folder, path);
  mkdirSync(dirname(file), { recursive: true });
  if (kind === 'file') return writeFileSync(file, text);
  const before = text.replace(/^\+.*\n|^[- ]/gm, '');
  const parts = readFileSync(file, 'utf8').split(before);
  if (parts.length !== 2) throw new Error(`Expected these lines once in ${path}, found them ${parts.length - 1} times:\n${before}`);
  writeFileSync(file, parts.join(text.replace(/^-.*\n|^[+ ]/gm, '')));
}

/** A page may show `...` in place of the lines of scenarios above a verdict. */
const SCENARIO_LIST = /^(?:[✓✗-] .*\n)+/;

/** As much of the output as the page shows. */
export function excerpt(output: string, shown: string): string {
  const [list = ''] = SCENARIO_LIST.exec(output) ?? [];
  if (list !== '' && !/^[✓✗-] /.test(shown)) return `...\n${excerpt(output.slice(list.length), shown)}`;
  const paragraphs = output.trim().split('\n\n');
  const count = shown.endsWith('\n...\n') ? shown.split('\n\n').length : paragraphs.length;
  return `${paragraphs.slice(0, count).join('\n\n')}\n${count < paragraphs.length ? '...\n' : ''}`;
}

/** Real times and the names of folders differ even between simulated runs. Numbers in names, such as `n3`, stay. */
export function withoutNumbers(text: string): string {
  return text.replace(/\d{8}T[\d.]+Z/g, 'TIME').replace(/(?:\b\d+ (?:h|min) )*\b\d+(?:[,.]\d+)*(?: (?:ms|s|min)\b)?/g, 'N');
}
