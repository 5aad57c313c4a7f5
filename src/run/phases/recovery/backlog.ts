import type { Json, NodeId, ResolvedSystem } from '../../../core/index.ts';
import { answersIn, byService } from '../statuses.ts';

/**
 * Follows the sum of the services' `backlog` during one liveness check. The bound begins again whenever the backlog is lower than at its
 * last beginning. A backlog is a natural number, so the check still ends.
 */
export class Backlog {
  readonly #system: ResolvedSystem;
  #latest: number | undefined;
  /** The backlog must fall below this to renew the bound. In the first bound it is the highest value seen, as work may show up late. */
  #toBeat = 0;
  #isFirstBound = true;

  constructor(system: ResolvedSystem) {
    this.#system = system;
  }

  /** Statuses count only if all nodes answered, because a missing one could hide work. */
  note(bodies: ReadonlyMap<NodeId, Json | undefined>): void {
    if (this.#system.services.every(({ probes }) => probes.backlog === undefined)) return;
    const known = answersIn(bodies);
    if (known.size < bodies.size) return;
    const backlogs = byService(this.#system, known).flatMap(([{ probes }, own]) => probes.backlog?.(own) ?? []);
    this.#latest = backlogs.length === 0 ? undefined : backlogs.reduce((sum, each) => sum + each);
    if (this.#isFirstBound) this.#toBeat = Math.max(this.#toBeat, this.#latest ?? 0);
  }

  /** Called when the bound has passed. Returns whether it begins again. */
  renewBound(): boolean {
    if (this.#latest === undefined || this.#latest >= this.#toBeat) return false;
    this.#toBeat = this.#latest;
    this.#isFirstBound = false;
    return true;
  }
}
