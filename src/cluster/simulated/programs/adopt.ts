/** Node's modules belong to the context of the harness. The plain data that they hand to a program gets the prototypes of the program's. */
import type { Boot } from './boot.ts';

type Global = typeof globalThis;

const plainClasses = new Map<unknown, string>(
  [Object, Array, Map, Set, Date, RegExp, ArrayBuffer, DataView, Uint8Array, Uint8ClampedArray, Uint16Array, Uint32Array]
    .concat([Int8Array, Int16Array, Int32Array, Float32Array, Float64Array, BigInt64Array, BigUint64Array] as never[])
    .map(({ prototype, name }) => [prototype, name]),
);

/** Changes the value in place. */
export function adopt<T>(global: Global, value: T, seen?: Set<unknown>): T {
  if (typeof value !== 'object' || value === null) return value;
  const prototype = Object.getPrototypeOf(value);
  const name = plainClasses.get(prototype);
  if (name === undefined && (prototype !== null || seen?.has(value))) return value;
  if (name !== undefined && !Reflect.setPrototypeOf(value, Reflect.get(global, name).prototype)) return value;
  if (ArrayBuffer.isView(value)) adopt(global, value.buffer);
  else if (name === 'Map')
    for (const entry of value as unknown as Map<unknown, unknown>) for (const part of entry) adopt(global, part, seen);
  else {
    const parts = name === 'Set' ? (value as unknown as Set<unknown>) : Object.values(value);
    const visited = name === undefined ? (seen ?? new Set()).add(value) : seen;
    for (const part of parts) adopt(global, part, visited);
  }
  return value;
}

/** Like `adopt`, also for the value of a promise. */
export function adoptResult({ global }: Pick<Boot, 'global'>, result: unknown): unknown {
  return result instanceof Promise ? result.then((value) => adopt(global, value)) : adopt(global, result);
}

/** Makes the functions of a module, which the process has to itself, adopt what they return, and what they pass to a callback. */
export function adoptingResults(boot: Boot, module: object, hasCallbacks: boolean): void {
  const handler: ProxyHandler<(...args: unknown[]) => unknown> = {
    apply(target, self, args) {
      const done = hasCallbacks ? args.at(-1) : undefined;
      if (typeof done === 'function')
        args[args.length - 1] = (...results: unknown[]) => done(...results.map((each) => adopt(boot.global, each)));
      return adoptResult(boot, Reflect.apply(target, self, args));
    },
  };
  for (const key of Object.keys(module)) {
    const { value } = Object.getOwnPropertyDescriptor(module, key) as PropertyDescriptor;
    if (typeof value === 'function' && /^[a-z]/.test(key)) Reflect.set(module, key, new Proxy(value, handler));
    else if (key === 'promises' && value !== undefined) adoptingResults(boot, value, false);
  }
}
