/** Holds the clients back while a `pause-load` is active, and lets them run at full speed. Probes and final reads do not pass this gate. */
import type { NodeId } from '../core/index.ts';
import type { ActiveFault } from './active-fault.ts';

export class LoadGate {
  /** Whether clients ignore the rate now. */
  isAtFullSpeed = false;
  /** For each active fault: its nodes, and the clients that it has held. */
  readonly #holds = new Set<{ readonly nodes: readonly NodeId[]; count: number }>();
  readonly #waiting: (() => void)[] = [];

  /** Calls `proceed` at once, or when the last fault of this node has ended. */
  pass(node: NodeId, proceed: () => void): void {
    const holds = [...this.#holds].filter(({ nodes }) => nodes.includes(node));
    if (holds.length === 0) return proceed();
    this.#waiting.push(() => this.pass(node, proceed));
    for (const hold of holds) hold.count += 1;
  }

  createFault(nodes: readonly NodeId[]): ActiveFault {
    const hold = { nodes, count: 0 };
    return {
      begin: (done) => {
        this.#holds.add(hold);
        done();
      },
      end: (done) => {
        this.#holds.delete(hold);
        done();
        for (const tryAgain of this.#waiting.splice(0)) tryAgain();
      },
      proof: () => ({ state: hold.count > 0 ? 'in-force' : 'idle', effect: { heldClients: hold.count } }),
    };
  }
}
