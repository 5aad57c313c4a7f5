import type { AsyncLocalStorage } from 'node:async_hooks';
import type { EventEmitter } from 'node:events';
import type http from 'node:http';
import type https from 'node:https';
import type { FaultlineError, NodeId } from '../../../core/index.ts';
import type { Boot } from './boot.ts';
import type { ProgramClock } from './clocks.ts';
import type { NodeCommand } from './command.ts';
import type { FileSystem } from './file-system.ts';
import type { InputPipe } from './input-pipe.ts';
import type { Lacks } from './lacks.ts';
import type { ProgramWorld } from './layout.ts';
import type { Network } from './network.ts';
import type { OwnChanges } from './shared-objects.ts';
import type { Timers } from './timers.ts';

export interface ProcessOptions {
  readonly world: ProgramWorld;
  readonly network: Network;
  readonly node: NodeId;
  readonly number: number;
  readonly pid: number;
  /** The process in messages: `node n1`. */
  readonly title: string;
  readonly command: NodeCommand;
  readonly dataFolder: string;
  readonly disk: FileSystem;
  readonly clock: ProgramClock;
  /** Modules that the program gets instead of the files that their names resolve to. */
  readonly provided?: Readonly<Record<string, object>>;
  /** Whether its standard input is a pipe. Default: it is empty. */
  readonly isPiped?: boolean;
  /** Only for a worker. */
  readonly thread?: Thread;
  print(descriptor: 1 | 2, text: string): void;
  /** The process has ended by itself, or by a signal: `exit code 1`, `SIGTERM`. */
  exited(how: string): void;
  /** The run cannot go on. */
  failed(error: FaultlineError): void;
}

/** What a worker knows about its origin. */
export interface Thread<Port extends { close(): void } = { close(): void }> {
  readonly parent: RunningProcess;
  readonly id: number;
  readonly data: unknown;
  readonly port: Port;
  /** The ports in `data`, which the worker takes over. */
  readonly ports: readonly Port[];
  /** Called with an exception that the worker has not caught. */
  threw(error: unknown): void;
}

export interface ProcessObject extends EventEmitter {
  exitCode: number | undefined;
}

/** A `Boot` with the objects that are built on it. `SimulatedProcess` implements it, and documents the methods. */
export interface RunningProcess extends Boot {
  readonly options: ProcessOptions;
  readonly network: Network;
  readonly title: string;
  readonly process: ProcessObject;
  readonly timers: Timers;
  readonly input: InputPipe | undefined;
  readonly loader: { builtinNamed(name: string): unknown; readonly commonJs: { readonly main: unknown; asBuiltin(): object } };
  readonly random: () => number;
  readonly storages: AsyncLocalStorage<unknown>[];
  readonly changes: OwnChanges;
  readonly lacked: Lacks;
  readonly main: RunningProcess;
  readonly workers: ReadonlySet<RunningProcess>;
  readonly waiters: Set<() => void>;
  globalAgent: http.Agent;
  httpsAgent: https.Agent | undefined;
  start(): void;
  startThread(command: NodeCommand, origin: Omit<Thread, 'parent' | 'id'>, exited: (how: string) => void): RunningProcess;
  monotonicUs(): number;
  lacks(api: string, code: string): Error;
  fail(error: FaultlineError): void;
  signal(name: string): void;
  exit(code: number): never;
  skipFlush(): never;
  end(): void;
  attempt(callback: () => void): void;
  uncaught(error: unknown, origin: 'uncaughtException' | 'unhandledRejection', promise?: unknown): void;
  beginStep(): void;
  endStep(): void;
}
