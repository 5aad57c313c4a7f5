import { createHash, createPrivateKey, timingSafeEqual, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import type { SecureVersion, Server, TLSSocket } from 'node:tls';
import { badInput, messageOf } from '../../core/index.ts';

/**
 * What a node needs for TLS. Members present this certificate to each other, and accept only certificates that one of the authorities has
 * signed. Clients see the same certificate, and need none themselves.
 */
export interface NodeTls {
  /** The node's certificate, followed by those between it and the authority, as PEM. */
  readonly cert: string;
  readonly key: string;
  /** Certificates of the authorities, as PEM. */
  readonly ca: string;
  readonly minVersion: SecureVersion;
  /** A handshake that takes longer ends its connection. */
  readonly handshakeTimeout: number;
}

/** Names of files, as on the command line. */
export interface SecurityFlagValues {
  readonly 'tls-cert'?: string | undefined;
  readonly 'tls-key'?: string | undefined;
  readonly 'tls-ca'?: string | undefined;
  readonly 'client-token-file'?: string | undefined;
}

const HANDSHAKE_TIMEOUT_MS = 10_000;
const SERVER_USE = '1.3.6.1.5.5.7.3.1';
const CLIENT_USE = '1.3.6.1.5.5.7.3.2';

/**
 * Reads and checks the files for TLS. Undefined if none is named. Throws a FaultlineError if they would not work, also if only some are
 * named.
 */
export function readTls(values: SecurityFlagValues): NodeTls | undefined {
  const { 'tls-cert': certFile, 'tls-key': keyFile, 'tls-ca': caFile } = values;
  if (certFile === undefined && keyFile === undefined && caFile === undefined) return undefined;
  if (certFile === undefined || keyFile === undefined || caFile === undefined)
    throw badInput('missing-option', 'TLS needs a certificate, its key and the authority: --tls-cert, --tls-key and --tls-ca');
  const cert = readText('--tls-cert', certFile);
  const key = readText('--tls-key', keyFile);
  const ca = readText('--tls-ca', caFile);
  const chain = parseCertificates('--tls-cert', certFile, cert);
  const authorities = parseCertificates('--tls-ca', caFile, ca);
  const [own] = chain;
  if (own?.checkPrivateKey(parseKey(keyFile, key)) !== true)
    throw badInput('bad-certificate', `--tls-key: expected the key of the certificate in ${certFile}, but ${keyFile} has another one`);
  const outdated = chain.find((certificate) => !isValidNow(certificate));
  if (outdated !== undefined)
    throw badInput(
      'bad-certificate',
      `--tls-cert: expected a certificate that is valid now, but ${certFile} has one from ${outdated.validFrom} to ${outdated.validTo}`,
    );
  if (!isTrusted(chain, authorities.filter(isValidNow)))
    throw badInput('bad-certificate', `--tls-cert: expected a certificate that a valid authority of ${caFile} has signed, got ${certFile}`);
  // Absent if the certificate may be used for everything.
  const uses: readonly string[] | undefined = own.keyUsage;
  if (uses !== undefined && !(uses.includes(SERVER_USE) && uses.includes(CLIENT_USE)))
    throw badInput('bad-certificate', `--tls-cert: members dial each other, so ${certFile} must allow both serverAuth and clientAuth`);
  return { cert, key, ca, minVersion: 'TLSv1.3', handshakeTimeout: HANDSHAKE_TIMEOUT_MS };
}

/** A shorter token could be guessed. */
const TOKEN_CHARS_MIN = 16;

/** Reads the token that clients must send. Undefined if no file is named. Throws a FaultlineError if the file has no usable token. */
export function readClientToken({ 'client-token-file': file }: SecurityFlagValues): string | undefined {
  if (file === undefined) return undefined;
  const token = readText('--client-token-file', file).trim();
  if (token.length >= TOKEN_CHARS_MIN && /^[!-~]+$/.test(token)) return token;
  throw badInput(
    'bad-token',
    `--client-token-file: expected a token of at least ${TOKEN_CHARS_MIN} letters, digits or signs in ${file}, got ${token.length} characters`,
  );
}

function readText(flag: string, file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    throw badInput('unreadable-file', `${flag}: expected a readable file, got: ${messageOf(error)}`);
  }
}

