/**
 * Where reads may be stale, a node may still lag at the final reads: its status need not show that. So the keys that differ are read again,
 * and only the last answer of each node counts as final.
 */
import { type Completion, type Json, type Ms, type Operation, sameJson } from '../../core/index.ts';
import { type FinalReads, readEverywhere } from './final-reads.ts';

const PAUSE_MS: Ms = 250;

export class Differences {
  readonly reads: Set<Operation> = new Set();
  readonly #firstAnswers = new Map<Operation, Json>();

  note(read: Operation, completion: Completion): void {
    if (completion.type !== 'ok') return;
    if (!this.#firstAnswers.has(read)) this.#firstAnswers.set(read, completion.value);
    else if (!sameJson(this.#firstAnswers.get(read) ?? null, completion.value)) this.reads.add(read);
  }
}

export function readUntilEqual(reads: FinalReads, differences: Differences, mayAgree: () => boolean, done: () => void): void {
  if (differences.reads.size === 0 || !mayAgree()) return done();
  reads.clock.timer(PAUSE_MS, () => {
    if (!mayAgree()) return done();
    const next = new Differences();
    const again = (read: Operation, completion: Completion): undefined => void next.note(read, completion);
    readEverywhere({ ...reads, operations: [...differences.reads], again }, () => readUntilEqual(reads, next, mayAgree, done));
  });
}
