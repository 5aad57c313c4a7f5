/** `crypto.subtle`. Node has it only on its thread pool, so each algorithm is done here with the synchronous functions of `crypto`. */
import crypto, { KeyObject, type webcrypto } from 'node:crypto';
import { types } from 'node:util';
import type { Boot } from './boot.ts';
import { wrongType } from './fs-values.ts';
import { refused } from './refusals.ts';
import type { SeededRandom } from './seeded-random.ts';
import { afterJob } from './thread-pool.ts';

type Key = webcrypto.CryptoKey;
type Usage = webcrypto.KeyUsage;

interface Algorithm {
  /** In capitals. */
  readonly name: string;
  readonly hash?: unknown;
  readonly length?: number;
  readonly iterations?: number;
  readonly tagLength?: number;
  readonly public?: Key;
  readonly [field: string]: unknown;
}

const real = crypto.webcrypto.subtle;
const hashes: Readonly<Record<string, string>> = { 'SHA-1': 'sha1', 'SHA-256': 'sha256', 'SHA-384': 'sha384', 'SHA-512': 'sha512' };
const publicUsages: readonly Usage[] = ['verify'];

export function createSubtle(boot: Boot, random: SeededRandom): object {
  const subtle = new Subtle(boot, random);
  const names = Object.getOwnPropertyNames(Object.getPrototypeOf(real)).filter((name) => name !== 'constructor');
  return Object.fromEntries(
    names.map((name) => [name, Reflect.get(subtle, name)?.bind(subtle) ?? refused(boot, `crypto.subtle.${name}`, Object)]),
  );
}

class Subtle {
  readonly #boot: Boot;
  readonly #random: SeededRandom;

  constructor(boot: Boot, random: SeededRandom) {
    this.#boot = boot;
    this.#random = random;
  }

  async digest(algorithm: unknown, data: unknown): Promise<ArrayBuffer> {
    return this.#later(crypto.createHash(resolveHashName(algorithm)).update(bufferSourceBytes(data)).digest());
  }

  /** Node imports keys without its thread pool. */
  importKey(...args: unknown[]): Promise<Key> {
    return Reflect.apply(real.importKey, real, args);
  }

  async exportKey(format: 'raw' | 'jwk' | 'spki' | 'pkcs8', key: Key): Promise<unknown> {
    if (format === 'jwk' || key.type === 'secret' || !key.extractable) return real.exportKey(format as 'raw', key);
    if ((format === 'pkcs8') !== (key.type === 'private'))
      throw new DOMException(`Unable to export a ${key.type} key in the format ${format}`, 'InvalidAccessError');
    if (format !== 'raw') return this.#later(KeyObject.from(key).export({ type: format, format: 'der' }));
    const { x = '', y } = KeyObject.from(key).export({ format: 'jwk' });
    const parts = y === undefined ? [x] : ['BA', x, y];
    return this.#later(Buffer.concat(parts.map((part) => Buffer.from(part, 'base64url'))));
  }