function parseCertificates(flag: string, file: string, text: string): X509Certificate[] {
  const blocks = text.match(/-----BEGIN CERTIFICATE-----.+?-----END CERTIFICATE-----/gs) ?? [];
  if (blocks.length === 0) throw badInput('bad-certificate', `${flag}: expected a certificate in PEM format, but ${file} has none`);
  try {
    return blocks.map((block) => new X509Certificate(block));
  } catch (error) {
    throw badInput('bad-certificate', `${flag}: expected certificates in ${file}, got: ${messageOf(error)}`);
  }
}

function parseKey(file: string, text: string): ReturnType<typeof createPrivateKey> {
  try {
    return createPrivateKey(text);
  } catch (error) {
    throw badInput(
      'bad-certificate',
      `--tls-key: expected a private key in PEM format, without a password, in ${file}; got: ${messageOf(error)}`,
    );
  }
}

function isValidNow({ validFrom, validTo }: X509Certificate): boolean {
  return Date.parse(validFrom) <= Date.now() && Date.now() <= Date.parse(validTo);
}

/** Whether an authority has signed the first certificate, or the next one has, and so on up to an authority. */
function isTrusted([certificate, ...others]: readonly X509Certificate[], authorities: readonly X509Certificate[]): boolean {
  if (certificate === undefined) return false;
  const isSignedBy = (by: X509Certificate): boolean => certificate.checkIssued(by) && certificate.verify(by.publicKey);
  const [next] = others;
  return authorities.some(isSignedBy) || (next !== undefined && isSignedBy(next) && isTrusted(others, authorities));
}

/** Returns a function that says whether an `authorization` header has the token. Its time does not show how much of a token is right. */
export function createTokenCheck(token: string): (authorization: string | undefined) => boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  const expected = digest(token);
  return (authorization = '') => timingSafeEqual(digest(/^Bearer +(.*)$/i.exec(authorization)?.[1] ?? ''), expected);
}

/** Maximum of unfinished handshakes of one server. For each further one, the oldest is ended: a member needs only milliseconds. */
export const MAX_HANDSHAKES = 256;

/**
 * Limits the unfinished handshakes of a server, and counts those that fail. Only the first failure for each reason is printed, so that
 * nobody can flood the log. `who` names those who connect.
 */
export function watchHandshakes(server: Server, who: string): { readonly failedHandshakes: number } {
  const counts = { failedHandshakes: 0 };
  const unfinished = new Map<string, Socket>();
  const reasons = new Set<string>();
  const nameOf = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress}:${remotePort}`;
  server.on('connection', (socket: Socket) => {
    const name = nameOf(socket);
    const [oldest] = unfinished.values();
    if (unfinished.size >= MAX_HANDSHAKES) oldest?.destroy();
    unfinished.set(name, socket);
    socket.once('close', () => unfinished.delete(name));
  });
  server.on('secureConnection', (socket) => unfinished.delete(nameOf(socket)));
  server.on('tlsClientError', (error: NodeJS.ErrnoException, socket: TLSSocket) => {
    counts.failedHandshakes += 1;
    // If the certificate was refused, the error says only that the connection has ended.
    const reason = String(socket.authorizationError ?? error.code ?? error.message);
    // Somebody who only connects, like a health check, is normal.
    if (!reasons.has(reason) && reason !== 'ECONNRESET')
      process.stderr.write(`a TLS connection of ${who} was refused: ${reason} (shown once)\n`);
    reasons.add(reason);
    socket.destroy();
  });
  return counts;
}
