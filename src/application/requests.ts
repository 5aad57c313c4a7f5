/** The HTTP request of a call, and the cookies of a client. */
import { Cookie, CookieJar } from 'tough-cookie';
import { isJsonObject, type Json, type Request } from '../core/index.ts';
import type { CallDefinition, CallValues } from '../system/index.ts';
import { fill, fillJson } from './templates.ts';

const FORM_TYPE = 'application/x-www-form-urlencoded';
/** All replicas of a service are one site, as behind a load balancer that also ends TLS. */
const SITE = 'https://service.example';

/** What a client adds to the requests for one service. */
export interface RequestContext {
  readonly headers: Readonly<Record<string, string>>;
  readonly cookies: Cookies;
}

/** `line`: the method and the path. A header of the call replaces one of the service, whatever the case of its name. */
export function requestOf(line: string, call: Omit<CallDefinition, 'service'>, values: CallValues, context: RequestContext): Request {
  const [method = '', template = ''] = line.split(' ');
  const path = template.startsWith('{') ? targetOf(fill(template, values)) : fill(template, values, encodeURIComponent);
  const given = Object.entries({ ...lowerCase(context.headers), ...lowerCase(call.headers ?? {}) });
  const headers = Object.fromEntries(given.map(([name, value]) => [name, headerValue(fill(value, values))]));
  const cookie = [headers['cookie'] ?? [], context.cookies.headerFor(path) ?? []].flat().join('; ');
  const type = headers['content-type'] ?? (call.form === undefined ? undefined : FORM_TYPE);
  return {
    ...{ method, path, acceptsText: true, wantsRaw: true },
    headers: { ...headers, ...(cookie !== '' && { cookie }), ...(type !== undefined && { 'content-type': type }) },
    ...bodyOf(call.form ?? call.body, type, values),
  };
}

/** The path and query of a captured link. The request goes to the step's service, whichever host the link names. */
function targetOf(link: string): string {
  const { pathname, search } = new URL(link, SITE);
  return pathname + search;
}

/** A body is JSON, unless the call has its own `Content-Type`: then a text is sent as it is, and a map may be a form. */
function bodyOf(body: Json | undefined, type: string | undefined, values: CallValues): Pick<Request, 'body' | 'text'> {
  if (body === undefined) return {};
  if (typeof body === 'string' && type !== undefined) return { text: fill(body, values) };
  const filled = fillJson(body, values);
  if (!isJsonObject(filled) || type?.toLowerCase().startsWith(FORM_TYPE) !== true) return { body: filled };
  const fields = Object.entries(filled).flatMap(([name, value]) => [value].flat().map((each): [string, string] => [name, textOf(each)]));
  return { text: new URLSearchParams(fields).toString() };
}

function textOf(value: Json): string {
  return typeof value === 'string' ? value : value === null ? '' : JSON.stringify(value);
}

function lowerCase(headers: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), String(value)]));
}

/** A captured value must not begin another header. */
function headerValue(text: string): string {
  return text.replace(/[\r\n]+/g, ' ');
}

export class Cookies {
  #jar: CookieJar | undefined;

  /** Returns the values. A cookie is kept for the service, whichever domain it names. */
  keep(lines: readonly string[], path: string): string[] {
    return lines.flatMap((line) => {
      const cookie = Cookie.parse(line, { loose: true });
      if (cookie === undefined) return [];
      cookie.domain = null;
      this.#jar ??= new CookieJar(undefined, { looseMode: true });
      this.#jar.setCookieSync(cookie, `${SITE}${path}`, { ignoreError: true });
      return cookie.value;
    });
  }

  headerFor(path: string): string | undefined {
    return this.#jar?.getCookieStringSync(`${SITE}${path}`) || undefined;
  }

  valueOf(name: string): string | undefined {
    return this.#jar?.getCookiesSync(SITE, { allPaths: true }).find(({ key }) => key === name)?.value;
  }
}
