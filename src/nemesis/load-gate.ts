/** Holds the clients back while a `pause-load` is active. Probes and final reads do not pass this gate. */
import type { ActiveFault } from './active-fault.ts';

export class LoadGate {
  /** For each active fault: the clients that it has held. */
  readonly #holds = new Set<{ count: number }>();
  readonly #waiting: (() => void)[] = [];

  /** Calls `proceed` at once, or when the last fault has ended. */
  pass(proceed: () => void): void {
    if (this.#holds.size === 0) return proceed();
    this.#waiting.push(proceed);
    for (const hold of this.#holds) hold.count += 1;
  }

  createFault(): ActiveFault {
    const hold = { count: 0 };
    return {
      begin: (done) => {
        this.#holds.add(hold);
        done();
      },
      end: (done) => {
        this.#holds.delete(hold);
        done();
        for (const proceed of this.#waiting.splice(0)) this.pass(proceed);
      },
      proof: () => ({ state: hold.count > 0 ? 'in-force' : 'idle', effect: { heldClients: hold.count } }),
    };
  }
}
