import { drawUnit, getOrInsert, type LastingDiskRule, type Ms, type NodeId } from '../../core/index.ts';

/** The effects of a fault on one disk. */
export interface DiskTally {
  /** Number of calls that were delayed or skipped, or that failed. */
  calls: number;
  /** Set once a write has succeeded although the fault had filled the disk. */
  hasFitted?: true;
  readonly damaged: { readonly file: string; readonly offset: number }[];
}

export type DiskError = 'EIO' | 'ENOSPC';

/**
 * The rules of the faults that affect one disk. `failure`, `skips` and `slowed` also count the disk call in the tally of each fault that
 * changes it, so the disk must call each of them at most once for a call.
 */
export class DiskRules {
  readonly #seed: number;
  readonly #node: NodeId;
  readonly #rules = new Map<string, LastingDiskRule>();
  readonly #tallies = new Map<string, DiskTally>();

  constructor(seed: number, node: NodeId) {
    this.#seed = seed;
    this.#node = node;
  }

  /** By fault. */
  get active(): ReadonlyMap<string, LastingDiskRule> {
    return this.#rules;
  }

  /** By fault. */
  get tallies(): ReadonlyMap<string, DiskTally> {
    return this.#tallies;
  }

  get isFull(): boolean {
    return [...this.#rules.values()].some(fills);
  }

  /** Undefined removes the fault's rule. */
  set(fault: string, rule: LastingDiskRule | undefined): void {
    if (rule === undefined) this.#rules.delete(fault);
    else this.#rules.set(fault, rule);
  }

  tally(fault: string): DiskTally {
    return getOrInsert(this.#tallies, fault, () => ({ calls: 0, damaged: [] }));
  }

  /** The error with which a fault makes this call fail. A full disk fails each write that needs space; an I/O error fails one sync. */
  failure(call: 'write' | 'fsync' | 'replace'): DiskError | undefined {
    for (const [fault, rule] of this.#rules) {
      if (rule.kind !== 'fail' || call === (rule.error === 'EIO' ? 'write' : 'fsync')) continue;
      this.tally(fault).calls += 1;
      if (rule.error === 'EIO') this.#rules.delete(fault);
      return rule.error;
    }
    return undefined;
  }

  /** Notes that a write has found room. Returns whether that is news for a fault that has filled the disk. */
  fitted(): boolean {
    let isNews = false;
    for (const [fault, rule] of this.#rules) {
      if (!fills(rule)) continue;
      isNews ||= this.tally(fault).hasFitted === undefined;
      this.tally(fault).hasFitted = true;
    }
    return isNews;
  }

  /** Whether the disk only pretends to do this sync. */
  skips(): boolean {
    if (this.#rules.size === 0) return false;
    const [fault] = [...this.#rules].find(([, { kind }]) => kind === 'skip') ?? [];
    if (fault !== undefined) this.tally(fault).calls += 1;
    return fault !== undefined;
  }

  /** How long the call with this number takes, if it takes `usualMs` without faults. */
  slowed(usualMs: Ms, call: number): Ms {
    let ms = usualMs;
    for (const [fault, rule] of this.#rules) {
      if (rule.kind !== 'slow') continue;
      this.tally(fault).calls += 1;
      ms += rule.latencyMs * drawUnit(this.#seed, 'slow-disk', this.#node, fault, call);
    }
    return ms;
  }
}

function fills(rule: LastingDiskRule): boolean {
  return rule.kind === 'fail' && rule.error === 'ENOSPC';
}
