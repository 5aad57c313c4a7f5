import { brotliDecompressSync, unzipSync } from 'node:zlib';
import { type Frame, type LinkRuleKind, orUndefined, parseJson, parseJsonUnrounded, type Request, type Response } from '../core/index.ts';
import { FRAME_HEADER_BYTES, MAX_FRAME_BYTES } from '../runtime/index.ts';

/** How a byte stream is split into messages, and which message faults the protocol allows. */
export interface Framing {
  readonly name: FramingName;
  /**
   * Whether no single message can be lost, as in a stream, or in HTTP/1, which matches responses to requests by their order. A rule that drops
   * a message then silences the rest of its connection.
   */
  readonly losesNothing: boolean;
  /** Length of the header before the payload of a whole message. */
  readonly headerBytes: number;
  /** For each kind of rule that this framing does not support, the reason. All other kinds are supported. */
  readonly refusals: Partial<Readonly<Record<LinkRuleKind, string>>>;
  /** The splitters of one connection's two directions. */
  open(): Splitters;
  /** Describes a whole message, if the framing can do this without the system. */
  describe?(bytes: Buffer): Pick<Frame, 'type' | 'fields'> | undefined;
}

type FramingName = 'length-prefixed' | 'http1' | 'stream';

interface Splitters {
  /** From the side that dialled to the other side. */
  readonly forward: Splitter;
  readonly back: Splitter;
}

/** Splits one direction of a connection into messages, independent of how the bytes are chunked. No byte is added, changed or lost. */
export interface Splitter {
  push(chunk: Buffer, emit: (message: Message) => void): void;
  /** Called when the stream has ended: emits the rest of an incomplete message. */
  end(emit: (message: Message) => void): void;
}

export interface Message {
  readonly bytes: Buffer;
  /** False for a piece of a stream that does not (or no longer) consist of messages. */
  readonly isComplete: boolean;
}

/** The type of a piece of a stream, and of a message that the system does not recognize: a greeting, or invalid data. */
export const UNDESCRIBED = 'undescribed';

/** Maximum of unanswered requests on one connection; with more, the connection is passed on in pieces. */
export const MAX_PIPELINED_REQUESTS = 1024;
/** Maximum length of a chunk's size line, including extensions. */
const MAX_CHUNK_LINE_BYTES = 1024;

/** HTTP/1.1 in both directions, with Content-Length or chunked bodies. A body that ends with its connection is passed on in pieces. */
export const http1: Framing = {
  name: 'http1',
  losesNothing: true,
  headerBytes: 0,
  refusals: {
    reorder: 'HTTP/1 matches responses to requests by their order, so messages of a connection cannot be reordered',
    corrupt: 'HTTP/1 has no checksum, so a changed byte would make a different request instead of a damaged one',
  },
  open: openHttp1,
  describe: describeHttp1,
};

function openHttp1(): Splitters {
  const methods: string[] = [];
  return {
    forward: createSplitter(
      measureMessage(
        ({ kind, chunked, contentLength }) => (kind !== 'request' ? undefined : chunked ? 'chunked' : (contentLength ?? 0)),
        ({ method }) => methods.push(method) <= MAX_PIPELINED_REQUESTS,
      ),
    ),
    back: createSplitter(
      measureMessage(
        (head) => (head.kind === 'response' ? responseBody(head, methods[0]) : undefined),
        ({ status }) => {
          if (status >= 200) methods.shift();
          return true;
        },
      ),
    ),
  };
}

/** Length of a body; undefined if its end cannot be determined. */
type Body = number | 'chunked' | undefined;

function responseBody({ status, chunked, contentLength }: Head, method: string | undefined): Body {
  // After status 101 the connection uses another protocol.
  if (status === 101) return undefined;
  if (status < 200 || status === 204 || status === 304 || method === 'HEAD') return 0;
  return chunked ? 'chunked' : contentLength;
}

