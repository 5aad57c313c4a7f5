/** Tests of the values that a user's module gives to Faultline, and their text in messages. */
import { inspect } from 'node:util';
import type { Json } from '../core/index.ts';

/** How many characters of a wrong value a message shows. */
const SHOWN_CHARS = 60;
const JSON_DEPTH_MAX = 200;

/** Whether JSON can hold the value, at any depth up to the limit. A value that contains itself is not JSON. */
export function isJson(value: unknown, depthLeft: number = JSON_DEPTH_MAX): value is Json {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return true;
  if (typeof value === 'number') return Number.isFinite(value);
  if (depthLeft === 0) return false;
  const parts = Array.isArray(value) ? value : isPlainObject(value) ? Object.values(value) : undefined;
  return parts?.every((part) => isJson(part, depthLeft - 1)) ?? false;
}

/** A short text for the actual value in a message. */
export function shown(value: unknown): string {
  if (value === undefined) return 'nothing';
  if (isThenable(value)) return 'a promise';
  if (typeof value === 'function') return 'a function';
  if (typeof value === 'object' && value !== null && !isPlainObject(value) && !Array.isArray(value)) return `a ${value.constructor.name}`;
  const text = isJson(value) ? JSON.stringify(value) : inspect(value, { breakLength: Number.POSITIVE_INFINITY });
  return text.length > SHOWN_CHARS ? `${text.slice(0, SHOWN_CHARS)}...` : text;
}

export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof value === 'object' && value !== null && 'then' in value && typeof value.then === 'function';
}

/** The names of these functions that the value does not have. */
export function missingFunctions(value: unknown, names: readonly string[]): string[] {
  const fields: Readonly<Record<string, unknown>> = Object(value);
  return names.filter((name) => typeof fields[name] !== 'function');
}

export function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || prototype === Object.prototype;
}

export function isText(value: unknown): value is string {
  return typeof value === 'string';
}

/** Freezes a value and everything in it. Used for values that are shared, such as the states of a model and the events of a run. */
export function frozen<T>(value: T): T {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value;
  // The value is frozen before its parts, because a part may be the value itself.
  Object.freeze(value);
  for (const part of Object.values(value)) frozen(part);
  return value;
}
