/** A command that needs another kind of process starts again in one. This process then only passes on signals and the exit code. */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { FaultlineError } from '../core/index.ts';
import { leave, signals } from './ending.ts';

const LIMITS = '/proc/self/limits';
/** Enough for Node, the memories of the checker's three modules, and some that wait to be freed. */
const ADDRESS_SPACE_BYTES = 64 * 2 ** 30;

/**
 * V8 reserves 10 GB of addresses for each memory of WebAssembly, unless it is started with this flag. Returns only if this process can have
 * such a memory, or has the flag.
 */
export async function fitAddressSpace(): Promise<void> {
  const flag = '--disable-wasm-trap-handler';
  if (process.execArgv.includes(flag) || hasRoomForWasm()) return;
  const args = [flag, ...process.execArgv, ...process.argv.slice(1)];
  await standInFor(spawn(process.execPath, args, { stdio: ['inherit', 'inherit', 'inherit', 'ipc'] }));
}

function hasRoomForWasm(): boolean {
  const limit = existsSync(LIMITS) ? /^Max address space +(\d+)/m.exec(readFileSync(LIMITS, 'utf8'))?.[1] : undefined;
  return limit === undefined || Number(limit) >= ADDRESS_SPACE_BYTES;
}

export async function standInFor(child: ChildProcess): Promise<void> {
  for (const signal of signals) process.on(signal, () => child.kill(signal));
  const code = await new Promise<number>((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (exitCode, signal) => {
      if (exitCode !== null) resolve(exitCode);
      else reject(new FaultlineError('ended-early', `the command was ended by ${signal} before it had finished`));
    });
  });
  leave(code);
}