function measureMessage(bodyOf: (head: Head) => Body, passed: (head: Head) => boolean): (bytes: Buffer) => Measure {
  let head: Head | undefined;
  let body: Body;
  /** Where the next chunk of a chunked body begins. */
  let chunkStart = 0;

  return (bytes) => {
    if (head === undefined) {
      const parsed = parseHead(bytes);
      if (parsed === 'more') return { kind: 'more', atLeast: bytes.length + 1 };
      if (parsed === undefined) return { kind: 'unframed' };
      head = parsed;
      body = bodyOf(head);
      chunkStart = head.headBytes;
    }
    const measured = measureBody(bytes, head.headBytes);
    if (measured.kind !== 'whole') return measured;
    const finished = head;
    head = undefined;
    return passed(finished) ? measured : { kind: 'unframed' };
  };

  function measureBody(bytes: Buffer, headBytes: number): Measure {
    if (body === undefined) return { kind: 'unframed' };
    if (body !== 'chunked') return upTo(bytes, headBytes + body);
    for (;;) {
      const lineEnd = bytes.indexOf('\r\n', chunkStart);
      if (lineEnd < 0) {
        const tooLong = bytes.length - chunkStart > MAX_CHUNK_LINE_BYTES;
        return tooLong ? { kind: 'unframed' } : { kind: 'more', atLeast: bytes.length + 1 };
      }
      const size = /^[0-9a-f]{1,8}(?=\s*(;|$))/i.exec(bytes.toString('latin1', chunkStart, lineEnd))?.[0];
      if (size === undefined) return { kind: 'unframed' };
      if (Number.parseInt(size, 16) === 0) return measureTrailers(bytes, lineEnd);
      const next = lineEnd + 2 + Number.parseInt(size, 16) + 2;
      if (next >= bytes.length) return next > MAX_HTTP_MESSAGE_BYTES ? { kind: 'unframed' } : { kind: 'more', atLeast: next + 1 };
      chunkStart = next;
    }
  }
}

/** `lastLineEnd`: where the line of the last, empty chunk ends. Trailers, if any, and an empty line follow. */
function measureTrailers(bytes: Buffer, lastLineEnd: number): Measure {
  const end = bytes.indexOf('\r\n\r\n', lastLineEnd);
  return end < 0 ? upTo(bytes, bytes.length + 1) : upTo(bytes, end + 4);
}

function upTo(bytes: Buffer, length: number): Measure {
  if (length > MAX_HTTP_MESSAGE_BYTES) return { kind: 'unframed' };
  return bytes.length < length ? { kind: 'more', atLeast: length } : { kind: 'whole', length };
}

function describeHttp1(bytes: Buffer): Pick<Frame, 'type' | 'fields'> | undefined {
  const head = parseHead(bytes);
  if (head === undefined || head === 'more') return undefined;
  const { kind, method, path, status } = head;
  return kind === 'request' ? { type: kind, fields: { method, path } } : { type: kind, fields: { status } };
}

/** Maximum length of start line and headers together; a stream with a longer head is not treated as HTTP. */
export const MAX_HEAD_BYTES: number = 64 * 1024;
/** Maximum length of a whole message; a longer one is passed on in pieces. */
export const MAX_HTTP_MESSAGE_BYTES: number = 16 * 1024 * 1024;

/** The parts of a message's head that the framing needs. */
interface Head {
  readonly kind: 'request' | 'response';
  /** Empty for a response, like `path`. */
  readonly method: string;
  readonly path: string;
  /** 0 for a request. */
  readonly status: number;
  /** Start line, headers and the empty line. */
  readonly headBytes: number;
  /** Undefined if there is no such header. */
  readonly contentLength: number | undefined;
  readonly chunked: boolean;
  /** The Content-Encoding in lower case, or empty. */
  readonly encoding: string;
  /** The sender closes the connection after this message. */
  readonly closes: boolean;
}

/** `more` if the head is incomplete; undefined if the bytes are not HTTP/1. */
function parseHead(bytes: Buffer): Head | 'more' | undefined {
  if (!looksLikeHttp(bytes)) return undefined;
  const end = bytes.indexOf('\r\n\r\n');
  if (end < 0) return bytes.length > MAX_HEAD_BYTES ? undefined : 'more';
  if (end > MAX_HEAD_BYTES) return undefined;
  const [startLine = '', ...lines] = bytes.toString('latin1', 0, end).split('\r\n');
  const start = parseStartLine(startLine);
  const headers = start === undefined ? undefined : parseHeaders(lines);
  if (start === undefined || headers === undefined) return undefined;
  // No spread: V8 would give each head a hidden class of its own.
  const { kind, method, path, status } = start;
  const { contentLength, chunked, encoding } = headers;
  // HTTP/1.0 keeps a connection only if it says so.
  const closes = headers.closes ?? (kind === 'request' ? startLine.endsWith('1.0') : startLine.startsWith('HTTP/1.0'));
  return { kind, method, path, status, contentLength, chunked, encoding, closes, headBytes: end + 4 };
}

