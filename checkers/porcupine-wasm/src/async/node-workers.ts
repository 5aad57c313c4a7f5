import { createRequire } from 'node:module';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { Worker } from 'node:worker_threads';
import type { PartitionResult } from '../evidence.ts';
import type { Share, Workers } from './check-async.ts';

/** The compiled program of a thread, even if this file runs from source. Undefined in a bundle that does not contain the package. */
function program(): string | undefined {
  // Within Faultline, the package is a folder that Yarn does not know by name. Within a bundle, only its name leads to it.
  const manifest = tryResolve('#porcupine-wasm-manifest') ?? tryResolve('porcupine-wasm/package.json');
  return manifest === undefined ? undefined : join(dirname(manifest), 'dist', 'async', 'worker.js');
}

function tryResolve(specifier: string): string | undefined {
  try {
    return createRequire(import.meta.url).resolve(specifier);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'MODULE_NOT_FOUND' || code === 'ERR_PACKAGE_IMPORT_NOT_DEFINED') return undefined;
    throw error;
  }
}

export const runInWorkers: Workers = {
  count: availableParallelism(),
  run(shares) {
    const workers = start(shares);
    if (workers === undefined) return undefined;
    // If one worker fails, the others are stopped too.
    return Promise.all(workers.map(awaitWorkerResults)).finally(() => Promise.all(workers.map((worker) => worker.terminate())));
  },
};

/** Undefined if the program of the threads is missing, or if the operations contain data that cannot be sent to a thread. */
function start(shares: readonly Share[]): Worker[] | undefined {
  const file = program();
  if (file === undefined) return undefined;
  const workers: Worker[] = [];
  try {
    for (const share of shares) workers.push(new Worker(file, { workerData: share }));
    return workers;
  } catch (error) {
    for (const worker of workers) void worker.terminate();
    if (error instanceof DOMException && error.name === 'DataCloneError') return undefined;
    throw error;
  }
}

function awaitWorkerResults(worker: Worker): Promise<PartitionResult[]> {
  return new Promise((resolve, reject) => {
    worker.once('message', resolve);
    worker.once('error', reject);
    worker.once('exit', (code) => reject(new Error(`porcupine-wasm: a worker thread ended with code ${code} before it had a result`)));
  });
}
