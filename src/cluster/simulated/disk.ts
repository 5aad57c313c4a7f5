import {
  DrawSequence,
  drawInteger,
  getOrInsert,
  type Ms,
  type NodeId,
  type SimulatedDiskPlan,
  type StoragePort,
} from '../../core/index.ts';
import { type DiskRule, isLasting } from '../capabilities.ts';
import { type CutDraw, type DiskError, DiskRules, type DiskTally, drawsOfCut, type Loss, type Range, Space } from '../disk-model/index.ts';
import { DiskFile } from './disk-file.ts';
import type { EventLoop } from './event-loop.ts';
import type { Journal } from './journal.ts';

interface SimulatedDiskOptions {
  readonly node: NodeId;
  readonly seed: number;
  readonly plan: SimulatedDiskPlan;
  readonly loop: EventLoop;
  readonly journal: Journal;
}

/**
 * One node's disk. Written bytes become durable with a sync, or with age. The seed determines how long each call takes; calls for one file end in
 * the order in which they were made. A kill loses calls that have not ended. A power cut also loses writes that were not synced.
 *
 * `Env` uses it through `port`. A file system uses `write`, `resize` and `sync`, and keeps the names of its files itself.
 */
export class SimulatedDisk {
  readonly space: Space = new Space();
  readonly #options: SimulatedDiskOptions;
  readonly #files = new Set<DiskFile>();
  /** The files of `port`. */
  readonly #byName = new Map<string, DiskFile>();
  readonly #rules: DiskRules;
  readonly #latency: DrawSequence;
  /** The names of the files in the journal. */
  readonly #names = new Map<string, string>();
  #callCount = 0;
  #cutCount = 0;
  #damageCount = 0;
  /** How the data on this disk was damaged. Undefined if it is intact. */
  damage: string | undefined;
  /** Whether a call of the running process has failed. */
  hasFailed = false;

  constructor(options: SimulatedDiskOptions) {
    this.#options = options;
    this.#rules = new DiskRules(options.seed, options.node);
    this.#latency = new DrawSequence(options.seed, 'disk', options.node);
  }

  readonly now = (): Ms => this.#options.loop.nowUs / 1000;

