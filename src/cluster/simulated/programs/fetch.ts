/**
 * `fetch` over `node:http`. Node's own keeps connections and timers for the whole real process, so simulated processes cannot share it.
 * `Request`, `Response` and `Headers` are Node's.
 */
import { setMaxListeners } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import { pipeline } from 'node:stream';
import { brotliDecompressSync, constants, gunzipSync, inflateSync } from 'node:zlib';
import { orUndefined } from '../../../core/index.ts';
import type { RunningProcess } from './running-process.ts';

/** Limits of Node's `fetch`. */
const REDIRECTS_MAX = 20;
const IDLE_MS = 4000;
const SILENCE_MS = 300_000;

const redirects = [301, 302, 303, 307, 308];
const withoutBody = [101, 204, 205, 304];
const MISDIRECTED = 421;
/** Each takes the beginning of a body too. */
const decoders: Readonly<Record<string, (bytes: Buffer) => Buffer>> = {
  gzip: (bytes) => gunzipSync(bytes, { finishFlush: constants.Z_SYNC_FLUSH }),
  deflate: (bytes) => inflateSync(bytes, { finishFlush: constants.Z_SYNC_FLUSH }),
  br: (bytes) => brotliDecompressSync(bytes, { finishFlush: constants.BROTLI_OPERATION_FLUSH }),
};
const credentialHeaders = ['authorization', 'proxy-authorization', 'cookie'];
const bodyHeaders = ['content-encoding', 'content-language', 'content-location', 'content-type', 'content-length'];
const defaultHeaders = {
  accept: '*/*',
  'accept-language': '*',
  'sec-fetch-mode': 'cors',
  'user-agent': 'node',
  'accept-encoding': 'gzip, deflate',
};

interface Exchange {
  readonly url: URL;
  readonly method: string;
  readonly headers: Record<string, string>;
  /** A stream can be sent only once. */
  readonly body: Buffer | ReadableStream<Uint8Array> | undefined;
  readonly signal: AbortSignal | undefined;
}

export function createFetch(boot: RunningProcess): typeof fetch {
  const options = { keepAlive: true, timeout: IDLE_MS };
  const agents = { 'http:': new http.Agent(options), 'https:': new https.Agent(options) };
  return async function fetch(input, init) {
    if (Object(init).dispatcher !== undefined) boot.refuse('The option dispatcher of fetch');
    // A Request makes a stream of its body, and follows its signal through weak references. Neither is needed here.
    const text = typeof init?.body === 'string' && !/^(get|head)$/i.test(init.method ?? 'get') ? init.body : undefined;
    const request = new Request(
      input,
      init === undefined ? undefined : { ...init, signal: null, ...(text === undefined ? {} : { body: null }) },
    );
    const signal = init?.signal ?? (input instanceof Request ? input.signal : undefined);
    const type = text === undefined ? {} : { 'content-type': 'text/plain;charset=UTF-8' };
    const headers: Record<string, string> = { ...type, ...defaultHeaders, ...Object.fromEntries(request.headers) };
    delete headers['host'];
    let body: Exchange['body'] = text === undefined ? undefined : Buffer.from(text);
    if (request.body !== null)
      body = Symbol.asyncIterator in Object(init?.body) ? request.body : await readSeededBody(boot, request, headers);
    let exchange: Exchange = { url: new URL(request.url), method: request.method, headers, body, signal };
    for (let count = 0; ; count += 1) {
      const agent = Reflect.get(agents, exchange.url.protocol);
      let message = await send(agent, exchange);
      if (message.statusCode === MISDIRECTED && !(exchange.body instanceof ReadableStream)) {
        message.destroy();
        message = await send(agent, exchange);
      }
      const {
        statusCode = 0,
        headers: { location },
      } = message;
      if (!redirects.includes(statusCode) || location === undefined || request.redirect === 'manual')
        return responseOf(message, exchange, count > 0);
      message.resume();
      if (request.redirect === 'error') throw failed(new Error('unexpected redirect'));
      if (count === REDIRECTS_MAX) throw failed(new Error('redirect count exceeded'));
      exchange = afterRedirect(exchange, statusCode, new URL(location, exchange.url));
    }
  };
}

/** "HTTP-redirect fetch" of the Fetch standard. Another port is another origin, so credentials do not follow to another node. */
function afterRedirect(exchange: Exchange, status: number, url: URL): Exchange {
  if (status !== 303 && exchange.body instanceof ReadableStream) throw failed(new Error());
  const becomesGet = status === 303 ? !['GET', 'HEAD'].includes(exchange.method) : status < 303 && exchange.method === 'POST';
  const dropped = [...(becomesGet ? bodyHeaders : []), ...(url.origin === exchange.url.origin ? [] : credentialHeaders)];
  const headers = Object.fromEntries(Object.entries(exchange.headers).filter(([name]) => !dropped.includes(name)));
  return { ...exchange, url, headers, ...(becomesGet ? { method: 'GET', body: undefined } : {}) };
}

/** The boundary of a form is random, so it is replaced by one of the seed. */
async function readSeededBody(boot: RunningProcess, request: Request, headers: Record<string, string>): Promise<Buffer> {
  const bytes = Buffer.from(await request.arrayBuffer());
  const [boundary] = /-+formdata-undici-\d+/.exec(headers['content-type'] ?? '') ?? [];
  if (boundary === undefined) return bytes;
  const seeded = `----formdata-undici-${Math.floor(boot.random() * 1e11)}`;
  headers['content-type'] = `multipart/form-data; boundary=${seeded}`;
  return Buffer.from(bytes.toString('latin1').replaceAll(boundary, seeded), 'latin1');
}

