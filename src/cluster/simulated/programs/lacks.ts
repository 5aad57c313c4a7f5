/**
 * A program may try something that the simulation lacks and do well without it, like an optional addon or a collector of traces. It gets the
 * error of a machine that lacks it too. If it then fails, it needed it after all, and the run ends as not simulated instead of blaming it.
 */
import { FaultlineError } from '../../../core/index.ts';

const OUTPUT_CHARS_KEPT = 4096;

export class Lacks {
  #addon: FaultlineError | undefined;
  /** Each port that was dialled in vain, and whether it is still none of the nodes'. */
  readonly #ports = new Map<number, { readonly title: string; isForeign(): boolean }>();
  #lastOutput = '';

  add(refusal: FaultlineError): void {
    this.#addon ??= refusal;
  }

  addPort(port: number, title: string, isForeign: () => boolean): void {
    this.#ports.set(port, { title, isForeign });
  }

  printed(text: string): void {
    if (this.#ports.size > 0) this.#lastOutput = (this.#lastOutput + text).slice(-OUTPUT_CHARS_KEPT);
  }

  /** Why a process has ended with an error, if the simulation is to blame. A port counts if its last output names it. */
  causeOfExit(): FaultlineError | undefined {
    return this.#addon ?? this.#ofPort((port) => new RegExp(`:${port}\\b`).test(this.#lastOutput));
  }

  /** Why a node that has never been ready did not start, if the simulation may be to blame. */
  causeOfFailedStart(): FaultlineError | undefined {
    return this.#addon ?? this.#ofPort(() => true);
  }

  #ofPort(counts: (port: number) => boolean): FaultlineError | undefined {
    const found = [...this.#ports].find(([port, { isForeign }]) => isForeign() && counts(port));
    return found && new FaultlineError('cannot-simulate', foreignPort(found[1].title, found[0]));
  }
}

export function foreignPort(title: string, port: number): string {
  return `${title} dials port ${port}, which no simulated node has.\nA simulation cannot reach servers of the host, such as a database; \`faultline run\` can.`;
}
