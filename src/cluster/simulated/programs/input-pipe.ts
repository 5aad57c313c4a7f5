import { Readable } from 'node:stream';
import type { Boot } from './boot.ts';

/** The standard input of a process to which the harness writes. It never ends, and keeps the process alive while the process reads it. */
export class InputPipe {
  readonly #boot: Boot;
  #stream: Readable | undefined;
  #unread = '';
  #isWanted = false;
  #isScheduled = false;
  #isHeld = false;

  constructor(boot: Boot) {
    this.#boot = boot;
  }

  get unreadChars(): number {
    return this.#unread.length;
  }

  write(text: string): void {
    this.#unread += text;
    this.#schedule();
  }

  /** `process.stdin`. */
  open(): Readable {
    const read = (): void => {
      this.#isWanted = true;
      this.#hold(true);
      this.#schedule();
    };
    const stream = new Readable({ read });
    this.#stream = stream;
    stream.on('pause', () => this.#hold(false));
    stream.on('resume', () => this.#hold(true));
    stream.on('close', () => this.#hold(false));
    return stream;
  }

  #hold(isHeld: boolean): void {
    if (isHeld !== this.#isHeld) this.#boot.hold(isHeld ? 1 : -1);
    this.#isHeld = isHeld;
  }

  /** As from a real pipe, one read takes everything that has been written until the process wakes up. */
  #schedule(): void {
    if (this.#isScheduled || !this.#isWanted || this.#unread === '') return;
    this.#isScheduled = true;
    this.#boot.ready(() => {
      const bytes = Buffer.from(this.#unread);
      this.#unread = '';
      this.#isScheduled = false;
      this.#isWanted = false;
      this.#stream?.push(bytes);
    });
  }
}
