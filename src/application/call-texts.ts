/** A client's requests and answers as text, for the story of a call. The run masks and shortens these texts. */
import { STATUS_CODES } from 'node:http';
import { type Json, orUndefined, type Request } from '../core/index.ts';
import type { CallValues } from '../system/index.ts';
import { fill } from './templates.ts';

type Headers = Readonly<Record<string, string | readonly string[]>>;

interface ShownAnswer {
  readonly json: Json;
  readonly status?: number;
  readonly headers?: Headers | undefined;
  readonly isEmpty?: boolean;
}

export function requestText({ method, path, headers, body, text }: Request): string {
  return httpText(`${method} ${path}`, headers, text ?? JSON.stringify(body) ?? '');
}

/** Shows each parameter in its place. A placeholder without a value is left for the call itself to report. */
export function statementsText(templates: readonly string[], values: CallValues): string {
  return templates.map((template) => orUndefined(() => fill(template, values)) ?? template).join(';\n');
}

export function answerText({ status, headers, json, isEmpty }: ShownAnswer): string {
  const body = typeof json === 'string' ? json : JSON.stringify(json);
  if (status === undefined) return json === null || isEmpty === true ? 'ok' : body;
  return httpText(`${status} ${STATUS_CODES[status] ?? ''}`, headers, isEmpty === true ? '' : body);
}

function httpText(firstLine: string, headers: Headers | undefined, body: string): string {
  let head = firstLine;
  for (const name in headers) head += `\n${name}: ${headers[name]}`;
  return `${head}\n\n${body}`;
}
