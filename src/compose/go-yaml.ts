/** YAML as Compose's library for Go reads it. Where the two libraries disagree and ours cannot follow, the text is refused. */
import { type Document, type ScalarTag, visit, YAMLParseError } from 'yaml';
import type { YamlDialect } from '../suite/index.ts';

const ALIASES_MAX = 10_000;

/** Go has numbers of its own, such as 0777 and 1_000. A date, or a number that Go prints in another way, becomes NaN, which fields refuse. */
const goScalars: ScalarTag[] = [
  {
    tag: 'tag:yaml.org,2002:timestamp',
    default: true,
    test: /^<<$|^\d{4}-\d\d?-\d\d?(?:(?:[Tt]| +)\d\d?:\d\d?:\d\d?(?:[.,]\d+)?(?:Z|[-+]\d\d:\d\d)?)?$/,
    resolve: () => Number.NaN,
  },
  { tag: 'tag:yaml.org,2002:float', default: true, test: /^[-+.\d][-+.\w]*$/, resolve: goNumber },
];

export const goYaml: YamlDialect = {
  schema: 'core',
  customTags: (tags) => [...goScalars, ...tags.filter((tag) => typeof tag === 'string' || !/:(?:int|float)$/.test(tag.tag))],
  merge: true,
  stringKeys: true,
  resolveKnownTags: false,
  maxAliasCount: ALIASES_MAX,
  adjust,
};

function goNumber(text: string): number | string {
  const [, sign, digits = ''] = /^([-+]?)(.*)$/.exec(text.replaceAll('_', '')) ?? [];
  const isWhole = /^(?:0x[\da-f]+|0o?[0-7]+|0b[01]+|0|[1-9]\d*)$/i.test(digits);
  if (!isWhole && !/^(?:\.\d+|\d+\.?\d*)(?:e[-+]?\d+)?$/i.test(digits))
    return /^(?:\.inf|\.nan|0[bo][-+]\d+)$/i.test(digits) ? Number.NaN : text;
  const size = Number(isWhole ? digits.replace(/^0(?=\d)/, '0o') : digits);
  if (size === Number.POSITIVE_INFINITY && !isWhole) return text;
  if (isWhole && !Number.isSafeInteger(size)) return /^[1-9]\d*$/.test(text) && BigInt(text) < 2n ** 64n ? text : Number.NaN;
  const isPlain = size === 0 ? sign !== '-' : isWhole || (size >= 1e-4 && size < 1e6);
  return isPlain && !/^\..*_/.test(text) ? (sign === '-' ? -size : size) : Number.NaN;
}

function adjust(document: Document, text: string): void {
  const refuse = (offset: number, what: string): void =>
    void document.errors.push(new YAMLParseError([offset, offset], 'UNEXPECTED_TOKEN', what));
  // Fields ask for the tags `!reset` and `!override`, which the YAML library would take for mistakes.
  document.warnings = document.warnings.filter(
    ({ code, pos }) => code !== 'TAG_RESOLVE_FAILED' || !/^!(?:reset|override)$/.test(text.slice(...pos)),
  );
  const separator = text.search(/[\u0085\u2028\u2029]/);
  if (separator >= 0) refuse(separator, 'an invisible line separator; remove it');
  const lastLine = text.slice(text.lastIndexOf('\n') + 1);
  visit(document, {
    Scalar(_, node) {
      const [start = 0, end = 0] = node.range ?? [];
      const source = text.slice(start, end);
      if (node.type === 'QUOTE_DOUBLE' && /\\\r?\n[ \t]*\r?\n/.test(source)) refuse(start, 'an empty line after a backslash; remove it');
      // A block that ends the file has a final line end only if the file has one.
      const indent = node.type?.startsWith('BLOCK') && end === text.length ? /\n( *)[^ \r\n]/.exec(source)?.[1] : undefined;
      if (indent !== undefined && (lastLine.trim() !== '' || lastLine.length > indent.length))
        node.value = String(node.value).replace(/\n$/, '');
    },
  });
}
