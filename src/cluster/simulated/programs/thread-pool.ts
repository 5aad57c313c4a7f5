/** Work that Node gives to its thread pool. It is done at once, and its result arrives after a time that the seed chooses. */
import zlib from 'node:zlib';
import type { Boot } from './boot.ts';

/** A job takes the first figure, plus a seeded part of the second. */
const JOB_US = [30, 500] as const;

const durations = new WeakMap<Boot, () => number>();

export function afterJob(boot: Boot, callback: () => void): void {
  boot.assertAlive();
  boot.complete(JOB_US[0] + JOB_US[1] * durationGenerator(boot)(), callback);
}

function durationGenerator(boot: Boot): () => number {
  const draw = durations.get(boot) ?? boot.draws('thread pool');
  durations.set(boot, draw);
  return draw;
}

/** The native object behind a stream of `zlib`. */
interface ZlibHandle {
  onerror(...args: unknown[]): void;
  writeSync(...args: unknown[]): void;
}

type ZlibPatch = readonly [owner: object, key: string, replacement: (boot: Boot, handle: ZlibHandle, ...args: unknown[]) => unknown];

/** What each handle calls when a write has ended. */
const afterWrite = new WeakMap<ZlibHandle, () => void>();

/** For `host-patches.ts`: with these, all of Node's own `zlib` runs on virtual time. */
export function zlibPatches(): ZlibPatch[] {
  const kinds = ['Inflate', 'BrotliCompress', 'BrotliDecompress', 'ZstdCompress', 'ZstdDecompress'].filter((kind) => kind in zlib);
  return kinds.flatMap((kind): ZlibPatch[] => {
    const stream: { _handle: object; close(): void } = Reflect.construct(Reflect.get(zlib, kind), []);
    const prototype = Object.getPrototypeOf(stream._handle);
    stream.close();
    const { init } = prototype;
    const remember = (_boot: Boot, handle: ZlibHandle, ...args: unknown[]): unknown => {
      afterWrite.set(handle, args.find((argument) => typeof argument === 'function') as () => void);
      return init.apply(handle, args);
    };
    return [
      [prototype, 'init', remember],
      [prototype, 'write', write],
    ];
  });
}

function write(boot: Boot, handle: ZlibHandle, ...args: unknown[]): void {
  const { onerror } = handle;
  let conclude = (): void => afterWrite.get(handle)?.call(handle);
  handle.onerror = (...error) => {
    conclude = () => onerror.apply(handle, error);
  };
  handle.writeSync(...args);
  handle.onerror = onerror;
  afterJob(boot, conclude);
}
