/** Reads a line of a node as a message `{ src, dest, body }`, or says what is wrong with it. */
import { isJsonObject, type Json, type JsonObject, messageOf, type StdioMistake } from '../../../src/core/index.ts';
import { parseExact } from './exact-json.ts';

export type Envelope = { readonly src: string; readonly dest: string; readonly body: JsonObject; readonly id?: Json };

const FORM = 'A message has the form {"src":"n1","dest":"c1","body":{"type":"..."}}.';
const LOG_ADVICE =
  'Standard output is only for messages. Write debug output to standard error: console.error(...) in JavaScript, print(..., file=sys.stderr) in Python, log.Printf(...) in Go, eprintln!(...) in Rust.';

/** `names`: the nodes and services, for the message about an unknown one. */
export function readEnvelope(line: string, isKnown: (name: string) => boolean, names: () => string): Envelope | StdioMistake {
  let value: Json;
  try {
    value = parseExact(line);
  } catch (error) {
    return notJson(line.trim(), error);
  }
  if (typeof value === 'string' && value.startsWith('{'))
    return { what: 'wrote a message that is encoded twice', remedy: 'Convert the message to JSON only once.' };
  if (!isJsonObject(value) || (value['dest'] === undefined && value['src'] === undefined))
    return { what: 'wrote JSON that is not a message', remedy: `${FORM} Its names are in lower case. ${LOG_ADVICE}` };
  const { src, dest, body } = value;
  if (typeof src !== 'string' || !isKnown(src))
    return { what: `wrote a message ${withName('src', src)}`, remedy: 'Set "src" to the "node_id" of the init message.' };
  if (typeof dest !== 'string' || !isKnown(dest))
    return { what: `wrote a message ${withName('dest', dest)}`, remedy: `Set "dest" to the "src" of a request, or to one of ${names()}.` };
  if (!isJsonObject(body)) return { what: 'wrote a message whose "body" is not an object', remedy: FORM };
  for (const name in value) {
    if (name === 'src' || name === 'dest' || name === 'body' || name === 'id') continue;
    return { what: 'wrote a message with a field beside "src", "dest" and "body"', remedy: `Move ${quoted(name)} into "body".` };
  }
  return value as Envelope;
}

function notJson(line: string, error: unknown): StdioMistake {
  const what = 'wrote a line that is not JSON';
  if (!line.startsWith('{')) return { what, remedy: LOG_ADVICE };
  if (line === '{') return { what, remedy: `Write each message on one line, without indentation. ${LOG_ADVICE}` };
  if (/^\{\s*('|:?\w+\s*(:|=>))|^\{"\w+"\s*=>/.test(line))
    return { what, remedy: `Convert the message with JSON.stringify or json.dumps before you print it. ${LOG_ADVICE}` };
  if (/\}\s*\{"/.test(line))
    return { what, remedy: 'Each message needs a line of its own. Write the message and its "\\n" in one call, or hold a lock meanwhile.' };
  // The parser's message may quote the line, which the harness shows itself, without secrets.
  const [position] = /at position \d+/.exec(messageOf(error)) ?? [];
  const remedy = `Use a JSON library, and write each message with its "\\n" in one call, so that threads cannot mix their output. ${LOG_ADVICE}`;
  return { what: position === undefined ? what : `${what} ${position}`, remedy };
}

function withName(field: string, name: Json | undefined): string {
  return name === undefined ? `without "${field}"` : `with the unknown "${field}" ${quoted(name)}`;
}

export function quoted(value: Json): string {
  const text = JSON.stringify(value);
  return text.length <= 60 ? text : '(a long value)';
}
