/** The HTTP request of a call, and the cookies of a client. */
import { isUtf8 } from 'node:buffer';
import { Cookie, CookieJar } from 'tough-cookie';
import { isJsonObject, type Json, type Ms, type Request } from '../core/index.ts';
import { escapedPath } from '../network/index.ts';
import type { CallDefinition, CallValues } from '../system/index.ts';
import { fill, fillJson, namesIn } from './templates.ts';

const FORM_TYPE = 'application/x-www-form-urlencoded';
/** All replicas of a service are one site, as behind a load balancer that also ends TLS. */
const SITE = 'https://service.example';
/** The cookie library would trim the byte 0xA0 as a space, so it gets this character in its place. */
const BYTE_A0 = '\ue0a0';

/** Where a captured value came from. */
export interface Origin {
  /** The path of the request that was answered with it. A relative link is resolved against that (RFC 9110, 10.2.2). */
  readonly path: string | undefined;
  /** If it came in a header: its bytes, one character for each. They go back unchanged, whatever their encoding. */
  readonly bytes: string | undefined;
}

export type Origins = Readonly<Record<string, Origin>>;

/** What a client adds to the requests for one service. */
export interface RequestContext {
  readonly headers: Readonly<Record<string, string>>;
  readonly cookies: Cookies;
  readonly origins?: Origins | undefined;
}

/** `line`: the method and the path. A header of the call replaces one of the service, whatever the case of its name. */
export function buildHttpRequest(
  line: string,
  call: Omit<CallDefinition, 'service'>,
  values: CallValues,
  context: RequestContext,
): Request {
  const { origins = {} } = context;
  const [method = ''] = line.split(' ');
  const template = line.slice(method.length).trim();
  const bytes = Object.fromEntries(
    Object.entries(values).map(([name, value]) => [name, origins[name]?.bytes ?? utf8ByteString(String(value))]),
  );
  const [link = ''] = namesIn(template);
  const path = template.startsWith('{')
    ? linkPathAndQuery(escapedPath(fill(utf8ByteString(template), bytes), 'latin1'), origins[link]?.path)
    : fill(template, values, encodeURIComponent);
  const given = Object.entries({ ...lowerCase(context.headers), ...lowerCase(call.headers ?? {}) });
  const headers = Object.fromEntries(given.map(([name, value]) => [name, fill(utf8ByteString(value), bytes)]));
  const cookie = [headers['cookie'] ?? [], context.cookies.headerFor(path) ?? []].flat().join('; ');
  const type = headers['content-type'] ?? (call.form === undefined ? undefined : FORM_TYPE);
  return {
    method,
    path,
    acceptsText: true,
    wantsRaw: true,
    headers: { ...headers, ...(cookie !== '' && { cookie }), ...(type !== undefined && { 'content-type': type }) },
    ...encodeRequestBody(call.form ?? call.body, type, values),
  };
}

/** The UTF-8 of a text, with one character for each byte, as headers have it. */
export function utf8ByteString(text: string): string {
  return Buffer.from(text).toString('latin1');
}

/** A header that is not UTF-8 is read as ISO 8859-1. */
export function textOfHeader(bytes: string): string {
  const buffer = Buffer.from(bytes, 'latin1');
  return isUtf8(buffer) ? buffer.toString() : bytes;
}

/** Resolves a link in the answer to a request for `path`. Null if it is no link. */
export function resolveLink(link: string, path = '/'): URL | null {
  return URL.parse(link, `${SITE}${path}`);
}

/** Whether a `Location` leads to the expected place. Its host matters only if the expectation names one. */
export function isSameLocation(found: string, expected: string, path: string | undefined): boolean {
  const actual = resolveLink(found, path);
  const wanted = resolveLink(expected, path);
  if (actual === null || wanted === null) return found === expected;
  if (wanted.origin !== SITE) return actual.href === wanted.href;
  return actual.pathname === wanted.pathname && actual.search === wanted.search && actual.hash === wanted.hash;
}

/** The path and query of a captured link. The request goes to the step's service, whichever host the link names. */
function linkPathAndQuery(link: string, path = '/'): string {
  const { pathname, search } = new URL(link, `${SITE}${path}`);
  return pathname + search;
}

/** A body is JSON, unless the call has its own `Content-Type`: then a text is sent as it is, and a map may be a form. */
function encodeRequestBody(body: Json | undefined, type: string | undefined, values: CallValues): Pick<Request, 'body' | 'text'> {
  if (body === undefined) return {};
  if (typeof body === 'string' && type !== undefined) return { text: fill(body, values) };
  const filled = fillJson(body, values);
  if (!isJsonObject(filled) || type?.toLowerCase().startsWith(FORM_TYPE) !== true) return { body: filled };
  const fields = Object.entries(filled).flatMap(([name, value]) =>
    [value].flat().map((each): [string, string] => [name, formatFormValue(each)]),
  );
  return { text: new URLSearchParams(fields).toString() };
}

function formatFormValue(value: Json): string {
  return typeof value === 'string' ? value : value === null ? '' : JSON.stringify(value);
}

function lowerCase(headers: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), String(value)]));
}

/** Cookies expire by the clock of the run, which may be simulated. The library only knows the real one. */
export class Cookies {
  readonly #now: () => Ms;
  readonly #expiries = new WeakMap<Cookie, Ms>();
  #jar: CookieJar | undefined;

  constructor(now: () => Ms = Date.now) {
    this.#now = now;
  }

  /** Returns the values. A cookie is kept for the service, whichever domain it names. `date`: that header of the answer. */
  keep(lines: readonly string[], path: string, date = ''): string[] {
    return lines.flatMap((line) => {
      const cookie = Cookie.parse(line.replaceAll('\xa0', BYTE_A0), { loose: true });
      if (cookie === undefined) return [];
      cookie.value = cookie.value.replaceAll(BYTE_A0, '\xa0');
      cookie.domain = null;
      const serverMs = Date.parse(date) || Date.now();
      const lifetimeMs = (cookie.expiryTime(new Date(serverMs)) ?? Number.POSITIVE_INFINITY) - serverMs;
      this.#expiries.set(cookie, this.#now() + lifetimeMs);
      this.#jar ??= new CookieJar(undefined, { looseMode: true });
      this.#jar.setCookieSync(cookie, `${SITE}${path}`, { ignoreError: true });
      return cookie.value;
    });
  }

  headerFor(path: string): string | undefined {
    const pairs = this.#unexpired(path).map((cookie) => cookie.cookieString());
    return pairs.join('; ') || undefined;
  }

  valueOf(name: string): string | undefined {
    return this.#unexpired().find(({ key }) => key === name)?.value;
  }

  #unexpired(path?: string): Cookie[] {
    const cookies = this.#jar?.getCookiesSync(`${SITE}${path ?? ''}`, { allPaths: path === undefined, expire: false, sort: true }) ?? [];
    return cookies.filter((cookie) => this.#now() < (this.#expiries.get(cookie) ?? 0));
  }
}
