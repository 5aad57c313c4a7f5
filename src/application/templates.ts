/** Placeholders like `{db.url}`, and the words of a command line. A value is filled in after the words are split, so it is never parsed. */
import { resolve } from 'node:path';
import { type Driver, isJsonObject, type Json, type ProgramCommand, sqlTokens } from '../core/index.ts';
import type { CallValues, Words } from '../system/index.ts';

/** `{{name}}` stands for the text `{name}`. `${NAME}` is left to a shell. */
const placeholder = /\{(\{[A-Za-z][\w.-]*\})\}|(?<!\$)\{([A-Za-z][\w.-]*)\}/g;
const standardSql = { quoted: /'[^']*'|"[^"]*"/, comment: /--.*|\/\*[\s\S]*?\*\// };

/** The placeholders in all texts of a value. */
export function namesIn(value: unknown): string[] {
  if (typeof value === 'string') return [...value.matchAll(placeholder)].flatMap(([, , name]) => name ?? []);
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(namesIn) : [];
}

export function fill(text: string, values: CallValues, encode: (value: string) => string = String): string {
  return text.replace(
    placeholder,
    (_all, literal: string | undefined, name: string) => literal ?? encode(String(valueNamed(name, values))),
  );
}

/** The template whose value is this text. */
export function literally(text: string): string {
  return withPlaceholders(text, () => false);
}

/** The template of a text in which only some names in braces are placeholders. */
export function withPlaceholders(text: string, isPlaceholder: (name: string) => boolean): string {
  return text.replace(/(?<!\$)\{([A-Za-z][\w.-]*)\}/g, (all, name: string) => (isPlaceholder(name) ? all : `{${all}}`));
}

/** A text that is only a placeholder becomes the value itself, so that a number stays one. */
export function fillJson(value: Json, values: CallValues): Json {
  if (Array.isArray(value)) return value.map((item: Json) => fillJson(item, values));
  if (isJsonObject(value)) return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, fillJson(item, values)]));
  if (typeof value !== 'string') return value;
  const [name] = namesIn(value);
  return name !== undefined && value === `{${name}}` ? valueNamed(name, values) : fill(value, values);
}

/** The text between the placeholders of a statement, and their values. */
export function parametersOf(statement: string, values: CallValues): { words: string[]; values: Json[] } {
  const words = fill(statement, values, () => '\0').split('\0');
  return { words, values: namesIn(statement).map((name) => valueNamed(name, values)) };
}

/** The template of a statement in whose comments a name in braces is only text. */
export function withLiteralComments(statement: string, { quoted, comment }: Driver['syntax'] = standardSql): string {
  return statement.replace(sqlTokens(quoted, comment), (token, ...rest) => {
    const groups: Record<string, string | undefined> = rest.at(-1);
    return groups['comment'] === undefined ? token : literally(token);
  });
}

/** The placeholders of a statement that stand in quotes, where a server sees no parameter. MySQL's executable comments may have some. */
export function quotedNamesIn(statement: string, { quoted, comment }: Driver['syntax'] = standardSql): string[] {
  const texts = [...statement.matchAll(sqlTokens(quoted, comment))].flatMap(({ groups }) => groups?.['quoted'] ?? []);
  return namesIn(texts.filter((text) => !text.startsWith('/*')));
}

function valueNamed(name: string, values: CallValues): CallValues[string] {
  const value = Object.hasOwn(values, name) ? values[name] : undefined;
  if (value === undefined) throw new Error(`expected one of the placeholders ${Object.keys(values).join(', ')}, got {${name}}`);
  return value;
}

/** The program and arguments of a command line, with its placeholders filled in. Without `cwd`, the program is in a container. */
export function fillCommand(command: Words, values: CallValues, cwd?: string): ProgramCommand {
  const [file = '', ...args] = splitCommandWords(command).map((word) => fill(word, values));
  return cwd === undefined ? { file, args } : { file: file.includes('/') ? resolve(cwd, file) : file, args, cwd };
}

const quoted = /'([^']*)'|"((?:[^"\\]|\\.)*)"/gs;

/** Splits at spaces outside quotes. */
export function splitCommandWords(command: Words): string[] {
  if (typeof command !== 'string') return command.map(String);
  const words = command.match(/(?:'[^']*'|"(?:[^"\\]|\\.)*"|\S)+/gs) ?? [];
  return words.map((word) => word.replace(quoted, (_all, single?: string, double = '') => single ?? double.replace(/\\(["\\])/g, '$1')));
}

/** What a command line has that only a shell understands, or a quote that is not closed. */
export function shellSyntaxIn(command: Words, special: RegExp = /['"|&;<>`$]|^\s*\w+=/): string | undefined {
  return typeof command === 'string' ? special.exec(command.replace(quoted, '_'))?.[0].trim() : undefined;
}
