/** The forms in which a known value is looked for. */

/** Shorter parts of base64 occur in ordinary words and hashes. */
const ALIGNED_CHARS_MIN = 8;

/** Shorter values are not masked: they occur in too many numbers and words. */
export const MASKED_CHARS_MIN = 4;

/** The parts of a variable's value to hide: the whole value, and each of its lines. */
export function secretsOf(value: string): string[] {
  return [...new Set([value, ...value.split(/\r?\n/)])].filter(({ length }) => length >= MASKED_CHARS_MIN);
}

/**
 * The forms in which a value may appear by accident: unchanged; escaped as in JSON (also with the additional escapes of Go, PHP and
 * Python); percent-encoded in part or whole, also as in HTML forms; in hexadecimal digits; and in base64, alone or anywhere in a longer
 * text (`user:TOKEN`).
 */
export function secretForms(value: string): string[] {
  const bytes = Buffer.from(value);
  const hex = bytes.toString('hex');
  return [value, ...jsonForms(value), ...urlForms(value), hex, hex.toUpperCase(), ...base64Forms(bytes)];
}

function jsonForms(value: string): string[] {
  const plain = JSON.stringify(value).slice(1, -1);
  const escaped = (characters: RegExp): string => plain.replace(characters, unicodeEscape);
  // In this order: plain JSON, PHP, Go, Python.
  return [plain, plain.replaceAll('/', '\\/'), escaped(/[<>&]/g), escaped(/[\u0080-\uffff]/g)];
}

function unicodeEscape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

function urlForms(given: string): string[] {
  // Half of a surrogate pair cannot be percent-encoded, so it is replaced first.
  const value = Buffer.from(given).toString();
  const component = encodeURIComponent(value);
  const strict = component.replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`);
  const form = strict.replaceAll('%20', '+');
  const upper = [encodeURI(value), component, strict, form];
  return [...upper, ...upper.map((text) => text.replace(/%[0-9A-F]{2}/g, (code) => code.toLowerCase()))];
}

function base64Forms(bytes: Buffer): string[] {
  const whole = [bytes.toString('base64'), bytes.toString('base64').replace(/=+$/, '')];
  const aligned = [0, 1, 2].map((before) => alignedBase64(bytes, before)).filter(({ length }) => length >= ALIGNED_CHARS_MIN);
  return [...whole, ...aligned].flatMap((text) => [text, text.replaceAll('+', '-').replaceAll('/', '_')]);
}

/** The base64 characters that depend on these bytes only, in any text with `before` bytes (modulo 3) in front of them. */
function alignedBase64(bytes: Buffer, before: number): string {
  const text = Buffer.concat([Buffer.alloc(before), bytes]).toString('base64');
  return text.slice(Math.ceil((before * 8) / 6), Math.floor(((before + bytes.length) * 8) / 6));
}