  async generateKey(given: unknown, extractable: boolean, usages: Usage[]): Promise<unknown> {
    const algorithm = algorithmOf(given);
    const { name } = algorithm;
    if (name === 'HMAC' || name.startsWith('AES-'))
      return this.importKey('raw', await this.#later(this.#random.bytes(keyBitsOf(algorithm) / 8)), given, extractable, usages);
    const privateKey = this.#random.privateKey(name.toLowerCase());
    const publicBytes = await this.#later(crypto.createPublicKey(privateKey).export({ type: 'spki', format: 'der' }));
    const [forPublic, forPrivate] = [true, false].map((isPublic) => usages.filter((usage) => publicUsages.includes(usage) === isPublic));
    return {
      publicKey: await this.importKey('spki', publicBytes, given, true, forPublic),
      privateKey: await this.importKey('pkcs8', privateKey.export({ type: 'pkcs8', format: 'der' }), given, extractable, forPrivate),
    };
  }

  async sign(given: unknown, key: Key, data: unknown): Promise<ArrayBuffer> {
    const { name } = algorithmFor(given, key, 'sign');
    if (name === 'HMAC') return this.#later(hmacOf(key, data));
    if (name !== 'RSASSA-PKCS1-V1_5' && !name.startsWith('ED')) this.#refuse('sign', name);
    return this.#later(crypto.sign(name.startsWith('ED') ? null : hashOfKey(key), bufferSourceBytes(data), KeyObject.from(key)));
  }

  async verify(given: unknown, key: Key, signature: unknown, data: unknown): Promise<boolean> {
    const { name, hash, saltLength } = algorithmFor(given, key, 'verify');
    if (!/^(HMAC|ED|RSA|ECDSA)/.test(name)) this.#refuse('verify', name);
    const digest = name.startsWith('ED') ? null : name === 'ECDSA' ? resolveHashName(hash) : hashOfKey(key);
    const padding = name === 'RSA-PSS' ? { padding: crypto.constants.RSA_PKCS1_PSS_PADDING, saltLength: Number(saltLength) } : {};
    const isValid =
      name === 'HMAC'
        ? hmacOf(key, data).equals(bufferSourceBytes(signature))
        : crypto.verify(
            digest,
            bufferSourceBytes(data),
            { key: KeyObject.from(key), dsaEncoding: 'ieee-p1363', ...padding },
            bufferSourceBytes(signature),
          );
    await this.#later(new Uint8Array());
    return isValid;
  }

  encrypt(given: unknown, key: Key, data: unknown): Promise<ArrayBuffer> {
    return this.#cipher('encrypt', given, key, data);
  }

  decrypt(given: unknown, key: Key, data: unknown): Promise<ArrayBuffer> {
    return this.#cipher('decrypt', given, key, data);
  }

  async deriveBits(given: unknown, key: Key, bits?: number | null): Promise<ArrayBuffer> {
    return this.#later(this.#derive(algorithmFor(given, key, 'deriveBits'), key, bits ?? undefined));
  }

  async deriveKey(given: unknown, key: Key, derived: unknown, extractable: boolean, usages: Usage[]): Promise<Key> {
    const bytes = this.#derive(algorithmFor(given, key, 'deriveKey'), key, keyBitsOf(algorithmOf(derived)));
    return this.importKey('raw', await this.#later(bytes), derived, extractable, usages);
  }

  #derive(algorithm: Algorithm, key: Key, bits: number | undefined): Uint8Array {
    const { name, hash, salt, info, iterations = 0 } = algorithm;
    const secret = KeyObject.from(key);
    if (algorithm.public !== undefined)
      return crypto.diffieHellman({ privateKey: secret, publicKey: KeyObject.from(algorithm.public) }).subarray(0, bits && bits / 8);
    if (bits === undefined || bits % 8 !== 0) throw new DOMException('length must be a multiple of 8', 'OperationError');
    if (name === 'PBKDF2') return crypto.pbkdf2Sync(secret.export(), bufferSourceBytes(salt), iterations, bits / 8, resolveHashName(hash));
    if (name === 'HKDF')
      return new Uint8Array(crypto.hkdfSync(resolveHashName(hash), secret, bufferSourceBytes(salt), bufferSourceBytes(info), bits / 8));
    return this.#refuse('deriveBits', name);
  }

  async #cipher(usage: 'encrypt' | 'decrypt', given: unknown, key: Key, data: unknown): Promise<ArrayBuffer> {
    const { name, iv, counter, additionalData, tagLength = 128 } = algorithmFor(given, key, usage);
    const [, mode] = /^AES-(GCM|CBC|CTR)$/.exec(name) ?? this.#refuse(usage, name);
    const secret = KeyObject.from(key).export();
    const kind = `aes-${secret.length * 8}-${mode}`.toLowerCase() as crypto.CipherGCMTypes;
    const input = bufferSourceBytes(data);
    const start = bufferSourceBytes(mode === 'CTR' ? counter : iv);
    const authTagLength = mode === 'GCM' ? tagLength / 8 : 0;
    const options = mode === 'GCM' ? { authTagLength } : undefined;
    try {
      const cipher = usage === 'encrypt' ? crypto.createCipheriv(kind, secret, start, options) : undefined;
      const decipher = usage === 'decrypt' ? crypto.createDecipheriv(kind, secret, start, options) : undefined;
      const either = (cipher ?? decipher) as crypto.CipherGCM;
      const end = input.length - (decipher === undefined ? 0 : authTagLength);
      if (mode === 'GCM' && additionalData !== undefined) either.setAAD(bufferSourceBytes(additionalData));
      if (mode === 'GCM') decipher?.setAuthTag(input.subarray(end));
      const output = [either.update(input.subarray(0, end)), either.final()];
      return this.#later(Buffer.concat(mode === 'GCM' && cipher !== undefined ? [...output, cipher.getAuthTag()] : output));
    } catch {
      await this.#later(new Uint8Array());
      throw new DOMException('The operation failed for an operation-specific reason', 'OperationError');
    }
  }

  #later(bytes: Uint8Array): Promise<ArrayBuffer> {
    return new Promise((resolve) => afterJob(this.#boot, () => resolve(new Uint8Array(bytes).buffer)));
  }

  #refuse(method: string, algorithm: string): never {
    return this.#boot.refuse(`crypto.subtle.${method} with ${algorithm}`);
  }
}

function algorithmOf(given: unknown): Algorithm {
  const fields = typeof given === 'string' ? { name: given } : Object(given);
  return { ...fields, name: String(fields.name).toUpperCase() };
}

function algorithmFor(given: unknown, key: Key, usage: Usage): Algorithm {
  const algorithm = algorithmOf(given);
  if (algorithm.name === algorithmOf(key.algorithm).name && key.usages.includes(usage)) return algorithm;
  throw new DOMException(`Unable to use this key to ${usage}`, 'InvalidAccessError');
}

function resolveHashName(algorithm: unknown): string {
  const hash = hashes[algorithmOf(algorithm).name];
  if (hash === undefined) throw new DOMException('Unrecognized algorithm name', 'NotSupportedError');
  return hash;
}

function hashOfKey(key: Key): string {
  return resolveHashName(algorithmOf(key.algorithm).hash);
}

function hmacOf(key: Key, data: unknown): Buffer {
  return crypto.createHmac(hashOfKey(key), KeyObject.from(key)).update(bufferSourceBytes(data)).digest();
}

/** The key of an HMAC has the block size of its hash, unless a length is given. */
function keyBitsOf({ length, hash }: Algorithm): number {
  return length ?? (['sha1', 'sha256'].includes(resolveHashName(hash)) ? 512 : 1024);
}

function bufferSourceBytes(data: unknown): Uint8Array {
  if (ArrayBuffer.isView(data)) return new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
  if (types.isArrayBuffer(data)) return new Uint8Array(data);
  throw wrongType('data', 'an instance of ArrayBuffer, Buffer, TypedArray, or DataView', data);
}
