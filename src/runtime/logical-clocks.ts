import type { JsonObject } from '../core/index.ts';
import { ByteReader, ByteWriter } from './bytes.ts';
import type { NodeId } from './env.ts';

/** By process: how many of its events are known to have happened. */
type VectorTime = Readonly<Record<string, number>>;

/** How a process changes its clocks. The system `logical-clocks` plants bugs by replacing one of the rules. */
export interface ClockRules {
  /** The process's own entry in vector clocks. A restarted node is another process: it has forgotten what the first one knew. */
  entryOf(node: NodeId, boot: number): string;
  /** Do the clocks count an event of this kind? */
  counts(event: string): boolean;
  /** The Lamport clock after a message, which is older than the receipt. */
  later(own: number, received: number): number;
  /** One entry of the vector clock after a message. */
  merged(own: number, received: number): number;
}

export const correctClockRules: ClockRules = {
  entryOf: (node, boot) => (boot === 1 ? node : `${node}/${boot}`),
  counts: () => true,
  later: Math.max,
  merged: Math.max,
};

/** The rules for a system whose settings have `clocks: true`. By default there are no logical clocks. */
export function configuredClockRules({ clocks }: JsonObject): ClockRules | undefined {
  return clocks === true ? correctClockRules : undefined;
}

/**
 * The logical clocks of one process: Lamport's (1978), and a vector clock (Fidge and Mattern, 1988). Every trace event shows both, and every
 * message carries them.
 */
export class LogicalClocks {
  readonly #rules: ClockRules;
  readonly #own: string;
  #lamport = 0;
  #vector: VectorTime = {};

  constructor(rules: ClockRules, node: NodeId, boot: number) {
    this.#rules = rules;
    this.#own = rules.entryOf(node, boot);
  }

  /** Counts an event and returns the times that it has. */
  tick(event: string): { readonly lamport: number; readonly vector: VectorTime } {
    if (this.#rules.counts(event)) {
      this.#lamport += 1;
      this.#vector = { ...this.#vector, [this.#own]: (this.#vector[this.#own] ?? 0) + 1 };
    }
    return { lamport: this.#lamport, vector: this.#vector };
  }

  /** The times of the last event, for a message. */
  encode(): Uint8Array {
    const writer = new ByteWriter();
    writer.count(this.#lamport);
    for (const [process, count] of Object.entries(this.#vector)) {
      writer.text(process);
      writer.count(count);
    }
    return writer.take();
  }

  /** Takes over the times of a message, if it has any. False if the bytes are damaged. */
  learn(bytes: Uint8Array | undefined): boolean {
    if (bytes === undefined) return true;
    const reader = new ByteReader(bytes);
    const lamport = reader.count();
    const vector: Record<string, number> = { ...this.#vector };
    while (!reader.done && !reader.failed) {
      const process = reader.text();
      vector[process] = this.#rules.merged(vector[process] ?? 0, reader.count());
    }
    if (reader.failed) return false;
    this.#lamport = this.#rules.later(this.#lamport, lamport);
    this.#vector = vector;
    return true;
  }
}
