/**
 * The usual JUnit schema, as read by Jenkins, GitLab and similar systems:
 *
 *     testsuites  name? tests? failures? errors? skipped? time?          = testsuite*
 *     testsuite   name tests failures errors [id skipped time timestamp hostname package] = properties? testcase* system-out? system-err?
 *     testcase    name classname [time]                                  = properties? (skipped | error | failure)? system-out? system-err?
 *     properties                                                         = property+
 *     property    name value
 *     failure, error  [message] type                                     = text
 *     skipped     [message]
 *
 * Counts are whole numbers and must match the elements; times are decimals in seconds; a timestamp is ISO 8601 without a time zone.
 */

interface Rule {
  readonly required: readonly string[];
  readonly optional: readonly string[];
  /** Allowed children in this order; `*` any number, `?` at most one, `+` at least one. */
  readonly children: readonly `${string}${'*' | '?' | '+'}`[];
}

const counts = ['tests', 'failures', 'errors', 'skipped'];
const schema: Readonly<Record<string, Rule>> = {
  testsuites: { required: [], optional: ['name', ...counts, 'time'], children: ['testsuite*'] },
  testsuite: {
    required: ['name', 'tests', 'failures', 'errors'],
    optional: ['id', 'skipped', 'time', 'timestamp', 'hostname', 'package'],
    children: ['properties?', 'testcase*', 'system-out?', 'system-err?'],
  },
  testcase: {
    required: ['name', 'classname'],
    optional: ['time'],
    children: ['properties?', 'skipped|error|failure?', 'system-out?', 'system-err?'],
  },
  'system-out': { required: [], optional: [], children: [] },
  properties: { required: [], optional: [], children: ['property+'] },
  property: { required: ['name', 'value'], optional: [], children: [] },
  failure: { required: ['type'], optional: ['message'], children: [] },
  error: { required: ['type'], optional: ['message'], children: [] },
  skipped: { required: [], optional: ['message'], children: [] },
};

export interface JunitCase {
  readonly suite: string;
  readonly className: string;
  readonly name: string;
  readonly kind: 'passed' | 'failure' | 'error' | 'skipped';
  readonly message: string;
  readonly text: string;
  readonly properties: Readonly<Record<string, string>>;
}

/** Returns the test cases. Throws if the document does not match the schema. */
export function readJunit(document: string): JunitCase[] {
  const root = parseXml(document);
  if (root.name !== 'testsuites') throw new Error(`the root is ${root.name}`);
  validate(root);
  return root.children.flatMap((suite) => suite.children.filter(({ name }) => name === 'testcase').map((each) => caseOf(each, suite)));
}

function validate(element: XmlElement): void {
  const rule = schema[element.name];
  if (rule === undefined) throw new Error(`no element ${element.name} is known`);
  const names = Object.keys(element.attributes);
  for (const name of rule.required) if (!names.includes(name)) throw new Error(`${element.name} lacks ${name}`);
  const stranger = names.find((name) => !rule.required.includes(name) && !rule.optional.includes(name));
  if (stranger !== undefined) throw new Error(`${element.name} has ${stranger}`);
  for (const [name, value] of Object.entries(element.attributes)) validateAttribute(element.name, name, value);
  const order = new RegExp(`^${rule.children.map((child) => `(?:(?:${child.slice(0, -1)}) )${child.slice(-1)}`).join('')}$`);
  const children = element.children.map(({ name }) => `${name} `).join('');
  if (!order.test(children)) throw new Error(`${element.name} holds ${children}`);
  if (element.children.length > 0 && element.text.trim() !== '') throw new Error(`${element.name} has text between its elements`);
  if (names.includes('tests')) validateCounts(element);
  for (const child of element.children) validate(child);
}

function validateAttribute(element: string, name: string, value: string): void {
  const pattern =
    counts.includes(name) || name === 'id'
      ? /^\d+$/
      : name === 'time'
        ? /^\d+\.\d+$/
        : name === 'timestamp'
          ? /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d$/
          : /^/;
  if (!pattern.test(value)) throw new Error(`${element} ${name}="${value}"`);
}

