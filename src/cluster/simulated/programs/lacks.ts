/**
 * A program may try something that the simulation lacks and do well without it, like an optional addon or a collector of traces. It gets the
 * error of a machine that lacks it too. If it fails because of that, it needed it after all, and the run ends as not simulated instead of blaming it.
 */
import { FaultlineError } from '../../../core/index.ts';

const OUTPUT_CHARS_KEPT = 4096;
/** A process that fails this soon after it has missed an addon, or has printed that error, fails because of it. */
const CONSEQUENCE_US = 100_000;

interface MissedAddon {
  readonly refusal: FaultlineError;
  /** Virtual time of the first attempt to load it, or of the last output with its error. Absent once the node has started without it. */
  missedAtUs?: number | undefined;
}

export class Lacks {
  /** By the message of the error that the program got. */
  readonly #addons = new Map<string, MissedAddon>();
  /** Each port that was dialled in vain, and whether it is still none of the nodes'. */
  readonly #ports = new Map<number, { readonly title: string; isForeign(): boolean }>();
  #lastOutput = '';
  /** Set while a later boot starts, which may repeat the warning about an addon that it does not need. */
  #isRestarting = false;

  add(message: string, refusal: FaultlineError, nowUs: number): void {
    if (!this.#addons.has(message)) this.#addons.set(message, { refusal, missedAtUs: nowUs });
  }

  /** The node has started without the addons that it has tried so far. */
  ready(): void {
    this.#isRestarting = false;
    for (const addon of this.#addons.values()) addon.missedAtUs = undefined;
  }

  /** A later boot does not need the addons without which an earlier one has worked. */
  inherit(earlier: Lacks): void {
    this.#isRestarting = true;
    for (const [message, { refusal }] of earlier.#addons) this.#addons.set(message, { refusal });
  }

  addPort(port: number, title: string, isForeign: () => boolean): void {
    this.#ports.set(port, { title, isForeign });
  }

  printed(text: string, nowUs: number): void {
    if (!this.#isRestarting) for (const [message, addon] of this.#addons) if (text.includes(message)) addon.missedAtUs = nowUs;
    if (this.#ports.size > 0) this.#lastOutput = (this.#lastOutput + text).slice(-OUTPUT_CHARS_KEPT);
  }

  /** Why a process has ended with an error, if the simulation is to blame. A port counts if its last output names it. */
  causeOfExit(nowUs: number): FaultlineError | undefined {
    const missed = [...this.#addons.values()].findLast(
      ({ missedAtUs }) => missedAtUs !== undefined && nowUs - missedAtUs <= CONSEQUENCE_US,
    );
    return missed?.refusal ?? this.#ofPort((port) => new RegExp(`:${port}\\b`).test(this.#lastOutput));
  }

  /** Why a node that has never been ready did not start, if the simulation may be to blame. */
  causeOfFailedStart(): FaultlineError | undefined {
    return [...this.#addons.values()].at(-1)?.refusal ?? this.#ofPort(() => true);
  }

  #ofPort(counts: (port: number) => boolean): FaultlineError | undefined {
    const found = [...this.#ports].find(([port, { isForeign }]) => isForeign() && counts(port));
    return found && new FaultlineError('cannot-simulate', foreignPort(found[1].title, found[0]));
  }
}

export function foreignPort(title: string, port: number): string {
  return `${title} dials port ${port}, which no simulated node has.\nA simulation cannot reach servers of the host, such as a database; \`faultline run\` can.`;
}
