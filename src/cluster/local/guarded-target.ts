/**
 * The guard's part in a run on an attached cluster. It holds the cluster's name on this machine, and ends the faults that are commands
 * when the harness dies or freezes. It frees the name only afterwards, so no run begins during the fault of another.
 */
import { createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type Ms, orUndefined } from '../../core/index.ts';
import type { FirstProcess } from './process-tree.ts';
import { readStartTime } from './procfs.ts';
import { describeFailure, runShellCommand, type ShellCommand } from './shell-command.ts';

/** While a command waits to be undone, the harness sends a heartbeat this often. It counts as frozen after so many silent periods. */
export const BEAT_MS: Ms = 1000;
const SILENT_BEATS_MAX = 5;
/** The guard of a killed run may still be undoing its faults. */
const LOCK_WAIT_MS: Ms = 3000;
const LOCK_POLL_MS: Ms = 100;

export interface Undo {
  /** For guard.log. */
  readonly title: string;
  readonly command: ShellCommand;
}

export class GuardedTarget {
  readonly undos: Map<number, Undo> = new Map();
  /** The programs of `exec`. Their descendants may be the watchdog of a host, so only they themselves are killed. */
  readonly transports: FirstProcess[] = [];
  #silentBeats = 0;
  #undone: Promise<string[]> = Promise.resolve([]);

  beat(): void {
    this.#silentBeats = 0;
  }

  /** Periods are counted, so a machine that was suspended has no frozen harness. */
  watch(frozen: () => void): void {
    const tick = (): void => {
      this.#silentBeats = this.undos.size === 0 ? 0 : this.#silentBeats + 1;
      if (this.#silentBeats === SILENT_BEATS_MAX) frozen();
    };
    setInterval(tick, BEAT_MS).unref();
  }

  /** Resolves to a sentence for each undo so far, when all have ended. */
  undoAll(): Promise<string[]> {
    const results = [...this.undos.values()].map(async ({ title, command }) => {
      const result = await runShellCommand(command);
      // The output may have secrets, which only the harness knows.
      return result.failure === undefined
        ? `Ran ${title}.`
        : `Failed: ${title} ${describeFailure({ ...result, output: '', errorOutput: '' })}.`;
    });
    this.undos.clear();
    this.#undone = Promise.all([this.#undone, ...results]).then((sentences) => sentences.flat());
    return this.#undone;
  }

  killTransports(): void {
    for (const { pid, startTime } of this.transports) {
      if (startTime !== null && readStartTime(pid) === startTime) orUndefined(() => process.kill(pid, 'SIGKILL'));
    }
  }
}

/** Resolves to whether this process now holds the name, until it ends. The lock is a listening socket. */
export async function holdName(name: string): Promise<boolean> {
  const id = `faultline-attached-${createHash('sha256').update(name).digest('hex').slice(0, 16)}`;
  const isAbstract = process.platform === 'linux';
  const path = isAbstract ? `\0${id}` : join(tmpdir(), id);
  for (let waitedMs = 0; waitedMs < LOCK_WAIT_MS; waitedMs += LOCK_POLL_MS) {
    if (await listen(path)) return true;
    if (!isAbstract && !(await isListening(path))) rmSync(path, { force: true });
    await delay(LOCK_POLL_MS);
  }
  return false;
}

function listen(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).unref();
    server.once('error', () => resolve(false));
    server.listen(path, () => resolve(true));
  });
}

function isListening(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(path, () => resolve(true));
    socket.once('error', () => resolve(false));
  });
}
