/**
 * A connection from its first `open` on. Opening may take longer than an attempt, as for a driver that starts a JVM, so later attempts wait
 * for the same `open`. An `open` may also never end, as after a lost handshake. No time limit tells the two apart, so a further `open` is
 * begun beside it, and the first connection that arrives is used.
 */

/** The warning of a client whose first connection was not open in time. `doctor` repeats a write after it. */
export const slowOpenWarning = 'opening a connection took longer than `attemptTimeout`, so the next attempt gets that connection';

/** A further `open` begins when this many attempts have timed out since the last one began. */
const TIMEOUTS_PER_OPEN = 2;

export class Opening<Connection> {
  /** Rejects if the latest `open` fails. */
  readonly connection: Promise<Connection>;
  readonly #open: () => Promise<Connection>;
  readonly #discard: (connection: Connection) => void;
  #resolve: (connection: Connection) => void = () => {};
  #reject: (error: unknown) => void = () => {};
  #isPending = true;
  #openCount = 0;
  #timeoutCount = 0;

  /** `discard` gets each connection that arrives after another one, or after a failure. */
  constructor(open: () => Promise<Connection>, discard: (connection: Connection) => void) {
    this.#open = open;
    this.#discard = discard;
    this.connection = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  get isPending(): boolean {
    return this.#isPending;
  }

  /** To be called for each attempt that needs the connection. */
  demand(): void {
    const isDue = this.#openCount === 0 || this.#timeoutCount >= TIMEOUTS_PER_OPEN;
    if (this.#isPending && isDue) this.#begin();
  }

  /** An attempt has timed out while it waited for the connection. */
  timedOut(): void {
    this.#timeoutCount += 1;
  }

  #begin(): void {
    this.#timeoutCount = 0;
    this.#openCount += 1;
    const number = this.#openCount;
    this.#open().then(
      (connection) => {
        if (!this.#isPending) return this.#discard(connection);
        this.#isPending = false;
        this.#resolve(connection);
      },
      (error: unknown) => {
        if (number !== this.#openCount) return;
        this.#isPending = false;
        this.#reject(error);
      },
    );
  }
}
