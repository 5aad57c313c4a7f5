/** What faults do to a volume: they delay, skip and fail its syncs, fill it, and cut its power. */
import type { LastingDiskRule, Ms, NodeId } from '../../core/index.ts';
import type { NodeLoss } from '../capabilities.ts';
import { DiskRules } from '../disk-model/index.ts';
import type { Inode } from './inode.ts';
import type { SyncMark, Volume } from './volume.ts';

/** If no power cut follows within this time, the disk works again: the harness itself may be waiting for a sync. */
const STALL_MAX_MS: Ms = 10_000;

export interface DiskEffects {
  /** By fault: the number of calls that it has changed. */
  readonly calls: readonly (readonly [string, number])[];
  /** The faults under which a write has succeeded on the full disk. */
  readonly fitted: readonly string[];
  /** Number of calls that faults have made fail. */
  readonly failureCount: number;
}

interface WaitingSync {
  readonly inode: Inode;
  readonly handle: number;
  readonly mark: SyncMark;
  readonly done: (error?: 'EIO') => void;
  /** Undefined if only a stall keeps it waiting. */
  delay: NodeJS.Timeout | undefined;
}

export class FaultyDisk {
  readonly #volume: Volume;
  readonly #rules: DiskRules;
  readonly #report: (effects: DiskEffects) => void;
  /** By request. */
  readonly #waiting = new Map<bigint, WaitingSync>();
  /** The files whose sync has failed since the node's start. */
  readonly #failed = new Set<Inode>();
  #power: 'on' | 'stalled' | 'off' = 'on';
  #stallEnd: NodeJS.Timeout | undefined;
  #syncCount = 0;
  #failureCount = 0;
  #lastHandle = 0;
  /** While this is set, no rule applies: the calls are the harness's. */
  isExempt = false;

  /** `report` is called before the program learns of an effect. */
  constructor(volume: Volume, seed: number, node: NodeId, report: (effects: DiskEffects) => void) {
    this.#volume = volume;
    this.#rules = new DiskRules(seed, node);
    this.#report = report;
  }

  /** Whether a sync has failed, so that the kernel may have pages that the disk has not. */
  get hasDroppedWrites(): boolean {
    return this.#failed.size > 0;
  }

  setRule(fault: string, rule: LastingDiskRule | undefined): void {
    this.#rules.set(fault, rule);
    this.#volume.space.setFull(this.#rules.isFull);
    // A delay that outlasted its fault would look like a system that does not recover.
    if ([...this.#rules.active.values()].every(({ kind }) => kind !== 'slow'))
      for (const request of this.#waiting.keys()) this.hurry(request);
  }

  newHandle(): number {
    this.#lastHandle += 1;
    return this.#lastHandle;
  }

  /** Whether a request that finds no free block fails. */
  deniesSpace(): boolean {
    if (this.isExempt || this.#rules.failure('write') === undefined) return false;
    this.#failureCount += 1;
    this.#reportEffects();
    return true;
  }

  /** A write has succeeded. */
  wrote(): void {
    if (!this.isExempt && this.#rules.fitted()) this.#reportEffects();
  }

  sync(request: bigint, inode: Inode, handle: number, mark: SyncMark, done: WaitingSync['done']): void {
    this.#syncCount += 1;
    const delayMs = this.isExempt ? 0 : this.#rules.slowed(0, this.#syncCount);
    const delay = delayMs === 0 ? undefined : setTimeout(() => this.hurry(request), delayMs);
    this.#waiting.set(request, { inode, handle, mark, done, delay });
    if (delay === undefined) this.hurry(request);
    else this.#reportEffects();
  }

  /** Drops the file's unsynced writes. The next sync of each open descriptor then fails. */
  failSync(inode: Inode): void {
    this.#volume.dropWrites(inode);
    this.#failed.add(inode);
    inode.syncError = { lastHandle: this.#lastHandle, told: new Set() };
  }

  /** Ends the delay of a sync. A thread cannot be stopped or killed while it waits for one, so a signal ends the delay too. */
  hurry(request: bigint): void {
    const sync = this.#waiting.get(request);
    if (sync === undefined) return;
    clearTimeout(sync.delay);
    sync.delay = undefined;
    if (this.#power === 'stalled') return;
    this.#waiting.delete(request);
    sync.done(this.#power === 'off' ? 'EIO' : this.#complete(sync));
  }

  /** The first step of a power cut: no sync ends any more. So a program that answers before its sync has ended loses that write. */
  stall(): void {
    this.#setPower('stalled');
    this.#stallEnd = setTimeout(() => this.#setPower('on'), STALL_MAX_MS);
  }

  /** The second step, once the processes have got SIGKILL: syncs fail, so that the processes can end. */
  switchOff(): void {
    this.#setPower('off');
    for (const request of this.#waiting.keys()) this.hurry(request);
  }

  /** The last step, once the processes have ended. */
  cutPower(): NodeLoss {
    this.switchOff();
    this.forgetFailures();
    const loss = this.#volume.cutPower();
    this.#setPower('on');
    return loss;
  }

  forgetFailures(): void {
    for (const inode of this.#failed) {
      inode.cachedLength = 0;
      inode.syncError = undefined;
    }
    this.#failed.clear();
  }

  #setPower(power: 'on' | 'stalled' | 'off'): void {
    clearTimeout(this.#stallEnd);
    this.#power = power;
    for (const [request, { delay }] of this.#waiting) if (delay === undefined) this.hurry(request);
  }

  #complete({ inode, handle, mark }: WaitingSync): 'EIO' | undefined {
    if (!this.isExempt && this.#rules.failure('fsync') !== undefined) this.failSync(inode);
    // As on Linux, each descriptor that was open at the failure gets the error once. Otherwise its owner could not know of its loss.
    const { syncError } = inode;
    if (syncError !== undefined && handle <= syncError.lastHandle && !syncError.told.has(handle)) {
      syncError.told.add(handle);
      this.#failureCount += 1;
      this.#reportEffects();
      return 'EIO';
    }
    if (!this.isExempt && this.#rules.skips()) this.#reportEffects();
    else this.#volume.sync(inode, mark);
    return undefined;
  }

  #reportEffects(): void {
    const tallies = [...this.#rules.tallies];
    const fitted = tallies.flatMap(([fault, { hasFitted }]) => (hasFitted ? [fault] : []));
    this.#report({ calls: tallies.map(([fault, { calls }]) => [fault, calls]), fitted, failureCount: this.#failureCount });
  }
}
