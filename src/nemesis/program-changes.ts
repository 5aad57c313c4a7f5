/** Compares what nodes run before and after they get another binary. A module whose `launch` ignores the setting upgrades nothing. */
import type { Processes } from '../cluster/index.ts';
import { forAll, type NodeId } from '../core/index.ts';

export class ProgramChanges {
  readonly #identify: NonNullable<Processes['identifyProgram']>;
  readonly #before = new Map<NodeId, string | undefined>();
  readonly #isUnchanged = new Map<NodeId, boolean>();
  #comparingCount = 0;
  #compared: (() => void) | undefined;

  constructor(identify: NonNullable<Processes['identifyProgram']>) {
    this.#identify = identify;
  }

  /** Undefined unless a node was seen both before and after. */
  get unchanged(): NodeId[] | undefined {
    const results = [...this.#isUnchanged];
    return results.length === 0 ? undefined : results.flatMap(([node, isUnchanged]) => (isUnchanged ? [node] : [])).sort();
  }

  lookBefore(nodes: readonly NodeId[], done: () => void): void {
    const look = (node: NodeId, seen: () => void): void =>
      this.#identify(node, (program) => {
        this.#before.set(node, program);
        seen();
      });
    forAll(nodes, look, done);
  }

  /** To be called when the node is ready for the first time with the other binary. */
  compare(node: NodeId): void {
    const before = this.#before.get(node);
    if (before === undefined) return;
    this.#comparingCount += 1;
    this.#identify(node, (after) => {
      if (after !== undefined) this.#isUnchanged.set(node, after === before);
      this.#comparingCount -= 1;
      this.#settle();
    });
  }

  /** Calls back once the comparisons that have begun are over. */
  whenCompared(done: () => void): void {
    this.#compared = done;
    this.#settle();
  }

  #settle(): void {
    if (this.#comparingCount > 0) return;
    const compared = this.#compared;
    this.#compared = undefined;
    compared?.();
  }
}