/** Recognizes other data by its first bytes, so that it does not wait for the end of a head that never comes. */
function looksLikeHttp(bytes: Buffer): boolean {
  const beginning = bytes.toString('latin1', 0, LONGEST_BEGINNING);
  return /^(HTTP\/1\.[01] |[A-Z]{1,10} |[A-Z]{1,10}$|HTTP\/?1?\.?[01]?$)/.test(beginning);
}

const LONGEST_BEGINNING = 11;

function parseStartLine(line: string): Pick<Head, 'kind' | 'method' | 'path' | 'status'> | undefined {
  const response = /^HTTP\/1\.[01] (\d{3})(?: .*)?$/.exec(line);
  if (response !== null) return { kind: 'response', method: '', path: '', status: Number(response[1]) };
  const request = /^([A-Z]+) (\S+) HTTP\/1\.[01]$/.exec(line);
  return request === null ? undefined : { kind: 'request', method: request[1] ?? '', path: request[2] ?? '', status: 0 };
}

function parseHeaders(
  lines: readonly string[],
): (Pick<Head, 'contentLength' | 'chunked' | 'encoding'> & { closes: boolean | undefined }) | undefined {
  let contentLength: number | undefined;
  let chunked = false;
  let encoding = '';
  let closes: boolean | undefined;
  for (const line of lines) {
    const colon = line.indexOf(':');
    if (colon <= 0) return undefined;
    const value = line.slice(colon + 1).trim();
    switch (line.slice(0, colon).toLowerCase()) {
      case 'content-length': {
        const length = /^\d{1,15}$/.test(value) ? Number(value) : undefined;
        if (length === undefined || (contentLength !== undefined && contentLength !== length)) return undefined;
        contentLength = length;
        break;
      }
      case 'transfer-encoding':
        chunked = /(^|,)\s*chunked$/i.test(value);
        break;
      case 'content-encoding':
        encoding = value.toLowerCase();
        break;
      case 'connection':
        if (/(^|,)\s*close\s*(,|$)/i.test(value)) closes = true;
        else if (/(^|,)\s*keep-alive\s*(,|$)/i.test(value)) closes ??= false;
        break;
      default:
    }
  }
  return { contentLength, chunked, encoding, closes };
}

/** Encodes a client's request to a node; a `body` is sent as JSON. Its own `Host` and `Content-Type` replace the defaults. */
export function encodeRequest({ method, path, headers = {}, body, text }: Request): Buffer {
  const payload = text === undefined && body === undefined ? undefined : Buffer.from(text ?? JSON.stringify(body));
  const all = new Map([['host', 'host: 127.0.0.1']]);
  if (payload !== undefined) all.set('content-type', 'content-type: application/json');
  // Without a body the length 0 is still sent, unless the method is GET, so that no server waits for a body.
  if (payload !== undefined || method !== 'GET') all.set('content-length', `content-length: ${payload?.length ?? 0}`);
  for (const [name, value] of Object.entries(headers))
    if (name.toLowerCase() !== 'content-length') all.set(name.toLowerCase(), `${name}: ${headerBytesOf(String(value))}`);
  const lines = [`${method} ${escapedPath(path)} HTTP/1.1`, ...all.values()];
  const head = Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1');
  return payload === undefined ? head : Buffer.concat([head, payload]);
}

/**
 * As in `fetch`, each character of a header stands for one byte. A text for which that is impossible is sent as UTF-8. No value can begin
 * another header (RFC 9110, 5.5).
 */
function headerBytesOf(value: string): string {
  const bytes = /[\u0100-\uffff]/.test(value) ? Buffer.from(value).toString('latin1') : value;
  return bytes.replace(/[\r\n\0]+/g, ' ');
}

