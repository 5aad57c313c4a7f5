/** Keys and values in the form of etcd's JSON gateway. */
import { isJsonObject, type Json, type JsonObject } from '../../../src/core/index.ts';

/** A key's value and the revision that wrote it; `null` and 0 if there is none. */
export interface Stored {
  readonly value: Json;
  readonly revision: string;
}

export function keyIn({ kvs }: JsonObject): Stored {
  const [stored] = Array.isArray(kvs) ? kvs : [];
  if (!isJsonObject(stored)) return { value: null, revision: '0' };
  return { value: JSON.parse(decode(stored['value'])) as Json, revision: String(stored['mod_revision']) };
}

/** etcd's gateway takes and returns bytes as base64. */
export function encode(text: string): string {
  return Buffer.from(text).toString('base64');
}

/** The range of all keys that begin with this text, whose last character must be ASCII. */
export function prefixRange(prefix: string): { readonly key: string; readonly range_end: string } {
  const next = String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
  return { key: encode(prefix), range_end: encode(prefix.slice(0, -1) + next) };
}

export function decode(bytes: Json | undefined): string {
  return Buffer.from(String(bytes), 'base64').toString();
}

export function encodeJson(value: Json | undefined): string {
  return encode(JSON.stringify(value ?? null));
}
