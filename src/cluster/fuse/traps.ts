/** Stops a program just before one of its file operations, or makes that operation fail. */
import { type FileOperation, type FilePattern, matchesOperation } from '../../core/index.ts';
import type { DiskError } from '../disk-model/index.ts';

/** A trap springs once, at the n-th matching operation after it was set, counted from 1. */
export interface Trap extends FilePattern {
  readonly occurrence: number;
  /** `hold`: the operation and all later ones wait until the disk is released. */
  readonly effect: 'hold' | DiskError;
}

/** The traps of one disk. */
export class Traps {
  readonly #sprung: (id: string, operation: FileOperation) => void;
  readonly #armed = new Map<string, { readonly trap: Trap; left: number }>();
  /** `refuse`: every operation fails, because its program was killed while it was held. */
  state: 'pass' | 'hold' | 'refuse' = 'pass';
  /** Sees each operation that no trap stops, and may hold it too. */
  watcher: { holds(operation: FileOperation): boolean } | undefined;

  constructor(sprung: (id: string, operation: FileOperation) => void) {
    this.#sprung = sprung;
  }

  /** Undefined removes the trap. */
  set(id: string, trap: Trap | undefined): void {
    if (trap === undefined) this.#armed.delete(id);
    else this.#armed.set(id, { trap, left: trap.occurrence });
  }

  /** What happens to this operation; undefined if it is carried out. */
  meet(operation: FileOperation): Trap['effect'] | undefined {
    if (this.state !== 'pass') return this.state === 'hold' ? 'hold' : 'EIO';
    for (const [id, armed] of this.#armed) {
      if (!matchesOperation(armed.trap, operation)) continue;
      armed.left -= 1;
      if (armed.left > 0) continue;
      this.#armed.delete(id);
      if (armed.trap.effect === 'hold') this.state = 'hold';
      this.#sprung(id, operation);
      return armed.trap.effect;
    }
    if (this.watcher?.holds(operation) !== true) return undefined;
    this.state = 'hold';
    return 'hold';
  }
}
