/** What the harness and the disk's process tell each other. */
import { join } from 'node:path';
import type { LastingDiskRule, Ms, NodeId, OperationClass, System } from '../../core/index.ts';
import type { NodeLoss } from '../capabilities.ts';
import type { VolumeCall } from './calls.ts';
import type { RecordedCall } from './recording.ts';
import type { NodeChange, Watch, WatchEvent } from './watches.ts';

/** The name of the disks' process, by which a filter of system calls knows it. Linux keeps 15 characters. */
export const SERVER_NAME = 'faultline-disks';

export interface DiskSettings {
  readonly seed: number;
  readonly fileSystem?: System['fileSystem'] | undefined;
  /** An operation that a watch holds goes on after this time. Default: never. */
  readonly holdMaxMs?: Ms;
  /** Given if the calls are recorded: the file with the program's standard output, whose length is noted at each. */
  readonly output?: string;
  /** With `output`: whether changes wait while other threads of the program run. */
  readonly awaitsQuiescence?: boolean;
}

export type DiskCommand =
  | {
      readonly type: 'mount';
      readonly folder: string;
      readonly storage: string;
      readonly settings: DiskSettings;
      readonly content: readonly VolumeCall[];
    }
  | { readonly type: 'set-watch'; readonly id: string; readonly watch?: Watch | undefined }
  | { readonly type: 'change'; readonly change: NodeChange }
  | { readonly type: 'rule'; readonly fault: string; readonly rule?: LastingDiskRule | undefined }
  | { readonly type: 'exempt'; readonly isExempt: boolean }
  | { readonly type: 'classes'; readonly withStarts: boolean }
  | { readonly type: 'sync' | 'boot' | 'stall' | 'switch-off' | 'cut' | 'record' };

/** Commands are answered in order. A command that fails ends the process. */
export interface CommandMessage {
  readonly node: NodeId;
  readonly command: DiskCommand;
}

export interface AnswerMessage {
  /** Of `cut`. */
  readonly loss?: NodeLoss;
  /** Of `record`. */
  readonly calls?: readonly RecordedCall[];
  /** Of `classes`. */
  readonly classes?: readonly OperationClass[];
}

/** What the process reports without a question. `overflow`: the record has exceeded a limit. `output-lost`: printed bytes are gone. */
export type DiskEvent = WatchEvent | { readonly event: 'overflow' | 'output-lost' };

/**
 * The file with a disk's `DiskEffects`. It is replaced before the program gets its error. A message could reach the harness after the
 * program's death, which would then count as a crash.
 */
export function effectsFileIn(storage: string): string {
  return join(storage, 'effects.json');
}

/** The file that describes the first call that has failed on a disk, and works on a plain one. It too is written before the program's error. */
export function lackFileIn(storage: string): string {
  return join(storage, 'lack.txt');
}
