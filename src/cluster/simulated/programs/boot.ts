import type { NodeId } from '../../../core/index.ts';
import type { FileSystem } from './file-system.ts';
import type { ProgramWorld } from './layout.ts';

/** One simulated Node process, as its built-in modules see it. */
export interface Boot {
  readonly world: ProgramWorld;
  /** `clients` for the process that runs the clients and status functions of the system's module. */
  readonly node: NodeId;
  /** From 1. */
  readonly number: number;
  /** The program's own global object. */
  readonly global: typeof globalThis;
  /** Undefined if its standard input is empty. */
  readonly input: object | undefined;
  readonly disk: FileSystem;
  readonly dataFolder: string;
  /** The working folder. */
  cwd: string;
  /** False once the process has ended. Its code may still be on the stack then, and must have no effect. */
  readonly alive: boolean;
  /** How far the process is ahead of the world, because of synchronous calls. */
  readonly aheadUs: number;
  /** The time of day on the node's clock, in milliseconds since 1970. */
  wallMs(): number;
  uptimeMs(): number;
  /** A new sequence of numbers in [0, 1), determined by the seed, the node, the boot and `purpose`. */
  draws(purpose: string): () => number;
  /** Runs `callback` in the poll phase of the process, `afterUs` from now, unless the process has ended. The process stays alive until then. */
  complete(afterUs: number, callback: () => void): void;
  /** Runs `callback` in the next poll phase. Called from an event of the world, like the arrival of a packet. */
  ready(callback: () => void): void;
  queue(phase: 'timers' | 'poll' | 'check' | 'close', callback: () => void): void;
  /** The callback with the current stores of `AsyncLocalStorage`. */
  bind(callback: () => void): () => void;
  /** Changes the number of handles that keep the process alive. */
  hold(change: 1 | -1): void;
  /** A synchronous call takes this long: the clocks of the process advance, and its output and its next callback come later. */
  block(us: number): void;
  /** Throws if the process has ended. Every call with an effect begins with this. */
  assertAlive(): void;
  /** A point between two system calls. If a kill or a power cut waits for such a point, the process ends here, and this throws. */
  mayDie(): void;
  /** Ends the run as not simulated, with the name of the API and the user's source line, even if the program catches the error. */
  refuse(api: string, advice?: string): never;
  /** `release` is called once after the process has ended, for any reason. The returned function takes the request back. */
  onEnd(release: () => void): () => void;
  /** Another built-in module of this process, by its name without `node:`. */
  builtin(name: string): unknown;
  /** Writes to the standard output (1) or the standard error (2) of the process. */
  print(descriptor: 1 | 2, text: string): void;
}
