/** JSON with exact integers. `JSON.parse` rounds integers beyond 2^53, and Node 20 does not show a reviver their digits. */

/** An integer as a value of a history: a number if that is exact, otherwise the text of a BigInt literal, `"4611686018427387905n"`. */
export function exactInteger(digits: string): number | string {
  const number = Number(digits);
  return Number.isSafeInteger(number) ? number : `${digits}n`;
}

/** `JSON.parse` with `exactInteger` for integers. Throws SyntaxError. */
export function parseExactJson(text: string): unknown {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  return parseQuotingNumbers(text, (number) => (isUnsafeInteger(number) ? `${number}n` : undefined));
}

/** Whether the text is a JSON integer that `JSON.parse` may round. */
export function isUnsafeInteger(number: string): boolean {
  return number.length > 15 && /^-?[1-9]\d*$/.test(number) && !Number.isSafeInteger(Number(number));
}

/**
 * `JSON.parse`, but a number becomes the string that `quote` returns for its text, if any. Throws SyntaxError. The syntax is checked
 * after quoting, so such a number is also accepted as a key.
 */
export function parseQuotingNumbers(text: string, quote: (number: string) => string | undefined): unknown {
  const token = /"|-?\d[\d.eE+-]*/g;
  let quoted = '';
  let from = 0;
  for (let found = token.exec(text); found !== null; found = token.exec(text)) {
    if (found[0] === '"') token.lastIndex = endOfString(text, found.index) ?? text.length;
    else {
      const string = quote(found[0]);
      if (string === undefined) continue;
      quoted += text.slice(from, found.index) + JSON.stringify(string);
      from = token.lastIndex;
    }
  }
  try {
    return JSON.parse(quoted + text.slice(from));
  } catch {
    // Throws the same error, with its position in the original text.
    return JSON.parse(text);
  }
}

/** The offset after the JSON or EDN string whose quote is at `start`. A regular expression would overflow its stack on a long string. */
export function endOfString(text: string, start: number): number | undefined {
  for (let quote = text.indexOf('"', start + 1); quote !== -1; quote = text.indexOf('"', quote + 1)) {
    let backslashes = 0;
    while (text[quote - 1 - backslashes] === '\\') backslashes += 1;
    if (backslashes % 2 === 0) return quote + 1;
  }
  return undefined;
}
