import type { Ms, NodeObservation } from '../core/index.ts';
import { GatheredFile } from './gathered-file.ts';

/** Maximum age of a buffered observation, in the run's time: a live view reads the file. */
const AGE_MAX_MS: Ms = 250;

/** Writes what nodes report. A node that replays its log applies thousands of entries in one instant, and only the last of them is written. */
export class ObservationFile {
  readonly #file: GatheredFile;
  #last: NodeObservation | undefined;
  #writtenAtMs: Ms = 0;

  constructor(path: string) {
    this.#file = new GatheredFile(path);
  }

  add(observation: NodeObservation): void {
    if (this.#last !== undefined && !replaces(observation, this.#last)) this.#file.add(JSON.stringify(this.#last));
    this.#last = observation;
    if (observation.role === undefined && observation.atMs < this.#writtenAtMs + AGE_MAX_MS) return;
    this.flush();
    this.#writtenAtMs = observation.atMs;
  }

  flush(): void {
    if (this.#last !== undefined) this.#file.add(JSON.stringify(this.#last));
    this.#last = undefined;
    this.#file.flush();
  }
}

function replaces(next: NodeObservation, last: NodeObservation): boolean {
  const isSameInstant = next.atMs === last.atMs && next.node === last.node && next.boot === last.boot;
  return isSameInstant && next.progress?.applied !== undefined && tellsOnlyApplied(last);
}

function tellsOnlyApplied({ node: _node, boot: _boot, atMs: _atMs, progress, ...others }: NodeObservation): boolean {
  return progress?.applied !== undefined && Object.keys(progress).length === 1 && Object.keys(others).length === 0;
}
