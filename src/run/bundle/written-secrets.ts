/**
 * Finds secrets in a text by what stands before them, as in `password: x` or `postgres://user:x@host`.
 * A run masks only the secrets of its environment, and keeps what a description spells out.
 */

/** Unlike `***`, this word is a valid value in YAML, URLs and shells, so a masked description still runs. */
export const REDACTED = 'REDACTED';

/** A plain `key` is no such name, because workloads have keys. */
const name =
  '(?:pass(?:word|wd|phrase)|[_-](?:pass|pwd?)|requirepass|secret|token|credentials?|authorization|cookie|(?:api|access|secret|private|license|signing|encryption|master)[_-]?key)';
const secretName = new RegExp(`${name}$`, 'i');
const variableName = /[A-Z\d]_(?:KEY|AUTH|PIN)$/;

/** Each pattern has two groups: what announces a secret, and the secret with its quotes. */
const quoted = String.raw`"(?:[^"\\\n]|\\.)+"|'[^'\n]+'|\x60[^\x60\n]+\x60`;
const word = String.raw`[^\s"'\x60\\,;&{}()[\]=>|][^\s"'\x60\\,;&{}()[\]]*(?![^\s"'\x60\\,;&})\]])`;
const generated = String.raw`(?=[\w+/=-]{0,40}\d)(?=\d*[a-zA-Z])[\w+/=-]{12,}`;
const everywhere: readonly RegExp[] = [
  /(-----BEGIN [A-Z ]*PRIVATE KEY-----\s*)([^-]*[^-\s])/g,
  /(:\/\/[^\s:/@]*:)([^\s/"']+)(?=@)/g,
  /(\b(?:Bearer|Basic) )(?![a-z]+\b(?![.~+/=-]\w))([\w.~+/=-]{8,})/g,
  new RegExp(String.raw`(--[\w-]{0,40}${name}(?: +|["']?, *))(?!["']?-)(${quoted}|${word})`, 'gi'),
  /((?:password|identified by) )('[\w!#%*+-][^'\s]*')/gi,
  new RegExp(`((?:requirepass|masterauth) )(${word})`, 'g'),
  ...afterName(String.raw`["'\]]{0,2} *(?:[:=]|\?\?|\|\|) *`, quoted),
  ...afterName('(?:=|:-)', word),
  // Such a word inside a variable's name, and the user of a URL, may be harmless. They count if the value looks generated.
  new RegExp(String.raw`((?:PASSWORD|SECRET|TOKEN|KEY)[A-Z\d_]{0,40}["']? *[:=] *["']?)(${generated}(?:,${generated})*)`, 'g'),
  new RegExp(`(://)(${generated})(?=@)`, 'g'),
];
/** In code, a value without quotes is an expression. */
const outsideCode: readonly RegExp[] = [
  ...afterName(String.raw`["']?(?:: +(?:&\w+ +)?| += +|: *[|>]-?\s+)`, String.raw`[^\s"'{[|>&*](?:(?:[^\r\n,}]|,(?=\S))*[^\s,}])?`),
];

function afterName(separator: string, value: string): RegExp[] {
  return [new RegExp(`(${name}${separator})(${value})`, 'gi'), new RegExp(`([A-Z\\d]_(?:KEY|AUTH|PIN)${separator})(${value})`, 'g')];
}

/** Switches, references to a value elsewhere, paths, the scheme before a token, and what is masked already. */
const noSecret =
  /^(?:true|false|null|none|yes|no|\*\*\*|\$[A-Z_]+|\w+ (?:REDACTED)?)$|\$\{|\{[\w.-]+\}?$|^(?:\$\.|\.{1,2}\/|process\.env|REDACTED)/;

export function isSecretName(text: string): boolean {
  return secretName.test(text) || variableName.test(text);
}

/** The text without its secrets, each of which is passed to `found`. */
export function maskWritten(text: string, isCode: boolean, found?: (secret: string) => void): string {
  const mask = (whole: string, before: string, value: string): string => {
    const [quote = ''] = /^["'`]/.exec(value) ?? [];
    const secret = quote === '' ? value.replace(/\s+#.*/, '') : value.slice(1, -1);
    // A fencing token is evidence.
    const isCounter = /token/i.test(before) && /^\d{1,7}\b/.test(secret);
    if (isCounter || noSecret.test(secret)) return whole;
    found?.(secret);
    return `${before}${quote}${REDACTED}${quote}`;
  };
  const patterns = isCode ? everywhere : [...everywhere, ...outsideCode];
  return patterns.reduce((masked, pattern) => masked.replace(pattern, mask), text);
}
