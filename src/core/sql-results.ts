/** What the drivers of SQL databases share: the form of rows and numbers, and where a statement ends. */
import type { Json, JsonObject } from './json.ts';

/**
 * The rows of a result set as objects, with every column in its place. A repeated name gets a `_` in front, and so does a name that is a
 * number, like that of `select id, 1`, because an object would list it first.
 */
export function namedRows(columns: readonly string[], rows: readonly (readonly Json[])[]): JsonObject[] {
  const names = new Set<string>();
  for (const column of columns) {
    let name = columns.length > 1 && /^\d+$/.test(column) ? `_${column}` : column;
    while (names.has(name)) name = `_${name}`;
    names.add(name);
  }
  const inOrder = [...names];
  return rows.map((cells) => Object.fromEntries(inOrder.map((name, i) => [name, cells[i] ?? null])));
}

/** An integer or a decimal: a number if it is an integer that a number holds exactly, and otherwise its digits. */
export function exactNumber(digits: string): number | string {
  return /^-?\d+(?:\.0*)?$/.test(digits) && Number.isSafeInteger(Number(digits)) ? Number(digits) : digits;
}

/** Splits at the semicolons outside of `quoted` and `comment`, and drops the parts that have only comments. Neither pattern may have flags. */
export function splitStatements(text: string, quoted: RegExp, comment: RegExp): string[] {
  const statements: string[] = [];
  let start = 0;
  let isEmpty = true;
  for (const { 0: token, index, groups } of text.matchAll(sqlTokens(quoted, comment))) {
    if (token !== ';') {
      isEmpty &&= groups?.['comment'] !== undefined;
      continue;
    }
    if (!isEmpty) statements.push(text.slice(start, index));
    start = index + 1;
    isEmpty = true;
  }
  return isEmpty ? statements : [...statements, text.slice(start)];
}

/** Matches each token of a statement. The groups `comment` and `quoted` say what it is. */
export function sqlTokens(quoted: RegExp, comment: RegExp): RegExp {
  return new RegExp(`(?<quoted>${quoted.source})|(?<comment>${comment.source})|[\\w$]+|\\S`, 'g');
}
