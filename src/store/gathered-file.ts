import { appendFileSync } from 'node:fs';
import type { FaultlineError } from '../core/index.ts';
import { orUnwritable } from './files.ts';

/** Lines that wait longer survive collections of the young heap, and are then costly to free. */
const GATHERED_LINES_MAX = 1000;

/** A file whose lines come in large numbers: they are buffered and written in blocks. The file exists once it has a line. */
export class GatheredFile {
  readonly #path: string;
  #lines: string[] = [];
  #failure: FaultlineError | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  add(line: string): void {
    this.#lines.push(line);
    if (this.#lines.length >= GATHERED_LINES_MAX) this.flush();
  }

  flush(): void {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#lines.length === 0) return;
    const text = `${this.#lines.join('\n')}\n`;
    this.#lines = [];
    try {
      orUnwritable(this.#path, () => appendFileSync(this.#path, text));
    } catch (error) {
      this.#failure = error as FaultlineError;
      throw error;
    }
  }
}
