/**
 * Whether the body of a message, as a story has it, is in a format whose fields have names that `credentials.ts` reads. In any other, a
 * password looks like the text around it.
 */
import { MASK, REDACTED } from './credentials.ts';

/** The first line and the headers of HTTP. A client's own messages lack the version. */
const httpHead = /^(?:[A-Z]+ \S+(?: HTTP\/[\d.]+)?|(?:HTTP\/[\d.]+ )?\d{3}(?: [\w '-]*)?)(?:\n[\w-]+:.*)*(?:\n\n|$)/;

/** `leaveOut` returns the note that takes the place of a body. */
export function withoutUnreadableBody(message: string, leaveOut: (body: string) => string): string {
  const [head = ''] = message.includes('·') ? headBeforeBinary(message) : (httpHead.exec(message) ?? []);
  const body = message.slice(head.length);
  return isReadable(body) ? message : head + leaveOut(body);
}

function headBeforeBinary(message: string): string[] {
  const [head = ''] = httpHead.exec(message) ?? [];
  return head.includes('·') ? [] : [head];
}

function isReadable(shown: string): boolean {
  if (shown.includes('·')) return false;
  const beginning = shown.replace(/… \(\d+ characters\)$/, '');
  const body = withoutChunkSizes(beginning).trim();
  return isJson(body) || isForm(body) || isXml(body, beginning !== shown) || isMultipart(body) || isResp(body);
}

function withoutChunkSizes(body: string): string {
  return /^[\da-f]{1,6}\n/.test(body) ? body.replace(/(?:^|\n)[\da-f]{1,6}(?:\n|$)/g, '') : body;
}

/** A story has only the beginning of a long body, and masks a value together with its quotes, so the tokens are enough. */
function isJson(body: string): boolean {
  if (/^(?:-?\d{1,7}|true|false|null|)$/.test(body)) return true;
  const withoutValues = body.replace(/"(?:[^"\\\n]|\\.)*(?:"|\\?$)|-?\d[\d.eE+-]*|true|false|null/g, '');
  return /^[[{]/.test(body) && /^[\s[\]{},:]*$/.test(withoutValues.replaceAll(MASK, '').replaceAll(REDACTED, ''));
}

/** Base64 may end in `=` too. */
function isForm(body: string): boolean {
  return body.split('&').every((field) => /^[\w.%[\]-]+=(?!=)\S*$/.test(field)) && !/^[^&]*=$/.test(body);
}

/** Each text must be the content of an element. */
function isXml(body: string, isCut: boolean): boolean {
  const whole = isCut ? body.slice(0, body.lastIndexOf('</')).replace(/[^>]*$/, '') : body;
  const withoutLeaves = whole.replace(/<([\w:.-]+)(?:\s[^<>]*)?>(?:<!\[CDATA\[.*?\]\]>|[^<]*)<\/\1>/gs, '');
  return body.startsWith('<') && withoutLeaves.replace(/<[?/]?[\w:.-]+(?:\s[^<>]*)?\/?>/g, '').trim() === '';
}

/** A part with a file may hold anything. */
function isMultipart(body: string): boolean {
  return /^--\S+\ncontent-disposition: form-data/i.test(body) && !/filename\*?=/i.test(body);
}

/** The protocol of Redis: a list of lines with their lengths, or a reply of one line. */
function isResp(body: string): boolean {
  return /^(?:\*\d+\n[$:*]|\$\d+\n|(?:(?:[:$*]-?\d+|[+-][A-Z]+(?: .*)?)(?:\n|$))+$)/.test(body);
}