  /** The disk as one boot uses it. `enter` runs a callback in the node. If the boot is over, its calls have no effect and no callback. */
  port(alive: () => boolean, enter: (step: () => void) => void): StoragePort {
    const { plan } = this.#options;
    const call = (name: string, range: readonly [number, number], act: (file: DiskFile) => () => void) => {
      const file = this.#file(name);
      const endsUs = Math.max(file.busyUntilUs, this.#options.loop.nowUs) + this.latencyUs(range);
      file.busyUntilUs = endsUs;
      this.#options.loop.at(endsUs, () => {
        if (alive()) enter(act(file));
      });
    };
    return {
      read: (name, done) =>
        call(name, plan.writeMs, (file) => {
          this.#record('read', name, file.length);
          const bytes = file.exists ? file.content() : undefined;
          return () => done(undefined, bytes);
        }),
      append: (name, bytes, done) =>
        call(name, plan.writeMs, (file) => {
          const error = this.needSpace(file);
          if (error !== undefined) return () => done(createDiskError(error, 'write'));
          this.write(file, file.length, bytes);
          file.exists = true;
          return () => done();
        }),
      sync: (name, done) => {
        const { length: written, mark } = this.#file(name);
        call(name, plan.syncMs, (file) => {
          const result = this.sync(file, mark);
          if (result === 'skipped') return () => done(undefined, Math.max(file.durableLength, written));
          if (result !== 'done') return () => done(createDiskError(result, 'fsync'), file.durableLength);
          file.exists = true;
          file.isNamed = true;
          const length = file.durableLength;
          return () => done(undefined, length);
        });
      },
      replace: (name, bytes, done) =>
        call(name, plan.syncMs, (file) => {
          const error = this.#failure('replace', file);
          if (error !== undefined) return () => done(createDiskError(error, 'replace'));
          this.#record('replace', name, bytes.length, bytes);
          file.replace(bytes);
          return () => done();
        }),
    };
  }

  /** The error of a call that finds no space, if the disk is full. */
  needSpace(file: DiskFile): DiskError | undefined {
    return this.#failure('write', file);
  }

  write(file: DiskFile, offset: number, bytes: Uint8Array): void {
    this.#rules.fitted();
    this.#files.add(file);
    this.#record('append', file.name, offset, bytes);
    if (offset === file.length) this.#append(file, bytes);
    else file.write(offset, bytes);
  }

  resize(file: DiskFile, length: number): void {
    this.#files.add(file);
    this.#record('replace', file.name, length);
    file.resize(length);
  }

  /** Makes the changes durable that the file had at `mark`, unless a fault prevents it. */
  sync(file: DiskFile, mark: number, range?: Range): DiskError | 'skipped' | 'done' {
    const error = this.#failure('fsync', file);
    if (error !== undefined) return error;
    if (this.#rules.skips()) return 'skipped';
    file.synced(mark, range);
    this.#record('sync', file.name, file.durableLength);
    return 'done';
  }

  /** The file is gone for good. */
  forget(file: DiskFile): void {
    this.#files.delete(file);
  }

  /** The draws of the latest power cut for one file, or for something else that it affects. */
  drawsOfCut(name: string): CutDraw {
    const { seed, node } = this.#options;
    return drawsOfCut(seed, node, this.#cutCount, name);
  }

  /** What a new boot would read; nothing if there is no such file. */
  read(name: string): Uint8Array {
    return this.#byName.get(name)?.content() ?? new Uint8Array();
  }

  /** The process has ended. Its unfinished calls have no effect, so new calls need not wait for them. */
  crash(): void {
    for (const file of this.#files.values()) file.busyUntilUs = 0;
    this.hasFailed = false;
  }

  /** Each file keeps its durable bytes, plus a part of the rest that the seed chooses. `begun` is called before any file loses bytes. */
  cutPower(begun?: () => void): Loss {
    this.#cutCount += 1;
    begun?.();
    const loss = { lostBytes: 0, torn: false };
    for (const file of this.#files.values()) {
      const { lostBytes, torn } = this.#loseUnsynced(file);
      loss.lostBytes += lostBytes;
      loss.torn ||= torn;
    }
    return loss;
  }

  /** Sets the rule of a fault; undefined removes it. Damage is done at once, and sets no rule. */
  apply(fault: string, rule: DiskRule | undefined): void {
    if (rule === undefined || isLasting(rule)) this.#rules.set(fault, rule);
    else this.#harm(fault, rule.kind);
    this.space.setFull(this.#rules.isFull);
  }

  tally(fault: string): DiskTally {
    return this.#rules.tally(fault);
  }

  wipe(): void {
    this.erase();
    this.damage = 'its disk is gone';
  }

  /** Deletes all files. The disk goes on working. */
  erase(): void {
    this.#files.clear();
    this.#byName.clear();
    this.#record('damage', '*', 0);
  }

  /** The error with which a fault makes this call fail. */
  #failure(call: 'write' | 'fsync' | 'replace', file: DiskFile): DiskError | undefined {
    const error = this.#rules.failure(call);
    if (error === undefined) return undefined;
    this.hasFailed = true;
    this.#record('failure', file.name, file.length, error);
    if (error === 'ENOSPC') return error;
    // Like an operating system that reports the error once, and takes the data that it could not write for written.
    this.#cutCount += 1;
    this.#loseUnsynced(file);
    return error;
  }

  #loseUnsynced(file: DiskFile): Loss {
    const loss = file.cut(this.drawsOfCut(file.name), this.#options.plan.tornProbability);
    this.#record('loss', file.name, file.length, loss.torn ? 'torn' : 'whole');
    return loss;
  }

  #append(file: DiskFile, bytes: Uint8Array): void {
    for (const [fault, rule] of this.#rules.active) {
      if (rule.kind !== 'misdirect') continue;
      const offset = this.#drawOld(file, bytes.length);
      if (offset === undefined) continue;
      this.#rules.set(fault, undefined);
      file.misdirect(offset, bytes);
      this.#damaged(fault, file, offset, 'a write went to the wrong place');
      return;
    }
    file.write(file.length, bytes);
  }

  /** Flips a bit in the older bytes of the first file that has any, or cuts the file off there. */
  #harm(fault: string, how: 'rot' | 'truncate'): void {
    for (const file of this.#files.values()) {
      const offset = file.exists ? this.#drawOld(file, 1) : undefined;
      if (offset === undefined) continue;
      if (how === 'rot') file.flip(offset);
      else file.truncate(offset);
      this.#damaged(fault, file, offset, how === 'rot' ? 'a bit of it flipped' : 'its end is gone');
      return;
    }
  }

  /**
   * Chooses the offset of `length` older bytes that at least two writes follow. If such bytes are unreadable, only damage can be the
   * reason. Damage of the last write would look like a write that a crash cut off, and no protocol that relies on its disk survives that.
   */
  #drawOld(file: DiskFile, length: number): number | undefined {
    const end = file.oldEnd;
    // A disk is damaged only once: more damage could hit the writes that reveal the first one.
    if (this.damage !== undefined || end < length || end === 0) return undefined;
    this.#damageCount += 1;
    return drawInteger(0, end - length, this.#options.seed, 'damage', this.#options.node, this.#damageCount);
  }

  #damaged(fault: string, file: DiskFile, offset: number, what: string): void {
    this.damage = `${what} (${file.name}, byte ${offset})`;
    this.tally(fault).damaged.push({ file: file.name, offset });
    this.#record('damage', file.name, offset);
  }

  /** Draws the duration of a call, with the delay of a slow disk. */
  latencyUs([leastMs, mostMs]: readonly [number, number]): number {
    this.#callCount += 1;
    const ms = leastMs + (mostMs - leastMs) * this.#latency.unit(this.#callCount);
    return Math.round(this.#rules.slowed(ms, this.#callCount) * 1000);
  }

  #file(name: string): DiskFile {
    return getOrInsert(this.#byName, name, () => {
      const file = new DiskFile(name, this);
      this.#files.add(file);
      return file;
    });
  }

  #record(kind: Parameters<Journal['record']>[1], name: string, detail: number, bytes?: Uint8Array | string): void {
    const { journal, loop, node } = this.#options;
    const who = getOrInsert(this.#names, name, () => `${node}:${name}`);
    journal.record(loop.nowUs, kind, who, detail, bytes);
  }
}

function createDiskError(code: DiskError, call: string): Error {
  return new Error(`${code}: ${code === 'EIO' ? 'i/o error' : 'no space left on device'}, ${call}`);
}