function failed(cause: unknown, message = 'fetch failed'): TypeError {
  return new TypeError(message, { cause });
}

/** Node's `fetch` has its own code for a connection that the other side closes. */
function translateSocketError(error: Error): Error {
  const isClosed = Reflect.get(error, 'code') === 'ECONNRESET' && !('syscall' in error);
  return isClosed ? Object.assign(new Error('other side closed'), { name: 'SocketError', code: 'UND_ERR_SOCKET' }) : error;
}

function send(agent: http.Agent | undefined, { url, method, headers, body, signal }: Exchange): Promise<http.IncomingMessage> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    if (agent === undefined) throw failed(new Error('unknown scheme'));
    checkHeaders(headers, body);
    const length = Buffer.isBuffer(body) ? { 'content-length': body.length } : {};
    const request = (url.protocol === 'https:' ? https : http).request(
      url,
      { agent, method, headers: { ...headers, ...length }, timeout: SILENCE_MS },
      resolve,
    );
    const abort = (): void => {
      reject(signal?.reason);
      request.destroy();
    };
    signal?.addEventListener('abort', abort);
    request.on('close', () => signal?.removeEventListener('abort', abort));
    request.on('timeout', () => request.destroy(Object.assign(new Error('Headers Timeout Error'), { code: 'UND_ERR_HEADERS_TIMEOUT' })));
    request.on('error', (error) => reject(failed(translateSocketError(error))));
    if (!(body instanceof ReadableStream)) return void request.end(body);
    request.useChunkedEncodingByDefault = true;
    pipeline(body, request, (error) => error && reject(failed(translateSocketError(error))));
  });
}

/** Node's `fetch` refuses headers that `node:http` sends. A proxy meets this when it passes on those of its own request. */
function checkHeaders(headers: Exchange['headers'], body: Exchange['body']): void {
  const refusal = (code: string, message: string): TypeError => failed(Object.assign(new Error(message), { code }));
  const invalid = ['transfer-encoding', 'keep-alive', 'upgrade'].find((name) => name in headers);
  if (invalid !== undefined) throw refusal('UND_ERR_INVALID_ARG', `invalid ${invalid} header`);
  if ('expect' in headers) throw refusal('UND_ERR_NOT_SUPPORTED', 'expect header not supported');
  if (Buffer.isBuffer(body) && body.length > 0 && Number(headers['content-length'] ?? body.length) !== body.length)
    throw refusal('UND_ERR_REQ_CONTENT_LENGTH_MISMATCH', 'Request body length does not match content-length header');
}

function responseOf(message: http.IncomingMessage, exchange: Exchange, redirected: boolean): Response {
  const { statusCode: status = 0, statusMessage: statusText = '', rawHeaders } = message;
  const headers = rawHeaders.flatMap((name, i): [string, string][] => (i % 2 === 0 ? [[name, rawHeaders[i + 1] ?? '']] : []));
  const isEmpty = exchange.method === 'HEAD' || withoutBody.includes(status);
  if (isEmpty) message.resume();
  const response = new Response(isEmpty ? null : streamOf(message, exchange.signal), { status, statusText, headers });
  return Object.defineProperties(response, {
    url: { value: exchange.url.href.replace(/#.*/, '') },
    redirected: { value: redirected },
    type: { value: 'basic' },
  });
}

function streamOf(message: http.IncomingMessage, signal: AbortSignal | undefined): ReadableStream<Uint8Array> {
  const decode = decoders[message.headers['content-encoding'] ?? ''];
  const encoded: Buffer[] = [];
  let decodedLength = 0;
  // zlib's streams run on real threads, so each chunk is decoded together with those before it.
  const plainOf = (chunk: Buffer): Buffer => {
    if (decode === undefined) return chunk;
    encoded.push(chunk);
    const plain = decode(Buffer.concat(encoded)).subarray(decodedLength);
    decodedLength += plain.length;
    return plain;
  };
  return new ReadableStream<Uint8Array>(
    {
      start(controller) {
        message.on('data', (chunk: Buffer) => {
          if (message.destroyed) return;
          try {
            const plain = plainOf(chunk);
            if (plain.length > 0) controller.enqueue(new Uint8Array(plain));
          } catch (error) {
            message.destroy(error as Error);
          }
          if ((controller.desiredSize ?? 0) <= 0) message.pause();
        });
        message.on('end', () => orUndefined(() => controller.close()));
        // An abort also discards a body that has arrived but is unread. One signal may serve any number of requests.
        if (signal instanceof EventTarget) setMaxListeners(Number.POSITIVE_INFINITY, signal);
        signal?.addEventListener('abort', () => controller.error(signal.reason));
        message.on('error', (error) =>
          controller.error(signal?.aborted === true ? signal.reason : failed(translateSocketError(error), 'terminated')),
        );
      },
      pull: () => void message.resume(),
      cancel: () => void message.destroy(),
    },
    new ByteLengthQueuingStrategy({ highWaterMark: message.readableHighWaterMark }),
  );
}