function validateCounts(element: XmlElement): void {
  const within = element.name === 'testsuites' ? element.children.flatMap(({ children }) => children) : element.children;
  const cases = within.filter(({ name }) => name === 'testcase');
  const of = (kind: string) => cases.filter(({ children }) => children.some(({ name }) => name === kind)).length;
  const counted = { tests: cases.length, failures: of('failure'), errors: of('error'), skipped: of('skipped') };
  for (const [name, count] of Object.entries(counted))
    if (element.attributes[name] !== String(count))
      throw new Error(`${element.name} ${name}="${element.attributes[name]}", counted ${count}`);
}

function caseOf(element: XmlElement, suite: XmlElement): JunitCase {
  const outcome = element.children.find(({ name }) => ['failure', 'error', 'skipped'].includes(name));
  const properties = element.children.find(({ name }) => name === 'properties')?.children ?? [];
  return {
    suite: suite.attributes['name'] ?? '',
    className: element.attributes['classname'] ?? '',
    name: element.attributes['name'] ?? '',
    kind: (outcome?.name ?? 'passed') as JunitCase['kind'],
    message: outcome?.attributes['message'] ?? '',
    text: outcome?.text ?? '',
    properties: Object.fromEntries(properties.map(({ attributes }) => [attributes['name'] ?? '', attributes['value'] ?? ''])),
  };
}

/**
 * An element as parsed by `parseXml`, a strict parser for the part of XML 1.0 that we write: it throws if the document is not well-formed.
 */
interface XmlElement {
  readonly name: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly children: readonly XmlElement[];
  readonly text: string;
}

const entities: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', '#10': '\n' };
/** XML 1.0, production 2. */
const illegal = /[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/u;

function parseXml(document: string): XmlElement {
  const found = illegal.exec(document);
  if (found !== null) throw new Error(`a character that XML cannot hold, at ${found.index}: ${JSON.stringify(found[0])}`);
  const declaration = '<?xml version="1.0" encoding="UTF-8"?>\n';
  if (!document.startsWith(declaration)) throw new Error('no declaration');
  const reader = { text: document, at: declaration.length };
  const root = parseElement(reader);
  if (reader.text.slice(reader.at).trim() !== '')
    throw new Error(`something behind the root: ${reader.text.slice(reader.at, reader.at + 40)}`);
  return root;
}

interface Reader {
  readonly text: string;
  at: number;
}

function take(reader: Reader, pattern: RegExp): RegExpExecArray | undefined {
  const sticky = new RegExp(pattern.source, 'y');
  sticky.lastIndex = reader.at;
  const match = sticky.exec(reader.text);
  if (match !== null) reader.at += match[0].length;
  return match ?? undefined;
}

function parseElement(reader: Reader): XmlElement {
  const opening = take(reader, /\s*<([a-z-]+)/);
  if (opening === undefined) throw new Error(`expected an element at ${reader.at}: ${reader.text.slice(reader.at, reader.at + 40)}`);
  const name = opening[1] ?? '';
  const attributes: Record<string, string> = {};
  for (let match = take(reader, /\s+([a-z-]+)="([^"<]*)"/); match !== undefined; match = take(reader, /\s+([a-z-]+)="([^"<]*)"/)) {
    const [, key = '', value = ''] = match;
    if (Object.hasOwn(attributes, key)) throw new Error(`${name}: ${key} twice`);
    attributes[key] = resolveEntities(value);
  }
  if (take(reader, /\/>/) !== undefined) return { name, attributes, children: [], text: '' };
  if (take(reader, />/) === undefined) throw new Error(`${name}: the tag does not end: ${reader.text.slice(reader.at, reader.at + 40)}`);
  const children: XmlElement[] = [];
  let text = '';
  for (;;) {
    const [chunk = ''] = take(reader, /[^<]*/) ?? [];
    if (chunk.includes(']]>')) throw new Error(`${name}: ]]> in its text`);
    text += resolveEntities(chunk);
    const closing = take(reader, /<\/([a-z-]+)>/);
    if (closing === undefined) {
      children.push(parseElement(reader));
      continue;
    }
    if (closing[1] !== name) throw new Error(`${name} ends as ${closing[1]}`);
    return { name, attributes, children, text };
  }
}

function resolveEntities(text: string): string {
  return text.replace(/&([^;]*;?)/g, (whole, entity: string) => {
    const character = entities[entity.replace(/;$/, '')];
    if (character === undefined || !entity.endsWith(';')) throw new Error(`no entity: ${whole.slice(0, 20)}`);
    return character;
  });
}
