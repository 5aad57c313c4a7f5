/**
 * Delays a change of the disk while other threads of the workload run, as a slow disk would. A server that answers before its fsync shows
 * that mistake only if its client prints the line before the fsync ends, and a disk in memory nearly always wins that race.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { type Ms, orUndefined } from '../../core/index.ts';

/** Some programs never rest. The limit between two lines is well below the age at which a change becomes durable. */
const STEP_DELAY_MAX_MS: Ms = 1000;
const TOTAL_DELAY_MAX_MS: Ms = 10_000;

export class Quiescence {
  readonly #output: string;
  #step = { printed: 0, leftMs: STEP_DELAY_MAX_MS };
  #leftMs = TOTAL_DELAY_MAX_MS;

  /** `output`: the file with the workload's standard output. */
  constructor(output: string) {
    this.#output = output;
  }

  /** Resolves when all threads in the PID namespace of this one wait, the workload has printed more, or a limit is reached. */
  async reached(thread: number): Promise<void> {
    const printed = this.#printed();
    if (printed !== this.#step.printed) this.#step = { printed, leftMs: STEP_DELAY_MAX_MS };
    const step = this.#step;
    let isBusy = true;
    while (isBusy && step.leftMs > 0 && this.#leftMs > 0 && this.#printed() === printed) {
      const startMs = performance.now();
      // One look misses a thread that is woken or started behind it.
      isBusy = hasRunningThread(thread) || hasRunningThread(thread);
      if (isBusy) await delay(1);
      const tookMs = performance.now() - startMs;
      step.leftMs -= tookMs;
      this.#leftMs -= tookMs;
    }
  }

  #printed(): number {
    return statSync(this.#output).size;
  }
}

/** False for the kernel's own requests, which have the thread 0. */
function hasRunningThread(thread: number): boolean {
  const threads = numberedIn(`/proc/${thread}/root/proc`).flatMap((folder) => numberedIn(`${folder}/task`));
  // Reading `stat` instead would wait for a process in `execve`, which may be waiting for this disk.
  return threads.some((folder) => orUndefined(() => readFileSync(`${folder}/status`, 'latin1'))?.includes('\nState:\tR') ?? true);
}

function numberedIn(folder: string): string[] {
  const names = orUndefined(() => readdirSync(folder)) ?? [];
  return names.filter((name) => /^\d+$/.test(name)).map((name) => `${folder}/${name}`);
}
