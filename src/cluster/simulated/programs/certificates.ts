/** The checks of certificates in a simulated handshake. Dates are not checked, because virtual time has nothing to do with today. */
import { X509Certificate } from 'node:crypto';
import { getOrInsert, orUndefined } from '../../../core/index.ts';
import { nodeError } from './refusals.ts';
import type { RunningProcess } from './running-process.ts';

type Pem = string | Uint8Array | readonly (string | Uint8Array)[];

export interface Credentials {
  readonly key?: unknown;
  readonly cert?: Pem | undefined;
  readonly ca?: Pem | undefined;
}

const CHAIN_LENGTH_MAX = 10;
const parsed = new Map<string, X509Certificate>();
const signatures = new Map<string, boolean>();

const problems = {
  UNABLE_TO_GET_ISSUER_CERT: 'unable to get issuer certificate',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'self-signed certificate',
  SELF_SIGNED_CERT_IN_CHAIN: 'self-signed certificate in certificate chain',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'unable to verify the first certificate',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'unable to get local issuer certificate',
};

/** The certificates that one side shows, its own first. Like OpenSSL, it completes a single certificate from its `ca`. */
export function certificateChain({ cert, ca }: Credentials): string[] {
  const given = certificatesIn(Array.isArray(cert) ? cert[0] : cert);
  return given.length === 1 ? pathFrom(given[0] as string, certificatesIn(ca)) : given;
}

/** Node's error for a chain that does not lead to a trusted root; undefined if it does. */
export function whyUntrusted(boot: RunningProcess, chain: readonly string[], { ca }: Credentials): (Error & { code: string }) | undefined {
  const trusted = certificatesIn(ca ?? extraRoots(boot));
  const path = chain[0] === undefined ? [] : pathFrom(chain[0], [...trusted, ...chain]);
  const last = path.at(-1);
  const isRoot = last !== undefined && isIssuedBy(last, last);
  if (isRoot && trusted.includes(last)) return undefined;
  const [ofOne, ofMany] = isRoot
    ? (['DEPTH_ZERO_SELF_SIGNED_CERT', 'SELF_SIGNED_CERT_IN_CHAIN'] as const)
    : (['UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'] as const);
  const code =
    last === undefined || (path.length > 1 && trusted.includes(last)) ? 'UNABLE_TO_GET_ISSUER_CERT' : path.length === 1 ? ofOne : ofMany;
  return Object.assign(nodeError(Error, code, problems[code]), { code });
}

/** The result of `getPeerCertificate`. */
export function describeChain(chain: readonly string[], isDetailed: boolean): object {
  const described = (isDetailed ? chain : chain.slice(0, 1)).map((pem) => ({ ...certificateOf(pem).toLegacyObject() }));
  for (const [index, certificate] of isDetailed ? described.entries() : []) {
    const issuer = described[index + 1] ?? (isIssuedBy(chain[index] as string, chain[index] as string) ? certificate : undefined);
    if (issuer !== undefined) Object.assign(certificate, { issuerCertificate: issuer });
  }
  return described[0] ?? {};
}

function extraRoots(boot: RunningProcess): string | undefined {
  const file = boot.options.command.env['NODE_EXTRA_CA_CERTS'];
  return file === undefined ? undefined : orUndefined(() => (boot.builtin('fs') as typeof import('node:fs')).readFileSync(file, 'utf8'));
}

function certificatesIn(pem: Pem | undefined): string[] {
  const text = [pem ?? []].flat().map((part) => Buffer.from(part).toString());
  return [...text.join('\n').matchAll(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g)].map(([one]) =>
    certificateOf(one).toString(),
  );
}

function pathFrom(first: string, known: readonly string[]): string[] {
  const path = [first];
  for (let last = first; path.length < CHAIN_LENGTH_MAX && !isIssuedBy(last, last); last = path.at(-1) as string) {
    const issuer = known.find((each) => certificateOf(each).ca && isIssuedBy(last, each));
    if (issuer === undefined) break;
    path.push(issuer);
  }
  return path;
}

function isIssuedBy(subject: string, issuer: string): boolean {
  return getOrInsert(signatures, subject + issuer, () => {
    const one = certificateOf(subject);
    const other = certificateOf(issuer);
    return one.issuer === other.subject && one.verify(other.publicKey);
  });
}

function certificateOf(pem: string): X509Certificate {
  return getOrInsert(parsed, pem, () => new X509Certificate(pem));
}