/** Percent-encodes the characters that a request line cannot have. */
export function escapedPath(path: string, encoding: 'utf8' | 'latin1' = 'utf8'): string {
  return path.replace(/[^!-~]+/g, (text) => Buffer.from(text, encoding).toString('hex').toUpperCase().replace(/../g, '%$&'));
}

export interface DecodedResponse {
  readonly response: Response;
  /** Whether the connection can be used for another request. */
  readonly keepAlive: boolean;
}

/** Reads one whole response. An empty body is null. Undefined if the bytes are not a response or the body is not JSON, unless `acceptsText`. */
export function decodeResponse(bytes: Buffer, acceptsText = false, wantsRaw = false): DecodedResponse | undefined {
  const head = parseHead(bytes);
  if (head === undefined || head === 'more' || head.kind !== 'response') return undefined;
  const raw = bytes.subarray(head.headBytes);
  const whole = decodeBody(head.chunked ? joinChunks(raw) : raw, head);
  if (whole === undefined) return undefined;
  const parsed = whole.length === 0 ? null : (wantsRaw ? parseJsonUnrounded : parseJson)(whole);
  const body = parsed === undefined && acceptsText ? whole : parsed;
  if (body === undefined) return undefined;
  const response = { status: head.status, body };
  const withRaw = wantsRaw ? { ...response, raw: { headers: headersOf(bytes, head), isEmpty: whole.length === 0 } } : response;
  return { response: withRaw, keepAlive: !head.closes };
}

/** The body without its compression and byte order mark, which would make JSON look like a text. Undefined if it cannot be decompressed. */
function decodeBody(body: Buffer, { encoding }: Head): string | undefined {
  // Some servers name a character set in this header, which clients ignore.
  const isCompressed = body.length > 0 && /\b(?:gzip|deflate|br|zstd|compress)\b/.test(encoding);
  const decompress = encoding === 'br' ? brotliDecompressSync : unzipSync;
  const plain = isCompressed ? orUndefined(() => decompress(body, { maxOutputLength: MAX_HTTP_MESSAGE_BYTES })) : body;
  return plain?.toString().replace(/^\ufeff/, '');
}

function headersOf(bytes: Buffer, { headBytes }: Head): Record<string, string[]> {
  const headers: Record<string, string[]> = Object.create(null);
  for (const line of bytes
    .toString('latin1', 0, headBytes - 4)
    .split('\r\n')
    .slice(1)) {
    const colon = line.indexOf(':');
    const name = line.slice(0, colon).toLowerCase();
    // `trim` would also remove the byte 0xA0, with which `à` ends in UTF-8.
    headers[name] = [...(headers[name] ?? []), line.slice(colon + 1).replace(/^[ \t]+|[ \t]+$/g, '')];
  }
  return headers;
}

/** Reads one whole response, and marks a body that is not JSON with `isText`. */
export function decodeMarkedResponse(bytes: Buffer, wantsRaw: boolean): DecodedResponse | undefined {
  const json = decodeResponse(bytes, false, wantsRaw);
  if (json !== undefined) return json;
  const text = decodeResponse(bytes, true, wantsRaw);
  return text && { ...text, response: { ...text.response, isText: true } };
}

/**
 * Reads a response that ends with its connection. A killed node ends a connection in the same way, so the body is accepted only if it is
 * certainly complete: no longer JSON text begins with it. Undefined if it may be incomplete, or is not a response of this kind.
 */
export function decodeEndedResponse(bytes: Buffer, acceptsText = false, wantsRaw = false): DecodedResponse | undefined {
  const head = parseHead(bytes);
  if (head === undefined || head === 'more' || head.chunked || head.contentLength !== undefined) return undefined;
  if (acceptsText) return decodeResponse(bytes, true, wantsRaw);
  const text = bytes.toString('utf8', head.headBytes);
  // A number may continue with more digits, unless something follows it.
  return text === '' || /\d$/.test(text) ? undefined : decodeResponse(bytes);
}

/** The framing has already checked that the chunks are well formed. */
function joinChunks(bytes: Buffer): Buffer {
  const chunks: Buffer[] = [];
  let start = 0;
  for (;;) {
    const lineEnd = bytes.indexOf('\r\n', start);
    const size = lineEnd < 0 ? 0 : Number.parseInt(bytes.toString('latin1', start, lineEnd), 16);
    if (!(size > 0)) return Buffer.concat(chunks);
    chunks.push(bytes.subarray(lineEnd + 2, lineEnd + 2 + size));
    start = lineEnd + 2 + size + 2;
  }
}

