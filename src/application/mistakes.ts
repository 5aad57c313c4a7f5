/**
 * Some mistakes in a description show only when it runs: a path that never matches, a login that never works. One failure proves nothing,
 * because a fault may have caused it. So all clients of a run count the failures of each part, until it has worked once.
 */
import { descriptionMistake, FaultlineError, formatLocation, getOrInsert } from '../core/index.ts';
import type { Path } from '../suite/index.ts';
import type { ApplicationSource } from './source.ts';

/** A part that has failed this often, in a way that no fault explains, ends the run. Any other is judged when the run ends. */
const FAILURES_MAX = 20;

/** The error for a mistake at this place of the description, with the file and the line. */
export type MistakeAt = (path: Path, expected: string) => FaultlineError;

export function mistakesOf(source: ApplicationSource): MistakeAt {
  return (path, expected) => {
    let message = `expected ${expected}`;
    let place = '';
    try {
      source.refuse([{ code: 'bad-value', path, message }]);
    } catch (error) {
      if (!(error instanceof FaultlineError)) throw error;
      message = error.message;
      place = error.place === undefined ? '' : `${formatLocation(error.place)}: `;
    }
    return new FaultlineError(descriptionMistake, `${place}${message}`, { exitCode: 254 });
  };
}

interface Part {
  hasWorked: boolean;
  failureCount: number;
  mistake?: FaultlineError;
}

export class Mistakes {
  readonly at: MistakeAt;
  readonly #parts = new Map<string, Part>();

  constructor(at: MistakeAt) {
    this.at = at;
  }

  worked(path: Path): void {
    this.#partAt(path).hasWorked = true;
  }

  hasWorked(path: Path): boolean {
    return this.#partAt(path).hasWorked;
  }

  /** Throws the mistake once it is certain. */
  failed(path: Path, expected: string, mayBeFault = false): void {
    const part = this.#partAt(path);
    if (part.hasWorked) return;
    part.mistake ??= this.at(path, expected);
    if (!mayBeFault) part.failureCount += 1;
    if (part.failureCount >= FAILURES_MAX) throw part.mistake;
  }

  /** To be called when the run ends. Throws for a part that has only ever failed. */
  conclude(): void {
    const [mistake] = [...this.#parts.values()].flatMap((part) => (part.hasWorked ? [] : (part.mistake ?? [])));
    this.#parts.clear();
    if (mistake !== undefined) throw mistake;
  }

  #partAt(path: Path): Part {
    return getOrInsert(this.#parts, JSON.stringify(path), () => ({ hasWorked: false, failureCount: 0 }));
  }
}
