/**
 * The module `crypto` of one process. Its random bytes come from the seed, so its keys are no secret. What only computes is Node's own. What
 * takes random numbers inside OpenSSL, where the seed cannot reach, is refused.
 */

import crypto, { type KeyObject } from 'node:crypto';
import { promisify } from 'node:util';
import type { Boot } from './boot.ts';
import { wrongType } from './fs-values.ts';
import { refusing } from './refusals.ts';
import { SeededRandom } from './seeded-random.ts';
import { afterJob } from './thread-pool.ts';
import { createSubtle } from './web-crypto.ts';

type Member = (...args: never[]) => unknown;

const computing = [
  ...['createHash', 'createHmac', 'hash', 'Hash', 'Hmac', 'createCipheriv', 'createDecipheriv', 'Cipheriv', 'Decipheriv'],
  ...['createPrivateKey', 'createPublicKey', 'createSecretKey', 'KeyObject', 'createVerify', 'Verify', 'X509Certificate', 'Certificate'],
  ...['getCiphers', 'getCipherInfo', 'getCurves', 'getHashes', 'getFips', 'timingSafeEqual', 'diffieHellman'],
  ...['privateDecrypt', 'privateEncrypt', 'publicDecrypt', 'pbkdf2Sync', 'scryptSync', 'hkdfSync', 'argon2Sync', 'checkPrimeSync'],
].filter((name) => name in crypto);

export function createCrypto(boot: Boot): object {
  const random = new SeededRandom(boot);
  const synchronous: Record<string, Member> = {
    ...Object.fromEntries(computing.map((name) => [name, Reflect.get(crypto, name)])),
    randomFillSync: (buffer: unknown, offset?: number, size?: number) => random.fill(buffer, offset, size),
    randomUUID: () => random.uuid(),
    getRandomValues: (array: unknown) => random.values(array),
    generateKeySync: (type: 'hmac' | 'aes', options: { length: number }) =>
      crypto.createSecretKey(random.bytes(crypto.generateKeySync(type, options).symmetricKeySize)),
    generateKeyPairSync: (type: string, options?: KeyPairOptions) => encodedPair(random.privateKey(type), options),
    createECDH: (curve: string) => createEcdh(curve, random),
    createSign: (algorithm: string) => createSign(boot, algorithm),
  };
  const randomBytes = withOptionalCallback(boot, (size: unknown) => random.bytes(size));
  const generateKeyPair = withCallback(boot, synchronous['generateKeyPairSync'] as Member, (pair) => Object.values(pair as object));
  Reflect.set(generateKeyPair, promisify.custom, (...args: unknown[]) =>
    promisify(withCallback(boot, synchronous['generateKeyPairSync'] as Member) as () => void)(...(args as [])),
  );
  const asynchronous = ['pbkdf2', 'scrypt', 'hkdf', 'argon2', 'checkPrime', 'randomFill', 'generateKey'].flatMap((name) => {
    const work = synchronous[`${name}Sync`];
    return work === undefined ? [] : [[name, withCallback(boot, work)]];
  });
  const subtle = createSubtle(boot, random);
  const { getRandomValues, randomUUID } = synchronous;
  return refusing(boot, 'crypto', crypto, {
    ...synchronous,
    ...Object.fromEntries(asynchronous),
    randomBytes,
    pseudoRandomBytes: randomBytes,
    generateKeyPair,
    subtle,
    webcrypto: { subtle, getRandomValues, randomUUID },
    randomInt: withOptionalCallback(boot, (first: unknown, second?: unknown) => random.integer(first, second)),
    sign: withOptionalCallback(boot, (algorithm: string, data: Uint8Array, key: KeyObject) =>
      crypto.sign(algorithm, data, repeatable(boot, key)),
    ),
    verify: withOptionalCallback(boot, crypto.verify as Member),
  });
}

/** As in Node, a wrong argument is thrown, not passed to the callback. */
function withCallback(boot: Boot, work: Member, results = (result: unknown): unknown[] => [result]): Member {
  return (...args: unknown[]) => {
    const done = args.pop();
    if (typeof done !== 'function') throw wrongType('callback', 'of type function', done);
    const result = work(...(args as never[]));
    afterJob(boot, () => done(null, ...results(result)));
  };
}

function withOptionalCallback(boot: Boot, work: Member): Member {
  const later = withCallback(boot, work);
  return (...args) => (typeof args.at(-1) === 'function' ? later(...args) : work(...args));
}

interface KeyPairOptions {
  readonly publicKeyEncoding?: crypto.KeyExportOptions<'pem'>;
  readonly privateKeyEncoding?: crypto.KeyExportOptions<'pem'>;
}

function encodedPair(privateKey: KeyObject, { publicKeyEncoding, privateKeyEncoding }: KeyPairOptions = {}): object {
  const publicKey = crypto.createPublicKey(privateKey);
  return {
    publicKey: publicKeyEncoding === undefined ? publicKey : publicKey.export(publicKeyEncoding),
    privateKey: privateKeyEncoding === undefined ? privateKey : privateKey.export(privateKeyEncoding),
  };
}

function createEcdh(curve: string, random: SeededRandom): crypto.ECDH {
  const ecdh = crypto.createECDH(curve);
  // Two bytes less than a coordinate are always below the order of the curve.
  const keyBytes = (crypto.createECDH(curve).generateKeys().length - 1) / 2 - 2;
  const generateKeys = (...args: Parameters<crypto.ECDH['getPublicKey']>): unknown => {
    ecdh.setPrivateKey(random.bytes(keyBytes));
    return ecdh.getPublicKey(...args);
  };
  return Object.assign(ecdh, { generateKeys });
}

function createSign(boot: Boot, algorithm: string): crypto.Sign {
  const signer = crypto.createSign(algorithm);
  const sign = signer.sign.bind(signer);
  return Object.assign(signer, { sign: (key: KeyObject, encoding: 'hex') => sign(repeatable(boot, key), encoding) });
}

/** Returns the key, unless its signatures contain random numbers. */
function repeatable(boot: Boot, key: KeyObject): KeyObject {
  const { key: inner = key, padding } = Object(key);
  const type = (inner instanceof crypto.KeyObject ? inner : crypto.createPrivateKey(key as never)).asymmetricKeyType;
  if (type === 'ed25519' || type === 'ed448' || (type === 'rsa' && padding !== crypto.constants.RSA_PKCS1_PSS_PADDING)) return key;
  return boot.refuse(
    `A signature of the type ${type === 'rsa' ? 'rsa-pss' : type}`,
    'OpenSSL would take real random numbers. Use Ed25519.',
  );
}