/**
 * The frames that our own nodes exchange: length, CRC-32, payload. All message faults are supported. A changed byte fails the CRC, so the
 * receiver skips the frame and reads on.
 */
export const lengthPrefixed: Framing = {
  name: 'length-prefixed',
  losesNothing: false,
  headerBytes: FRAME_HEADER_BYTES,
  refusals: {},
  open: () => ({ forward: createSplitter(measureFrame), back: createSplitter(measureFrame) }),
};

function measureFrame(bytes: Buffer): Measure {
  if (bytes.length < FRAME_HEADER_BYTES) return { kind: 'more', atLeast: FRAME_HEADER_BYTES };
  const payloadBytes = bytes.readUInt32BE(0);
  if (payloadBytes === 0 || payloadBytes > MAX_FRAME_BYTES) return { kind: 'unframed' };
  const length = FRAME_HEADER_BYTES + payloadBytes;
  return bytes.length < length ? { kind: 'more', atLeast: length } : { kind: 'whole', length };
}

/** The length of the message that the bytes begin with, as far as it is known. */
type Measure =
  | { readonly kind: 'whole'; readonly length: number }
  /** The length is unknown or the message is incomplete: measure again once there are `atLeast` bytes. */
  | { readonly kind: 'more'; readonly atLeast: number }
  /** The stream has no more messages: the rest is passed on in pieces. */
  | { readonly kind: 'unframed' };

/** A splitter for framings that show a message's length at its beginning. `measure` gets each message as it grows, then the next one. */
function createSplitter(measure: (bytes: Buffer) => Measure): Splitter {
  let parts: Buffer[] = [];
  let size = 0;
  let needed = 1;
  let framed = true;

  return {
    push(chunk, emit) {
      if (!framed) return emitPiece(chunk, emit);
      parts.push(chunk);
      size += chunk.length;
      if (size < needed) return;
      const bytes = takeAll();
      const start = emitWhole(bytes, emit);
      if (start === bytes.length) return;
      const rest = start === 0 ? bytes : bytes.subarray(start);
      if (!framed) return emitPiece(rest, emit);
      parts = [rest];
      size = rest.length;
    },
    end(emit) {
      emitPiece(takeAll(), emit);
      framed = false;
    },
  };

  /** Returns where the first incomplete message begins. */
  function emitWhole(bytes: Buffer, emit: (message: Message) => void): number {
    let start = 0;
    needed = 1;
    while (start < bytes.length) {
      const measured = measure(start === 0 ? bytes : bytes.subarray(start));
      if (measured.kind === 'whole') {
        const end = start + measured.length;
        emit({ bytes: start === 0 && end === bytes.length ? bytes : bytes.subarray(start, end), isComplete: true });
        start = end;
      } else {
        if (measured.kind === 'more') needed = measured.atLeast;
        else framed = false;
        return start;
      }
    }
    return start;
  }

  function takeAll(): Buffer {
    const bytes = parts.length === 1 && parts[0] !== undefined ? parts[0] : Buffer.concat(parts, size);
    parts = [];
    size = 0;
    return bytes;
  }
}

function emitPiece(bytes: Buffer, emit: (message: Message) => void): void {
  if (bytes.length > 0) emit({ bytes, isComplete: false });
}

const NEVER_DAMAGED = 'Faultline does not know the framing of this protocol, and a stream can be stalled or reset but not damaged';

/** An unknown protocol: bytes are passed on in the chunks in which they arrive. Only faults of the whole link affect them. */
export const stream: Framing = {
  name: 'stream',
  losesNothing: true,
  headerBytes: 0,
  refusals: { duplicate: NEVER_DAMAGED, reorder: NEVER_DAMAGED, corrupt: NEVER_DAMAGED },
  open: () => ({ forward: pieces, back: pieces }),
};

const pieces: Splitter = {
  push: (chunk, emit) => emit({ bytes: chunk, isComplete: false }),
  end: () => {},
};
